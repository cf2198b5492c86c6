//! Shorthands for [`Command::Write`]. The engine and the store do not depend on them.

use wire::v2::{Request, request};

use crate::command::Command;
use crate::model::{Record, Write};

impl Command {
    /// Queues an idempotent write, whose sequence number the engine sets. The model shows `record` while it is pending.
    #[must_use]
    pub fn write(request: Request<'_>, record: Option<Record>) -> Self {
        Self::Write(Write::new(request, record))
    }

    /// Deletes own messages for everybody, from 1 to [`wire::limits::ITEMS_PER_REQUEST_MAX`] at once.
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
}
