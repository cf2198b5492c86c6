//! `chat`: a client for terminals, scripts and bots, on the same library as the desktop client.
//!
//! `main` reads the command line and sets the exit code. `client` waits for the driver, `commands` runs the commands,
//! `room` manages rooms, `alarm` raises and answers alarms, `admin` has the commands of administrators, `files` transfers
//! attachments, and `tail` follows conversations. `show` prints for people, `json` for programs. `password` reads passwords,
//! `input` reads messages, `who` reads names, `confirm` asks before a loss, and `output` owns standard output and standard
//! error.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod admin;
mod alarm;
mod blocks;
mod board;
mod client;
mod commands;
mod confirm;
mod files;
mod filters;
mod help;
mod input;
mod invited;
mod json;
mod messaging;
mod output;
mod password;
mod remote;
mod room;
mod room_names;
mod secrets;
mod show;
mod sign_in;
mod tail;
mod who;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{CommandFactory, FromArgMatches as _, Parser, Subcommand};
use client_core::limits::DAY_MS;
use client_native::options::Options;
use command_line::{options, variables};
use wire::limits::ALARM_DELAY_MS_MAX;
use wire::v2::Code;

/// The `--timeout` of every command but `alarm raise`.
const TIMEOUT_DEFAULT: Duration = Duration::from_secs(10);

/// Command-line client for a Samira cluster
///
/// WHO is a user name, room:NAME for a room, or a conversation number such as '#7'. '#NAME' is a room too; quote it, or
/// the shell treats it as a comment. @NAME always means a user. Passwords are prompted for, or read from
/// SAMIRA_PASSWORD or, with --password-stdin, from standard input.
#[derive(Debug, Parser)]
#[command(
    name = "chat",
    version,
    after_help = "Exit codes: 0 success, 1 refused, 2 usage error, 3 no server reached, 4 not logged in, \
                  5 done but the output could not be written"
)]
struct Cli {
    #[command(flatten)]
    options: Options,
    /// Print one JSON object per line
    #[arg(long, global = true)]
    json: bool,
    /// Read passwords from standard input, one per line
    #[arg(long, global = true)]
    password_stdin: bool,
    /// Timeout for connecting and for storing a message: 10s, 500ms, 2m [default: 10s; for alarm raise 2m]
    #[arg(long, global = true, value_name = "TIME", value_parser = duration)]
    timeout: Option<Duration>,
    #[command(subcommand)]
    command: ChatCommand,
}

impl Cli {
    /// The time that the command may take. An alarm is worth trying for longer than a message, but must not be late.
    fn timeout(&self) -> Duration {
        if let ChatCommand::Alarm { command: alarm::AlarmCommand::Raise(_) } = self.command {
            let delay_max = Duration::from_millis(ALARM_DELAY_MS_MAX);
            return self.timeout.map_or(delay_max, |timeout| timeout.min(delay_max));
        }
        self.timeout.unwrap_or(TIMEOUT_DEFAULT)
    }
}

/// Commands of the command line.
#[derive(Debug, Subcommand)]
enum ChatCommand {
    /// Create an account and log in; give an invitation as --connect LINK
    Signup {
        /// The user name
        name: String,
        /// Display name; defaults to the user name
        #[arg(long)]
        nickname: Option<String>,
    },
    /// Log in with a password, or without NAME with a login link, which is prompted for
    Login {
        /// The user name
        name: Option<String>,
        /// Use your account in the organisation's directory
        #[arg(long, requires = "name")]
        directory: bool,
        /// User name for this chat, if that of the directory is taken. Otherwise it is ignored
        #[arg(long = "as", value_name = "NAME", requires = "directory")]
        own_name: Option<String>,
    },
    /// Show, turn on or turn off two-factor authentication
    TwoFactor {
        /// The new state
        #[arg(value_parser = ["on", "off"])]
        state: Option<String>,
    },
    /// Set a new password with a reset link, which is prompted for, and log in
    Reset,
    /// Log this device out and delete its local data
    Logout {
        /// Log out even if unsent messages would be lost
        #[arg(long)]
        discard: bool,
    },
    /// Send a message and wait until the cluster has stored it; @NAME and @all mention people
    Send {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// The message. With - or no text, read standard input. Scripts must pass other people's text that way
        text: Vec<String>,
        /// Remove colour codes and other control characters, and turn carriage returns into line feeds
        #[arg(long)]
        strip_controls: bool,
        /// Queue the message in the outbox and return; the next command sends it
        #[arg(long)]
        queue: bool,
        /// Reply to the message with this number, as shown by history
        #[arg(long, value_name = "NUMBER")]
        reply_to: Option<u64>,
        /// Attach a file, up to 10 times. A PATH of - is standard input. The text is then optional, and read only with -
        #[arg(long, value_name = "PATH")]
        file: Vec<PathBuf>,
        /// Name of the file that --file - reads [default: stdin]
        #[arg(long, value_name = "NAME")]
        file_name: Option<String>,
        /// Send photos and videos byte for byte, with the GPS position that is otherwise removed
        #[arg(long, requires = "file")]
        original: bool,
    },
    /// Download the files of a message and verify them; an existing file is never replaced
    Get {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by history
        number: u64,
        /// Directory to save in, or - for standard output
        #[arg(short, long, value_name = "DIR", default_value = ".")]
        output: PathBuf,
    },
    /// Print unread messages, then follow new ones
    Tail {
        /// Only this conversation: a user name, room:NAME, or '#N'
        who: Option<String>,
        /// Do not mark messages as read; a script does that with ack once it has handled them
        #[arg(long)]
        keep_unread: bool,
        /// Start after the message with this number, read or not; 0 is the beginning
        #[arg(long, value_name = "NUMBER", requires = "who")]
        after: Option<u64>,
    },
    /// Acknowledge a message from tail --keep-unread: mark it and all earlier ones as read
    Ack {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by tail
        number: u64,
    },
    /// Print earlier messages
    History {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Maximum number of messages
        #[arg(short, long, value_name = "N", default_value_t = 20)]
        number: u64,
        /// Before this message
        #[arg(long, value_name = "NUMBER", default_value_t = 0)]
        before: u64,
    },
    #[command(flatten)]
    Messaging(messaging::MessagingCommand),
    /// List people; * and ? are wildcards
    Users {
        /// Part of a name, or a pattern with `*` and `?`
        #[arg(default_value = "")]
        pattern: String,
    },
    /// List conversations: pinned ones first, then by newest message
    Conversations,
    /// Create, find, join and manage rooms
    ///
    /// To talk in a room, use send, tail and history with room:NAME, as in `chat send room:lab hello`.
    Room {
        #[command(subcommand)]
        command: room::RoomCommand,
    },
    /// Raise, answer, show and end alarms
    ///
    /// An alarm notifies the members of an alarm room until they answer, even during quiet hours and do not disturb.
    Alarm {
        #[command(subcommand)]
        command: alarm::AlarmCommand,
    },
    /// Keep a conversation at the top of the list, on all your devices; or pin a message for all members
    Pin {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by history
        number: Option<u64>,
    },
    /// Return a pinned conversation to its usual place, or unpin a message
    Unpin {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by history
        number: Option<u64>,
    },
    /// Mark everything in a conversation as read
    Read {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
    },
    /// Delete messages for everybody: your own, or as a moderator of a room those of lower roles
    Delete {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message numbers, as shown by history
        #[arg(required = true)]
        numbers: Vec<u64>,
    },
    /// Refuse direct messages from somebody, and hide their messages in rooms
    Block {
        /// The user name
        name: String,
    },
    /// Undo a block
    Unblock {
        /// The user name
        name: String,
    },
    /// List the people that you have blocked
    Blocked,
    /// Report a message, a room or a person to the administrators
    Report {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by history, unless you report the room or person; then why you report it
        #[arg(value_name = "NUMBER] [REASON")]
        words: Vec<String>,
        /// Add a screenshot; can be repeated
        #[arg(long, value_name = "PATH")]
        file: Vec<PathBuf>,
    },
    /// Print all conversations and messages that you can see, as JSON Lines
    Export,
    /// List the devices that are logged in, log one out, or add a board
    Devices {
        #[command(subcommand)]
        command: Option<DevicesCommand>,
    },
    /// Change your nickname
    Nickname {
        /// The new nickname
        text: String,
    },
    /// Set how many unread messages are delivered at a time
    Limit {
        /// Number of messages, from 1
        number: u64,
    },
    /// Change the password; all other devices are logged out
    Passwd,
    /// Manage the account
    Account {
        #[command(subcommand)]
        command: AccountCommand,
    },
    /// List pending and refused messages, or send or discard one
    Outbox {
        #[command(subcommand)]
        command: Option<OutboxCommand>,
    },
    /// Show the state of the connection and the profile
    Status,
    /// Print the completion script for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// For administrators: accounts, invitations, bots, policy, reports and the audit log
    Admin {
        #[command(subcommand)]
        command: admin::AdminCommand,
    },
}

#[derive(Debug, Subcommand)]
enum OutboxCommand {
    /// Send a message that was refused, or was waiting when this device was logged out
    Send {
        /// Its number in the outbox list
        number: u64,
    },
    /// Discard an unsent message
    Discard {
        /// Its number in the outbox list
        number: u64,
    },
}

#[derive(Debug, Subcommand)]
enum DevicesCommand {
    /// Create a device for a microcontroller, and print its secret key
    Add {
        /// Account that the board acts for; its password is prompted for
        account: String,
        /// Name in the list of devices
        #[arg(long, default_value = "board")]
        name: String,
    },
    /// Print a link that logs another device in
    Link,
    /// Log a device out
    Revoke {
        /// Id of the device
        id: u64,
    },
}

#[derive(Debug, Subcommand)]
enum AccountCommand {
    /// Delete the account; recipients keep their messages
    Delete {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// Why a command did not complete. Determines the exit code.
#[derive(Debug)]
enum CliError {
    /// The command was refused, for a reason that has no code in the protocol.
    Refused(String),
    /// The cluster refused the command with this code, or would have.
    RefusedWith(Code, String),
    /// An alarm was raised, but nobody has answered it.
    Unanswered(String),
    /// Usage error.
    Usage(String),
    /// No server can be reached.
    Unreachable(String),
    /// A write got no answer in time, and may apply later.
    OutcomeUnknown(String),
    /// Nobody is logged in with this profile.
    NotLoggedIn(String),
    /// The program that owns the profile has ended while this one was attached to it.
    Detached,
    /// The reader of standard output has closed it, which is no error.
    OutputClosed,
    /// Standard output cannot be written. The command itself was done, so a script must not repeat it.
    OutputFailed(String),
}

impl CliError {
    fn code(&self) -> u8 {
        match self {
            Self::Refused(_) | Self::RefusedWith(..) | Self::Unanswered(_) => 1,
            Self::Usage(_) => 2,
            Self::Unreachable(_) | Self::OutcomeUnknown(_) | Self::Detached => 3,
            Self::NotLoggedIn(_) => 4,
            Self::OutputFailed(_) => 5,
            Self::OutputClosed => 0,
        }
    }

    /// Stable name for scripts.
    fn name(&self) -> String {
        let name = match self {
            Self::RefusedWith(code, _) => return json::code_name(*code),
            Self::Refused(_) => "refused",
            Self::Unanswered(_) => "unanswered",
            Self::Usage(_) => "usage",
            Self::Unreachable(_) => "unreachable",
            Self::OutcomeUnknown(_) | Self::Detached => "outcome_unknown",
            Self::NotLoggedIn(_) => "not_logged_in",
            Self::OutputClosed | Self::OutputFailed(_) => "output_failed",
        };
        name.to_owned()
    }

    /// Changes the text of a refusal, and keeps its code.
    fn map_refusal(mut self, change: impl FnOnce(&str) -> String) -> Self {
        if let Self::Refused(text) | Self::RefusedWith(_, text) = &mut self {
            *text = change(text);
        }
        self
    }

    fn text(&self) -> &str {
        match self {
            Self::Refused(text)
            | Self::RefusedWith(_, text)
            | Self::Unanswered(text)
            | Self::Usage(text)
            | Self::Unreachable(text)
            | Self::OutcomeUnknown(text)
            | Self::NotLoggedIn(text)
            | Self::OutputFailed(text) => text,
            Self::Detached => {
                "the program that owns this profile exited without an answer; check the outbox and the history before you resend"
            }
            Self::OutputClosed => "",
        }
    }
}

fn main() -> ExitCode {
    client_native::platform::disable_core_dumps();
    let mut out = output::Output::default();
    let outcome = match parse() {
        Ok(cli) => {
            out.json = cli.json;
            run(cli, &mut out)
        }
        Err(mut usage) if usage.use_stderr() => {
            if usage.kind() == ErrorKind::MissingRequiredArgument {
                add_comment_tip(&mut usage);
            }
            out.json = options::wants_json();
            if !out.json {
                usage.exit()
            }
            Err(CliError::Usage(usage.to_string().trim_start_matches("error: ").trim_end().to_owned()))
        }
        // clap itself would exit with 0 even if the help or the version cannot be written.
        Err(help) => {
            out.line(help.to_string().replace("`chat ", &format!("`{} ", output::CHAT)).trim_end());
            Ok(())
        }
    };
    // The profile is free again by now, so a slow reader keeps no other command waiting.
    let flushed = out.flush();
    match outcome.and(flushed) {
        Ok(()) => ExitCode::SUCCESS,
        Err(stop) => {
            out.error(&stop);
            ExitCode::from(stop.code())
        }
    }
}

/// The command line, with the headings and examples of its help.
fn command() -> clap::Command {
    let program = output::CHAT.to_string();
    let command = Cli::command().override_usage(format!("{program} [OPTIONS] <COMMAND>"));
    command_line::help::with_groups(command, &program, &help::GROUPS, &help::EXAMPLES)
}

/// Parses the arguments and the environment of this process.
fn parse() -> Result<Cli, clap::Error> {
    let command = variables::ignore_empty(command());
    let arguments = options::after_command(&command, std::env::args_os());
    Cli::from_arg_matches(&command.try_get_matches_from(arguments)?)
}

/// Explains a missing WHO or ROOM, which is what a shell makes of `chat send #lab hello`.
fn add_comment_tip(usage: &mut clap::Error) {
    let Some(ContextValue::Strings(missing)) = usage.get(ContextKind::InvalidArg) else { return };
    let instead = match missing.first().map(String::as_str) {
        Some("<WHO>") => "write room:NAME or quote it",
        Some("<ROOM>") => "write the room's name without it",
        _ => return,
    };
    let tip = format!("a shell treats # as the start of a comment; {instead}");
    usage.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
}

fn run(cli: Cli, out: &mut output::Output) -> Result<(), CliError> {
    // This must work without a home directory or a valid link.
    if let ChatCommand::Completions { shell } = cli.command {
        out.line(command_line::help::completions(Cli::command(), &output::CHAT.to_string(), shell).trim_end());
        return Ok(());
    }
    let timeout = cli.timeout();
    let settings = cli.options.into_settings().map_err(|error| CliError::Usage(error.to_string()))?;
    let secrets = password::Source { stdin: cli.password_stdin };
    commands::run(cli.command, settings, &secrets, timeout, out)
}

/// Why a command-line value is not a usable duration.
#[derive(Debug, PartialEq, thiserror::Error)]
enum InvalidDuration {
    #[error("at most a day")]
    TooLong,
    #[error("expected a number and a unit: 10s, 500ms, 2m")]
    Malformed,
}

fn duration(text: &str) -> Result<Duration, InvalidDuration> {
    match duration_ms(text) {
        // A day is longer than anybody waits for a message.
        Some(ms @ ..=DAY_MS) => Ok(Duration::from_millis(ms)),
        Some(_) => Err(InvalidDuration::TooLong),
        None => Err(InvalidDuration::Malformed),
    }
}

/// Parses a number with a unit from `ms` to `d`. A number without a unit is one of seconds.
fn duration_ms(text: &str) -> Option<u64> {
    let units = [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", DAY_MS)];
    let found = units.into_iter().find_map(|(unit, unit_ms)| Some((text.strip_suffix(unit)?, unit_ms)));
    let (number, unit_ms) = found.unwrap_or((text, 1_000));
    Some(number.parse::<u64>().ok()?.saturating_mul(unit_ms))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn help_lists_every_command() {
        let help = command().render_help().to_string();
        for command in Cli::command().get_subcommands() {
            assert!(help.contains(&format!("\n  {:13} ", command.get_name())), "{command}");
        }
    }

    #[test]
    fn examples_of_the_help_are_valid() {
        for example in help::EXAMPLES {
            Cli::try_parse_from(["chat"].into_iter().chain(example.arguments.split(' '))).unwrap();
        }
    }

    #[test]
    fn duration_arguments_have_units() {
        let check =
            |text, expected: Option<u64>| assert_eq!(duration(text).ok().map(|time| time.as_millis() as u64), expected);
        check("10s", Some(10_000));
        check("500ms", Some(500));
        check("2m", Some(120_000));
        check("24h", Some(DAY_MS));
        check("2d", None);
        check("3", Some(3_000));
        check("1441m", None);
        check("x", None);
        check("", None);
        check("-1s", None);
    }

    #[test]
    fn alarm_is_tried_for_two_minutes_at_most() {
        let timeout_s = |line: &str| Cli::try_parse_from(line.split(' ')).unwrap().timeout().as_secs();
        assert_eq!(timeout_s("chat alarm raise lab"), 120);
        assert_eq!(timeout_s("chat alarm raise lab --timeout 1h"), 120);
        assert_eq!(timeout_s("chat alarm raise lab --timeout 20s"), 20);
        assert_eq!(timeout_s("chat alarm answer"), 10);
    }

    #[test]
    fn messages_may_begin_with_a_dash() {
        let cli = Cli::try_parse_from(["chat", "send", "bo", "--", "-x", "y"]).unwrap();
        assert_matches!(cli.command, ChatCommand::Send { text, .. } if text == ["-x", "y"]);
        let cli = Cli::try_parse_from(["chat", "send", "bo", "-"]).unwrap();
        assert_matches!(cli.command, ChatCommand::Send { text, queue: false, .. } if text == ["-"]);
        // Options may come last, so that a mistyped one is not sent as text.
        let cli = Cli::try_parse_from(["chat", "send", "bo", "a", "b", "--queue", "--json"]).unwrap();
        assert!(cli.json && matches!(cli.command, ChatCommand::Send { text, queue: true, .. } if text == ["a", "b"]));
        assert!(Cli::try_parse_from(["chat", "send", "bo", "--quue"]).is_err());
    }
}
