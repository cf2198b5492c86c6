//! Strings about rooms.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub const ARCHIVED_TAG: Text = text!("archived");
pub const BANNED: Text = text!("Banned");
pub const NOT_A_MEMBER: Text = text!("Not a member");
pub const MEMBER: Text = text!("Member");
pub const MODERATOR: Text = text!("Moderator");
pub const OWNER: Text = text!("Owner");
pub const READ_ONLY_ORPHANED: Text = text!("This is a read-only copy on this device.");
pub const READ_ONLY_DELETED: Text = text!("This room was deleted.");
pub const READ_ONLY_NOT_MEMBER: Text = text!("You are no longer a member of this room.");
pub const READ_ONLY_BANNED: Text = text!("You were banned from this room.");
pub const READ_ONLY_ARCHIVED: Text = text!("This room is archived.");
pub const READ_ONLY_ANNOUNCEMENTS: Text = text!("Only moderators and owners can post here.");
pub const READ_ONLY_BLOCKED: Text = text!("You have blocked this person. Neither of you can write here.");
pub const COPY_DRAFT: Text = text!("Copy draft");
pub const JOIN: Text = text!("Join");
pub const UNARCHIVE: Text = text!("Unarchive");
pub const REMOVE_ITEM: Text = text!("Remove…");
pub const ADMINS_CREATE: Text = text!("Only administrators can create rooms here.");
pub const YOU_TAG: Text = text!("you");
pub const NEW_ROOM: Text = text!("New room");
pub const BANNED_PEOPLE: Text = text!("Banned people");
pub const READ_BY: Text = text!("Read by");
pub const SEARCH_MEMBERS: Text = text!("Search members");
pub const ADD_PEOPLE_HINT: Text = text!("Type a name, then Enter");
pub const NOBODY_IS_BANNED: Text = text!("Nobody is banned.");
pub const CANNOT_CANCEL: Text = text!("This can no longer be cancelled.");
pub const MAY_BE_OUTDATED: Text = text!("No connection. This may be out of date.");
pub const WRITE_QUEUED: Text = text!("This is sent when the connection is back.");
pub const SHOW_MORE: Text = text!("Show more");
pub const JOINED: Text = text!("Joined");
pub const NO_SUCH_PUBLIC_ROOM: Text = text!("No public rooms found.");
pub const CREATE_A_ROOM: Text = text!("Create a room");
pub const CREATE_FIRST_ROOM: Text = text!("There are none yet. Create the first one.");
pub const NO_PUBLIC_ROOMS: Text = text!("There are none yet.");
pub const PUBLIC_ROOMS: Text = text!("Public rooms");
pub const NAME: Text = text!("Name");
pub const TOPIC: Text = text!("Topic");
pub const PUBLIC: Text = text!("Public");
pub const PUBLIC_ABOUT: Text = text!("Anybody can find the room and join it.");
pub const SHARE_HISTORY: Text = text!("Share history");
pub const SHARE_HISTORY_ABOUT: Text = text!("New members can read earlier messages, back to when this was turned on.");
pub const ANNOUNCEMENTS_ONLY: Text = text!("Announcements only");
pub const ANNOUNCEMENTS_ABOUT: Text = text!("Only moderators and owners can post.");
pub const CREATE_ROOM: Text = text!("Create room");
pub const ARCHIVED_ABOUT: Text = text!("This room is archived, so nobody can post in it.");
pub const DEFAULT_ROOM_STAYS: Text =
    text!("New accounts join this room. It stays public and open until an administrator chooses another one.");
pub const OWNERS_CHANGE_OTHER_SETTINGS: Text = text!("Only owners change the other settings.");
pub const KEEP_EDITING: Text = text!("Keep editing");
pub const DISCARD_CHANGES: Text = text!("Discard changes");
pub const OWNERS_CHANGE_SETTINGS: Text = text!("Only owners change the settings.");
pub const NO_SUCH_MEMBER: Text = text!("No members found.");
pub const NO_READERS: Text = text!("Nobody has read this message yet.");
pub const STEP_DOWN_ITEM: Text = text!("Step down…");
pub const MESSAGE_PERSON: Text = text!(context: "verb", "Message");
pub const LIFT_BAN: Text = text!("Lift ban");
pub const DEMOTE_TO_MEMBER: Text = text!("Demote to member");
pub const MAKE_MODERATOR: Text = text!("Make moderator");
pub const MAKE_OWNER_ITEM: Text = text!("Make owner…");
pub const REMOVE_FROM_ROOM_ITEM: Text = text!("Remove from room…");
pub const BAN_ITEM: Text = text!("Ban…");
pub const ADD: Text = text!("Add");
pub const IN_THE_ROOM: Text = text!("In the room");
pub const MODERATORS_ADD: Text = text!("Only moderators and owners can add people here.");
pub const LEAVE_ROOM_TITLE: Text = text!("Leave room?");
pub const LEAVE_ROOM: Text = text!("Leave room");
pub const BAN: Text = text!("Ban");
pub const STEP_DOWN_QUESTION: Text = text!("You become an ordinary member, and cannot undo that.");
pub const MAKE_OWNER: Text = text!("Make owner");
pub const CONTINUE: Text = text!("Continue");
pub const LEAVE_AS_LAST_MEMBER: Text = text!("You are its last member, so it will be archived for good.");
pub const LEAVE_AS_OWNER: Text =
    text!("If you are its only owner, the longest-standing moderator or member takes over.");
pub const LIST_OFFLINE: Text = text!("This list loads when the connection is back.");
pub const CHOOSE_FROM_LIST: Text = text!("Press Down to choose from the list.");
pub const ENTER_A_NAME: Text = text!("Enter a name.");
pub const VIEW_ROOM: Text = text!(context: "verb", "View");
pub const TOPIC_TOO_LONG: Text = text!("This topic is too long.");

pub const NO_TOPIC: Text = text!("This room has no topic.");
pub const EDIT_TOPIC: Text = text!("Edit topic");
pub const SHOW_TOPIC: Text = text!("Show the whole topic");

pub fn leave_room_question(room: &dyn Display) -> String {
    tr!("You will get no more messages from “{room}”.", room)
}

pub const LEAVE_PRIVATE_ROOM: Text = text!("It is private, so you cannot join it again by yourself.");
pub const JOINING: Text = text!("Joining…");

pub fn delete_room_question(room: &dyn Display) -> String {
    tr!("“{room}” and all its messages are deleted for all its members. This cannot be undone.", room)
}

pub fn ban_title(nickname: &dyn Display) -> String {
    tr!("Ban {nickname}?", nickname)
}

pub fn remove_member_title(nickname: &dyn Display) -> String {
    tr!("Remove {nickname}?", nickname)
}

pub fn ban_question(nickname: &dyn Display, room: &dyn Display) -> String {
    tr!("{nickname} will be removed from “{room}”, and cannot join it again.", nickname, room)
}

pub fn remove_member_question(nickname: &dyn Display, room: &dyn Display) -> String {
    tr!("{nickname} will get no more messages from “{room}”.", nickname, room)
}

pub fn make_owner_question(nickname: &dyn Display) -> String {
    tr!("{nickname} can then change or delete the room. You cannot undo this.", nickname)
}

pub fn make_owner_title(nickname: &dyn Display) -> String {
    tr!("Make {nickname} an owner?", nickname)
}

pub fn room_name_too_long(count: u64) -> String {
    tr_plural!(count, "A name has at most {count} character.", "A name has at most {count} characters.")
}

pub fn member_added(name: &dyn Display) -> String {
    tr!("{name} is in the room now.", name)
}

pub fn member_unbanned(name: &dyn Display) -> String {
    tr!("{name} is no longer banned.", name)
}

pub fn member_banned(name: &dyn Display) -> String {
    tr!("{name} was banned.", name)
}

pub fn member_removed(name: &dyn Display) -> String {
    tr!("{name} was removed.", name)
}

pub fn member_demoted(name: &dyn Display) -> String {
    tr!("{name} is an ordinary member now.", name)
}

pub fn member_is_moderator(name: &dyn Display) -> String {
    tr!("{name} is a moderator now.", name)
}

pub fn member_is_owner(name: &dyn Display) -> String {
    tr!("{name} is an owner now.", name)
}

pub fn added_you(name: &dyn Display) -> String {
    tr!("{name} added you", name)
}

pub fn creating(name: &dyn Display) -> String {
    tr!("Creating “{name}”…", name)
}
