//! Removes the position from the tags of Matroska and WebM (RFC 9559), to which converters copy that of a phone's video.

use std::ops::Range;

use super::scan::{Scan, Source, big_endian, names_position};

pub(super) const SIGNATURE: &[u8] = b"\x1a\x45\xdf\xa3";

const SEGMENT: u64 = 0x1853_8067;
const TAGS: u64 = 0x1254_c367;
const TAG: u64 = 0x7373;
const SIMPLE_TAG: u64 = 0x67c8;
const TAG_NAME: u64 = 0x45a3;
const CRC_32: u64 = 0xbf;
const VOID: u8 = 0xec;

struct Element {
    id: u64,
    start: u64,
    body: Range<u64>,
}

pub(super) async fn blank(scan: &mut Scan<impl Source>) {
    let size = scan.size();
    for segment in with_id(SEGMENT, &children(scan, 0..size).await) {
        for tags in with_id(TAGS, &children(scan, segment.body.clone()).await) {
            blank_tags(scan, tags).await;
        }
    }
}

async fn blank_tags(scan: &mut Scan<impl Source>, tags: &Element) {
    let parts = children(scan, tags.body.clone()).await;
    let mut is_changed = false;
    for tag in with_id(TAG, &parts) {
        for simple_tag in with_id(SIMPLE_TAG, &children(scan, tag.body.clone()).await) {
            let fields = children(scan, simple_tag.body.clone()).await;
            if let Some(name) = with_id(TAG_NAME, &fields).next()
                && names_position(&scan.read_range(&name.body).await)
            {
                void(scan, simple_tag);
                is_changed = true;
            }
        }
    }
    // The checksum is optional, and would be wrong now.
    for checksum in with_id(CRC_32, &parts).filter(|_| is_changed) {
        void(scan, checksum);
    }
}

fn with_id(id: u64, elements: &[Element]) -> impl Iterator<Item = &Element> {
    elements.iter().filter(move |element| element.id == id)
}

/// Turns an element into padding of the same size.
fn void(scan: &mut Scan<impl Source>, element: &Element) {
    let Element { start, ref body, .. } = *element;
    let size_bytes = (body.end - start - 1).min(8);
    let padding = start + 1 + size_bytes..body.end;
    let size = (1 << (7 * size_bytes) | (padding.end - padding.start)).to_be_bytes();
    let header = [VOID].into_iter().chain(size.into_iter().skip(8 - size_bytes as usize));
    for (at, byte) in (start..).zip(header) {
        scan.fill(at..at + 1, byte);
    }
    scan.fill(padding, 0);
}

/// The elements in a range, up to the first that is malformed.
async fn children(scan: &mut Scan<impl Source>, mut range: Range<u64>) -> Vec<Element> {
    let mut elements = Vec::new();
    while !range.is_empty()
        && let Some(element) = parse(&scan.read(range.start, 16).await, &range)
    {
        range.start = element.body.end;
        elements.push(element);
    }
    elements
}

/// Parses an id and a size. The leading zeros of each give its length (RFC 8794, section 4).
fn parse(header: &[u8], range: &Range<u64>) -> Option<Element> {
    let length_at =
        |at: usize| header.get(at).filter(|first| **first != 0).map(|first| first.leading_zeros() as usize + 1);
    let id_bytes = length_at(0)?;
    let size_bytes = length_at(id_bytes)?;
    let unknown_size = (1 << (7 * size_bytes)) - 1;
    let size = big_endian(header, id_bytes, size_bytes)? & unknown_size;
    let start = range.start + (id_bytes + size_bytes) as u64;
    let end = if size == unknown_size { range.end } else { range.end.min(start + size) };
    (start <= end).then_some(Element { id: big_endian(header, 0, id_bytes)?, start: range.start, body: start..end })
}
