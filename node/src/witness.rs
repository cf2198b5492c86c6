//! Steps of consensus, shown to the simulator at the moment at which they happen.
//!
//! A server that serves people has no witness, and pays one load and one branch for each step.

use std::sync::OnceLock;

use wire::replication::entry::LogId;
use wire::replication::rpc::Vote;

/// A step that a promise of the cluster depends on.
#[derive(Debug, Clone, Copy)]
pub enum Step<'a> {
    /// This process begins to take part, as the node with this id.
    Began(u64),
    /// This encoded entry is written to the log. It is not flushed yet.
    Logged(&'a [u8]),
    /// This encoded vote is written to the log. It is not flushed yet.
    VoteLogged(&'a [u8]),
    /// The newest entries are dropped from the log.
    Truncated,
    /// The oldest entries are dropped from the log.
    Purged,
    /// This vote leaves the node, as a candidate's request or as a voter's consent.
    Voted(Vote),
    /// This node sends an append under this vote.
    Led(Vote),
    /// This entry is applied, and the state has this hash afterwards.
    Applied(LogId, [u8; 32]),
    /// Another node has begun to send a snapshot to this one.
    SnapshotSent,
    /// A snapshot has arrived, and is about to be installed.
    SnapshotReceived,
    /// A snapshot up to this entry has replaced the state, which has this hash now.
    Installed(Option<LogId>, [u8; 32]),
}

static WITNESS: OnceLock<fn(Step<'_>)> = OnceLock::new();

/// Calls `witness` for every later step of every node in this process, on the thread that takes the step.
///
/// # Panics
/// If the process has a witness already.
pub fn appoint(witness: fn(Step<'_>)) {
    WITNESS.set(witness).expect("a process has one witness");
}

pub(crate) fn show(step: Step<'_>) {
    if let Some(witness) = WITNESS.get() {
        witness(step);
    }
}
