//! The search for a node with a majority, while the client's own node is cut off from the others.
//!
//! A scout is a second connection that only reads a node's `welcome`. The first connection stays meanwhile, so people can
//! go on reading if no node is better.

use wire::codec::Codec;
use wire::session::client::{Received, State};
use wire::time::Millis;

use super::names::{Found, Lookup};
use super::socket::{Socket, SocketError};
use crate::engine::Wire;

/// One round of the search, at all other addresses at once.
pub(super) struct Scouts {
    /// Time at which the next round replaces this one.
    pub(super) until: Millis,
    lookups: Vec<(String, Lookup)>,
    open: Vec<Scout>,
}

struct Scout {
    address: String,
    socket: Socket,
    wire: Wire,
}

impl Scouts {
    pub(super) fn new(lookups: Vec<(String, Lookup)>, until: Millis) -> Self {
        Self { until, lookups, open: Vec::new() }
    }

    /// Does what is possible without waiting. Returns the address of a node of `cluster` that knows a leader.
    pub(super) fn poll(&mut self, cluster: &str, now: Millis, dial: impl Fn(Found) -> Vec<Socket>) -> Option<String> {
        self.lookups.retain(|(address, lookup)| {
            let Some(found) = lookup.poll() else { return true };
            let scout = |socket| Scout { address: address.clone(), socket, wire: Wire::new(Codec::Samira2) };
            self.open.extend(dial(found).into_iter().map(scout));
            false
        });
        let mut better = None;
        self.open.retain_mut(|scout| {
            let verdict = scout.finds_a_leader(cluster, now).unwrap_or(Some(false));
            if verdict == Some(true) {
                better = Some(scout.address.clone());
            }
            verdict.is_none()
        });
        better
    }

    /// Closes all connections of this round.
    pub(super) fn recall(&mut self) {
        *self = Self::new(Vec::new(), self.until);
    }

    /// Whether there may be more to read although the poller reports nothing.
    pub(super) fn may_have_more(&self) -> bool {
        self.open.iter().any(|scout| scout.socket.may_have_more())
    }
}

impl Scout {
    /// Returns `None` while the node has not answered.
    fn finds_a_leader(&mut self, cluster: &str, now: Millis) -> Result<Option<bool>, SocketError> {
        // All scouts have one token at the poller, so each of them looks.
        self.socket.set_ready(true);
        if self.wire.state() == State::Disconnected {
            if !self.socket.is_standing()? {
                return Ok(None);
            }
            self.wire.connected(self.socket.cluster(), now);
            self.wire.pump(now);
            self.socket.send(&self.wire.out);
        }
        self.socket.flush()?;
        let mut bytes = Vec::new();
        self.socket.read(&mut bytes)?;
        let mut incoming = self.wire.receive(&mut bytes, now);
        let verdict = match self.wire.next(&mut incoming, now) {
            Some(Received::Welcome(it)) => Some(it.cluster == cluster && it.nodes.iter().any(|node| node.leader)),
            None if self.wire.state() == State::Greeting => None,
            _ => Some(false),
        };
        self.wire.put_back(incoming);
        Ok(verdict)
    }
}
