//! Removes metadata from JPEG, PNG, GIF and WebP files without decoding their pixels.
//!
//! Each format has an allowlist of the parts that affect how a picture looks. Everything else is dropped, including the
//! bytes after its end, where phones append videos and further pictures with a location of their own.

use image::ImageFormat;
use image::metadata::Orientation;

const PNG_CHUNKS: [&[u8]; 18] = [
    b"IHDR", b"PLTE", b"IDAT", b"IEND", b"tRNS", b"bKGD", b"pHYs", b"sBIT", b"gAMA", b"cHRM", b"sRGB", b"iCCP",
    b"cICP", b"mDCV", b"cLLI", b"acTL", b"fcTL", b"fdAT",
];

/// The application extensions for looping and for a colour profile.
const GIF_APPLICATIONS: [&[u8]; 3] = [b"\x0bNETSCAPE2.0", b"\x0bANIMEXTS1.0", b"\x0bICCRGBG1012"];

/// Flags of a `VP8X` chunk, and their offset in the file.
const WEBP_HAS_EXIF: u8 = 0x08;
const WEBP_HAS_XMP: u8 = 0x04;
const WEBP_FLAGS_AT: usize = 20;

/// Each scan of a JPEG costs a pass over all pixels, however short it is. Encoders write up to 18.
const JPEG_SCANS_MAX: usize = 24;

/// The limit of JPEG and GIF. Decoders spend time and memory on each row and column.
const SIDE_MAX: usize = 65_535;

const EXIF_PREFIX: &[u8] = b"Exif\0\0";

/// Copies a file without its metadata, in linear time. `None` if it is malformed, or a frame has more than `pixels_max`.
pub(super) fn strip(source: &[u8], format: ImageFormat, pixels_max: u64) -> Option<Vec<u8>> {
    let mut stripper = Stripper { out: Vec::with_capacity(source.len()), pixels_max, size: None, has_exif: false };
    match format {
        ImageFormat::Jpeg => stripper.jpeg(source),
        ImageFormat::Png => stripper.png(source),
        ImageFormat::Gif => stripper.gif(source),
        ImageFormat::WebP => stripper.webp(source),
        _ => None,
    }?;
    stripper.size.map(|_| stripper.out)
}

struct Stripper {
    out: Vec<u8>,
    pixels_max: u64,
    /// Width and height in the last header.
    size: Option<(usize, usize)>,
    has_exif: bool,
}

/// Reads a big-endian number of at most 4 bytes.
fn big(bytes: &[u8], at: usize, length: usize) -> Option<usize> {
    Some(bytes.get(at..at + length)?.iter().fold(0, |number, &byte| number << 8 | usize::from(byte)))
}

/// Reads a little-endian number of at most 4 bytes.
fn little(bytes: &[u8], at: usize, length: usize) -> Option<usize> {
    Some(bytes.get(at..at + length)?.iter().rfold(0, |number, &byte| number << 8 | usize::from(byte)))
}

impl Stripper {
    fn write(&mut self, parts: &[&[u8]]) {
        parts.iter().for_each(|part| self.out.extend_from_slice(part));
    }

    fn check_size(&mut self, width: usize, height: usize) -> Option<()> {
        self.size = Some((width, height));
        (width.max(height) <= SIDE_MAX && (1..=self.pixels_max).contains(&(width as u64 * height as u64))).then_some(())
    }

    /// Exif data with nothing but the orientation of `exif`. `None` if it is upright, or not the first in the file.
    fn orientation_only(&mut self, exif: &[u8]) -> Option<[u8; 26]> {
        let mut tiff = *b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0?\0\0\0\0\0\0\0";
        let exif = exif.strip_prefix(EXIF_PREFIX).unwrap_or(exif);
        let is_first = !std::mem::replace(&mut self.has_exif, true);
        let orientation = is_first.then(|| Orientation::from_exif_chunk(exif))??;
        tiff[18] = orientation.to_exif();
        (orientation != Orientation::NoTransforms && tiff.len() <= exif.len()).then_some(tiff)
    }

    /// ITU-T T.81, annex B.
    fn jpeg(&mut self, mut rest: &[u8]) -> Option<()> {
        self.write(&[rest.split_off(..2)?]);
        let mut is_in_scan = false;
        let mut scans_left = JPEG_SCANS_MAX;
        loop {
            // Stuffed zeros, restart markers and fill bytes end no scan.
            let is_marker = |pair: &[u8]| pair[0] == 0xff && !matches!(pair[1], 0 | 0xd0..=0xd7 | 0xff);
            let before = rest.split_off(..rest.windows(2).position(is_marker).unwrap_or(rest.len()))?;
            if is_in_scan {
                self.write(&[before]);
            }
            // Viewers show a file that lacks its end marker.
            let Some(&marker) = rest.get(1) else { return Some(()) };
            if marker == 0xd9 {
                self.write(&[&rest[..2]]);
                return Some(());
            }
            let segment = rest.split_off(..2 + big(rest, 2, 2)?)?;
            let data = segment.get(4..)?;
            is_in_scan = marker == 0xda;
            scans_left = scans_left.checked_sub(is_in_scan.into())?;
            match marker {
                // Baseline, extended and progressive frames.
                0xc0..=0xc2 => {
                    self.check_size(big(data, 3, 2)?, big(data, 1, 2)?)?;
                    self.write(&[segment]);
                }
                // Tables, the start of a scan, and the restart interval.
                0xc4 | 0xdb | 0xda | 0xdd => self.write(&[segment]),
                // Without the thumbnail, which may show what was cropped.
                0xe0 if data.starts_with(b"JFIF\0") && data.len() >= 14 => {
                    self.write(&[b"\xff\xe0\0\x10", &data[..12], &[0, 0]])
                }
                0xe1 if data.starts_with(EXIF_PREFIX) => {
                    if let Some(tiff) = self.orientation_only(data) {
                        self.write(&[b"\xff\xe1\0\x22", EXIF_PREFIX, &tiff]);
                    }
                }
                0xe2 if data.starts_with(b"ICC_PROFILE\0") => self.write(&[segment]),
                // It names the colour transform.
                0xee if data.starts_with(b"Adobe") => self.write(&[segment]),
                0xe0..=0xef | 0xfe => {}
                _ => return None,
            }
        }
    }

    /// The PNG specification, third edition, section 5.
    fn png(&mut self, mut rest: &[u8]) -> Option<()> {
        self.write(&[rest.split_off(..8)?]);
        while !rest.is_empty() {
            let chunk = rest.split_off(..big(rest, 0, 4)?.checked_add(12)?)?;
            let (name, data) = chunk[4..chunk.len() - 4].split_at(4);
            if PNG_CHUNKS.contains(&name) {
                self.write(&[chunk]);
            }
            match name {
                b"IHDR" => self.check_size(big(data, 0, 4)?, big(data, 4, 4)?)?,
                b"eXIf" => {
                    if let Some(tiff) = self.orientation_only(data) {
                        let body = [name, &tiff].concat();
                        self.write(&[&(tiff.len() as u32).to_be_bytes(), &body, &crc32fast::hash(&body).to_be_bytes()]);
                    }
                }
                b"IEND" => break,
                _ => {}
            }
        }
        Some(())
    }

    /// GIF89a, sections 17 to 27.
    fn gif(&mut self, mut rest: &[u8]) -> Option<()> {
        let palette_bytes = |flags: &u8| if flags & 0x80 == 0 { 0 } else { 6_usize << (flags & 7) };
        let width = little(rest, 6, 2)?;
        let height = little(rest, 8, 2)?;
        self.write(&[rest.split_off(..13 + palette_bytes(rest.get(10)?))?]);
        loop {
            let (mut end, is_kept) = match rest {
                [b',', ..] => {
                    // Browsers enlarge the picture for a frame that does not fit.
                    let edge = |at| Some(little(rest, at, 2)? + little(rest, at + 4, 2)?);
                    self.check_size(width.max(edge(1)?), height.max(edge(3)?))?;
                    (11 + palette_bytes(rest.get(9)?), true)
                }
                [b'!', 0xff, data @ ..] => (2, GIF_APPLICATIONS.iter().any(|name| data.starts_with(name))),
                // Only the graphic control extension.
                [b'!', label, ..] => (2, *label == 0xf9),
                [] => return Some(()),
                _ => {
                    self.write(&[b";"]);
                    return Some(());
                }
            };
            while let length @ 1.. = *rest.get(end)? {
                end += 1 + usize::from(length);
            }
            let block = rest.split_off(..=end)?;
            if is_kept {
                self.write(&[block]);
            }
        }
    }

    /// RFC 9649, section 2.
    fn webp(&mut self, source: &[u8]) -> Option<()> {
        let mut rest = source.get(12..little(source, 4, 4)?.checked_add(8)?)?;
        self.write(&[&source[..12]]);
        let mut dropped_flags = WEBP_HAS_EXIF | WEBP_HAS_XMP;
        while !rest.is_empty() {
            let chunk = self.webp_chunk(&mut rest)?;
            match &chunk[..4] {
                b"VP8X" | b"VP8 " | b"VP8L" | b"ALPH" | b"ICCP" | b"ANIM" => self.write(&[chunk]),
                b"ANMF" => {
                    let mut frame = chunk.get(24..)?;
                    let size = Some((little(chunk, 14, 3)? + 1, little(chunk, 17, 3)? + 1));
                    while !frame.is_empty() {
                        match &self.webp_chunk(&mut frame)?[..4] {
                            b"ALPH" => {}
                            // image-webp 0.2.5 panics if a frame with transparency has another size than it announces.
                            b"VP8 " | b"VP8L" if self.size == size => {}
                            _ => return None,
                        }
                    }
                    self.write(&[chunk]);
                }
                b"EXIF" => {
                    if let Some(tiff) = self.orientation_only(&chunk[8..]) {
                        self.write(&[b"EXIF", &(tiff.len() as u32).to_le_bytes(), &tiff]);
                        dropped_flags = WEBP_HAS_XMP;
                    }
                }
                _ => {}
            }
        }
        if self.out[12..].starts_with(b"VP8X") {
            self.out[WEBP_FLAGS_AT] &= !dropped_flags;
        }
        let length = self.out.len() as u32 - 8;
        self.out[4..8].copy_from_slice(&length.to_le_bytes());
        Some(())
    }

    /// Takes a chunk with its header and padding. The decoder allocates a frame before it compares it with the canvas, so
    /// every size is checked here.
    fn webp_chunk<'a>(&mut self, rest: &mut &'a [u8]) -> Option<&'a [u8]> {
        let chunk = rest.split_off(..little(rest, 4, 4)?.checked_add(9)? & !1)?;
        let side = |at, shift: u8| Some(little(chunk, at, 3)? >> shift & 0x3fff);
        match &chunk[..4] {
            b"VP8X" => self.check_size(little(chunk, 12, 3)? + 1, little(chunk, 15, 3)? + 1)?,
            b"VP8 " => self.check_size(side(14, 0)?, side(16, 0)?)?,
            b"VP8L" => self.check_size(side(9, 0)? + 1, side(10, 6)? + 1)?,
            // The decoder takes whatever follows for a lossy frame.
            b"ALPH" if !rest.starts_with(b"VP8 ") => return None,
            _ => {}
        }
        Some(chunk)
    }
}
