//! Recent fsync latency of the log, for election timeouts and for warnings about a slow disk.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use node_base::env::Clock;

/// Latency from which a disk is reported as slow. A good disk on a busy machine stays below it.
pub const FSYNC_SLOW: Duration = Duration::from_millis(200);

/// Duration at which a single unfinished write counts as the disk's latency, and not as an outlier.
const STALL_REPORTED_AFTER: Duration = Duration::from_secs(2);

/// Age at which measurements expire, so that the warning ends on an idle node too.
const SAMPLES_VALID_FOR: Duration = Duration::from_secs(60);

/// Measurements of the log thread. Clones share them.
#[derive(Debug, Clone)]
pub struct FsyncLatency {
    clock: Clock,
    samples: Arc<Mutex<Samples>>,
}

#[derive(Debug, Default)]
struct Samples {
    /// Start of the write that is in progress.
    busy_since: Option<Instant>,
    /// Durations of the last transactions. Their median ignores a single outlier.
    recent: [Duration; 3],
    recorded_at: Option<Instant>,
}

impl Samples {
    fn record(&mut self, time: Duration, now: Instant) {
        self.recent.rotate_left(1);
        self.recent[2] = time;
        self.recorded_at = Some(now);
    }

    fn busy_for(&self, now: Instant) -> Duration {
        self.busy_since.map_or(Duration::ZERO, |since| now.saturating_duration_since(since))
    }

    fn slow(&self, now: Instant) -> Option<Duration> {
        let mut sorted = self.recent;
        sorted.sort_unstable();
        let is_fresh = self.recorded_at.is_some_and(|at| now.saturating_duration_since(at) < SAMPLES_VALID_FOR);
        let median = Some(sorted[1]).filter(|median| is_fresh && *median >= FSYNC_SLOW);
        median.max(Some(self.busy_for(now)).filter(|busy| *busy >= STALL_REPORTED_AFTER))
    }
}

impl FsyncLatency {
    pub(crate) fn new(clock: Clock) -> Self {
        FsyncLatency { clock, samples: Arc::default() }
    }

    /// Runs `write`, and counts the disk as busy meanwhile.
    pub(crate) fn while_busy<T>(&self, write: impl FnOnce() -> T) -> T {
        self.lock().busy_since = Some(self.clock.monotonic());
        let result = write();
        self.lock().busy_since = None;
        result
    }

    /// Records the duration of one transaction with its fsync.
    pub(crate) fn record(&self, time: Duration) {
        self.lock().record(time, self.clock.monotonic());
    }

    /// Time that the write in progress has taken so far; zero if there is none.
    pub fn busy_for(&self) -> Duration {
        self.lock().busy_for(self.clock.monotonic())
    }

    /// The present latency, if it is at least [`FSYNC_SLOW`]. It keeps growing while a write hangs.
    pub fn slow(&self) -> Option<Duration> {
        self.lock().slow(self.clock.monotonic())
    }

    fn lock(&self) -> MutexGuard<'_, Samples> {
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_is_slow_after_two_slow_fsyncs_or_one_stall() {
        let (mut samples, now, slow) = (Samples::default(), Clock::system().monotonic(), Duration::from_millis(800));
        samples.record(slow, now);
        assert_eq!(samples.slow(now), None);
        samples.record(slow, now);
        assert_eq!(samples.slow(now), Some(slow));
        assert_eq!(samples.slow(now + SAMPLES_VALID_FOR), None);
        (0..2).for_each(|_| samples.record(Duration::from_millis(1), now));
        samples.busy_since = Some(now);
        assert_eq!(samples.slow(now + slow), None);
        assert_eq!(samples.slow(now + 5 * STALL_REPORTED_AFTER), Some(5 * STALL_REPORTED_AFTER));
    }
}
