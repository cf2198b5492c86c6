//! Proposes the batches and reservations that `node import` sends.

use chat_state::features::{Import, ReserveForDirectory};
use chat_state::op::EncodedOp;
use data_encoding::BASE64;
use node_consensus::raft::io::propose::ProposeError;
use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;

use crate::service::backend::{Backend, Cluster};

/// Maximum size of one batch of an import, in bytes of its postcard encoding.
pub const BATCH_BYTES_MAX: usize = wire::limits::RUN_BYTES_MAX * 3 / 4;

/// The node's answer to one batch or reservation of `node import`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchAnswer {
    /// `None` if the batch was applied. Otherwise this text says why it was refused; nothing was changed, and sending the
    /// batch again would not help.
    pub refused: Option<String>,
}

impl<C: Cluster> Backend<C> {
    /// Proposes one batch of an import. `batch` is an [`Import`] op, encoded with postcard and then with base64.
    ///
    /// # Errors
    /// The proposal failed in a way that a retry may fix. The batch may nevertheless have been applied.
    pub(crate) async fn import(&self, batch: &str) -> Result<BatchAnswer, ProposeError> {
        let Some(op) = decode_batch(batch) else {
            return Ok(BatchAnswer { refused: Some("the batch is malformed or too large".to_owned()) });
        };

        let refused = match self.propose(&op.command(Auth::Operator)).await {
            Ok(Outcome::Refused(Refusal::NameTaken)) => {
                Some("one of the user names was taken during the import".to_owned())
            }
            Ok(Outcome::Refused(refusal)) => Some(format!("the cluster refused a batch ({refusal:?})")),
            Ok(_) => None,
            Err(error @ ProposeError::DiskFull) => Some(error.to_string()),
            Err(error) => return Err(error),
        };
        Ok(BatchAnswer { refused })
    }

    /// Reserves the imported account `user` for the person whom the LDAP directory knows by `key`.
    ///
    /// # Errors
    /// The proposal failed in a way that a retry may fix. The account may nevertheless have been reserved.
    pub(crate) async fn reserve_for_directory(&self, user: u64, key: &str) -> Result<BatchAnswer, ProposeError> {
        let op = EncodedOp::new(&ReserveForDirectory { user, key });
        let refused = match self.propose(&op.command(Auth::Operator)).await? {
            Outcome::Refused(refusal) => Some(format!("the cluster refused a reservation ({refusal:?})")),
            _ => None,
        };
        Ok(BatchAnswer { refused })
    }
}

/// Converts a batch in base64 into an op. Returns `None` if the batch is malformed or larger than [`BATCH_BYTES_MAX`].
fn decode_batch(batch: &str) -> Option<EncodedOp> {
    let bytes = BASE64.decode(batch.as_bytes()).ok()?;
    if bytes.len() > BATCH_BYTES_MAX {
        return None;
    }
    let op: Import<'_> = postcard::from_bytes(&bytes).ok()?;
    Some(EncodedOp::new(&op))
}
