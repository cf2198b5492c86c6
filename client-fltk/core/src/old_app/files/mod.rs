//! Attachments in a graphical client. The program does all reading, decoding and HTTP, as [`Action`]s tell it to.
//!
//! * `staging`: the files above the composer, until they are sent.
//! * `downloads`: previews, the picture in the viewer, and files that are being saved.
//! * `cards`: what a message shows of its attachments.
//! * `update`: handles the inputs.

mod cards;
mod downloads;
mod staging;
#[cfg(test)]
mod tests;
mod update;

pub use crate::model::Prepared;
pub use cards::{Card, Picture, cards, neighbour, viewed};
pub(super) use cards::{actions, card};
pub use downloads::{Ended, Job, Use, missing_previews};
pub(super) use downloads::{cancel_evicted, fetched, retry_offline};
pub use staging::{attach, is_any_staged, picture_choice, staged, staged_preview};
pub(super) use staging::{
    attach_text, drafted, in_composer_sources, put_back, restore, screenshots, staged_actions, take,
};
pub(super) use update::{release_unused, update};

use wire::limits::FILE_PREVIEW_BYTES_MAX;

use super::chat::RowId;
use super::{App, Msg, messages};
use crate::files::{Location, PICTURE_BYTES_MAX, PICTURE_PIXELS_MAX};
use crate::model::{Attachment, Blob, Text};

/// State of attachments.
#[derive(Debug, Default)]
pub struct Files {
    staged: Vec<staging::Staged>,
    downloads: Vec<downloads::Download>,
    last_serial: u64,
    /// Source and text of an overlong message that is being stored as a file.
    text: Option<(u64, Text)>,
    /// [`Picture::content`] of the picture in the viewer.
    pub(super) viewed: Option<u64>,
}

/// Something that the user or the program has done with files.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Input {
    /// The user wants to choose files.
    Choose,
    /// The user has chosen, dropped or pasted a file of `size` bytes. The program keeps it under the random `source`.
    Add { source: u64, name: String, size: u64 },
    /// The result of [`Action::Prepare`] for this source.
    Prepared(u64, Result<Box<Prepared>, String>),
    /// The user removes this source from the composer.
    Remove(u64),
    /// The user cancels a file in the outbox; see [`crate::command::Command::Detach`].
    Detach { key: u64, content: u64 },
    /// The user switches between sending pictures and sending their original files.
    ToggleAsFiles,
    /// A view lacks this preview, which may be cached under this key; see [`missing_previews`].
    NeedPreview(Blob, Option<String>),
    /// A view lacks the avatar with this id.
    NeedAvatar(u64),
    /// The user wants to choose an avatar.
    ChooseAvatar,
    /// The user plays or opens a file.
    Open(Attachment),
    /// The user opens the picture with this [`Picture::content`].
    View(u64),
    /// The user saves a file.
    Save(Attachment),
    /// The user cancels the download with this serial.
    Cancel(u64),
    /// The user wants to see the directory of the saved file at this path.
    ShowFolder(String),
    /// The download with this serial has so many bytes.
    Progress(u64, u64),
    /// An attempt at the download with this serial has ended.
    Ended(u64, Ended),
}

/// Work for the program.
#[derive(Debug, PartialEq)]
pub enum Action {
    /// Lets the user choose files, and posts [`Input::Add`] for each.
    Choose,
    /// Stores the bytes of this source for the outbox under this name, and posts [`Input::Prepared`].
    Prepare(u64, String),
    /// Keeps a text under this source.
    Keep(u64, Text),
    /// Lets the user choose a picture, crops it, and posts [`panel::Input::Picture`](super::panel::Input::Picture).
    ChooseAvatar,
    /// Ends the download of an avatar with these bytes.
    Decode(Job, Vec<u8>),
    /// Forgets this source, or deletes the bytes with this key.
    Release(u64),
    /// Starts or resumes a download, and posts [`Input::Ended`]. Without a location, the bytes are in the cache or the outbox.
    Download(Job, Option<Box<Location>>),
    /// Stops the download with this serial, and drops what has arrived.
    Cancel(u64),
    /// Opens the directory of the file at this path.
    ShowFolder(String),
}

impl From<Input> for Msg {
    fn from(input: Input) -> Msg {
        Msg::Files(input)
    }
}

/// Number under which a program caches a picture: the id of the file, or the key of one that is still in the outbox.
fn id_of(blob: &Blob) -> u64 {
    if blob.file == 0 { blob.key } else { blob.file }
}

fn attachments(app: &App, row_id: RowId) -> &[Attachment] {
    messages::references(app, row_id).map_or(&[], |references| &references.files)
}

/// The preview of an attachment that is shown as a picture. All these numbers are the sender's claim, so programs check
/// the header again before they decode.
fn preview_of(attachment: &Attachment) -> Option<&Blob> {
    let is_picture = (1..=PICTURE_PIXELS_MAX).contains(&attachment.width.saturating_mul(attachment.height))
        && attachment.content.size <= PICTURE_BYTES_MAX;
    attachment.preview.as_ref().filter(|preview| is_picture && preview.size <= FILE_PREVIEW_BYTES_MAX)
}
