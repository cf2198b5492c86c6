//! Drafts: the unsent contents of a conversation's composer.

use serde::{Deserialize, Serialize};

use super::{Attachment, Contact, Text};

/// The contents of one composer. The default value stands for "no draft".
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Draft {
    /// Text of the new message.
    pub text: Text,
    /// The rest of the draft, such as its attachments and the message that it replies to.
    pub state: DraftState,
}

/// The parts of a [`Draft`] beside its text.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct DraftState {
    /// Whether the draft is a new message, a reply or an edit.
    pub composing: Composing,
    /// Ids of the users whom the writer chose from the completion list for mentions.
    pub chosen: Vec<u64>,
    /// The attached files. The flag is true if the original file is to be sent, and not the picture made from it.
    pub files: Vec<(Prepared, bool)>,
    /// The person whom the draft is for, if their conversation is [provisional](super::provisional).
    #[serde(default)]
    pub recipient: Option<Box<Contact>>,
    /// During an edit: the number of the message to which the hidden text replies.
    #[serde(default)]
    pub hidden_reply_to: Option<u64>,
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
    /// Edits the message with this number. The edited text is kept here, so that it does not overwrite the draft of a
    /// new message.
    Edit(u64, Text),
    /// Like `Edit`, for the message in the outbox that has this key.
    EditUnsent(u64, Text),
}

impl Composing {
    /// The edited text, during an edit.
    #[must_use]
    pub fn edited(&self) -> Option<&Text> {
        match self {
            Self::Edit(_, edited) | Self::EditUnsent(_, edited) => Some(edited),
            Self::New | Self::Reply(_) => None,
        }
    }
}

/// An attachment whose contents the application has copied into its own storage, ready to be uploaded.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Prepared {
    /// The original file, unchanged.
    pub file: Attachment,
    /// What is sent unless the user asks for the original: a picture without its metadata, or else a photo or video
    /// without its position. `None` if the file is no picture, and has no position.
    #[serde(rename = "picture")]
    pub cleaned: Option<Attachment>,
}

impl Prepared {
    /// Yields the keys under which the contents of both versions are stored.
    pub fn keys(&self) -> impl Iterator<Item = u64> {
        self.cleaned.iter().chain([&self.file]).flat_map(Attachment::blobs).map(|blob| blob.key)
    }
}
