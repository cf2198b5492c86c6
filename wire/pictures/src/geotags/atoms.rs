//! Reads the nested boxes of MP4 and its relatives.

use std::ops::Range;

use super::scan::{Scan, Source, big_endian};

/// A box, under QuickTime's name for it.
pub(super) struct Atom {
    pub(super) kind: [u8; 4],
    pub(super) start: u64,
    pub(super) body: Range<u64>,
}

/// The boxes in a range, up to the first that is malformed. The last one may be truncated.
pub(super) async fn children(scan: &mut Scan<impl Source>, mut range: Range<u64>) -> Vec<Atom> {
    let mut atoms = Vec::new();
    while range.start + 8 <= range.end
        && let Some(atom) = parse(&scan.read(range.start, 16).await, &range)
    {
        range.start = atom.body.end;
        atoms.push(atom);
    }
    atoms
}

fn parse(header: &[u8], range: &Range<u64>) -> Option<Atom> {
    let kind = header.get(4..8)?.try_into().ok()?;
    let (header_bytes, size) = match big_endian(header, 0, 4)? {
        0 => (8, u64::MAX),
        1 => (16, big_endian(header, 8, 8)?),
        size => (8, size),
    };
    let body = range.start + header_bytes..range.start.saturating_add(size).min(range.end);
    (body.start <= body.end).then_some(Atom { kind, start: range.start, body })
}

pub(super) fn body_of(atoms: &[Atom], kind: &[u8; 4]) -> Option<Range<u64>> {
    atoms.iter().find(|atom| atom.kind == *kind).map(|atom| atom.body.clone())
}
