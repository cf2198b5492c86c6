//! Flow control for the file traffic to one peer, which keeps it from delaying heartbeats and messages.
//!
//! Stream priorities only affect data that has not been sent yet. To keep the queues in the network short too, files
//! are transferred in ranges whose size shrinks when the round-trip time rises, as in LEDBAT (RFC 6817).

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use node_base::env::Clock;
use node_base::limits::CALL_TIMEOUT;
use tokio::sync::{OnceCell, Semaphore, SemaphorePermit};
use wire::limits::FILE_RANGE_BYTES_MAX;
use wire::replication::rpc::{PeerReply, PeerRequest, TicketKey};

use crate::quic::endpoint::Linked;
use crate::quic::peer::{Lane, Peer};

/// Calls in flight to one peer. Their bytes must stay far below quinn's send buffer of 10 MB, which all streams share.
const CALLS_MAX: usize = 2;

/// Initial and minimum size of a range. Sending it takes a quarter of a second at 128 kbit/s.
const RANGE_BYTES_MIN: usize = 4 << 10;

/// Queueing delay at which ranges shrink. The link's congestion controller reacts only at 100 ms, so files back off first.
const QUEUE_DELAY_MAX: Duration = Duration::from_millis(25);

/// One link to a peer.
pub(super) struct Link {
    peer: Arc<Peer>,
    /// Identifies the connection. A later connection may take a different route, so it gets a new `Link` with new
    /// measurements.
    number: usize,
    calls: Semaphore,
    window: Mutex<Window>,
    /// The peer's ticket key, and the time at which it was received. The key changes only when the peer restarts, which
    /// also ends this link.
    ticket_key: OnceCell<(TicketKey, Instant)>,
}

struct Window {
    range_bytes: usize,
    round_trip_min: Duration,
}

impl Window {
    /// Adjusts the range size after a call. `round_trip` is the current round-trip time, or `None` if the call failed.
    fn adapt(&mut self, round_trip: Option<Duration>) {
        self.round_trip_min = self.round_trip_min.min(round_trip.unwrap_or(Duration::MAX));
        let is_idle = round_trip.is_some_and(|round_trip| round_trip - self.round_trip_min < QUEUE_DELAY_MAX);
        let bytes = if is_idle { self.range_bytes + self.range_bytes / 2 } else { self.range_bytes / 2 };
        self.range_bytes = bytes.clamp(RANGE_BYTES_MIN, FILE_RANGE_BYTES_MAX);
    }
}

impl Link {
    pub(super) fn new(linked: &Linked) -> Link {
        let window = Mutex::new(Window { range_bytes: RANGE_BYTES_MIN, round_trip_min: linked.peer.round_trip() });
        Link {
            peer: linked.peer.clone(),
            number: linked.link,
            calls: Semaphore::new(CALLS_MAX),
            window,
            ticket_key: OnceCell::new(),
        }
    }

    pub(super) fn is(&self, linked: &Linked) -> bool {
        (self.node(), self.number) == (linked.peer.id(), linked.link)
    }

    /// Node id of the peer.
    pub(super) fn node(&self) -> u64 {
        self.peer.id()
    }

    /// Waits for a permit to make one call. Returns `None` if the peer is not connected when the permit becomes
    /// available.
    pub(super) async fn acquire(&self) -> Option<Permit<'_>> {
        let permit = self.calls.acquire().await.ok()?;
        self.peer.is_connected().then_some(Permit { link: self, _permit: permit })
    }

    /// The key of the peer's tickets, and its age. `None` if the peer does not answer.
    pub(super) async fn ticket_key(&self, clock: Clock) -> Option<(TicketKey, Duration)> {
        let ask = || async {
            match self.peer.call(Lane::Control, &PeerRequest::TicketKey, CALL_TIMEOUT).await {
                Ok(PeerReply::TicketKey(key)) => Ok((key, clock.monotonic())),
                _ => Err(()),
            }
        };
        self.ticket_key.get_or_try_init(ask).await.ok().map(|&(key, since)| (key, clock.monotonic() - since))
    }

    fn window(&self) -> MutexGuard<'_, Window> {
        self.window.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The right to make one call.
pub(super) struct Permit<'l> {
    link: &'l Link,
    _permit: SemaphorePermit<'l>,
}

impl Permit<'_> {
    /// Bytes of a file that the request or its reply may carry.
    pub(super) fn bytes_max(&self) -> usize {
        self.link.window().range_bytes
    }

    /// Sends a request. `None` if there is no reply.
    pub(super) async fn call(self, request: &PeerRequest<'_>) -> Option<PeerReply> {
        let peer = &self.link.peer;
        let reply = peer.call(Lane::File, request, CALL_TIMEOUT).await.ok();
        let carried = match (request, &reply) {
            (PeerRequest::FileAppend { bytes, .. }, _) => bytes.len(),
            (_, Some(PeerReply::FileRange(bytes))) => bytes.len(),
            _ => 0,
        };
        // A successful call with a small range does not show whether the link can carry a full one, so it is ignored.
        let mut window = self.link.window();
        if reply.is_none() || carried >= window.range_bytes / 2 {
            window.adapt(reply.as_ref().map(|_| peer.round_trip()));
        }
        reply
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_grow_until_a_queue_builds_up() {
        let ms = |ms| Some(Duration::from_millis(ms));
        let mut window = Window { range_bytes: RANGE_BYTES_MIN, round_trip_min: Duration::from_millis(400) };
        (0..20).for_each(|_| window.adapt(ms(300)));
        assert_eq!(window.range_bytes, FILE_RANGE_BYTES_MAX);
        window.adapt(ms(325));
        window.adapt(None);
        assert_eq!(window.range_bytes, FILE_RANGE_BYTES_MAX / 4);
        (0..20).for_each(|_| window.adapt(ms(400)));
        assert_eq!(window.range_bytes, RANGE_BYTES_MIN);
    }
}
