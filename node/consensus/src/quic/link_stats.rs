//! Per-peer link statistics: the round trip, and the state of the peer's disk.
//!
//! They outlive connections, so a new connection starts with the previous estimates.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use node_base::limits::DISK_REPORT_VALIDITY;
use tokio::time::Instant;

/// Number of probes whose shortest round trip counts as the latency of a link.
const PROBES_KEPT: usize = 3;

/// Measurements of the link to one peer.
#[derive(Debug, Default)]
pub struct LinkStats {
    round_trip_us: AtomicU64,
    /// Round trips of the latest probes, the oldest first.
    probes: Mutex<VecDeque<Duration>>,
    slow: AtomicBool,
    /// Fsync latency that the peer has reported as slow, with the arrival of the report.
    slow_fsync: Mutex<Option<(Duration, Instant)>>,
    paused: AtomicBool,
}

impl LinkStats {
    /// Round trip as last measured; zero before the first measurement.
    pub fn round_trip(&self) -> Duration {
        Duration::from_micros(self.round_trip_us.load(Relaxed))
    }

    pub(super) fn measured(&self, round_trip: Duration) {
        self.round_trip_us.store(u64::try_from(round_trip.as_micros()).unwrap_or(u64::MAX), Relaxed);
    }

    /// Records the round trip of a small request that the peer has answered without its disk.
    pub fn note_probe(&self, round_trip: Duration) {
        let mut probes = self.probes.lock().expect("nobody panics while holding this lock");
        if probes.len() == PROBES_KEPT {
            probes.pop_front();
        }
        probes.push_back(round_trip);
    }

    /// The round trip that the distance to the peer explains. Unlike [`LinkStats::round_trip`], it does not rise when a
    /// process stalls. `None` until there are enough probes.
    pub fn latency(&self) -> Option<Duration> {
        let probes = self.probes.lock().expect("nobody panics while holding this lock");
        probes.iter().min().copied().filter(|_| probes.len() == PROBES_KEPT)
    }

    /// Records whether the link is slow. Returns true if it is, and was not at the last call.
    pub fn is_slow_for_the_first_time(&self, slow: bool) -> bool {
        !self.slow.swap(slow, Relaxed) && slow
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
}
