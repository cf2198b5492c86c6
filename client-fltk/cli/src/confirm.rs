//! The question before a command destroys something.

use std::io::{self, Write as _};

use admin_cli::terminal::read_answer;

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
