//! What the user may do in a room, and the texts that describe one.
//!
//! The permissions here only decide which actions are offered. The cluster enforces them.

use super::panel::state::{Change, Input, Screen};
use super::{App, Msg, strings};
use crate::model::{Message, Model, ReadOnly, Role, Room, RoomSettings, is_orphaned};

/// The room with this id, if the user is a member and the cluster knows it.
pub fn joined(model: &Model, conversation: u64) -> Option<&Room> {
    model.room(conversation).filter(|room| room.role.is_member() && !is_orphaned(conversation))
}

/// The open conversation, if it is a room of which the user is a member.
pub fn open(app: &App) -> Option<&Room> {
    joined(&app.model, app.chat.as_ref()?.id)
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
        Some(_) => joined(model, conversation).is_some_and(|room| is_own || room.role >= Role::Moderator),
    }
}

/// Input that shows who has read a message of the open conversation; `None` unless it is the user's own, in a room.
pub fn show_readers(app: &App, message: &Message) -> Option<Msg> {
    let is_offered = message.sender == app.model.me() && open(app).is_some();
    is_offered.then_some(Msg::Panel(Input::Show(Screen::Readers(message.number))))
}

/// Size and topic of a room: `12 members · Sensors and boards`.
pub fn summary(settings: &RoomSettings) -> String {
    let size = strings::count(settings.size, "member");
    strings::dotted([if settings.archived { "archived" } else { "" }, &size, &settings.topic])
}

/// Name of a role, for a list of members.
pub fn role_name(role: Role) -> &'static str {
    match role {
        Role::Banned => "Banned",
        Role::Out => "Not a member",
        Role::Member => "Member",
        Role::Moderator => "Moderator",
        Role::Owner => "Owner",
    }
}

/// Why the user cannot post in the open room. It is shown in place of the composer.
pub fn why_read_only(app: &App) -> Option<&'static str> {
    let id = app.chat.as_ref()?.id;
    app.model.room(id)?;
    Some(match app.model.may_post(id).err()? {
        ReadOnly::Orphaned => "This is a read-only copy on this device.",
        ReadOnly::Deleted => "This room was deleted.",
        ReadOnly::NotMember => "You are no longer a member of this room.",
        ReadOnly::Banned => "You were banned from this room.",
        ReadOnly::Archived => "This room is archived.",
        ReadOnly::AnnouncementsOnly => "Only moderators and owners can post here.",
    })
}

/// Label and message of the button beside [`why_read_only`]; `None` if nothing can be done.
pub fn read_only_action(app: &App) -> Option<(&'static str, Msg)> {
    let id = app.chat.as_ref()?.id;
    let (room, draft) = (app.model.room(id)?, app.drafts.of(id));
    let apply = |change| Msg::Panel(Input::Apply(change));
    match app.model.may_post(id).err()? {
        // The composer is hidden, and the text in it must not be lost.
        _ if !draft.is_empty() => Some(("Copy draft", Msg::Copy(draft.to_owned()))),
        ReadOnly::NotMember if room.settings.public => Some(("Join", apply(Change::Join(id)))),
        ReadOnly::Archived if room.role == Role::Owner => Some(("Unarchive", apply(Change::Archive(false)))),
        _ => app.model.is_removable(id).then_some(("Remove…", Msg::RemoveRoom)),
    }
}
