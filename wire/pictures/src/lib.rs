//! Pictures: removal of metadata, previews, and decoding within limits.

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

/// Pixels on a side of the picture of a person or a room.
const AVATAR_SIDE: u32 = 160;

/// JPEG qualities that are tried until a picture is small enough.
const QUALITIES: [u8; 4] = [80, 60, 35, 10];

/// Bytes of the largest colour profile that is applied, or copied into a preview. Those of cameras have a few kB.
const PROFILE_BYTES_MAX: usize = 64 << 10;

/// A JPEG, PNG, GIF or WebP file without metadata, none of whose frames exceeds a limit.
pub struct Picture {
    bytes: Vec<u8>,
    format: ImageFormat,
    pixels_max: u64,
}

/// A picture that was scaled down, turned upright and put on white.
struct Decoded {
    pixels: RgbImage,
    profile: Option<Vec<u8>>,
    full_size: (u32, u32),
}

impl Picture {
    /// Copies a file without its location and other metadata. The compressed pixels, the orientation, the colour profile
    /// and any animation stay. `None` if it is no picture, or has more than `pixels_max`.
    #[must_use]
    pub fn parse(source: &[u8], pixels_max: u64) -> Option<Self> {
        let format = image::guess_format(source).ok()?;
        Some(Self { bytes: metadata::strip(source, format, pixels_max)?, format, pixels_max })
    }

    /// Like [`Picture::parse`], for a preview. That is shown without being asked for, so it must be a small JPEG.
    #[must_use]
    pub fn parse_preview(source: &[u8]) -> Option<Self> {
        Self::parse(source, PREVIEW_PIXELS_MAX).filter(|picture| picture.format == ImageFormat::Jpeg)
    }

    /// The file, which is never longer than its source.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Media type of the file, such as `image/png`.
    #[must_use]
    pub fn media_type(&self) -> &'static str {
        self.format.to_mime_type()
    }

    /// Makes a JPEG of at most [`FILE_PREVIEW_BYTES_MAX`]. Also returns the width and height of the whole picture when
    /// it is upright. `None` if it cannot be decoded.
    #[must_use]
    pub fn preview(&self) -> Option<(Vec<u8>, (u32, u32))> {
        let Decoded { pixels, profile, full_size } = without_panic(|| self.decode(PREVIEW_SIDE))?;
        Some((encode(&pixels, profile, FILE_PREVIEW_BYTES_MAX as usize)?, full_size))
    }

    /// A JPEG of `full_size`, scaled down to [`PHOTO_PIXELS_MAX`], with its new size. `None` if it is to be sent as it is.
    #[must_use]
    pub fn scaled(&self, (width, height): (u32, u32)) -> Option<(Vec<u8>, (u32, u32))> {
        let scale = (PHOTO_PIXELS_MAX as f64 / (f64::from(width) * f64::from(height))).sqrt();
        let side = (self.format == ImageFormat::Jpeg && scale < 1.0)
            .then(|| (f64::from(width.max(height)) * scale).round() as u32)?;
        let Decoded { pixels, profile, .. } = without_panic(|| self.decode(side))?;
        Some((
            encode(&pixels, profile, usize::MAX).filter(|bytes| bytes.len() < self.bytes.len())?,
            pixels.dimensions(),
        ))
    }

    /// Crops the middle square, as a JPEG of at most [`AVATAR_BYTES_MAX`]. `None` if it cannot be decoded.
    #[must_use]
    pub fn avatar(&self) -> Option<Vec<u8>> {
        // Not `render`, whose colour conversion would add 80 KB to the browser client. The profile of a phone is small.
        let Decoded { pixels: whole, profile, .. } = without_panic(|| self.decode(4 * AVATAR_SIDE))?;
        let side = whole.width().min(whole.height());
        let square = RgbImage::from_fn(side, side, |x, y| {
            whole[(x + (whole.width() - side) / 2, y + (whole.height() - side) / 2)]
        });
        encode(
            &image::imageops::thumbnail(&square, side.min(AVATAR_SIDE), side.min(AVATAR_SIDE)),
            profile.filter(|profile| profile.len() <= AVATAR_BYTES_MAX / 8),
            AVATAR_BYTES_MAX,
        )
    }

    /// The first frame for a screen: upright, opaque, in sRGB, and at most `side_max` pixels wide and high. `None` if it
    /// cannot be decoded.
    #[must_use]
    pub fn render(&self, side_max: u32) -> Option<RgbImage> {
        let Decoded { pixels, profile, .. } = without_panic(|| self.decode(side_max))?;
        Some(without_panic(|| to_srgb(&pixels, &profile?)).unwrap_or(pixels))
    }

    fn decode(&self, side_max: u32) -> Option<Decoded> {
        let mut reader = ImageReader::with_format(Cursor::new(self.bytes()), self.format);
        let mut limits = image::Limits::default();
        // Four channels of 16 bits. This also bounds a compressed colour profile.
        limits.max_alloc = Some(8 * self.pixels_max);
        reader.limits(limits);
        let mut decoder = reader.into_decoder().ok()?;
        let (width, height) = decoder.dimensions();
        // The decoder may read a malformed file differently than `strip` did.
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
        // After scaling, because a quarter turn copies the picture.
        let mut upright = DynamicImage::from(pixels);
        upright.apply_orientation(orientation);
        let full_size = if orientation.to_exif() > 4 { (height, width) } else { (width, height) };
        Some(Decoded { pixels: on_white(upright), profile, full_size })
    }
}

/// A JPEG in the best quality that fits `bytes_max`.
fn encode(pixels: &RgbImage, profile: Option<Vec<u8>>, bytes_max: usize) -> Option<Vec<u8>> {
    QUALITIES.into_iter().find_map(|quality| {
        let mut bytes = Vec::new();
        let mut encoder = JpegEncoder::new_with_quality(&mut bytes, quality);
        encoder.set_icc_profile(profile.clone().unwrap_or_default()).ok()?;
        encoder.encode_image(pixels).ok()?;
        (bytes.len() <= bytes_max).then_some(bytes)
    })
}

/// Treats a bug in a library like a damaged file. WebAssembly cannot unwind, but there only the user's own files are decoded.
fn without_panic<T>(decode: impl FnOnce() -> Option<T> + std::panic::UnwindSafe) -> Option<T> {
    std::panic::catch_unwind(decode).ok()?
}

/// Removes transparency. Most drawings that have any are dark.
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
