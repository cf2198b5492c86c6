//! Strings that several screens use.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub const REMOVE: Text = text!("Remove");
pub const LOG_IN: Text = text!("Log in");
pub const PEOPLE: Text = text!("People");
pub const NOBODY_ELSE: Text = text!("Nobody else has an account yet.");
pub const LOADING: Text = text!("Loading…");
pub const ONLINE_TAG: Text = text!("online");
pub const ENTER_A_USERNAME: Text = text!("Enter a username.");
pub const TRY_AGAIN: Text = text!("Try again");
pub const CANCEL: Text = text!("Cancel");
pub const SAVED: Text = text!("Saved.");
pub const MEMBERS: Text = text!("Members");
pub const ADD_PEOPLE: Text = text!("Add people");
pub const ROOM_SETTINGS: Text = text!("Room settings");
pub const LEAVE_ROOM_ITEM: Text = text!("Leave room…");
pub const REPORT_LAST_MESSAGE_ITEM: Text = text!("Report last message…");
pub const UNBLOCK: Text = text!("Unblock");
pub const ROOMS: Text = text!("Rooms");
pub const SEARCH_PUBLIC_ROOMS: Text = text!("Search public rooms");
pub const OPTIONAL: Text = text!("Optional");
pub const SAVE: Text = text!("Save");
pub const UNARCHIVE_ROOM: Text = text!("Unarchive room");
pub const ARCHIVE_ROOM_ITEM: Text = text!("Archive room…");
pub const DELETE_ROOM_ITEM: Text = text!("Delete room…");
pub const NO_SUCH_PERSON: Text = text!("No people found.");
pub const DELETE_ROOM: Text = text!("Delete room");
pub const ARCHIVE_ROOM: Text = text!("Archive room");
pub const STEP_DOWN: Text = text!("Step down");
pub const PRODUCT_NAME: &str = "Samira";
pub const ON: Text = text!("On");
pub const OFF: Text = text!("Off");
pub const STILL_SAVING: Text = text!("Your last change is still being saved. Try again in a moment.");
pub const SAVED_IN_PART: Text = text!("Saved, but not what you have changed since.");
pub const DISCARD_AND_GO_BACK: Text = text!("Discard this text and go back");
pub const ONE_MOMENT: Text = text!("One moment…");
pub const DISCARD_INPUT_PROMPT: Text = text!("Discard what you have entered?");
pub const SAVE_CHANGES_PROMPT: Text = text!("Save your changes?");
pub const QUIT_ANYWAY: Text = text!("Quit anyway");
pub const QUIT_LOSES_FILES: Text = text!("Quit? Some files are still being read, and would not be sent.");
pub const QUIT_LEAVES_MESSAGES: Text = text!("Quit? Some messages are not sent yet, and would stay as drafts.");
pub const QUIT_LOSES_DRAFTS: Text = text!("Quit? A draft could not be saved, and would be lost.");
pub const QUIT_LOSES_INPUT: Text = text!("Quit? What you have entered is not saved.");
pub const DRAFT_NOT_SAVED: Text = text!("Your draft cannot be saved at the moment. Send or copy it before you quit.");
pub const EDIT_AFTER_SENDING: Text = text!("You can edit your message as soon as it is sent…");
pub const OPENING_LINK: Text = text!("Opening the link");

pub fn archive_room_question(room: &dyn Display) -> String {
    tr!("Members can still read “{room}”, but nobody can post or join.", room)
}

pub fn message_count(count: u64) -> String {
    tr_plural!(count, "{count} message", "{count} messages")
}

pub fn member_count(count: u64) -> String {
    tr_plural!(count, "{count} member", "{count} members")
}

pub fn character_count(count: u64) -> String {
    tr_plural!(count, "{count} character", "{count} characters")
}

pub fn day_count(count: u64) -> String {
    tr_plural!(count, "{count} day", "{count} days")
}

/// Puts quotation marks around a name or an excerpt.
pub fn quoted(text: &dyn Display) -> String {
    tr!(context: "quotation marks", "“{text}”", text)
}
