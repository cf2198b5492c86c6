//! What stands in place of the messages while a conversation has none.

use std::iter;

use super::content::RowId;
use super::open::OpenChat;
use crate::app::describe::{Avatar, messages, rooms};
use crate::app::strings;

/// Notices that a room may have and still count as empty. A new room has one, which says who has created it.
const NOTICES_MAX: usize = 2;

/// The introduction of a conversation without messages.
#[derive(Debug, Clone, PartialEq)]
pub struct EmptyState {
    /// Picture of the room or the other person.
    pub avatar: Avatar,
    /// Name of the conversation.
    pub name: String,
    /// Topic of the room; empty if there is none.
    pub topic: String,
    /// Why nothing is here.
    pub text: String,
    /// True if there are rows with notices, for which a view has to leave space.
    pub has_notices: bool,
}

impl OpenChat<'_> {
    /// The introduction of the conversation; `None` if it has any message, or more than a few notices.
    pub fn empty_state(self) -> Option<EmptyState> {
        let model = self.cx.model;
        let is_notice = |row_id: &RowId| match *row_id {
            RowId::Message(number) => {
                messages::find(model, self.id(), number).is_some_and(|found| found.notice.is_some())
            }
            RowId::Outgoing(_) | RowId::Gap { .. } | RowId::Backlog(_) => false,
        };
        let upwards = iter::successors(self.chat.last(model), |&row_id| self.chat.above(model, row_id));
        let rows = Vec::from_iter(upwards.take(NOTICES_MAX + 1));
        if rows.len() > NOTICES_MAX || !rows.iter().all(is_notice) {
            return None;
        }
        let room = self.room();
        let may_begin = room.is_some() && rooms::may_write(model, self.id());
        Some(EmptyState {
            avatar: Avatar::of_conversation(model, self.id()).without_presence(),
            name: model.title(self.id()),
            topic: room.map(|room| room.settings.topic.clone()).unwrap_or_default(),
            text: if may_begin { strings::WRITE_THE_FIRST_MESSAGE.to_string() } else { self.why_empty() },
            has_notices: !rows.is_empty(),
        })
    }
}
