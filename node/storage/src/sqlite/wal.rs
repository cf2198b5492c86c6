//! Detects corruption in the fsynced part of a write-ahead log (WAL).
//!
//! SQLite treats the first frame with a bad checksum as the end of the WAL, and silently ignores later frames. That is
//! right after a crash, but wrong if the disk has corrupted durable content: acknowledged entries and votes would be
//! lost.
//!
//! The two cases can be distinguished, because the log thread fsyncs each transaction before it begins the next. So a
//! crash can only tear the last transaction. A bad frame followed by a complete transaction is corruption.
//!
//! This holds only for a WAL that is fsynced that way and reset at each start-up, as that of `log.db` is. Corruption of
//! the very last transaction looks like a torn write, and is not detected here.
//!
//! Format: <https://sqlite.org/fileformat2.html#the_write_ahead_log>.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use rusqlite::Connection;

const HEADER_BYTES: usize = 32;
const FRAME_HEADER_BYTES: usize = 24;

/// Magic number of the file. Its last bit gives the byte order of the words in the checksums.
const MAGIC: u32 = 0x377f_0682;

/// Page sizes that SQLite allows.
const PAGE_BYTES: std::ops::RangeInclusive<usize> = 512..=65536;

/// Running checksum. Each frame continues that of the frame before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Sum(u32, u32);

impl Sum {
    fn add(self, bytes: &[u8], big_endian: bool) -> Sum {
        let word = |bytes: &[u8]| {
            let bytes = bytes.try_into().expect("chunks of four");
            if big_endian { u32::from_be_bytes(bytes) } else { u32::from_le_bytes(bytes) }
        };
        bytes.as_chunks::<8>().0.iter().fold(self, |Sum(a, b), pair| {
            let a = a.wrapping_add(word(&pair[..4])).wrapping_add(b);
            Sum(a, b.wrapping_add(word(&pair[4..])).wrapping_add(a))
        })
    }

    fn stored(bytes: &[u8]) -> Sum {
        Sum(be(&bytes[..4]), be(&bytes[4..8]))
    }
}

fn be(bytes: &[u8]) -> u32 {
    u32::from_be_bytes(bytes.try_into().expect("four bytes"))
}

/// Path of the write-ahead log of a database.
pub(crate) fn wal_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push("-wal");
    PathBuf::from(name)
}

/// Checkpoints and truncates the whole WAL at start-up. That rewrites and fsyncs whatever an earlier process may have
/// left only in the page cache, which cannot be trusted after a failed fsync.
pub(crate) fn reset(connection: &Connection) -> rusqlite::Result<()> {
    connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))
}

/// Describes the corruption in the WAL at `path`, if there is any. A missing file has none.
///
/// # Errors
/// The error of the system when the file cannot be read.
pub(crate) fn damage(path: &Path) -> io::Result<Option<String>> {
    match File::open(path) {
        Ok(file) => scan(BufReader::new(file)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn scan(mut wal: impl Read) -> io::Result<Option<String>> {
    let mut header = [0; HEADER_BYTES];
    if !fill(&mut wal, &mut header)? || header == [0; HEADER_BYTES] {
        return Ok(None);
    }
    let magic = be(&header[..4]);
    let page_bytes = be(&header[8..12]) as usize;
    let big_endian = magic & 1 == 1;
    let mut sum = Sum(0, 0).add(&header[..24], big_endian);
    if magic & !1 != MAGIC || !PAGE_BYTES.contains(&page_bytes) || sum != Sum::stored(&header[24..]) {
        // The header lies in one sector, which a crash leaves either old or new.
        return Ok(Some("the header of its write-ahead log does not match its checksum".into()));
    }
    let salts = &header[16..24];
    let mut frame = vec![0; FRAME_HEADER_BYTES + page_bytes];
    // Number of the first bad frame, and whether its transaction has ended since.
    let mut broken: Option<(u64, bool)> = None;
    for number in 1.. {
        if !fill(&mut wal, &mut frame)? {
            break;
        }
        let of_now = frame[8..16] == *salts;
        let commits = be(&frame[4..8]) != 0;
        let found = sum.add(&frame[..8], big_endian).add(&frame[FRAME_HEADER_BYTES..], big_endian);
        // The next frame continues this sum. If this frame is damaged, its stored sum is still the best guess.
        sum = Sum::stored(&frame[16..24]);
        let whole = of_now && found == sum;
        match &mut broken {
            None if whole => {}
            None => broken = Some((number, of_now && commits)),
            Some((first, true)) if whole => {
                return Ok(Some(format!(
                    "frame {first} of its write-ahead log does not match its checksum, though later ones do"
                )));
            }
            Some((_, ended)) => *ended |= of_now && commits,
        }
    }
    Ok(None)
}

/// Fills the buffer, and returns whether there were enough bytes.
fn fill(source: &mut impl Read, buffer: &mut [u8]) -> io::Result<bool> {
    match source.read_exact(buffer) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(false),
        Err(error) => Err(error),
    }
}

/// Result of a checkpoint.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Checkpointed {
    /// Pages from the start of the WAL that are in the database now, also from earlier checkpoints.
    pub(crate) pages: u32,
    /// Whether those are all that the WAL had when the checkpoint began. A reader with an older snapshot prevents that.
    pub(crate) is_complete: bool,
}

/// Checkpoints as much as possible without blocking.
pub(crate) fn passive_checkpoint(connection: &Connection) -> rusqlite::Result<Checkpointed> {
    connection.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |row| {
        let busy: i64 = row.get(0)?;
        let frames: i64 = row.get(1)?;
        let moved: i64 = row.get(2)?;
        Ok(Checkpointed { pages: u32::try_from(moved).unwrap_or(0), is_complete: busy == 0 && frames == moved })
    })
}

#[cfg(test)]
mod tests {
    use rusqlite::Connection;

    use super::*;

    const TRANSACTIONS: usize = 6;

    /// A write-ahead log as SQLite writes it, and the size of its frames.
    fn sample() -> (Vec<u8>, usize) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("sample.db");
        let connection = Connection::open(&path).unwrap();
        connection
            .execute_batch("PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; CREATE TABLE t (x)")
            .unwrap();
        connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(())).unwrap();
        for number in 0..TRANSACTIONS {
            // Each text takes more than one page.
            connection.execute("INSERT INTO t VALUES (?1)", [vec![number as u8; 6000]]).unwrap();
        }
        let wal = std::fs::read(directory.path().join("sample.db-wal")).unwrap();
        let page = be(&wal[8..12]) as usize;
        (wal, page + FRAME_HEADER_BYTES)
    }

    #[test]
    fn intact_wal_and_torn_tail_are_accepted() {
        let (wal, frame) = sample();
        assert_eq!(scan(&wal[..]).unwrap(), None);
        for length in (0..wal.len()).step_by(97) {
            if length == 0 || length >= HEADER_BYTES {
                assert_eq!(scan(&wal[..length]).unwrap(), None, "cut at {length}");
            }
        }
        // The last transaction, whose fsync never returned.
        let mut torn = wal.clone();
        let last = wal.len() - frame + FRAME_HEADER_BYTES;
        torn[last] ^= 1;
        assert_eq!(scan(&torn[..]).unwrap(), None);
        // These are frames of an earlier round, after the end of the log.
        let mut reused = wal.clone();
        let third = HEADER_BYTES + 2 * frame;
        for at in (third..wal.len()).step_by(frame) {
            reused[at + 8] ^= 0xff;
        }
        assert_eq!(scan(&reused[..]).unwrap(), None);
    }

    #[test]
    fn any_bit_flip_in_fsynced_frames_is_detected() {
        let (wal, frame) = sample();
        let frames = (wal.len() - HEADER_BYTES) / frame;
        let per_transaction = frames / TRANSACTIONS;
        // The last transaction looks like a torn one. Damage in the one before it is found.
        let durable = HEADER_BYTES + (frames - 2 * per_transaction - 1) * frame;
        let headers = (HEADER_BYTES..durable).step_by(frame).flat_map(|at| (at..at + FRAME_HEADER_BYTES).step_by(4));
        for at in (0..HEADER_BYTES).chain(headers).chain((HEADER_BYTES..durable).step_by(509)) {
            let mut damaged = wal.clone();
            damaged[at] ^= 0x10;
            assert!(scan(&damaged[..]).unwrap().is_some(), "bit {at} of {durable} was flipped");
        }
    }
}
