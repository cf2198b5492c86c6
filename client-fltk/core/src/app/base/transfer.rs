//! The work on files that the program does for the view model: all reading, decoding and HTTP.

use crate::files::Location;
use crate::model::Text;

/// A file operation for the program. The program reports the results as a [`files::Input`](crate::app::files::Input).
///
/// A *source* is the number under which the program remembers a file that the user has chosen, until the file is read.
#[derive(Debug, PartialEq)]
pub enum Task {
    /// Lets the user choose files, and reports each as added.
    Choose,
    /// Lets the user choose a picture, crops it, and reports it for this owner.
    ChooseAvatar(AvatarOwner),
    /// Stores the bytes of this source for the outbox under this name, and reports them as prepared.
    Prepare(u64, String),
    /// Registers a text as the content of this source, so that it can be attached like a file.
    Keep(u64, Text),
    /// Forgets this source, or deletes the bytes with this key.
    Release(u64),
    /// Starts or resumes a download, and reports its end. Without a location, the bytes are in the cache or the outbox.
    Download(Job, Option<Box<Location>>),
    /// Decodes these bytes as the avatar that the job is for, and reports the end of the job.
    Decode(Job, Vec<u8>),
    /// Lets the user choose where to save a backup, downloads it once, and reports the end. If the user declines, the
    /// program answers with [`FileAction::Cancel`](crate::app::FileAction::Cancel).
    SaveBackup(BackupJob),
    /// Stops the download with this serial, and drops what has arrived.
    Cancel(u64),
    /// Opens the directory of the file at this path.
    ShowFolder(String),
}

/// Whose picture is being chosen. The user may have moved on by the time it is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AvatarOwner {
    /// The user, who has this id.
    User(u64),
    /// The room with this id.
    Room(u64),
}

impl AvatarOwner {
    /// Id of the room; `None` for the user.
    pub(in crate::app) fn room(self) -> Option<u64> {
        if let Self::Room(room) = self { Some(room) } else { None }
    }
}

/// What a file is downloaded for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    /// The program decodes it, if it has at most `pictures::PREVIEW_PIXELS_MAX` pixels, and caches it.
    Preview,
    /// The program decodes it for the viewer, if it has at most [`wire::v2::file::PICTURE_PIXELS_MAX`] pixels.
    View,
    /// The program saves it.
    Save,
    /// The program plays it, or opens it in a viewer of the system or the browser.
    Open,
    /// Like [`Use::Preview`], for the picture of a person or a room.
    Avatar,
}

/// A download, as the program needs to know it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    /// Number that tells this download from all others, and is the same in each attempt.
    pub serial: u64,
    /// Id of the file, or the key of its bytes in the outbox.
    pub id: u64,
    /// Size that the message has announced, in bytes.
    pub size: u64,
    /// What the file is for.
    pub purpose: Use,
    /// Name that the sender has chosen, for [`Use::Save`].
    pub name: Text,
    /// [`cache_key`](crate::files::cache_key) under which the program keeps the bytes, if it does.
    pub cache_key: Option<String>,
}

/// The download of a backup, whose size and digest are not known in advance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupJob {
    /// Number that tells this download from all others.
    pub serial: u64,
    /// File name to suggest.
    pub name: String,
    /// Where the server makes and sends the backup.
    pub from: Box<Location>,
}

/// How an attempt at a download has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ended {
    /// The file is complete and verified. If it was saved, and the program knows where, this has the path.
    Done(Option<String>),
    /// The transfer broke off for this reason, and can be resumed. The program waits for a second before it reports
    /// this.
    Interrupted(String),
    /// The file is not in the local cache.
    NotCached,
    /// The download has failed for this reason, and a retry would fail too.
    Failed(String),
}
