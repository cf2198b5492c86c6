//! What stood in a composer and was not sent.

use serde::{Deserialize, Serialize};

use super::{Attachment, Contact, Text};

/// The content of one composer. The default is no draft.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Draft {
    /// Text of the new message.
    pub text: Text,
    /// Everything else.
    pub state: DraftState,
}

/// The parts of a [`Draft`] beside its text.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct DraftState {
    /// A reply or an edit that was begun.
    pub composing: Composing,
    /// Ids of those who were chosen from the completion list.
    pub chosen: Vec<u64>,
    /// Attached files, each with whether its original is to be sent.
    pub files: Vec<(Prepared, bool)>,
    /// The other side of the conversation, if that is [provisional](super::provisional).
    #[serde(default)]
    pub recipient: Option<Contact>,
}

impl From<&str> for Draft {
    fn from(text: &str) -> Self {
        Self { text: text.into(), state: DraftState::default() }
    }
}

/// What Enter does with the text in the composer.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Composing {
    /// Sends a message.
    #[default]
    New,
    /// Sends a reply to the message with this number.
    Reply(u64),
    /// Edits the message with this number. The text in the composer is kept here, so that the draft stays.
    Edit(u64, Text),
}

/// A file whose bytes the program has stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Prepared {
    /// The file byte for byte.
    pub file: Attachment,
    /// The same as a picture without metadata, if it can be decoded within the limits.
    pub picture: Option<Attachment>,
}

impl Prepared {
    /// Keys of the stored bytes of both forms.
    pub fn keys(&self) -> impl Iterator<Item = u64> {
        self.picture.iter().chain([&self.file]).flat_map(Attachment::blobs).map(|blob| blob.key)
    }
}
