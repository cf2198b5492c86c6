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
use crate::raft::io::propose::{ProposeError, Proposer};
use crate::raft::io::read::{Freshness, Reads};

/// Time that an operator waits for the removal of a member, which takes an election and two changes of the members.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether a removal may put files at risk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Removal {
    /// The removal is refused while the member may have a file that is not on a majority of the remaining voters.
    Safe,
    /// The removal proceeds without checking the files. This is meant for a member that is lost or stolen.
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

/// Reasons why a name or id does not identify exactly one member.
#[derive(Debug, thiserror::Error)]
pub enum FindError {
    /// The name belongs to a member that was removed.
    #[error("{name} (id {id:016x}) was removed already, on {by}")]
    AlreadyRemoved {
        /// Name of the removed member.
        name: String,
        /// Id of the removed member.
        id: u64,
        /// Name of the server on which an operator asked for the removal.
        by: String,
    },
    /// No member has this name or id.
    #[error("no server is called {who:?}; there are {}", list(.members))]
    Unknown {
        /// The name or id that the operator gave.
        who: String,
        /// All members of the cluster.
        members: Vec<Member>,
    },
    /// Several members have this name.
    #[error("{} servers are called {name}; use an id: {}", .candidates.len(), .candidates.join(", "))]
    Ambiguous {
        /// The name that the operator gave.
        name: String,
        /// A description of each member with this name: its id, its address, and whether this node reaches it.
        candidates: Vec<String>,
    },
}

/// Reasons why a member was not removed.
#[derive(Debug, thiserror::Error)]
pub enum RemoveError {
    /// This node cannot confirm that its list of members is current.
    #[error("cannot change the membership now: {waiting_for}")]
    NoMajority {
        /// Which servers or links are missing, and what the operator can do.
        waiting_for: String,
    },
    /// The operator did not name exactly one member.
    #[error(transparent)]
    Find(#[from] FindError),
    /// The removal did not complete in time. It may still complete later.
    #[error("{name} is not removed yet; try again in a moment: {missing}")]
    TimedOut {
        /// Name of the member.
        name: String,
        /// Which servers or links are missing, for the operator.
        missing: String,
    },
    /// Another node is the leader, and it replied with an error.
    #[error("{reason}")]
    RefusedByLeader {
        /// The text in the leader's reply.
        reason: String,
    },
    /// The leader does not list the node as a member.
    #[error("not a member of this cluster")]
    NotAMember,
    /// The cluster would have no voter left.
    #[error("{name} is the only voter: to delete the cluster, stop it and delete its data directory")]
    OnlyVoter {
        /// Name of the member.
        name: String,
    },
    /// Too few of the remaining voters are reachable to form a majority.
    #[error(
        "without {name} the cluster would have no majority: {} of the {voters} other servers can be reached, {} are \
         needed; start or remove first: {}",
        .voters - .unreachable.len(), .voters / 2 + 1, list(.unreachable)
    )]
    WouldLoseMajority {
        /// Name of the member.
        name: String,
        /// Number of the voters that would remain.
        voters: usize,
        /// The remaining voters that the leader does not reach.
        unreachable: Vec<Member>,
    },
    /// No remaining voter has the CA key, which is needed to admit new servers.
    #[error("no other server has received the CA key from {name} yet; try again in a moment")]
    WouldLoseCaKey {
        /// Name of the member.
        name: String,
    },
    /// The member may have attached files that no majority of the remaining voters has.
    #[error("nothing was changed: {objection}. Add --wait, or --now if it is lost or stolen")]
    FilesAtRisk {
        /// The numbers of these files, from [`Census::objection`](crate::files::census::Census::objection).
        objection: String,
    },
    /// The log entry for the removal was not committed.
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// The state machine answered with an outcome that a removal should never have.
    #[error("unexpected outcome {0:?}")]
    Unexpected(Outcome),
}

/// Formats members as `NAME (ADDRESS)`, separated by commas.
fn list(members: &[Member]) -> String {
    let described: Vec<String> = members.iter().map(|member| format!("{} ({})", member.name, member.address)).collect();
    described.join(", ")
}

/// Result of one attempt to remove a member, unless the removal was refused.
pub(in crate::raft) enum Attempt {
    /// The member was removed, and this many voters are left.
    Removed { voters: u32 },
    /// No leader has completed the removal, so the caller should ask the current leader again.
    Retry,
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
    /// This lock is held from the safety checks of a removal until its entry is applied, so that the checks of the next
    /// removal take it into account.
    pub(in crate::raft) in_progress: Arc<Mutex<()>>,
}

impl Remover {
    /// Removes a member, on any node. `who` is its name, or its id in hexadecimal. `by` is the name of the server that
    /// the operator asked.
    pub(in crate::raft) async fn remove(
        &self,
        who: &str,
        by: &str,
        how: Removal,
    ) -> Result<RemovedMember, RemoveError> {
        let deadline = self.leadership.clock().now() + REMOVAL_TIMEOUT;
        // The list of members must be current. In a stale list, the name could belong to a node that was replaced
        // since.
        if self.reads.barrier().await == Freshness::Stale {
            return Err(RemoveError::NoMajority { waiting_for: self.leadership.waiting_for() });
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
                Ok(Ok(Attempt::Removed { voters })) => return Ok(RemovedMember { member, voters }),
                Ok(Err(error)) => return Err(error),
                Ok(Ok(Attempt::Retry)) if self.leadership.clock().now() < deadline => {
                    self.leadership.changed_within(MEMBERSHIP_CHECK_INTERVAL).await;
                }
                Ok(Ok(Attempt::Retry)) | Err(_) => {
                    return Err(RemoveError::TimedOut { name: member.name, missing: self.leadership.missing() });
                }
            }
        }
    }

    pub(in crate::raft) fn find(&self, who: &str) -> Result<Member, FindError> {
        let members = self.leadership.members();
        let called = |member: &Member| member.name == who || format!("{:016x}", member.id) == who;
        let found: Vec<&Member> = members.iter().map(|(member, _)| member).filter(|member| called(member)).collect();
        match found[..] {
            [one] => Ok(one.clone()),
            [] => {
                let roster = self.roster.borrow();
                if let Some((id, gone)) = roster.removed.iter().find(|(_, gone)| gone.name == who) {
                    return Err(FindError::AlreadyRemoved { name: who.to_owned(), id: *id, by: gone.by.clone() });
                }
                let members = members.iter().map(|(member, _)| member.clone()).collect();
                Err(FindError::Unknown { who: who.to_owned(), members })
            }
            _ => {
                let reached = |id| match self.leadership.reaches(id) {
                    true => "reached",
                    false => "not reached",
                };
                let candidates = found
                    .iter()
                    .map(|member| format!("{:016x} ({}, {})", member.id, member.address, reached(member.id)))
                    .collect();
                Err(FindError::Ambiguous { name: who.to_owned(), candidates })
            }
        }
    }

    /// Asks the current leader once to remove `node`. An error is final, and must not be retried.
    async fn attempt(&self, node: u64, by: &str, how: Removal) -> Result<Attempt, RemoveError> {
        let Some(leader) = self.leadership.leader() else { return Ok(Attempt::Retry) };
        if leader == self.leadership.node() {
            return self.remove_as_leader(node, by, how).await;
        }
        let request = PeerRequest::Remove { node, by, now: how == Removal::Now };
        match self.leadership.ask(leader, &request, REMOVAL_TIMEOUT).await {
            Some(PeerReply::Removed { voters }) => Ok(Attempt::Removed { voters }),
            Some(PeerReply::Failed { reason }) => Err(RemoveError::RefusedByLeader { reason }),
            _ => Ok(Attempt::Retry),
        }
    }

    /// Removes a member, on the leader. Returns [`Attempt::Retry`] if this node no longer leads, or if the removal
    /// takes too long.
    pub(in crate::raft) async fn remove_as_leader(
        &self,
        node: u64,
        by: &str,
        how: Removal,
    ) -> Result<Attempt, RemoveError> {
        let in_progress = self.in_progress.lock().await;
        // A new leader may not yet have applied the removals that its predecessor committed.
        if self.reads.barrier().await == Freshness::Stale || !self.leadership.has_leader_role() {
            return Ok(Attempt::Retry);
        }

        let is_in_log = self.roster.borrow().removed.contains_key(&node);
        if !is_in_log {
            let members = self.leadership.members();
            let (member, voter) =
                members.iter().find(|(member, _)| member.id == node).ok_or(RemoveError::NotAMember)?;
            if *voter {
                self.could_go_on_without(member, &members).await?;
            }
            if how == Removal::Safe {
                let Some(census) = self.files.census(Some(node)).await else { return Ok(Attempt::Retry) };
                if let Some(objection) = census.objection(&member.name) {
                    return Err(RemoveError::FilesAtRisk { objection });
                }
            }
            match self.proposer.propose(&Command::RemoveNode { node, name: &member.name, by }).await? {
                Outcome::Done => {}
                // This node lost leadership meanwhile and forwarded the entry, but a leader refuses forwarded removals.
                Outcome::Refused(Refusal::Malformed) => return Ok(Attempt::Retry),
                other => return Err(RemoveError::Unexpected(other)),
            }
        }
        drop(in_progress);

        let mut roster = self.roster.clone();
        let is_removed = tokio::select! {
            biased;
            gone = roster.wait_for(|roster| roster.completed_removal(node).is_some()) => gone.is_ok(),
            () = self.leadership.not_any_more(self.leadership.node()) => false,
            // The operator's request has timed out by now. The leader still completes the removal.
            () = tokio::time::sleep(REMOVAL_TIMEOUT) => false,
        };
        Ok(if is_removed { Attempt::Removed { voters: self.voters_without(node) } } else { Attempt::Retry })
    }

    fn voters_without(&self, node: u64) -> u32 {
        let members = self.leadership.members();
        let voters = members.iter().filter(|(member, voter)| *voter && member.id != node).count();
        u32::try_from(voters).unwrap_or(u32::MAX)
    }

    /// Waits until this replica has applied the completed removal of `node`. Returns the name of the server on which an
    /// operator requested the removal.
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

    /// Like [`Remover::revoked`], but waits for the removal of this node. A node usually learns of its own removal when
    /// the other nodes refuse its connections.
    pub(in crate::raft) async fn removed(&self) -> String {
        tokio::select! {
            by = self.revoked(self.leadership.node()) => by,
            by = self.refused_without_majority() => by,
        }
    }

    /// Waits until a member refuses this node as removed, at a time when this node cannot reach a majority.
    ///
    /// After a real removal, every member closes its link and repeats the refusal at each redial. A refusal is
    /// therefore ignored while this node is still connected to a majority.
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

    /// Checks that the remaining voters can form a majority without `leaving`, and that one of them has the CA key.
    async fn could_go_on_without(&self, leaving: &Member, members: &[(Member, bool)]) -> Result<(), RemoveError> {
        let name = leaving.name.clone();
        let staying: Vec<&Member> = members
            .iter()
            .filter(|(member, voter)| *voter && member.id != leaving.id)
            .filter(|(member, _)| !self.roster.borrow().removed.contains_key(&member.id))
            .map(|(member, _)| member)
            .collect();
        if staying.is_empty() {
            return Err(RemoveError::OnlyVoter { name });
        }

        let voters = staying.len();
        let unreachable: Vec<Member> =
            staying.iter().copied().filter(|member| !self.leadership.reaches(member.id)).cloned().collect();
        if voters - unreachable.len() < voters / 2 + 1 {
            return Err(RemoveError::WouldLoseMajority { name, voters, unreachable });
        }

        for member in &staying {
            let pin = self.leadership.rollback_guard().keys().pin();
            if holds_key(&self.leadership, &self.data, member.id, pin).await {
                return Ok(());
            }
        }
        Err(RemoveError::WouldLoseCaKey { name })
    }
}
