//! In-memory Raft log entries. They are cheap to clone, because each is written to disk, sent to every follower, and
//! applied.

use std::sync::Arc;

use wire::DecodeError;
use wire::replication::entry::{Entry, LogId, Membership, Payload};
use wire::replication::{decode, encode};

/// The last applied log id, and the membership with its log id.
pub type Position = (Option<LogId>, (Option<LogId>, Membership));

/// A log entry that owns its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEntry {
    /// Id of the entry, with its index.
    pub log_id: LogId,
    /// Content of the entry.
    pub payload: LogPayload,
}

/// Owned counterpart of [`Payload`].
#[derive(Clone, PartialEq, Eq)]
pub enum LogPayload {
    /// An entry without content, as a new leader appends it.
    Blank,
    /// An encoded [`wire::replication::command::Batch`].
    Batch(Arc<[u8]>),
    /// The members of the cluster from this entry on.
    Membership(Membership),
}

/// Leaves out the bytes of a batch, which hold message texts and password hashes.
impl std::fmt::Debug for LogPayload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Blank => f.write_str("Blank"),
            Self::Batch(bytes) => write!(f, "Batch({} bytes)", bytes.len()),
            Self::Membership(membership) => f.debug_tuple("Membership").field(membership).finish(),
        }
    }
}

impl LogEntry {
    /// Borrows the entry in the form in which it is stored and sent.
    pub fn as_wire(&self) -> Entry<'_> {
        Entry {
            log_id: self.log_id,
            payload: match &self.payload {
                LogPayload::Blank => Payload::Blank,
                LogPayload::Batch(bytes) => Payload::Batch(bytes),
                LogPayload::Membership(membership) => Payload::Membership(membership.clone()),
            },
        }
    }

    /// Copies a received entry.
    pub fn from_wire(entry: Entry<'_>) -> Self {
        LogEntry {
            log_id: entry.log_id,
            payload: match entry.payload {
                Payload::Blank => LogPayload::Blank,
                Payload::Batch(bytes) => LogPayload::Batch(bytes.into()),
                Payload::Membership(membership) => LogPayload::Membership(membership),
            },
        }
    }

    /// Approximate number of bytes that this entry adds to a frame or a record.
    pub fn weight(&self) -> usize {
        64 + match &self.payload {
            LogPayload::Blank => 0,
            LogPayload::Batch(bytes) => bytes.len(),
            LogPayload::Membership(membership) => membership.nodes.len() * 64,
        }
    }

    /// Encodes the record for `log.db`, without its checksum.
    pub fn to_record(&self) -> Vec<u8> {
        encode(&self.as_wire())
    }

    /// Decodes a record of `log.db`.
    ///
    /// # Errors
    /// [`DecodeError`] if the record is damaged or has an unknown version.
    pub fn from_record(record: &[u8]) -> Result<Self, DecodeError> {
        decode::<Entry<'_>>(record).map(Self::from_wire)
    }
}
