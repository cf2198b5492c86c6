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

/// Least time between two probes that are counted separately. Probes come in bursts when links open, and one stall of a
/// busy machine delays a whole burst.
const PROBE_SPACING: Duration = Duration::from_secs(3);

/// A probe may have queued behind this node's own data if the node has sent this many bytes meanwhile. A full link carries
/// at least the smallest congestion window, eight packets, in each round trip. An idle node sends about 1 kB a second.
const BUSY_BYTES_MIN: u64 = 6_000;

/// The shortest round trip of one burst of probes.
#[derive(Debug, Clone, Copy)]
struct Probe {
    first_answered: Instant,
    round_trip: Duration,
}

/// Measurements of the link to one peer.
#[derive(Debug, Default)]
pub struct LinkStats {
    round_trip_us: AtomicU64,
    /// The latest probes, the oldest first.
    probes: Mutex<VecDeque<Probe>>,
    /// The round trip of the very last probe, even if it was left out of `probes`.
    latest_probe: Mutex<Option<Duration>>,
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

    /// Records the round trip of a small request that the peer has answered at `now`, without its disk.
    ///
    /// `bytes_sent` is what this node has sent to all peers meanwhile. If that is a lot, a longer round trip may be
    /// queueing delay, and does not raise [`LinkStats::latency`].
    pub fn note_probe(&self, round_trip: Duration, bytes_sent: u64, now: Instant) {
        *self.latest_probe.lock().expect("nobody panics while holding this lock") = Some(round_trip);
        if bytes_sent >= BUSY_BYTES_MIN && self.latency().is_some_and(|latency| round_trip > latency) {
            return;
        }
        let mut probes = self.probes.lock().expect("nobody panics while holding this lock");
        if let Some(last) = probes.back_mut().filter(|last| now - last.first_answered < PROBE_SPACING) {
            last.round_trip = last.round_trip.min(round_trip);
            return;
        }
        if probes.len() == PROBES_KEPT {
            probes.pop_front();
        }
        probes.push_back(Probe { first_answered: now, round_trip });
    }

    /// The round trip that the distance to the peer explains. Unlike [`LinkStats::round_trip`], it does not rise when a
    /// process stalls, or when this node fills its link with entries or a snapshot. `None` until there are enough probes.
    pub fn latency(&self) -> Option<Duration> {
        let probes = self.probes.lock().expect("nobody panics while holding this lock");
        probes.iter().map(|probe| probe.round_trip).min().filter(|_| probes.len() == PROBES_KEPT)
    }

    /// The round trip of the latest probe, which shows a slower link sooner than [`LinkStats::latency`] does.
    pub fn latest_probe(&self) -> Option<Duration> {
        *self.latest_probe.lock().expect("nobody panics while holding this lock")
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_stall_during_a_burst_of_probes_is_not_taken_for_distance() {
        let stats = LinkStats::default();
        let start = node_base::env::Clock::system().now();
        let slow = Duration::from_millis(125);
        for after_ms in [0, 10, 20] {
            stats.note_probe(slow, 0, start + Duration::from_millis(after_ms));
        }
        assert_eq!(stats.latency(), None);
        for after_s in [5, 10] {
            stats.note_probe(slow, 0, start + Duration::from_secs(after_s));
        }
        assert_eq!(stats.latency(), Some(slow));
    }

    #[test]
    fn probes_of_a_busy_node_lower_the_latency_but_never_raise_it() {
        let stats = LinkStats::default();
        let mut now = node_base::env::Clock::system().now();
        let mut latency_after = |round_trip_ms, bytes_sent| {
            for _ in 0..PROBES_KEPT {
                now += PROBE_SPACING;
                stats.note_probe(Duration::from_millis(round_trip_ms), bytes_sent, now);
            }
            assert_eq!(stats.latest_probe(), Some(Duration::from_millis(round_trip_ms)));
            stats.latency().map(|latency| latency.as_millis())
        };
        assert_eq!(latency_after(600, BUSY_BYTES_MIN), Some(600), "a node that is always busy has an estimate");
        assert_eq!(latency_after(10, BUSY_BYTES_MIN), Some(10));
        assert_eq!(latency_after(110, BUSY_BYTES_MIN), Some(10));
        assert_eq!(latency_after(110, BUSY_BYTES_MIN - 1), Some(110));
    }
}
