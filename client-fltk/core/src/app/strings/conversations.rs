//! Strings of the list, the open conversation and the settings.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub const DELETE: Text = text!("Delete");
pub const SEND_IN_PARTS: Text = text!("Send in parts");
pub const CLEAR_PROMPT: Text = text!("Clear this conversation? Others keep their messages.");
/// Empties the user's own view of a conversation.
pub const CLEAR: Text = text!("Clear");
pub const REMOVE_ROOM_PROMPT: Text = text!("Remove this room from this device?");
pub const REMOVE_ROOM_AND_TEXT_PROMPT: Text = text!("Remove this room and your unsent text?");
pub const LOG_OUT_PROMPT: Text = text!("Log out? Your messages stay on the servers.");
pub const LOG_OUT_OFFLINE_PROMPT: Text =
    text!("No connection: end this login from another device too. Delete all data here?");
pub const LOG_OUT: Text = text!("Log out");
/// The pin is the fingerprint of the server's key, and not a PIN that the user types.
pub const NEW_PIN_PROMPT: Text = text!(
    "This link has a new pin. Whoever made it will get access to your account. Continue only if your administrator gave it to you."
);
pub const TRUST_LINK: Text = text!("Trust this link");
pub const RETRY: Text = text!("Retry");
pub const DISMISS: Text = text!("Dismiss");
pub const SEARCHING: Text = text!("Searching…");
pub const NO_MATCHES: Text = text!("No matches. Try fewer letters, or * as a wildcard.");
pub const NO_CONVERSATIONS_YET: Text = text!("No conversations yet.");
pub const ORPHANED: Text = text!("no longer on the servers");
pub const DELETED_TAG: Text = text!("deleted");
pub const NOT_A_MEMBER_TAG: Text = text!("not a member");
pub const DELETED_THEIR_ACCOUNT_TAG: Text = text!("deleted their account");
pub const BLOCKED_TAG: Text = text!("blocked");
pub const OFFLINE_TAG: Text = text!("offline");
pub const ONLY_YOU_TAG: Text = text!("only you");
pub const ENTER_A_NICKNAME: Text = text!("Enter a display name.");
pub const ENTER_YOUR_PASSWORD: Text = text!("Enter your password.");
pub const ENTER_YOUR_CURRENT_PASSWORD: Text = text!("Enter your current password.");
pub const ENTER_A_NEW_PASSWORD: Text = text!("Enter a new password.");
pub const PASSWORDS_DIFFER: Text = text!("The new passwords do not match.");
pub const ONLY_MEMBERS_DELETE: Text = text!("Only members can delete messages.");
pub const ONLY_OWN_MESSAGES: Text = text!("You can only delete your own messages.");
pub const PASSWORD_CHANGED: Text = text!("Changed. Other devices have to log in again.");
pub const INCORRECT_PASSWORD: Text = text!("Incorrect password.");
pub const PEER_GONE: Text = text!("This account was deleted and cannot receive messages.");
pub const TYPING_TAG: Text = text!("typing…");
pub const ROOM_TAG: Text = text!("room");
pub const PINNED_TAG: Text = text!("pinned");
pub const DRAFT_TAG: Text = text!("draft");
pub const JUMP_TO_NEWEST: Text = text!("Jump to newest");
pub const SELECT_MESSAGES: Text = text!("Select messages");
pub const CLEAR_CONVERSATION_ITEM: Text = text!("Clear conversation…");
pub const UNPIN_CONVERSATION: Text = text!("Unpin conversation");
pub const PIN_CONVERSATION: Text = text!("Pin conversation");
pub const REMOVE_FROM_LIST_ITEM: Text = text!("Remove from list…");
pub const BLOCK: Text = text!("Block");
pub const BLOCK_SENDER: Text = text!("Block sender");
pub const UNBLOCK_SENDER: Text = text!("Unblock sender");
pub const SHOW_MESSAGE: Text = text!("Show message");
pub const REPORT_ITEM: Text = text!("Report…");
pub const SEND_AS_FILE_PROMPT: Text = text!("This is too long for one message. Send it as a file?");
pub const SEND_AS_FILE: Text = text!("Send as a file");
pub const PASTE_TOO_LONG: Text = text!("This text is too long to paste. Save it as a file, and attach that.");
pub const SEARCH_OFFLINE: Text = text!("Search needs a connection.");
pub const NOT_JOINED: Text = text!("Public room, not joined");
pub const MARK_READ: Text = text!("Mark as read");
pub const MARK_UNREAD: Text = text!("Mark as unread");
pub const MARK_ALL_READ: Text = text!("Mark all as read");
pub const HIDE_CONVERSATION: Text = text!("Hide conversation");
pub const FIND_PEOPLE: Text = text!("Find people");
pub const BROWSE_ROOMS: Text = text!("Browse rooms");
pub const MESSAGE_HIDDEN: Text = text!("That message is from before you joined, or is no longer available.");
pub const TARGET_DELETED: Text = text!("That message was deleted.");
pub const CONVERSATION_HIDDEN: Text = text!("You are not in that conversation, or it was deleted.");

pub fn delete_messages_prompt(count: u64) -> String {
    tr_plural!(count, "Delete {count} message for everybody?", "Delete {count} messages for everybody?")
}

pub fn send_in_parts_prompt(count: u64) -> String {
    tr_plural!(count, "Too long. Send it in {count} part?", "Too long. Send it in {count} parts?")
}

pub fn log_out_loss_prompt(unsent: u64, drafts: u64, local_only: u64) -> String {
    let mut sentences = Vec::new();
    if unsent > 0 {
        sentences.push(tr_plural!(
            unsent,
            "{count} message not sent yet would be lost.",
            "{count} messages not sent yet would be lost."
        ));
    }
    if drafts > 0 {
        sentences.push(tr_plural!(drafts, "{count} draft would be lost.", "{count} drafts would be lost."));
    }
    if local_only > 0 {
        sentences.push(local_conversations_lost(local_only));
    }
    sentences.push(tr!("Log out anyway?"));
    sentences.join(" ")
}

pub fn local_conversations_lost(count: u64) -> String {
    tr_plural!(
        count,
        "{count} conversation only on this device would be lost.",
        "{count} conversations only on this device would be lost."
    )
}

pub const COLLAPSED_MESSAGE: Text = text!("Message from a blocked user. Press to show it.");

/// `why` is a sentence.
pub fn not_sent(why: &dyn Display) -> String {
    tr!("Not sent: {why}", why)
}

pub fn window_title(unread: &dyn Display, parts: &dyn Display) -> String {
    format!("{unread}{parts}Samira")
}

pub fn people_count(count: u64) -> String {
    tr_plural!(count, "{count} person", "{count} people")
}

pub fn one_typing(name: &dyn Display) -> String {
    tr!("{name} is typing…", name)
}

pub fn two_typing(name: &dyn Display, other: &dyn Display) -> String {
    tr!("{name} and {other} are typing…", name, other)
}

pub fn many_typing(count: u64, name: &dyn Display) -> String {
    tr_plural!(count, "{name} and {count} other are typing…", "{name} and {count} others are typing…", name)
}

pub const NO_VIEW_LIMIT: Text = text!("No limit");
pub const DISCARD_EDIT_PROMPT: Text = text!("Discard your changes to this message?");

/// Text in the field for the view limit. The maximum value means no limit, and is shown as an empty field.
pub fn view_limit(limit: u64) -> String {
    if limit < u64::from(wire::limits::VIEW_LIMIT_MAX) { limit.to_string() } else { String::new() }
}

pub fn view_limit_range(view_limit_max: &dyn Display) -> String {
    tr!("Enter a number from 1 to {view_limit_max}, or nothing.", view_limit_max)
}

pub fn room_deleted_notice(name: &dyn Display) -> String {
    tr!("The room “{name}” was deleted.", name)
}

pub fn draft_moved_to_notes(room: &dyn Display) -> String {
    tr!("Your draft for the deleted room “{room}” is now a draft in Notes to self.", room)
}

pub fn too_many_to_delete(count: u64) -> String {
    tr_plural!(
        count,
        "At most {count} message can be deleted at once.",
        "At most {count} messages can be deleted at once."
    )
}

pub fn draft_preview(text: &dyn Display) -> String {
    tr!("Draft: {text}", text)
}

/// `count` may be "99+".
pub fn unread_count(count: &dyn Display) -> String {
    tr!("{count} unread", count)
}

pub fn first_message_to(name: &dyn Display) -> String {
    tr!("Write your first message to {name}.", name)
}

pub fn show_backlog(step: &dyn Display, waiting: &dyn Display) -> String {
    tr!("Show {step} more ({waiting} waiting)", step, waiting)
}

pub fn forwarded_excerpt(text: &dyn Display) -> String {
    // An excerpt may have isolates of its own, which a value would lose.
    format!("[{}] {text}", super::FORWARDED)
}

pub const FAVOURITES: Text = text!("Favourites");
pub const ONLY_UNREAD: Text = text!("Show only unread");
pub const NOTHING_UNREAD: Text = text!("You have read everything.");
