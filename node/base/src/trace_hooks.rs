//! Trace hooks: report Raft steps to the simulator as they happen.
//!
//! In production no hook is installed, and each step costs one load and one branch.

use std::sync::OnceLock;

use wire::replication::entry::LogId;
use wire::replication::rpc::Vote;

/// A step that a cluster invariant depends on.
#[derive(Debug, Clone, Copy)]
pub enum Step<'a> {
    /// This process has stored the identity of a new cluster.
    Bootstrapped,
    /// This process begins to take part, as the node with this id.
    Began(u64),
    /// This encoded entry is written to the log, but not yet fsynced.
    Logged(&'a [u8]),
    /// This encoded vote is written to the log, but not yet fsynced.
    VoteLogged(&'a [u8]),
    /// The newest entries are dropped from the log.
    Truncated,
    /// The oldest entries are dropped from the log.
    Purged,
    /// This node sends a vote request, or grants a vote.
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
    /// This node reports that it has a durable copy of the file with this id.
    FileHeld(u64),
    /// This node is about to delete its copies of the file with this id.
    FileRemoved(u64),
    /// This node begins the read barrier for its next pushes.
    PushBarrier,
    /// This node pushes a message.
    Pushed {
        /// Id of the receiving device.
        device: u64,
        /// Id of its user.
        user: u64,
        /// Id of the conversation, and number of the message.
        message: (u64, u64),
    },
}

static HOOK: OnceLock<fn(Step<'_>)> = OnceLock::new();

/// Calls `hook` for every later step of every node in this process, on the thread that takes the step.
///
/// # Panics
/// If a hook is already installed.
pub fn set_hook(hook: fn(Step<'_>)) {
    HOOK.set(hook).expect("a process has one trace hook");
}

/// Reports a step to the hook, if there is one.
pub fn emit(step: Step<'_>) {
    if let Some(hook) = HOOK.get() {
        hook(step);
    }
}
