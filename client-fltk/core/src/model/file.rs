//! Attachments, as the model holds them.

use serde::{Deserialize, Serialize};
use wire::v2::file;
pub use wire::v2::file::{OwnedAttachment as Attachment, OwnedBlob as Blob, OwnedPlayback as Playback};

use super::{Message, References};

/// Progress of the upload that is under way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UploadProgress {
    /// Key of the message in [`Model::outbox`](super::Model::outbox).
    pub key: u64,
    /// Bytes of its files that were sent. At `total`, it waits until a majority of the servers has them.
    pub sent: u64,
    /// Bytes of all its files.
    pub total: u64,
}

impl References {
    /// The text of a message with these attachments and this caption.
    #[must_use]
    pub fn text_with(&self, caption: &str) -> String {
        file::with_fallback(self.files.iter().map(Attachment::fallback_line), caption)
    }

    /// The contents and previews of all attachments.
    pub fn blobs(&self) -> impl Iterator<Item = &Blob> {
        self.files.iter().flat_map(Attachment::blobs)
    }
}

impl Message {
    /// The attachments.
    #[must_use]
    pub fn files(&self) -> &[Attachment] {
        &self.details().references.files
    }

    /// The text without the lines that stand for the attachments.
    #[must_use]
    pub fn caption(&self) -> &str {
        self.caption_in(&self.text)
    }

    /// The same for another text of this message, such as a pending edit.
    pub(crate) fn caption_in<'t>(&self, text: &'t str) -> &'t str {
        file::caption(self.files().iter().map(Attachment::fallback_line), text)
    }

    /// The text that gives this message a new caption.
    #[must_use]
    pub fn with_caption(&self, caption: &str) -> String {
        self.details().references.text_with(caption)
    }
}
