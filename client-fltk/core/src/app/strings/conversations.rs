//! Strings of the list, the open conversation and the settings.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const DELETE: &str = "Delete";
pub const SEND_IN_PARTS: &str = "Send in parts";
pub const CLEAR_PROMPT: &str = "Clear this conversation? Others keep their messages.";
pub const CLEAR: &str = "Clear";
pub const REMOVE_ROOM_PROMPT: &str = "Remove this room from this device?";
pub const REMOVE_ROOM_AND_TEXT_PROMPT: &str = "Remove this room and your unsent text?";
pub const LOG_OUT_PROMPT: &str = "Log out? Your messages stay on the servers.";
pub const LOG_OUT_OFFLINE_PROMPT: &str = "No connection: end this login from another device too. Delete all data here?";
pub const LOG_OUT: &str = "Log out";
pub const CONVERSATION_NOUN: &str = "conversation";
pub const RETRY: &str = "Retry";
pub const DISMISS: &str = "Dismiss";
pub const SEARCHING: &str = "Searching…";
pub const NO_MATCHES: &str = "No matches. Try fewer letters, or * as a wildcard.";
pub const NO_CONVERSATIONS_YET: &str = "No conversations yet.";
pub const ORPHANED: &str = "no longer on the servers";
pub const DELETED_LOWER: &str = "deleted";
pub const NOT_A_MEMBER_LOWER: &str = "not a member";
pub const DELETED_THEIR_ACCOUNT_LOWER: &str = "deleted their account";
pub const BLOCKED_LOWER: &str = "blocked";
pub const OFFLINE_LOWER: &str = "offline";
pub const ONLY_YOU_LOWER: &str = "only you";
pub const AND: &str = " and ";
pub const ENTER_A_NICKNAME: &str = "Enter a display name.";
pub const ENTER_YOUR_PASSWORD: &str = "Enter your password.";
pub const ENTER_YOUR_CURRENT_PASSWORD: &str = "Enter your current password.";
pub const ENTER_A_NEW_PASSWORD: &str = "Enter a new password.";
pub const PASSWORDS_DIFFER: &str = "The new passwords do not match.";
pub const ONLY_MEMBERS_DELETE: &str = "Only members can delete messages.";
pub const ONLY_OWN_MESSAGES: &str = "You can only delete your own messages.";
pub const PASSWORD_CHANGED: &str = "Changed. Other devices have to log in again.";
pub const INCORRECT_PASSWORD: &str = "Incorrect password.";
pub const PEER_GONE: &str = "This account was deleted and cannot receive messages.";
pub const TYPING_LOWER: &str = "typing…";
pub const ROOM_LOWER: &str = "room";
pub const PINNED_LOWER: &str = "pinned";
pub const DRAFT_LOWER: &str = "draft";
pub const JUMP_TO_NEWEST: &str = "Jump to newest";
pub const SELECT_MESSAGES: &str = "Select messages";
pub const CLEAR_CONVERSATION_ITEM: &str = "Clear conversation…";
pub const UNPIN_CONVERSATION: &str = "Unpin conversation";
pub const PIN_CONVERSATION: &str = "Pin conversation";
pub const REMOVE_FROM_LIST_ITEM: &str = "Remove from list…";
pub const BLOCK: &str = "Block";
pub const SHOW_MESSAGE: &str = "Show message";
pub const REPORT_ITEM: &str = "Report…";
pub const SEND_AS_FILE_PROMPT: &str = "This is too long for one message. Send it as a file?";
pub const SEND_AS_FILE: &str = "Send as a file";
pub const PASTE_TOO_LONG: &str = "This text is too long to paste. Save it as a file, and attach that.";
pub const SEARCH_OFFLINE: &str = "Search needs a connection.";
pub const NOT_JOINED: &str = "Public room, not joined";
pub const MARK_READ: &str = "Mark as read";
pub const MARK_UNREAD: &str = "Mark as unread";
pub const MARK_ALL_READ: &str = "Mark all as read";
pub const HIDE_CONVERSATION: &str = "Hide conversation";
pub const FIND_PEOPLE: &str = "Find people";
pub const BROWSE_ROOMS: &str = "Browse rooms";
pub const NOTES_TO_SELF: &str = "Notes to self";
pub const MESSAGE_HIDDEN: &str = "That message is from before you joined, or is no longer available.";
pub const TARGET_DELETED: &str = "That message was deleted.";
pub const CONVERSATION_HIDDEN: &str = "You are not in that conversation, or it was deleted.";

pub fn delete_messages_prompt(messages: &dyn Display) -> String {
    format!("Delete {messages} for everybody?")
}

pub fn send_in_parts_prompt(count: &dyn Display) -> String {
    format!("Too long. Send it in {count} parts?")
}

pub fn not_sent_yet(messages: &dyn Display) -> String {
    format!("{messages} not sent yet")
}

pub fn only_on_this_device(conversations: &dyn Display) -> String {
    format!("{conversations} only on this device")
}

pub fn unsent_and_local(unsent: &dyn Display, local: &dyn Display) -> String {
    format!("{unsent} and {local}")
}

pub fn log_out_loss_prompt(lost: &dyn Display) -> String {
    format!("{lost} would be lost. Log out anyway?")
}

pub fn collapsed_message(blocked_message: &dyn Display) -> String {
    format!("{blocked_message}. Press to show it.")
}

pub fn not_sent(why: &dyn Display) -> String {
    format!("not sent: {why}")
}

pub fn window_title(unread: &dyn Display, parts: &dyn Display) -> String {
    format!("{unread}{parts}Samira")
}

pub fn people_count(members: &dyn Display) -> String {
    format!("{members} people")
}

pub fn one_typing(name: &dyn Display) -> String {
    format!("{name} is typing…")
}

pub fn two_typing(names: &dyn Display) -> String {
    format!("{names} are typing…")
}

pub fn many_typing(name: &dyn Display, others: &dyn Display) -> String {
    format!("{name} and {others} others are typing…")
}

pub const NO_VIEW_LIMIT: &str = "No limit";
pub const DISCARD_EDIT_PROMPT: &str = "Discard your changes to this message?";

/// Text in the field for the view limit. The maximum value means no limit, and is shown as an empty field.
pub fn view_limit(limit: u64) -> String {
    if limit < u64::from(wire::limits::VIEW_LIMIT_MAX) { limit.to_string() } else { String::new() }
}

pub fn view_limit_range(view_limit_max: &dyn Display) -> String {
    format!("Enter a number from 1 to {view_limit_max}, or nothing.")
}

pub fn room_deleted_notice(name: &dyn Display) -> String {
    format!("The room “{name}” was deleted.")
}

pub fn draft_moved_to_notes(room: &dyn Display) -> String {
    format!("Your draft for the deleted room “{room}” is now a draft in Notes to self.")
}

pub fn too_many_to_delete(items_per_request_max: &dyn Display) -> String {
    format!("At most {items_per_request_max} messages can be deleted at once.")
}

pub fn draft_preview(text: &dyn Display) -> String {
    format!("Draft: {text}")
}

pub fn unread_count(count: &dyn Display) -> String {
    format!("{count} unread")
}

pub fn sender_action(verb: &dyn Display) -> String {
    format!("{verb} sender")
}

pub fn first_message_to(name: &dyn Display) -> String {
    format!("Write your first message to {name}.")
}

pub fn show_backlog(step: &dyn Display, waiting: &dyn Display) -> String {
    format!("Show {step} more ({waiting} waiting)")
}
