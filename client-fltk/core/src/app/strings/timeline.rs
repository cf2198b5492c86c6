//! Strings of the messages and the composer.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const NO_MESSAGES_YET: &str = "No messages yet.";
pub const NO_NOTES_YET: &str = "No messages yet. Only you can see these notes.";
pub const CONVERSATION_CLEARED: &str = "Conversation cleared. New messages appear here.";
pub const GAP_STAYS: &str = "Some messages are not on this device.";
pub const GAP_OFFLINE: &str = "Some messages are not on this device. They load when the connection is back.";
pub const CANNOT_BE_SHOWN: &str = "This message cannot be shown. You can still copy it from its menu.";
pub const RECEIPT_REFUSED: &str = "not sent";
pub const RECEIPT_QUEUED: &str = "queued";
pub const RECEIPT_STORED: &str = "sent";
pub const RECEIPT_READ: &str = "read";
pub const COPY_TEXT: &str = "Copy";
pub const SELECT_MESSAGE: &str = "Select";
pub const DELETE_FOR_EVERYBODY_ITEM: &str = "Delete for everybody…";
pub const RESEND: &str = "Try again";
pub const EDIT_UNSENT: &str = "Edit";
pub const DISCARD_UNSENT: &str = "Discard";
pub const PLACEHOLDER_ORPHANED: &str = "Read-only copy on this device";
pub const PLACEHOLDER_GONE: &str = "This account was deleted";
pub const PLACEHOLDER_NOTES: &str = "Write a note";

pub fn placeholder_for(title: &dyn Display) -> String {
    format!("Message {title}")
}

pub fn no_messages_with(name: &dyn Display) -> String {
    format!("No messages yet. Say hello to {name}.")
}

pub fn messages_selected(messages: &dyn Display) -> String {
    format!("{messages} selected")
}

pub fn new_messages(count: &dyn Display) -> String {
    format!("{count} new")
}
