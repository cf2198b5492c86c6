//! Decodes and encodes pictures, always within limits. FLTK's own decoders are written in C, and never see a file.

use std::io::Cursor;

use client_core::files::{PICTURE_PIXELS_MAX, PREVIEW_SIDE};
use image::codecs::jpeg::JpegEncoder;
use image::{DynamicImage, ImageDecoder as _, ImageFormat, ImageReader, RgbImage};
use wire::limits::FILE_PREVIEW_BYTES_MAX;

/// JPEG quality of a picture, and those that are tried for a preview until it is small enough.
const QUALITY: u8 = 90;
const PREVIEW_QUALITIES: [u8; 4] = [80, 60, 35, 10];

/// A picture as it is sent: upright, and without metadata such as a location.
pub(crate) struct Encoded {
    pub(crate) bytes: Vec<u8>,
    pub(crate) format: ImageFormat,
    pub(crate) preview: Vec<u8>,
    pub(crate) size: (u32, u32),
}

/// Decodes a picture and turns it upright. `None` if it is none, or if its header announces more than `pixels_max`.
fn decode(bytes: &[u8], pixels_max: u64) -> Option<DynamicImage> {
    let mut reader = ImageReader::with_format(Cursor::new(bytes), image::guess_format(bytes).ok()?);
    let mut limits = image::Limits::default();
    // Four channels of 16 bits. This also bounds what a small picture can hide in its metadata and frames.
    limits.max_alloc = Some(8 * pixels_max);
    reader.limits(limits);
    let mut decoder = reader.into_decoder().ok()?;
    let (width, height) = decoder.dimensions();
    let orientation =
        decoder.orientation().ok().filter(|_| (1..=pixels_max).contains(&(u64::from(width) * u64::from(height))))?;
    let mut picture =
        std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| DynamicImage::from_decoder(decoder))).ok()?.ok()?;
    picture.apply_orientation(orientation);
    Some(picture)
}

/// Like [`decode`], for bytes from somebody else. No client sends WebP, whose decoder does not keep to the limits.
pub(crate) fn decode_received(bytes: &[u8], pixels_max: u64) -> Option<DynamicImage> {
    decode(Some(bytes).filter(|bytes| image::guess_format(bytes).ok() != Some(ImageFormat::WebP))?, pixels_max)
}

/// Makes a picture for sending from the bytes of a file; `None` if it can only be sent as a file.
pub(crate) fn encode(original: &[u8]) -> Option<Encoded> {
    let picture = decode(original, PICTURE_PIXELS_MAX)?;
    let (bytes, format) = match image::guess_format(original).ok()? {
        // It may be animated, and cameras do not make it.
        ImageFormat::Gif => (original.to_vec(), ImageFormat::Gif),
        format if format == ImageFormat::Png || picture.color().has_alpha() => (png(&picture)?, ImageFormat::Png),
        _ => (jpeg(&picture.to_rgb8(), QUALITY)?, ImageFormat::Jpeg),
    };
    let size = (picture.width(), picture.height());
    let small = on_white(fitted(picture, PREVIEW_SIDE, PREVIEW_SIDE));
    let mut previews = PREVIEW_QUALITIES.into_iter().filter_map(|quality| jpeg(&small, quality));
    Some(Encoded { bytes, format, preview: previews.find(|it| it.len() as u64 <= FILE_PREVIEW_BYTES_MAX)?, size })
}

pub(crate) fn png(picture: &DynamicImage) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    picture.write_to(Cursor::new(&mut bytes), ImageFormat::Png).ok().map(|()| bytes)
}

fn jpeg(picture: &RgbImage, quality: u8) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    JpegEncoder::new_with_quality(&mut bytes, quality).encode_image(picture).ok().map(|()| bytes)
}

/// Scales a picture down, if it is wider or higher than this.
pub(crate) fn fitted(picture: DynamicImage, width: u32, height: u32) -> DynamicImage {
    if picture.width() <= width && picture.height() <= height { picture } else { picture.thumbnail(width, height) }
}

/// Removes transparency. Most drawings that have any are dark.
pub(crate) fn on_white(picture: DynamicImage) -> RgbImage {
    if !picture.color().has_alpha() {
        return picture.into_rgb8();
    }
    let picture = picture.into_rgba8();
    RgbImage::from_fn(picture.width(), picture.height(), |x, y| {
        let [red, green, blue, alpha] = picture[(x, y)].0.map(u32::from);
        [red, green, blue].map(|channel| (channel * alpha / 255 + 255 - alpha) as u8).into()
    })
}

#[cfg(test)]
mod tests {
    use image::ImageEncoder as _;
    use image::metadata::Orientation;

    use super::*;

    const LOCATION: &[u8] = b"52 31 N 13 24 E";

    /// A JPEG whose Exif data has this orientation and a location. Upright, it is 32 by 16 with a white top left corner.
    fn photo(orientation: u8) -> Vec<u8> {
        let mut stored =
            DynamicImage::from(RgbImage::from_fn(32, 16, |x, y| [if x < 16 && y < 8 { 255 } else { 0 }; 3].into()));
        // Only the quarter turns are not their own inverse.
        stored
            .apply_orientation(Orientation::from_exif([0, 1, 2, 3, 4, 5, 8, 7, 6][usize::from(orientation)]).unwrap());
        let tiff =
            [b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0", &[orientation, 0, 0, 0, 0, 0, 0, 0][..], LOCATION];
        let mut bytes = Vec::new();
        let mut encoder = JpegEncoder::new(&mut bytes);
        encoder.set_exif_metadata(tiff.concat()).unwrap();
        encoder.encode_image(&stored.into_rgb8()).unwrap();
        bytes
    }

    #[test]
    fn photo_is_upright_and_has_no_location() {
        let has_location = |bytes: &[u8]| bytes.windows(LOCATION.len()).any(|window| window == LOCATION);
        for orientation in 1..=8 {
            let (original, encoded) = (photo(orientation), encode(&photo(orientation)).unwrap());
            assert!(has_location(&original) && encoded.size == (32, 16));
            for bytes in [encoded.bytes, encoded.preview] {
                // This ignores any orientation.
                let shown = image::load_from_memory(&bytes).unwrap().into_luma8();
                let corners = [(4, 4), (28, 4), (4, 12), (28, 12)].map(|at| shown[at][0] > 128);
                assert_eq!((corners, has_location(&bytes)), ([true, false, false, false], false), "{orientation}");
            }
        }
    }

    #[test]
    fn picture_above_the_limit_is_not_decoded() {
        let bytes = png(&DynamicImage::new_luma8(100, 100)).unwrap();
        assert!(decode(&bytes, 10_000).is_some() && decode(&bytes, 9_999).is_none());
        assert!(encode(b"<svg xmlns='http://www.w3.org/2000/svg'/>").is_none());
    }
}
