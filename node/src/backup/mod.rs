//! Backup, restore, and disaster recovery after the permanent loss of a majority.
//!
//! * [`archive`]: the backup file, which can be made while the node runs.
//! * [`files`]: the attachments of a backup, and the commands that check and import them.
//! * [`schedule`]: scheduled backups and their retention.
//! * [`destination`]: the backup directory, on a removable disk or a network share.
//! * [`passphrase`]: the recovery passphrase, which all servers share.
//! * [`sealed`]: passphrase encryption of the keys in a backup.
//! * [`weak_passphrase`]: refuses a new passphrase that is easy to guess.
//! * [`encryption`]: encryption of a whole backup, and of its attachments.
//! * [`input`]: opens a backup that is piped or encrypted.
//! * [`restore`]: creates a new server from a backup.
//! * [`recover`]: turns a surviving server into a single-node cluster.
//! * [`takeover`]: the log entries that make a restored or recovered server the only member.
//!
//! `docs/adr/0031-disaster-recovery-and-restore.md` has the reasons.

use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};
use std::{fs, io};

use node_base::causes::causes;
use node_base::env::Entropy;
use node_base::program::NODE;
use node_consensus::cluster::identity::{DataDir, IdentityError};
use node_consensus::files::census::CatchUpError;
use node_consensus::files::census::counted;
use node_consensus::trust::ca::CaError;
use node_storage::free_space::NoSpace;
use node_storage::machine::state;
use node_storage::raft_log::log_store;
use wire::replication::entry::{Member, Membership};

pub mod advice;
pub mod archive;
pub mod destination;
pub mod download;
mod encryption;
pub mod files;
pub mod input;
pub mod passphrase;
pub mod recover;
pub mod restore;
pub mod schedule;
pub mod sealed;
mod takeover;
pub mod weak_passphrase;

/// Fault of a backup that fails its checksum or its authentication.
const CHANGED: &str = "its content has changed since it was made: use another backup";

/// What an operator needs to decide whether one server may replace its whole cluster.
#[derive(Debug, Clone)]
pub struct Takeover {
    /// Name of the cluster.
    pub cluster: String,
    /// Id of the cluster.
    pub cluster_id: String,
    /// Members of the old cluster, as last known.
    pub membership: Membership,
    /// Id of the member that is recovered; `None` for a restore.
    pub survivor: Option<u64>,
    /// Index of the last entry that is kept.
    pub index: u64,
    /// Time after which messages may be missing, in milliseconds since 1970; `None` if there are no messages.
    pub complete_until_ms: Option<u64>,
    /// Attached files that the result will lack.
    pub files_missing: u64,
}

/// Errors of a backup, a restore or a recovery.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// A download would lack attached files, which no browser could tell its user.
    #[error("this server lacks {}. Try again when it has copied them from the others", counted(*.files_missing))]
    Incomplete {
        /// Number of those files.
        files_missing: u64,
    },
    /// The data directory cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// Root was asked to change a data directory in which another user has put a symbolic link.
    #[error(
        "{path} is a symbolic link that root has not made, and may lead to any file. Remove it, or run this as its owner"
    )]
    ForeignLink {
        /// Path of the link.
        path: PathBuf,
    },
    /// The state cannot be copied.
    #[error("the state cannot be copied")]
    Copy(#[from] state::StateFileError),
    /// `state.db` cannot be opened.
    #[error(transparent)]
    State(#[from] state::OpenError),
    /// `log.db` cannot be opened.
    #[error(transparent)]
    Log(#[from] log_store::OpenError),
    /// An entry of the log cannot be applied.
    #[error("the log cannot be applied")]
    Apply(#[from] state::ApplyError),
    /// A certificate could not be made.
    #[error(transparent)]
    Ca(#[from] CaError),
    /// A file cannot be read or written.
    #[error("cannot use {path}: {source}")]
    File {
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// A piped or encrypted backup cannot be copied to a temporary file.
    #[error("cannot unpack the backup in {directory} (TMPDIR): {source}")]
    Unpack {
        /// Directory for temporary files.
        directory: PathBuf,
        /// Error of the system, or of the decryption.
        source: io::Error,
    },
    /// The file is not a backup, or it is corrupt.
    #[error("{path} cannot be used: {why}")]
    Unusable {
        /// Path of the file.
        path: PathBuf,
        /// Fault of the file.
        why: String,
    },
    /// A backup cannot be written. The cause is text, because the usual advice for a disk is about the data directory.
    #[error(
        "cannot write the backup to {path}: {cause}. Earlier backups are unchanged. Check that the destination is connected, \
         writable for this user and not full. FAT32 holds no file above 4 GB"
    )]
    Write {
        /// Directory or file that was written.
        path: PathBuf,
        /// Error of the system or of SQLite.
        cause: String,
    },
    /// The file is a backup with something that the new one would lack.
    #[error(
        "{path} was not replaced: it {why}. It is a backup of {existing}. Choose another file name, or give --force to lose it"
    )]
    WouldLose {
        /// Path of the existing backup.
        path: PathBuf,
        /// Reason why the new backup cannot take its place.
        why: &'static str,
        /// Its cluster, date and content, in words.
        existing: String,
    },
    /// No majority has confirmed that this server's state is up to date.
    #[error(
        "this server may lack acknowledged messages, because it has no majority or is behind it: see `{NODE} status`"
    )]
    Stale,
    /// This node has no state yet.
    #[error("{path} is empty: this server has nothing to back up yet")]
    Empty {
        /// Path of the database.
        path: PathBuf,
    },
    /// The disk is too full for a backup.
    #[error(transparent)]
    NoSpace(#[from] NoSpace),
    /// A new server does not have all files yet.
    #[error(transparent)]
    Copying(CatchUpError),
    /// The target directory is in use.
    #[error(
        "{path} is not empty (it has {entry:?}): nothing was changed. Rename that directory, after stopping any server \
         that uses it, or choose an empty one with --data-dir"
    )]
    NotEmpty {
        /// Name of one thing that is in the way.
        entry: String,
        /// Directory that was to be filled.
        path: PathBuf,
    },
    /// The CA key is not in the data directory, or a CA rotation is in progress.
    #[error("{0}")]
    CaKey(&'static str),
    /// This server is not a voter yet, so it has no CA key.
    #[error("this server is not a voter, so it has no CA key: use another server")]
    NoVote,
    /// The passphrase is missing or wrong, or is new and too weak.
    #[error("{0}")]
    Passphrase(&'static str),
    /// The default backups are never made readable, and the cluster has no passphrase.
    #[error("this cluster has no recovery passphrase to encrypt it. `{NODE} passphrase change` creates one")]
    NoPassphrase,
    /// The caller did not approve the [`Takeover`], and returned this error.
    #[error(transparent)]
    Declined(Box<dyn std::error::Error + Send + Sync>),
    /// The rules refused an entry that makes this server the only member.
    #[error("the state machine refused the recovery entries ({0}). This is a bug; please report it")]
    Refused(String),
}

impl BackupError {
    fn file(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> BackupError {
        let path = path.into();
        |source| BackupError::File { path, source }
    }

    fn write<E: std::error::Error>(path: impl Into<PathBuf>) -> impl FnOnce(E) -> BackupError {
        let path = path.into();
        |error| BackupError::Write { path, cause: causes(&error) }
    }

    fn unusable(path: &Path, why: &str) -> BackupError {
        BackupError::Unusable { path: path.to_owned(), why: why.to_owned() }
    }
}

/// Names of the members, for display.
fn names(members: &[Member]) -> Vec<String> {
    members.iter().map(|member| member.name.clone()).collect()
}

/// Opens the data directory of a stopped server for an operator's command, and creates it if it is missing.
///
/// Operators often run these commands as root, although the directory belongs to the server's user. A compromised server
/// could have replaced one of its files with a link, through which root would then overwrite any file of the machine.
pub(crate) fn open_data_dir(directory: &Path) -> Result<DataDir, BackupError> {
    if rustix::process::geteuid().is_root() && directory.is_dir() {
        reject_foreign_links(directory)?;
    }
    Ok(DataDir::open(directory, Entropy::system())?)
}

/// Fails if a symbolic link at any depth below `directory` does not belong to root.
fn reject_foreign_links(directory: &Path) -> Result<(), BackupError> {
    for entry in fs::read_dir(directory).map_err(BackupError::file(directory))? {
        let path = entry.map_err(BackupError::file(directory))?.path();
        let found = path.symlink_metadata().map_err(BackupError::file(&path))?;
        if found.is_symlink() && found.uid() != 0 {
            return Err(BackupError::ForeignLink { path });
        }
        if found.is_dir() {
            reject_foreign_links(&path)?;
        }
    }
    Ok(())
}

/// Changes the owner of the files in a data directory to the directory's owner. An administrator often runs these
/// commands as root, and the server as another user.
pub(crate) fn chown_to_directory_owner(directory: &Path) -> Result<(), BackupError> {
    let give = || {
        let owner = fs::metadata(directory)?;
        for file in fs::read_dir(directory)? {
            let file = file?;
            let found = file.metadata()?;
            if found.is_file() && (found.uid(), found.gid()) != (owner.uid(), owner.gid()) {
                lchown(file.path(), Some(owner.uid()), Some(owner.gid()))?;
            }
        }
        Ok(())
    };
    give().map_err(BackupError::file(directory))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn finds_a_foreign_link_among_the_attachments() {
        let data = tempfile::tempdir().unwrap();
        let attachments = data.path().join("files/cluster");
        fs::create_dir_all(&attachments).unwrap();
        reject_foreign_links(data.path()).unwrap();

        let link = attachments.join("7");
        symlink("/etc/passwd", &link).unwrap();
        if rustix::process::geteuid().is_root() {
            reject_foreign_links(data.path()).unwrap();
            lchown(&link, Some(1), None).unwrap();
        }
        assert_matches!(reject_foreign_links(data.path()), Err(BackupError::ForeignLink { path }) if path == link);
    }
}
