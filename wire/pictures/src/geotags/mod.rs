//! Finds the GPS position in a photo or a video, and describes how to overwrite it.
//!
//! No byte moves, so all offsets in the file stay valid, and formats need not be understood in full. Cameras nest files
//! in ways of their own: a raw photo holds JPEG previews, and a motion photo ends with a video. The whole file is
//! therefore searched for the signatures of Exif, XMP and MP4. A match counts only if the structure behind it is valid.
//!
//! `client-fltk/python/samira/_geotags.py` does the same, and must give the same bytes.

mod atoms;
mod avchd;
mod boxes;
mod exif;
mod fragments;
mod matroska;
mod patch;
mod png;
mod scan;
mod tracks;
mod xmp;

use std::io::{self, Read, Seek, SeekFrom};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

pub use self::patch::{Patch, Patched};
pub use self::scan::Source;
use self::scan::{Scan, WINDOW_BYTES};

/// How the formats begin that need nothing but the search for signatures.
const SEARCHED_FORMATS: [&[u8]; 10] = [
    b"\xff\xd8\xff",
    b"GIF87a",
    b"GIF89a",
    // Raw photos of early Canon cameras, Fujifilm, Minolta and Sigma.
    b"II\x1a\0\0\0HEAPCCDR",
    b"FUJIFILMCCD-RAW",
    b"\0MRM",
    b"FOVb",
    // Photoshop, JPEG XL and JPEG 2000.
    b"8BPS\0",
    b"\0\0\0\x0cJXL ",
    b"\0\0\0\x0cjP  ",
];

/// Returns the patches that remove the position from a file, in ascending order and without overlaps. There are none
/// if the file has no position, or is neither a photo nor a video. An archive of photos thus stays as it is.
///
/// Memory does not grow with the size of the pixels, and time is linear in the size of the file.
///
/// # Errors
/// Those of `source`, or [`io::ErrorKind::InvalidData`] if the file has far more metadata than any camera writes.
pub async fn find(source: impl Source, size: u64) -> io::Result<Vec<Patch>> {
    let mut scan = Scan::new(source, size);
    let start = scan.read(0, avchd::START_BYTES).await;
    let is_riff = start.starts_with(b"RIFF") && matches!(start.get(8..12), Some(b"WEBP" | b"AVI "));

    if start.starts_with(matroska::SIGNATURE) {
        matroska::blank(&mut scan).await;
    } else if boxes::is_first_box(&start, size) {
        boxes::blank(&mut scan, 0).await;
    } else if exif::is_header(&start) {
        exif::blank(&mut scan, 0).await;
    } else if let Some(stride) = avchd::packet_stride(&start) {
        avchd::blank(&mut scan, stride).await;
    } else if !is_riff
        && !start.starts_with(png::SIGNATURE)
        && !SEARCHED_FORMATS.iter().any(|signature| start.starts_with(signature))
    {
        return scan.finish();
    }

    search(&mut scan).await;
    if start.starts_with(png::SIGNATURE) {
        png::blank(&mut scan).await;
    }
    scan.finish()
}

/// Like [`find`], for a file that is read with blocking calls. It is rewound afterwards.
///
/// # Errors
/// As for [`find`].
pub fn find_in(file: &mut (impl Read + Seek)) -> io::Result<Vec<Patch>> {
    let size = file.seek(SeekFrom::End(0))?;
    let Poll::Ready(patches) = pin!(find(Blocking(&mut *file), size)).poll(&mut Context::from_waker(Waker::noop()))
    else {
        unreachable!("a blocking source never yields")
    };
    file.rewind()?;
    patches
}

struct Blocking<F>(F);

impl<F: Read + Seek> Source for Blocking<F> {
    async fn read(&mut self, at: u64, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.0.seek(SeekFrom::Start(at))?;
        self.0.read_exact(&mut bytes)?;
        Ok(bytes)
    }
}

/// Metadata that can be anywhere in a file.
#[derive(Clone, Copy)]
enum Embedded {
    Exif,
    XmpProperty,
    Video,
    DashCamRecord,
}

const SIGNATURE_BYTES: usize = 4;

/// Finds the signatures in a window. This loop sees every byte of the file, so it is kept out of the async code.
fn signatures(window: &[u8]) -> Vec<(usize, Embedded)> {
    let mut found = Vec::new();
    let mut last_bytes = 0_u32;
    for (index, &byte) in window.iter().enumerate() {
        last_bytes = last_bytes << 8 | u32::from(byte);
        let embedded = match &last_bytes.to_be_bytes() {
            b"II*\0" | b"MM\0*" => Embedded::Exif,
            b":GPS" | b":Gps" | b":Lat" | b":Lon" => Embedded::XmpProperty,
            b"ftyp" => Embedded::Video,
            b"GPS " => Embedded::DashCamRecord,
            _ => continue,
        };
        found.push((index + 1 - SIGNATURE_BYTES, embedded));
    }
    found
}

async fn search(scan: &mut Scan<impl Source>) {
    for start in (0..scan.size()).step_by(WINDOW_BYTES) {
        // Windows overlap, so that a signature is found across their border too.
        let window = scan.read(start, WINDOW_BYTES + SIGNATURE_BYTES - 1).await;
        for (offset, embedded) in signatures(&window) {
            let at = start + offset as u64;
            match embedded {
                Embedded::Exif if at > 0 => _ = exif::blank(scan, at).await,
                Embedded::XmpProperty => _ = xmp::blank(scan, at).await,
                Embedded::Video if at > 4 => boxes::blank_embedded(scan, at - 4).await,
                Embedded::DashCamRecord if at >= 8 => boxes::blank_dash_cam_record(scan, at - 8).await,
                // The file's own header was handled before the search.
                Embedded::Exif | Embedded::Video | Embedded::DashCamRecord => {}
            }
        }
    }
}
