//! What a request does that needs the user's password. Each text is a sentence that names the action, like a menu item.
#![expect(missing_docs, reason = "each text describes itself")]

use i18n::{Text, text, tr, tr_plural};

use crate::admin::AdminAct;
use crate::model::Role;

pub const READ_REPORTS: Text = text!("Read the reports.");
pub const OPEN_REPORTED_FILE: Text = text!("Open the files of a report.");
pub const RESUME_ALL_LOGINS: Text = text!("Resume logins for everybody.");
pub const START_BACKUP: Text = text!("Start a backup.");
pub const DOWNLOAD_BACKUP: Text = text!("Download a backup of everybody's messages.");

pub fn confirm_date(day: &str) -> String {
    tr!("Confirm that it is {day}, and resume automatic deletion.", day)
}

/// An act on the account with this user name.
pub fn administer(act: AdminAct, username: &str) -> String {
    match act {
        AdminAct::Promote => tr!("Make @{username} an administrator.", username),
        AdminAct::Demote => tr!("Remove @{username} as administrator.", username),
        AdminAct::Suspend => tr!("Suspend @{username}.", username),
        AdminAct::Unsuspend => tr!("End the suspension of @{username}.", username),
        AdminAct::DeleteAccount => tr!("Delete the account @{username}.", username),
        AdminAct::EraseAccount => tr!("Delete the account @{username} and its messages.", username),
        AdminAct::DismissReport => tr!("Dismiss the report about @{username}.", username),
        AdminAct::DeleteReported => tr!("Delete the reported message of @{username}.", username),
        AdminAct::ResetSecondFactor => tr!("Reset two-factor authentication for @{username}.", username),
        AdminAct::ResumeLogins => tr!("Resume logins for @{username}.", username),
        // The other acts appear only in the audit log.
        _ => tr!("Change the account @{username}.", username),
    }
}

pub fn dismiss_room_report(room: &str) -> String {
    tr!("Dismiss the report about “{room}”.", room)
}

pub fn rename(old_username: &str, username: &str, nickname: &str) -> String {
    tr!("Rename @{old_username} to {nickname} (@{username}).", old_username, nickname, username)
}

pub fn remove_profile(username: &str) -> String {
    tr!("Remove the picture and status of @{username}.", username)
}

pub fn reset_password(username: &str) -> String {
    tr!("Create a password reset link for @{username}.", username)
}

pub fn add_bot(username: &str) -> String {
    tr!("Add the bot @{username}.", username)
}

pub fn add_board(username: &str) -> String {
    tr!("Add the board @{username}.", username)
}

pub fn replace_key(username: &str) -> String {
    tr!("Replace the key of @{username}.", username)
}

pub fn revoke_key(username: &str) -> String {
    tr!("Revoke the key of @{username}.", username)
}

pub fn replace_token(username: &str) -> String {
    tr!("Replace the token of @{username}.", username)
}

pub fn revoke_token(username: &str) -> String {
    tr!("Revoke the token of @{username}.", username)
}

pub fn invite(uses: u64, days: u64, rooms: &[String]) -> String {
    let mut sentences = vec![
        tr_plural!(uses, "Create an invitation link for one person.", "Create an invitation link for {count} people."),
        tr_plural!(days, "It is valid for {count} day.", "It is valid for {count} days."),
    ];
    if !rooms.is_empty() {
        let rooms = Vec::from_iter(rooms.iter().map(|room| super::quoted(room))).join(", ");
        sentences.push(tr!("Whoever uses it joins {rooms}.", rooms));
    }
    sentences.join(" ")
}

pub fn revoke_link(label: &str) -> String {
    tr!("Revoke the link “{label}”.", label)
}

/// A setting and its new value, both as the page labels them.
pub fn set(setting: &str, value: &str) -> String {
    tr!("Set “{setting}” to “{value}”.", setting, value)
}

pub fn switch(setting: &str, is_on: bool) -> String {
    if is_on { tr!("Turn on “{setting}”.", setting) } else { tr!("Turn off “{setting}”.", setting) }
}

pub fn set_in_room(setting: &str, value: &str, room: &str) -> String {
    tr!("Set “{setting}” to “{value}” in “{room}”.", setting, value, room)
}

pub fn switch_in_room(setting: &str, is_on: bool, room: &str) -> String {
    if is_on {
        tr!("Turn on “{setting}” in “{room}”.", setting, room)
    } else {
        tr!("Turn off “{setting}” in “{room}”.", setting, room)
    }
}

pub fn take_ownership(room: &str) -> String {
    tr!("Take ownership of “{room}”.", room)
}

pub fn join(room: &str) -> String {
    tr!("Join “{room}”.", room)
}

pub fn add_member(username: &str, room: &str) -> String {
    tr!("Add @{username} to “{room}”.", username, room)
}

pub fn set_role(username: &str, role: Role, room: &str) -> String {
    match role {
        Role::Banned => tr!("Ban @{username} from “{room}”.", username, room),
        Role::Out => tr!("Remove @{username} from “{room}”.", username, room),
        Role::Member => tr!("Make @{username} an ordinary member of “{room}”.", username, room),
        Role::Moderator => tr!("Make @{username} a moderator of “{room}”.", username, room),
        Role::Owner => tr!("Make @{username} an owner of “{room}”.", username, room),
    }
}

pub fn lift_ban(username: &str, room: &str) -> String {
    tr!("Lift the ban of @{username} from “{room}”.", username, room)
}

pub fn add_webhook(name: &str, room: &str) -> String {
    tr!("Add the webhook “{name}” to “{room}”.", name, room)
}

pub fn delete_room(room: &str) -> String {
    tr!("Delete “{room}” and all its messages.", room)
}

pub fn rename_room(room: &str, name: &str) -> String {
    tr!("Rename “{room}” to “{name}”.", room, name)
}

pub fn set_topic(room: &str, topic: &str) -> String {
    tr!("Set the topic of “{room}” to “{topic}”.", room, topic)
}

pub fn set_public(room: &str, is_public: bool) -> String {
    if is_public { tr!("Make “{room}” public.", room) } else { tr!("Make “{room}” private.", room) }
}

pub fn set_archived(room: &str, is_archived: bool) -> String {
    if is_archived { tr!("Archive “{room}”.", room) } else { tr!("Unarchive “{room}”.", room) }
}

pub fn configure(room: &str) -> String {
    tr!("Change the settings of “{room}”.", room)
}

pub fn change_picture(room: &str) -> String {
    tr!("Change the picture of “{room}”.", room)
}

pub fn change_pins(room: &str) -> String {
    tr!("Change the pinned messages of “{room}”.", room)
}

pub fn delete_messages(room: &str) -> String {
    tr!("Delete the chosen messages in “{room}”.", room)
}

pub fn set_alarms(room: &str) -> String {
    tr!("Change the alarms of “{room}”.", room)
}
