//! Tracks the snapshots that this node is sending, so that log compaction can be deferred until their receivers have
//! caught up.
//!
//! Without this, openraft would purge the log during a transfer. Under load, a slow receiver would then find that the
//! entries after its snapshot are gone, and would need one snapshot after another.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use node_base::env::Clock;
use node_storage::fault::FaultLatch;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Longest time for which log compaction is deferred. The log still holds the text of deleted messages, which must be
/// erased within a day.
const DEFERRAL_MAX: Duration = Duration::from_secs(60 * 60);

/// The snapshot transfers from this node. A transfer counts as running until its receiver has installed the snapshot.
#[derive(Debug)]
pub(in crate::raft) struct Transfers {
    clock: Clock,
    fault_latch: FaultLatch,
    state: Mutex<State>,
    creation_failed: Notify,
}

#[derive(Debug)]
struct State {
    receivers: Vec<u64>,
    /// Start of the current period in which compaction has been deferred without interruption.
    needed_since: Instant,
    /// Compaction stays deferred until this time, so that receivers can fetch the entries after their snapshot. Each
    /// receiver gets as much time for that as its transfer took.
    catch_up_until: Instant,
}

impl State {
    fn new(now: Instant) -> Self {
        State { receivers: Vec::new(), needed_since: now, catch_up_until: now }
    }

    fn begin(&mut self, peer: u64, now: Instant) {
        if !self.needs_log(now) {
            self.needed_since = now;
        }
        self.receivers.push(peer);
    }

    fn end(&mut self, peer: u64, began: Instant, now: Instant) {
        // A cancelled transfer may overlap with the next one to the same peer.
        let at = self.receivers.iter().position(|&it| it == peer).expect("`begin` has added it");
        self.receivers.swap_remove(at);
        self.catch_up_until = self.catch_up_until.max(now + (now - began));
    }

    fn defers(&self, now: Instant) -> bool {
        self.needs_log(now) && now < self.needed_since + DEFERRAL_MAX
    }

    fn needs_log(&self, now: Instant) -> bool {
        !self.receivers.is_empty() || now < self.catch_up_until
    }
}

impl Transfers {
    pub(in crate::raft) fn new(clock: Clock, fault_latch: FaultLatch) -> Self {
        Transfers { clock, fault_latch, state: Mutex::new(State::new(clock.now())), creation_failed: Notify::new() }
    }

    /// Records that a snapshot is being sent to `peer`. The transfer ends when the returned guard is dropped.
    pub(super) fn begin(&self, peer: u64) -> Transfer<'_> {
        let began = self.clock.now();
        self.state().begin(peer, began);
        Transfer { all: self, peer, began }
    }

    /// Records that this node could not create the snapshot that a peer needs.
    pub(super) fn note_failed_creation(&self) {
        self.creation_failed.notify_waiters();
    }

    /// Waits for the next call of [`Transfers::note_failed_creation`].
    pub(in crate::raft) async fn failed_creation(&self) {
        self.creation_failed.notified().await;
    }

    pub(super) fn is_sending_to(&self, peer: u64) -> bool {
        self.state().receivers.contains(&peer)
    }

    pub(super) fn defers_compaction(&self) -> bool {
        self.state().defers(self.clock.now()) && !self.fault_latch.is_disk_low()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("nobody panics while holding this lock")
    }
}

pub(super) struct Transfer<'a> {
    all: &'a Transfers,
    peer: u64,
    began: Instant,
}

impl Drop for Transfer<'_> {
    fn drop(&mut self) {
        self.all.state().end(self.peer, self.began, self.all.clock.now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compaction_waits_for_transfer_and_catch_up_but_not_for_ever() {
        let start = Clock::system().now();
        let (mut state, minute) = (State::new(start), |count: u64| start + Duration::from_secs(60 * count));
        assert!(!state.defers(start));
        state.begin(7, start);
        assert!(state.defers(minute(10)));
        state.end(7, start, minute(10));
        assert!(state.defers(minute(19)) && !state.defers(minute(20)));

        // A retry does not extend the hour.
        state.begin(7, minute(100));
        state.end(7, minute(100), minute(150));
        state.begin(7, minute(151));
        assert!(state.defers(minute(159)) && !state.defers(minute(160)));
    }
}
