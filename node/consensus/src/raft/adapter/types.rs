//! openraft's type configuration, and conversions between its types and [`wire::replication`].
//!
//! openraft's types never reach a disk or a link. Functions that end in `_in` convert to openraft, those that end in
//! `_out` from it.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use node_storage::raft_log::entry::{LogEntry, LogPayload};
use openraft::EntryPayload;
use openraft::alias::{CommittedLeaderIdOf, EntryOf, LogIdOf, StoredMembershipOf, VoteOf};
use wire::replication::command::Outcome;
use wire::replication::entry::{LogId as WireLogId, Member, Membership as WireMembership};
use wire::replication::rpc::Vote as WireVote;

openraft::declare_raft_types!(
    /// openraft's type parameters for this node.
    pub TypeConfig: D = Proposal, R = Applied, Node = Peer
);

/// openraft's log id: leader id and index.
pub type LogId = LogIdOf<TypeConfig>;
/// openraft's log entry.
pub type Entry = EntryOf<TypeConfig>;
/// openraft's vote: term, node, and whether a quorum has granted it.
pub type Vote = VoteOf<TypeConfig>;
/// openraft's members, with the log id of the entry that named them.
pub type StoredMembership = StoredMembershipOf<TypeConfig>;

/// An encoded [`wire::replication::command::Batch`], shared by log, links and apply. It is empty in an entry that waits to
/// be applied; see [`super::log_storage`].
#[derive(Clone, PartialEq, Eq)]
pub struct Proposal(pub Arc<[u8]>);

// openraft logs proposals, and these hold message text.
impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Result of one applied entry: a list of outcomes for each run of its batch.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Applied(pub Vec<Vec<Outcome>>);

/// A member without its id, as openraft stores it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Peer {
    /// `HOST:PORT`, TCP for clients and UDP for nodes.
    pub address: String,
    /// Name of the node, chosen by its operator.
    pub name: String,
}

impl Peer {
    /// Drops the id of a member.
    pub fn from_member(member: &Member) -> Self {
        Peer { address: member.address.clone(), name: member.name.clone() }
    }

    /// Adds the id again.
    pub fn into_member(self, id: u64) -> Member {
        Member { id, address: self.address, name: self.name }
    }
}

/// Converts a log id to openraft's.
pub fn log_id_in(id: WireLogId) -> LogId {
    LogId::new(CommittedLeaderIdOf::<TypeConfig> { term: id.term, node_id: id.node }, id.index)
}

/// Converts a log id from openraft's.
pub fn log_id_out(id: &LogId) -> WireLogId {
    WireLogId { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
}

/// Converts a vote to openraft's.
pub fn vote_in(vote: WireVote) -> Vote {
    if vote.committed { Vote::new_committed(vote.term, vote.node) } else { Vote::new(vote.term, vote.node) }
}

/// Converts a vote from openraft's.
pub fn vote_out(vote: &Vote) -> WireVote {
    WireVote { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
}

/// Converts members to openraft's.
pub fn membership_in(membership: WireMembership) -> openraft::Membership<u64, Peer> {
    let mut nodes = BTreeMap::from_iter(membership.configs.iter().flatten().map(|&voter| (voter, Peer::default())));
    nodes.extend(membership.nodes.iter().map(|member| (member.id, Peer::from_member(member))));
    let configs = membership.configs.into_iter().map(|config| config.into_iter().collect()).collect();
    openraft::Membership::new(configs, nodes).expect("every voter has a node")
}

/// Converts members from openraft's.
pub fn membership_out(membership: &openraft::Membership<u64, Peer>) -> WireMembership {
    WireMembership {
        configs: membership.get_joint_config().iter().map(|config| config.iter().copied().collect()).collect(),
        nodes: membership.nodes().map(|(id, peer)| peer.clone().into_member(*id)).collect(),
    }
}

/// Converts stored members to openraft's, with the log id of the entry that named them.
pub fn stored_membership_in((log_id, membership): (Option<WireLogId>, WireMembership)) -> StoredMembership {
    StoredMembership::new(log_id.map(log_id_in), membership_in(membership))
}

/// Converts an entry from openraft's.
pub fn entry_out(entry: &Entry) -> LogEntry {
    LogEntry {
        log_id: log_id_out(&entry.log_id),
        payload: match &entry.payload {
            EntryPayload::Blank => LogPayload::Blank,
            EntryPayload::Normal(Proposal(bytes)) => LogPayload::Batch(bytes.clone()),
            EntryPayload::Membership(membership) => LogPayload::Membership(membership_out(membership)),
        },
    }
}

/// Converts an entry to openraft's.
pub fn entry_in(entry: LogEntry) -> Entry {
    Entry {
        log_id: log_id_in(entry.log_id),
        payload: match entry.payload {
            LogPayload::Blank => EntryPayload::Blank,
            LogPayload::Batch(bytes) => EntryPayload::Normal(Proposal(bytes)),
            LogPayload::Membership(membership) => EntryPayload::Membership(membership_in(membership)),
        },
    }
}
