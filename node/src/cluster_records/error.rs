//! Errors of reading and writing cluster records. Their texts are written for operators.

use node_base::program::NODE;
use node_consensus::raft::io::propose::ProposeError;
use wire::limits::CLUSTER_RECORD_BYTES_MAX;

use super::layout::LayoutError;
use super::record::RecordId;

/// A cluster record exists, but this node cannot make sense of its bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "the cluster record {id} cannot be read: {defect}. If other voters with this release have no such warning in \
     `{NODE} status`, replace this server. Otherwise delete the record with `{NODE} records discard {id}`"
)]
pub struct UnreadableRecord {
    /// The record that cannot be read.
    pub id: RecordId,
    /// The revision of the record that has the defect.
    pub revision: u64,
    /// What is wrong with the stored bytes.
    pub defect: Defect,
}

/// What is wrong with the stored bytes of a cluster record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Defect {
    /// The outer structure, which holds the public part and the secret, does not decode.
    #[error("it {0}")]
    Envelope(LayoutError),
    /// The unencrypted part does not decode as the record's type.
    #[error("its public part {0}")]
    PublicPart(LayoutError),
    /// The secret was decrypted, but does not decode as the type of the record's secret.
    #[error("its secret {0}")]
    Secret(LayoutError),
    /// The record's type has a secret, but the stored record has none.
    #[error("its secret is missing")]
    SecretMissing,
    /// This node has the key with which the secret claims to be encrypted, but the ciphertext fails authentication.
    #[error("its secret is damaged")]
    SecretDamaged,
}

/// Why an operation on the cluster records has failed. Only after [`RecordError::Propose`] may a record have changed.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// The operation depends on a record that cannot be read, or would overwrite it.
    #[error("nothing was changed: {0}")]
    Unreadable(#[from] UnreadableRecord),
    /// No majority has confirmed in time that this node's state is current.
    #[error("nothing was changed: {missing}")]
    NoMajority {
        /// A description of the servers that are missing.
        missing: String,
    },
    /// This node lacks the private key of the cluster CA, which only voters receive.
    #[error("nothing was changed: run this command on a voter")]
    NoSealingKey,
    /// The change would replace a secret that this node cannot decrypt yet; see [`super::Stored::awaits_key`].
    #[error("nothing was changed: this server cannot decrypt the present keys. Run this command on another voter")]
    AwaitsKey,
    /// The record no longer has the revision that the write was meant to replace.
    #[error("nothing was changed: another server was changing the same setting. Try again")]
    Conflict,
    /// The encoded record exceeds [`CLUSTER_RECORD_BYTES_MAX`].
    #[error("nothing was changed: this needs more than {CLUSTER_RECORD_BYTES_MAX} bytes")]
    TooLarge,
    /// An operator has asked to discard a record that this node can read, or that does not exist.
    #[error("nothing was changed: this server has no problem reading the cluster record {0}")]
    NotUnreadable(RecordId),
    /// Some secrets have not been re-encrypted for the new cluster CA yet.
    #[error("the cluster's other keys still depend on the old CA. Try again")]
    NotResealed,
    /// Raft has not accepted the write, or its outcome is unknown.
    #[error(transparent)]
    Propose(#[from] ProposeError),
}
