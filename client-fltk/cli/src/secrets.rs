//! Secrets that are shown once: links, bot tokens and the URLs of webhooks.

use client_core::command::Command;
use client_core::secret::Secret;

use crate::CliError;
use crate::client::Client;
use crate::output::warn;

/// Sends a write that has the digest of a secret, and calls `print` to show that secret unless the write has failed for
/// certain. A write that times out may apply later, and nothing else has the secret.
pub(crate) fn write_and_print(
    client: &mut Client,
    command: Command,
    print: impl FnOnce(&Client),
) -> Result<(), CliError> {
    let outcome = client.write(command).map(drop);
    let is_unknown = matches!(outcome, Err(CliError::OutcomeUnknown(_) | CliError::Detached));
    if is_unknown {
        warn("the cluster has not confirmed this change. Keep the output: it works once the change is stored");
    }
    if outcome.is_ok() || is_unknown {
        print(client);
    }
    outcome
}

pub(crate) fn new_secret() -> Result<Secret, CliError> {
    client_native::env::secret().map_err(|error| CliError::Refused(error.to_string()))
}
