//! Pictures from other people: removing metadata never enlarges one and leaves nothing more to remove, and decoding keeps
//! to its limits.

use std::io::{self, Cursor, Read as _};

use image::codecs::gif::GifEncoder;
use image::codecs::jpeg::JpegEncoder;
use image::codecs::png::PngEncoder;
use image::codecs::webp::WebPEncoder;
use image::{DynamicImage, Frame, ImageEncoder, ImageFormat, RgbImage};
use pictures::Picture;
use pictures::geotags::{self, Patched};

/// Far below the limits of the clients, so that a frame which escapes the check exceeds libFuzzer's allocation limit.
const PIXELS_MAX: u64 = 1 << 13;
const SIDE_MAX: u32 = 6;

/// What [`photo`] and the files in `tests/fuzz/pictures` have in their metadata.
pub const LOCATION: &[u8] = b"52 31 N 13 24 E";

/// The formats of pictures.
pub const FORMATS: [ImageFormat; 4] = [ImageFormat::Jpeg, ImageFormat::Png, ImageFormat::WebP, ImageFormat::Gif];

/// A file as `chat` sends it.
///
/// # Errors
/// If it has far more metadata than any camera writes.
pub fn without_geotags(file: &[u8]) -> io::Result<Vec<u8>> {
    let mut patched = Vec::new();
    Patched::new(file, geotags::find_in(&mut Cursor::new(file))?).read_to_end(&mut patched)?;
    Ok(patched)
}

/// Checks one file.
pub fn run(input: &[u8]) {
    if let Ok(patched) = without_geotags(input) {
        assert_eq!(patched.len(), input.len());
    }
    assert!(Picture::parse_preview(input).is_none_or(|preview| preview.media_type() == "image/jpeg"));
    let Some(picture) = Picture::parse(input, PIXELS_MAX) else { return };
    assert!(picture.bytes().len() <= input.len());
    let received = Picture::parse(picture.bytes(), PIXELS_MAX).expect("a receiver accepts what was sent");
    assert_eq!(received.bytes(), picture.bytes());

    let Some(shown) = received.render(SIDE_MAX) else { return };
    assert!([shown.width(), shown.height()].iter().all(|side| (1..=SIDE_MAX).contains(side)));
    let (preview, (width, height)) = picture.preview().expect("what can be shown has a preview");
    assert!(u64::from(width) * u64::from(height) <= PIXELS_MAX);
    assert!(Picture::parse_preview(&preview).is_some());
}

/// Encodes a picture with a location, an Exif orientation and a colour profile, which may be empty. A GIF has only the
/// location.
#[must_use]
pub fn photo(pixels: &RgbImage, format: ImageFormat, orientation: u8, profile: &[u8]) -> Vec<u8> {
    fn encode(mut encoder: impl ImageEncoder, pixels: &RgbImage, exif: Vec<u8>, profile: &[u8]) {
        encoder.set_exif_metadata(exif).expect("the format has Exif data");
        encoder.set_icc_profile(profile.to_vec()).expect("the format has profiles");
        pixels.write_with_encoder(encoder).expect("the format has RGB");
    }
    let exif = [b"MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0", &[orientation][..], &[0; 6], LOCATION].concat();
    let mut bytes = Vec::new();
    match format {
        ImageFormat::Jpeg => encode(JpegEncoder::new(&mut bytes), pixels, exif, profile),
        ImageFormat::Png => encode(PngEncoder::new(&mut bytes), pixels, exif, profile),
        ImageFormat::WebP => encode(WebPEncoder::new_lossless(&mut bytes), pixels, exif, profile),
        _ => {
            let frame = Frame::new(DynamicImage::from(pixels.clone()).into_rgba8());
            GifEncoder::new(&mut bytes).encode_frame(frame).expect("the picture is small");
            bytes.pop();
            bytes.extend([&[b'!', 0xfe, LOCATION.len() as u8], LOCATION, b"\0;"].concat());
        }
    }
    // As in the video that a phone appends.
    bytes.extend(LOCATION);
    bytes
}

/// The colour profile of most phones.
#[must_use]
pub fn display_p3() -> Vec<u8> {
    moxcms::ColorProfile::new_display_p3().encode().expect("a built-in profile is valid")
}

/// Small pictures in every format, and those in `tests/fuzz/pictures`, which the `image` crate cannot encode.
#[must_use]
pub fn seeds() -> Vec<Vec<u8>> {
    let pixels = RgbImage::from_fn(9, 5, |x, y| [x as u8 * 28, y as u8 * 50, 90].into());
    let variants = [(1, Vec::new()), (6, Vec::new()), (3, display_p3())];
    let made = variants.iter().flat_map(|(turn, profile)| FORMATS.map(|format| photo(&pixels, format, *turn, profile)));
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../pictures")).expect("the folder exists");
    let mut paths: Vec<_> = files.flatten().map(|file| file.path()).filter(|path| !path.ends_with("make.sh")).collect();
    paths.sort();
    made.chain(paths.iter().map(|path| std::fs::read(path).expect("the file is readable"))).collect()
}
