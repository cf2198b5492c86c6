//! Keeps the clients of a dead node from overloading the other nodes (a thundering herd).

use wire::limits::REPLY_TIMEOUT_MS;
use wire::time::Millis;

use super::Engine;
use crate::model::LinkState;

/// Size of a site below which all its clients may reconnect at once.
const SITE_MIN: u64 = 500;

/// Longest window. It leaves time to be in sync again within ten seconds.
const WINDOW_MS_MAX: u64 = 8_000;

/// Windows after a failure in which the other nodes are expected to be slow.
const GRACE_WINDOWS: u64 = 3;

impl Engine {
    /// Handles a sign that a node has failed: the end of a connection, or a list of nodes without a leader.
    pub(super) fn expect_herd(&mut self) {
        let grace_ms = REPLY_TIMEOUT_MS.min(GRACE_WINDOWS * self.reconnect_window_ms());
        self.wire.grace_until = self.local.now().after(grace_ms);
    }

    /// Restores the usual timeouts, because the user has asked for a connection.
    pub(crate) fn end_grace(&mut self) {
        self.wire.grace_until = Millis::default();
    }

    /// Time before which no handshake or ping times out. A retry costs an overloaded node further handshakes, and
    /// thousands of them keep it overloaded.
    pub(crate) fn grace_until(&self) -> Millis {
        self.wire.grace_until
    }

    /// Time over which the clients of this site spread their reconnections: 4 ms for each member of the largest room.
    pub(crate) fn reconnect_window_ms(&self) -> u64 {
        let size = self.local.model.rooms().map(|(_, room)| room.settings.size).max().filter(|&size| size >= SITE_MIN);
        size.map_or(0, |size| WINDOW_MS_MAX.min(size.saturating_mul(4)))
    }

    /// Whether the user is logged in, and waits for no write or request.
    pub(crate) fn is_only_listening(&self) -> bool {
        self.wants_connection() && self.local.model.outbox.is_empty() && self.requests.waiting.is_empty()
    }

    /// Whether the connection that is ending was online, and the engine is not replacing it on purpose.
    pub(crate) fn begins_outage(&self) -> bool {
        self.redial.is_none() && self.local.model.link.state == LinkState::Online
    }
}
