//! Attachments, as the model holds them.

use serde::{Deserialize, Serialize};
use wire::v2::file::{self, FallbackLine};

use super::{Message, References, Text};

/// The bytes of a file. [`file::Blob`] describes the fields.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[expect(missing_docs)]
pub struct Blob {
    pub file: u64,
    pub key: u64,
    pub size: u64,
    pub digest: String,
}

/// A file in a message. [`file::Attachment`] describes the fields.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[expect(missing_docs)]
pub struct Attachment {
    pub name: Text,
    pub media_type: String,
    pub content: Blob,
    pub preview: Option<Blob>,
    pub width: u64,
    pub height: u64,
}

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

impl Blob {
    pub(crate) fn wire(&self) -> file::Blob<'_> {
        file::Blob { file: self.file, key: self.key, size: self.size, digest: &self.digest }
    }
}

impl From<file::Blob<'_>> for Blob {
    fn from(file::Blob { file, key, size, digest }: file::Blob<'_>) -> Self {
        Self { file, key, size, digest: digest.to_owned() }
    }
}

impl Attachment {
    pub(crate) fn wire(&self) -> file::Attachment<'_> {
        let Self { name, media_type, content, preview, width, height } = self;
        let (content, preview) = (content.wire(), preview.as_ref().map(Blob::wire));
        file::Attachment { name, media_type, content, preview, width: *width, height: *height }
    }

    /// The preview if there is one, and the content.
    pub(crate) fn blobs(&self) -> impl Iterator<Item = &Blob> {
        self.preview.iter().chain([&self.content])
    }

    /// The line that stands for this attachment in the text of its message.
    #[must_use]
    pub fn fallback_line(&self) -> FallbackLine<'_> {
        FallbackLine(&self.name, self.content.size)
    }
}

impl From<&file::Attachment<'_>> for Attachment {
    fn from(&file::Attachment { name, media_type, content, preview, width, height }: &file::Attachment<'_>) -> Self {
        let (content, preview) = (content.into(), preview.map(Blob::from));
        Self { name: name.into(), media_type: media_type.to_owned(), content, preview, width, height }
    }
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
