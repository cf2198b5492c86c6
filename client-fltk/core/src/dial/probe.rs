//! Failover probe: looks for a node with a majority while the current node is partitioned or silent.
//!
//! A probe is a second connection that only reads a node's `welcome`. The main connection stays open, so the user can
//! keep reading if no node is better.

use std::collections::BTreeMap;
use std::mem;

use wire::codec::Codec;
use wire::session::client::{Received, State};
use wire::time::Millis;

use super::action::{Action, Actions, Id, Lookup};
use super::dns_cache::{DnsCache, is_name};
use crate::engine::{Engine, Wire};
use crate::link::Address;

/// Maximum IP addresses per host that are probed. A machine has one or two of each family.
const PROBES_PER_HOST_MAX: usize = 4;

/// One IP address of a node.
#[derive(Debug, Clone)]
pub(super) struct Endpoint {
    /// The node's text among the engine's candidates.
    pub(super) node: String,
    pub(super) ip: Address,
}

/// Probes all other nodes in parallel, in rounds.
#[derive(Debug, Default)]
pub(super) struct FailoverProbe {
    /// End of the current round; `None` between rounds.
    pub(super) until: Option<Millis>,
    /// Node of the same cluster that knows a leader.
    pub(super) better: Option<Endpoint>,
    lookups: Vec<(String, Lookup)>,
    open: BTreeMap<Id, (Endpoint, Wire)>,
}

impl FailoverProbe {
    pub(super) fn start_round(&mut self, engine: &mut Engine, cache: &DnsCache, actions: &mut Actions, until: Millis) {
        self.until = Some(until);
        let known = engine.candidates();
        let others: Vec<_> = known.addresses().filter(|&it| Some(it) != known.current()).map(str::to_owned).collect();
        for node in others {
            let Some(address) = node.parse().ok().filter(|address| engine.may_use(address)) else { continue };
            let targets = if is_name(&address) { cache.get(&address) } else { vec![address.clone()] };
            // If the name is cached, the lookup only refreshes the cache for the next round.
            match actions.resolve(Some(address).filter(is_name)).pop() {
                Some(lookup) if targets.is_empty() => self.lookups.push((node, lookup)),
                Some(_) | None => self.connect(engine, actions, &node, &targets),
            }
        }
    }

    /// Closes all connections of this round. It still lasts until its end, so that a better node that refuses the
    /// client is not retried immediately.
    pub(super) fn cancel(&mut self, actions: &mut Actions) {
        let round = mem::replace(self, Self { until: self.until, ..Self::default() });
        round.open.into_keys().for_each(|id| actions.close(id));
    }

    fn connect(&mut self, engine: &Engine, actions: &mut Actions, node: &str, targets: &[Address]) {
        for target in targets.iter().filter(|target| engine.may_use(target)).take(PROBES_PER_HOST_MAX) {
            let id = actions.connect(target.clone(), None, engine.identity());
            self.open.insert(id, (Endpoint { node: node.to_owned(), ip: target.clone() }, Wire::new(Codec::Samira2)));
        }
    }

    pub(super) fn handle_answer(&mut self, engine: &Engine, actions: &mut Actions, lookup: &Lookup, found: &[Address]) {
        if let Some(at) = self.lookups.iter().position(|(_, awaited)| awaited == lookup) {
            let (node, _) = self.lookups.remove(at);
            self.connect(engine, actions, &node, found);
        }
    }

    pub(super) fn handle_connected(&mut self, actions: &mut Actions, id: Id, certified: Option<&str>, now: Millis) {
        let Some((_, wire)) = self.open.get_mut(&id) else { return };
        wire.connected(certified, now);
        wire.pump(now, None);
        actions.queue.push_back(Action::Send(id, mem::take(&mut wire.out)));
    }

    /// Handles bytes from a node. The connection is closed after its first frame.
    pub(super) fn handle_received(&mut self, actions: &mut Actions, id: Id, bytes: &[u8], cluster: &str, now: Millis) {
        let Some((endpoint, wire)) = self.open.get_mut(&id) else { return };
        let mut incoming = wire.receive(&mut bytes.to_vec(), now);
        // A new profile has no cluster yet.
        let is_ours = |id: &str| cluster.is_empty() || id == cluster;
        match wire.next(&mut incoming, now) {
            Some(Received::Welcome(it)) if is_ours(it.cluster) && it.nodes.iter().any(|node| node.leader) => {
                self.better = Some(endpoint.clone());
            }
            None if wire.state() == State::Greeting => return wire.put_back(incoming),
            Some(_) | None => {}
        }
        self.close(actions, id);
    }

    pub(super) fn close(&mut self, actions: &mut Actions, id: Id) {
        if self.open.remove(&id).is_some() {
            actions.close(id);
        }
    }
}
