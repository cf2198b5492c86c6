//! Membership changes: a node joins as a learner and is promoted to voter once it has caught up. See [`super::removal`]
//! for removals.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chat_state::features::RecordReplacement;
use chat_state::op::EncodedOp;
use chat_state::state::KnownCa;
use node_base::host::is_host_port;
use node_base::host::valid_name;
use node_base::limits::{AUTH_FAILURE_DELAY, CALL_TIMEOUT, MEMBERSHIP_CHECK_INTERVAL, WRITE_HOLD};
use node_base::trace_hooks::{self, EdgeCase};
use node_storage::machine::apply::ApplyThread;
use node_storage::tables::roster::Roster;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::watch;
use wire::replication::command::{CaStage, Command, Outcome, Refusal};
use wire::replication::entry::Member;
use wire::replication::join::{CaCertificates, CrossSignature, JoinRefusal, JoinReply, JoinRequest};
use wire::replication::op::Auth;
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::ca_rotation::local_ca;
use crate::cluster::ca_rotation::pin_of;
use crate::cluster::identity::{DataDir, Identity, IdentityError};
use crate::cluster::takes_place_of;
use crate::quic::peer::Lane;
use crate::raft::adapter::Raft;
use crate::raft::adapter::types::{Peer, TypeConfig};
use crate::raft::election::failover::{FailureDetector, transfer_leadership};
use crate::raft::election::leader::{Leadership, members};
use crate::raft::election::timer::Candidate;
use crate::raft::io::propose::Proposer;
use crate::raft::io::read::Reads;
use crate::raft::monitor::clocks::Clocks;
use crate::trust::ca;
use crate::trust::ca::Ca;
use crate::trust::cross_signature::Purpose;
use crate::trust::fingerprint::{Fingerprint, Pin};
use crate::trust::join_code::JoinCode;

/// Timeout of one membership change, which takes two entries. Afterwards the leader checks again, because the change
/// may have completed or still be in progress.
const MEMBERSHIP_CHANGE_TIMEOUT: Duration = WRITE_HOLD;

/// Leader transfer attempts by a leader that is being removed. Writes wait during each, so afterwards it changes the
/// membership itself.
const LEADER_TRANSFERS_MAX: u32 = 3;

/// Entries that a learner may lack and still count as caught up: a fraction of a second under load.
const CATCH_UP_ENTRIES: u64 = 128;

/// Reasons why the leader did not change the membership.
#[derive(Debug, thiserror::Error)]
pub(in crate::raft) enum ChangeError {
    #[error("invalid server name or address")]
    InvalidMember,
    #[error("not a member of this cluster")]
    NotAMember,
    /// The outcome is unknown: the change may still be committed.
    #[error("timed out waiting for a majority")]
    TimedOut,
    #[error(transparent)]
    Raft(Box<RaftError<TypeConfig, ClientWriteError<TypeConfig>>>),
}

/// Admits joining nodes on the leader, and gives CA keys to voters.
#[derive(Debug, Clone)]
pub(in crate::raft) struct MemberAdmission {
    pub(in crate::raft) apply: ApplyThread,
    pub(in crate::raft) data: Arc<DataDir>,
    pub(in crate::raft) identity: Arc<Identity>,
    /// This node with its present address.
    pub(in crate::raft) own: watch::Receiver<Member>,
    pub(in crate::raft) proposer: Proposer,
    pub(in crate::raft) leadership: Leadership,
    pub(in crate::raft) reads: Reads,
    pub(in crate::raft) clocks: Clocks,
    pub(in crate::raft) roster: watch::Receiver<Roster>,
}

impl MemberAdmission {
    /// Admits a joining node as a learner.
    ///
    /// A committed entry uses the join code up first, so the code works once in the whole cluster. The same node may
    /// repeat its request, because the answer may have been lost.
    pub(in crate::raft) async fn admit(&self, raft: &Raft, request: JoinRequest) -> JoinReply {
        match self.try_admit(raft, request).await {
            Ok(reply) => reply,
            Err(refusal) => {
                if !matches!(refusal, JoinRefusal::Busy { .. }) {
                    // Anybody can send a request. A flood would otherwise keep the leader busy and fill its log file.
                    tokio::time::sleep(AUTH_FAILURE_DELAY).await;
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
        self.catch_up(&request).await?;
        let former = self.former_member(&request, &key);
        if former.is_none() && self.has_rejoined(&request, &key) {
            trace_hooks::reached(EdgeCase::RejoinRepeated);
            // The sender has shown no valid code, and a certificate request can be replayed. So it waits as for a refusal,
            // nothing changes, and the reply holds no secret. The node still has the passphrase of its old identity.
            let certificate = self.sign(&request)?;
            let members = self.leadership.members().into_iter().map(|(member, _)| member).collect();
            let passphrase = None;
            tokio::time::sleep(AUTH_FAILURE_DELAY).await;
            return Ok(self.admitted(member, certificate, members, passphrase));
        }
        // A name that is taken, or a joining node that is not reached, must not cost the code.
        let mut replaced = self.check(&request, &key, former).await?;
        // Signed before the code is used up: a damaged request must not cost the code either.
        let certificate = self.sign(&request)?;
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
        match self.proposer.propose(&Command::SetNodeKey { node: member.id, key: key.0 }).await {
            Ok(Outcome::Done) => {}
            Ok(Outcome::Refused(Refusal::OtherKey)) => return Err(JoinRefusal::BadRequest),
            Ok(other) => return Err(busy(format!("unexpected outcome {other:?}"))),
            Err(error) => return Err(busy(error.to_string())),
        }
        let known = |raft: &Raft| members(&raft.server_metrics().borrow_watched().membership_config);
        if !known(raft).iter().any(|(other, _)| other.id == member.id) {
            let learner = BTreeMap::from([(member.id, Peer::from_member(&member))]);
            change_members(raft, ChangeMembers::AddNodes(learner)).await.map_err(|error| busy(error.to_string()))?;
        }
        tracing::info!(node = format_args!("{:016x}", member.id), member.name, member.address, "a node joins");
        for old in &replaced {
            let record = EncodedOp::new(&RecordReplacement { node: old.id, name: &old.name });
            let recorded = self.proposer.propose(&record.command(Auth::Operator)).await;
            recorded.map_err(|error| busy(error.to_string()))?;
            // A removal is written to the log before it is carried out, so that any leader can complete it. It is
            // written after the joining node is listed. So the same change can take the old node's vote and give the
            // joining node one.
            let remove = Command::RemoveNode { node: old.id, name: &old.name, by: &self.identity.name };
            match self.proposer.propose(&remove).await {
                Ok(Outcome::Done) => {}
                Ok(other) => return Err(busy(format!("unexpected outcome {other:?}"))),
                Err(error) => return Err(busy(error.to_string())),
            }
            tracing::warn!(
                old = format_args!("{:016x}", old.id),
                old.name,
                old.address,
                "the joining node replaces a member"
            );
        }
        // The joining node tells its operator whom it replaces from this list, even if the removal is complete by now.
        let mut listed: Vec<_> = known(raft).into_iter().map(|(member, _)| member).collect();
        replaced.retain(|old| listed.iter().all(|member| member.id != old.id));
        listed.extend(replaced);
        Ok(self.admitted(member, certificate, listed, self.data.passphrase()))
    }

    /// The reply that lets `joiner` into this cluster.
    fn admitted(
        &self,
        joiner: Member,
        certificate: Vec<u8>,
        members: Vec<Member>,
        passphrase: Option<String>,
    ) -> JoinReply {
        JoinReply::Admitted {
            cluster_id: self.identity.cluster_id.clone(),
            cluster_name: self.identity.cluster_name.clone(),
            certificate,
            address: joiner.address,
            members,
            passphrase,
        }
    }

    /// Issues the certificate of a joining node, as DER.
    fn sign(&self, request: &JoinRequest) -> Result<Vec<u8>, JoinRefusal> {
        let busy = |reason: String| JoinRefusal::Busy { reason };
        let ca = self.active_ca().map_err(|error| busy(error.to_string()))?;
        let ca = ca.ok_or_else(|| busy("the leader has not received the CA key yet".into()))?;
        let certificate = ca.sign(&request.csr, request.member.id, &self.identity.cluster_id);
        certificate.map(|certificate| certificate.to_vec()).map_err(|_| JoinRefusal::BadRequest)
    }

    /// Refuses a joining node that uses the id of a node with another key. It would receive that node's certificate.
    fn refuse_impostor(&self, joiner: &Member, key: &Fingerprint) -> Result<(), JoinRefusal> {
        let members = self.leadership.members();
        let member = members.iter().find(|(member, _)| member.id == joiner.id);
        let known = self.known_key(joiner.id);
        // Without a known key, a voter's id cannot be claimed. A learner may be repeating its request.
        if known.map_or_else(|| member.is_none_or(|(_, voter)| !voter), |known| known == *key) {
            return Ok(());
        }
        let node = format_args!("{:016x}", joiner.id);
        let name = &joiner.name;
        let address = &joiner.address;
        tracing::warn!(node, name, address, "refused: a joining node claims the id of a server that has another key");
        Err(member.map_or(JoinRefusal::BadRequest, |(member, _)| JoinRefusal::Taken {
            name: member.name.clone(),
            address: member.address.clone(),
        }))
    }

    /// Cross-signs the key of another node, for which `request` is a certificate request.
    pub(in crate::raft) fn cross_sign(&self, node: u64, request: &[u8]) -> Result<CrossSignature, IdentityError> {
        let listed_at = {
            let roster = self.roster.borrow();
            roster.members.contains(&node).then_some(roster.members_index)
        };
        self.data.cross_sign(&self.identity.cluster_id, node, request, Purpose::Peer { listed_at })
    }

    /// Whether this node has cross-signed another one in the present history.
    pub(in crate::raft) fn has_cross_signed(&self, node: u64) -> bool {
        self.data.has_cross_signed(node)
    }

    /// Private key, as PEM, of the CA with this pin, or of the first CA without one. `None` unless `node` votes.
    pub(in crate::raft) fn ca_key_for(&self, node: u64, pin: Option<Pin>) -> Option<String> {
        self.votes(node).then(|| local_ca(&self.data, pin))?.map(|ca| ca.key_pem())
    }

    /// Certificates of the active CAs, which sign joining nodes.
    pub(in crate::raft) fn ca_certificates(&self) -> CaCertificates {
        let active = |known: KnownCa| (known.stage != CaStage::Offered).then_some(known.certificate);
        CaCertificates { certificates: self.roster.borrow().known_cas.iter().cloned().filter_map(active).collect() }
    }

    fn votes(&self, node: u64) -> bool {
        self.leadership.members().iter().any(|(member, voter)| member.id == node && *voter)
    }

    /// The newest active CA of which this node has the key. A leader that was away may lack the newest key.
    fn active_ca(&self) -> Result<Option<Ca>, IdentityError> {
        let known = self.roster.borrow().known_cas.clone();
        for pin in known.iter().rev().filter(|known| known.stage != CaStage::Offered).filter_map(pin_of) {
            if let Some(ca) = self.data.ca_with_pin(pin)? {
                return Ok(Some(ca));
            }
        }
        if known.is_empty() { self.data.ca() } else { Ok(None) }
    }
}

/// Keeps this node's links, failure detector and peer keys in sync with the membership.
///
/// On the leader it also promotes learners that have caught up, and carries out removals.
pub(in crate::raft) async fn reconcile(
    raft: Raft,
    mut leadership: Leadership,
    mut roster: watch::Receiver<Roster>,
    candidate: Candidate,
) {
    let mut watch = FailureDetector::new(candidate);
    let mut logged = None;
    let mut hand_overs = 0;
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
        leadership.rollback_guard().set_members(&members);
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
                peer.require_key(&Fingerprint(key));
            }
        }
        leadership.rollback_guard().peer_acks().retain(|id| !written.contains(&id));
        let written = sparing_the_last_vote(written, &members, me);
        let linked = |id| leadership.reaches(id);
        let leads = leadership.leader() == Some(me);
        if !leads && leadership.has_leader_role() && members.iter().any(|(_, voter)| !voter) {
            trace_hooks::reached(EdgeCase::PromotionWaitsForQuorum);
        }
        let next = if leads { next_change(&raft, &members, &written, linked) } else { None };
        match next {
            None => tokio::select! {
                () = leadership.changed() => {}
                changed = roster.changed() => if changed.is_err() { return },
            },
            Some(next) => {
                if is_leaving(&raft, me, &written) && hand_overs < LEADER_TRANSFERS_MAX {
                    hand_overs += 1;
                    transfer_leadership(&raft, &leadership).await;
                } else if let Some(change) = next
                    && new_voters_answer(&leadership, &members, &change).await
                {
                    match change_members(&raft, change.clone()).await {
                        Ok(()) => tracing::info!(?change, "the members have changed"),
                        Err(reason) => tracing::debug!(%reason, ?change, "the membership change is not committed yet"),
                    }
                }
                let _ = tokio::time::timeout(MEMBERSHIP_CHECK_INTERVAL, leadership.changed()).await;
            }
        }
    }
}

/// Removals that a leader can carry out now.
///
/// Each removal is checked before it is proposed, but one that timed out may still be committed after the next check.
/// Together they may name every voter. The leader then keeps its vote until a joining node has one.
fn sparing_the_last_vote(mut removed: BTreeSet<u64>, members: &[(Member, bool)], leader: u64) -> BTreeSet<u64> {
    if members.iter().all(|(member, voter)| !voter || removed.contains(&member.id)) {
        removed.remove(&leader);
    }
    removed
}

/// Whether a voter is about to lose its vote. The change may be in the log before the removal is applied here.
fn is_leaving(raft: &Raft, voter: u64, removed: &BTreeSet<u64>) -> bool {
    let members = raft.server_metrics().borrow_watched().membership_config.clone();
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
    if raft.server_metrics().borrow_watched().membership_config.membership().get_joint_config().len() > 1 {
        // A leader was lost between the two steps of a change. Until the second step is made, decisions need two
        // majorities.
        return Some(Some(ChangeMembers::AddVoterIds(BTreeSet::new())));
    }
    let leaving = |voting| {
        let chosen = members.iter().filter(|(member, voter)| *voter == voting && removed.contains(&member.id));
        chosen.map(|(member, _)| member.id).collect::<BTreeSet<u64>>()
    };
    let voters = leaving(true);
    let learners = leaving(false);
    if !learners.is_empty() {
        return Some(Some(ChangeMembers::RemoveNodes(learners)));
    }
    if !voters.is_empty() {
        return match replacement(members, &voters, &linked) {
            None => Some(Some(ChangeMembers::RemoveVoters(voters))),
            // One change takes the old vote and gives the new one, so the number of votes that are needed never rises.
            Some(replacement) if caught_up(raft, replacement) => {
                let staying = members.iter().filter(|(member, voter)| *voter && !voters.contains(&member.id));
                let all = staying.map(|(member, _)| member.id).chain([replacement]).collect();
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
fn replacement(members: &[(Member, bool)], leaving: &BTreeSet<u64>, linked: impl Fn(u64) -> bool) -> Option<u64> {
    let gone: Vec<&Member> =
        members.iter().map(|(member, _)| member).filter(|member| leaving.contains(&member.id)).collect();
    if gone.iter().any(|member| linked(member.id)) {
        return None;
    }
    let mut learners = members.iter().filter(|(_, voter)| !voter).map(|(member, _)| member);
    let replacement =
        learners.find(|learner| linked(learner.id) && gone.iter().any(|old| takes_place_of(learner, true, old)));
    replacement.map(|replacement| replacement.id)
}

/// Whether the learners that a change makes voters answer a question now. A link may outlive its process for a moment,
/// and entries that were replicated before are no proof.
async fn new_voters_answer(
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

/// Commits a membership change on the leader. After an error the outcome is unknown, and the change may still be
/// committed.
async fn change_members(raft: &Raft, change: ChangeMembers<u64, Peer>) -> Result<(), ChangeError> {
    // A voter that loses its vote here leaves the cluster altogether. Other changes drop no member.
    let retain = !matches!(change, ChangeMembers::RemoveVoters(_) | ChangeMembers::ReplaceAllVoters(_));
    let changed = tokio::time::timeout(MEMBERSHIP_CHANGE_TIMEOUT, raft.change_membership(change, retain)).await;
    match changed {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => Err(ChangeError::Raft(Box::new(error))),
        Err(_) => Err(ChangeError::TimedOut),
    }
}

fn caught_up(raft: &Raft, learner: u64) -> bool {
    let metrics = raft.data_metrics();
    let metrics = metrics.borrow_watched();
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
pub(in crate::raft) async fn update_member(raft: &Raft, member: Member) -> Result<(), ChangeError> {
    if !is_plausible(&member) {
        return Err(ChangeError::InvalidMember);
    }
    let current = members(&raft.server_metrics().borrow_watched().membership_config);
    match current.into_iter().find(|(other, _)| other.id == member.id) {
        None => return Err(ChangeError::NotAMember),
        Some((known, _)) if known == member => return Ok(()),
        Some(_) => {}
    }
    let nodes = BTreeMap::from([(member.id, Peer::from_member(&member))]);
    change_members(raft, ChangeMembers::SetNodes(nodes)).await
}

/// Whether a member answers a question over its link now. The link alone may belong to a process that has just died.
pub(in crate::raft) async fn answers(leadership: &Leadership, member: u64) -> bool {
    let Some(peer) = leadership.peers().find(member).filter(|peer| peer.is_connected()) else { return false };
    let answer = peer.call(Lane::Control, &PeerRequest::Reaches { node: member }, CALL_TIMEOUT).await;
    matches!(answer, Ok(PeerReply::Reaches { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leader_removal_is_deferred_only_while_it_is_the_last_voter() {
        let due = |removed: &[u64], voters: &[u64]| {
            let member =
                |id| (Member { id, name: format!("n{id}"), address: format!("n{id}:5555") }, voters.contains(&id));
            Vec::from_iter(sparing_the_last_vote(removed.iter().copied().collect(), &[1, 2, 3].map(member), 1))
        };
        assert_eq!(due(&[1], &[1, 2]), [1]);
        assert_eq!(due(&[1, 2], &[1, 2]), [2], "a learner is no voter that remains");
        assert_eq!(due(&[1, 2], &[1, 2, 3]), [1, 2], "the new member has its vote");
    }
}
