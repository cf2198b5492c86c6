//! Safeguards of destructive commands: each shows what will be lost and asks for confirmation, or needs `--yes`.

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};

use crate::terminal;

/// Longest answer that is read, in bytes.
const ANSWER_BYTES_MAX: u64 = 64;

/// A command was refused or not confirmed, and has changed nothing. The text says why, and what to do.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Declined(pub String);

/// Prints the `consequences` of a command to standard error, and asks whether to go on, unless `yes` is set.
///
/// # Errors
/// The answer is not `yes`, or standard input is not a terminal. Piped input is never taken for an answer, because it may be
/// a backup or a passphrase.
pub fn ask(consequences: &str, yes: bool) -> Result<(), Declined> {
    terminal::complain(consequences);
    if yes {
        return Ok(());
    }
    if !io::stdin().is_terminal() {
        return Err(Declined(
            "nothing was changed: this needs confirmation, and standard input is not a terminal. Add --yes to confirm"
                .into(),
        ));
    }
    terminal::complain("Type yes to continue:");
    let mut answer = String::new();
    match io::stdin().lock().take(ANSWER_BYTES_MAX).read_line(&mut answer) {
        Ok(_) if answer.trim() == "yes" => Ok(()),
        _ => Err(Declined("nothing was changed: not confirmed".into())),
    }
}
