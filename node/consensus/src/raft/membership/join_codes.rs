//! Issues join codes. Any member can do so, not only the leader.

use std::sync::Arc;
use std::time::Duration;

use node_base::env::Entropy;
use wire::replication::command::{Command, Outcome};

use crate::raft::election::leader::Leadership;
use crate::raft::io::propose::{ProposeError, Proposer};
use crate::raft::io::read::Reads;
use crate::raft::monitor::clocks::Clocks;
use crate::trust::chains::Chains;
use crate::trust::join_code::JoinCode;

/// Reasons why no join code was issued.
#[derive(Debug, thiserror::Error)]
pub enum IssueError {
    /// Consensus has not started yet.
    #[error("the server is starting")]
    Starting,
    /// This node has no CA certificate, whose pin a code must contain.
    #[error("this server has no certificate")]
    NoCertificate,
    /// The system's random source failed.
    #[error(transparent)]
    Random(#[from] getrandom::Error),
    /// No majority has reported its clock, so the time at which the code expires cannot be set.
    #[error("cannot create a join code: {missing}")]
    NoMajority {
        /// Which servers or links are missing, for the operator.
        missing: String,
    },
    /// The log entry with the code was not committed.
    #[error("cannot create a join code: {0}")]
    Propose(#[from] ProposeError),
    /// The state machine did not store the code, which is a bug.
    #[error("unexpected outcome {0:?}")]
    Unexpected(Outcome),
}

/// Issues the single-use codes with which new servers join the cluster.
#[derive(Clone)]
pub struct JoinCodes {
    pub(in crate::raft) chains: Arc<Chains>,
    pub(in crate::raft) entropy: Entropy,
    pub(in crate::raft) reads: Reads,
    pub(in crate::raft) clocks: Clocks,
    pub(in crate::raft) leadership: Leadership,
    pub(in crate::raft) proposer: Proposer,
}

impl JoinCodes {
    /// Generates a join code that expires after `valid`, commits its hash to the log, and returns the code as text.
    ///
    /// # Errors
    /// See [`IssueError`]. The usual reason is that the cluster has no majority.
    pub async fn issue(&self, valid: Duration) -> Result<String, IssueError> {
        let pin = self.chains.pin().ok_or(IssueError::NoCertificate)?;
        let code = JoinCode::generate(pin, self.entropy)?;

        // Nothing is read here. The read barrier only waits until a running election has ended.
        self.reads.barrier().await;
        let Some(now) = self.clocks.now().await else {
            return Err(IssueError::NoMajority { missing: self.leadership.missing() });
        };

        let expires_ms = now.latest_ms.saturating_add(valid.as_millis() as u64);
        match self.proposer.propose(&Command::AddJoinCode { hash: JoinCode::hash(&code.secret), expires_ms }).await? {
            Outcome::Done => Ok(code.to_string()),
            other => Err(IssueError::Unexpected(other)),
        }
    }
}
