//! Lets an option stand before its command, as in `node --data-dir DIR members list`.
//!
//! clap allows that only for options that all commands have, and the options of `node` differ from command to command.

use std::ffi::OsString;

use clap::{Arg, Command};

/// Moves the options that precede a command or a subcommand behind it. `arguments` begin with the name of the program, as
/// the result does. Everything from the first word that is neither a command nor a known option on stays in its place.
pub fn after_command(root: &Command, arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut rest = arguments.into_iter().peekable();
    let mut commands = Vec::from_iter(rest.next());
    let mut options = Vec::new();
    let mut command = root;
    while let Some(word) = rest.peek().filter(|_| command.has_subcommands()) {
        let word = word.to_string_lossy().into_owned();
        let (name, value) = word.split_once('=').unzip();
        if let Some(subcommand) = command.find_subcommand(&word) {
            command = subcommand;
            commands.extend(rest.next());
        } else if let Some(option) = [command, root].iter().find_map(|scope| find(scope, name.unwrap_or(&word))) {
            options.extend(rest.next());
            if option.get_action().takes_values() && value.is_none() {
                options.extend(rest.next());
            }
        } else {
            // `help` takes no options, but an alias such as `chat --profile work` adds some to every command.
            if word == "help" {
                options.clear();
            }
            break;
        }
    }
    commands.into_iter().chain(options).chain(rest).collect()
}

/// Finds an option such as `--json` or `-n` in a command, or else in its subcommands.
fn find<'c>(command: &'c Command, name: &str) -> Option<&'c Arg> {
    let is_named = |option: &&Arg| match name.strip_prefix("--") {
        Some(long) => option.get_long() == Some(long),
        None => option.get_short().is_some_and(|short| name == format!("-{short}")),
    };
    command.get_arguments().find(is_named).or_else(|| command.get_subcommands().find_map(|inner| find(inner, name)))
}

/// Whether the arguments of this process include `--json`. A usage error is then printed as JSON too, although clap stops at
/// the first mistake, which may come before that option.
#[must_use]
pub fn wants_json() -> bool {
    std::env::args_os().take_while(|word| word != "--").any(|word| word == "--json")
}

#[cfg(test)]
mod tests {
    use clap::ArgAction;

    use super::*;

    #[track_caller]
    fn check(typed: &str, expected: &str) {
        let json = Arg::new("json").long("json").action(ArgAction::SetTrue);
        let list = Command::new("list").arg(json).arg(Arg::new("limit").short('n'));
        let members = Command::new("members").subcommand(list);
        let root = Command::new("node").arg(Arg::new("name").long("name")).subcommand(members);
        let moved = after_command(&root, typed.split(' ').map(OsString::from));
        assert_eq!(moved, Vec::from_iter(expected.split(' ')));
    }

    #[test]
    fn options_move_behind_the_last_command() {
        check("node --json members list a", "node members list --json a");
        check("node --name=a members -n 5 --name b list", "node members list --name=a -n 5 --name b");
        check("node --name a help members", "node help members");
    }

    #[test]
    fn values_and_unknown_words_stay_in_place() {
        for typed in [
            "node --name members",
            "node --name",
            "node --typo members list",
            "node -- members",
            "node members list --json list",
        ] {
            check(typed, typed);
        }
    }
}
