//! The rows of rooms (docs/adr/0048). They enter the state hash, so their fields never change after a release.

use serde::{Deserialize, Serialize};
use wire::v2::room::{Act, Role};

use crate::alarm::Alarms;

/// Settings and size of a room. The default is that of a deleted room, which keeps nothing but its id.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Room {
    /// Whether the room is in use.
    pub state: RoomState,
    /// Name, which need not be unique.
    pub name: String,
    /// Search key of the name.
    pub search: String,
    /// Topic; empty for none.
    pub topic: String,
    /// Whether anybody may find and join the room.
    pub public: bool,
    /// Floor of a new member. `None` if new members see no earlier message.
    pub history_from: Option<u64>,
    /// Whether only moderators and owners may post.
    pub announce: bool,
    /// Number of members.
    pub size: u64,
    /// Number of the last change of the settings, which do not include the size.
    pub changed: u64,
    /// Retention of the room's messages.
    pub retention: Retention,
    /// Id of the picture; 0 for none.
    pub picture: u64,
    /// Alarm settings and the latest alarm. Other rooms are hashed without this field, as release 0.1.0 hashes them.
    #[serde(skip_serializing_if = "Alarms::is_unused")]
    pub alarms: Alarms,
}

impl Room {
    /// Whether ordinary members may raise alarms, if the room has those.
    pub fn lets_members_raise(&self) -> bool {
        !self.public && !self.announce
    }

    /// Whether a user with this role may end the latest alarm and read its roll call.
    pub fn is_in_charge(&self, user: u64, role: Role) -> bool {
        self.alarms.wire().is_some_and(|alarm| alarm.is_managed_by(user, role, self.lets_members_raise()))
    }
}

/// Retention period of a room, and how far its messages have expired.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Retention {
    /// Days after which messages are deleted, unless the cluster's period is shorter; 0 for no period of its own.
    pub days: u64,
    /// Messages up to this number have expired. No member's floor is lower.
    pub floor: u64,
}

/// Stage in the life of a room.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub enum RoomState {
    /// Members may post.
    Live,
    /// The room is read-only.
    Archived,
    /// The room is deleted for good.
    #[default]
    Gone,
}

/// Relation of a user to a room. It remains after the user has left, as a tombstone for sync.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Membership {
    /// Role of the user.
    pub role: Role,
    /// The user sees nothing about messages up to this number. It never decreases, and storage reads it as at least
    /// [`Retention::floor`].
    pub floor: u64,
    /// Messages up to this number are read. Never below `floor`.
    pub read: u64,
    /// Number of the change by which the user last became a member.
    pub joined: u64,
}

impl Membership {
    /// Membership of a user who has had nothing to do with the room.
    pub const NONE: Membership = Membership { role: Role::Out, floor: 0, read: 0, joined: 0 };
}

/// An event in a room's timeline. It is stored as a message with sender 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// What happened.
    pub act: Act,
    /// Id of the user who acted.
    pub by: u64,
    /// Id of the first affected user; 0 for none.
    pub user: u64,
    /// Number of affected users.
    pub count: u64,
}

/// An incoming webhook; see [`crate::features::webhooks`]. It is stored under the SHA-256 of its code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    /// Id of its account.
    pub user: u64,
    /// Id of its room.
    pub room: u64,
    /// Id of the user who created it.
    pub by: u64,
}

/// Selects webhooks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WebhookFilter {
    /// The one with this account.
    User(u64),
    /// Those of the room with this id.
    In(u64),
    /// Those that the user with this id has created.
    MadeBy(u64),
    /// The same, including those that were revoked.
    EverMadeBy(u64),
}
