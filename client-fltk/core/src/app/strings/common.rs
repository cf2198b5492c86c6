//! Strings that several screens use.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const MESSAGE_NOUN: &str = "message";
pub const REMOVE: &str = "Remove";
pub const LOG_IN: &str = "Log in";
pub const PEOPLE: &str = "People";
pub const NOBODY_ELSE: &str = "Nobody else has an account yet.";
pub const LOADING: &str = "Loading…";
pub const ONLINE_LOWER: &str = "online";
pub const ENTER_A_USERNAME: &str = "Enter a username.";
pub const TRY_AGAIN: &str = "Try again";
pub const CANCEL: &str = "Cancel";
pub const SAVED: &str = "Saved.";
pub const MEMBERS: &str = "Members";
pub const ADD_PEOPLE: &str = "Add people";
pub const ROOM_SETTINGS: &str = "Room settings";
pub const LEAVE_ROOM_ITEM: &str = "Leave room…";
pub const REPORT_LAST_MESSAGE_ITEM: &str = "Report last message…";
pub const MEMBER_NOUN: &str = "member";
pub const UNBLOCK: &str = "Unblock";
pub const ROOMS: &str = "Rooms";
pub const SEARCH_PUBLIC_ROOMS: &str = "Search public rooms";
pub const OPTIONAL: &str = "Optional";
pub const SAVE: &str = "Save";
pub const UNARCHIVE_ROOM: &str = "Unarchive room";
pub const ARCHIVE_ROOM_ITEM: &str = "Archive room…";
pub const DELETE_ROOM_ITEM: &str = "Delete room…";
pub const NO_SUCH_PERSON: &str = "No people found.";
pub const DELETE_ROOM: &str = "Delete room";
pub const ARCHIVE_ROOM: &str = "Archive room";
pub const STEP_DOWN: &str = "Step down";
pub const PRODUCT_NAME: &str = "Samira";
pub const ON: &str = "On";
pub const OFF: &str = "Off";
pub const STILL_SAVING: &str = "Your last change is still being saved. Try again in a moment.";
pub const SAVED_IN_PART: &str = "Saved, but not what you have changed since.";
pub const DISCARD_AND_GO_BACK: &str = "Discard this text and go back";
pub const ONE_MOMENT: &str = "One moment…";
pub const DISCARD_INPUT_PROMPT: &str = "Discard what you have entered?";
pub const SAVE_CHANGES_PROMPT: &str = "Save your changes?";
pub const QUIT_ANYWAY: &str = "Quit anyway";
pub const QUIT_LOSES_FILES: &str = "Some files are still being read, and would not be sent.";
pub const QUIT_LEAVES_MESSAGES: &str = "Some messages are not sent yet, and would stay as drafts.";
pub const QUIT_LOSES_DRAFTS: &str = "A draft could not be saved, and would be lost.";
pub const QUIT_LOSES_INPUT: &str = "What you have entered is not saved.";
pub const DRAFT_NOT_SAVED: &str = "Your draft cannot be saved at the moment. Send or copy it before you quit.";
pub const EDIT_AFTER_SENDING: &str = "You can edit your message as soon as it is sent…";
pub const OPENING_LINK: &str = "Opening the link";
pub const CHARACTER_NOUN: &str = "character";

pub fn archive_room_question(room: &dyn Display) -> String {
    format!("Members can still read “{room}”, but nobody can post or join.")
}

pub fn quit_prompt(loss: &dyn Display) -> String {
    format!("Quit? {loss}")
}
