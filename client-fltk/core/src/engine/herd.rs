//! Keeps the clients of a dead node from overloading the other nodes (a thundering herd).

use wire::limits::REPLY_TIMEOUT_MS;
use wire::time::Millis;

use super::Engine;
use crate::model::LinkState;

/// Number of members in the user's largest room below which the site counts as small. The clients of a small site may
/// all reconnect at once.
const SITE_MIN: u64 = 500;

/// Upper limit of the window over which clients spread their reconnections. It leaves a client time to be in sync again
/// about five seconds after a failure.
const WINDOW_MS_MAX: u64 = 4_000;

/// Length of that window for each member of the largest room.
const WINDOW_MS_PER_MEMBER: u64 = 2;

/// How long the remaining nodes are expected to answer slowly after a node has failed, in multiples of the reconnect
/// window.
const GRACE_WINDOWS: u64 = 6;

impl Engine {
    /// Starts a grace period in which handshakes and pings do not time out. Called on any sign that a node has failed:
    /// a lost connection, or a node list without a leader.
    pub(super) fn expect_herd(&mut self) {
        let grace_ms = REPLY_TIMEOUT_MS.min(GRACE_WINDOWS * self.reconnect_window_ms());
        self.wire.grace_until = self.local.now().after(grace_ms);
    }

    /// Ends the grace period and restores the usual timeouts. Called when the user asks to reconnect now.
    pub(crate) fn end_grace(&mut self) {
        self.wire.grace_until = Millis::default();
    }

    /// The end of the grace period after a node failure. Until then no handshake or ping times out, because each retry
    /// costs another handshake, and thousands of retries would keep a slow node overloaded.
    pub(crate) fn grace_until(&self) -> Millis {
        self.wire.grace_until
    }

    /// Length of the window over which clients spread their reconnections. The user's largest room serves as an
    /// estimate of the number of clients: the window is [`WINDOW_MS_PER_MEMBER`] for each member, at most
    /// [`WINDOW_MS_MAX`], and 0 below [`SITE_MIN`] members.
    pub(crate) fn reconnect_window_ms(&self) -> u64 {
        let size = self.local.model.rooms().map(|(_, room)| room.settings.size).max().filter(|&size| size >= SITE_MIN);
        size.map_or(0, |size| WINDOW_MS_MAX.min(size.saturating_mul(WINDOW_MS_PER_MEMBER)))
    }

    /// Whether the engine wants a connection only to receive messages: the outbox is empty, and no command is waiting.
    pub(crate) fn is_only_listening(&self) -> bool {
        self.wants_connection() && self.local.model.outbox.is_empty() && self.requests.waiting.is_empty()
    }

    /// Whether the loss of the current connection starts an outage: the client was online, and the engine did not close
    /// the connection in order to redial.
    pub(crate) fn begins_outage(&self) -> bool {
        self.redial.is_none() && self.local.model.link.state == LinkState::Online
    }
}
