//! Proposes the batches that `node import` sends.

use chat_state::features::Import;
use chat_state::op::EncodedOp;
use data_encoding::BASE64;
use node_consensus::raft::io::propose::ProposeError;
use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;

use crate::service::backend::{Backend, Cluster};

/// Largest encoded batch in bytes.
pub const BATCH_BYTES_MAX: usize = wire::limits::RUN_BYTES_MAX * 3 / 4;

/// Answer to a batch of an import.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchAnswer {
    /// Why nothing was changed, if a retry would not help.
    pub refused: Option<String>,
}

impl<C: Cluster> Backend<C> {
    /// Proposes an [`Import`], given in postcard and then base64.
    ///
    /// # Errors
    /// A message for the operator, if the batch may be retried. It may have been applied.
    pub(crate) async fn import(&self, batch: &str) -> Result<BatchAnswer, String> {
        let bytes = BASE64.decode(batch.as_bytes()).ok().filter(|bytes| bytes.len() <= BATCH_BYTES_MAX);
        let Some(op) = bytes.as_deref().and_then(|bytes| postcard::from_bytes::<Import<'_>>(bytes).ok()) else {
            return Ok(BatchAnswer { refused: Some("the batch is malformed or too large".to_owned()) });
        };
        let refused = match self.propose(&EncodedOp::new(&op).command(Auth::Operator)).await {
            Ok(Outcome::Refused(Refusal::NameTaken)) => {
                Some("one of the user names was taken during the import".to_owned())
            }
            Ok(Outcome::Refused(refusal)) => Some(format!("the cluster refused a batch ({refusal:?})")),
            Ok(_) => None,
            Err(error @ (ProposeError::DiskFull | ProposeError::NotYet)) => Some(error.to_string()),
            Err(error) => return Err(error.to_string()),
        };
        Ok(BatchAnswer { refused })
    }
}
