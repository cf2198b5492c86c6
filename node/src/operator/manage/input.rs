//! Reads the passwords and secrets that an operator passes to a command on standard input or in a file.

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};

use crate::config::resolved::read_start;
use crate::service::admin::protocol::Secret;

/// Maximum number of bytes that are read from standard input for a password. The password must be shorter than this.
const PASSWORD_BYTES_MAX: u64 = 1024;

/// Reasons why an operator's input to a command cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    /// Standard input is a terminal or unreadable, or its first line is empty or too long for a password.
    #[error(
        "nothing was changed: pipe the password into this command, as one line of less than {PASSWORD_BYTES_MAX} bytes"
    )]
    Password,
    /// The file with a password or a client secret cannot be read.
    #[error("{path}: {error}")]
    SecretFileUnreadable {
        /// Path of the file, as the operator gave it.
        path: PathBuf,
        /// The operating system's reason why the file cannot be read.
        error: io::Error,
    },
    /// The first line of the file with a password or a client secret is empty.
    #[error("{path} is empty")]
    SecretFileEmpty {
        /// Path of the file, as the operator gave it.
        path: PathBuf,
    },
    /// An argument of `node account link --oidc` does not give the person's `sub` claim.
    #[error("nothing was changed: with --oidc, give each as NAME=SUB")]
    SubMissing,
}

/// Reads a password from the first line of standard input. A terminal is refused, because it would echo the password.
pub(super) fn read_password() -> Result<Secret, InputError> {
    if io::stdin().is_terminal() {
        return Err(InputError::Password);
    }

    let mut line = String::new();
    io::stdin().lock().take(PASSWORD_BYTES_MAX).read_line(&mut line).map_err(|_| InputError::Password)?;
    let password = line.trim_end_matches(['\r', '\n']);
    let may_be_truncated = password.len() as u64 == PASSWORD_BYTES_MAX;
    if password.is_empty() || may_be_truncated {
        return Err(InputError::Password);
    }
    Ok(Secret(password.to_owned()))
}

/// Reads a password or a client secret from the first line of the file at `path`.
pub(super) fn read_secret_file(path: &Path) -> Result<Secret, InputError> {
    let text = read_start(path).map_err(|error| InputError::SecretFileUnreadable { path: path.into(), error })?;
    match text.lines().next() {
        None | Some("") => Err(InputError::SecretFileEmpty { path: path.into() }),
        Some(line) => Ok(Secret(line.into())),
    }
}
