//! The questions before a command destroys something, or trusts a new server.

use std::io::{self, Write as _};

use admin_cli::terminal::read_answer;
use client_core::link::Pin;

use crate::CliError;
use crate::output::warn;

/// Shows what would be lost, and fails unless the user types a line that `is_right`. `what` describes that line.
pub(crate) fn by_typing(loss: &str, action: &str, what: &str, is_right: impl Fn(&str) -> bool) -> Result<(), CliError> {
    let prompt = || {
        warn(loss);
        // The question works without its prompt too.
        let _ = write!(io::stderr(), "Type {what} to {action}: ");
    };
    let unconfirmed = || CliError::Usage(format!("{}. Pass --yes to {action}", loss.trim_end_matches('.')));
    if !is_right(&read_answer(prompt).ok_or_else(unconfirmed)?) {
        return Err(CliError::Refused(format!("that is not {what}; nothing was changed")));
    }
    Ok(())
}

/// Shows what would be lost, and fails unless the user types "yes".
pub(crate) fn by_yes(loss: &str, action: &str) -> Result<(), CliError> {
    by_typing(loss, action, "\"yes\"", |typed| typed.eq_ignore_ascii_case("yes"))
}

/// Asks whether the servers with a new pin may have this device's login. Without a terminal the answer is no.
pub(crate) fn trusts_pin(pin: Pin) -> bool {
    let prompt = || {
        warn(format_args!("this link has the new pin {pin}, and its server would get this device's login"));
        let _ = write!(io::stderr(), "Type \"yes\" if your operator has given you the link: ");
    };
    read_answer(prompt).is_some_and(|typed| typed.eq_ignore_ascii_case("yes"))
}
