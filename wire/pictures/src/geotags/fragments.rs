//! Empties the tracks with a route in a fragmented MP4, whose samples are listed piece by piece (ISO/IEC 14496-12, section
//! 8.8). Dash cams record that way, so that a power cut leaves a valid file.

use std::collections::BTreeMap;
use std::ops::Range;

use super::atoms::{Atom, body_of, children};
use super::scan::{Scan, Source, big_endian};
use super::tracks::{Content, read_table};

// Flags of a `tfhd` box.
const HAS_BASE: u64 = 0x1;
const HAS_DESCRIPTION_AND_DURATION: u64 = 0xa;
const HAS_COMMON_SIZE: u64 = 0x10;
const BASE_IS_FRAGMENT: u64 = 0x2_0000;

// Flags of a `trun` box.
const HAS_OFFSET: u64 = 0x1;
const HAS_OFFSET_AND_FIRST_FLAGS: u64 = 0x5;
const SAMPLE_HAS_DURATION: u64 = 0x100;
const SAMPLE_HAS_SIZE: u64 = 0x200;
const SAMPLE_FIELDS: u64 = 0xf00;

/// What the `moov` box says about a track.
#[derive(Clone, Copy, Default)]
struct Track {
    content: Option<Content>,
    /// Bytes of a sample, unless a fragment says otherwise.
    sample_bytes: u64,
}

/// Overwrites the samples that hold positions. `boxes` are the outermost ones of a video that begins at the offset `base`.
pub(super) async fn blank(scan: &mut Scan<impl Source>, boxes: &[Atom], base: u64, media: &Range<u64>) -> Option<()> {
    body_of(boxes, b"moof")?;
    let tracks = tracks(scan, body_of(boxes, b"moov")?).await;
    tracks.values().find(|track| track.content.is_some())?;

    for fragment in boxes.iter().filter(|atom| &atom.kind == b"moof") {
        // Unless they say otherwise, the samples of a track follow those of the one before.
        let mut end = fragment.start;
        for part in children(scan, fragment.body.clone()).await.into_iter().filter(|atom| &atom.kind == b"traf") {
            let parts = children(scan, part.body).await;
            let header = scan.read_range(&body_of(&parts, b"tfhd")?).await;
            let flags = big_endian(&header, 1, 3)?;
            let mut track = tracks.get(&big_endian(&header, 4, 4)?).copied().unwrap_or_default();
            let mut optional_at = 8;
            if flags & HAS_BASE != 0 {
                end = base.checked_add(big_endian(&header, optional_at, 8)?)?;
                optional_at += 8;
            } else if flags & BASE_IS_FRAGMENT != 0 {
                end = fragment.start;
            }
            if flags & HAS_COMMON_SIZE != 0 {
                track.sample_bytes =
                    big_endian(&header, optional_at + bytes_of(flags & HAS_DESCRIPTION_AND_DURATION), 4)?;
            }

            let origin = end;
            for run in parts.iter().filter(|atom| &atom.kind == b"trun") {
                let samples = locate(&read_table(scan, &run.body).await, origin, end, track.sample_bytes)?;
                end = samples.end;
                if let Some(content) = track.content {
                    content.blank(scan, samples, media).await;
                }
            }
        }
    }
    Some(())
}

/// Bytes of the optional fields that these flags announce.
fn bytes_of(flags: u64) -> usize {
    4 * flags.count_ones() as usize
}

/// Where the samples of a `trun` box are: at its offset from `origin`, or else at the end of the `previous` ones.
fn locate(run: &[u8], origin: u64, previous: u64, sample_bytes: u64) -> Option<Range<u64>> {
    let flags = big_endian(run, 1, 3)?;
    let count = big_endian(run, 4, 4)?;
    let start = match flags & HAS_OFFSET {
        0 => previous,
        _ => origin.checked_add_signed(i32::from_be_bytes(*run.get(8..)?.first_chunk()?).into())?,
    };
    let bytes = if flags & SAMPLE_HAS_SIZE == 0 {
        count * sample_bytes
    } else {
        let samples =
            run.get(8 + bytes_of(flags & HAS_OFFSET_AND_FIRST_FLAGS)..)?.chunks(bytes_of(flags & SAMPLE_FIELDS));
        let size_at = bytes_of(flags & SAMPLE_HAS_DURATION);
        samples.take(count as usize).filter_map(|sample| big_endian(sample, size_at, 4)).sum()
    };
    Some(start..start.checked_add(bytes)?)
}

/// The tracks in the body of a `moov` box, by their ids.
async fn tracks(scan: &mut Scan<impl Source>, movie: Range<u64>) -> BTreeMap<u64, Track> {
    let mut tracks = BTreeMap::<u64, Track>::new();
    let parts = children(scan, movie).await;
    for track in parts.iter().filter(|atom| &atom.kind == b"trak") {
        if let Some((id, content)) = describe(scan, track.body.clone()).await {
            tracks.entry(id).or_default().content = Some(content);
        }
    }
    let defaults = children(scan, body_of(&parts, b"mvex").unwrap_or_default()).await;
    for of_track in defaults.iter().filter(|atom| &atom.kind == b"trex") {
        let fields = scan.read_range(&of_track.body).await;
        if let Some((id, bytes)) = big_endian(&fields, 4, 4).zip(big_endian(&fields, 16, 4)) {
            tracks.entry(id).or_default().sample_bytes = bytes;
        }
    }
    tracks
}

/// The id and the content of the track in the body of a `trak` box, if it can hold a route.
async fn describe(scan: &mut Scan<impl Source>, track: Range<u64>) -> Option<(u64, Content)> {
    let mut parts = children(scan, track).await;
    let header = scan.read_range(&body_of(&parts, b"tkhd")?).await;
    // In version 1, the two times before the id have 64 bits.
    let id = big_endian(&header, if header.first() == Some(&1) { 20 } else { 12 }, 4)?;
    for kind in [b"mdia", b"minf", b"stbl"] {
        parts = children(scan, body_of(&parts, kind)?).await;
    }
    Some((id, Content::of(scan, &body_of(&parts, b"stsd")?).await?))
}
