//! Reads environment variables. An empty one counts as unset, because Compose files and templates for systemd turn a
//! missing value into an empty one.

use std::env;

use clap::{Arg, Command};

/// The value of a variable, unless it is unset, empty or not UTF-8.
#[must_use]
pub fn read(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

/// Makes the options of a command, and those of its subcommands, ignore the variables that are empty now.
#[must_use]
pub fn ignore_empty(command: Command) -> Command {
    let ignore = |option: Arg| {
        let is_empty = option.get_env().and_then(env::var_os).is_some_and(|value| value.is_empty());
        if is_empty { option.env(None) } else { option }
    };
    command.mut_args(ignore).mut_subcommands(ignore_empty)
}
