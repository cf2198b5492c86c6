//! The errors with which an import file is rejected.

use std::fmt::{self, Display};
use std::io;

use http::StatusCode;
use node_storage::original::OriginalError;
use zip::result::ZipError;

/// The reason why an import file is rejected. Its text may quote the file, so it must be sanitized for a terminal.
#[derive(Debug, thiserror::Error)]
pub(super) struct Malformed {
    /// The line or archive entry that has the problem. `None` if the problem concerns the whole file.
    place: Option<String>,
    problem: Problem,
}

impl Malformed {
    pub(super) fn at(place: impl Display, problem: impl Into<Problem>) -> Malformed {
        Malformed { place: Some(place.to_string()), problem: problem.into() }
    }
}

impl<P: Into<Problem>> From<P> for Malformed {
    fn from(problem: P) -> Malformed {
        Malformed { place: None, problem: problem.into() }
    }
}

impl Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(place) = &self.place {
            write!(f, "{place}: ")?;
        }
        write!(f, "{}", self.problem)
    }
}

/// What is wrong with an import file, or with the arguments that describe it.
#[derive(Debug, thiserror::Error)]
pub(super) enum Problem {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Record(#[from] RecordError),
    #[error(transparent)]
    Line(#[from] LineError),
    #[error(transparent)]
    Original(#[from] OriginalError),
    #[error("its timestamp is not a local time in ISO 8601")]
    OriginalTimestamp,
    #[error("--zone must be UTC, an offset like +02:00, or a zone like Europe/Berlin")]
    InvalidZone,
    #[error("--zone is only for --from original, and --download-to only for --from slack")]
    FlagOfOtherFormat,
    #[error("it exceeds a limit")]
    ExceedsLimit,
    #[error("its import was begun by another release; use that release to resume it")]
    BegunByOtherRelease,
}

/// Problems with the zip archive or directory that holds an export of Slack or Mattermost.
#[derive(Debug, thiserror::Error)]
pub(super) enum ArchiveError {
    #[error("it has no {main} file. Check --from, and unpack any archive within it")]
    NoMainFile { main: String },
    #[error("it has both {first} and {second}. Import one at a time")]
    TwoExports { first: String, second: String },
    #[error("it is a link or a special file")]
    SpecialFile,
    #[error("it is truncated, or not a zip archive: {0}")]
    NotZip(#[from] ZipError),
    #[error("the path escapes the archive")]
    PathEscapes,
    #[error("it expands to far more than an export does, like a zip bomb. If you trust it, unpack it first")]
    ZipBomb,
    #[error("it has a path of more than {bytes_max} bytes")]
    PathTooLong { bytes_max: usize },
}

/// Problems with one entry in an export of Slack or Mattermost that stop the import. An entry that only lacks a value is
/// omitted and reported instead.
#[derive(Debug, thiserror::Error)]
pub(super) enum RecordError {
    #[error("it is not a Mattermost export of version 1")]
    NotMattermost,
    #[error("an entry is larger than {} MiB", bytes_max >> 20)]
    TooLarge { bytes_max: usize },
    #[error("it needs far more memory than an export of its size does, like a zip bomb")]
    NeedsTooMuchMemory,
    #[error("cannot read the file {name}: {source}")]
    UnreadableFile { name: String, source: io::Error },
    #[error("{0}. Run the command again to continue downloading")]
    Download(#[from] DownloadError),
}

/// A download from Slack failed in a way that may be temporary, so the import stops and can be run again.
#[derive(Debug, thiserror::Error)]
pub(super) enum DownloadError {
    /// The file cannot be written to the download directory, or something other than a file has its name there.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The HTTP request failed before the whole response had arrived.
    #[error(transparent)]
    Request(Box<dyn std::error::Error + Send + Sync>),
    /// Slack answered with a server error, or limits the rate of requests.
    #[error("Slack answers {0}")]
    Status(StatusCode),
}

/// Problems with one line of a file that `node export` has written.
#[derive(Debug, thiserror::Error)]
pub(super) enum LineError {
    #[error("the file is truncated: it lacks the line of type `end`")]
    Truncated,
    #[error("the line is too long")]
    TooLong,
    #[error("the file is compressed: unpack it with gunzip first")]
    Compressed,
    #[error("this is not a JSON object in UTF-8, as `export` writes it")]
    NotJsonObject,
    #[error("there is data after the line of type `end`")]
    AfterEnd,
    #[error("an export has a line of type `samira` first, and only there")]
    MisplacedHeader,
    #[error("this version of the format needs a newer release")]
    NewerFormat,
    #[error("lines were added or removed before this one")]
    WrongLineCount,
    #[error("ids of {kind} must count up from 1")]
    IdOutOfSequence { kind: &'static str },
    #[error("unknown {kind}")]
    Unknown { kind: &'static str },
    #[error("the {kind} has no name")]
    Unnamed { kind: &'static str },
    #[error("the {kind} is given twice")]
    Duplicate { kind: &'static str },
    #[error("{field} is out of range")]
    OutOfRange { field: &'static str },
    #[error("sha256 is malformed")]
    InvalidDigest,
    #[error("jpeg is not base64")]
    InvalidBase64,
    #[error("a file has an invalid name or type")]
    InvalidFile,
    #[error("invalid name")]
    InvalidName,
    #[error("password_hash is not an Argon2id hash")]
    InvalidPasswordHash,
    #[error("the picture is too large, or the status is not one short line")]
    InvalidProfile,
    #[error("invalid webhook: it must be a bot without a token, listed after its creator")]
    InvalidWebhook,
    #[error("invalid revoked webhook: it must be a deleted account, listed after its creator")]
    InvalidRevokedWebhook,
    #[error("nobody can block themselves")]
    BlocksSelf,
    #[error("the person has too many blocks")]
    TooManyBlocks,
    #[error("there are more open reports than a cluster can have")]
    TooManyReports,
    #[error("only a bot can be a board")]
    InvalidBoard,
    #[error("these people already have a direct conversation")]
    DuplicateDirect,
    #[error("unknown conversation, or a person who is not in it")]
    NotInConversation,
    #[error("the message is empty")]
    EmptyMessage,
}
