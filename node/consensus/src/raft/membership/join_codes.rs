//! Issues join codes, on any member.

use std::sync::Arc;
use std::time::Duration;

use node_base::env::Entropy;
use wire::replication::command::{Command, Outcome};

use crate::raft::election::leader::Leadership;
use crate::raft::io::propose::Proposer;
use crate::raft::io::read::Reads;
use crate::raft::monitor::clocks::Clocks;
use crate::trust::chains::Chains;
use crate::trust::join_code::JoinCode;

/// Issuer of join codes.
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
    /// Commits a new code that is `valid` for this long, and returns its text.
    ///
    /// # Errors
    /// A sentence for the operator, usually that the cluster has no majority.
    pub async fn issue(&self, valid: Duration) -> Result<String, String> {
        let pin = self.chains.pin().ok_or("this server has no certificate")?;
        let code = JoinCode::generate(pin, self.entropy).map_err(|error| error.to_string())?;
        // The barrier waits for the end of an election.
        self.reads.barrier().await;
        let now = self.clocks.now().await;
        let now = now.ok_or_else(|| format!("cannot create a join code: {}", self.leadership.missing()))?;
        let expires_ms = now.latest_ms.saturating_add(valid.as_millis() as u64);
        match self.proposer.propose(&Command::AddJoinCode { hash: JoinCode::hash(&code.secret), expires_ms }).await {
            Ok(Outcome::Done) => Ok(code.to_string()),
            Ok(other) => Err(format!("unexpected outcome {other:?}")),
            Err(error) => Err(format!("cannot create a join code: {error}")),
        }
    }
}
