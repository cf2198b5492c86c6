//! Log entries, as nodes store and send them.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// Position of an entry in the log, with the leader that proposed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogId {
    /// Term of the proposing leader.
    pub term: u64,
    /// Node id of the proposing leader. One term may see two leaders, of which the later one is valid.
    pub node: u64,
    /// Index in the log, from 0.
    pub index: u64,
}

/// One entry of the replicated log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry<'a> {
    /// Position and leader of the entry.
    pub log_id: LogId,
    /// Content of the entry.
    #[serde(borrow)]
    pub payload: Payload<'a>,
}

/// Content of a log entry.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Payload<'a> {
    /// No content. A new leader commits such an entry first.
    Blank,
    /// An encoded [`super::command::Batch`]. It stays in bytes, so that storing and sending never decode it.
    Batch(#[serde(borrow, serialize_with = "super::serialize_as_bytes")] &'a [u8]),
    /// A change of the cluster's members.
    Membership(Membership),
}

// The bytes of a batch hold password hashes and the texts of messages, so `Debug` leaves them out.
super::debug_only! {
    Payload<'a> {
        Blank,
        Batch,
        Membership(value),
    }
}

/// Cluster membership: the nodes, their addresses, and which of them are voters.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// One set of voters, or two during a change (joint consensus), when a majority of each set must agree.
    pub configs: Vec<Vec<u64>>,
    /// All members, voters and learners, sorted by id.
    pub nodes: Vec<Member>,
}

/// One member of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Member {
    /// Id of the node. It is chosen at random when the data directory is created, and never reused.
    pub id: u64,
    /// Address for clients (TCP) and peers (UDP), `HOST:PORT`.
    pub address: String,
    /// Name that the operator gave the node.
    pub name: String,
}
