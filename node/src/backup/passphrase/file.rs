//! The files in which one server has the recovery passphrase.

use std::io;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use node_consensus::cluster::identity::{DataDir, IdentityError};
use node_consensus::cluster::passphrase;
use node_storage::no_follow;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// File in the data directory that records the last merge.
pub const MERGED: &str = "recovery-passphrase.json";

/// The SHA-256 of a passphrase, in hexadecimal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Digest(String);

impl Digest {
    pub(super) fn of(passphrase: &str) -> Digest {
        Digest(HEXLOWER.encode(&Sha256::digest(passphrase)))
    }
}

/// Both passphrases as they were when this server last compared them. It shows which one has changed since.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Merged {
    /// The passphrase in [`PassphraseFile::source`], if there was one.
    pub(super) own: Option<Digest>,
    /// The passphrase of the cluster.
    pub(super) shared: Digest,
    /// Whether backups use the cluster's passphrase, although the configured file has another. A server never writes
    /// that file, which may be read-only.
    pub(super) overrides_configured: bool,
}

/// Finds the passphrase of a server's backups.
#[derive(Debug, Clone)]
pub struct PassphraseFile {
    configured: Option<PathBuf>,
    data: PathBuf,
}

impl PassphraseFile {
    /// `configured` is `--backup-passphrase-file`, and `data` the data directory.
    pub fn new(configured: Option<PathBuf>, data: &Path) -> PassphraseFile {
        PassphraseFile { configured, data: data.to_owned() }
    }

    /// The file with the passphrase for the next backup, if there is one. It reads the data directory.
    pub fn in_use(&self) -> Option<PathBuf> {
        let merged = self.merged();
        if self.configured.is_some() && !merged.as_ref().is_some_and(|merged| merged.overrides_configured) {
            return self.configured.clone();
        }
        // Once there was a passphrase, a backup fails without its file. It would otherwise be readable.
        Some(self.data.join(passphrase::FILE)).filter(|copy| merged.is_some() || copy.exists())
    }

    /// The file in which an operator can change the passphrase.
    pub(super) fn source(&self) -> PathBuf {
        self.configured.clone().unwrap_or_else(|| self.data.join(passphrase::FILE))
    }

    pub(super) fn is_configured(&self) -> bool {
        self.configured.is_some()
    }

    pub(super) fn merged(&self) -> Option<Merged> {
        serde_json::from_str(&no_follow::open(&self.data.join(MERGED)).and_then(io::read_to_string).ok()?).ok()
    }
}

impl Merged {
    pub(super) fn save(&self, data: &DataDir) -> Result<(), IdentityError> {
        data.write(MERGED, 0o600, &serde_json::to_vec(self).expect("it consists of strings and a flag"))
    }
}
