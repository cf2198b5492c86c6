//! A gate that pauses all clients together.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use harness::{WAIT_TIMEOUT, now};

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

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::SeqCst;
    use std::thread;

    use super::*;
    use harness::wait_until;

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
}
