//! Input coalescing: a node with many clients polls their sockets only at fixed ticks (ADR 76).
//!
//! Waking a thread costs more than handling a small request. If requests arrive one by one, each wakes several threads, and
//! each write gets its own log entry and fsyncs. The requests of one tick share all that. Replies do not wait for a tick,
//! unless they have filled their socket.
//!
//! Ticks are multiples of [`TICK_MS`] on the wall clock, so the writes of all nodes reach the leader together. A wrong clock
//! loses only that saving.

use std::time::{Duration, Instant};

use node_base::env::Clock;

/// Interval between two polls. It adds half as much to the median request, which nobody notices.
const TICK_MS: u64 = 25;

/// Logged-in clients from which input is coalesced. With one request from each in each tick, they make 60,000 a second.
/// That is more than a node can serve, so the wait does not limit its throughput. Clients that have not logged in do not
/// count, so that an anonymous flood cannot slow a small site down.
const CLIENTS_MIN: usize = 1_500;

/// Decides when the sockets are polled next.
#[derive(Debug, Default)]
pub(super) struct Coalescing {
    logged_in_clients: usize,
    next_tick: Option<Instant>,
}

impl Coalescing {
    /// Counts a client that has logged in.
    pub(super) fn add_client(&mut self) {
        self.logged_in_clients += 1;
    }

    /// Stops counting a client that has logged out or disconnected.
    pub(super) fn remove_client(&mut self) {
        self.logged_in_clients -= 1;
    }

    /// Records that the sockets have just been polled.
    pub(super) fn note_poll(&mut self, clock: Clock) {
        self.next_tick = (self.logged_in_clients >= CLIENTS_MIN)
            .then(|| clock.monotonic() + clock.until_multiple_of(Duration::from_millis(TICK_MS)));
    }

    /// Lets the next poll happen at once. A new connection has usually sent its first bytes by the time it is accepted, and
    /// would otherwise wait another tick for them.
    pub(super) fn note_new_connection(&mut self) {
        self.next_tick = None;
    }

    /// Time until the sockets may be polled again; `None` if they may be now.
    pub(super) fn delay(&self, clock: Clock) -> Option<Duration> {
        let delay = self.next_tick?.saturating_duration_since(clock.monotonic());
        (!delay.is_zero()).then_some(delay)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The state of a node that is one client short of coalescing.
    pub(in crate::transport) fn nearly_large() -> Coalescing {
        Coalescing { logged_in_clients: CLIENTS_MIN - 1, next_tick: None }
    }

    #[test]
    fn only_a_node_with_many_clients_waits() {
        let clock = Clock::manual(0);
        let mut coalescing = nearly_large();
        coalescing.add_client();
        coalescing.note_poll(clock);
        assert_eq!(coalescing.delay(clock), Some(Duration::from_millis(TICK_MS)));
        coalescing.remove_client();
        coalescing.note_poll(clock);
        assert_eq!(coalescing.delay(clock), None);
    }

    #[test]
    fn ticks_are_aligned_to_the_wall_clock() {
        let clock = Clock::manual(40 * TICK_MS - 3);
        let mut coalescing = nearly_large();
        coalescing.add_client();
        coalescing.note_poll(clock);
        assert_eq!(coalescing.delay(clock), Some(Duration::from_millis(3)));
        clock.advance(Duration::from_millis(3));
        assert_eq!(coalescing.delay(clock), None);
    }
}
