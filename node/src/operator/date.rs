//! `node confirm-date`, as it runs in the operator's own process.

use std::path::Path;

use node_consensus::raft::monitor::date::Jump;
use serde::Serialize;

use super::admin::{self, AskError, Request};
use super::confirm::{self, Declined};
use crate::service::admin::protocol::{Action, DateJump};

/// Why `node confirm-date` has failed.
#[derive(Debug, thiserror::Error)]
pub enum ConfirmError {
    /// The node does not answer, or refuses.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The operator has not confirmed.
    #[error(transparent)]
    Declined(#[from] Declined),
}

/// Result of `node confirm-date`.
#[derive(Debug, Serialize)]
pub struct Confirmed {
    /// The jump that was confirmed; `None` if there was none.
    pub jump: Option<DateJump>,
}

/// Confirms the date of the cluster of the node in `directory`. It shows what will expire first, and asks for
/// confirmation unless `yes` is set.
///
/// # Errors
/// See [`ConfirmError`].
pub fn confirm(directory: &Path, yes: bool) -> Result<Confirmed, ConfirmError> {
    let jump: Option<DateJump> = admin::ask(directory, &Request::Manage(Action::ShowDateJump))?;
    if let Some(DateJump { time_ms, expected_ms, messages, devices }) = jump {
        let consequences = format!(
            "{}. Confirm this date only if it is right. Automatic deletion then resumes:\n  \
             messages that are deleted permanently: {messages}\n  \
             devices that are logged out unless they connect soon: {devices}",
            Jump { clock_ms: time_ms, expected_ms }.describe()
        );
        confirm::ask(&consequences, yes)?;
        admin::ask::<()>(directory, &Request::Manage(Action::ConfirmDate { time_ms }))?;
    }
    Ok(Confirmed { jump })
}

/// Output of `node confirm-date`.
pub fn report(confirmed: &Confirmed) -> String {
    match confirmed.jump {
        Some(_) => "The date is confirmed, and automatic deletion has resumed.".into(),
        None => "The clocks have not jumped, so there is nothing to confirm.".into(),
    }
}
