//! Removes metadata from pictures, makes their previews, and decodes them within limits. [`geotags`] removes
//! the position from photos and videos that are sent as files.
//!
//! Pictures come from other people, so every decoder is reached through [`Picture::parse`], which checks their size
//! first.

pub mod geotags;
mod metadata;

use std::io::Cursor;

use image::codecs::jpeg::JpegEncoder;
use image::metadata::Orientation;
use image::{DynamicImage, ImageDecoder as _, ImageEncoder as _, ImageFormat, ImageReader, RgbImage};
use moxcms::{ColorProfile, Layout, TransformOptions};
use wire::limits::{AVATAR_BYTES_MAX, FILE_PREVIEW_BYTES_MAX};

/// Pixels on the longer side of a preview that [`Picture::preview`] makes.
const PREVIEW_SIDE: u32 = 640;

/// Pixels of the largest preview that is decoded. The limit is low, because previews are shown without a click.
pub const PREVIEW_PIXELS_MAX: u64 = 1 << 20;

/// Pixels to which a larger photo is scaled down, unless the user chooses to send the original.
pub const PHOTO_PIXELS_MAX: u64 = 2560 * 1920;

/// Width and height in pixels of an avatar, which is the picture of a person or a room.
const AVATAR_SIDE: u32 = 160;

/// JPEG qualities from 1 to 100. They are tried in this order until the encoded picture is small enough.
const QUALITIES: [u8; 4] = [80, 60, 35, 10];

/// Bytes of the largest ICC colour profile that is applied, or copied into a preview. A camera's profile has a few kB.
const PROFILE_BYTES_MAX: usize = 64 << 10;

/// A JPEG, PNG, GIF or WebP file whose metadata was removed, and whose frames were checked against a limit of pixels.
pub struct Picture {
    bytes: Vec<u8>,
    format: ImageFormat,
    pixels_max: u64,
    webp_orientation_at: Option<usize>,
}

/// A picture that was decoded, scaled down, rotated by its Exif orientation, and drawn on a white background.
struct Decoded {
    pixels: RgbImage,
    profile: Option<Vec<u8>>,
    full_size: (u32, u32),
}

/// Whether a file that begins with these bytes may be a picture. A caller can then skip reading the rest of other files.
#[must_use]
pub fn has_picture_signature(start: &[u8]) -> bool {
    image::guess_format(start).is_ok()
}

impl Picture {
    /// Copies a picture file without its GPS location and other metadata. The compressed pixels, the orientation, the
    /// colour profile and any animation are kept.
    ///
    /// Returns `None` if `source` is not a picture in a supported format, or if a frame has more than `pixels_max`
    /// pixels.
    #[must_use]
    pub fn parse(source: &[u8], pixels_max: u64) -> Option<Self> {
        let format = image::guess_format(source).ok()?;
        let metadata::Stripped { bytes, webp_orientation_at } = metadata::strip(source, format, pixels_max)?;
        Some(Self { bytes, format, pixels_max, webp_orientation_at })
    }

    /// Like [`Picture::parse`], for a received preview. Previews are decoded without a click, so only a JPEG of at most
    /// [`PREVIEW_PIXELS_MAX`] pixels is accepted.
    #[must_use]
    pub fn parse_preview(source: &[u8]) -> Option<Self> {
        Self::parse(source, PREVIEW_PIXELS_MAX).filter(|picture| picture.format == ImageFormat::Jpeg)
    }

    /// The file without its metadata. It is never longer than the original file.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The Exif orientation of a WebP file, from 2 to 8; `None` if it is upright or has another format. Most browsers
    /// ignore the orientation in this format, so the browser client has to apply it.
    #[must_use]
    pub fn webp_orientation(&self) -> Option<u8> {
        Some(self.bytes[self.webp_orientation_at?])
    }

    /// Like [`Picture::bytes`], but without a [`Picture::webp_orientation`], so that no browser rotates the pixels.
    #[must_use]
    pub fn bytes_without_webp_orientation(&self) -> Vec<u8> {
        let mut bytes = self.bytes.clone();
        if let Some(at) = self.webp_orientation_at {
            bytes[at] = Orientation::NoTransforms.to_exif();
        }
        bytes
    }

    /// Media type of the file, such as `image/png`.
    #[must_use]
    pub fn media_type(&self) -> &'static str {
        self.format.to_mime_type()
    }

    /// Makes a preview, which is a JPEG of at most [`FILE_PREVIEW_BYTES_MAX`] bytes. Also returns the width and height
    /// of the original picture after rotation. Returns `None` if the picture cannot be decoded.
    #[must_use]
    pub fn preview(&self) -> Option<(Vec<u8>, (u32, u32))> {
        let Decoded { pixels, profile, full_size } = without_panic(|| self.decode(PREVIEW_SIDE))?;
        Some((encode(&pixels, profile, FILE_PREVIEW_BYTES_MAX as usize)?, full_size))
    }

    /// Scales a JPEG photo down to about [`PHOTO_PIXELS_MAX`] pixels. The argument is the size that
    /// [`Picture::preview`] has returned. Returns the new JPEG with its width and height.
    ///
    /// Returns `None` if the original should be sent: it is not a JPEG, is small enough, cannot be decoded, or would
    /// not become shorter.
    #[must_use]
    pub fn scaled(&self, (width, height): (u32, u32)) -> Option<(Vec<u8>, (u32, u32))> {
        let scale = (PHOTO_PIXELS_MAX as f64 / (f64::from(width) * f64::from(height))).sqrt();
        if self.format != ImageFormat::Jpeg || scale >= 1.0 {
            return None;
        }

        let side_max = (f64::from(width.max(height)) * scale).round() as u32;
        let Decoded { pixels, profile, .. } = without_panic(|| self.decode(side_max))?;
        let jpeg = encode(&pixels, profile, usize::MAX)?;
        (jpeg.len() < self.bytes.len()).then_some((jpeg, pixels.dimensions()))
    }

    /// Crops the centre square of the picture, and encodes it as a JPEG of at most [`AVATAR_BYTES_MAX`] bytes. Returns
    /// `None` if the picture cannot be decoded.
    #[must_use]
    pub fn avatar(&self) -> Option<Vec<u8>> {
        // The colour profile is embedded and not applied. The colour conversion in `render` would add 80 KB to the
        // browser client, and the profile of a phone's camera is small enough to embed.
        let Decoded { pixels: whole, profile, .. } = without_panic(|| self.decode(4 * AVATAR_SIDE))?;
        let side = whole.width().min(whole.height());
        let left = (whole.width() - side) / 2;
        let top = (whole.height() - side) / 2;
        let square = RgbImage::from_fn(side, side, |x, y| whole[(left + x, top + y)]);

        let avatar_side = side.min(AVATAR_SIDE);
        let avatar = image::imageops::thumbnail(&square, avatar_side, avatar_side);
        let small_profile = profile.filter(|profile| profile.len() <= AVATAR_BYTES_MAX / 8);
        encode(&avatar, small_profile, AVATAR_BYTES_MAX)
    }

    /// Decodes the first frame for display: rotated, opaque, in sRGB, and at most `side_max` pixels wide and high.
    /// Returns `None` if the picture cannot be decoded.
    #[must_use]
    pub fn render(&self, side_max: u32) -> Option<RgbImage> {
        let Decoded { pixels, profile, .. } = without_panic(|| self.decode(side_max))?;
        Some(without_panic(|| to_srgb(&pixels, &profile?)).unwrap_or(pixels))
    }

    fn decode(&self, side_max: u32) -> Option<Decoded> {
        let mut reader = ImageReader::with_format(Cursor::new(self.bytes()), self.format);
        let mut limits = image::Limits::default();
        // A pixel takes at most 8 bytes, for four channels of 16 bits. The limit also bounds a compressed colour
        // profile.
        limits.max_alloc = Some(8 * self.pixels_max);
        reader.limits(limits);
        let mut decoder = reader.into_decoder().ok()?;
        let (width, height) = decoder.dimensions();
        // The size is checked again, because the decoder may read a malformed file differently than `strip` did.
        if !(1..=self.pixels_max).contains(&(u64::from(width) * u64::from(height))) {
            return None;
        }
        let orientation = decoder.orientation().unwrap_or(Orientation::NoTransforms);
        let is_usable = |profile: &Vec<u8>| profile.len() <= PROFILE_BYTES_MAX && profile.get(16..20) == Some(b"RGB ");
        let profile = decoder.icc_profile().ok().flatten().filter(is_usable);
        let mut pixels = on_white(DynamicImage::from_decoder(decoder).ok()?);
        if width.max(height) > side_max {
            let scaled = |side| (u64::from(side) * u64::from(side_max)).div_ceil(width.max(height).into()) as u32;
            pixels = image::imageops::thumbnail(&pixels, scaled(width), scaled(height));
        }
        // The picture is rotated after it is scaled down, because a rotation by 90 degrees copies all pixels.
        let mut upright = DynamicImage::from(pixels);
        upright.apply_orientation(orientation);
        let swaps_sides = orientation.to_exif() > 4;
        let full_size = if swaps_sides { (height, width) } else { (width, height) };
        Some(Decoded { pixels: on_white(upright), profile, full_size })
    }
}

/// Encodes a JPEG in the highest of the [`QUALITIES`] that fits into `bytes_max` bytes.
fn encode(pixels: &RgbImage, profile: Option<Vec<u8>>, bytes_max: usize) -> Option<Vec<u8>> {
    QUALITIES.into_iter().find_map(|quality| {
        let mut bytes = Vec::new();
        let mut encoder = JpegEncoder::new_with_quality(&mut bytes, quality);
        encoder.set_icc_profile(profile.clone().unwrap_or_default()).ok()?;
        encoder.encode_image(pixels).ok()?;
        (bytes.len() <= bytes_max).then_some(bytes)
    })
}

/// Runs `decode`, and returns `None` if an image library panics, as for a damaged file. WebAssembly cannot catch a
/// panic, but the browser client decodes only the user's own files with this code.
fn without_panic<T>(decode: impl FnOnce() -> Option<T> + std::panic::UnwindSafe) -> Option<T> {
    std::panic::catch_unwind(decode).ok()?
}

/// Removes transparency by drawing the picture on white. Most transparent pictures are dark drawings.
fn on_white(picture: DynamicImage) -> RgbImage {
    if let DynamicImage::ImageRgb8(pixels) = picture {
        return pixels;
    }
    RgbImage::from_fn(picture.width(), picture.height(), |x, y| {
        let [red, green, blue, alpha] = image::GenericImageView::get_pixel(&picture, x, y).0.map(u32::from);
        [red, green, blue].map(|channel| (channel * alpha / 255 + 255 - alpha) as u8).into()
    })
}

fn to_srgb(pixels: &RgbImage, profile: &[u8]) -> Option<RgbImage> {
    let from = ColorProfile::new_from_slice(profile).ok()?;
    let to = ColorProfile::new_srgb();
    let transform = from.create_transform_8bit(Layout::Rgb, &to, Layout::Rgb, TransformOptions::default()).ok()?;
    let mut converted = RgbImage::new(pixels.width(), pixels.height());
    transform.transform(pixels, &mut converted).ok().map(|()| converted)
}
