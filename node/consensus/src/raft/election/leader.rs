//! Tracks the current leader, and explains why there is none.
//!
//! Only this module decides who leads. openraft reports the last known leader indefinitely, so a leader counts only
//! with recent proof:
//!
//! * Another node leads if a message of a leader has arrived within [`LEADER_SILENCE`].
//! * This node leads if a majority has acknowledged a message that it sent within [`LEADER_SILENCE`] and two round trips.
//!
//! So the answer also changes with time, without any event. [`Leadership::changed`] returns for these changes too: a
//! timer runs out when the newest proof would be too old. The only voter of a cluster needs no proof and has no timer.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use node_base::env::Clock;
use node_base::limits::{LEADER_SILENCE, ROUND_TRIP_MAX};
use node_base::program::NODE;
use node_base::trace_hooks::{self, EdgeCase};
use node_storage::fault::FaultLatch;
use node_storage::raft_log::latency::FsyncLatency;
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::WatchReceiver as _;
use openraft::metrics::{RaftDataMetrics, RaftServerMetrics};
use openraft::{Instant as _, ServerState};
use tokio::sync::watch;
use wire::replication::entry::{LogId, Member};
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::contact::{LeaderContact, LeaderStatus};
use crate::quic::endpoint::Peers;
use crate::quic::peer::Lane;
use crate::quic::release::OtherRelease;
use crate::raft::adapter::Raft;
use crate::raft::adapter::types::{StoredMembership, TypeConfig};
use crate::raft::monitor::releases::ReleaseSplit;
use crate::raft::monitor::rollback_guard::RollbackGuard;

/// View of the cluster from this node. Clones share it.
#[derive(Clone)]
pub struct Leadership {
    node: u64,
    metrics: WatchReceiverOf<TypeConfig, RaftServerMetrics<TypeConfig>>,
    progress: WatchReceiverOf<TypeConfig, RaftDataMetrics<TypeConfig>>,
    /// Number of changes of leader or members so far.
    changes: watch::Receiver<u64>,
    /// Whether a caller has been told that no node leads. The gap may end before [`Leadership::observe`] sees it, and
    /// that caller must still be woken.
    reported_none: Arc<AtomicBool>,
    peers: Arc<Peers>,
    contact: LeaderContact,
    rollback_guard: RollbackGuard,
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

impl std::fmt::Debug for Leadership {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Leadership").field("node", &self.node).finish_non_exhaustive()
    }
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
        let leadership = Leadership {
            node,
            metrics: raft.server_metrics(),
            progress: raft.data_metrics(),
            changes,
            reported_none: Arc::default(),
            peers,
            contact,
            rollback_guard,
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
        let mut progress = self.progress.clone();
        let mut paused = self.paused.subscribe();
        let mut links = self.peers.links();
        let mut shown = None;
        loop {
            let leader = self.leader();
            let reaches_majority = self.reaches_majority();
            // The metrics also change with each message of the leader.
            let view = {
                let RaftServerMetrics { vote, state, membership_config, .. } = &*metrics.borrow_and_update();
                Some((
                    leader,
                    *vote,
                    *state,
                    *membership_config.log_id(),
                    *paused.borrow_and_update(),
                    reaches_majority,
                ))
            };
            let is_back = leader.is_some() && self.reported_none.swap(false, Relaxed);
            if std::mem::replace(&mut shown, view) != view || is_back {
                changed.send_modify(|changes| *changes = changes.wrapping_add(1));
            }
            tokio::select! {
                // An error means that openraft has ended, and the process is about to.
                result = metrics.changed() => if result.is_err() { return },
                Ok(()) = progress.changed(), if leader.is_none() && self.has_leader_role() => {}
                Ok(()) = paused.changed() => {}
                Ok(()) = links.changed() => {}
                () = self.contact.changed() => {}
                () = tokio::time::sleep(self.proof_valid_for(leader == Some(self.node))), if leader.is_some() => {}
            }
        }
    }

    /// The rollback guard, with the members' acknowledged indexes.
    pub fn rollback_guard(&self) -> &RollbackGuard {
        &self.rollback_guard
    }

    /// Whether this node may vote for a candidate whose log ends at `end`; see [`RollbackGuard::may_vote`].
    ///
    /// A leader that has resigned votes only if the others need it. Otherwise it would campaign again, or help
    /// elect a successor that is replaced a moment later.
    pub(in crate::raft) fn may_vote(&self, end: Option<LogId>) -> bool {
        let abstains = self.has_resigned() && self.is_dispensable();
        !abstains && self.rollback_guard.may_vote(self.voters(), end)
    }

    /// All voters; during a change of the members those of both sets.
    pub(in crate::raft) fn voters(&self) -> Vec<u64> {
        self.metrics.borrow_watched().membership_config.membership().voter_ids().collect()
    }

    /// Whether this node is a voter; during a change of the members, of both sets.
    pub fn votes(&self) -> bool {
        let metrics = self.metrics.borrow_watched();
        let sets = metrics.membership_config.membership().get_joint_config();
        !sets.is_empty() && sets.iter().all(|voters| voters.contains(&self.node()))
    }

    /// Whether these nodes are a majority of the voters; during a change of the members, of both sets.
    pub(in crate::raft) fn is_majority(&self, nodes: &BTreeSet<u64>) -> bool {
        let metrics = self.metrics.borrow_watched();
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
        let named = self.metrics.borrow_watched().current_leader;
        let leader = named.filter(|&leader| !self.proof_valid_for(leader == self.node).is_zero());
        if leader.is_none() {
            self.reported_none.store(true, Relaxed);
        }
        leader
    }

    /// Time until the newest proof expires that this node leads, or else that another does.
    fn proof_valid_for(&self, leads: bool) -> Duration {
        match (leads, self.contact.last()) {
            (false, Some(LeaderStatus::Heard(at))) => LEADER_SILENCE.saturating_sub(self.clock().now() - at),
            (false, Some(LeaderStatus::Gone(_)) | None) => Duration::ZERO,
            (true, _) if self.has_resigned() => Duration::ZERO,
            (true, _) if self.voters() == [self.node] => Duration::MAX,
            (true, _) => {
                let sent = self.progress.borrow_watched().last_quorum_acked;
                // The next heartbeat is sent after the answer to this one.
                sent.map_or(Duration::ZERO, |sent| {
                    (LEADER_SILENCE + 2 * self.round_trip()).saturating_sub(sent.elapsed())
                })
            }
        }
    }

    /// The leader as clients are told it.
    ///
    /// A paused node names none, so that they move to a node with current data. Nor does a node without links to a
    /// majority: it may be partitioned together with its leader, whose heartbeats then go on.
    pub fn leader_for_clients(&self) -> Option<u64> {
        self.leader().filter(|_| !self.is_paused() && self.reaches_majority())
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

    /// Whether this node leads in its own view. Another node may lead in a later term.
    pub(in crate::raft) fn has_leader_role(&self) -> bool {
        self.metrics.borrow_watched().state == ServerState::Leader
    }

    /// Role (`leader`, `follower`, `candidate`, `learner`) and term of this node. A leader that no majority
    /// acknowledges is shown as a candidate.
    pub fn role(&self) -> (&'static str, u64) {
        let state = self.metrics.borrow_watched().state;
        let role = match state {
            ServerState::Leader if self.leader() == Some(self.node) => "leader",
            ServerState::Leader | ServerState::Candidate => "candidate",
            ServerState::Learner => "learner",
            ServerState::Follower | ServerState::Shutdown => "follower",
        };
        (role, self.term())
    }

    /// Term of this node.
    pub(in crate::raft) fn term(&self) -> u64 {
        self.metrics.borrow_watched().vote.leader_id.term
    }

    /// Returns when leader or members have changed since the last call on this clone.
    pub async fn changed(&mut self) {
        if self.changes.changed().await.is_err() {
            // openraft has ended, and the process is about to.
            std::future::pending::<()>().await;
        }
    }

    /// Returns once openraft has ended.
    pub(in crate::raft) async fn ended(&self) {
        let mut changes = self.changes.clone();
        while changes.changed().await.is_ok() {}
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
            () = self.not_any_more(leader) => {
                if matches!(request, PeerRequest::Join { .. }) {
                    trace_hooks::reached(EdgeCase::LeaderChangesDuringForwardedJoin);
                }
                None
            }
        }
    }

    /// Returns once a node other than `former` leads.
    pub async fn led_by_another(&self, former: u64) {
        self.until(|now| now.is_some_and(|leader| leader != former)).await;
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

    /// The release of a member that answers, but has no link because it runs another release than this node.
    pub fn other_release(&self, member: u64) -> Option<OtherRelease> {
        self.peers.find(member)?.other_release()
    }

    /// How the members divide between releases. `None` unless one of them runs another release than this node.
    pub fn release_split(&self) -> Option<ReleaseSplit> {
        let voters = self.deciding();
        let mut split = ReleaseSplit::new(voters.len(), voters.iter().filter(|&&voter| self.reaches(voter)).count());
        for (member, _) in self.members() {
            if let Some(release) = self.other_release(member.id) {
                split.add(member.name, release, voters.contains(&member.id));
            }
        }
        (!split.is_empty()).then_some(split)
    }

    /// Whether clients must use other servers, because the majority of the voters runs another release.
    pub fn is_on_standby(&self) -> bool {
        self.release_split().is_some_and(|split| split.others_have_majority())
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
        let sets = self.metrics.borrow_watched().membership_config.clone();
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
        members(&self.metrics.borrow_watched().membership_config)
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
        let has_other_release = away.iter().any(|member| self.other_release(member.id).is_some());
        let is_refused = |id| self.rollback_guard.fault(id).is_some() || self.other_release(id).is_some();
        let faulty = away.iter().filter(|member| is_refused(member.id)).map(|member| member.name.clone()).collect();
        let away = away.into_iter().map(|member| format!("{} ({})", member.name, member.address)).collect();
        Quorum {
            voters: all,
            needed: if all == 0 { 0 } else { all / 2 + 1 },
            reached: here.len(),
            away,
            faulty,
            has_other_release,
        }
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
            false => format!(", except {faulty} (see its warning)"),
        };
        let slow_disks = self.slow_disks().join("; ");
        // The advice to recover would split a cluster whose other servers are working.
        if members.is_empty() || self.is_paused() || self.awaits_upgrade() {
            missing
        } else if self.reaches_majority() && !slow_disks.is_empty() {
            // A link is accepted only after an fsync, so missing ones say nothing about the network here.
            format!("{missing}; {slow_disks}")
        } else if !self.reaches_majority() && is_hopeless {
            format!(
                "{missing}. Resolve the warnings about {faulty} first. If that is impossible, stop this server and \
                 recover from it: `{NODE} recover --plan` shows what it holds"
            )
        } else if !self.reaches_majority() {
            format!(
                "{missing}. Start them{except}. If their addresses have changed, restart this server with --peers \
                 HOST:PORT of one of them, and allow UDP and TCP. If they are permanently lost, stop this server and \
                 recover from it: `{NODE} recover --plan` shows what it holds"
            )
        } else if !self.reached_by_majority() {
            format!(
                "{missing}. Open this port in the firewall, or set --advertise HOST:PORT to an address that they can \
                 reach"
            )
        } else {
            missing
        }
    }

    /// Whether this node lacks a majority only because other voters run another release.
    pub fn awaits_upgrade(&self) -> bool {
        self.release_split().is_some_and(|split| split.costs_majority())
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
        } else if self.awaits_upgrade() {
            format!(
                "the cluster is being upgraded: {here} of {all} servers run the release of this one, {needed} are needed"
            )
        } else if here < needed {
            format!("{here} of {all} servers can be reached, {needed} are needed{not_reached}")
        } else if !self.reached_by_majority() && self.slow_disks().is_empty() {
            let me = members.iter().find(|(member, _)| member.id == self.node).map(|(member, _)| &member.address);
            let at = me.map_or("its advertised address", String::as_str);
            format!("this server reaches {here} of {all} servers, but too few of them reach it at {at}, UDP and TCP")
        } else if self.leader() == Some(self.node) {
            format!("there is a leader, but no majority has answered it in time{not_reached}")
        } else if self.leader().is_some() {
            format!("this server is still catching up, or no majority has answered the leader in time{not_reached}")
        } else {
            format!("the {all} servers have not agreed on a leader yet{not_reached}")
        }
    }
}

/// Explains to an operator the effect of a long round trip.
fn slow_link(name: &str, time: Duration) -> String {
    let works = ROUND_TRIP_MAX.as_secs_f64();
    let takes = time.as_secs_f64();
    format!("the round trip to {name} takes {takes:.1} s; writes may time out above {works:.1} s")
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
    /// Whether one of those runs another release.
    pub has_other_release: bool,
}

impl Quorum {
    /// Warns an operator that nothing can be written, or that one more failure would have that effect. Clusters with a
    /// single voter get no warning.
    pub fn warning(&self) -> Option<String> {
        let Quorum { voters, needed, reached, away, faulty, has_other_release } = self;
        let all_faulty = away.len() == faulty.len();
        let is_one_away = away.len() == 1;
        let away = away.join(", ");
        let advice = match (faulty.join(" and "), all_faulty) {
            (names, _) if names.is_empty() && is_one_away => {
                "Restart it, or replace it with a new server that joins with the same address or --name".to_owned()
            }
            (names, _) if names.is_empty() => {
                "Restart them, or replace each with a new server that joins with the same address or --name".to_owned()
            }
            (_, true) if *has_other_release => "Finish the upgrade".to_owned(),
            (_, true) => "A restart will not help; see the warning about it".to_owned(),
            (names, false) => {
                format!("Restart them, except {names} (see its warning)")
            }
        };
        if *voters < 2 || reached > needed {
            None
        } else if reached < needed && *has_other_release {
            Some(format!(
                "writes fail on this server: {reached} of {voters} servers are reachable and run its release, and \
                 {needed} are needed"
            ))
        } else if reached < needed {
            Some(format!(
                "writes fail: {reached} of {voters} servers are reachable, and {needed} are needed; unreachable: \
                 {away}"
            ))
        } else if *voters == 2 {
            Some(TWO_VOTERS.to_owned())
        } else {
            Some(format!(
                "writes stop if one more server fails, because {needed} of {voters} are needed; unreachable: {away}. \
                 {advice}"
            ))
        }
    }
}

/// Warning for a cluster with two voters.
pub const TWO_VOTERS: &str = "two servers tolerate no failure: writes stop if either fails. Add a third.";

pub(in crate::raft) fn members(stored: &StoredMembership) -> Vec<(Member, bool)> {
    let membership = stored.membership();
    // During a change the first set is the old one. A node that is only in the second set does not count yet, because
    // decisions still need a majority of the old set.
    let voters = membership.get_joint_config().first().cloned().unwrap_or_default();
    membership.nodes().map(|(id, peer)| (peer.clone().into_member(*id), voters.contains(id))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_link_warning_gives_round_trip_and_consequence() {
        let text = slow_link("n2", Duration::from_millis(1840));
        assert_eq!(text, "the round trip to n2 takes 1.8 s; writes may time out above 1.5 s");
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
                has_other_release: false,
            };
            quorum.warning().unwrap()
        };
        assert!(warning(&["a"], &[]).contains(". Restart it, or replace"));
        assert!(warning(&["a", "b"], &[]).contains(". Restart them, or replace each"));
        assert!(warning(&["a"], &["a"]).ends_with(". A restart will not help; see the warning about it"));
        assert!(warning(&["a", "b"], &["b"]).contains(". Restart them, except b ("));
    }
}
