//! The rows of rooms (docs/adr/0048). They enter the state hash, so their fields never change after a release.

use std::collections::BTreeSet;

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
    /// Who has chosen the name, the topic and the picture. Entries of releases before 0.3.0 record nobody.
    #[serde(skip_serializing_if = "Authors::is_unknown")]
    pub authors: Authors,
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

/// Who has chosen what members see of a room, so that a block can hide it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authors {
    /// Origin of the name.
    pub name: Naming,
    /// The name that the room had before the author of the present one took to renaming it.
    pub earlier: Option<EarlierName>,
    /// Id of the user who has set the topic; 0 if that is not known.
    pub topic: u64,
    /// Id of the user who has set the picture; 0 if that is not known.
    pub picture: u64,
}

impl Authors {
    /// Whether nobody is recorded.
    pub fn is_unknown(&self) -> bool {
        *self == Authors::default()
    }

    /// Ids of all known authors.
    pub fn users(&self) -> BTreeSet<u64> {
        let earlier = self.earlier.as_ref().map_or(0, |earlier| earlier.naming.by);
        [self.name.by, earlier, self.topic, self.picture].into_iter().filter(|&user| user != 0).collect()
    }

    /// Records that a new name replaces `former`.
    pub(crate) fn rename(&mut self, former: &str, naming: Naming) {
        // Otherwise a second rename would push out the name that the author's blockers still see.
        if self.earlier.is_none() || self.name.by != naming.by {
            self.earlier = Some(EarlierName { name: former.to_owned(), naming: self.name, replaced: naming.changed });
        }
        self.name = naming;
    }
}

/// The choice of a room's name.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Naming {
    /// Id of the user who has chosen it; 0 if that is not known.
    pub by: u64,
    /// Number of that change.
    pub changed: u64,
}

/// A name that a room no longer has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierName {
    /// The name.
    pub name: String,
    /// Its origin.
    pub naming: Naming,
    /// Number of the change that has replaced it.
    pub replaced: u64,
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
