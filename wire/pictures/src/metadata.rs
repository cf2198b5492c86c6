//! Removes metadata from JPEG, PNG, GIF and WebP files without decoding their pixels.
//!
//! Each format has an allowlist of the parts that affect how a picture looks. Everything else is dropped, including the
//! bytes after its end, where phones append videos and further pictures with a location of their own.

use image::ImageFormat;
use image::metadata::Orientation;

/// Types of the PNG chunks that are kept: pixels, colours and animation.
const PNG_CHUNKS: [&[u8]; 18] = [
    b"IHDR", b"PLTE", b"IDAT", b"IEND", b"tRNS", b"bKGD", b"pHYs", b"sBIT", b"gAMA", b"cHRM", b"sRGB", b"iCCP",
    b"cICP", b"mDCV", b"cLLI", b"acTL", b"fcTL", b"fdAT",
];

/// Names of the GIF application extensions that are kept: two for looping an animation, and one for a colour profile.
const GIF_APPLICATIONS: [&[u8]; 3] = [b"\x0bNETSCAPE2.0", b"\x0bANIMEXTS1.0", b"\x0bICCRGBG1012"];

/// Bits in the `VP8X` chunk of a WebP file that announce Exif and XMP metadata, and the file offset of their byte.
const WEBP_HAS_EXIF: u8 = 0x08;
const WEBP_HAS_XMP: u8 = 0x04;
const WEBP_FLAGS_AT: usize = 20;

/// Most scans that a JPEG may have. Each scan costs the decoder a pass over all pixels, however few bytes it has. Real
/// encoders write up to 18.
const JPEG_SCANS_MAX: usize = 24;

/// Largest width or height in pixels. JPEG and GIF allow no more. The limit applies to PNG and WebP too, because
/// decoders spend time and memory on each row and column.
const SIDE_MAX: usize = 65_535;

const EXIF_PREFIX: &[u8] = b"Exif\0\0";

/// Offset of the orientation in the Exif block that [`Stripper::orientation_only`] builds.
const ORIENTATION_AT: usize = 18;

/// A picture file without its metadata.
pub(super) struct Stripped {
    pub(super) bytes: Vec<u8>,
    /// Offset of the byte that holds the Exif orientation, if this is a WebP file that is not upright.
    pub(super) webp_orientation_at: Option<usize>,
}

/// Copies a picture file without its metadata, in linear time. Returns `None` if the file is malformed, or if a frame
/// has more than `pixels_max` pixels.
pub(super) fn strip(source: &[u8], format: ImageFormat, pixels_max: u64) -> Option<Stripped> {
    let out = Vec::with_capacity(source.len());
    let mut stripper = Stripper { out, pixels_max, size: None, has_exif: false, webp_orientation_at: None };
    match format {
        ImageFormat::Jpeg => stripper.jpeg(source),
        ImageFormat::Png => stripper.png(source),
        ImageFormat::Gif => stripper.gif(source),
        ImageFormat::WebP => stripper.webp(source),
        _ => None,
    }?;
    stripper.size.map(|_| Stripped { bytes: stripper.out, webp_orientation_at: stripper.webp_orientation_at })
}

struct Stripper {
    out: Vec<u8>,
    pixels_max: u64,
    /// Width and height in the header that was read last. `None` before the first header.
    size: Option<(usize, usize)>,
    has_exif: bool,
    webp_orientation_at: Option<usize>,
}

/// Reads a big-endian number of at most 4 bytes.
fn big_endian(bytes: &[u8], at: usize, length: usize) -> Option<usize> {
    Some(bytes.get(at..at + length)?.iter().fold(0, |number, &byte| number << 8 | usize::from(byte)))
}

/// Reads a little-endian number of at most 4 bytes.
fn little_endian(bytes: &[u8], at: usize, length: usize) -> Option<usize> {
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

    /// Builds an Exif block that holds only the orientation from `exif`. Returns `None` if no block is needed: the
    /// picture is upright, or `exif` is not the first Exif block in the file.
    fn orientation_only(&mut self, exif: &[u8]) -> Option<[u8; 26]> {
        let mut tiff = *b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0?\0\0\0\0\0\0\0";
        let exif = exif.trim_prefix(EXIF_PREFIX);
        let is_first = !std::mem::replace(&mut self.has_exif, true);
        let orientation = is_first.then(|| Orientation::from_exif_chunk(exif))??;
        tiff[ORIENTATION_AT] = orientation.to_exif();
        (orientation != Orientation::NoTransforms && tiff.len() <= exif.len()).then_some(tiff)
    }

    /// Copies the allowed segments of a JPEG file (ITU-T T.81, annex B).
    fn jpeg(&mut self, mut rest: &[u8]) -> Option<()> {
        self.write(&[rest.split_off(..2)?]);
        let mut is_in_scan = false;
        let mut scans_left = JPEG_SCANS_MAX;
        loop {
            // A 0xff byte does not end the compressed data if a stuffed zero, a restart marker or another 0xff follows.
            let is_marker = |pair: &[u8]| pair[0] == 0xff && !matches!(pair[1], 0 | 0xd0..=0xd7 | 0xff);
            let before = rest.split_off(..rest.windows(2).position(is_marker).unwrap_or(rest.len()))?;
            if is_in_scan {
                self.write(&[before]);
            }
            // A file without an end marker is accepted, because picture viewers show such files too.
            let Some(&marker) = rest.get(1) else { return Some(()) };
            if marker == 0xd9 {
                self.write(&[&rest[..2]]);
                return Some(());
            }
            let segment = rest.split_off(..2 + big_endian(rest, 2, 2)?)?;
            let data = segment.get(4..)?;
            is_in_scan = marker == 0xda;
            scans_left = scans_left.checked_sub(is_in_scan.into())?;
            match marker {
                // These markers begin a baseline, extended or progressive frame, whose header has the size.
                0xc0..=0xc2 => {
                    self.check_size(big_endian(data, 3, 2)?, big_endian(data, 1, 2)?)?;
                    self.write(&[segment]);
                }
                // Huffman tables, quantization tables, the start of a scan and the restart interval are needed for
                // decoding.
                0xc4 | 0xdb | 0xda | 0xdd => self.write(&[segment]),
                // The JFIF header is kept without its thumbnail, which may show a part that was cropped from the
                // picture.
                0xe0 if data.starts_with(b"JFIF\0") && data.len() >= 14 => {
                    self.write(&[b"\xff\xe0\0\x10", &data[..12], &[0, 0]])
                }
                0xe1 if data.starts_with(EXIF_PREFIX) => {
                    if let Some(tiff) = self.orientation_only(data) {
                        self.write(&[b"\xff\xe1\0\x22", EXIF_PREFIX, &tiff]);
                    }
                }
                0xe2 if data.starts_with(b"ICC_PROFILE\0") => self.write(&[segment]),
                // Adobe's segment tells the decoder which colour transform to use.
                0xee if data.starts_with(b"Adobe") => self.write(&[segment]),
                0xe0..=0xef | 0xfe => {}
                _ => return None,
            }
        }
    }

    /// Copies the allowed chunks of a PNG file (PNG specification, third edition, section 5).
    fn png(&mut self, mut rest: &[u8]) -> Option<()> {
        self.write(&[rest.split_off(..8)?]);
        while !rest.is_empty() {
            let chunk = rest.split_off(..big_endian(rest, 0, 4)?.checked_add(12)?)?;
            let (name, data) = chunk[4..chunk.len() - 4].split_at(4);
            if PNG_CHUNKS.contains(&name) {
                self.write(&[chunk]);
            }
            match name {
                b"IHDR" => self.check_size(big_endian(data, 0, 4)?, big_endian(data, 4, 4)?)?,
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

    /// Copies the allowed blocks of a GIF file (GIF89a specification, sections 17 to 27).
    fn gif(&mut self, mut rest: &[u8]) -> Option<()> {
        let palette_bytes = |flags: &u8| if flags & 0x80 == 0 { 0 } else { 6_usize << (flags & 7) };
        let width = little_endian(rest, 6, 2)?;
        let height = little_endian(rest, 8, 2)?;
        self.write(&[rest.split_off(..13 + palette_bytes(rest.get(10)?))?]);
        loop {
            let (mut end, is_kept) = match rest {
                [b',', ..] => {
                    // Browsers enlarge the picture for a frame that does not fit.
                    let edge = |at| Some(little_endian(rest, at, 2)? + little_endian(rest, at + 4, 2)?);
                    self.check_size(width.max(edge(1)?), height.max(edge(3)?))?;
                    (11 + palette_bytes(rest.get(9)?), true)
                }
                [b'!', 0xff, data @ ..] => (2, GIF_APPLICATIONS.iter().any(|name| data.starts_with(name))),
                // Of the other extensions, only graphic control is kept. It holds a frame's delay and transparency.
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

    /// Copies the allowed chunks of a WebP file (RFC 9649, section 2).
    fn webp(&mut self, source: &[u8]) -> Option<()> {
        let mut rest = source.get(12..little_endian(source, 4, 4)?.checked_add(8)?)?;
        self.write(&[&source[..12]]);
        let mut dropped_flags = WEBP_HAS_EXIF | WEBP_HAS_XMP;
        while !rest.is_empty() {
            let chunk = self.webp_chunk(&mut rest)?;
            match &chunk[..4] {
                b"VP8X" | b"VP8 " | b"VP8L" | b"ALPH" | b"ICCP" | b"ANIM" => self.write(&[chunk]),
                b"ANMF" => {
                    let mut frame = chunk.get(24..)?;
                    let size = Some((little_endian(chunk, 14, 3)? + 1, little_endian(chunk, 17, 3)? + 1));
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
                        self.webp_orientation_at = Some(self.out.len() - tiff.len() + ORIENTATION_AT);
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

    /// Splits the next WebP chunk off `rest`, with its header and padding, and checks any size that the chunk declares.
    /// Checking only the canvas is not enough, because the decoder allocates a frame before it compares the two.
    fn webp_chunk<'a>(&mut self, rest: &mut &'a [u8]) -> Option<&'a [u8]> {
        let chunk = rest.split_off(..little_endian(rest, 4, 4)?.checked_add(9)? & !1)?;
        let side = |at, shift: u8| Some(little_endian(chunk, at, 3)? >> shift & 0x3fff);
        match &chunk[..4] {
            b"VP8X" => self.check_size(little_endian(chunk, 12, 3)? + 1, little_endian(chunk, 15, 3)? + 1)?,
            b"VP8 " => self.check_size(side(14, 0)?, side(16, 0)?)?,
            b"VP8L" => self.check_size(side(9, 0)? + 1, side(10, 6)? + 1)?,
            // The decoder treats any chunk after an alpha chunk as a lossy frame, so another chunk would escape the
            // size check.
            b"ALPH" if !rest.starts_with(b"VP8 ") => return None,
            _ => {}
        }
        Some(chunk)
    }
}
