//! What the user may do in a conversation, and the texts that describe a room.
//!
//! The permissions here only decide which actions are offered. The cluster enforces them.

use crate::app::strings;
use crate::model::{Message, Model, ReadOnly, Role, Room, RoomSettings, is_orphaned};

/// The room with this id, if the user is a member and the cluster knows it.
pub fn joined(model: &Model, conversation: u64) -> Option<&Room> {
    model.room(conversation).filter(|room| room.role.is_member() && !is_orphaned(conversation))
}

/// Whether the user may add people to a room.
pub fn may_add(room: &Room) -> bool {
    !room.settings.archived && (room.settings.public || room.role >= Role::Moderator)
}

/// Whether the user may try to delete a message. For a moderator the cluster also compares the sender's role, which
/// this device does not know.
pub fn may_delete(model: &Model, conversation: u64, message: &Message) -> bool {
    let is_own = message.sender == model.me();
    match model.room(conversation) {
        None => is_own,
        Some(_) if is_open_alarm(model, conversation, message) => false,
        Some(_) => joined(model, conversation).is_some_and(|room| is_own || room.role >= Role::Moderator),
    }
}

fn is_open_alarm(model: &Model, conversation: u64, message: &Message) -> bool {
    let open_alarm = model.alarm(conversation).filter(|alarm| alarm.is_open());
    open_alarm.is_some_and(|alarm| [alarm.number, alarm.first].contains(&message.number))
}

/// Whether the user may write in a conversation.
pub fn may_write(model: &Model, conversation: u64) -> bool {
    why_disabled(model, conversation).is_none() && why_read_only(model, conversation).is_none()
}

/// Whether the user may edit a message.
pub fn may_edit(model: &Model, conversation: u64, message: &Message) -> bool {
    message.sender == model.me()
        && !message.is_cut()
        && !message.details().references.forwarded
        && !model.is_being_deleted(conversation, message.number)
        && may_write(model, conversation)
        && !is_open_alarm(model, conversation, message)
}

/// Size and topic of a room: `12 members · Sensors and boards`.
pub fn summary(settings: &RoomSettings) -> String {
    let size = strings::member_count(settings.size);
    let stage = if settings.archived { strings::ARCHIVED_TAG.tr() } else { "" };
    let alarms = if settings.alarm_mode != 0 { strings::ALARM_ROOM_TAG.tr() } else { "" };
    strings::dotted([stage, &size, alarms, &settings.topic])
}

/// Name of a role, for a list of members.
pub fn role_name(role: Role) -> &'static str {
    match role {
        Role::Banned => strings::BANNED.tr(),
        Role::Out => strings::NOT_A_MEMBER.tr(),
        Role::Member => strings::MEMBER.tr(),
        Role::Moderator => strings::MODERATOR.tr(),
        Role::Owner => strings::OWNER.tr(),
    }
}

/// Why the composer of a conversation is disabled: nobody could receive a message. See also [`why_read_only`], which
/// hides it.
pub fn why_disabled(model: &Model, conversation: u64) -> Option<&'static str> {
    if is_orphaned(conversation) {
        return Some(strings::PLACEHOLDER_ORPHANED.tr());
    }
    model.peer(conversation).filter(|person| person.gone).map(|_| strings::PLACEHOLDER_GONE.tr())
}

/// Why the user cannot post in a room, or to a blocked person. It is shown in place of the composer.
pub fn why_read_only(model: &Model, conversation: u64) -> Option<&'static str> {
    Some(match model.may_post(conversation).err()? {
        ReadOnly::Blocked => strings::READ_ONLY_BLOCKED.tr(),
        _ if model.room(conversation).is_none() => return None,
        ReadOnly::Orphaned => strings::READ_ONLY_ORPHANED.tr(),
        ReadOnly::Deleted => strings::READ_ONLY_DELETED.tr(),
        ReadOnly::NotMember => strings::READ_ONLY_NOT_MEMBER.tr(),
        ReadOnly::Banned => strings::READ_ONLY_BANNED.tr(),
        ReadOnly::Archived => strings::READ_ONLY_ARCHIVED.tr(),
        ReadOnly::AnnouncementsOnly => strings::READ_ONLY_ANNOUNCEMENTS.tr(),
    })
}
