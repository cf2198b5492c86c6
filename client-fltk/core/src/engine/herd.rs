//! Keeps the clients of a dead node from overloading the other nodes (a thundering herd).

use super::Engine;
use crate::model::LinkState;

/// Size of a site below which all its clients may reconnect at once.
const SITE_MIN: u64 = 500;

/// Longest window. It leaves time to be in sync again within ten seconds.
const WINDOW_MS_MAX: u64 = 8_000;

impl Engine {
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
