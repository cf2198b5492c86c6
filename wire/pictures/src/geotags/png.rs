//! What PNG needs beyond the search for signatures: it can encode its metadata, and each chunk has a checksum.

use std::ops::Range;

use super::patch::{self, Patch};
use super::scan::{Scan, Source, WINDOW_BYTES, big_endian};

pub(super) const SIGNATURE: &[u8] = b"\x89PNG\r\n\x1a\n";

/// How the text chunks begin in which Exif or XMP is compressed or hexadecimal. They are emptied as a whole.
const ENCODED_METADATA: [&[u8]; 6] = [
    b"Raw profile type exif\0",
    b"Raw profile type APP1\0",
    b"Raw profile type xmp\0",
    b"XML:com.adobe.xmp\0\x01",
    // ImageMagick copies each value into a chunk of its own.
    b"exif:GPS",
    b"xmp:GPS",
];

/// The type of an emptied chunk. The case of its letters tells decoders to skip it.
const PADDING: [u8; 4] = *b"paDd";

/// Empties encoded metadata, and corrects the checksums of all chunks that have changed. It must run last.
pub(super) async fn blank(scan: &mut Scan<impl Source>) {
    // For each chunk, the range that its checksum covers.
    let mut chunks = Vec::new();
    let mut at = SIGNATURE.len() as u64;
    loop {
        let start = scan.read(at, 32).await;
        let (Some(length), Some(kind)) = (big_endian(&start, 0, 4), start.get(4..8)) else { break };
        let data = at + 8..at + 8 + length;
        if kind == b"IEND" || data.end + 4 > scan.size() {
            break;
        }
        let is_encoded = ENCODED_METADATA.iter().any(|keyword| start[8..].starts_with(keyword))
            || kind == b"zTXt" && start[8..].starts_with(b"XML:com.adobe.xmp\0");
        if is_encoded && matches!(kind, b"tEXt" | b"zTXt" | b"iTXt") {
            scan.write(at + 4, PADDING);
            scan.fill(data.clone(), 0);
        }
        chunks.push(at + 4..data.end);
        at = data.end + 4;
    }

    let patches = scan.patches();
    for chunk in chunks {
        if !patch::within(&patches, chunk.clone()).is_empty() {
            let checksum = checksum(scan, &patches, &chunk).await;
            scan.write(chunk.end, checksum.to_be_bytes());
        }
    }
}

async fn checksum(scan: &mut Scan<impl Source>, patches: &[Patch], chunk: &Range<u64>) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    for start in chunk.clone().step_by(WINDOW_BYTES) {
        let mut bytes = scan.read_range(&(start..chunk.end)).await;
        patch::apply(patches, start, &mut bytes);
        hasher.update(&bytes);
    }
    hasher.finalize()
}
