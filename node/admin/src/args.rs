//! The command-line arguments of the shared commands. clap uses their doc comments as the text of `--help`.

#![expect(missing_docs, reason = "clap would show a type's doc comment in place of its command's help text")]

use std::num::NonZeroUsize;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand, value_parser};
use wire::limits::{INVITATION_USES_MAX, INVITATION_VALID_MS_MAX};
use wire::v2::admin::Setting;

use crate::time::{self, InvalidLifetime};

#[derive(Debug, Subcommand)]
pub enum AccountCommand {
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
    /// Make an administrator an ordinary user. Administrators can demote those who were promoted later
    Demote(UserArg),
    /// Log out all devices of an account, and refuse its logins
    Suspend(UserArg),
    /// Change the user name or the display name of an account
    Rename {
        #[command(flatten)]
        user: UserArg,
        /// The new user name
        #[arg(required_unless_present = "nickname")]
        new_name: Option<String>,
        /// The new display name
        #[arg(long)]
        nickname: Option<String>,
    },
    /// End a suspension
    Unsuspend(UserArg),
    /// Print a one-time link with which the owner chooses a new password. For a bot, replace its token
    Reset {
        #[command(flatten)]
        user: UserArg,
        /// Lifetime of the link: 15m, 2h or 7d. Administrators can choose at most 4h, and operators 90d
        #[arg(long, value_name = "TIME", default_value = "4h", value_parser = lifetime)]
        valid: Duration,
    },
    /// Turn off two-factor authentication for somebody who has lost their phone, and log them out
    ResetTwoFactor {
        #[command(flatten)]
        user: UserArg,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// End the pause of directory logins that follows too many wrong passwords
    ResumeLogins {
        /// The user name. Without one, the logins of everybody are resumed
        name: Option<String>,
    },
    /// Permanently delete an account. By default its messages stay in the conversations of others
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
pub struct UserArg {
    /// The user name
    pub name: String,
}

#[derive(Debug, Subcommand)]
pub enum InviteCommand {
    /// Create an invitation, and print its link. A terminal also shows a QR code
    Create {
        /// Number of accounts that the link can create
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u64).range(1..=INVITATION_USES_MAX))]
        uses: u64,
        /// Lifetime of the link: 15m, 2h or 7d, at most 90d
        #[arg(long, value_name = "TIME", default_value = "7d", value_parser = lifetime)]
        valid: Duration,
        /// Name or id of a room that the new accounts join; can be repeated
        #[arg(long = "room", value_name = "ROOM")]
        rooms: Vec<String>,
        /// A name for the list, such as "Class 7b"
        #[arg(long, value_name = "TEXT")]
        label: Option<String>,
        /// For operators: make a link that creates the first administrator, in place of an earlier one
        #[arg(long, conflicts_with_all = ["uses", "rooms"])]
        admin: bool,
    },
    /// List the invitations and password reset links, and who has used them
    List,
    /// Revoke an invitation or a password reset link
    Revoke {
        /// Its id, as `invite list` shows it
        id: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum PolicyCommand {
    /// Show the settings in effect
    Get,
    /// Set the name of the organisation, which the first page shows
    Name {
        /// The name, such as "Fjord School"
        name: String,
    },
    /// Set the link that "Start a meeting" posts, for meetings that are too large for a call
    MeetingUrl {
        /// The link, such as `https://meet.example.org/{id}`. Each meeting gets a random name in place of {id}
        #[arg(required_unless_present = "remove")]
        url: Option<String>,
        /// Remove the link, and with it the button
        #[arg(long, conflicts_with = "url")]
        remove: bool,
    },
    /// Change a setting
    Set {
        /// The setting
        #[arg(value_parser = setting())]
        setting: Setting,
        /// The new value; --help lists those of each setting
        value: String,
        /// Set message-days only for the room with this name or id
        #[arg(long)]
        room: Option<String>,
        /// Do not ask before a shorter message-days deletes messages
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub struct AuditArgs {
    /// Number of entries to show; the newest are chosen
    #[arg(short = 'n', long, value_name = "N", default_value = "100")]
    pub limit: NonZeroUsize,
    /// Show only entries before the one with this id
    #[arg(long, value_name = "ID")]
    pub before: Option<u64>,
}

/// Builds the parser for the name of a policy setting. `--help` lists each name with the values that the setting accepts.
fn setting() -> impl TypedValueParser<Value = Setting> {
    let possible_values = Setting::ALL.map(|setting| PossibleValue::new(setting.name()).help(setting.accepted()));
    PossibleValuesParser::new(possible_values).map(|name| {
        Setting::ALL.into_iter().find(|setting| setting.name() == name).expect("clap accepts only the listed names")
    })
}

/// Parses the lifetime of an invitation or a password reset link, from 1 second to [`INVITATION_VALID_MS_MAX`].
fn lifetime(text: &str) -> Result<Duration, InvalidLifetime> {
    time::lifetime(text, Duration::from_millis(INVITATION_VALID_MS_MAX))
}
