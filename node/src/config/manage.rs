//! The subcommands of `node account`, `node invite` and `node policy`. Doc comments are the text of `--help`.

use std::time::Duration;

use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use wire::limits::{INVITATION_USES_MAX, INVITATION_VALID_MS_MAX};
use wire::v2::admin::Setting;

use super::time::lifetime;

/// Commands for user accounts.
#[derive(Debug, Subcommand)]
pub enum AccountCommand {
    /// List the accounts
    List {
        /// Only those whose user name or nickname contains this text, or matches a pattern with * and ?
        #[arg(value_name = "PATTERN")]
        pattern: Option<String>,
    },
    /// Show one account
    Show {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
    },
    /// Create an account, even if sign-up is closed, and print a link with which its owner chooses a password
    Add {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
        /// Name that others see [default: the user name]
        #[arg(long, value_name = "TEXT")]
        nickname: Option<String>,
        /// Read the password from standard input, and print no link
        #[arg(long)]
        password_stdin: bool,
        /// Make the account an administrator
        #[arg(long)]
        admin: bool,
        /// Create a bot, and print the token that it uses as its password
        #[arg(long, conflicts_with_all = ["password_stdin", "admin"])]
        bot: bool,
    },
    /// Make an account an administrator
    Promote {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
    },
    /// Make an administrator an ordinary user, and revoke their invitations
    Demote {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
    },
    /// Log out all devices of an account, and refuse its logins until `unsuspend`
    Suspend {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
    },
    /// Let a suspended account log in again
    Unsuspend {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
    },
    /// Print a one-time link with which the owner chooses a new password. For a bot, replace its token
    Reset {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
        /// Lifetime of the link: 15m, 2h or 7d, at most 90d
        #[arg(long, value_name = "TIME", default_value = "4h", value_parser = link_lifetime)]
        valid: Duration,
    },
    /// Give an account a temporary password and log out all its devices, for clients that cannot open a link
    Password {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
    },
    /// Permanently delete an account. By default its messages stay in the conversations of others
    Delete {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
        /// Also delete every message that it has sent
        #[arg(long)]
        with_messages: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// After a theft: revoke all logins, passwords, links, bot tokens, webhooks and join codes, and print reset links
    RevokeAll {
        /// Keep the passwords of people. The thief has their hashes, and may have set some
        #[arg(long)]
        keep_passwords: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Log out every device of every account. Passwords, links and bot tokens stay valid
    LogoutAll {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// Commands for invitations.
#[derive(Debug, Subcommand)]
pub enum InviteCommand {
    /// Create an invitation, and print its link. A terminal also shows a QR code
    Create {
        /// Number of accounts that the link can create
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=INVITATION_USES_MAX))]
        uses: u64,
        /// Lifetime of the link: 15m, 2h or 7d, at most 90d
        #[arg(long, value_name = "TIME", default_value = "7d", value_parser = link_lifetime)]
        valid: Duration,
        /// Name or id of a room that the new accounts join; can be repeated
        #[arg(long = "room", value_name = "ROOM")]
        rooms: Vec<String>,
        /// Make a link that creates the first administrator, in place of an earlier one
        #[arg(long, conflicts_with_all = ["uses", "rooms"])]
        admin: bool,
    },
    /// List the invitations and password reset links that can still be used
    List,
    /// Revoke an invitation or a password reset link
    Revoke {
        /// Its id, as `invite list` shows it
        #[arg(value_name = "ID")]
        id: String,
    },
}

/// Commands for the settings of the whole cluster.
#[derive(Debug, Subcommand)]
pub enum PolicyCommand {
    /// Show the settings in effect
    Get,
    /// Change a setting on all servers. Their own flags for it have no effect from then on
    Set {
        /// The setting
        #[arg(value_name = "SETTING", value_parser = PossibleValuesParser::new(Setting::ALL.map(Setting::name)))]
        setting: String,
        /// For signup: open, invitation or closed. For room-creation: everybody or administrators. For message-days and
        /// device-days: a number, 0 for no limit. For default-room: the name or id of a public room, 0 for none
        #[arg(value_name = "VALUE")]
        value: String,
        /// Set message-days only for the room with this name or id
        #[arg(long, value_name = "ROOM")]
        room: Option<String>,
        /// Do not ask before a shorter message-days deletes messages
        #[arg(long)]
        yes: bool,
    },
}

fn link_lifetime(text: &str) -> Result<Duration, String> {
    lifetime(text, Duration::from_millis(INVITATION_VALID_MS_MAX))
}
