//! Records which rare states a run has reached.
//!
//! A regression plan passes if no invariant is violated. It would also pass if a code change had shifted its timing so
//! far that it misses the situation in which its bug occurred. So each plan lists that situation in `reaches`, and
//! `--regression` fails if no seed gets there.

use std::fmt;

use node_base::trace_hooks::EdgeCase;
use serde::{Deserialize, Serialize};

/// A state that a plan can be required to reach. In a plan file it is the name of the inner variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged, expecting = "the name of a variant of `EdgeCase` or of `Observed`")]
pub(crate) enum State {
    /// A node has reported this state through its trace hook.
    Reported(EdgeCase),
    Observed(Observed),
}

/// States that the simulator recognizes by itself, from its faults, the nodes' logs and what clients receive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Observed {
    /// The leader loses power while a majority has fsynced an entry that the leader has not.
    LeaderLosesPowerBehindMajority,
    /// A server loses power after it has welcomed a device, and before the device is logged in.
    PowerLossDuringLogin,
    /// A node is killed after it has logged a change of the voters that no node has applied yet.
    KillDuringVoterChange,
    /// A node has restarted while datagrams of its previous process are still in flight.
    RestartOvertakesDatagrams,
    /// An operator asks to remove the node that leads.
    LeaderRemoved,
    /// A joining node is refused because it has been removed.
    RemovedWhileJoining,
    /// A node that stops because it was removed has also received SIGTERM.
    SignalDuringRemoval,
    /// A running node installs a snapshot that covers entries which the node has logged but not applied.
    SnapshotOvertakesUnappliedEntries,
    /// The leader waits longer than the election timeout for an fsync of its log.
    LeaderFsyncOutlastsElectionTimeout,
    /// After the leader has crashed, a node whose vote took half an election timeout or more to fsync is elected.
    FailoverWithSlowVote,
    /// The log of a server with a nearly full disk stops growing, while the other servers accept messages.
    LowDiskPaused,
    /// A live majority and a recovered node have both noticed that their histories have forked.
    ForkBesideMajority,
    /// A device retries a message that was refused for a full disk, and is refused without the original reason.
    DiskFullRefusalRepeated,
    /// A device with a rolled-back profile is told that it has used a sequence number for another write.
    SeqTaken,
    /// A stale node that lacks an acknowledged message answers `next`.
    NextAtLaggingNode,
    /// A device moves a reply from its outbox into a room that its user has left.
    ReplyKeptInLeftRoom,
    /// All clocks have jumped past the retention period of messages and devices, and the nodes' scans have deleted none.
    JumpPausesExpiry,
    /// Messages and devices expire after an operator has confirmed such a jump.
    ConfirmationResumesExpiry,
    /// A device queues a rate-limited write again, because the write of an alarm has overtaken it.
    UrgentWriteOvertakes,
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            State::Reported(case) => write!(f, "{case:?}"),
            State::Observed(observed) => write!(f, "{observed:?}"),
        }
    }
}

impl From<EdgeCase> for State {
    fn from(case: EdgeCase) -> State {
        State::Reported(case)
    }
}

impl From<Observed> for State {
    fn from(observed: Observed) -> State {
        State::Observed(observed)
    }
}
