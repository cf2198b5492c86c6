//! Removes the position from the AVCHD recordings of camcorders. They repeat it in the H.264 stream, in an SEI message
//! at the start of a frame, which the transport stream (ITU-T H.222.0) cuts into packets.

use super::scan::{Scan, Source};

/// Bytes of a packet. Camcorders put a timestamp before each, and programs that convert to `.ts` drop it.
const PACKET_BYTES: usize = 188;
const TIMESTAMP_BYTES: usize = 4;
const SYNC_BYTE: u8 = 0x47;

/// Bytes at the start of a file that [`packet_stride`] needs.
pub(super) const START_BYTES: usize = 3 * (TIMESTAMP_BYTES + PACKET_BYTES);

/// Packets that are read at a time, and those from the start of a frame on in which the message is looked for.
const WINDOW_PACKETS: usize = 4096;
const FRAME_START_PACKETS: usize = 16;

/// The end of the message's UUID, and its name. A count and records of a tag and four bytes follow.
const MESSAGE: &[u8] = b"\x20\x0c\x9a\x66MDPM";
const RECORD_BYTES: usize = 5;
const GPS_TAGS: std::ops::RangeInclusive<u8> = 0xb0..=0xca;

/// H.264 inserts the last of these bytes wherever data could look like a start code.
const ESCAPE: [u8; 3] = [0, 0, 3];

/// Bytes from one packet to the next, if the file is a transport stream.
pub(super) fn packet_stride(start: &[u8]) -> Option<usize> {
    [TIMESTAMP_BYTES + PACKET_BYTES, PACKET_BYTES].into_iter().find(|stride| {
        let first = stride - PACKET_BYTES;
        let begins_with_table = start.get(first + 1).is_some_and(|flags| flags & 0xfe == 0x40);
        begins_with_table && (0..3).all(|packet| start.get(first + packet * stride) == Some(&SYNC_BYTE))
    })
}

struct Packet<'a> {
    stream: u16,
    begins_frame: bool,
    payload: &'a [u8],
    /// Offset of the payload in the file.
    at: u64,
}

impl<'a> Packet<'a> {
    /// `bytes` are at the offset `at`, and end with the packet.
    fn parse(bytes: &'a [u8], at: u64) -> Self {
        let header = bytes.len() - PACKET_BYTES;
        let [_, high, low, flags, adaptation_bytes, ..] = bytes[header..] else { unreachable!() };
        let skipped = if flags & 0x20 == 0 { 0 } else { 1 + usize::from(adaptation_bytes) };
        let start = bytes.len().min(header + 4 + skipped);
        Self {
            stream: u16::from_be_bytes([high & 0x1f, low]),
            begins_frame: high & 0x40 != 0,
            payload: &bytes[start..],
            at: at + start as u64,
        }
    }
}

pub(super) async fn blank(scan: &mut Scan<impl Source>, stride: usize) {
    for start in (0..scan.size()).step_by(WINDOW_PACKETS * stride) {
        let window = scan.read(start, (WINDOW_PACKETS + FRAME_START_PACKETS) * stride).await;
        let offsets = (start..).step_by(stride);
        let packets =
            Vec::from_iter(window.chunks_exact(stride).zip(offsets).map(|(bytes, at)| Packet::parse(bytes, at)));
        for (index, first) in packets.iter().enumerate().take(WINDOW_PACKETS) {
            if first.begins_frame && matches!(first.payload, [0, 0, 1, 0xe0..=0xef, ..]) {
                let later = packets[index + 1..].iter().take(FRAME_START_PACKETS);
                let rest =
                    later.filter(|packet| packet.stream == first.stream).take_while(|packet| !packet.begins_frame);
                blank_frame(scan, &Vec::from_iter([first].into_iter().chain(rest)));
            }
        }
    }
}

fn blank_frame(scan: &mut Scan<impl Source>, packets: &[&Packet<'_>]) -> Option<()> {
    let frame = Vec::from_iter(packets.iter().flat_map(|packet| packet.payload).copied());
    let count_at = frame.windows(MESSAGE.len()).position(|window| window == MESSAGE)? + MESSAGE.len();
    let count = usize::from(*frame.get(count_at)?);
    let offsets = Vec::from_iter(packets.iter().flat_map(|packet| packet.at..packet.at + packet.payload.len() as u64));

    let is_escape = |index: usize| frame.get(index - 2..=index) == Some(&ESCAPE[..]);
    let unescaped = Vec::from_iter((count_at + 1..frame.len()).filter(|&index| !is_escape(index)));
    let records = unescaped.chunks(RECORD_BYTES).take(count).filter(|record| GPS_TAGS.contains(&frame[record[0]]));
    // The bytes around an escape stay, so that the message keeps its length. They are at most 3.
    let blanked = records.flatten().filter(|&&index| ![index - 1, index + 1, index + 2].into_iter().any(is_escape));
    let blanked = Vec::from_iter(blanked.map(|&index| offsets[index]));
    for run in blanked.chunk_by(|one, next| one + 1 == *next) {
        scan.fill(run[0]..run[0] + run.len() as u64, 0xff);
    }
    Some(())
}
