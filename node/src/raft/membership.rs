//! Changes of the members: a newcomer is a learner, a learner that has caught up becomes a voter, and
//! [`super::removal`] ends both.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use openraft::ChangeMembers;
use tokio::sync::watch;
use wire::replication::command::{AuthorityStage, Command, Outcome, RULE_LEVEL_NODE_KEYS, Refusal};
use wire::replication::entry::Member;
use wire::replication::join::{Authorities, Endorsement, JoinRefusal, JoinReply, JoinRequest};
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::candidacy::Candidate;
use super::clocks::Clocks;
use super::key_notes::key_of_member;
use super::leader::{Leadership, members};
use super::office::in_office;
use super::propose::Proposer;
use super::read::Reads;
use super::succession::{Watch, step_aside};
use super::types::{Peer, Raft};
use crate::chat::state::KnownAuthority;
use crate::cluster::identity::{DataDir, Identity, IdentityError};
use crate::cluster::succession::pin_of;
use crate::cluster::takes_place_of;
use crate::host::is_host_port;
use crate::host::valid_name;
use crate::limits::{
    CALL_TIMEOUT, CATCH_UP_ENTRIES, GUESS_REFUSED_AFTER, HAND_OVERS_MAX, MEMBERSHIP_PATIENCE, MEMBERSHIP_PAUSE,
};
use crate::quic::peer::Lane;
use crate::storage::apply::ApplyThread;
use crate::storage::roster::Roster;
use crate::trust::ca;
use crate::trust::ca::Authority;
use crate::trust::fingerprint::{Fingerprint, Pin};
use crate::trust::join_code::JoinCode;

/// Decides on the leader about newcomers, and passes authority keys on to voters.
#[derive(Debug, Clone)]
pub(super) struct MemberAdmission {
    pub(super) apply: ApplyThread,
    pub(super) data: Arc<DataDir>,
    pub(super) identity: Arc<Identity>,
    pub(super) proposer: Proposer,
    pub(super) leadership: Leadership,
    pub(super) reads: Reads,
    pub(super) clocks: Clocks,
    pub(super) roster: watch::Receiver<Roster>,
}

impl MemberAdmission {
    /// Lets a newcomer in as a learner.
    ///
    /// A committed entry uses the join code up first, so the code works once in the whole cluster. The same node may
    /// repeat its request, because the answer may have been lost.
    pub(super) async fn admit(&self, raft: &Raft, request: JoinRequest) -> JoinReply {
        match self.try_admit(raft, request).await {
            Ok(reply) => reply,
            Err(refusal) => {
                if !matches!(refusal, JoinRefusal::Busy { .. }) {
                    // Anybody can send a request. A flood would otherwise keep the leader busy and fill its log file.
                    tokio::time::sleep(GUESS_REFUSED_AFTER).await;
                }
                JoinReply::Refused(refusal)
            }
        }
    }

    async fn try_admit(&self, raft: &Raft, request: JoinRequest) -> Result<JoinReply, JoinRefusal> {
        let busy = |reason: String| JoinRefusal::Busy { reason };
        let member = request.member.clone();
        if !is_plausible(&member) {
            return Err(JoinRefusal::BadRequest);
        }
        let key = ca::key_of_request(&request.csr).ok_or(JoinRefusal::BadRequest)?;
        self.refuse_impostor(&member, &key)?;
        // A name that is taken, or a newcomer that is not reached, must not cost the code.
        let replaced = self.check(&request).await?;
        let authority = self
            .authority_in_force()
            .map_err(|error| busy(error.to_string()))?
            .ok_or_else(|| busy("the leader has not received the cluster's key yet".into()))?;
        // Signed before the code is used up: a damaged request must not cost the code either.
        let certificate =
            authority.sign(&request.csr, member.id, &self.identity.cluster_id).map_err(|_| JoinRefusal::BadRequest)?;
        let consume = Command::ConsumeJoinCode { hash: JoinCode::hash(&request.secret), node: member.id };
        match self.proposer.propose(&consume).await {
            Ok(Outcome::Refused(Refusal::CodeUnknown)) => return Err(JoinRefusal::CodeUnknown),
            Ok(Outcome::Refused(Refusal::CodeExpired)) => return Err(JoinRefusal::CodeExpired),
            Ok(Outcome::Refused(Refusal::CodeUsed)) => return Err(JoinRefusal::CodeUsed),
            Ok(Outcome::Refused(Refusal::NodeRemoved)) => return Err(JoinRefusal::Removed),
            Ok(Outcome::Done) => {}
            Ok(other) => return Err(busy(format!("unexpected outcome {other:?}"))),
            Err(error) => return Err(busy(error.to_string())),
        }
        if self.proposer.rules_in_force() >= RULE_LEVEL_NODE_KEYS {
            match self.proposer.propose(&Command::SetNodeKey { node: member.id, key: key.0 }).await {
                Ok(Outcome::Done) => {}
                Ok(Outcome::Refused(Refusal::OtherKey)) => return Err(JoinRefusal::BadRequest),
                Ok(other) => return Err(busy(format!("unexpected outcome {other:?}"))),
                Err(error) => return Err(busy(error.to_string())),
            }
        }
        let known = |raft: &Raft| members(&raft.server_metrics().borrow().membership_config);
        if !known(raft).iter().any(|(other, _)| other.id == member.id) {
            let add = raft.add_learner(member.id, Peer::from_member(&member), false);
            in_office(raft, MEMBERSHIP_PATIENCE, add)
                .await
                .map_err(|unanswered| busy(unanswered.to_string()))?
                .map_err(|error| busy(error.to_string()))?;
        }
        tracing::info!(node = format_args!("{:016x}", member.id), member.name, member.address, "a node joins");
        for old in replaced {
            // A removal is written to the log before it is carried out, so that any leader can complete it. It is
            // written after the newcomer is listed. So the same change can take the old node's vote and give the
            // newcomer one.
            let remove = Command::RemoveNode { node: old.id, name: &old.name, by: &self.identity.name };
            match self.proposer.propose(&remove).await {
                Ok(Outcome::Done) => {}
                Ok(other) => return Err(busy(format!("unexpected outcome {other:?}"))),
                Err(error) => return Err(busy(error.to_string())),
            }
            tracing::warn!(old = format_args!("{:016x}", old.id), old.name, old.address, "the node takes its place");
        }
        Ok(JoinReply::Admitted {
            cluster_id: self.identity.cluster_id.clone(),
            cluster_name: self.identity.cluster_name.clone(),
            certificate: certificate.to_vec(),
            address: member.address,
            members: known(raft).into_iter().map(|(member, _)| member).collect(),
        })
    }

    /// Refuses a newcomer that uses the id of a node with another key. It would receive that node's certificate.
    fn refuse_impostor(&self, newcomer: &Member, key: &Fingerprint) -> Result<(), JoinRefusal> {
        let members = self.leadership.members();
        let member = members.iter().find(|(member, _)| member.id == newcomer.id);
        let known = self.leadership.introductions().keys().of(newcomer.id);
        let known = known.or_else(|| key_of_member(&self.leadership, newcomer.id));
        // A voter without a noted key was let in by an earlier release. A learner may be repeating its request.
        if known.map_or_else(|| member.is_none_or(|(_, voter)| !voter), |known| known == *key) {
            return Ok(());
        }
        let (node, name, address) = (format_args!("{:016x}", newcomer.id), &newcomer.name, &newcomer.address);
        tracing::warn!(node, name, address, "refused: a newcomer claims the id of a server that has another key");
        Err(member.map_or(JoinRefusal::BadRequest, |(member, _)| JoinRefusal::Taken {
            name: member.name.clone(),
            address: member.address.clone(),
        }))
    }

    /// Endorses the key of another node, for which `request` is a certificate request.
    pub(super) fn endorse(&self, node: u64, request: &[u8]) -> Result<Endorsement, IdentityError> {
        self.data.endorse(&self.identity.cluster_id, node, request)
    }

    /// Whether this node has endorsed another one in the present history.
    pub(super) fn has_endorsed(&self, node: u64) -> bool {
        self.data.has_endorsed(node)
    }

    /// Private key of the first authority as PEM; `None` unless `node` votes.
    pub(super) fn ca_key_for(&self, node: u64) -> Option<String> {
        let authority = self.votes(node).then(|| self.data.authority().ok())??;
        Some(authority?.key_pem())
    }

    /// Private key of the authority with this pin as PEM; `None` unless `node` votes.
    pub(super) fn authority_key_for(&self, node: u64, pin: Pin) -> Option<String> {
        let authority = self.votes(node).then(|| self.data.authority_of(pin).ok())??;
        Some(authority?.key_pem())
    }

    /// Certificates of the authorities in force, which sign newcomers.
    pub(super) fn authorities(&self) -> Authorities {
        let in_force = |known: KnownAuthority| (known.stage != AuthorityStage::Offered).then_some(known.certificate);
        Authorities { certificates: self.roster.borrow().authorities.iter().cloned().filter_map(in_force).collect() }
    }

    fn votes(&self, node: u64) -> bool {
        self.leadership.members().iter().any(|(member, voter)| member.id == node && *voter)
    }

    /// The newest authority in force of which this node has the key. A leader that was away may lack the newest key.
    fn authority_in_force(&self) -> Result<Option<Authority>, IdentityError> {
        let known = self.roster.borrow().authorities.clone();
        for pin in known.iter().rev().filter(|known| known.stage != AuthorityStage::Offered).filter_map(pin_of) {
            if let Some(authority) = self.data.authority_of(pin)? {
                return Ok(Some(authority));
            }
        }
        if known.is_empty() { self.data.authority() } else { Ok(None) }
    }
}

/// Keeps this node in step with the members: its links, its watches, and the other nodes' keys.
///
/// On the leader it also makes voters of learners that have caught up, and carries out removals.
pub(super) async fn tend(
    raft: Raft,
    mut leadership: Leadership,
    mut roster: watch::Receiver<Roster>,
    candidate: Candidate,
) {
    let mut watch = Watch::new(candidate);
    let (mut logged, mut hand_overs) = (None, 0);
    loop {
        let (role, term) = leadership.role();
        let led = leadership.leader().map(|leader| (leader, term));
        if led != logged {
            match led {
                Some((leader, _)) => {
                    tracing::info!(leader = format_args!("{leader:016x}"), term, role, "leader known");
                }
                None => tracing::info!(term, role, missing = leadership.missing(), "no leader is known"),
            }
            logged = led;
        }
        let members = leadership.members();
        let me = leadership.node();
        let is_member = |id| members.iter().any(|(member, _)| member.id == id);
        leadership.peers().retain(is_member);
        leadership.introductions().set_members(&members);
        watch.retain(is_member);
        for (member, _) in members.iter().filter(|(member, _)| member.id != me) {
            leadership.peers().get(member.id, &member.address);
            watch.keep(member.id);
        }
        let (written, keys) = {
            let roster = roster.borrow_and_update();
            (roster.removed.keys().copied().collect::<BTreeSet<u64>>(), roster.keys.clone())
        };
        for (&id, &key) in &keys {
            if let Some(peer) = leadership.peers().find(id) {
                peer.hold_to(&Fingerprint(key));
            }
        }
        leadership.introductions().promises().retain(|id| !written.contains(&id));
        let written = sparing_the_last_vote(written, &members, me);
        let linked = |id| leadership.reaches(id);
        let next = if leadership.leader() == Some(me) { next_change(&raft, &members, &written, linked) } else { None };
        match next {
            None => tokio::select! {
                () = leadership.changed() => {}
                changed = roster.changed() => if changed.is_err() { return },
            },
            Some(next) => {
                if is_leaving(&raft, me, &written) && hand_overs < HAND_OVERS_MAX {
                    hand_overs += 1;
                    step_aside(&raft, &leadership).await;
                } else if let Some(change) = next
                    && newcomer_answers(&leadership, &members, &change).await
                {
                    make(&raft, change).await;
                }
                let _ = tokio::time::timeout(MEMBERSHIP_PAUSE, leadership.changed()).await;
            }
        }
    }
}

/// Removals that a leader can carry out now.
///
/// Each removal is checked before it is proposed, but one that timed out may still be committed after the next check.
/// Together they may name every voter. The leader then keeps its vote until a newcomer has one.
fn sparing_the_last_vote(mut removed: BTreeSet<u64>, members: &[(Member, bool)], leader: u64) -> BTreeSet<u64> {
    if members.iter().all(|(member, voter)| !voter || removed.contains(&member.id)) {
        removed.remove(&leader);
    }
    removed
}

/// Whether a voter is about to lose its vote. The change may be in the log before the removal is applied here.
fn is_leaving(raft: &Raft, voter: u64, removed: &BTreeSet<u64>) -> bool {
    let members = raft.server_metrics().borrow().membership_config.clone();
    removed.contains(&voter) || members.membership().get_joint_config().last().is_some_and(|new| !new.contains(&voter))
}

/// Next change of the members, for the leader to make: `None` if none is due, `Some(None)` if one is due but not
/// possible yet.
fn next_change(
    raft: &Raft,
    members: &[(Member, bool)],
    removed: &BTreeSet<u64>,
    linked: impl Fn(u64) -> bool,
) -> Option<Option<ChangeMembers<u64, Peer>>> {
    if raft.server_metrics().borrow().membership_config.membership().get_joint_config().len() > 1 {
        // A leader was lost between the two steps of a change. Until the second step is made, decisions need two
        // majorities.
        return Some(Some(ChangeMembers::AddVoterIds(BTreeSet::new())));
    }
    let leaving = |voting| {
        let chosen = members.iter().filter(|(member, voter)| *voter == voting && removed.contains(&member.id));
        chosen.map(|(member, _)| member.id).collect::<BTreeSet<u64>>()
    };
    let (voters, learners) = (leaving(true), leaving(false));
    if !learners.is_empty() {
        return Some(Some(ChangeMembers::RemoveNodes(learners)));
    }
    if !voters.is_empty() {
        return match heir(members, &voters, &linked) {
            None => Some(Some(ChangeMembers::RemoveVoters(voters))),
            // One change takes the old vote and gives the new one, so the number of votes that are needed never rises.
            Some(heir) if caught_up(raft, heir) => {
                let staying = members.iter().filter(|(member, voter)| *voter && !voters.contains(&member.id));
                let all = staying.map(|(member, _)| member.id).chain([heir]).collect();
                Some(Some(ChangeMembers::ReplaceAllVoters(all)))
            }
            Some(_) => Some(None),
        };
    }
    let learners: Vec<u64> = members.iter().filter(|(_, voter)| !voter).map(|(member, _)| member.id).collect();
    if learners.is_empty() {
        return None;
    }
    // A voter that is not reached would only raise the number of votes that are needed.
    let ready = learners.into_iter().find(|&learner| linked(learner) && caught_up(raft, learner));
    Some(ready.map(|learner| ChangeMembers::AddVoterIds([learner].into())))
}

/// The learner that takes the place of a voter that is removed and not reached.
///
/// There is none while the old voter is still reached, which then leaves at once. A learner that is not reached does
/// not count.
fn heir(members: &[(Member, bool)], leaving: &BTreeSet<u64>, linked: impl Fn(u64) -> bool) -> Option<u64> {
    let gone: Vec<&Member> =
        members.iter().map(|(member, _)| member).filter(|member| leaving.contains(&member.id)).collect();
    if gone.iter().any(|member| linked(member.id)) {
        return None;
    }
    let mut learners = members.iter().filter(|(_, voter)| !voter).map(|(member, _)| member);
    let heir = learners.find(|learner| linked(learner.id) && gone.iter().any(|old| takes_place_of(learner, true, old)));
    heir.map(|heir| heir.id)
}

/// Whether the learners that a change makes voters answer a question now. A link may outlive its process for a moment,
/// and entries that were replicated before are no proof.
async fn newcomer_answers(
    leadership: &Leadership,
    members: &[(Member, bool)],
    change: &ChangeMembers<u64, Peer>,
) -> bool {
    let voting = match change {
        ChangeMembers::AddVoterIds(ids) | ChangeMembers::ReplaceAllVoters(ids) => ids,
        _ => return true,
    };
    for &id in voting {
        let learner = members.iter().any(|(member, voter)| member.id == id && !voter);
        if learner && !answers(leadership, id).await {
            return false;
        }
    }
    true
}

async fn make(raft: &Raft, change: ChangeMembers<u64, Peer>) {
    // A voter that loses its vote here leaves the cluster altogether. Other changes drop no member.
    let retain = !matches!(change, ChangeMembers::RemoveVoters(_) | ChangeMembers::ReplaceAllVoters(_));
    match in_office(raft, MEMBERSHIP_PATIENCE, raft.change_membership(change.clone(), retain)).await {
        Ok(Ok(_)) => tracing::info!(?change, "the members have changed"),
        Ok(Err(error)) => tracing::debug!(%error, ?change, "the members cannot be changed yet"),
        Err(reason) => tracing::debug!(%reason, ?change, "it is not known whether the members will change"),
    }
}

fn caught_up(raft: &Raft, learner: u64) -> bool {
    let metrics = raft.data_metrics();
    let metrics = metrics.borrow();
    let Some(last) = metrics.last_log.map(|id| id.index) else { return false };
    let matched =
        metrics.replication.as_ref().and_then(|replication| replication.get(&learner)).and_then(Option::as_ref);
    matched.is_some_and(|matched| matched.index + CATCH_UP_ENTRIES >= last)
}

/// Whether a member's name and address are fit to be shown to the operators of other servers.
fn is_plausible(member: &Member) -> bool {
    member.id != 0 && is_host_port(&member.address) && valid_name(&member.name)
}

/// On the leader, lists a member under a new address or name.
pub(super) async fn update_member(raft: &Raft, member: Member) -> Result<(), String> {
    if !is_plausible(&member) {
        return Err("this is no name or no address of a server".into());
    }
    let current = members(&raft.server_metrics().borrow().membership_config);
    match current.into_iter().find(|(other, _)| other.id == member.id) {
        None => return Err("not a member of this cluster".into()),
        Some((known, _)) if known == member => return Ok(()),
        Some(_) => {}
    }
    let nodes = BTreeMap::from([(member.id, Peer::from_member(&member))]);
    let change = raft.change_membership(ChangeMembers::SetNodes(nodes), true);
    match in_office(raft, MEMBERSHIP_PATIENCE, change).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => Err(error.to_string()),
        Err(unanswered) => Err(unanswered.to_string()),
    }
}

/// Whether a member answers a question over its link now. The link alone may belong to a process that has just died.
pub(super) async fn answers(leadership: &Leadership, member: u64) -> bool {
    let Some(peer) = leadership.peers().find(member).filter(|peer| peer.is_connected()) else { return false };
    let answer = peer.call(Lane::Control, &PeerRequest::Reaches { node: member }, CALL_TIMEOUT).await;
    matches!(answer, Ok(PeerReply::Reaches { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_keeps_its_vote_only_while_no_other_voter_would_remain() {
        let due = |removed: &[u64], voters: &[u64]| {
            let member =
                |id| (Member { id, name: format!("n{id}"), address: format!("n{id}:5555") }, voters.contains(&id));
            Vec::from_iter(sparing_the_last_vote(removed.iter().copied().collect(), &[1, 2, 3].map(member), 1))
        };
        assert_eq!(due(&[1], &[1, 2]), [1]);
        assert_eq!(due(&[1, 2], &[1, 2]), [2], "a learner is no voter that remains");
        assert_eq!(due(&[1, 2], &[1, 2, 3]), [1, 2], "the newcomer has its vote");
    }
}
