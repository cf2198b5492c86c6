//! The rows of files (docs/adr/0055). The bytes of a file are not a part of the replicated state.

use std::fmt;

use serde::{Deserialize, Serialize};
use wire::limits::{FILE_NAME_BYTES_MAX, FILE_PREVIEW_BYTES_MAX, MEDIA_TYPE_BYTES_MAX};

/// A file, which is immutable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct File {
    /// Id of the file. It is a change number, and so is never reused, not even after a restore.
    pub id: u64,
    /// Id of the user who uploads it, and towards whose quota it counts.
    pub owner: u64,
    /// Size in bytes, at least 1.
    pub size: u64,
    /// SHA-256 of the bytes.
    pub sha256: [u8; 32],
    /// How far the file has come.
    pub stage: Stage,
}

/// The stages of a file, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The upload has begun.
    Open,
    /// A majority of the voters has had the file on disk.
    Stored,
    /// The file is stored, and is deleted with the last message or report that has it.
    Sent,
}

/// A reference to a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blob {
    /// Id of the file. In [`SendMessage`](crate::features::SendMessage) it is the key of the upload.
    pub file: u64,
    /// Size of the file in bytes.
    pub size: u64,
}

/// A file in a message. [`wire::v2::file::Attachment`] describes the fields.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs)]
pub struct Attachment {
    pub name: String,
    pub media_type: String,
    pub content: Blob,
    pub preview: Option<Blob>,
    pub width: u64,
    pub height: u64,
}

impl Attachment {
    /// The content, and the preview if there is one.
    pub fn blobs(&self) -> impl Iterator<Item = Blob> {
        [self.content].into_iter().chain(self.preview)
    }

    pub(crate) fn blobs_mut(&mut self) -> impl Iterator<Item = &mut Blob> {
        [&mut self.content].into_iter().chain(&mut self.preview)
    }

    pub(crate) fn is_bounded(&self) -> bool {
        self.name.len() <= FILE_NAME_BYTES_MAX
            && self.media_type.len() <= MEDIA_TYPE_BYTES_MAX
            && self.preview.is_none_or(|preview| preview.size <= FILE_PREVIEW_BYTES_MAX)
    }
}

/// Leaves out the name, which must not be logged.
impl fmt::Debug for Attachment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Attachment({:?}, {:?})", self.content, self.preview)
    }
}

/// Whether `has` holds for a majority of each set of voters. There are two sets during a membership change.
pub fn is_majority(voters: &[Vec<u64>], has: impl Fn(u64) -> bool) -> bool {
    !voters.is_empty() && voters.iter().all(|set| set.iter().filter(|&&node| has(node)).count() > set.len() / 2)
}
