//! Trace hooks: report Raft steps and edge cases to the simulator as they happen.
//!
//! In production no hook is installed, and each step costs one load and one branch.

use std::sync::OnceLock;

use serde::{Deserialize, Serialize};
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
    /// This node answers the requests of a member that has this cluster version.
    Linked(u16),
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
    /// This node pushes an alarm that is ringing.
    AlarmPushed {
        /// Id of the receiving device.
        device: u64,
        /// Id of its user.
        user: u64,
        /// Id of the room.
        room: u64,
        /// Number of the alarm's message.
        number: u64,
    },
    /// This node handles an edge case.
    Reached(EdgeCase),
}

/// A rare situation in which a node once had a bug, and which cannot be observed from outside the node.
///
/// The plans in `tests/sim/regressions` name these cases, and fail if they no longer reach them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum EdgeCase {
    /// A node that is a learner according to its own log grants a pre-vote.
    LearnerGrantsPreVote,
    /// A node that was started from a copy of its disk learns of a vote for itself that the copy lacks.
    OwnElectionForgotten,
    /// A leader has a learner to promote, but no majority has acknowledged its leadership recently enough.
    PromotionWaitsForQuorum,
    /// A leader's heartbeat has been unanswered for longer than the election timeout.
    HeartbeatOutlastsElectionTimeout,
    /// An append from a deposed leader arrives late, and contradicts what its successor has committed.
    LateAppendContradictsCommit,
    /// A node retries as many writes as it may have in flight, while further writes are queued.
    FullPipelineRetried,
    /// A node refuses the link of a member that runs another release.
    OtherReleaseRefused,
    /// A node ends a client's session, because the majority of the voters runs another release.
    ClientSentToOtherRelease,
    /// A new snapshot cancels the transfer of an earlier one.
    SnapshotDisplaced,
    /// The stream of a snapshot fails before the last byte.
    SnapshotTruncated,
    /// The QUIC handshake of a joining node runs into the dial timeout.
    JoinHandshakeTimesOut,
    /// A joining node stops waiting for QUIC to drain the closed connection.
    JoinDrainTimesOut,
    /// The leader changes while a node waits for its answer to a forwarded join request.
    LeaderChangesDuringForwardedJoin,
    /// A node retries its join, and the leader cannot tell yet whether the member that it replaces is still running.
    JoinRetriedBesideUncertainMember,
    /// A rejoining node has missed its admission, and asks again after its old identity was removed.
    RejoinRepeated,
    /// A node closes a silent peer link that QUIC's idle timeout has left open.
    SilentLinkClosed,
    /// A stopping node stops waiting for QUIC to drain its peer links.
    ShutdownDrainTimesOut,
    /// A write that the node would refuse for lack of space has the sequence number of a successful write.
    UsedSeqWithoutSpace,
    /// A sync request arrives while the session reads changes in order to push them.
    SyncOvertakesPushRead,
}

static HOOK: OnceLock<fn(Step<'_>)> = OnceLock::new();

/// Calls `hook` for every later step of every node in this process, on the thread that takes the step.
///
/// # Panics
/// If a hook is already installed.
pub fn set_hook(hook: fn(Step<'_>)) {
    HOOK.set(hook).expect("a process has one trace hook");
}

/// Whether a hook is installed, which is the case only in the simulator.
pub fn is_hooked() -> bool {
    HOOK.get().is_some()
}

/// Reports a step to the hook, if there is one.
pub fn emit(step: Step<'_>) {
    if let Some(hook) = HOOK.get() {
        hook(step);
    }
}

/// Reports an edge case to the hook, if there is one.
pub fn reached(case: EdgeCase) {
    emit(Step::Reached(case));
}
