//! What the user may do in a room, and the texts that describe one.
//!
//! The permissions here only decide which actions are offered. The cluster enforces them.

use super::panel::state::{Change, Input, Screen};
use super::{App, Msg, blocks, strings};
use crate::admin::Setting;
use crate::model::{Message, Model, ReadOnly, Role, Room, RoomSettings, is_orphaned};

/// The room with this id, if the user is a member and the cluster knows it.
pub fn joined(model: &Model, conversation: u64) -> Option<&Room> {
    model.room(conversation).filter(|room| room.role.is_member() && !is_orphaned(conversation))
}

/// The open conversation, if it is a room of which the user is a member.
pub fn open(app: &App) -> Option<&Room> {
    joined(&app.model, app.chat.as_ref()?.id)
}

/// Whether the policy lets the user create rooms, as far as it is known.
pub fn may_create(app: &App) -> bool {
    app.model.is_admin() || app.policy.as_ref().is_none_or(|policy| policy.value(Setting::RoomCreation) == 0)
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
    let size = strings::count(settings.size, strings::MEMBER_NOUN);
    strings::dotted([if settings.archived { strings::ARCHIVED_LOWER } else { "" }, &size, &settings.topic])
}

/// Name of a role, for a list of members.
pub fn role_name(role: Role) -> &'static str {
    match role {
        Role::Banned => strings::BANNED,
        Role::Out => strings::NOT_A_MEMBER,
        Role::Member => strings::MEMBER,
        Role::Moderator => strings::MODERATOR,
        Role::Owner => strings::OWNER,
    }
}

/// Why the composer of a conversation is disabled: nobody could receive a message. See also
/// [`why_read_only`], which hides it.
pub fn why_disabled(app: &App, conversation: u64) -> Option<&'static str> {
    if is_orphaned(conversation) {
        return Some(strings::PLACEHOLDER_ORPHANED);
    }
    app.peer(conversation).filter(|person| person.gone).map(|_| strings::PLACEHOLDER_GONE)
}

/// Why the user cannot post in the open room, or to a blocked person. It is shown in place of the composer.
pub fn why_read_only(app: &App) -> Option<&'static str> {
    let id = app.chat.as_ref()?.id;
    if app.model.may_post(id) != Err(ReadOnly::Blocked) {
        app.model.room(id)?;
    }
    Some(match app.model.may_post(id).err()? {
        ReadOnly::Orphaned => strings::READ_ONLY_ORPHANED,
        ReadOnly::Deleted => strings::READ_ONLY_DELETED,
        ReadOnly::NotMember => strings::READ_ONLY_NOT_MEMBER,
        ReadOnly::Banned => strings::READ_ONLY_BANNED,
        ReadOnly::Archived => strings::READ_ONLY_ARCHIVED,
        ReadOnly::AnnouncementsOnly => strings::READ_ONLY_ANNOUNCEMENTS,
        ReadOnly::Blocked => strings::READ_ONLY_BLOCKED,
    })
}

/// Label and message of the button beside [`why_read_only`]; `None` if nothing can be done.
pub fn read_only_action(app: &App) -> Option<(&'static str, Msg)> {
    let id = app.chat.as_ref()?.id;
    // The composer is hidden, and the text in it must not be lost.
    let draft = app.drafts.of(id);
    let copy = (!draft.is_empty()).then(|| (strings::COPY_DRAFT, Msg::Copy(draft.to_owned())));
    if app.model.may_post(id) == Err(ReadOnly::Blocked) {
        return blocks::toggle(&app.model, app.peer(id)?.user);
    }
    let room = app.model.room(id)?;
    let apply = |change| Msg::Panel(Input::Apply(change));
    match app.model.may_post(id).err()? {
        _ if copy.is_some() => copy,
        ReadOnly::NotMember if room.settings.public => Some((strings::JOIN, apply(Change::Join(id)))),
        ReadOnly::Archived if room.role == Role::Owner => Some((strings::UNARCHIVE, apply(Change::Archive(false)))),
        _ => app.model.is_removable(id).then_some((strings::REMOVE_ITEM, Msg::RemoveRoom)),
    }
}
