//! The rows of files (docs/adr/0055). The bytes of a file are not a part of the replicated state.

use std::fmt;

use serde::{Deserialize, Serialize};
use wire::limits::{FILE_DESCRIPTION_BYTES_MAX, FILE_NAME_BYTES_MAX, FILE_PREVIEW_BYTES_MAX, MEDIA_TYPE_BYTES_MAX};
use wire::v2::file::is_valid_waveform;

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
#[serde(from = "EncodedAttachment", into = "EncodedAttachment")]
#[expect(missing_docs)]
pub struct Attachment {
    pub name: String,
    pub media_type: String,
    pub content: Blob,
    pub preview: Option<Blob>,
    pub width: u64,
    pub height: u64,
    pub description: String,
    pub playback: Option<Playback>,
}

/// Length and shape of an audio or video file. [`wire::v2::file::Playback`] describes the fields.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs)]
pub struct Playback {
    pub duration_ms: u64,
    pub width: u64,
    pub height: u64,
    pub waveform: String,
}

/// An [`Attachment`] as the log, the database and the state hash hold it.
#[derive(Serialize, Deserialize)]
struct EncodedAttachment {
    name: String,
    media_type: String,
    content: Blob,
    extras: Extras,
    width: u64,
    height: u64,
}

/// The optional parts of an attachment. Release 0.1.0 has an `Option<Blob>` in this place, and postcard encodes that like
/// the first two variants. So an attachment without the newer fields has the same bytes in both releases.
#[derive(Serialize, Deserialize)]
enum Extras {
    None,
    Preview(Blob),
    Described { preview: Option<Blob>, description: String, playback: Option<Playback> },
}

impl From<Attachment> for EncodedAttachment {
    fn from(attachment: Attachment) -> Self {
        let is_described = attachment.is_described();
        let Attachment { name, media_type, content, preview, width, height, description, playback } = attachment;
        let extras = if is_described {
            Extras::Described { preview, description, playback }
        } else {
            preview.map_or(Extras::None, Extras::Preview)
        };
        Self { name, media_type, content, extras, width, height }
    }
}

impl From<EncodedAttachment> for Attachment {
    fn from(EncodedAttachment { name, media_type, content, extras, width, height }: EncodedAttachment) -> Self {
        let (preview, description, playback) = match extras {
            Extras::None => (None, String::new(), None),
            Extras::Preview(preview) => (Some(preview), String::new(), None),
            Extras::Described { preview, description, playback } => (preview, description, playback),
        };
        Self { name, media_type, content, preview, width, height, description, playback }
    }
}

impl Attachment {
    /// Whether it has a field that release 0.1.0 cannot decode.
    pub fn is_described(&self) -> bool {
        !self.description.is_empty() || self.playback.is_some()
    }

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
            && self.description.len() <= FILE_DESCRIPTION_BYTES_MAX
            && self.playback.as_ref().is_none_or(|playback| is_valid_waveform(&playback.waveform))
    }
}

/// Leaves out the name and the description, which must not be logged.
impl fmt::Debug for Attachment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Attachment({:?}, {:?})", self.content, self.preview)
    }
}

/// Whether `has` holds for a majority of each set of voters. There are two sets during a membership change.
pub fn is_majority(voters: &[Vec<u64>], has: impl Fn(u64) -> bool) -> bool {
    !voters.is_empty() && voters.iter().all(|set| set.iter().filter(|&&node| has(node)).count() > set.len() / 2)
}
