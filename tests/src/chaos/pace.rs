//! A gate that pauses all clients together, and a tracker for gaps between acknowledged writes.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::{WAIT_TIMEOUT, now};

/// Gate at which all clients wait during a pause.
#[derive(Debug, Default)]
pub struct Gate {
    state: Mutex<PaceState>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct PaceState {
    inside: usize,
    waiting: usize,
    paused: bool,
    stopped: bool,
}

impl Gate {
    /// Registers a client that will use the gate.
    pub fn enter(&self) {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).inside += 1;
    }

    /// Unregisters a client.
    pub fn leave(&self) {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).inside -= 1;
        self.changed.notify_all();
    }

    /// Waits while there is a pause. Returns false if the client must stop.
    pub fn pass(&self) -> bool {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        while state.paused && !state.stopped {
            state.waiting += 1;
            self.changed.notify_all();
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
            state.waiting -= 1;
        }
        !state.stopped
    }

    /// Begins a pause, and returns when all clients wait at the gate.
    ///
    /// # Panics
    /// When a client does not arrive within [`WAIT_TIMEOUT`].
    pub fn pause(&self) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.paused = true;
        let deadline = now() + WAIT_TIMEOUT;
        while state.waiting < state.inside && !state.stopped {
            let left = deadline.saturating_duration_since(now());
            assert!(left > Duration::ZERO, "some client has had no answer for {WAIT_TIMEOUT:?}");
            state = self.changed.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Ends the pause.
    pub fn resume(&self) {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).paused = false;
        self.changed.notify_all();
    }

    /// Makes [`Gate::pass`] return false for all clients.
    pub fn stop(&self) {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).stopped = true;
        self.changed.notify_all();
    }
}

/// Number of acknowledged writes, and the longest time without one.
#[derive(Debug, Default)]
pub struct AckTracker(Mutex<AckStats>);

#[derive(Debug, Default)]
struct AckStats {
    total: usize,
    last: Option<Instant>,
    longest_gap: Duration,
}

impl AckTracker {
    /// Records that a write was acknowledged now.
    pub fn record_ack(&self) {
        let time = now();
        let mut stats = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(last) = stats.last {
            stats.longest_gap = stats.longest_gap.max(time.saturating_duration_since(last));
        }
        stats.last = Some(time);
        stats.total += 1;
    }

    /// Number of acknowledged writes so far.
    pub fn total(&self) -> usize {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).total
    }

    /// Starts a new measurement. Its first gap begins now, whenever the last write was acknowledged.
    pub fn measure(&self) {
        let mut stats = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        (stats.last, stats.longest_gap) = (Some(now()), Duration::ZERO);
    }

    /// The longest time between two acknowledgements since [`AckTracker::measure`].
    pub fn longest_gap(&self) -> Duration {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).longest_gap
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::SeqCst;
    use std::thread;

    use super::*;
    use crate::wait_until;

    #[test]
    fn all_clients_wait_while_the_gate_is_closed() {
        let (gate, steps) = (Arc::new(Gate::default()), Arc::new(AtomicUsize::new(0)));
        let clients: Vec<_> = (0..3)
            .map(|_| {
                let (gate, steps) = (gate.clone(), steps.clone());
                gate.enter();
                thread::spawn(move || {
                    while gate.pass() {
                        steps.fetch_add(1, SeqCst);
                    }
                    gate.leave();
                })
            })
            .collect();
        wait_until("steps", || steps.load(SeqCst) > 0);
        gate.pause();
        let then = steps.load(SeqCst);
        thread::yield_now();
        assert_eq!(steps.load(SeqCst), then);
        gate.resume();
        wait_until("further steps", || steps.load(SeqCst) > then);
        gate.stop();
        clients.into_iter().for_each(|client| client.join().unwrap());
    }

    #[test]
    fn write_gap_is_recorded_at_the_next_ack() {
        let acks = AckTracker::default();
        acks.measure();
        assert_eq!(acks.longest_gap(), Duration::ZERO);
        thread::park_timeout(Duration::from_millis(5));
        acks.record_ack();
        let gap = acks.longest_gap();
        assert!(gap > Duration::ZERO);
        acks.measure();
        assert_eq!((acks.longest_gap(), acks.total()), (Duration::ZERO, 1));
    }
}
