//! Strings of profiles and groups.

#![expect(missing_docs, reason = "each text describes itself")]

use wire::limits::NAME_CHARS_MAX;

use std::fmt::Display;

pub const PROFILE: &str = "Profile";
pub const VIEW_PROFILE: &str = "View profile";
pub const PICTURE_AND_STATUS: &str = "Picture and status";
pub const STATUS: &str = "Status";
pub const STATUS_HINT: &str = "Such as “In the lab until 3”";
pub const STATUS_TOO_LONG: &str = "This is too long for a status.";
pub const CHOOSE_PICTURE_ITEM: &str = "Choose a picture…";
pub const REMOVE_PICTURE: &str = "Remove picture";
pub const PICTURE_CHANGED: &str = "Picture changed.";
pub const CHOOSE_A_PICTURE: &str = "That picture cannot be read. Choose a JPEG, PNG, GIF or WebP file.";
pub const REMOVE_PROFILE_ITEM: &str = "Remove picture and status…";
pub const REMOVE_PROFILE_TITLE: &str = "Remove picture and status?";
pub const REMOVE_PROFILE_QUESTION: &str = "They are removed for everybody. The person can set new ones.";
pub const NEW_GROUP: &str = "New group";
pub const GROUP_HINT: &str = "Search people";
pub const GROUP_ABOUT: &str = "Choose who is in it.";
pub const START_GROUP: &str = "Start conversation";
pub const OPEN_EXISTING_GROUP: &str = "Open the group that already has these names";
pub const ADDED: &str = "Added";
pub const CHOOSE_RECIPIENTS: &str = "Choose who gets this message.";
pub const NO_SUCH_RECIPIENT: &str = "No people or rooms found.";
pub const COMMENT: &str = "Add a comment";
pub const NOT_SENT: &str = "Not sent";
pub const SENDING: &str = "Sending…";

pub fn group_name<'n>(names: impl Iterator<Item = &'n str>) -> String {
    let mut first_names = Vec::from_iter(names.filter_map(|name| name.split(' ').next()));
    first_names.sort_unstable();
    let all = first_names.join(", ");
    all.char_indices().nth(NAME_CHARS_MAX - 1).map_or_else(|| all.clone(), |(end, _)| format!("{}…", &all[..end]))
}

pub fn forward_to(names: &dyn Display) -> String {
    format!("To: {names}")
}

pub fn looking_up(names: &dyn Display) -> String {
    format!("Looking up {names}…")
}

pub fn checking_recipient(name: &dyn Display, text: &dyn Display) -> String {
    format!("Looking up {name} before “{text}” is sent…")
}

pub fn nobody_has_username(name: &dyn Display) -> String {
    format!("Nobody has the username “{name}”.")
}

pub fn somebody_else_is_called(name: &dyn Display, title: &dyn Display) -> String {
    format!("This conversation is with {title}, but somebody else is called “{name}”.")
}

/// Warning above the composer if the conversation was opened by typing part of its title, and the lookup of the typed
/// name has failed.
pub fn recipient_not_checked(name: &dyn Display, title: &dyn Display) -> String {
    format!("“{name}” could not be looked up. Make sure that you mean {title} before you send.")
}

pub fn write_to(shown: &dyn Display, username: &dyn Display) -> String {
    format!("Write to {shown} (@{username})")
}

pub fn name_not_checked(name: &dyn Display, why: &dyn Display) -> String {
    format!("“{name}” could not be looked up. {why}")
}

pub fn kept_as_draft(title: &dyn Display) -> String {
    format!("Your message to {title} was not sent, because you may mean somebody else. It is a draft there.")
}
