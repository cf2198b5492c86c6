//! `node passphrase`, as it runs in the operator's own process.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::admin::{self, AskError, Request};
use super::confirm::{self, Declined};
use crate::backup::passphrase::keeper::Passphrases;
use crate::backup::{BackupError, sealed};
use crate::service::admin::protocol::Secret;

const CONSEQUENCES: &str = "All servers encrypt their next backups with the new passphrase. The existing backups still need \
    the old one, so write that down first if you have not.";

/// The answer to `node passphrase`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Shown {
    /// The recovery passphrase.
    pub recovery_passphrase: Secret,
    /// The passphrase of this server's backups, if it is another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_passphrase: Option<Secret>,
}

impl From<Passphrases> for Shown {
    fn from(Passphrases { current, here }: Passphrases) -> Self {
        Shown { recovery_passphrase: Secret(current), server_passphrase: here.map(Secret) }
    }
}

impl Shown {
    /// The answer as text.
    pub fn text(&self) -> String {
        let of_cluster = text(&self.recovery_passphrase);
        match &self.server_passphrase {
            None => of_cluster,
            Some(here) => {
                format!("{of_cluster}\nKeep this one too, which the backups of this server have:\n\n  {}", here.0)
            }
        }
    }
}

/// Why `node passphrase change` has failed.
#[derive(Debug, thiserror::Error)]
pub enum ChangeError {
    /// The node does not answer, or refuses.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The file with the new passphrase cannot be read.
    #[error(transparent)]
    File(#[from] BackupError),
    /// The operator has not confirmed.
    #[error(transparent)]
    Declined(#[from] Declined),
}

/// Asks the node in `directory` for the passphrase.
///
/// # Errors
/// The node does not answer, or its cluster has no passphrase.
pub fn show(directory: &Path) -> Result<Shown, AskError> {
    admin::ask(directory, &Request::ShowPassphrase)
}

/// Gives the cluster the passphrase in `file`, or else a generated one. It asks before it replaces one, unless `yes` is set.
///
/// # Errors
/// See [`ChangeError`].
pub fn change(directory: &Path, file: Option<&Path>, yes: bool) -> Result<Shown, ChangeError> {
    let chosen = file.map(sealed::passphrase).transpose()?.map(|chosen| Secret(chosen.to_string()));
    if admin::passphrase_file(directory).is_some() {
        confirm::ask(CONSEQUENCES, yes)?;
    }
    admin::ask::<()>(directory, &Request::ChangePassphrase { chosen })?;
    Ok(show(directory)?)
}

/// Tells a person to keep a passphrase.
pub fn text(passphrase: &Secret) -> String {
    format!(
        "The recovery passphrase is\n\n  {}\n\nWrite it down, and keep it away from the servers. No backup can be restored \
         without it.",
        passphrase.0
    )
}
