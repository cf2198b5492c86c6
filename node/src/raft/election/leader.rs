//! Tracks the current leader, and explains why there is none.
//!
//! Only this module decides who leads. openraft reports the last known leader indefinitely, so a leader counts only
//! with recent proof:
//!
//! * Another node leads if a message of a leader has arrived within [`LEADER_SILENCE`].
//! * This node leads if a majority has acknowledged it within [`LEADER_SILENCE`], or has elected it in that time.
//!
//! So the answer also changes with time, without any event. [`Leadership::changed`] returns for these changes too: a
//! timer runs out when the newest proof would be too old. The only voter of a cluster needs no proof and has no timer.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use openraft::metrics::RaftServerMetrics;
use openraft::{ServerState, StoredMembership};
use tokio::sync::watch;
use tokio::time::Instant;
use wire::replication::entry::{LogId, Member};
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::contact::LeaderContact;
use crate::env::Clock;
use crate::limits::{HEARTBEAT, LEADER_SILENCE, ROUND_TRIP_MAX};
use crate::quic::endpoint::Peers;
use crate::quic::peer::Lane;
use crate::raft::adapter::types::{Peer, Raft, Vote, vote_out};
use crate::raft::monitor::rollback_guard::RollbackGuard;
use crate::storage::fault::FaultLatch;
use crate::storage::raft_log::latency::FsyncLatency;

/// View of the cluster from this node. Clones share it.
#[derive(Debug, Clone)]
pub struct Leadership {
    node: u64,
    metrics: watch::Receiver<RaftServerMetrics<u64, Peer>>,
    /// Number of changes of leader or members so far.
    changes: watch::Receiver<u64>,
    /// Whether a caller has been told that no node leads. The gap may end before [`Leadership::observe`] sees it, and
    /// that caller must still be woken.
    reported_none: Arc<AtomicBool>,
    peers: Arc<Peers>,
    contact: LeaderContact,
    rollback_guard: RollbackGuard,
    won: Arc<Mutex<Option<(Vote, Instant)>>>,
    /// Number of [`Resignation`]s in effect.
    resignations: Arc<AtomicUsize>,
    latency: FsyncLatency,
    /// Whether the leader withholds entries from this node; see [`crate::raft::monitor::disk_space`].
    paused: Arc<watch::Sender<bool>>,
}

/// While this guard lives, the node does not count as leader, so that writes and reads wait for the next one.
pub(in crate::raft) struct Resignation<'a>(&'a AtomicUsize);

impl Resignation<'_> {
    /// Keeps it in effect until the process ends.
    pub(in crate::raft) fn make_final(self) {
        std::mem::forget(self);
    }
}

impl Drop for Resignation<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Relaxed);
    }
}

/// Proof that the leader named by openraft still leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Proof {
    /// This node is the only voter, so no proof is needed.
    Needless,
    /// The newest proof is from this moment.
    Since(Instant),
    /// There is no proof.
    Missing,
}

impl Leadership {
    pub(in crate::raft) fn new(
        node: u64,
        raft: &Raft,
        peers: Arc<Peers>,
        contact: LeaderContact,
        rollback_guard: RollbackGuard,
        latency: FsyncLatency,
        fault_latch: &FaultLatch,
    ) -> Self {
        let (changed, changes) = watch::channel(0);
        let metrics = raft.server_metrics();
        let leadership = Leadership {
            node,
            metrics,
            changes,
            reported_none: Arc::default(),
            peers,
            contact,
            rollback_guard,
            won: Arc::default(),
            resignations: Arc::default(),
            latency,
            paused: Arc::default(),
        };
        fault_latch.guard("tracking the leader", leadership.clone().observe(changed));
        leadership
    }

    /// Counts every change, also those that come with time alone.
    async fn observe(self, changed: watch::Sender<u64>) {
        let mut metrics = self.metrics.clone();
        let mut paused = self.paused.subscribe();
        let mut shown = self.leader();
        loop {
            let expiry = match (shown, self.proof()) {
                (Some(_), Proof::Since(at)) => Some(at + LEADER_SILENCE),
                // Acknowledgements of the others wake no task here, so this looks again after each heartbeat.
                (None, _) if self.has_leader_role() => Some(self.clock().now() + HEARTBEAT),
                // While no node leads, only an event can change that.
                _ => None,
            };
            let expired = async {
                match expiry {
                    Some(at) => tokio::time::sleep_until(at).await,
                    None => std::future::pending().await,
                }
            };
            let metrics_changed = tokio::select! {
                ended = metrics.changed() => match ended {
                    Ok(()) => true,
                    // openraft has ended, and the process is about to.
                    Err(_) => return,
                },
                Ok(()) = paused.changed() => true,
                () = self.contact.revived() => false,
                () = expired => false,
            };
            let leader = self.leader();
            let is_back = leader.is_some() && self.reported_none.swap(false, Relaxed);
            if metrics_changed || leader != shown || is_back {
                shown = leader;
                changed.send_modify(|changes| *changes = changes.wrapping_add(1));
            }
        }
    }

    /// The rollback guard, with the members' acknowledged indexes.
    pub fn rollback_guard(&self) -> &RollbackGuard {
        &self.rollback_guard
    }

    /// Whether this node may vote for a candidate whose log ends at `end`; see [`RollbackGuard::may_vote`].
    ///
    /// A leader that has resigned votes only if the others need it. Otherwise it would stand again itself, or help
    /// elect a successor that is replaced a moment later.
    pub(in crate::raft) fn may_vote(&self, end: Option<LogId>) -> bool {
        let abstains = self.has_resigned() && self.is_dispensable();
        !abstains && self.rollback_guard.may_vote(self.voters(), end)
    }

    /// The newest cluster version that every voter can apply.
    pub fn cluster_version(&self) -> u16 {
        self.rollback_guard.cluster_version(self.voters())
    }

    /// All voters; during a change of the members those of both sets.
    pub(in crate::raft) fn voters(&self) -> Vec<u64> {
        self.metrics.borrow().membership_config.membership().voter_ids().collect()
    }

    /// Whether these nodes are a majority of the voters; during a change of the members, of both sets.
    pub(in crate::raft) fn is_majority(&self, nodes: &BTreeSet<u64>) -> bool {
        let metrics = self.metrics.borrow();
        let mut sets = metrics.membership_config.membership().get_joint_config().iter();
        sets.all(|voters| voters.intersection(nodes).count() > voters.len() / 2)
    }

    /// Clock of this node.
    pub(in crate::raft) fn clock(&self) -> Clock {
        self.contact.clock()
    }

    /// Id of this node.
    pub fn node(&self) -> u64 {
        self.node
    }

    /// Links to the other members.
    pub fn peers(&self) -> &Peers {
        &self.peers
    }

    /// Gives up this node's leadership.
    pub(in crate::raft) fn resign(&self) -> Resignation<'_> {
        self.resignations.fetch_add(1, Relaxed);
        Resignation(&self.resignations)
    }

    fn has_resigned(&self) -> bool {
        self.resignations.load(Relaxed) > 0
    }

    /// Whether the voters that this node reaches are a majority without it.
    pub(in crate::raft) fn is_dispensable(&self) -> bool {
        self.is_majority(
            &self.voters().into_iter().filter(|&voter| voter != self.node && self.reaches(voter)).collect(),
        )
    }

    /// Id of the leader, if there is recent proof that it leads; see the module.
    pub fn leader(&self) -> Option<u64> {
        let leader = self.proven_leader();
        if leader.is_none() {
            self.reported_none.store(true, Relaxed);
        }
        leader
    }

    fn proven_leader(&self) -> Option<u64> {
        let leader = self.metrics.borrow().current_leader?;
        if leader == self.node && self.has_resigned() {
            return None;
        }
        let proven = match self.proof() {
            Proof::Needless => true,
            Proof::Since(at) => self.clock().now() - at < LEADER_SILENCE,
            Proof::Missing => false,
        };
        proven.then_some(leader)
    }

    /// The leader as clients are told it. A paused node names none, so that they move to a node with current data.
    pub fn leader_for_clients(&self) -> Option<u64> {
        self.leader().filter(|_| !self.is_paused())
    }

    /// Whether this node receives no entries, because its disk is nearly full and the others can commit without it.
    pub fn is_paused(&self) -> bool {
        *self.paused.borrow() && !self.has_leader_role()
    }

    pub(in crate::raft) fn set_paused(&self, paused: bool) {
        self.paused.send_if_modified(|was| std::mem::replace(was, paused) != paused);
    }

    /// Recent fsync latency of this node.
    pub(in crate::raft) fn fsync_latency(&self) -> &FsyncLatency {
        &self.latency
    }

    /// Warnings for an operator about this node and reachable members whose fsync is slow.
    pub fn slow_disks(&self) -> Vec<String> {
        let warning = |member: Member| {
            let latency = match member.id == self.node {
                true => self.latency.slow()?,
                false => {
                    let peer = self.peers.find(member.id).filter(|peer| peer.is_connected())?;
                    peer.stats().slow_fsync(self.clock().now())?
                }
            };
            Some(format!(
                "the disk of {} is slow: fsync takes {} ms, which delays writes and elections. Check for other I/O on \
                 that disk, or replace it",
                member.name,
                latency.as_millis()
            ))
        };
        self.members().into_iter().filter_map(|(member, _)| warning(member)).collect()
    }

    /// Newest proof that the leader named by openraft still leads.
    fn proof(&self) -> Proof {
        // Two borrows at once could block for ever, if a writer waits between them.
        let (leads, vote) = {
            let metrics = self.metrics.borrow();
            (metrics.current_leader == Some(self.node), metrics.vote)
        };
        if !leads {
            return self.contact.leader_at().map_or(Proof::Missing, Proof::Since);
        }
        let followed_at = |voter| {
            let contact = self.peers.find(voter).and_then(|peer| peer.stats().last_vote());
            contact.filter(|contact| contact.vote == vote_out(&vote)).map(|contact| contact.at)
        };
        match acknowledged_by_majority(&self.deciding(), self.node, followed_at) {
            Acknowledged::Alone => Proof::Needless,
            Acknowledged::At(at) => Proof::Since(at.max(self.won_at(vote))),
            Acknowledged::Never => Proof::Since(self.won_at(vote)),
        }
    }

    /// Moment at which this node was first seen to lead under this vote. Its election counts as an acknowledgement.
    fn won_at(&self, vote: Vote) -> Instant {
        let mut won = self.won.lock().expect("nobody panics while holding this lock");
        match *won {
            Some((known, at)) if known == vote => at,
            _ => won.insert((vote, self.clock().now())).1,
        }
    }

    /// Whether this node leads, and a majority of the voters has acknowledged or elected it within this time.
    pub fn is_followed_within(&self, time: Duration) -> bool {
        self.has_leader_role()
            && match self.proof() {
                Proof::Needless => true,
                Proof::Since(at) => self.clock().now() - at < time,
                Proof::Missing => false,
            }
    }

    /// Whether this node leads in its own view. Another node may lead in a later term.
    pub(in crate::raft) fn has_leader_role(&self) -> bool {
        self.metrics.borrow().state == ServerState::Leader
    }

    /// Role (`leader`, `follower`, `candidate`, `learner`) and term of this node. A leader that no majority
    /// acknowledges is shown as a candidate.
    pub fn role(&self) -> (&'static str, u64) {
        let (state, term) = {
            let metrics = self.metrics.borrow();
            (metrics.state, metrics.vote.leader_id.term)
        };
        let role = match state {
            ServerState::Leader if self.leader() == Some(self.node) => "leader",
            ServerState::Leader | ServerState::Candidate => "candidate",
            ServerState::Learner => "learner",
            ServerState::Follower | ServerState::Shutdown => "follower",
        };
        (role, term)
    }

    /// Returns when leader or members have changed since the last call on this clone.
    pub async fn changed(&mut self) {
        if self.changes.changed().await.is_err() {
            // openraft has ended, and the process is about to.
            std::future::pending::<()>().await;
        }
    }

    /// Returns at the next change, or after `at_most`.
    pub async fn changed_within(&self, at_most: Duration) {
        let mut next = self.clone();
        next.changes.mark_unchanged();
        // In both cases the caller looks again.
        let _ = tokio::time::timeout(at_most, next.changed()).await;
    }

    /// Returns once `leader` does not lead any more, as far as this node knows.
    pub async fn not_any_more(&self, leader: u64) {
        self.until(|now| now != Some(leader)).await;
    }

    /// Sends a request to `leader`, and waits for as long as it leads, or for `timeout`. `None` without an answer; the
    /// request may still be carried out.
    pub(in crate::raft) async fn ask(
        &self,
        leader: u64,
        request: &PeerRequest<'_>,
        timeout: Duration,
    ) -> Option<PeerReply> {
        let peer = self.peers.find(leader)?;
        tokio::select! {
            biased;
            answer = peer.call(Lane::Control, request, timeout) => answer.ok(),
            () = self.not_any_more(leader) => None,
        }
    }

    /// Returns once another node than `dead` leads.
    pub async fn led_by_another(&self, dead: u64) {
        self.until(|now| now.is_some_and(|leader| leader != dead)).await;
    }

    /// Returns once this node leads in its own view.
    pub(in crate::raft) async fn elected(&self) {
        self.until(|_| self.has_leader_role()).await;
    }

    /// Returns once there is a leader.
    pub async fn led(&self) {
        self.until(|now| now.is_some()).await;
    }

    async fn until(&self, condition: impl Fn(Option<u64>) -> bool) {
        let mut next = self.clone();
        loop {
            // Before the condition is checked, so that no change in between is missed.
            next.changes.mark_unchanged();
            if condition(self.leader()) {
                return;
            }
            next.changed().await;
        }
    }

    /// Whether a link to this member is open. This node always reaches itself.
    pub fn reaches(&self, member: u64) -> bool {
        member == self.node || self.peers.find(member).is_some_and(|peer| peer.is_connected())
    }

    /// Whether this node has links to a majority of the voters.
    pub fn reaches_majority(&self) -> bool {
        let voters = self.deciding();
        voters.iter().filter(|&&voter| self.reaches(voter)).count() > voters.len() / 2
    }

    /// Round trip to the nearest majority of the voters: the shortest time in which they can decide anything.
    ///
    /// Voters without a link count as the farthest. They decide nothing, and their round trip may never have been
    /// measured.
    pub fn round_trip(&self) -> Duration {
        let time = |voter: u64| self.peers.find(voter).map_or(Duration::ZERO, |peer| peer.round_trip());
        let mut times: Vec<(bool, Duration)> =
            self.deciding().into_iter().map(|voter| (!self.reaches(voter), time(voter))).collect();
        times.sort_unstable();
        // This node is the first in the list, with zero.
        times.iter().take(times.len() / 2 + 1).map(|&(_, time)| time).max().unwrap_or_default()
    }

    /// Warnings for an operator about links with a round trip above [`ROUND_TRIP_MAX`].
    pub fn slow_links(&self) -> Vec<String> {
        let slow = |member: Member| {
            let time = self.peers.find(member.id).filter(|peer| peer.is_connected())?.round_trip();
            (time > ROUND_TRIP_MAX).then(|| slow_link(&member.name, time))
        };
        self.members().into_iter().filter_map(|(member, _)| slow(member)).collect()
    }

    /// Ids of the voters. In a joint configuration, the set that is closer to losing its majority.
    fn deciding(&self) -> Vec<u64> {
        let sets = self.metrics.borrow().membership_config.clone();
        let margin = |voters: &BTreeSet<u64>| {
            let reached = voters.iter().filter(|&&voter| self.reaches(voter)).count();
            (reached.saturating_sub(voters.len() / 2), Reverse(voters.len()))
        };
        let weakest = sets.membership().get_joint_config().iter().min_by(|a, b| margin(a).cmp(&margin(b)));
        weakest.into_iter().flatten().copied().collect()
    }

    /// Whether a majority of the voters has links to this node, so that it receives the messages of a leader among
    /// them.
    fn reached_by_majority(&self) -> bool {
        let voters = self.deciding();
        voters.iter().filter(|&&id| id == self.node || self.peers.is_here(id)).count() > voters.len() / 2
    }

    /// Members in the order of their ids, each with whether it votes.
    pub fn members(&self) -> Vec<(Member, bool)> {
        members(&self.metrics.borrow().membership_config)
    }

    /// Whether another member is linked from this IP address, or listed with it.
    pub fn has_member_at(&self, address: IpAddr) -> bool {
        let members = self.members().into_iter().filter_map(|(member, _)| self.peers.find(member.id));
        members.flat_map(|peer| peer.known_addresses()).any(|place| place.ip().to_canonical() == address.to_canonical())
    }

    /// Numbers of voters that there are, that are needed, and that are reached from here.
    pub fn quorum(&self) -> Quorum {
        let voters = self.deciding();
        self.quorum_of(
            self.members().into_iter().map(|(member, _)| member).filter(|member| voters.contains(&member.id)),
        )
    }

    /// The same, as if all learners voted already, and the members that `is_removed` names had left.
    pub fn quorum_when_joined(&self, is_removed: impl Fn(u64) -> bool) -> Quorum {
        self.quorum_of(self.members().into_iter().map(|(member, _)| member).filter(|member| !is_removed(member.id)))
    }

    fn quorum_of(&self, voters: impl Iterator<Item = Member>) -> Quorum {
        let (here, away): (Vec<_>, Vec<_>) = voters.partition(|member| self.reaches(member.id));
        let all = here.len() + away.len();
        let faulty = away.iter().filter(|member| self.rollback_guard.fault(member.id).is_some());
        let faulty = faulty.map(|member| member.name.clone()).collect();
        let away = away.into_iter().map(|member| format!("{} ({})", member.name, member.address)).collect();
        Quorum { voters: all, needed: if all == 0 { 0 } else { all / 2 + 1 }, reached: here.len(), away, faulty }
    }

    /// Time since the last link to a member ended; `None` while one is open.
    pub fn unreached_for(&self, member: u64) -> Option<Duration> {
        if member == self.node {
            return None;
        }
        self.peers.find(member).map_or(Some(Duration::ZERO), |peer| peer.unreached_for())
    }

    /// Explains to an operator why this cluster cannot decide anything, and what to do.
    pub fn waiting_for(&self) -> String {
        let members = self.members();
        let missing = self.missing();
        let Quorum { away, faulty, .. } = self.quorum();
        let is_hopeless = !faulty.is_empty() && away.len() == faulty.len();
        let faulty = faulty.join(" and ");
        let except = match faulty.is_empty() {
            true => String::new(),
            false => format!(", except {faulty}, which is of no use before what the warning about it says is done"),
        };
        let slow_disks = self.slow_disks().join("; ");
        if members.is_empty() || self.is_paused() {
            missing
        } else if self.reaches_majority() && !slow_disks.is_empty() {
            // A link is accepted only after an fsync, so missing ones say nothing about the network here.
            format!("{missing}; {slow_disks}")
        } else if !self.reaches_majority() && is_hopeless {
            format!(
                "{missing}. To start {faulty} is of no use before what the warnings say is done. If that cannot be done, stop this \
                 server and let it go on alone: `node recover --plan` shows what it holds"
            )
        } else if !self.reaches_majority() {
            format!(
                "{missing}. Start them{except}; if they run and have moved, start this server again with --peers HOST:PORT, the \
                 address of one of them now (UDP and TCP have to get through). If they never come back, stop this server and let it go on alone: \
                 `node recover --plan` shows what it holds"
            )
        } else if !self.reached_by_majority() {
            format!(
                "{missing}. Let both through to this machine's port, or say with --advertise HOST:PORT where the others reach it"
            )
        } else {
            missing
        }
    }

    /// Explains to a person why this cluster cannot decide anything.
    pub fn missing(&self) -> String {
        if let Some(confirmation) = self.rollback_guard.waits_for() {
            return confirmation;
        }
        let members = self.members();
        let Quorum { voters: all, needed, reached: here, away, .. } = self.quorum();
        let not_reached = if away.is_empty() { String::new() } else { format!("; not reached: {}", away.join(", ")) };
        if let Some(fault) = self.rollback_guard.fault(self.node) {
            fault
        } else if self.is_paused() {
            "this server's disk is nearly full, so it takes no new entries; the other servers are up to date".to_owned()
        } else if all == 0 {
            "this server has not heard from its cluster yet".to_owned()
        } else if here < needed {
            format!("{here} of {all} servers can be reached, {needed} are needed{not_reached}")
        } else if !self.reached_by_majority() && self.slow_disks().is_empty() {
            let me = members.iter().find(|(member, _)| member.id == self.node).map(|(member, _)| &member.address);
            let at = me.map_or("the address that they know", String::as_str);
            format!("this server reaches {here} of {all} servers, but too few of them reach it at {at}, UDP and TCP")
        } else if self.leader().is_some() {
            format!("there is a leader, but no majority has answered it in time{not_reached}")
        } else {
            format!("the {all} servers have not agreed on a leader yet{not_reached}")
        }
    }
}

/// Explains to an operator the effect of a long round trip.
fn slow_link(name: &str, time: Duration) -> String {
    let (works, takes) = (ROUND_TRIP_MAX.as_secs_f64(), time.as_secs_f64());
    format!("the link to {name} takes {takes:.1} s for a round trip; above {works:.1} s writes may fail that need it")
}

/// Voters of the cluster, and how many of them may fail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quorum {
    /// Number of voters.
    pub voters: usize,
    /// Number of voters that have to be reached to decide anything.
    pub needed: usize,
    /// Number of voters that are reached from here, this one included.
    pub reached: usize,
    /// Names and addresses of the voters that are not reached.
    pub away: Vec<String>,
    /// Names of those in `away` that would be refused if they connected.
    pub faulty: Vec<String>,
}

impl Quorum {
    /// Warns an operator that nothing can be written, or that one more failure would have that effect. Clusters with a
    /// single voter get no warning.
    pub fn warning(&self) -> Option<String> {
        let Quorum { voters, needed, reached, away, faulty } = self;
        let all_faulty = away.len() == faulty.len();
        let away = away.join(", ");
        let advice = match (faulty.join(" and "), all_faulty) {
            (names, _) if names.is_empty() => {
                "Start it again, or put a new server in its place: one that joins under the same address or --name"
                    .to_owned()
            }
            (_, true) => "Starting it again does not help: do what the warning about it says".to_owned(),
            (names, false) => {
                format!("Start what is down again, except {names}: do what the warning about that one says")
            }
        };
        if *voters < 2 || reached > needed {
            None
        } else if reached < needed {
            Some(format!(
                "nothing can be written: {reached} of {voters} servers are reached, and it needs {needed}; not reached: {away}"
            ))
        } else if *voters == 2 {
            Some(TWO_VOTERS.to_owned())
        } else {
            Some(format!(
                "with one more server gone nothing can be written, because it needs {needed} of {voters}; not reached: {away}. \
                 {advice}"
            ))
        }
    }
}

/// Warning for a cluster with two voters.
pub const TWO_VOTERS: &str =
    "two servers survive no failure at all: with either gone nothing can be written. Add a third.";

pub(in crate::raft) fn members(stored: &StoredMembership<u64, Peer>) -> Vec<(Member, bool)> {
    let membership = stored.membership();
    // During a change the first set is the old one. A node that is only in the second set does not count yet, because
    // decisions still need a majority of the old set.
    let voters = membership.get_joint_config().first().cloned().unwrap_or_default();
    membership.nodes().map(|(id, peer)| (peer.clone().into_member(*id), voters.contains(id))).collect()
}

/// Last acknowledgement of a leader by a majority of the voters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Acknowledged {
    /// The leader is a majority by itself.
    Alone,
    /// So many have acknowledged it at this moment or later.
    At(Instant),
    /// So many have never acknowledged it.
    Never,
}

/// Latest moment such that a majority of the `voters` has acknowledged `leader` then or later. During a change the
/// leader may be in the other set alone.
fn acknowledged_by_majority(
    voters: &[u64],
    leader: u64,
    acknowledged_at: impl Fn(u64) -> Option<Instant>,
) -> Acknowledged {
    let needed = voters.len() / 2 + 1 - usize::from(voters.contains(&leader));
    let others = voters.iter().filter(|&&voter| voter != leader);
    let mut times: Vec<Instant> = others.filter_map(|&voter| acknowledged_at(voter)).collect();
    times.sort_unstable_by(|a, b| b.cmp(a));
    match needed.checked_sub(1) {
        None => Acknowledged::Alone,
        Some(last) => times.get(last).map_or(Acknowledged::Never, |&at| Acknowledged::At(at)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_link_warning_gives_round_trip_and_consequence() {
        let text = slow_link("n2", Duration::from_millis(1840));
        assert_eq!(text, "the link to n2 takes 1.8 s for a round trip; above 1.5 s writes may fail that need it");
    }

    #[test]
    fn quorum_warning_does_not_advise_restarting_a_fenced_server() {
        let warning = |away: &[&str], faulty: &[&str]| {
            let own = |names: &[&str]| names.iter().map(|&name| name.to_owned()).collect();
            let voters = 2 * away.len() + 1;
            let quorum = Quorum {
                voters,
                needed: away.len() + 1,
                reached: voters - away.len(),
                away: own(away),
                faulty: own(faulty),
            };
            quorum.warning().unwrap()
        };
        assert!(warning(&["a"], &[]).contains(". Start it again, or put"));
        assert!(
            warning(&["a"], &["a"]).ends_with(". Starting it again does not help: do what the warning about it says")
        );
        assert!(warning(&["a", "b"], &["b"]).contains(". Start what is down again, except b:"));
    }

    #[test]
    fn finds_the_latest_acknowledgement_by_a_majority() {
        let start = Clock::system().now();
        let at = |second: u64| start + Duration::from_secs(second);
        let check = |voters: &[u64], times: &[(u64, u64)], expected| {
            let time = |voter| times.iter().find(|(id, _)| *id == voter).map(|(_, second)| at(*second));
            assert_eq!(acknowledged_by_majority(voters, 1, time), expected, "{voters:?} {times:?}");
        };
        check(&[1], &[], Acknowledged::Alone);
        check(&[1, 2], &[], Acknowledged::Never);
        check(&[1, 2], &[(2, 5)], Acknowledged::At(at(5)));
        check(&[1, 2, 3], &[(2, 5), (3, 9)], Acknowledged::At(at(9)));
        check(&[1, 2, 3, 4], &[(2, 5), (3, 9)], Acknowledged::At(at(5)));
        check(&[1, 2, 3, 4, 5], &[(2, 5), (3, 9), (4, 7)], Acknowledged::At(at(7)));
        check(&[1, 2, 3, 4, 5], &[(3, 9)], Acknowledged::Never);
        check(&[2, 3], &[(2, 5), (3, 9)], Acknowledged::At(at(5)));
        check(&[2, 3], &[(3, 9), (7, 9)], Acknowledged::Never);
    }
}
