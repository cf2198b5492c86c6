//! The endpoints from which a session has recently sent signals.
//!
//! Offers and answers are large and contain network addresses, so only the session with the addressed endpoint gets them.
//! A user who has not entered a call therefore cannot be flooded with them.

use std::time::{Duration, Instant};

use wire::limits::SIGNAL_TTL_MS;
use wire::v2::call::{OwnedSignal, SignalKind};

/// Most endpoints of one session. The tabs of a browser share a session, and each of them can be in one call.
const ENDPOINTS_MAX: usize = 4;

/// Time for which an endpoint is kept after its last signal. Clients repeat one as long as they are in a call.
const ENDPOINT_TTL: Duration = Duration::from_millis(2 * SIGNAL_TTL_MS);

/// The endpoints of one session, the least recently used first.
#[derive(Debug, Default)]
pub(in crate::service) struct Endpoints(Vec<Endpoint>);

#[derive(Debug)]
struct Endpoint {
    conversation: u64,
    id: u64,
    expires: Instant,
}

impl Endpoints {
    /// Records the endpoint of a signal that the session has sent. An `end` removes it.
    pub(in crate::service::v2) fn handle_sent(&mut self, signal: &OwnedSignal, now: Instant) {
        let id = signal.from_endpoint;
        self.0.retain(|known| now < known.expires && known.id != id);
        if signal.kind == SignalKind::End.number() {
            return;
        }
        if self.0.len() == ENDPOINTS_MAX {
            self.0.remove(0);
        }
        self.0.push(Endpoint { conversation: signal.conversation, id, expires: now + ENDPOINT_TTL });
    }

    /// Ids of the session's endpoints in the call of a conversation.
    pub(in crate::service::v2) fn in_call(&self, conversation: u64, now: Instant) -> impl Iterator<Item = u64> {
        self.0
            .iter()
            .filter(move |known| known.conversation == conversation && now < known.expires)
            .map(|known| known.id)
    }
}
