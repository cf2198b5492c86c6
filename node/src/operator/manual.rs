//! `--help`, man pages, completions for shells, and an example configuration, all made from the command line's definition.

use std::fmt::Write as _;
use std::fs;
use std::io;
use std::path::Path;

use clap::{Command, CommandFactory};
use clap_complete::{Generator as _, Shell};
use command_line::help::{self, Example, Group};

use crate::config::args::Cli;
use node_base::program::{NODE, PACKAGED, file_name};

/// Settings that belong to one start and have no key in the configuration file.
const OF_ONE_START: [&str; 4] = ["config", "join-code", "trust-data", "yes"];

/// Headings of `--help`, with their commands.
const GROUPS: [Group; 6] = [
    ("Install", &["setup", "init", "check"]),
    ("People and policy", &["account", "invite", "policy", "sign-in", "push", "calls", "audit"]),
    ("Monitor", &["status", "ready", "doctor", "log-level"]),
    ("Servers and certificates", &["join-code", "members", "reload", "ca", "web"]),
    ("Data", &["backup", "passphrase", "restore", "recover", "files", "records", "export", "import", "confirm-date"]),
    ("Help", &["help", "completions", "manual"]),
];

const EXAMPLES: [Example; 4] = [
    Example { purpose: "Start the first server, which prints the command for the next one", arguments: "" },
    Example { purpose: "Add a server", arguments: "--peers 192.168.1.5:5555 --join-code CODE" },
    Example { purpose: "Invite a class", arguments: "invite create --uses 30 --valid 2d" },
    Example { purpose: "Make a backup", arguments: "backup samira.backup" },
];

const EXIT_CODES: &str = "Exit codes: 0 success, 1 failure, 2 usage error, 3 removed from the cluster, 4 no majority, \
    5 stale or duplicated data directory";

/// The command line, with the headings and examples of its help.
pub fn command() -> Command {
    let usage = format!("{NODE} [OPTIONS]\n       {NODE} [OPTIONS] <COMMAND>");
    help::with_groups(
        Cli::command().override_usage(usage).after_help(EXIT_CODES),
        &NODE.to_string(),
        &GROUPS,
        &EXAMPLES,
    )
}

/// The completion script for a shell, for the name under which this program was started.
pub fn completions(shell: Shell) -> String {
    let program = file_name();
    with_name(&help::completions(Cli::command(), program, shell), program)
}

/// Writes the man pages, completions and example into a directory, for a program of this name.
///
/// # Errors
/// A file cannot be written.
pub fn write(directory: &Path, program: &'static str) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    let command = Cli::command().name(program);
    clap_mangen::generate_to(command.clone(), directory)?;
    for shell in [Shell::Bash, Shell::Fish, Shell::Zsh] {
        fs::write(directory.join(shell.file_name(program)), help::completions(command.clone(), program, shell))?;
    }
    fs::write(directory.join("server.example.toml"), example())?;
    // The help texts quote commands.
    fs::read_dir(directory)?.try_for_each(|entry| {
        let path = entry?.path();
        let is_ours = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(program));
        if is_ours { fs::write(&path, with_name(&fs::read_to_string(&path)?, program)) } else { Ok(()) }
    })
}

/// A configuration file with all settings as comments.
pub(super) fn example() -> String {
    let mut text = "# Settings of a Samira server. Each has its default until its line is uncommented.\n".to_owned();
    for argument in Cli::command().get_arguments().filter(|argument| !argument.is_hide_set()) {
        let Some(flag) = argument.get_long().filter(|flag| !OF_ONE_START.contains(flag)) else { continue };
        let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
        writeln!(text, "\n# {help}\n#{} = ", flag.replace('-', "_")).expect("text grows");
    }
    with_name(&text, PACKAGED)
}

/// Puts the name of the program into the commands that a help text quotes. These texts are doc comments, so they cannot
/// be formatted like other messages.
pub fn with_name(help: &str, program: &str) -> String {
    help.replace("`node ", &format!("`{program} "))
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::config::args::RunArgs;

    #[test]
    fn help_lists_every_command() {
        let help = command().render_help().to_string();
        for command in Cli::command().get_subcommands() {
            assert!(help.contains(&format!("\n  {:10} ", command.get_name())), "{command}");
        }
    }

    #[test]
    fn examples_of_the_help_are_valid() {
        for example in EXAMPLES {
            Cli::try_parse_from(["node"].into_iter().chain(example.arguments.split_whitespace())).unwrap();
        }
    }

    #[test]
    fn the_example_has_all_settings_of_the_file_and_no_others() {
        let example = example();
        let keys: Vec<&str> = example.lines().filter_map(|line| line.strip_circumfix('#', " = ")).collect();
        assert!(keys.len() > 20, "{example}");
        for key in &keys {
            // A table is a value of the wrong type for every setting, so a known key gives another error.
            let error = toml::from_str::<RunArgs>(&format!("{key} = {{}}")).unwrap_err().to_string();
            assert!(!error.contains("unknown field"), "{error}");
        }
        let error = toml::from_str::<RunArgs>("nothing = 1").unwrap_err().to_string();
        let known = error.rsplit("expected one of ").next().unwrap().matches('`').count() / 2;
        assert_eq!(keys.len(), known, "{error}");
    }

    #[test]
    fn an_existing_configuration_is_not_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let configuration = directory.path().join("server.toml");
        fs::write(&configuration, "message_days = 365").unwrap();
        write(directory.path(), "samira-node").unwrap();
        assert_eq!(fs::read_to_string(configuration).unwrap(), "message_days = 365");
    }

    #[test]
    fn generated_files_use_the_program_name() {
        let directory = tempfile::tempdir().unwrap();
        write(directory.path(), "samira-node").unwrap();
        for file in ["samira-node.1", "samira-node-backup.1", "samira-node.bash", "_samira-node", "server.example.toml"]
        {
            assert!(directory.path().join(file).exists(), "{file}");
        }
    }
}
