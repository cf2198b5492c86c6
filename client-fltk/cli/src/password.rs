//! Reads passwords from standard input, the environment or a terminal prompt.

use std::io::{self, BufRead, IsTerminal, Read as _};

use client_core::command::Password;
use command_line::variables;
use zeroize::Zeroizing;

use crate::CliError;

/// Bytes of the longest line that is read as a password. The wrong file on standard input may have no line end at all.
const LINE_BYTES_MAX: usize = 1 << 20;

/// Source of all passwords of a command.
pub(crate) struct Source {
    /// Reads passwords from standard input, one per line.
    pub(crate) stdin: bool,
}

impl Source {
    /// Reads a password that exists already. Scripts may put it into the environment as `variable`.
    pub(crate) fn known(&self, prompt: &str, variable: &str) -> Result<Password, CliError> {
        self.read(prompt, variable).map(|typed| Password::of(&typed))
    }

    /// Reads a new password, which people have to type twice.
    pub(crate) fn new_one(&self, variable: &str, length_min: u64) -> Result<Password, CliError> {
        let typed = self.read("New password: ", variable)?;
        if let Some(why) = client_core::admin::password_too_short(&typed, length_min) {
            return Err(CliError::Usage(format!("the password is too short. {why}")));
        }
        if self.prompts(variable) && self.read("Confirm password: ", variable)? != typed {
            return Err(CliError::Usage("the passwords do not match: try again".to_owned()));
        }
        Ok(Password::of(&typed))
    }

    /// Whether [`Source::read`] would ask at the terminal.
    pub(crate) fn prompts(&self, variable: &str) -> bool {
        !self.stdin && variables::read(variable).is_none()
    }

    /// Reads any secret as it is typed.
    pub(crate) fn read(&self, prompt: &str, variable: &str) -> Result<Zeroizing<String>, CliError> {
        if self.stdin {
            let mut line = Zeroizing::new(String::new());
            let got = io::stdin().lock().take(LINE_BYTES_MAX as u64 + 1).read_line(&mut line);
            return match got {
                Ok(bytes) if bytes > LINE_BYTES_MAX => {
                    Err(CliError::Usage(format!("the password is too long: at most {LINE_BYTES_MAX} bytes")))
                }
                Ok(1..) => Ok(Zeroizing::new(line.trim_end_matches(['\n', '\r']).to_owned())),
                _ => Err(CliError::Usage("no password on standard input".to_owned())),
            };
        }
        if let Some(typed) = variables::read(variable) {
            return Ok(Zeroizing::new(typed));
        }
        if !io::stdin().is_terminal() {
            let text = format!("cannot prompt for the password without a terminal: use --password-stdin or {variable}");
            return Err(CliError::Usage(text));
        }
        let typed = rpassword::prompt_password(prompt).map(Zeroizing::new);
        typed.map_err(|error| CliError::Usage(format!("cannot ask for the password: {error}")))
    }
}
