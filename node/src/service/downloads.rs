//! Decides whether an administrator gets the URL of a backup.
//!
//! A browser does not tell the page why a download has failed, so the foreseeable failures are reported here instead.

use std::error::Error;
use std::fmt::Debug;

use futures_util::future::BoxFuture;

/// The part of the node that makes and sends backups for download.
pub trait BackupSource: Debug + Send + Sync {
    /// Checks that a download could begin now.
    fn check(&self) -> BoxFuture<'_, Result<(), DownloadRefusal>>;
}

/// Why no backup can be downloaded from this node.
#[derive(Debug, thiserror::Error)]
pub enum DownloadRefusal {
    /// The operator has not allowed downloads.
    #[error("this server does not allow downloads of backups: its operator can set --backup-download")]
    Off,
    /// The node sends one backup at a time.
    #[error("another backup is being downloaded. Try again when it is complete")]
    Busy,
    /// The backup would fail with this error.
    #[error(transparent)]
    Backup(Box<dyn Error + Send + Sync>),
}
