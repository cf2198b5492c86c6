//! Fork detection. `node recover` and `node restore` begin a new history without a majority of the old cluster. If that
//! majority still runs, or a second survivor was recovered too, two clusters accept writes under one client link.
//!
//! No server can tell which of them the operator wants, so both keep serving and report the conflict (ADR 41). The
//! smaller side stops being ready, so that a load balancer sends everybody to the other. A node learns of a fork in two
//! ways:
//!
//! * A recovered or restored node refuses its link.
//! * A probe is exchanged with a process that has a leader and has never been linked to this node. Probes go to the
//!   addresses of former members, so a cluster that was never recovered sends none.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use node_base::program::NODE;
use node_storage::tables::roster::Roster;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::cluster::fencing::add_addresses;
use crate::cluster::identity::DataDir;
use crate::quic::fork_probe::{ForkProbe, Received};
use crate::quic::incarnations::KeyCheck;
use crate::raft::election::leader::Leadership;

/// Time between two probes of an address.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// Time for which probes must keep finding a server before it is reported. A member that has just restarted or was just
/// removed looks like a fork for a moment.
const CONFIRMATION: Duration = Duration::from_secs(1);

/// Time without a sign of a fork after which it is no longer reported. It covers several lost probes.
const EXPIRY: Duration = Duration::from_secs(10);

/// Servers of other histories that are tracked at once.
const SIGHTINGS_MAX: usize = 16;

/// Time that a superseded node has to find a majority of its cluster after its start. Members redial twice a second.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(5);

/// A running server with this cluster's id and a different history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fork {
    /// Node id of that server, hexadecimal.
    pub id: String,
    /// Its name, or its id if it has never been a member here.
    pub name: String,
    /// Address at which it answers.
    pub address: SocketAddr,
}

impl Fork {
    /// Warning for an operator, with the next step.
    pub fn warning(&self) -> String {
        format!(
            "FORK: {} at {} serves a different history of this cluster, because `{NODE} recover` or `{NODE} restore` was run \
             while other servers survived. Users of one side do not see the messages of the other. Choose the side to keep, \
             stop the servers of the other side and keep their data directories; see \"Resolve a fork\" in \
             the manual",
            self.name, self.address
        )
    }
}

/// How a server of another history has shown itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sign {
    /// It has refused this node's link, with a key that is known here.
    Refusal,
    /// It has exchanged a probe, with a key or a certificate of this cluster.
    Probe,
    /// It has answered a probe with a certificate of another CA. Clients cannot mistake it for this cluster.
    ForeignProbe,
}

#[derive(Debug)]
struct Sighting {
    sign: Sign,
    address: SocketAddr,
    first: Instant,
    last: Instant,
    is_confirmed: bool,
}

/// Servers of other histories that were seen recently, by node id.
#[derive(Debug, Default)]
struct Sightings(BTreeMap<u64, Sighting>);

impl Sightings {
    /// Records a sighting. Returns true if this one confirms it.
    fn record(&mut self, node: u64, address: SocketAddr, sign: Sign, now: Instant) -> bool {
        self.0.retain(|_, sighting| now - sighting.last < EXPIRY);
        if self.0.len() >= SIGHTINGS_MAX && !self.0.contains_key(&node) {
            return false;
        }
        let new = Sighting { sign, address, first: now, last: now, is_confirmed: false };
        let sighting = self.0.entry(node).or_insert(new);
        sighting.sign = sign;
        sighting.address = address;
        sighting.last = now;
        let confirms = !sighting.is_confirmed && (sign == Sign::Refusal || now - sighting.first >= CONFIRMATION);
        sighting.is_confirmed |= confirms;
        confirms
    }

    fn confirmed(&self, now: Instant) -> Vec<(u64, SocketAddr)> {
        let current = self.0.iter().filter(|(_, sighting)| sighting.is_confirmed && now - sighting.last < EXPIRY);
        current.map(|(&node, sighting)| (node, sighting.address)).collect()
    }

    /// Whether the other side has more running servers than `ours`, among those that clients would accept. Of two equal
    /// sides, the one with the lower node ids counts as larger, which both sides agree on.
    fn is_other_side_larger(&self, ours: &BTreeSet<u64>, now: Instant) -> bool {
        let confirmed = self.confirmed(now).into_iter().map(|(node, _)| node);
        let theirs: BTreeSet<u64> = confirmed.filter(|node| self.0[node].sign != Sign::ForeignProbe).collect();
        !theirs.is_empty() && (theirs.len(), Reverse(&theirs)) >= (ours.len(), Reverse(ours))
    }
}

/// Detects forks of the cluster. Clones share their state.
#[derive(Debug, Clone)]
pub struct ForkDetector {
    leadership: Leadership,
    roster: watch::Receiver<Roster>,
    data: Arc<DataDir>,
    /// Addresses to probe; see [`DataDir::former_members`].
    former: watch::Sender<Vec<String>>,
    sightings: Arc<Mutex<Sightings>>,
}

impl ForkDetector {
    pub(in crate::raft) fn new(leadership: Leadership, roster: watch::Receiver<Roster>, data: Arc<DataDir>) -> Self {
        let former = data.former_members().inspect_err(|error| tracing::warn!(%error, "former members are not probed"));
        let former = watch::Sender::new(former.unwrap_or_default());
        ForkDetector { leadership, roster, data, former, sightings: Arc::default() }
    }

    /// Servers that have served a different history within the last seconds.
    pub fn forks(&self) -> Vec<Fork> {
        let confirmed = self.sightings().confirmed(self.leadership.clock().now());
        confirmed.into_iter().map(|(node, address)| self.describe(node, address)).collect()
    }

    /// Whether there is a fork, and this node is on its smaller side, which is the one to stop.
    pub fn is_on_smaller_side(&self) -> bool {
        let members = self.leadership.members().into_iter().map(|(member, _)| member.id);
        let ours = members.filter(|&member| self.leadership.reaches(member)).collect();
        self.sightings().is_other_side_larger(&ours, self.leadership.clock().now())
    }

    /// Waits until this node should stop, which is when a recovered or restored node has refused its link and this node
    /// has not been part of a majority since it started.
    ///
    /// Stopping prevents old servers that come back one by one from forming a second cluster. A node that has been part
    /// of a majority never stops for this reason. Otherwise the reboot of one peer could stop the remaining nodes.
    pub async fn superseded(&self) -> Fork {
        let mut leadership = self.leadership.clone();
        let mut links = self.leadership.peers().links();
        let majority = async {
            while leadership.leader().is_none() && !leadership.reaches_majority() {
                tokio::select! {
                    () = leadership.changed() => {}
                    Ok(()) = links.changed() => {}
                }
            }
        };
        let refused = async {
            let mut refusals = self.leadership.peers().supersessions();
            let by = refusals.wait_for(Option::is_some).await.ok().and_then(|by| *by)?;
            tokio::time::sleep(MAJORITY_TIMEOUT).await;
            Some(by)
        };
        tokio::select! {
            biased;
            () = majority => std::future::pending().await,
            Some((node, address)) = refused => self.describe(node, address),
        }
    }

    /// Records every refusal by a recovered or restored node.
    pub(in crate::raft) async fn record_refusals(self) {
        let mut refusals = self.leadership.peers().supersessions();
        loop {
            let refusal = *refusals.borrow_and_update();
            if let Some((node, address)) = refusal {
                self.record(node, address, Sign::Refusal);
            }
            if refusals.changed().await.is_err() {
                return;
            }
        }
    }

    /// Probes the former members, stores their addresses, and sends them to each present member once.
    pub(in crate::raft) async fn keep_probing(self) {
        let mut changes = self.former.subscribe();
        let mut informed = BTreeSet::new();
        let mut probes = JoinSet::new();
        let mut stored = changes.borrow().clone();
        if changes.wait_for(|former| !former.is_empty()).await.is_err() {
            return;
        }
        loop {
            informed.extend(std::iter::from_fn(|| probes.try_join_next()).flatten().flatten());
            let former = changes.borrow().clone();
            if former != stored {
                informed.clear();
                stored.clone_from(&former);
                self.store_former(former.clone()).await;
            }
            if let Some(probe) = self.own_probe(former.clone()) {
                let members = self.leadership.members();
                let is_linked = |address: &String| {
                    members.iter().any(|(member, _)| member.address == *address && self.leadership.reaches(member.id))
                };
                let links = self.leadership.peers().linked();
                let uninformed = links.iter().filter(|link| !informed.contains(&link.peer.id()));
                let unlinked = former.into_iter().filter(|address| !is_linked(address));
                for address in unlinked.chain(uninformed.map(|link| link.at.to_string())) {
                    probes.spawn(self.clone().probe(address, probe.clone()));
                }
            }
            tokio::time::sleep(PROBE_INTERVAL).await;
        }
    }

    /// Probes one address. Returns the id of the node that answers, if it belongs to this history.
    async fn probe(self, address: String, probe: ForkProbe) -> Option<u64> {
        let reply = self.leadership.peers().probe_for_fork(&address, probe).await.ok()?;
        if self.leadership.rollback_guard().knows_process(reply.node, reply.probe.incarnation) {
            return Some(reply.node);
        }
        // A restore may have replaced the CA, so any certificate counts. This is safe because this node chose the address,
        // and the only effect of a foreign certificate is a warning.
        let key_check = self.leadership.rollback_guard().keys().check_key(reply.node, &reply.certificate, true);
        let sign = if key_check == KeyCheck::Known { Sign::Probe } else { Sign::ForeignProbe };
        self.record(reply.node, reply.address, sign);
        None
    }

    /// Handles the probe of another node, and returns the reply.
    pub(in crate::raft) fn answer(
        &self,
        Received { node, certificate, address, probe }: Received,
    ) -> Option<ForkProbe> {
        let reply = self.own_probe(Vec::new())?;
        let rollback_guard = self.leadership.rollback_guard();
        // Anybody can send a probe. It counts only with a known key, or with a certificate of this cluster's CA. The
        // key of a removed node may be stolen; nodes that a recovery has removed are found by this node's own probes.
        let is_removed = self.roster.borrow().removed.contains_key(&node);
        if !is_removed && rollback_guard.keys().check_key(node, &certificate, true) == KeyCheck::Known {
            if rollback_guard.knows_process(node, probe.incarnation) {
                self.add_former(&probe.former_members);
            } else {
                self.record(node, address, Sign::Probe);
            }
        }
        Some(reply)
    }

    fn own_probe(&self, former_members: Vec<String>) -> Option<ForkProbe> {
        self.leadership
            .leader()
            .map(|_| ForkProbe { incarnation: self.leadership.rollback_guard().incarnation(), former_members })
    }

    fn record(&self, node: u64, address: SocketAddr, sign: Sign) {
        let is_new = self.sightings().record(node, address, sign, self.leadership.clock().now());
        if is_new {
            tracing::error!(%address, "{}", self.describe(node, address).warning());
            // The other side may not know this node's address.
            self.add_former(&[address.to_string()]);
        }
    }

    fn add_former(&self, addresses: &[String]) {
        self.former.send_if_modified(|former| add_addresses(former, addresses));
    }

    async fn store_former(&self, addresses: Vec<String>) {
        let data = self.data.clone();
        // On a slow disk the fsync would delay heartbeats.
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || data.add_former_members(&addresses)).await {
            tracing::warn!(%error, "cannot store the addresses of former members");
        }
    }

    fn describe(&self, node: u64, address: SocketAddr) -> Fork {
        let id = format!("{node:016x}");
        let member = self.leadership.members().into_iter().find(|(member, _)| member.id == node);
        let removed = || self.roster.borrow().removed.get(&node).map(|removed| removed.name.clone());
        let name = member.map(|(member, _)| member.name).or_else(removed).unwrap_or_else(|| id.clone());
        Fork { id, name, address }
    }

    fn sightings(&self) -> MutexGuard<'_, Sightings> {
        self.sightings.lock().expect("nobody panics while holding this lock")
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;

    use super::*;

    #[test]
    fn fork_is_reported_once_confirmed_and_until_it_expires() {
        let (mut sightings, start) = (Sightings::default(), Clock::system().now());
        let address = "192.0.2.1:5555".parse().unwrap();
        assert!(!sightings.record(1, address, Sign::Probe, start));
        assert_eq!(sightings.confirmed(start + PROBE_INTERVAL), []);
        let later = start + EXPIRY;
        assert!(!sightings.record(1, address, Sign::Probe, later), "two restarts far apart are no fork");
        assert!(sightings.record(1, address, Sign::Probe, later + PROBE_INTERVAL));
        assert!(!sightings.record(1, address, Sign::Probe, later + PROBE_INTERVAL), "it is logged once");
        assert_eq!(sightings.confirmed(later + EXPIRY), [(1, address)]);
        assert_eq!(sightings.confirmed(later + PROBE_INTERVAL + EXPIRY), []);
    }

    #[test]
    fn exactly_one_side_of_a_fork_is_the_smaller_one() {
        let now = Clock::system().now();
        let is_smaller = |ours: &[u64], theirs: &[u64], sign| {
            let mut sightings = Sightings::default();
            for &node in theirs {
                for at in [now, now + CONFIRMATION] {
                    sightings.record(node, "192.0.2.1:5555".parse().unwrap(), sign, at);
                }
            }
            sightings.is_other_side_larger(&ours.iter().copied().collect(), now + CONFIRMATION)
        };
        for (smaller, larger) in [(&[1][..], &[2, 3][..]), (&[2], &[1]), (&[2, 3], &[1, 4]), (&[1, 3], &[1, 2])] {
            assert!(is_smaller(smaller, larger, Sign::Probe));
            assert!(!is_smaller(larger, smaller, Sign::Probe));
        }
        assert!(!is_smaller(&[1], &[], Sign::Probe));
        assert!(!is_smaller(&[1], &[2, 3], Sign::ForeignProbe), "a foreign server must not make a cluster unready");
    }

    #[test]
    fn refused_link_confirms_a_fork_immediately_and_fork_records_are_bounded() {
        let (mut sightings, now) = (Sightings::default(), Clock::system().now());
        let address = "192.0.2.1:5555".parse().unwrap();
        assert_eq!((0..100).filter(|&node| sightings.record(node, address, Sign::Refusal, now)).count(), SIGHTINGS_MAX);
    }
}
