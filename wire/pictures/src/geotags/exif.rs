//! Empties the GPS directory of a TIFF structure (Exif 2.32, section 4.6). That is a whole TIFF file or raw photo, or
//! the Exif block of any other format.

use std::collections::BTreeSet;
use std::ops::Range;

use super::scan::{Scan, Source};

/// How files begin: TIFF, BigTIFF, and the raw photos of Olympus and Panasonic.
const HEADERS: [&[u8]; 8] =
    [b"II*\0", b"MM\0*", b"II+\0", b"MM\0+", b"IIRO\x08\0", b"IIRS\x08\0", b"MMOR\0\0", b"IIU\0"];

const SUB_DIRECTORY_TAG: u64 = 0x014a;
const EXIF_DIRECTORY_TAG: u64 = 0x8769;
const GPS_DIRECTORY_TAG: u64 = 0x8825;

/// The highest tag in a GPS directory.
const GPS_TAG_MAX: u64 = 0x1f;

/// Bytes of the longest value in a GPS directory. A longer one has a damaged count, and may reach into the pixels.
const GPS_VALUE_BYTES_MAX: u64 = 1024;

/// Most entries of a directory. Cameras write fewer than a hundred.
const ENTRIES_MAX: u64 = 1024;

pub(super) fn is_header(start: &[u8]) -> bool {
    HEADERS.iter().any(|header| start.starts_with(header))
}

/// Removes the position from the structure whose header may be at `at`.
pub(super) async fn blank(scan: &mut Scan<impl Source>, at: u64) -> Option<()> {
    let header = scan.read(at, 16).await;
    let before = scan.read_before(at, 10).await;
    let end = match before[..] {
        // In a JPEG segment, a wrong offset must not lead to the pixels after it.
        [0xff, 0xe1, high, low, b'E', b'x', b'i', b'f', 0, 0] => at - 8 + u64::from(u16::from_be_bytes([high, low])),
        _ => scan.size(),
    };
    let word = if header.get(2..4)?.contains(&b'+') { 8 } else { 4 };
    let tiff = Tiff { range: at..end, is_big_endian: header[0] == b'M', word };
    let first = tiff.number(header.get(word..2 * word)?);
    // Canon's CR3 and MP4 have a box for the GPS directory alone.
    if before.ends_with(b"CMT4") {
        return tiff.blank_gps(scan, first).await;
    }

    let mut pending = vec![first];
    let mut seen = BTreeSet::from([0]);
    while let Some(offset) = pending.pop() {
        if !seen.insert(offset) {
            continue;
        }
        let Some(directory) = tiff.directory(scan, offset).await else { continue };
        pending.push(directory.next);
        for entry in directory.entries.iter().filter(|entry| entry.is_pointer) {
            match entry.tag {
                GPS_DIRECTORY_TAG => _ = tiff.blank_gps(scan, entry.value).await,
                SUB_DIRECTORY_TAG | EXIF_DIRECTORY_TAG => pending.push(entry.value),
                _ => {}
            }
        }
    }
    Some(())
}

struct Tiff {
    /// Where the structure is in the file. Its offsets count from the start of this range.
    range: Range<u64>,
    is_big_endian: bool,
    /// Bytes of an offset: 4, or 8 in BigTIFF.
    word: usize,
}

struct Directory {
    /// Where its count and its entries are in the file.
    range: Range<u64>,
    entries: Vec<Entry>,
    /// Offset of the next directory, or 0.
    next: u64,
}

struct Entry {
    tag: u64,
    /// Size of the value; `None` if its type is unknown.
    bytes: Option<u64>,
    /// The value if it fits into a word, and otherwise its offset.
    value: u64,
    /// Whether the value is one number that can be an offset.
    is_pointer: bool,
}

impl Tiff {
    fn number(&self, bytes: &[u8]) -> u64 {
        let append = |number: u64, byte: &u8| number << 8 | u64::from(*byte);
        if self.is_big_endian { bytes.iter().fold(0, append) } else { bytes.iter().rfold(0, append) }
    }

    /// Where `length` bytes at `offset` are in the file, if they are inside the structure and after its header.
    fn locate(&self, offset: u64, length: u64) -> Option<Range<u64>> {
        let start = self.range.start.checked_add(offset)?;
        let end = start.checked_add(length)?;
        (offset >= 8 && end <= self.range.end).then_some(start..end)
    }

    fn entry(&self, bytes: &[u8]) -> Entry {
        let kind = self.number(&bytes[2..4]);
        let (count, value) = bytes[4..].split_at(self.word);
        let count = self.number(count);
        let unit: Option<u64> = match kind {
            1 | 2 | 6 | 7 | 129 => Some(1),
            3 | 8 => Some(2),
            4 | 9 | 11 | 13 => Some(4),
            5 | 10 | 12 | 16..=18 => Some(8),
            _ => None,
        };
        let is_pointer = count == 1 && matches!(kind, 4 | 13 | 16 | 18);
        let value = if is_pointer && unit == Some(4) { &value[..4] } else { value };
        Entry {
            tag: self.number(&bytes[..2]),
            bytes: unit.map(|unit| unit.saturating_mul(count)),
            value: self.number(value),
            is_pointer,
        }
    }

    async fn directory(&self, scan: &mut Scan<impl Source>, offset: u64) -> Option<Directory> {
        let count_bytes = if self.word == 8 { 8 } else { 2 };
        let entry_bytes = 4 + 2 * self.word;
        let count = self.number(&scan.read_range(&self.locate(offset, count_bytes)?).await);
        if !(1..=ENTRIES_MAX).contains(&count) {
            return None;
        }

        let table_bytes = count as usize * entry_bytes;
        let range = self.locate(offset, count_bytes + table_bytes as u64)?;
        let bytes = scan.read(range.start + count_bytes, table_bytes + self.word).await;
        let (table, next) = bytes.split_at_checked(table_bytes)?;
        let entries = Vec::from_iter(table.chunks(entry_bytes).map(|entry| self.entry(entry)));
        Some(Directory { range, entries, next: self.number(next) })
    }

    /// Leaves a directory without entries, which is valid.
    async fn blank_gps(&self, scan: &mut Scan<impl Source>, offset: u64) -> Option<()> {
        let directory = self.directory(scan, offset).await?;
        let is_gps = |entry: &&Entry| entry.tag <= GPS_TAG_MAX && entry.bytes.is_some();
        // Editors that do not know the pointer leave it dangling.
        directory.entries.first().filter(is_gps)?;
        for entry in directory.entries.iter().filter(is_gps) {
            let external_bytes =
                entry.bytes.filter(|bytes| (self.word as u64 + 1..=GPS_VALUE_BYTES_MAX).contains(bytes));
            if let Some(value) = external_bytes.and_then(|bytes| self.locate(entry.value, bytes)) {
                scan.fill(value, 0);
            }
        }
        scan.fill(directory.range, 0);
        Some(())
    }
}
