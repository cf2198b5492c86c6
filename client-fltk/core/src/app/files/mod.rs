//! Attachments. The program does all reading, decoding and HTTP, as [`Task`](super::Task)s tell it to.
//!
//! * `staging`: the files of a message or a report, until they are sent. Each composer and each report form has its own.
//! * `downloads`: previews, avatars, the picture in the viewer, and files that are being saved.
//! * `backup`: the download of a backup, by an administrator.
//! * `cards`: what a message shows of its attachments.

mod backup;
mod cards;
mod downloads;
mod staging;

pub(super) use backup::BackupDownload;
pub use cards::{Card, Media, Picture, Shape};
pub(super) use cards::{Cards, menu_items, preview_of, thumbnail_of};
pub(super) use downloads::{Downloads, id_of};
pub use staging::{PrepareError, StagedFile};
pub(super) use staging::{Staging, release};

use super::base::{AvatarOwner, Ended};
use crate::model::{Blob, Prepared};

/// What the program reports about files. What the user does with them is a [`FileAction`](super::FileAction).
#[derive(Debug)]
pub enum Input {
    /// The user has chosen, dropped or pasted a file.
    Add {
        /// Random number under which the program keeps it.
        source: u64,
        /// Its name.
        name: String,
        /// Its size in bytes.
        size: u64,
    },
    /// The result of [`Task::Prepare`](super::Task::Prepare) for this source.
    Prepared(u64, Result<Box<Prepared>, PrepareError>),
    /// The result of [`Task::ChooseAvatar`](super::Task::ChooseAvatar): a JPEG, or `None` for a file that is no picture.
    AvatarChosen(AvatarOwner, Option<Vec<u8>>),
    /// A view lacks this preview, which may be cached under this key.
    NeedPreview(Blob, Option<String>),
    /// A view lacks the avatar with this id.
    NeedAvatar(u64),
    /// The download with this serial has so many bytes.
    Progress(u64, u64),
    /// An attempt at the download with this serial has ended.
    Ended(u64, Ended),
}
