//! Empties the tracks in which action cameras, drones and dash cams record their route.

use std::ops::Range;

use super::scan::{Scan, Source, big_endian, mentions};

/// What drones and dash cams write into subtitles, and people do not.
const SUBTITLE_MARKS: [&[u8]; 5] = [b"GPS (", b"GPS(", b"[latitude", b"GPRMC,", b"GNRMC,"];

/// Bytes of the largest table that is read. It lists four million samples, which is a day at 46 a second.
const TABLE_BYTES_MAX: u64 = 16 << 20;

/// Where the bodies of the boxes are that locate a track's samples (ISO/IEC 14496-12, section 8.7).
pub(super) struct SampleTable {
    /// `stsd`: the format of the samples.
    pub(super) description: Range<u64>,
    /// `stsz`: the size of each sample.
    pub(super) sizes: Range<u64>,
    /// `stsc`: runs of chunks with the same number of samples.
    pub(super) runs: Range<u64>,
    /// `stco` or `co64`: the offset of each chunk.
    pub(super) offsets: Range<u64>,
    pub(super) offset_bytes: usize,
}

/// The kinds of tracks that can hold a route.
#[derive(Clone, Copy)]
pub(super) enum Content {
    Telemetry,
    Subtitles,
}

impl Content {
    /// Reads the body of a track's `stsd` box.
    pub(super) async fn of(scan: &mut Scan<impl Source>, description: &Range<u64>) -> Option<Content> {
        let description = scan.read_range(description).await;
        match description.get(12..16)? {
            // The telemetry of GoPro, 360° cameras, DJI, Sony and Parrot.
            b"gpmd" | b"camm" | b"djmd" | b"dbgi" | b"rtmd" | b"mett" => Some(Content::Telemetry),
            // Apple has such tracks also for the orientation and for Live Photos.
            b"mebx" if mentions(&description, &[b"location"]) => Some(Content::Telemetry),
            b"text" | b"tx3g" => Some(Content::Subtitles),
            _ => None,
        }
    }

    /// Overwrites consecutive `samples` with zeros, if they hold positions. Nothing outside of `media` is changed.
    pub(super) async fn blank(self, scan: &mut Scan<impl Source>, samples: Range<u64>, media: &Range<u64>) {
        if !media.contains(&samples.start) {
            return;
        }
        let samples = samples.start..samples.end.min(media.end);
        if matches!(self, Content::Telemetry) || mentions(&scan.read_range(&samples).await, &SUBTITLE_MARKS) {
            scan.fill(samples, 0);
        }
    }
}

/// Overwrites the samples of a track with zeros, if they hold positions. The video begins at the offset `base`, and
/// nothing outside of `media` is changed.
pub(super) async fn blank(
    scan: &mut Scan<impl Source>,
    table: &SampleTable,
    base: u64,
    media: &Range<u64>,
) -> Option<()> {
    let content = Content::of(scan, &table.description).await?;
    let sizes = read_table(scan, &table.sizes).await;
    let runs = read_table(scan, &table.runs).await;
    let offsets = read_table(scan, &table.offsets).await;
    let common_size = big_endian(&sizes, 4, 4)?;
    let mut sizes = sizes.get(12..)?.chunks(4).filter_map(|size| big_endian(size, 0, 4));
    let mut runs = runs.get(8..)?.chunks(12).peekable();
    let mut samples = 0;
    for (number, offset) in (1..).zip(offsets.get(8..)?.chunks(table.offset_bytes)) {
        if let Some(run) = runs.next_if(|run| big_endian(run, 0, 4) == Some(number)) {
            samples = big_endian(run, 4, 4)?;
        }
        let bytes = if common_size == 0 { sizes.by_ref().take(samples as usize).sum() } else { samples * common_size };
        let start = base.checked_add(big_endian(offset, 0, table.offset_bytes)?)?;
        content.blank(scan, start..start.checked_add(bytes)?, media).await;
    }
    Some(())
}

pub(super) async fn read_table(scan: &mut Scan<impl Source>, table: &Range<u64>) -> Vec<u8> {
    scan.read(table.start, (table.end - table.start).min(TABLE_BYTES_MAX) as usize).await
}
