//! Shorthands for [`Command::Write`]. The engine and the store do not depend on them.

use wire::v2::room::Room;
use wire::v2::{Request, request};

use crate::command::Command;
use crate::model::{Record, Role, RoomSettings, Write};

impl Command {
    /// Queues an idempotent write, whose sequence number the engine sets. The model shows `record` while it is pending.
    #[must_use]
    pub fn write(request: Request<'_>, record: Option<Record>) -> Self {
        Self::Write(Write::new(request, record))
    }

    /// Deletes messages for everybody, from 1 to [`wire::limits::ITEMS_PER_REQUEST_MAX`] at once.
    #[must_use]
    pub fn delete(conversation: u64, numbers: Vec<u64>) -> Self {
        Self::write(Request::Delete(request::Delete { conversation, numbers, seq: 0 }), None)
    }

    /// Clears the user's own view of a conversation, up to and including the message `upto`.
    #[must_use]
    pub fn clear(conversation: u64, upto: u64) -> Self {
        Self::write(Request::Clear(request::Clear { conversation, upto, seq: 0 }), None)
    }

    /// Changes the nickname.
    #[must_use]
    pub fn nickname(nickname: &str) -> Self {
        Self::write(Request::Nickname(request::Nickname { nickname, seq: 0 }), None)
    }

    /// Sets the view limit (unread messages delivered at a time), from 1 to [`wire::limits::VIEW_LIMIT_MAX`].
    #[must_use]
    pub fn view_limit(view_limit: u64) -> Self {
        Self::write(Request::ViewLimit(request::ViewLimit { view_limit, seq: 0 }), None)
    }

    /// Creates a room that the user owns, with `users` as further members.
    #[must_use]
    pub fn create_room(settings: &RoomSettings, users: Vec<u64>) -> Self {
        Self::write(Request::Create(request::Create { room: settings.into(), users, seq: 0 }), None)
    }

    /// Replaces the settings of a room. It is refused if they have changed since `settings.changed`.
    #[must_use]
    pub fn configure_room(conversation: u64, settings: &RoomSettings) -> Self {
        Self::write(Request::Configure(request::Configure { conversation, room: settings.into(), seq: 0 }), None)
    }

    /// Deletes a room with all its messages, for everybody. `settings` are its current ones.
    #[must_use]
    pub fn delete_room(conversation: u64, settings: &RoomSettings) -> Self {
        let room = Room { gone: true, ..settings.into() };
        Self::write(Request::Configure(request::Configure { conversation, room, seq: 0 }), None)
    }

    /// Sets the role of `users`, or the user's own if there are none. [`Role::Member`] joins or adds, and never demotes.
    #[must_use]
    pub fn set_role(conversation: u64, users: Vec<u64>, role: Role) -> Self {
        let role = role.number();
        Self::write(Request::SetRole(request::SetRole { conversation, users, role, demote: false, seq: 0 }), None)
    }

    /// Makes moderators and owners ordinary members. Without `users`, the user steps down.
    #[must_use]
    pub fn demote(conversation: u64, users: Vec<u64>) -> Self {
        let role = Role::Member.number();
        Self::write(Request::SetRole(request::SetRole { conversation, users, role, demote: true, seq: 0 }), None)
    }
}
