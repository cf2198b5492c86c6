//! Per-peer link statistics: round trip, append size, the peer's last vote and the state of its disk.
//!
//! They outlive connections, so a new connection starts with the previous estimates.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;
use wire::replication::rpc::Vote;

use crate::limits::{APPEND_BYTES_MAX, DISK_REPORT_VALIDITY};

/// Bytes of entries in the first append over a link of unknown bandwidth: one second at 1 Mbit/s.
const APPEND_BYTES_START: usize = 128 << 10;

/// Lower bound of the adaptive append size, for the slowest links.
const APPEND_BYTES_MIN: usize = 4 << 10;

/// Target duration of an append, excluding the round trip, from which the next one is sized. Long enough to fill a
/// link, short enough that an entry queued behind it waits little.
const APPEND_TIME: Duration = Duration::from_millis(250);

/// Measurements of the link to one peer.
#[derive(Debug)]
pub struct LinkStats {
    round_trip_us: AtomicU64,
    append_bytes: Mutex<usize>,
    last_vote: watch::Sender<Option<LastVote>>,
    /// Number of the newest sender of entries over this link. Senders with lower numbers have been replaced.
    sender: AtomicU64,
    slow: AtomicBool,
    /// Fsync latency that the peer has reported as slow, with the arrival of the report.
    slow_fsync: Mutex<Option<(Duration, Instant)>>,
    paused: AtomicBool,
}

/// Vote of a peer, as it last reported it to this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastVote {
    /// The vote that the peer held. A leader is followed if it is the leader's own.
    pub vote: Vote,
    /// Arrival of the report.
    pub at: Instant,
}

impl Default for LinkStats {
    fn default() -> Self {
        LinkStats {
            round_trip_us: AtomicU64::new(0),
            append_bytes: Mutex::new(APPEND_BYTES_START),
            last_vote: watch::Sender::new(None),
            sender: AtomicU64::new(0),
            slow: AtomicBool::new(false),
            slow_fsync: Mutex::new(None),
            paused: AtomicBool::new(false),
        }
    }
}

impl LinkStats {
    /// Round trip as last measured; zero before the first measurement.
    pub fn round_trip(&self) -> Duration {
        Duration::from_micros(self.round_trip_us.load(Relaxed))
    }

    pub(super) fn measured(&self, round_trip: Duration) {
        self.round_trip_us.store(u64::try_from(round_trip.as_micros()).unwrap_or(u64::MAX), Relaxed);
    }

    /// Records whether the link is slow. Returns true if it is, and was not at the last call.
    pub fn is_slow_for_the_first_time(&self, slow: bool) -> bool {
        !self.slow.swap(slow, Relaxed) && slow
    }

    /// Target size of the next append in bytes: what the link carries in [`APPEND_TIME`], or in two round trips if that
    /// is longer.
    pub fn append_bytes(&self) -> usize {
        *self.lock()
    }

    /// Adapts the size of appends: one with so many bytes of entries was answered after this time.
    pub fn took(&self, bytes: usize, time: Duration) {
        let round_trip = self.round_trip();
        let goal = APPEND_TIME.max(2 * round_trip);
        let time = time.saturating_sub(round_trip);
        let mut append_bytes = self.lock();
        if time > goal {
            let part = goal.as_secs_f64() / time.as_secs_f64();
            #[expect(
                clippy::cast_precision_loss,
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "an append is far below 2^53 bytes, and a part of it smaller"
            )]
            let fits = (bytes as f64 * part) as usize;
            // Answers are late for other reasons too, so a single one lowers the size to no less than a quarter.
            *append_bytes = fits.clamp(*append_bytes / 4, *append_bytes).max(APPEND_BYTES_MIN);
        } else if time < goal / 2 && bytes > *append_bytes / 2 {
            *append_bytes = (*append_bytes * 2).min(APPEND_BYTES_MAX);
        }
    }

    /// Halves the size of appends, after one that was not answered in time.
    pub fn took_too_long(&self) {
        let mut append_bytes = self.lock();
        *append_bytes = (*append_bytes / 2).max(APPEND_BYTES_MIN);
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, usize> {
        self.append_bytes.lock().expect("nobody panics while holding this lock")
    }

    /// Records the fsync latency that the peer has reported at this moment; `None` if its disk is not slow.
    pub fn note_slow_fsync(&self, latency: Option<Duration>, at: Instant) {
        *self.slow_fsync.lock().expect("nobody panics while holding this lock") = latency.map(|latency| (latency, at));
    }

    /// Fsync latency of the peer, if it has reported a slow disk within [`DISK_REPORT_VALIDITY`].
    pub fn slow_fsync(&self, now: Instant) -> Option<Duration> {
        let report = *self.slow_fsync.lock().expect("nobody panics while holding this lock");
        report.filter(|(_, at)| now - *at < DISK_REPORT_VALIDITY).map(|(latency, _)| latency)
    }

    /// Pauses or resumes replication to the peer.
    pub fn set_paused(&self, paused: bool) {
        self.paused.store(paused, Relaxed);
    }

    /// Whether the peer is sent no entries and no snapshots, because its disk is nearly full.
    pub fn is_paused(&self) -> bool {
        self.paused.load(Relaxed)
    }

    /// Records the vote that the peer has reported at this moment.
    pub fn note_vote(&self, vote: Vote, at: Instant) {
        self.last_vote.send_replace(Some(LastVote { vote, at }));
    }

    /// The vote that the peer last reported, and when.
    pub fn last_vote(&self) -> Option<LastVote> {
        *self.last_vote.borrow()
    }

    /// Records that entries are sent over this link by the sender with this number. Later senders have higher numbers.
    pub fn send_as(&self, sender: u64) {
        self.sender.fetch_max(sender, Relaxed);
    }

    /// Whether a later sender than this one sends entries over the link.
    pub fn has_newer_sender(&self, sender: u64) -> bool {
        self.sender.load(Relaxed) > sender
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn append_size_adapts_to_bandwidth_and_round_trip() {
        let stats = LinkStats::default();
        // One megabit a second is 125 bytes in a millisecond.
        for _ in 0..10 {
            let bytes = stats.append_bytes();
            stats.took(bytes, Duration::from_millis(u64::try_from(bytes).unwrap() / 125));
        }
        assert!((16 << 10..=40 << 10).contains(&stats.append_bytes()), "{}", stats.append_bytes());
        // With a long round trip an append has to be larger, because each one waits for its answer.
        stats.measured(Duration::from_millis(300));
        for _ in 0..10 {
            let bytes = stats.append_bytes();
            stats.took(bytes, Duration::from_millis(300 + u64::try_from(bytes).unwrap() / 125));
        }
        assert!((40 << 10..=80 << 10).contains(&stats.append_bytes()), "{}", stats.append_bytes());
        stats.took_too_long();
        assert!(stats.append_bytes() <= 40 << 10);
        // A link with a short round trip and enough bandwidth for the largest append.
        stats.measured(Duration::from_millis(1));
        for _ in 0..10 {
            stats.took(stats.append_bytes(), Duration::from_millis(2));
        }
        assert_eq!(stats.append_bytes(), APPEND_BYTES_MAX);
        // Small appends are no evidence of how much the link carries.
        stats.took_too_long();
        let before = stats.append_bytes();
        stats.took(100, Duration::from_millis(2));
        assert_eq!(stats.append_bytes(), before);
    }

    #[test]
    fn one_late_reply_does_not_collapse_the_append_size() {
        let stats = LinkStats::default();
        let before = stats.append_bytes();
        stats.took(100, Duration::from_secs(2));
        assert_eq!(stats.append_bytes(), before / 4);
        for _ in 0..20 {
            stats.took_too_long();
        }
        assert_eq!(stats.append_bytes(), APPEND_BYTES_MIN);
    }

    #[test]
    fn newer_append_sender_supersedes_the_older() {
        let stats = LinkStats::default();
        stats.send_as(3);
        assert!(!stats.has_newer_sender(3));
        stats.send_as(5);
        assert!(stats.has_newer_sender(3));
        stats.send_as(3);
        assert!(!stats.has_newer_sender(5));
    }
}
