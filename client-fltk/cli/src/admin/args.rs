//! Arguments of `chat admin`.

use admin_cli::args::{AccountCommand, AuditArgs, InviteCommand, PolicyCommand, UserArg};
use clap::Subcommand;
use client_core::admin::Setting;

#[derive(Debug, Subcommand)]
pub(crate) enum AdminCommand {
    /// List, promote, suspend, reset and delete accounts
    #[command(subcommand)]
    Account(AccountCommand),
    /// Create, list and revoke invitations
    #[command(subcommand)]
    Invite(InviteCommand),
    /// Create bot accounts, and manage their tokens
    #[command(subcommand)]
    Bot(BotCommand),
    /// Add microcontrollers, replace their keys, and show when they were last heard
    #[command(subcommand)]
    Board(BoardCommand),
    /// Show or change the settings of the cluster
    #[command(subcommand)]
    Policy(PolicyCommand),
    /// List the messages that users have reported, or resolve a report
    Reports {
        #[command(subcommand)]
        command: Option<ReportCommand>,
    },
    /// Print the audit log
    Audit(AuditArgs),
    /// Check the servers, and show their state and their problems
    Health,
    /// Confirm the servers' date after it has jumped, so that old messages are deleted again
    ConfirmDate {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Start a backup on the servers, or download one
    Backup {
        /// Save a new, encrypted backup in this ZIP file instead
        #[arg(long, value_name = "FILE")]
        download: Option<std::path::PathBuf>,
    },
    /// List all rooms, also private and archived ones
    Rooms {
        /// Part of a name, or a pattern with `*` and `?`
        #[arg(default_value = "")]
        pattern: String,
    },
    /// Make somebody an owner of any room; its members see a notice
    Owner {
        /// Name or id of the room
        room: String,
        /// User name of the new owner, which may be your own
        user: String,
    },
}

impl AdminCommand {
    /// The arguments that name a room, in the commands that `chat` shares with the server.
    pub(super) fn shared_room_arguments(&mut self) -> Vec<&mut String> {
        match self {
            Self::Invite(InviteCommand::Create { rooms, .. }) => rooms.iter_mut().collect(),
            Self::Policy(PolicyCommand::Set { setting: Setting::DefaultRoom, value, .. }) if value != "0" => {
                vec![value]
            }
            Self::Policy(PolicyCommand::Set { room: Some(room), .. }) => vec![room],
            _ => Vec::new(),
        }
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum BotCommand {
    /// Create a bot, and print the token that it uses as its password
    Add {
        /// The user name
        name: String,
        /// Display name; defaults to the user name
        #[arg(long)]
        nickname: Option<String>,
    },
    /// Replace the token of a bot, which logs it out, and print the new one
    Token(UserArg),
    /// Revoke the token of a bot, which logs it out
    Revoke(UserArg),
}

#[derive(Debug, Subcommand)]
pub(crate) enum BoardCommand {
    /// Create a bot account for a board, and print its secret key
    Add {
        /// The user name
        name: String,
    },
    /// Log out all devices of a bot, revoke its token, and print a new key for its board
    Key(UserArg),
    /// List the boards, and when each was last heard
    List,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReportCommand {
    /// Save the files of the reported message, and those that the reporter added
    Get {
        /// Id of the report
        id: u64,
        /// Directory to save them in
        #[arg(short, long, value_name = "DIR", default_value = ".")]
        output: std::path::PathBuf,
    },
    /// Remove a report, and keep the message
    Dismiss {
        /// Id of the report
        id: u64,
    },
    /// Delete the reported message for everybody, and remove the report
    Delete {
        /// Id of the report
        id: u64,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}
