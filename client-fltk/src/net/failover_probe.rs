//! Failover probe: looks for a node with a majority while the connected node is partitioned.
//!
//! A probe is a second connection that only reads a node's `welcome`. The main connection stays open, so the user can
//! keep reading if no node is better.

use client_core::engine::Wire;
use wire::codec::Codec;
use wire::session::client::{Received, State};
use wire::time::Millis;

use super::dns::{Found, Lookup};
use super::socket::{Socket, SocketError};

/// One round of probes, to all other addresses in parallel.
pub(super) struct FailoverProbe {
    /// Time at which the next round replaces this one.
    pub(super) until: Millis,
    lookups: Vec<(String, Lookup)>,
    open: Vec<NodeProbe>,
}

struct NodeProbe {
    address: String,
    socket: Socket,
    wire: Wire,
}

impl FailoverProbe {
    pub(super) fn new(lookups: Vec<(String, Lookup)>, until: Millis) -> Self {
        Self { until, lookups, open: Vec::new() }
    }

    /// Does what is possible without waiting. Returns the address of a node of `cluster` that knows a leader.
    pub(super) fn poll(&mut self, cluster: &str, now: Millis, dial: impl Fn(Found) -> Vec<Socket>) -> Option<String> {
        self.lookups.retain(|(address, lookup)| {
            let Some(found) = lookup.poll() else { return true };
            let probe = |socket| NodeProbe { address: address.clone(), socket, wire: Wire::new(Codec::Samira2) };
            self.open.extend(dial(found).into_iter().map(probe));
            false
        });
        let mut better = None;
        self.open.retain_mut(|probe| {
            let has_leader = probe.poll_has_leader(cluster, now).unwrap_or(Some(false));
            if has_leader == Some(true) {
                better = Some(probe.address.clone());
            }
            has_leader.is_none()
        });
        better
    }

    /// Closes all connections of this round.
    pub(super) fn cancel(&mut self) {
        *self = Self::new(Vec::new(), self.until);
    }

    /// Whether there may be more to read although the poller reports nothing.
    pub(super) fn may_have_more(&self) -> bool {
        self.open.iter().any(|probe| probe.socket.may_have_more())
    }
}

impl NodeProbe {
    /// Returns `None` while the node has not answered.
    fn poll_has_leader(&mut self, cluster: &str, now: Millis) -> Result<Option<bool>, SocketError> {
        // All probes share one poller token, so each must try to read.
        self.socket.set_ready(true);
        if self.wire.state() == State::Disconnected {
            if !self.socket.poll_connected()? {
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
        let has_leader = match self.wire.next(&mut incoming, now) {
            Some(Received::Welcome(it)) => Some(it.cluster == cluster && it.nodes.iter().any(|node| node.leader)),
            None if self.wire.state() == State::Greeting => None,
            _ => Some(false),
        };
        self.wire.put_back(incoming);
        Ok(has_leader)
    }
}
