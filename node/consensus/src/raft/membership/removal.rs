//! Permanent removal of members.
//!
//! A removal is first written to the log (`Command::RemoveNode`). Then the leader changes the membership, which may
//! still need the removed node's vote. Every leader completes the removals in the log
//! ([`super::changes::reconcile`]), so a failover leaves none half done. Afterwards the others close the node's
//! links with the reason, and it exits.

use std::sync::Arc;
use std::time::Duration;

use node_base::limits::MEMBERSHIP_CHECK_INTERVAL;
use node_storage::tables::roster::Roster;
use tokio::sync::{Mutex, watch};
use wire::replication::command::{Command, Outcome, Refusal};
use wire::replication::entry::Member;
use wire::replication::rpc::{PeerReply, PeerRequest};

use super::ca_rotation::holds_key;
use crate::cluster::identity::DataDir;
use crate::files::Files;
use crate::raft::election::leader::Leadership;
use crate::raft::io::propose::Proposer;
use crate::raft::io::read::{Freshness, Reads};

/// Time that an operator waits for the removal of a member, which takes an election and two changes of the members.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether a removal may put files at risk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Removal {
    /// It is refused while the member has a file that no majority of the remaining voters has.
    Safe,
    /// It does not wait for files, because the member is lost or stolen.
    Now,
}

/// Result of a removal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemovedMember {
    /// The removed member.
    pub member: Member,
    /// Number of voters that are left.
    pub voters: u32,
}

/// Removes members when an operator asks for it.
#[derive(Debug, Clone)]
pub(in crate::raft) struct Remover {
    pub(in crate::raft) leadership: Leadership,
    pub(in crate::raft) proposer: Proposer,
    pub(in crate::raft) reads: Reads,
    pub(in crate::raft) data: Arc<DataDir>,
    pub(in crate::raft) files: Arc<Files>,
    pub(in crate::raft) roster: watch::Receiver<Roster>,
    /// Held from the check of a removal until it is applied, so that the next check knows of it.
    pub(in crate::raft) in_progress: Arc<Mutex<()>>,
}

impl Remover {
    /// Removes a member, on any node. `who` is its name, or its id in hexadecimal. `by` is the name of the server that
    /// the operator asked.
    pub(in crate::raft) async fn remove(&self, who: &str, by: &str, how: Removal) -> Result<RemovedMember, String> {
        let deadline = self.leadership.clock().now() + REMOVAL_TIMEOUT;
        // In an old list of members the name could belong to a node that was replaced.
        if self.reads.barrier().await == Freshness::Stale {
            return Err(format!("cannot change the membership now: {}", self.leadership.waiting_for()));
        }
        let member = self.find(who)?;
        loop {
            let attempt = tokio::select! {
                attempt = tokio::time::timeout_at(deadline, self.attempt(member.id, by, how)) => attempt,
                // A node that removes itself learns of its success when it is locked out.
                _ = self.removed(), if member.id == self.leadership.node() => {
                    return Ok(RemovedMember { voters: self.voters_without(member.id), member });
                }
            };
            match attempt {
                Ok(Some(Ok(voters))) => return Ok(RemovedMember { member, voters }),
                Ok(Some(Err(reason))) => return Err(reason),
                Ok(None) if self.leadership.clock().now() < deadline => {
                    self.leadership.changed_within(MEMBERSHIP_CHECK_INTERVAL).await;
                }
                Ok(None) | Err(_) => {
                    return Err(format!(
                        "{} is not removed yet; try again in a moment: {}",
                        member.name,
                        self.leadership.missing()
                    ));
                }
            }
        }
    }

    pub(in crate::raft) fn find(&self, who: &str) -> Result<Member, String> {
        let members = self.leadership.members();
        let called = |member: &Member| member.name == who || format!("{:016x}", member.id) == who;
        let found: Vec<&Member> = members.iter().map(|(member, _)| member).filter(|member| called(member)).collect();
        match found[..] {
            [one] => Ok(one.clone()),
            [] => {
                let roster = self.roster.borrow();
                if let Some((id, gone)) = roster.removed.iter().find(|(_, gone)| gone.name == who) {
                    return Err(format!("{who} (id {id:016x}) was removed already, on {}", gone.by));
                }
                let names: Vec<String> =
                    members.iter().map(|(member, _)| format!("{} ({})", member.name, member.address)).collect();
                Err(format!("no server is called {who:?}; there are {}", names.join(", ")))
            }
            _ => {
                let reached = |id| match self.leadership.reaches(id) {
                    true => "reached",
                    false => "not reached",
                };
                let ids: Vec<String> = found
                    .iter()
                    .map(|member| format!("{:016x} ({}, {})", member.id, member.address, reached(member.id)))
                    .collect();
                Err(format!("{} servers are called {who}; use an id: {}", ids.len(), ids.join(", ")))
            }
        }
    }

    /// Asks the leader once. `None` if there is no leader; a refusal is final.
    async fn attempt(&self, node: u64, by: &str, how: Removal) -> Option<Result<u32, String>> {
        let leader = self.leadership.leader()?;
        if leader == self.leadership.node() {
            return self.remove_as_leader(node, by, how).await;
        }
        let request = PeerRequest::Remove { node, by, now: how == Removal::Now };
        match self.leadership.ask(leader, &request, REMOVAL_TIMEOUT).await? {
            PeerReply::Removed { voters } => Some(Ok(voters)),
            PeerReply::Failed { reason } => Some(Err(reason)),
            _ => None,
        }
    }

    /// On the leader, removes a member and returns the number of voters left. `None` if this node does not lead any
    /// more, or the removal takes too long.
    pub(in crate::raft) async fn remove_as_leader(
        &self,
        node: u64,
        by: &str,
        how: Removal,
    ) -> Option<Result<u32, String>> {
        let in_progress = self.in_progress.lock().await;
        // A new leader may not have applied the removals of the one before.
        if self.reads.barrier().await == Freshness::Stale || !self.leadership.has_leader_role() {
            return None;
        }
        let written = self.roster.borrow().removed.contains_key(&node);
        if !written {
            let members = self.leadership.members();
            let Some((member, voter)) = members.iter().find(|(member, _)| member.id == node) else {
                return Some(Err("not a member of this cluster".into()));
            };
            if *voter && let Err(objection) = self.could_go_on_without(member, &members).await {
                return Some(Err(objection));
            }
            if how == Removal::Safe
                && let Some(objection) = self.files.census(Some(node)).await?.objection(&member.name)
            {
                return Some(Err(format!(
                    "nothing was changed: {objection}. Add --wait, or --now if it is lost or stolen"
                )));
            }
            match self.proposer.propose(&Command::RemoveNode { node, name: &member.name, by }).await {
                Ok(Outcome::Done) => {}
                // This node was deposed meanwhile, and the new leader takes no forwarded removal. It is asked next.
                Ok(Outcome::Refused(Refusal::Malformed)) => return None,
                Ok(other) => return Some(Err(format!("unexpected outcome {other:?}"))),
                Err(error) => return Some(Err(error.to_string())),
            }
        }
        drop(in_progress);
        let mut roster = self.roster.clone();
        tokio::select! {
            biased;
            gone = roster.wait_for(|roster| roster.completed_removal(node).is_some()) => gone.ok()?,
            () = self.leadership.not_any_more(self.leadership.node()) => return None,
            // The operator's request has ended by then. The removal goes on.
            () = tokio::time::sleep(REMOVAL_TIMEOUT) => return None,
        };
        Some(Ok(self.voters_without(node)))
    }

    fn voters_without(&self, node: u64) -> u32 {
        let members = self.leadership.members();
        let voters = members.iter().filter(|(member, voter)| *voter && member.id != node).count();
        u32::try_from(voters).unwrap_or(u32::MAX)
    }

    /// Returns once this replica has applied that `node` is locked out. The text is the name of the server on which an
    /// operator asked for it.
    pub(in crate::raft) async fn revoked(&self, node: u64) -> String {
        let mut roster = self.roster.clone();
        let by = match roster.wait_for(|roster| roster.completed_removal(node).is_some()).await {
            Ok(roster) => roster.completed_removal(node).map(|removed| removed.by.clone()),
            Err(_) => None,
        };
        match by {
            Some(by) => by,
            // The apply thread has ended, and the process is about to.
            None => std::future::pending().await,
        }
    }

    /// Returns once this node is locked out, as [`Remover::revoked`]. It usually learns so from the other nodes.
    pub(in crate::raft) async fn removed(&self) -> String {
        tokio::select! {
            by = self.revoked(self.leadership.node()) => by,
            by = self.refused_without_majority() => by,
        }
    }

    /// Returns once a member refuses this node as removed while it reaches no majority.
    ///
    /// After a real removal every member closes its link, and repeats the refusal at each redial. A single member that
    /// contradicts a live majority is not obeyed.
    async fn refused_without_majority(&self) -> String {
        let mut refusals = self.leadership.peers().removals();
        loop {
            let by = refusals.borrow_and_update().clone();
            if let Some(by) = by.filter(|_| !self.leadership.reaches_majority()) {
                return by;
            }
            if refusals.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// Checks that the other voters can decide without this one, and that one of them can sign joining nodes.
    async fn could_go_on_without(&self, leaving: &Member, members: &[(Member, bool)]) -> Result<(), String> {
        let name = &leaving.name;
        let staying: Vec<&Member> = members
            .iter()
            .filter(|(member, voter)| *voter && member.id != leaving.id)
            .filter(|(member, _)| !self.roster.borrow().removed.contains_key(&member.id))
            .map(|(member, _)| member)
            .collect();
        let away: Vec<String> = staying
            .iter()
            .filter(|member| !self.leadership.reaches(member.id))
            .map(|member| format!("{} ({})", member.name, member.address))
            .collect();
        let all = staying.len();
        let here = staying.len() - away.len();
        if all == 0 {
            return Err(format!(
                "{name} is the only voter: to delete the cluster, stop it and delete its data directory"
            ));
        }
        if here < all / 2 + 1 {
            return Err(format!(
                "without {name} the cluster would have no majority: {here} of the {all} other servers can be reached, \
                 {} are needed; start or remove first: {}",
                all / 2 + 1,
                away.join(", ")
            ));
        }
        for member in &staying {
            let pin = self.leadership.rollback_guard().keys().pin();
            if holds_key(&self.leadership, &self.data, member.id, pin).await {
                return Ok(());
            }
        }
        Err(format!("no other server has received the CA key from {name} yet; try again in a moment"))
    }
}
