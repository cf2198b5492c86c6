//! Detection of process stalls, caused by a stop signal or a suspension of the whole machine. Requests that sat in
//! socket buffers meanwhile may be older than any client's timeout, and carry no timestamp that would show it.

use std::time::{Duration, Instant};

/// Time after which a process that has not run counts as stalled. Any client waits longer for an answer, and a busy
/// machine keeps no thread waiting so long.
const PROCESS_STALL_MIN: Duration = Duration::from_secs(3);

/// Time in which the process reads the requests that have arrived during a stall.
const CATCH_UP_TIME: Duration = Duration::from_secs(1);

/// Records the end of the last stall, detected as a gap between two calls of [`StallDetector::note`].
#[derive(Debug)]
pub(super) struct StallDetector {
    noted: Instant,
    ended: Option<Instant>,
}

impl StallDetector {
    pub(super) fn new(now: Instant) -> StallDetector {
        StallDetector { noted: now, ended: None }
    }

    /// Records that the process is running. The service calls this more often than every [`PROCESS_STALL_MIN`], and
    /// before it looks at new requests.
    pub(super) fn note(&mut self, now: Instant) {
        if now.saturating_duration_since(self.noted) >= PROCESS_STALL_MIN {
            self.ended = Some(now);
        }
        self.noted = now;
    }

    /// Whether a stall has ended so recently that requests from before it may still be unread.
    pub(super) fn has_just_stalled(&self, now: Instant) -> bool {
        self.ended.is_some_and(|ended| now.saturating_duration_since(ended) < CATCH_UP_TIME)
    }

    /// Whether a stall has ended after `moment`.
    pub(super) fn since(&self, moment: Instant) -> bool {
        self.ended.is_some_and(|ended| moment < ended)
    }
}

#[cfg(test)]
mod tests {

    use node_base::env::Clock;

    use super::*;

    #[test]
    fn detects_a_stall_that_ended_after_a_given_time() {
        let start = Clock::system().monotonic();
        let at = |ms| start + Duration::from_millis(ms);
        let min = u64::try_from(PROCESS_STALL_MIN.as_millis()).unwrap();
        let mut stall_detector = StallDetector::new(start);
        stall_detector.note(at(min - 1));
        assert!(!stall_detector.since(start));
        stall_detector.note(at(2 * min));
        assert!(stall_detector.since(at(2 * min - 1)) && !stall_detector.since(at(2 * min)));
        stall_detector.note(at(2 * min + 1));
        assert!(stall_detector.since(start) && !stall_detector.since(at(2 * min)));
    }
}
