//! End-to-end health check: commits a no-op and waits until every member has applied it.
//!
//! A member whose disk hangs still answers heartbeats and clients, so only a write reveals it. Members already report
//! their applied index for the divergence check ([`super::divergence`]).

use std::time::Duration;

use wire::replication::command::Command;

use crate::raft::Consensus;

/// Time in which every member must have applied the write. It allows for fsyncs of a second, and for the interval of
/// the members' reports.
pub const WRITE_CHECK_TIMEOUT: Duration = Duration::from_secs(8);

/// Interval at which the members' reports are read.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// This node did not apply the test write within [`WRITE_CHECK_TIMEOUT`].
#[derive(Debug, thiserror::Error)]
#[error(
    "a test write did not complete within {} s. Check the disks and the links of all servers",
    WRITE_CHECK_TIMEOUT.as_secs()
)]
pub struct WriteCheckError;

impl Consensus {
    /// Commits a no-op, and returns the ids of the connected members that have not applied it within
    /// [`WRITE_CHECK_TIMEOUT`].
    ///
    /// # Errors
    /// [`WriteCheckError`] if this node has not applied the write in that time.
    pub async fn check_write(&self) -> Result<Vec<u64>, WriteCheckError> {
        let deadline = self.leadership.clock().now() + WRITE_CHECK_TIMEOUT;
        let write = async {
            self.proposer.propose(&Command::Void).await.ok()?;
            let is_applied = self.is_current().await;
            self.hashes.recent().last().map(|&(index, _)| index).filter(|_| is_applied)
        };
        let Ok(Some(index)) = tokio::time::timeout_at(deadline, write).await else {
            return Err(WriteCheckError);
        };
        let mut behind: Vec<u64> = self.leadership.members().iter().map(|(member, _)| member.id).collect();
        behind.retain(|&id| id != self.leadership.node() && self.leadership.reaches(id));
        loop {
            behind.retain(|&id| self.received_hashes.applied_by(id) < Some(index));
            if behind.is_empty() || self.leadership.clock().now() >= deadline {
                return Ok(behind);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
