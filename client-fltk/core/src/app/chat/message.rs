//! What is shown with a message beside its text, and what can be done with it.

use super::content::{RowContent, RowId};
use super::open::OpenChat;
use super::state::Input;
use crate::app::base::{Action, Compose, Destination, List, Screen};
use crate::app::describe::messages::{self, Quote};
use crate::app::describe::{people, rooms};
use crate::app::files::Card;
use crate::app::strings;
use crate::command::Command;
use crate::model::{Attachment, Delivery, Message, Reaction, is_orphaned};

/// Lines of a long message that are shown before "Show more". It has at least twice as many.
pub const SHORTENED_LINES: usize = 12;

/// Characters on a line of the widest bubble, roughly.
const LINE_CHARS: usize = 70;

/// Emoji in the menu of a message. They fit the narrowest phone.
const QUICK_REACTIONS: usize = 6;

/// Milliseconds within which messages of one person form a group.
const GROUP_MS: u64 = 5 * 60 * 1000;

/// What is shown above a message or notice. It depends on the row before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Heading {
    /// True if a day begins.
    pub has_day: bool,
    /// True above the first message that was unread when the conversation was opened.
    pub has_unread_line: bool,
    /// True if the row continues a group: of notices, or of one person's messages.
    pub is_continued: bool,
    /// True if the sender's name is shown, and in a room the avatar.
    pub has_name: bool,
}

impl<'a> OpenChat<'a> {
    /// Heading of a row with this `content`. `above` is the content of the row before it.
    pub fn heading(self, row_id: RowId, content: &RowContent<'_>, above: Option<&RowContent<'_>>) -> Heading {
        let Some(time_ms) = content.time_ms() else { return Heading::default() };
        let above_ms = match above {
            // The backlog has no time, and the day that is named above it goes on below it.
            Some(RowContent::Backlog) => {
                self.chat.above(self.cx.model, RowId::Backlog).and_then(|row_id| self.shown(row_id)?.time_ms())
            }
            _ => above.and_then(RowContent::time_ms),
        };
        let has_day = above_ms.is_none_or(|above_ms| strings::is_other_day(above_ms, time_ms));
        let has_unread_line = self.chat.new_from.map(RowId::Message) == Some(row_id);
        let is_grouped = match (content.body(), above.and_then(RowContent::body)) {
            (Some(body), Some(before)) => body.by == before.by && time_ms.saturating_sub(before.time_ms) < GROUP_MS,
            (Some(_), None) => false,
            (None, _) => matches!(above, Some(RowContent::Notice(..))),
        };
        let is_continued = is_grouped && !has_day && !has_unread_line;
        let has_many_senders = self.conversation().is_some_and(|found| found.room.is_some() || found.members.len() > 2);
        let is_received = content.body().is_some_and(|body| body.by.is_some());
        Heading { has_day, has_unread_line, is_continued, has_name: is_received && has_many_senders && !is_continued }
    }

    /// Label after the delivery icon of a sent message; empty if the icon says enough.
    pub fn delivery_label(self, content: &RowContent<'_>) -> &'static str {
        match content.body().and_then(|body| body.delivery) {
            _ if content.is_refused() => strings::RECEIPT_REFUSED,
            Some(Delivery::Queued) => strings::RECEIPT_QUEUED,
            // In a room this is the final status, which need not be spelled out on every message.
            Some(Delivery::Stored) if self.cx.model.room(self.id()).is_none() => strings::RECEIPT_STORED,
            Some(Delivery::Read) => strings::RECEIPT_READ,
            Some(Delivery::Stored | Delivery::Delivered) | None => "",
        }
    }

    /// The message of a row, if it is shown as one.
    pub(super) fn message(self, row_id: RowId) -> Option<&'a Message> {
        if let RowContent::Message(message, ..) = self.shown(row_id)? { Some(message) } else { None }
    }

    /// The message of a row, if the cluster still lets the user see it.
    pub(super) fn stored(self, row_id: RowId) -> Option<&'a Message> {
        self.message(row_id).filter(|_| !is_orphaned(self.id()) && !self.cx.model.is_removable(self.id()))
    }

    /// Ids of those whom a row mentions, for [`crate::mentions::formatted`].
    pub fn mentions(self, row_id: RowId) -> Vec<u64> {
        if let Some((_, edited)) = row_id.number().and_then(|number| self.cx.model.pending_edit(self.id(), number)) {
            return edited;
        }
        self.shown(row_id).and_then(|content| content.references()).map(|it| it.mentions.clone()).unwrap_or_default()
    }

    /// The quote above a row, if it is a reply.
    pub fn quote(self, row_id: RowId) -> Option<Quote> {
        let number = self.shown(row_id)?.references()?.reply_to;
        (number != 0).then(|| self.quote_of(number))
    }

    /// The input that jumps to the message which a row quotes.
    pub fn show_quoted(self, row_id: RowId) -> Option<Input> {
        Some(Destination::Message { conversation: self.id(), number: self.quote(row_id)?.number }.into())
    }

    pub(in crate::app) fn attachments(self, row_id: RowId) -> &'a [Attachment] {
        self.shown(row_id).and_then(|content| content.references()).map_or(&[], |references| &references.files)
    }

    /// The cards of the attachments of a row.
    pub fn cards(self, row_id: RowId) -> Vec<Card> {
        self.cx.cards().of_message(self.attachments(row_id), row_id.outbox_key())
    }

    /// Word before the time of a row that was edited.
    pub fn edit_label(self, row_id: RowId) -> Option<&'static str> {
        let number = row_id.number()?;
        if self.cx.model.pending_edit(self.id(), number).is_some() {
            return Some(strings::EDIT_QUEUED);
        }
        (messages::find(self.cx.model, self.id(), number)?.details().edited_ms != 0).then_some(strings::EDITED)
    }

    /// Line at the top of a message that is forwarded or pinned.
    pub fn label(self, row_id: RowId) -> Option<&'static str> {
        let details = messages::find(self.cx.model, self.id(), row_id.number()?)?.details();
        match (details.references.forwarded, details.pinned) {
            (true, true) => Some(strings::FORWARDED_AND_PINNED),
            (true, false) => Some(strings::FORWARDED),
            (false, true) => Some(strings::PINNED),
            (false, false) => None,
        }
    }

    /// Label and input of the link to the replies of a row, if it has any.
    pub fn replies(self, row_id: RowId) -> Option<(String, Input)> {
        let message = self.stored(row_id).filter(|message| message.details().replies > 0)?;
        Some((strings::reply_count(message.details().replies), Screen::Messages(List::Replies(message.number)).into()))
    }

    /// The input that shows the rest of a long message, of which views show [`SHORTENED_LINES`] until then.
    pub fn show_more(self, row_id: RowId) -> Option<Input> {
        let number = row_id.number().filter(|number| !self.chat.expanded.contains(number))?;
        let text = self.shown(row_id)?.body()?.text;
        let mut wrapped_lines = text.lines().flat_map(|line| line.chars().chain([' ']).step_by(LINE_CHARS));
        wrapped_lines.nth(2 * SHORTENED_LINES - 1).map(|_| Input::Expand(number))
    }

    /// The input for a press on a row that hides something: a collapsed message of a blocked user, or the backlog.
    pub fn expand(self, row_id: RowId) -> Option<Input> {
        match row_id {
            RowId::Backlog => Some(Input::ShowBacklog),
            RowId::Message(number) => self.chat.is_collapsed(self.cx.model, number).then_some(Input::Expand(number)),
            RowId::Gap { .. } | RowId::Outgoing(_) => None,
        }
    }

    /// The input that shows the card of the person who has sent a row, unless that is the user.
    pub fn show_sender(self, row_id: RowId) -> Option<Input> {
        people::show_card(self.shown(row_id)?.body()?.by?).map(Input::Act)
    }

    /// The input that shows who has read a row; `None` unless it is the user's own message, in a room.
    pub fn show_readers(self, row_id: RowId) -> Option<Input> {
        let message = self.message(row_id).filter(|message| message.sender == self.cx.model.me())?;
        self.room().map(|_| Screen::Readers(message.number).into())
    }

    /// Reactions to a row, including the user's pending ones.
    pub fn reactions(self, row_id: RowId) -> Vec<Reaction> {
        self.message(row_id).map(|message| self.cx.model.reactions(self.id(), message)).unwrap_or_default()
    }

    /// The input that replies to a row; `None` if that is not possible.
    pub fn reply(self, row_id: RowId) -> Option<Input> {
        let message = self.message(row_id).filter(|_| rooms::may_write(self.cx.model, self.id()))?;
        Some(Action::Compose(Compose::Reply(message.number)).into())
    }

    /// The input that edits a row; `None` if that is not possible.
    pub fn edit(self, row_id: RowId) -> Option<Input> {
        let message = self.message(row_id).filter(|message| rooms::may_edit(self.cx.model, self.id(), message))?;
        Some(Action::Compose(Compose::Edit(message.number)).into())
    }

    /// The input for the Up arrow in the empty composer, which edits the user's last message. If that message is still being
    /// sent, the edit begins once it is stored. `None` if there is nothing to edit.
    pub fn edit_last(self) -> Option<Input> {
        if self.composer.may_await_edit(self.cx.model) {
            return Some(Action::Compose(Compose::EditWhenStored).into());
        }
        self.edit(RowId::Message(self.composer.last_editable(self.cx.model)?))
    }

    /// The message of a row, if the user can react to it. Announcements allow reactions.
    fn reactable(self, row_id: RowId) -> Option<&'a Message> {
        let is_live_room = self.room().is_some_and(|room| !room.settings.archived);
        self.message(row_id).filter(|_| is_live_room || rooms::may_write(self.cx.model, self.id()))
    }

    /// The input that opens the emoji picker for a row; `None` if the user cannot react.
    pub fn react(self, row_id: RowId) -> Option<Input> {
        Some(Screen::Emoji(Some(self.reactable(row_id)?.number), None).into())
    }

    /// The input that adds or removes the user's reaction to a row; `None` if the user cannot react.
    pub fn toggle_reaction(self, row_id: RowId, emoji: &str) -> Option<Input> {
        let command = messages::toggle_reaction(self.cx.model, self.id(), self.reactable(row_id)?.number, emoji)?;
        Some(Action::Send(command).into())
    }

    /// Emoji and inputs for a reaction straight from the menu of a row; empty if the user cannot react.
    pub fn quick_reactions(self, row_id: RowId) -> Vec<(String, Input)> {
        let recent = crate::emoji::recent(self.cx.model).into_iter().take(QUICK_REACTIONS);
        recent.filter_map(|emoji| Some((emoji.to_owned(), self.toggle_reaction(row_id, emoji)?))).collect()
    }

    /// Label and input of the item that pins or unpins a row; `None` if the user may not.
    pub(super) fn toggle_pin(self, row_id: RowId) -> Option<(&'static str, Input)> {
        let may_pin = rooms::may_write(self.cx.model, self.id()) && self.room().is_none_or(|it| it.may_address_all());
        let message = self.stored(row_id).filter(|_| may_pin)?;
        let is_pinned = message.details().pinned;
        let label = if is_pinned { strings::UNPIN_MESSAGE } else { strings::PIN_MESSAGE };
        Some((label, Action::Send(Command::pin_message(self.id(), message.number, !is_pinned)).into()))
    }
}
