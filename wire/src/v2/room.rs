//! Rooms: their settings, the roles of their members, and the notices in their timelines (docs/adr/0048).

use super::alarm::Alarm;
use super::content::{messages, numbered};

messages! {
    /// Content of [`super::Request::Webhook`]. The client generates the code in the webhook's URL.
    Webhook<'a> {
        /// Id of the room.
        conversation: u64,
        /// Name under which the webhook posts.
        nickname: &'a str => public,
        /// SHA-256 of the code's text, in lowercase hexadecimal form.
        digest: &'a str => public,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Settings of a room.
    #[derive(Copy, Eq)]
    Room<'a> as OwnedRoom {
        /// Name, at most [`crate::limits::NAME_CHARS_MAX`] characters. It need not be unique.
        name: &'a str => public,
        /// Topic, one line of at most [`crate::limits::TOPIC_BYTES_MAX`] bytes.
        topic: &'a str => private,
        /// Whether the directory lists the room, and anybody may join it.
        public: bool,
        /// Whether new members can read earlier messages, back to the moment at which this was turned on.
        history: bool,
        /// Whether only moderators and owners may post.
        announce: bool,
        /// Whether the room is read-only.
        archived: bool,
        /// Whether the room is deleted, with all its messages. It then has no other key.
        gone: bool,
        /// Number of members. Changes are pushed only up to [`crate::limits::SMALL_ROOM_MEMBERS_MAX`]. Ignored in
        /// requests.
        size: u64,
        /// Change number of these settings. `configure` repeats the one that it has read.
        changed: u64,
        /// Days after which the room's messages are deleted, unless the cluster's period is shorter; 0 for no period of
        /// its own. Ignored in requests: `set_policy` changes it.
        days: u64,
        /// Id of the picture; 0 for none. Ignored in requests.
        picture: u64,
        /// Number of the [`AlarmMode`](super::alarm::AlarmMode) of an alarm room; 0 for other rooms. Ignored in
        /// requests: `set_alarms` changes it.
        alarm_mode: u64,
        /// Whether the room's alarms make no sound. Ignored in requests.
        silent: bool,
        /// The latest alarm, open or ended, unless its message is hidden from the user. Ignored in requests.
        alarm: Option<Alarm>,
    }

    /// An event in a room's timeline, such as "Ann removed Bob". Clients supply the wording.
    #[derive(Copy, Eq)]
    Notice as OwnedNotice {
        /// Number of an [`Act`]. Clients hide a notice whose act they do not know.
        act: u64,
        /// Id of the user who acted.
        by: u64,
        /// Id of the first user who was affected; 0 for none.
        user: u64,
        /// Number of users who were affected, including `user`.
        count: u64,
    }
}

numbered! {
    /// Relation of a user to a room. A higher role has all permissions of the lower ones.
    #[derive(PartialOrd, Ord)]
    Role {
        /// Not a member, and may not join.
        Banned = 1,
        /// Not a member.
        Out = 2,
        /// Reads and posts. In a public room, also adds people.
        Member = 3,
        /// Adds, removes and bans members, deletes their messages, and sets the topic.
        Moderator = 4,
        /// Changes all settings, and appoints moderators and owners.
        Owner = 5,
    }
}

impl Role {
    /// Whether a user with this role is in the room.
    #[must_use]
    pub const fn is_member(self) -> bool {
        self.number() >= Role::Member.number()
    }
}

impl Alarm {
    /// Whether a member may end the alarm and read its roll call. Besides the moderators, that is whoever has raised its
    /// first alert, for as long as they could raise another.
    #[must_use]
    pub fn is_managed_by(&self, user: u64, role: Role, members_may_raise: bool) -> bool {
        let in_charge = if self.in_charge == 0 { self.sender } else { self.in_charge };
        role >= Role::Moderator || (role.is_member() && user == in_charge && members_may_raise)
    }
}

impl Act {
    /// Whether the text of a notice with this act is a name or a topic that the acting user has chosen.
    #[must_use]
    pub const fn has_free_text(self) -> bool {
        matches!(self, Act::Created | Act::Renamed | Act::SetTopic)
    }
}

numbered! {
    /// What a [`Notice`] reports.
    Act {
        /// The room was created, perhaps with other members. The text of the message is its name.
        Created = 1,
        /// Users were added.
        Added = 2,
        /// The user joined.
        Joined = 3,
        /// The user left.
        Left = 4,
        /// Members were removed.
        Removed = 5,
        /// Users were banned.
        Banned = 6,
        /// Moderators or owners became ordinary members.
        MadeMember = 7,
        /// Members became moderators.
        MadeModerator = 8,
        /// Members became owners.
        MadeOwner = 9,
        /// The room was renamed. The text of the message is the new name.
        Renamed = 10,
        /// The topic was changed. The text of the message is the new topic, which may be empty.
        SetTopic = 11,
        /// The room was archived.
        Archived = 12,
        /// The room is no longer archived.
        Unarchived = 13,
        /// Anybody can join the room from now on.
        MadePublic = 14,
        /// The room is no longer public.
        MadePrivate = 15,
        /// New members can read the messages from here on.
        SharedHistory = 16,
        /// The room's retention period was changed. The text of the message is the number of days, 0 for none.
        SetRetention = 17,
        /// The webhook `user` was removed, because the account `by` that added it was deleted.
        WebhookEnded = 18,
        /// A moderator or an administrator has deleted messages of the users.
        DeletedMessages = 19,
        /// The room has another picture, or none.
        SetPicture = 20,
        /// A message was unpinned. Clients of release 0.1.0 know neither this act nor the following ones.
        Unpinned = 21,
        /// The room became an alarm room, or its alarms have other settings.
        EnabledAlarms = 22,
        /// The room is no longer an alarm room.
        DisabledAlarms = 23,
        /// An alarm was ended. After a roll call, `count` people have answered, and the text of the message is the
        /// number of all people in it.
        EndedAlarm = 24,
        /// As [`Act::EndedAlarm`], for a drill.
        EndedDrill = 25,
        /// The user has given the first answer to an alarm, which has ended it.
        AnsweredAlarm = 26,
        /// As [`Act::AnsweredAlarm`], for a drill.
        AnsweredDrill = 27,
    }
}

#[cfg(feature = "alloc")]
impl Copy for OwnedNotice {}
