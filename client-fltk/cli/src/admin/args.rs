//! Arguments of `chat admin`.

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand, value_parser};
use client_core::admin::Setting;
use wire::limits::{INVITATION_USES_MAX, INVITATION_VALID_MS_MAX};

use crate::duration_ms;

#[derive(Debug, Subcommand)]
pub(crate) enum AdminCommand {
    /// List, promote, suspend, reset and delete accounts
    #[command(subcommand, disable_help_subcommand = true)]
    Account(AccountCommand),
    /// Create, list and revoke invitations
    #[command(subcommand, disable_help_subcommand = true)]
    Invite(InviteCommand),
    /// Create bot accounts, and manage their tokens
    #[command(subcommand, disable_help_subcommand = true)]
    Bot(BotCommand),
    /// Show or change the settings of the cluster
    #[command(subcommand, disable_help_subcommand = true)]
    Policy(PolicyCommand),
    /// List the messages that users have reported, or resolve a report
    #[command(disable_help_subcommand = true)]
    Reports {
        #[command(subcommand)]
        command: Option<ReportCommand>,
    },
    /// Print the audit log
    Audit {
        /// Maximum number of entries
        #[arg(short, long, value_name = "N", default_value_t = 50, value_parser = value_parser!(u64).range(1..))]
        number: u64,
        /// Before the entry with this id
        #[arg(long, value_name = "ID", default_value_t = 0)]
        before: u64,
    },
    /// Show the state of the servers
    Health,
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

#[derive(Debug, Subcommand)]
pub(crate) enum AccountCommand {
    /// List accounts
    List {
        /// Part of a name, or a pattern with `*` and `?`
        #[arg(default_value = "")]
        pattern: String,
    },
    /// Show an account
    Show(UserArg),
    /// Make somebody an administrator
    Promote(UserArg),
    /// Step down as administrator; only an operator can demote another one
    Demote(UserArg),
    /// Log out all devices of an account, and refuse its logins
    Suspend(UserArg),
    /// End a suspension
    Unsuspend(UserArg),
    /// Print a link with which somebody sets a new password; it works once, within 4 hours
    Reset(UserArg),
    /// Delete an account
    Delete {
        #[command(flatten)]
        user: UserArg,
        /// Also delete all messages that it has sent
        #[arg(long)]
        with_messages: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct UserArg {
    /// The user name
    pub(super) name: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum InviteCommand {
    /// Create an invitation, and print its link. A terminal also shows a QR code
    Create {
        /// Number of accounts that the link can create
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u64).range(1..=INVITATION_USES_MAX))]
        uses: u64,
        /// Lifetime of the link: 15m, 2h or 7d, at most 90d
        #[arg(long = "valid", value_name = "TIME", default_value = "7d", value_parser = lifetime_ms)]
        valid_ms: u64,
        /// Name or id of a room that the new accounts join; can be repeated
        #[arg(long = "room", value_name = "ROOM")]
        rooms: Vec<String>,
    },
    /// List the invitations and password reset links that can still be used
    List,
    /// Revoke an invitation or a password reset link
    Revoke {
        /// Its id, as `chat admin invite list` shows it
        id: String,
    },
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
pub(crate) enum PolicyCommand {
    /// Show the settings in effect
    Get,
    /// Change a setting
    Set {
        /// The setting
        #[arg(value_parser = setting())]
        setting: Setting,
        /// For signup: open, invitation or closed. For room-creation: everybody or administrators. For message-days and
        /// device-days: a number, 0 for no limit. For default-room: the name or id of a public room, 0 for none
        value: String,
        /// Set message-days only for the room with this name or id
        #[arg(long)]
        room: Option<String>,
        /// Do not ask before a shorter message-days deletes messages
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReportCommand {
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

fn setting() -> impl TypedValueParser<Value = Setting> {
    let named = |name: String| Setting::ALL.into_iter().find(|setting| setting.name() == name).ok_or("unknown setting");
    PossibleValuesParser::new(Setting::ALL.map(Setting::name)).try_map(named)
}

fn lifetime_ms(text: &str) -> Result<u64, &'static str> {
    // A bare number would be seconds, which nobody means here.
    let ms = duration_ms(text).filter(|ms| (1..=INVITATION_VALID_MS_MAX).contains(ms) && text.parse::<u64>().is_err());
    ms.ok_or("expected a number and a unit, such as 15m, 2h or 7d, and at most 90d")
}
