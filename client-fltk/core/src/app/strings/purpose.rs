//! What a request does that needs the user's password. Each text is an imperative that begins in lower case.
#![expect(missing_docs, reason = "each text describes itself")]

use super::{DAY_NOUN, count};
use crate::admin::AdminAct;
use crate::model::Role;

pub const READ_REPORTS: &str = "read the reports";
pub const OPEN_REPORTED_FILE: &str = "open the files of a report";
pub const RESUME_ALL_LOGINS: &str = "resume logins for everybody";
pub const START_BACKUP: &str = "start a backup";
pub const DOWNLOAD_BACKUP: &str = "download a backup of everybody's messages";

pub fn confirm_date(day: &str) -> String {
    format!("confirm that it is {day}, and resume automatic deletion")
}

/// An act on the account with this user name.
pub fn administer(act: AdminAct, username: &str) -> String {
    match act {
        AdminAct::Promote => format!("make @{username} an administrator"),
        AdminAct::Demote => format!("remove @{username} as administrator"),
        AdminAct::Suspend => format!("suspend @{username}"),
        AdminAct::Unsuspend => format!("end the suspension of @{username}"),
        AdminAct::DeleteAccount => format!("delete the account @{username}"),
        AdminAct::EraseAccount => format!("delete the account @{username} and its messages"),
        AdminAct::DismissReport => format!("dismiss the report about @{username}"),
        AdminAct::DeleteReported => format!("delete the reported message of @{username}"),
        AdminAct::ResetSecondFactor => format!("reset two-factor authentication for @{username}"),
        AdminAct::ResumeLogins => format!("resume logins for @{username}"),
        // The other acts appear only in the audit log.
        _ => format!("change the account @{username}"),
    }
}

pub fn dismiss_room_report(room: &str) -> String {
    format!("dismiss the report about “{room}”")
}

pub fn rename(old_username: &str, username: &str, nickname: &str) -> String {
    format!("rename @{old_username} to {nickname} (@{username})")
}

pub fn remove_profile(username: &str) -> String {
    format!("remove the picture and status of @{username}")
}

pub fn reset_password(username: &str) -> String {
    format!("create a password reset link for @{username}")
}

pub fn add_bot(username: &str) -> String {
    format!("add the bot @{username}")
}

pub fn add_board(username: &str) -> String {
    format!("add the board @{username}")
}

pub fn replace_key(username: &str) -> String {
    format!("replace the key of @{username}")
}

pub fn revoke_key(username: &str) -> String {
    format!("revoke the key of @{username}")
}

pub fn replace_token(username: &str) -> String {
    format!("replace the token of @{username}")
}

pub fn revoke_token(username: &str) -> String {
    format!("revoke the token of @{username}")
}

pub fn invite(uses: u64, days: u64, rooms: &[String]) -> String {
    let people = if uses == 1 { "one person".to_owned() } else { format!("{uses} people") };
    let rooms = if rooms.is_empty() { String::new() } else { format!(" to join “{}”", rooms.join("”, “")) };
    format!("create an invitation link for {people}{rooms}, valid for {}", count(days, DAY_NOUN))
}

pub fn revoke_link(label: &str) -> String {
    format!("revoke the link “{label}”")
}

/// A setting and its new value, both as the page labels them.
pub fn set(setting: &str, value: &str) -> String {
    format!("set “{setting}” to “{value}”")
}

pub fn switch(setting: &str, is_on: bool) -> String {
    format!("turn {} “{setting}”", if is_on { "on" } else { "off" })
}

pub fn in_room(purpose: &str, room: &str) -> String {
    format!("{purpose} in “{room}”")
}

pub fn take_ownership(room: &str) -> String {
    format!("take ownership of “{room}”")
}

pub fn join(room: &str) -> String {
    format!("join “{room}”")
}

pub fn add_member(username: &str, room: &str) -> String {
    format!("add @{username} to “{room}”")
}

pub fn set_role(username: &str, role: Role, room: &str) -> String {
    match role {
        Role::Banned => format!("ban @{username} from “{room}”"),
        Role::Out => format!("remove @{username} from “{room}”"),
        Role::Member => format!("make @{username} an ordinary member of “{room}”"),
        Role::Moderator => format!("make @{username} a moderator of “{room}”"),
        Role::Owner => format!("make @{username} an owner of “{room}”"),
    }
}

pub fn lift_ban(username: &str, room: &str) -> String {
    format!("lift the ban of @{username} from “{room}”")
}

pub fn add_webhook(name: &str, room: &str) -> String {
    format!("add the webhook “{name}” to “{room}”")
}

pub fn delete_room(room: &str) -> String {
    format!("delete “{room}” and all its messages")
}

pub fn rename_room(room: &str, name: &str) -> String {
    format!("rename “{room}” to “{name}”")
}

pub fn set_topic(room: &str, topic: &str) -> String {
    format!("set the topic of “{room}” to “{topic}”")
}

pub fn set_public(room: &str, is_public: bool) -> String {
    format!("make “{room}” {}", if is_public { "public" } else { "private" })
}

pub fn set_archived(room: &str, is_archived: bool) -> String {
    format!("{} “{room}”", if is_archived { "archive" } else { "unarchive" })
}

pub fn configure(room: &str) -> String {
    format!("change the settings of “{room}”")
}

pub fn change_picture(room: &str) -> String {
    format!("change the picture of “{room}”")
}

pub fn change_pins(room: &str) -> String {
    format!("change the pinned messages of “{room}”")
}

pub fn delete_messages(room: &str) -> String {
    format!("delete the chosen messages in “{room}”")
}

pub fn set_alarms(room: &str) -> String {
    format!("change the alarms of “{room}”")
}
