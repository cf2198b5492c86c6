//! The question before a command destroys something.

use std::io::{self, IsTerminal, Write as _};

use crate::CliError;
use crate::output::warn;

/// Shows what would be lost, and fails unless the user types a line that `is_right`. `what` describes that line.
pub(crate) fn by_typing(loss: &str, action: &str, what: &str, is_right: impl Fn(&str) -> bool) -> Result<(), CliError> {
    if !io::stdin().is_terminal() {
        return Err(CliError::Usage(format!("{loss}. Pass --yes to {action}")));
    }
    warn(loss);
    // The question works without its prompt too.
    let _ = write!(io::stderr(), "Type {what} to {action}: ");
    let mut typed = String::new();
    if io::stdin().read_line(&mut typed).is_err() || !is_right(typed.trim()) {
        return Err(CliError::Refused(format!("that is not {what}; nothing was changed")));
    }
    Ok(())
}

/// Shows what would be lost, and fails unless the user types "yes".
pub(crate) fn by_yes(loss: &str, action: &str) -> Result<(), CliError> {
    by_typing(loss, action, "\"yes\"", |typed| typed.eq_ignore_ascii_case("yes"))
}
