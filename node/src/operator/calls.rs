//! The command `node calls`. It runs in the operator's own process, and talks to the node over the admin socket.

use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use node_base::program::NODE;

use super::admin::{self, AskError, Request};
use crate::config::calls_command::CallsCommand;
use crate::config::resolved::{SECRET_FILE_BYTES_MAX, read_start};
use crate::turn::{Change, InvalidSecret, Relay, RelayFindings, SharedSecret, TurnStatus, TurnUrl};

/// Why `node calls` has failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The file with the secret cannot be read.
    #[error("--secret-file {file}: {error}")]
    UnreadableSecret {
        /// The value of `--secret-file`.
        file: PathBuf,
        /// The error of the system.
        error: io::Error,
    },
    /// The file does not contain a usable secret.
    #[error("--secret-file {file}: {error}")]
    InvalidSecret {
        /// The value of `--secret-file`.
        file: PathBuf,
        /// What a secret must look like.
        error: InvalidSecret,
    },
    /// The node does not answer, or has refused the request.
    #[error(transparent)]
    Ask(#[from] AskError),
}

/// Runs `node calls` against the node in `directory`, and returns the resulting status. If the command sets a relay, the
/// node also checks it, and the status has a warning for each finding.
///
/// # Errors
/// See [`CommandError`].
pub fn run(directory: &Path, command: Option<CallsCommand>) -> Result<TurnStatus, CommandError> {
    let change = match command.unwrap_or(CallsCommand::Show) {
        CallsCommand::Show => None,
        CallsCommand::Turn { urls, secret_file } => {
            Some(Change::Set(Relay { urls, secret: read_secret(secret_file)? }))
        }
        CallsCommand::RemoveTurn => Some(Change::Remove),
    };
    let sets_relay = matches!(change, Some(Change::Set(_)));

    let mut status: TurnStatus = admin::ask(directory, &Request::Turn { change })?;
    if sets_relay {
        let RelayFindings { faults, advice, .. } = admin::ask(directory, &Request::CheckTurn)?;
        status.warnings.extend(faults);
        status.warnings.extend(advice);
    }
    Ok(status)
}

fn read_secret(file: PathBuf) -> Result<SharedSecret, CommandError> {
    let is_stdin = file.as_os_str() == "-";
    let content =
        if is_stdin { io::read_to_string(io::stdin().take(SECRET_FILE_BYTES_MAX)) } else { read_start(&file) };
    match content {
        Ok(text) => text.trim().to_owned().try_into().map_err(|error| CommandError::InvalidSecret { file, error }),
        Err(error) => Err(CommandError::UnreadableSecret { file, error }),
    }
}

/// Formats the output of `node calls` as a table with two columns.
pub fn report(TurnStatus { turn_urls, warnings }: &TurnStatus) -> String {
    let relay = if turn_urls.is_empty() { format!("none; see `{NODE} calls turn --help`") } else { list(turn_urls) };
    let mut rows = vec![("relay", &relay)];
    rows.extend(warnings.iter().map(|warning| ("WARNING", warning)));
    rows.iter().map(|(label, value)| format!("{label:<10}{value}\n")).collect()
}

/// Joins URLs with commas.
pub(super) fn list(urls: &[TurnUrl]) -> String {
    urls.iter().map(TurnUrl::as_str).collect::<Vec<_>>().join(", ")
}
