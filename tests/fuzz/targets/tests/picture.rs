//! Properties of well-formed pictures. `seeds.rs` has the truncated ones.

use std::assert_matches;

use fuzz_targets::picture::{FORMATS, LOCATION, display_p3, photo, run, seeds};
use image::metadata::Orientation;
use image::{ImageFormat, RgbImage, load_from_memory};
use pictures::Picture;
use proptest::prelude::*;
use proptest::sample::{Index, select};

const PIXELS_MAX: u64 = 1 << 20;

fn has_location(bytes: &[u8]) -> bool {
    bytes.windows(LOCATION.len()).any(|window| window == LOCATION)
}

proptest! {
    #[test]
    fn sent_picture_looks_the_same_and_has_no_location(
        (width, height, salt) in (1..20_u32, 1..10_u32, any::<u8>()),
        format in select(&FORMATS[..]),
        orientation in 1..=8_u8,
    ) {
        let pixels = RgbImage::from_fn(width, height, |x, y| [x as u8 * 12, y as u8 * 25, salt].into());
        let source = photo(&pixels, format, orientation, &[]);
        let mut upright = load_from_memory(&source).unwrap();
        if format != ImageFormat::Gif {
            upright.apply_orientation(Orientation::from_exif(orientation).unwrap());
        }
        let (sent, upright) = (Picture::parse(&source, PIXELS_MAX).unwrap(), upright.into_rgb8());
        let (preview, size) = sent.preview().unwrap();
        prop_assert!(!has_location(sent.bytes()) && !has_location(&preview));
        prop_assert_eq!([size, load_from_memory(&preview).unwrap().into_rgb8().dimensions()], [upright.dimensions(); 2]);
        prop_assert_eq!(sent.render(20), Some(upright));
    }

    #[test]
    fn survives_damage(mut input in select(seeds()), changes in prop::collection::vec(any::<(Index, u8)>(), 1..6)) {
        for (at, byte) in changes {
            *at.get_mut(&mut input) = byte;
        }
        run(&input);
    }
}

#[test]
fn every_seed_keeps_its_pixels_and_is_refused_above_the_limit() {
    for seed in seeds() {
        let pixels = load_from_memory(&seed).unwrap();
        let count = u64::from(pixels.width() * pixels.height());
        let sent = Picture::parse(&seed, count).unwrap();
        assert_eq!(load_from_memory(sent.bytes()).unwrap(), pixels);
        assert!(!has_location(sent.bytes()) && Picture::parse(&seed, count - 1).is_none());
    }
}

#[test]
fn colour_profile_applies_to_the_picture_and_its_preview() {
    for format in [ImageFormat::Jpeg, ImageFormat::Png, ImageFormat::WebP] {
        // The red of sRGB, in Display P3.
        let source = photo(&RgbImage::from_pixel(8, 8, [234, 51, 35].into()), format, 1, &display_p3());
        let sent = Picture::parse(&source, PIXELS_MAX).unwrap();
        for picture in [Picture::parse_preview(&sent.preview().unwrap().0).unwrap(), sent] {
            let shown = picture.render(8).unwrap()[(4, 4)].0;
            assert_matches!(shown, [250..=255, 0..16, 0..16], "{format:?}: {shown:?}");
        }
    }
}

#[test]
fn webp_with_a_huge_frame_on_a_small_canvas_is_refused() {
    for source in [&include_bytes!("../../pictures/alpha.webp")[..], include_bytes!("../../pictures/animated.webp")] {
        let mut source = source.to_vec();
        let frame = source.windows(4).position(|name| name == b"VP8 ").unwrap();
        source[frame + 14..frame + 18].copy_from_slice(b"\xff\x3f\xff\x3f");
        assert!(Picture::parse(&source, PIXELS_MAX).is_none());
    }
}

#[test]
fn webp_frame_of_another_size_than_announced_is_refused() {
    let mut source = include_bytes!("../../pictures/animated.webp").to_vec();
    let frame = source.windows(4).position(|name| name == b"ANMF").unwrap();
    source[frame + 17] = 0;
    assert!(Picture::parse(&source, PIXELS_MAX).is_none());
}

#[test]
fn small_files_that_take_long_to_decode_are_no_pictures() {
    let jpeg = include_bytes!("../../pictures/progressive.jpg");
    let last_scan = &jpeg[jpeg.windows(2).rposition(|marker| marker == b"\xff\xda").unwrap()..jpeg.len() - 2];
    let with_scans = |count| [&jpeg[..jpeg.len() - 2], &last_scan.repeat(count)].concat();
    assert!(Picture::parse(&with_scans(1), PIXELS_MAX).is_some());
    assert!(Picture::parse(&with_scans(80), PIXELS_MAX).is_none());
    assert!(Picture::parse(&photo(&RgbImage::new(1, 70_000), ImageFormat::Png, 1, &[]), PIXELS_MAX).is_none());
}
