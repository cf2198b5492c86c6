//! The layout of `--help`, and completions for shells.

use std::fmt::Write as _;

use clap::Command;
use clap_complete::Shell;

/// A heading of `--help`, with the names of its commands.
pub type Group = (&'static str, &'static [&'static str]);

/// An example in `--help`.
#[derive(Debug, Clone, Copy)]
pub struct Example {
    /// What it does, as a sentence without its full stop.
    pub purpose: &'static str,
    /// What is typed after the name of the program.
    pub arguments: &'static str,
}

/// Lists the commands in `--help` under headings, followed by examples. clap has headings only for options. `program` is the
/// name under which the program was started.
///
/// # Panics
/// When a group has a name other than `help` that is not a subcommand with a description.
#[must_use]
pub fn with_groups(command: Command, program: &str, groups: &[Group], examples: &[Example]) -> Command {
    let mut text = String::new();
    for &(heading, names) in groups {
        writeln!(text, "{heading}:").expect("a string grows");
        for &name in names {
            let about = match command.find_subcommand(name).and_then(Command::get_about) {
                Some(about) => about.to_string(),
                // clap adds this command later.
                None if name == "help" => {
                    format!("Print this text, or with `{program} help COMMAND` that of a command")
                }
                None => panic!("{name} is not a documented command"),
            };
            writeln!(text, "  {name:13} {about}").expect("a string grows");
        }
        text.push('\n');
    }

    text.push_str("Examples:\n");
    for Example { purpose, arguments } in examples {
        writeln!(text, "  {purpose}:\n    $ {}", format!("{program} {arguments}").trim_end()).expect("a string grows");
    }
    command
        .mut_subcommands(|command| command.hide(true))
        .help_template(format!("{{about}}\n\n{{usage-heading}} {{usage}}\n\n{text}\n{{all-args}}{{after-help}}"))
}

/// The completion script for a shell. `command` must not come from [`with_groups`], which hides its subcommands.
#[must_use]
pub fn completions(mut command: Command, program: &str, shell: Shell) -> String {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, program, &mut script);
    // In half of its Bash script, clap_complete takes a hyphen in the program's name for a subcommand.
    String::from_utf8_lossy(&script).replace(&program.replace('-', "__subcmd__"), &program.replace('-', "__"))
}
