//! Strings of profiles and groups.

#![expect(missing_docs, reason = "each text describes itself")]

use i18n::{Text, text, tr};
use wire::limits::NAME_CHARS_MAX;

use std::fmt::Display;

pub const PROFILE: Text = text!("Profile");
pub const VIEW_PROFILE: Text = text!("View profile");
pub const PICTURE_AND_STATUS: Text = text!("Picture and status");
pub const STATUS: Text = text!("Status");
pub const STATUS_HINT: Text = text!("Such as “In the lab until 3”");
pub const STATUS_TOO_LONG: Text = text!("This is too long for a status.");
pub const CHOOSE_PICTURE_ITEM: Text = text!("Choose a picture…");
pub const REMOVE_PICTURE: Text = text!("Remove picture");
pub const PICTURE_CHANGED: Text = text!("Picture changed.");
pub const CHOOSE_A_PICTURE: Text = text!("That picture cannot be read. Choose a JPEG, PNG, GIF or WebP file.");
pub const REMOVE_PROFILE_ITEM: Text = text!("Remove picture and status…");
pub const REMOVE_PROFILE_TITLE: Text = text!("Remove picture and status?");
pub const REMOVE_PROFILE_QUESTION: Text = text!("They are removed for everybody. The person can set new ones.");
pub const NEW_GROUP: Text = text!("New group");
pub const GROUP_HINT: Text = text!("Search people");
pub const GROUP_ABOUT: Text = text!("Choose who is in it.");
pub const START_GROUP: Text = text!("Start conversation");
pub const OPEN_EXISTING_GROUP: Text = text!("Open the group that already has these names");
pub const ADDED: Text = text!("Added");
pub const CHOOSE_RECIPIENTS: Text = text!("Choose who gets this message.");
pub const NO_SUCH_RECIPIENT: Text = text!("No people or rooms found.");
pub const COMMENT: Text = text!("Add a comment");
pub const NOT_SENT: Text = text!("Not sent");
pub const SENDING: Text = text!("Sending…");

pub fn group_name<'n>(names: impl Iterator<Item = &'n str>) -> String {
    let mut first_names = Vec::from_iter(names.filter_map(|name| name.split(' ').next()));
    first_names.sort_unstable();
    let all = first_names.join(", ");
    all.char_indices().nth(NAME_CHARS_MAX - 1).map_or_else(|| all.clone(), |(end, _)| format!("{}…", &all[..end]))
}

pub fn forward_to(names: &dyn Display) -> String {
    tr!("To: {names}", names)
}

pub fn looking_up(names: &dyn Display) -> String {
    tr!("Looking up {names}…", names)
}

pub fn checking_recipient(name: &dyn Display, text: &dyn Display) -> String {
    tr!("Looking up {name} before “{text}” is sent…", name, text)
}

pub fn nobody_has_username(name: &dyn Display) -> String {
    tr!("Nobody has the username “{name}”.", name)
}

pub fn somebody_else_is_called(name: &dyn Display, title: &dyn Display) -> String {
    tr!("This conversation is with {title}, but somebody else is called “{name}”.", title, name)
}

/// Warning above the composer if the conversation was opened by typing part of its title, and the lookup of the typed
/// name has failed.
pub fn recipient_not_checked(name: &dyn Display, title: &dyn Display) -> String {
    tr!("“{name}” could not be looked up. Make sure that you mean {title} before you send.", name, title)
}

pub fn write_to(shown: &dyn Display, username: &dyn Display) -> String {
    tr!("Write to {shown} (@{username})", shown, username)
}

pub fn name_not_checked(name: &dyn Display, why: &dyn Display) -> String {
    tr!("“{name}” could not be looked up. {why}", name, why)
}

pub fn kept_as_draft(title: &dyn Display) -> String {
    tr!("Your message to {title} was not sent, because you may mean somebody else. It is a draft there.", title)
}
