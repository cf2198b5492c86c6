//! Checks on a joining node before its join code is consumed.
//!
//! In this order: the code is valid, no running member has the same name or address, and the joining node and the
//! leader reach each other. So nothing is dialled without a valid code, and an operator who fixes the problem can reuse
//! the code.

use admin_cli::time::Time;
use node_base::limits::{CALL_TIMEOUT, GONE_AFTER, JOIN_CODE_LIFETIME};
use node_base::program::NODE;
use node_base::trace_hooks::{self, EdgeCase};
use node_storage::query::StateReader;
use wire::replication::command::Command;
use wire::replication::decode;
use wire::replication::entry::Member;
use wire::replication::join::{CrossSignature, JoinRefusal, JoinRequest};
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::changes::{MemberAdmission, answers};
use super::key_distribution::key_of_member;
use crate::cluster::takes_place_of;
use crate::quic::peer::Lane;
use crate::quic::probe::ProbeError;
use crate::raft::election::leader::Leadership;
use crate::raft::io::read::Freshness;
use crate::trust::ca;
use crate::trust::cross_signature::{Purpose, cross_signer, signer_id};
use crate::trust::fingerprint::Fingerprint;
use crate::trust::join_code::{JoinCode, SECRET_BYTES};

/// Liveness of a member that a joining node would replace.
enum Liveness {
    Runs,
    Gone,
    /// Not certain yet. The text explains why.
    Unsure(String),
}

impl MemberAdmission {
    /// Waits until this leader has applied every committed entry, so that the checks below see the present state.
    pub(super) async fn catch_up(&self, request: &JoinRequest) -> Result<(), JoinRefusal> {
        if self.reads.barrier().await == Freshness::Stale {
            return Err(JoinRefusal::Busy { reason: self.missing_for(request) });
        }
        if !self.apply.publish().await {
            return Err(JoinRefusal::Busy { reason: "the leader's disk hangs".into() });
        }
        Ok(())
    }

    /// Checks a joining node that has `key`, and that has proven to be the member `former`, if any. Returns the members
    /// whose place it takes. Without [`Self::catch_up`] before it, it could miss a new code or a removal.
    pub(super) async fn check(
        &self,
        request: &JoinRequest,
        key: &Fingerprint,
        former: Option<u64>,
    ) -> Result<Vec<Member>, JoinRefusal> {
        let joiner = &request.member;
        let again = self.check_code(request, former.is_some()).await?;
        // Apply would refuse this too, but a removed node could then add a log entry with each replay of its code.
        if self.is_removed(joiner.id) {
            return Err(JoinRefusal::Removed);
        }
        let mut replaced = Vec::new();
        for member in self.predecessors(request, former) {
            let is_former = former == Some(member.id);
            match check_liveness(&self.leadership, &member, is_former).await {
                Liveness::Gone => replaced.push(member),
                // The joining node was admitted at an earlier attempt, when the place was free.
                Liveness::Runs if again => {}
                Liveness::Runs => return Err(JoinRefusal::Taken { name: member.name, address: member.address }),
                Liveness::Unsure(reason) => {
                    if again {
                        trace_hooks::reached(EdgeCase::JoinRetriedBesideUncertainMember);
                    }
                    return Err(JoinRefusal::Busy { reason });
                }
            }
        }
        if !again {
            self.probe_joiner(request, key).await?;
        }
        Ok(replaced)
    }

    /// The members whose place a joining node would take. `former` is the one that it has proven to be.
    fn predecessors(&self, request: &JoinRequest, former: Option<u64>) -> Vec<Member> {
        let is_predecessor =
            |member: &Member| former == Some(member.id) || takes_place_of(&request.member, request.named, member);
        let mut found: Vec<Member> =
            self.leadership.members().into_iter().map(|(member, _)| member).filter(is_predecessor).collect();

        // Machines that were installed from one image share their name. If only one of them is missing, that one is meant.
        let matches_by_name_only =
            |member: &Member| former != Some(member.id) && member.address != request.member.address;
        let is_missing = |member: &Member| !self.leadership.reaches(member.id);
        if found.iter().all(matches_by_name_only) && found.iter().filter(|member| is_missing(member)).count() == 1 {
            found.retain(is_missing);
        }
        found
    }

    /// Explains to a joining node why this cluster cannot decide anything.
    pub(in crate::raft) fn missing_for(&self, request: &JoinRequest) -> String {
        let missing = self.leadership.missing();
        let former = ca::key_of_request(&request.csr).and_then(|key| self.former_member(request, &key));
        if self.leadership.quorum().voters != 2 || former.is_none() {
            return missing;
        }
        let name = &self.identity.name;
        format!(
            "{missing}. That server has lost its data, and one of two is not a majority: stop {name}, run `{NODE} \
             recover` there, and restart it. This server then prints how to join"
        )
    }

    /// The member that this joining node was before it lost its data. In place of a join code it shows a
    /// cross-signature by that member's key, see `node::rejoin`.
    pub(super) fn former_member(&self, request: &JoinRequest, key: &Fingerprint) -> Option<u64> {
        let cross_signature = decode::<CrossSignature>(&request.secret).ok()?;
        let cluster_id = &self.identity.cluster_id;
        let (node, by) = cross_signer(&cross_signature, (request.member.id, key), cluster_id)?;
        if Purpose::of(&cross_signature, cluster_id) != Purpose::Successor {
            return None;
        }
        // A removed node can neither vouch for a successor nor be one. Its disk still holds its key, and the members'
        // cross-signatures of that key.
        if self.is_removed(node) || self.is_removed(request.member.id) {
            return None;
        }
        let is_member = self.leadership.members().iter().any(|(member, _)| member.id == node);
        (is_member && self.known_key(node) == Some(by)).then_some(node)
    }

    /// Whether the request repeats a rejoin that has succeeded: the new identity is a learner with this key, and the old
    /// one is removed.
    ///
    /// Such a node has missed the answer, and has no valid code. The signature of a removed member cannot be verified, so
    /// only the learner's own certificate request counts here.
    pub(super) fn has_rejoined(&self, request: &JoinRequest, key: &Fingerprint) -> bool {
        let Ok(cross_signature) = decode::<CrossSignature>(&request.secret) else { return false };
        let Some(former) = signer_id(&cross_signature, &self.identity.cluster_id) else { return false };
        let node = request.member.id;
        let is_learner = self.leadership.members().iter().any(|(member, is_voter)| member.id == node && !is_voter);
        let has_key = self.known_key(node) == Some(*key);
        self.is_removed(former) && !self.is_removed(node) && is_learner && has_key
    }

    fn is_removed(&self, node: u64) -> bool {
        self.roster.borrow().removed.contains_key(&node)
    }

    /// The key that the cluster has recorded for a node, or else the one that it has proven on an open link.
    pub(super) fn known_key(&self, node: u64) -> Option<Fingerprint> {
        let recorded = self.leadership.rollback_guard().keys().of(node);
        recorded.or_else(|| key_of_member(&self.leadership, node))
    }

    /// Checks the join code without consuming it. Returns true if this node has used it before and is retrying. A
    /// former member's cross-signature is registered as a code here.
    async fn check_code(&self, request: &JoinRequest, is_former: bool) -> Result<bool, JoinRefusal> {
        let busy = |reason: String| JoinRefusal::Busy { reason };
        // A cross-signature needs `is_former` every time. Its hash is registered as a code below, so a copy of it would
        // otherwise work with any key.
        let is_join_code = request.secret.len() == SECRET_BYTES;
        if !is_join_code && !is_former {
            return Err(JoinRefusal::CodeUnknown);
        }
        let path = self.data.file("state.db");
        let hash = JoinCode::hash(&request.secret);
        let read_code = move || {
            let reader = StateReader::open(&path).map_err(|error| busy(error.to_string()))?;
            reader.join_code(&hash).map_err(|error| busy(error.to_string()))
        };
        let code = tokio::task::spawn_blocking(read_code).await.map_err(|error| busy(error.to_string()))??;
        let Some(code) = code else {
            if !is_former {
                return Err(JoinRefusal::CodeUnknown);
            }
            let expires_ms = self.clocks.now_ms().saturating_add(JOIN_CODE_LIFETIME.as_millis() as u64);
            let add = Command::AddJoinCode { hash: JoinCode::hash(&request.secret), expires_ms };
            return match self.proposer.propose(&add).await {
                Ok(_) => Ok(false),
                Err(error) => Err(busy(error.to_string())),
            };
        };
        if code.expires_ms <= self.clocks.now_ms() {
            return Err(JoinRefusal::CodeExpired);
        }
        match code.used_by {
            None => Ok(false),
            Some(node) if node == request.member.id => Ok(true),
            Some(_) => Err(JoinRefusal::CodeUsed),
        }
    }

    async fn probe_joiner(&self, request: &JoinRequest, key: &Fingerprint) -> Result<(), JoinRefusal> {
        let address = request.member.address.clone();
        let own = self.own.borrow().address.clone();
        let probed = self.leadership.peers().probe(&address, key.pin(), &own).await;
        probed.map_err(|error| {
            let node = format_args!("{:016x}", request.member.id);
            tracing::warn!(node, name = request.member.name, address, ?error, "cannot admit a joining node");
            match error {
                ProbeError::Unreached(reason) => JoinRefusal::Unreached { address, reason },
                ProbeError::OneWay(reason) => {
                    JoinRefusal::OneWay { name: self.identity.name.clone(), address: own, reason }
                }
            }
        })
    }
}

/// Finds out whether a member runs, as far as this node and its linked members know. One that `says_so` itself need not
/// have been gone for long.
async fn check_liveness(leadership: &Leadership, member: &Member, says_so: bool) -> Liveness {
    if member.id == leadership.node() || answers(leadership, member.id).await {
        return Liveness::Runs;
    }
    let called = format!("a server called {} at {}", member.name, member.address);
    if leadership.other_release(member.id).is_some() {
        return Liveness::Unsure(format!("{called} is running another release; upgrade it, or stop it first"));
    }
    let gone_after = Time(GONE_AFTER);
    let away = leadership.peers().find(member.id).and_then(|peer| peer.unreached_for());
    if !says_so && away.is_none_or(|away| away < GONE_AFTER) {
        return Liveness::Unsure(format!(
            "{called} was reachable a moment ago; it can be replaced after {gone_after} of downtime"
        ));
    }
    for (other, _) in leadership.members() {
        let link = leadership.peers().find(other.id).filter(|peer| peer.is_connected() && other.id != member.id);
        let Some(link) = link else { continue };
        let asked = link.call(Lane::Control, &PeerRequest::Reaches { node: member.id }, CALL_TIMEOUT).await;
        if matches!(asked, Ok(PeerReply::Reaches { linked: true })) {
            return Liveness::Unsure(format!("{called} is reachable from {}, but not from the leader", other.name));
        }
    }
    Liveness::Gone
}
