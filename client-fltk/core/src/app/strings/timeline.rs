//! Strings of the messages and the composer.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub const NO_MESSAGES_YET: Text = text!("No messages yet.");
pub const NO_NOTES_YET: Text = text!("No messages yet. Only you can see these notes.");
pub const CONVERSATION_CLEARED: Text = text!("Conversation cleared. New messages appear here.");
pub const GAP_STAYS: Text = text!("Some messages are not on this device.");
pub const GAP_OFFLINE: Text = text!("Some messages are not on this device. They load when the connection is back.");
pub const CANNOT_BE_SHOWN: Text = text!("This message cannot be shown. You can still copy it from its menu.");
pub const RECEIPT_REFUSED: Text = text!("not sent");
pub const RECEIPT_QUEUED: Text = text!("queued");
pub const RECEIPT_STORED: Text = text!("sent");
pub const RECEIPT_READ: Text = text!("read");
pub const COPY_TEXT: Text = text!("Copy");
pub const SELECT_MESSAGE: Text = text!("Select");
pub const DELETE_FOR_EVERYBODY_ITEM: Text = text!("Delete for everybody…");
pub const RESEND: Text = text!("Try again");
pub const EDIT_UNSENT: Text = text!("Edit");
pub const DISCARD_UNSENT: Text = text!("Discard");
pub const PLACEHOLDER_ORPHANED: Text = text!("Read-only copy on this device");
pub const PLACEHOLDER_GONE: Text = text!("This account was deleted");
pub const PLACEHOLDER_NOTES: Text = text!("Write a note");

/// The hint in the field for a message to a person or a room.
pub fn placeholder_for(title: &dyn Display) -> String {
    tr!("Message {title}", title)
}

pub fn no_messages_with(name: &dyn Display) -> String {
    tr!("No messages yet. Say hello to {name}.", name)
}

pub fn messages_selected(count: u64) -> String {
    tr_plural!(count, "{count} message selected", "{count} messages selected")
}

/// Above the unread messages. `count` may be "99+".
pub fn new_messages(count: &dyn Display) -> String {
    tr!("{count} new", count)
}
