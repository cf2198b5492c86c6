//! Strings about rooms.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const ARCHIVED_LOWER: &str = "archived";
pub const BANNED: &str = "Banned";
pub const NOT_A_MEMBER: &str = "Not a member";
pub const MEMBER: &str = "Member";
pub const MODERATOR: &str = "Moderator";
pub const OWNER: &str = "Owner";
pub const READ_ONLY_ORPHANED: &str = "This is a read-only copy on this device.";
pub const READ_ONLY_DELETED: &str = "This room was deleted.";
pub const READ_ONLY_NOT_MEMBER: &str = "You are no longer a member of this room.";
pub const READ_ONLY_BANNED: &str = "You were banned from this room.";
pub const READ_ONLY_ARCHIVED: &str = "This room is archived.";
pub const READ_ONLY_ANNOUNCEMENTS: &str = "Only moderators and owners can post here.";
pub const READ_ONLY_BLOCKED: &str = "You have blocked this person. Neither of you can write here.";
pub const COPY_DRAFT: &str = "Copy draft";
pub const JOIN: &str = "Join";
pub const UNARCHIVE: &str = "Unarchive";
pub const REMOVE_ITEM: &str = "Remove…";
pub const ADMINS_CREATE: &str = "Only administrators can create rooms here.";
pub const YOU_LOWER: &str = "you";
pub const NEW_ROOM: &str = "New room";
pub const BANNED_PEOPLE: &str = "Banned people";
pub const READ_BY: &str = "Read by";
pub const SEARCH_MEMBERS: &str = "Search members";
pub const ADD_PEOPLE_HINT: &str = "Type a name, then Enter";
pub const NOBODY_IS_BANNED: &str = "Nobody is banned.";
pub const CANNOT_CANCEL: &str = "This can no longer be cancelled.";
pub const MAY_BE_OUTDATED: &str = "No connection. This may be out of date.";
pub const WRITE_QUEUED: &str = "This is sent when the connection is back.";
pub const SHOW_MORE: &str = "Show more";
pub const JOINED: &str = "Joined";
pub const NO_SUCH_PUBLIC_ROOM: &str = "No public rooms found.";
pub const CREATE_A_ROOM: &str = "Create a room";
pub const CREATE_FIRST_ROOM: &str = "There are none yet. Create the first one.";
pub const NO_PUBLIC_ROOMS: &str = "There are none yet.";
pub const PUBLIC_ROOMS: &str = "Public rooms";
pub const NAME: &str = "Name";
pub const TOPIC: &str = "Topic";
pub const PUBLIC: &str = "Public";
pub const PUBLIC_ABOUT: &str = "Anybody can find the room and join it.";
pub const SHARE_HISTORY: &str = "Share history";
pub const SHARE_HISTORY_ABOUT: &str = "New members can read earlier messages, back to when this was turned on.";
pub const ANNOUNCEMENTS_ONLY: &str = "Announcements only";
pub const ANNOUNCEMENTS_ABOUT: &str = "Only moderators and owners can post.";
pub const CREATE_ROOM: &str = "Create room";
pub const ARCHIVED_ABOUT: &str = "This room is archived, so nobody can post in it.";
pub const OWNERS_CHANGE_OTHER_SETTINGS: &str = "Only owners change the other settings.";
pub const KEEP_EDITING: &str = "Keep editing";
pub const DISCARD_CHANGES: &str = "Discard changes";
pub const OWNERS_CHANGE_SETTINGS: &str = "Only owners change the settings.";
pub const NO_SUCH_MEMBER: &str = "No members found.";
pub const NO_READERS: &str = "Nobody has read this message yet.";
pub const STEP_DOWN_ITEM: &str = "Step down…";
pub const MESSAGE_PERSON: &str = "Message";
pub const LIFT_BAN: &str = "Lift ban";
pub const DEMOTE_TO_MEMBER: &str = "Demote to member";
pub const MAKE_MODERATOR: &str = "Make moderator";
pub const MAKE_OWNER_ITEM: &str = "Make owner…";
pub const REMOVE_FROM_ROOM_ITEM: &str = "Remove from room…";
pub const BAN_ITEM: &str = "Ban…";
pub const ADD: &str = "Add";
pub const IN_THE_ROOM: &str = "In the room";
pub const MODERATORS_ADD: &str = "Only moderators and owners can add people here.";
pub const LEAVE_ROOM: &str = "Leave room";
pub const BAN: &str = "Ban";
pub const STEP_DOWN_QUESTION: &str = "You become an ordinary member, and cannot undo that.";
pub const MAKE_OWNER: &str = "Make owner";
pub const CONTINUE: &str = "Continue";
pub const LEAVE_AS_LAST_MEMBER: &str = " You are its last member, so it will be archived for good.";
pub const LEAVE_AS_OWNER: &str = " If you are its only owner, the longest-standing moderator or member takes over.";
pub const LIST_OFFLINE: &str = "This list loads when the connection is back.";
pub const CHOOSE_FROM_LIST: &str = "Press Down to choose from the list.";
pub const ENTER_A_NAME: &str = "Enter a name.";
pub const VIEW_ROOM: &str = "View";
pub const TOPIC_TOO_LONG: &str = "This topic is too long.";

pub const NO_TOPIC: &str = "This room has no topic.";
pub const EDIT_TOPIC: &str = "Edit topic";
pub const SHOW_TOPIC: &str = "Show the whole topic";

pub fn leave_room_question(room: &dyn Display) -> String {
    format!("You will get no more messages from “{room}”.")
}

pub const LEAVE_PRIVATE_ROOM: &str = " It is private, so you cannot join it again by yourself.";
pub const JOINING: &str = "Joining…";

pub fn delete_room_question(room: &dyn Display) -> String {
    format!("“{room}” and all its messages are deleted for all its members. This cannot be undone.")
}

pub fn ban_question(nickname: &dyn Display, room: &dyn Display) -> String {
    format!("{nickname} will be removed from “{room}”, and cannot join it again.")
}

pub fn remove_member_question(nickname: &dyn Display, room: &dyn Display) -> String {
    format!("{nickname} will get no more messages from “{room}”.")
}

pub fn make_owner_question(nickname: &dyn Display) -> String {
    format!("{nickname} can then change or delete the room. You cannot undo this.")
}

pub fn make_owner_title(nickname: &dyn Display) -> String {
    format!("Make {nickname} an owner?")
}

pub fn room_name_too_long(name_chars_max: &dyn Display) -> String {
    format!("A name has at most {name_chars_max} characters.")
}

pub fn member_added(name: &dyn Display) -> String {
    format!("{name} is in the room now.")
}

pub fn member_unbanned(name: &dyn Display) -> String {
    format!("{name} is no longer banned.")
}

pub fn member_banned(name: &dyn Display) -> String {
    format!("{name} was banned.")
}

pub fn member_removed(name: &dyn Display) -> String {
    format!("{name} was removed.")
}

pub fn member_demoted(name: &dyn Display) -> String {
    format!("{name} is an ordinary member now.")
}

pub fn member_is_moderator(name: &dyn Display) -> String {
    format!("{name} is a moderator now.")
}

pub fn member_is_owner(name: &dyn Display) -> String {
    format!("{name} is an owner now.")
}

pub fn added_you(name: &dyn Display) -> String {
    format!("{name} added you")
}

pub fn creating(name: &dyn Display) -> String {
    format!("Creating “{name}”…")
}
