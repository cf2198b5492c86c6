//! Arguments of `chat room`.

use clap::{Args, Subcommand, ValueEnum};
use client_core::model::{Role, RoomSettings};
use wire::limits::{ITEMS_PER_REQUEST_MAX, POLICY_DAYS_MAX};
use wire::names::nfc;

#[derive(Debug, Subcommand)]
pub(crate) enum RoomCommand {
    /// Create a room that you own; it is private unless you pass --public
    Create {
        /// Name of the room
        name: String,
        /// User names of the first members
        #[arg(value_name = "USER", num_args = 1..=ITEMS_PER_REQUEST_MAX)]
        users: Vec<String>,
        #[command(flatten)]
        settings: SettingsArgs,
    },
    /// List your rooms, or search the directory of public rooms
    List {
        /// Search the directory for part of a name, or for a pattern with `*` and `?`
        pattern: Option<String>,
        /// List the whole directory
        #[arg(long)]
        public: bool,
    },
    /// Show the settings of a room
    Show(RoomArg),
    /// Join a public room, or the rooms of an invitation link
    Join(RoomArg),
    /// Choose which of several rooms with the same name that name means on this profile
    Prefer(RoomArg),
    /// Leave a room
    Leave {
        #[command(flatten)]
        room: RoomArg,
        /// Do not ask for confirmation if you are the last member
        #[arg(long)]
        yes: bool,
    },
    /// Add people to a room
    Add(UsersArgs),
    /// Remove members from a room
    Remove {
        #[command(flatten)]
        users: UsersArgs,
        /// Also prevent them from joining or being added again
        #[arg(long)]
        ban: bool,
    },
    /// Lift a ban; this does not add anybody to the room
    Unban(UsersArgs),
    /// Change the role of a member
    Role {
        #[command(flatten)]
        room: RoomArg,
        /// User name of the member
        user: String,
        /// The new role
        role: RoleName,
    },
    /// List the members of a room, or those who have read one of your messages
    Members {
        #[command(flatten)]
        room: RoomArg,
        /// Part of a name, or a pattern with `*` and `?`
        pattern: Option<String>,
        /// Only members with this role
        #[arg(long)]
        role: Option<RoleName>,
        /// List banned users instead (moderators only)
        #[arg(long, conflicts_with_all = ["role", "read"])]
        banned: bool,
        /// Only those who have read your message with this number
        #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..))]
        read: Option<u64>,
    },
    /// Change the settings of a room
    Set {
        #[command(flatten)]
        room: RoomArg,
        /// Rename the room
        #[arg(long, help_heading = "Settings")]
        name: Option<String>,
        /// Delete messages once they are this many days old; 0 leaves that to the policy of the cluster
        #[arg(long, value_name = "N", help_heading = "Settings", value_parser = clap::value_parser!(u64).range(..=POLICY_DAYS_MAX))]
        days: Option<u64>,
        /// Do not ask before fewer --days delete messages
        #[arg(long, requires = "days")]
        yes: bool,
        #[command(flatten)]
        settings: SettingsArgs,
    },
    /// Add a webhook, and print the secret URL with which a program posts in Slack's format; `remove` revokes it
    Webhook {
        #[command(flatten)]
        room: RoomArg,
        /// Name under which it posts
        name: String,
    },
    /// Make a room read-only, and remove it from the directory
    Archive(RoomArg),
    /// Make an archived room writable again
    Unarchive(RoomArg),
    /// Delete a room and all its messages, for everybody
    Delete {
        #[command(flatten)]
        room: RoomArg,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct RoomArg {
    /// Name or id of the room
    pub(super) room: String,
}

#[derive(Debug, Args)]
pub(crate) struct UsersArgs {
    /// Name or id of the room
    pub(super) room: String,
    /// User names
    #[arg(value_name = "USER", required = true, num_args = 1..=ITEMS_PER_REQUEST_MAX)]
    pub(super) users: Vec<String>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum RoleName {
    Member,
    Moderator,
    Owner,
}

impl From<RoleName> for Role {
    fn from(name: RoleName) -> Self {
        match name {
            RoleName::Member => Self::Member,
            RoleName::Moderator => Self::Moderator,
            RoleName::Owner => Self::Owner,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
#[command(next_help_heading = "Settings")]
pub(crate) struct SettingsArgs {
    /// One line that describes the room; '' removes it
    #[arg(long, value_name = "TEXT")]
    topic: Option<String>,
    /// List the room in the directory, and let anybody join
    #[arg(long, conflicts_with = "private")]
    pub(super) public: bool,
    /// Only moderators and owners can add people
    #[arg(long)]
    private: bool,
    /// New members can read earlier messages, back to when this was turned on (default for a new public room)
    #[arg(long, conflicts_with = "no_history")]
    history: bool,
    /// New members can read only what is sent after they join
    #[arg(long)]
    no_history: bool,
    /// Only moderators and owners can post
    #[arg(long, conflicts_with = "no_announce")]
    announce: bool,
    /// All members can post
    #[arg(long)]
    no_announce: bool,
}

impl SettingsArgs {
    /// Returns `old` with the settings that were given.
    pub(super) fn applied_to(self, old: RoomSettings) -> RoomSettings {
        RoomSettings {
            topic: self.topic.map_or(old.topic, |topic| topic.trim().into()),
            public: self.public || (old.public && !self.private),
            history: self.history || (old.history && !self.no_history),
            announce: self.announce || (old.announce && !self.no_announce),
            ..old
        }
    }
}

/// A new name as the cluster takes it. Rooms are shown as `#name`, so people type the sign too.
pub(super) fn room_name(typed: &str) -> String {
    nfc(typed.trim_prefix('#').trim())
}
