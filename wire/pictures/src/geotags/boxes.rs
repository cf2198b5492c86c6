//! Removes the position from the boxes of MP4, QuickTime and their relatives (ISO/IEC 14496-12).

use super::atoms::{Atom, body_of, children};
use super::fragments;
use super::scan::{Scan, Source, big_endian, mentions, names_position};
use super::tracks::{self, SampleTable};

/// Bytes of the largest `ftyp` box, which lists a few brands.
const FILE_TYPE_BYTES_MAX: u64 = 256;

/// Bytes of the largest record that a dash cam puts between its frames.
const DASH_CAM_RECORD_BYTES_MAX: u64 = 1 << 17;

/// Bytes before the value in the `data` box of a metadata item: its type and its locale.
const DATA_HEADER_BYTES: u64 = 8;

/// Whether a file of `size` bytes begins with a box. The size tells it from a text such as "The free…".
pub(super) fn is_first_box(start: &[u8], size: u64) -> bool {
    matches!(start.get(4..8), Some(b"ftyp" | b"moov" | b"mdat" | b"wide" | b"free" | b"skip" | b"pnot"))
        && big_endian(start, 0, 4).is_some_and(|box_bytes| box_bytes <= size)
}

/// Removes the position from a video inside another file, if its `ftyp` box is at `start`.
pub(super) async fn blank_embedded(scan: &mut Scan<impl Source>, start: u64) {
    if let Some(12..=FILE_TYPE_BYTES_MAX) = big_endian(&scan.read(start, 4).await, 0, 4) {
        blank(scan, start).await;
    }
}

/// Empties a `free` box at `start` in which a dash cam has stored a position.
pub(super) async fn blank_dash_cam_record(scan: &mut Scan<impl Source>, start: u64) {
    let header = scan.read(start, 8).await;
    if header.ends_with(b"free")
        && let Some(size @ 12..=DASH_CAM_RECORD_BYTES_MAX) = big_endian(&header, 0, 4)
    {
        scan.fill(start + 8..start + size, 0);
    }
}

/// Removes the position from the sequence of boxes that begins at `start`.
pub(super) async fn blank(scan: &mut Scan<impl Source>, start: u64) {
    let size = scan.size();
    let mut pending = children(scan, start..size).await;
    let media = pending.iter().filter(|atom| &atom.kind == b"mdat").map(|atom| atom.body.clone());
    let media = media.reduce(|first, last| first.start..last.end).unwrap_or_default();
    fragments::blank(scan, &pending, start, &media).await;

    while let Some(atom) = pending.pop() {
        match &atom.kind {
            // Editors leave earlier copies of `moov` behind under the last three names.
            b"moov" | b"trak" | b"mdia" | b"minf" | b"udta" | b"ilst" | b"hoov" | b"free" | b"skip" => {
                pending.extend(children(scan, atom.body).await);
            }
            b"meta" => {
                // ISO has a version and flags here, and QuickTime does not.
                let skipped = if scan.read(atom.body.start, 4).await == [0; 4] { 4 } else { 0 };
                let parts = children(scan, atom.body.start + skipped..atom.body.end).await;
                blank_keyed_items(scan, &parts).await;
                pending.extend(parts);
            }
            b"stbl" => {
                if let Some(table) = sample_table(&children(scan, atom.body).await) {
                    tracks::blank(scan, &table, start, &media).await;
                }
            }
            // The boxes of QuickTime and 3GPP, of dash cams, GoPro and Nikon, and JPEG XL's compressed metadata.
            b"\xa9xyz" | b"loci" | b"gps " | b"gps0" | b"GPMF" | b"NCTG" | b"brob" => free(scan, &atom),
            // Sony's description of a clip, and an item with a name of its own.
            b"xml " | b"----" if mentions(&scan.read_range(&atom.body).await, &[b"\"latitude\"", b"iso6709"]) => {
                free(scan, &atom);
            }
            _ => {}
        }
    }
}

fn sample_table(parts: &[Atom]) -> Option<SampleTable> {
    let short_offsets = body_of(parts, b"stco");
    Some(SampleTable {
        description: body_of(parts, b"stsd")?,
        sizes: body_of(parts, b"stsz")?,
        runs: body_of(parts, b"stsc")?,
        offset_bytes: if short_offsets.is_some() { 4 } else { 8 },
        offsets: short_offsets.or(body_of(parts, b"co64"))?,
    })
}

/// Turns a box into empty space.
fn free(scan: &mut Scan<impl Source>, atom: &Atom) {
    scan.write(atom.start + 4, *b"free");
    scan.fill(atom.body.clone(), 0);
}

/// Blanks the items of a `meta` box whose keys name a position, as `com.apple.quicktime.location.ISO6709` does.
/// QuickTime allows no `free` box among them, so both the key and the value stay, and lose their content.
async fn blank_keyed_items(scan: &mut Scan<impl Source>, parts: &[Atom]) -> Option<()> {
    let keys = body_of(parts, b"keys")?;
    let keys = children(scan, keys.start + 8..keys.end).await;
    for item in children(scan, body_of(parts, b"ilst")?).await {
        // The type of an item is the number of its key, from 1.
        let Some(key) = keys.get((u32::from_be_bytes(item.kind) as usize).wrapping_sub(1)) else { continue };
        if names_position(&scan.read_range(&key.body).await) {
            scan.fill(key.body.clone(), b'x');
            for data in children(scan, item.body).await {
                scan.fill(data.body.start + DATA_HEADER_BYTES..data.body.end, 0);
            }
        }
    }
    Some(())
}
