//! What is shown with a message beside its text, and what can be done with it.

use std::iter;

use super::content::{RowContent, RowId};
use super::open::OpenChat;
use super::state::Input;
use crate::app::base::{Action, Compose, Destination, EmojiTarget, Screen};
use crate::app::describe::calls::{self, CallEntry};
use crate::app::describe::messages::{self, Quote};
use crate::app::describe::{Avatar, people, rooms};
use crate::app::files::Card;
use crate::app::strings;
use crate::command::Command;
use crate::format::{BlockKind, Formatted, SpanKind};
use crate::mentions;
use crate::model::{Attachment, Delivery, Message, Reaction, is_orphaned};

/// Lines of a long message that are shown before "Show more". It has at least twice as many.
pub const SHORTENED_LINES: usize = 12;

/// Characters on a line of the widest bubble, roughly.
const LINE_CHARS: usize = 70;

/// Most bytes by which a shortened message is extended to complete the row of a table.
const ROW_REST_BYTES_MAX: usize = 1_024;

/// Most bytes by which it is extended to complete a link. That is more than any host name has.
const LINK_REST_BYTES_MAX: usize = 1_024;

/// Emoji in the menu of a message. They fit the narrowest phone.
const QUICK_REACTIONS: usize = 6;

/// Milliseconds within which messages of one person form a group.
const GROUP_MS: u64 = 5 * 60 * 1000;

/// Most avatars beside the count of replies.
const REPLIERS_MAX: usize = 3;

/// Most messages after an original that are searched for its repliers. The search runs for every row after each input.
const REPLIERS_SEARCHED_MAX: usize = 300;

/// The line below a message that leads to its thread.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replies {
    /// The count, such as `3 replies`.
    pub label: String,
    /// The first people who have replied. It is empty if their replies are not in memory.
    pub avatars: Vec<Avatar>,
}

/// What is shown above a message or notice. It depends on the row before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Heading {
    /// True if a day begins.
    pub has_day: bool,
    /// True if the row has the divider of [`OpenChat::divider`].
    pub has_divider: bool,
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
                let above = |row_id| self.chat.above(self.cx.model, row_id);
                above(row_id).and_then(above).and_then(|row_id| self.shown(row_id)?.time_ms())
            }
            _ => above.and_then(RowContent::time_ms),
        };
        let has_day = above_ms.is_none_or(|above_ms| strings::is_other_day(above_ms, time_ms));
        let has_divider = self.chat.divider_above().map(RowId::Message) == Some(row_id);
        let is_grouped = match (content.body(), above.and_then(RowContent::body)) {
            (Some(body), Some(before)) => body.by == before.by && time_ms.saturating_sub(before.time_ms) < GROUP_MS,
            (Some(_), None) => false,
            (None, _) => matches!(above, Some(RowContent::Notice(..))),
        };
        let is_continued = is_grouped && !has_day && !has_divider;
        let has_many_senders = self.conversation().is_some_and(|found| found.room.is_some() || found.members.len() > 2);
        let is_received = content.body().is_some_and(|body| body.by.is_some());
        Heading { has_day, has_divider, is_continued, has_name: is_received && has_many_senders && !is_continued }
    }

    /// Label after the delivery icon of a sent message; empty if the icon says enough.
    pub fn delivery_label(self, content: &RowContent<'_>) -> &'static str {
        match content.body().and_then(|body| body.delivery) {
            _ if content.is_refused() => strings::RECEIPT_REFUSED.tr(),
            Some(Delivery::Queued) => strings::RECEIPT_QUEUED.tr(),
            // In a room this is the final status, which need not be spelled out on every message.
            Some(Delivery::Stored) if self.cx.model.room(self.id()).is_none() => strings::RECEIPT_STORED.tr(),
            Some(Delivery::Read) => strings::RECEIPT_READ.tr(),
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

    /// The text of a row as it is shown. The blocks of a [shortened](OpenChat::show_more) message end soon after the lines
    /// that are visible, so that a view does not lay out the rest.
    pub fn formatted(self, row_id: RowId) -> Option<Formatted> {
        let text = self.shown(row_id)?.body()?.text;
        let mut formatted = mentions::formatted(self.cx.model, text, &self.mentions(row_id));
        if self.show_more(row_id).is_some()
            && let Some(end) = end_of_long_beginning(&formatted.text)
        {
            let end = end_outside_link(&formatted, end);
            cut_blocks(&mut formatted, end);
        }
        Some(formatted)
    }

    /// The input that copies the code block which begins at the byte offset `start` of [`OpenChat::formatted`]. It copies
    /// all of the block, even if the message is shortened.
    pub fn copy_code_block(self, row_id: RowId, start: usize) -> Option<Input> {
        let text = self.shown(row_id)?.body()?.text;
        let whole = mentions::formatted(self.cx.model, text, &self.mentions(row_id));
        let block = whole.blocks.iter().find(|block| block.kind == BlockKind::Code && block.range.start == start)?;
        Some(Action::Copy(whole.text[block.range.clone()].into()).into())
    }

    /// The quote above a row, if it is a reply. In a thread, a reply to the original needs none.
    pub fn quote(self, row_id: RowId) -> Option<Quote> {
        let number = self.shown(row_id)?.references()?.reply_to;
        (number != 0 && self.chat.thread() != Some(number)).then(|| self.quote_of(number))
    }

    /// The input that jumps to the message which a row quotes.
    pub fn show_quoted(self, row_id: RowId) -> Option<Input> {
        Some(Destination::Message { conversation: self.id(), number: self.quote(row_id)?.number }.into())
    }

    /// The attachments of a row. [`OpenChat::cards`] has what is shown of them.
    pub fn attachments(self, row_id: RowId) -> &'a [Attachment] {
        self.shown(row_id).and_then(|content| content.references()).map_or(&[], |references| &references.files)
    }

    /// The cards of the attachments of a row.
    pub fn cards(self, row_id: RowId) -> Vec<Card> {
        self.cx.cards().of_message(self.attachments(row_id), row_id.outbox_key())
    }

    /// The call that a row stands for, which a view shows in place of its text.
    pub fn call_entry(self, row_id: RowId) -> Option<CallEntry> {
        let model = self.cx.model;
        let content = self.shown(row_id)?;
        let is_plain = content.references().is_none_or(|it| !it.forwarded && it.files.is_empty());
        let body = content.body().filter(|_| is_plain)?;
        calls::entry(model, self.id(), body.by.unwrap_or(model.me()), body.text)
    }

    /// Word before the time of a row that was edited.
    pub fn edit_label(self, row_id: RowId) -> Option<&'static str> {
        let number = row_id.number().filter(|_| self.call_entry(row_id).is_none())?;
        if self.cx.model.pending_edit(self.id(), number).is_some() {
            return Some(strings::EDIT_QUEUED.tr());
        }
        (messages::find(self.cx.model, self.id(), number)?.details().edited_ms != 0).then_some(strings::EDITED.tr())
    }

    /// Line at the top of a message that is forwarded or pinned, or that is about to be pinned or deleted.
    pub fn label(self, row_id: RowId) -> Option<&'static str> {
        let model = self.cx.model;
        let Some(number) = row_id.number() else {
            return self.shown(row_id)?.references()?.forwarded.then_some(strings::FORWARDED.tr());
        };
        if model.is_being_deleted(self.id(), number) {
            return Some(strings::WILL_BE_DELETED.tr());
        }
        if let Some(pinned) = model.pending_pin(self.id(), number) {
            return Some(if pinned { strings::WILL_BE_PINNED.tr() } else { strings::WILL_BE_UNPINNED.tr() });
        }
        let details = messages::find(model, self.id(), number)?.details();
        match (details.references.forwarded, details.pinned) {
            (true, true) => Some(strings::FORWARDED_AND_PINNED.tr()),
            (true, false) => Some(strings::FORWARDED.tr()),
            (false, true) => Some(strings::PINNED.tr()),
            (false, false) => None,
        }
    }

    /// The line below the first message of a thread, for which [`OpenChat::show_thread`] gives the input. In the thread itself
    /// there is none.
    pub fn replies(self, row_id: RowId) -> Option<Replies> {
        let begins_thread = |it: &&Message| it.details().replies > 0 && it.details().first_of_thread().is_none();
        let original = self.stored(row_id).filter(|it| begins_thread(it) && self.chat.thread.is_none())?;
        let later = self.conversation()?.messages.range(original.number + 1..).take(REPLIERS_SEARCHED_MAX);
        let mut repliers = Vec::new();
        for (_, message) in later.filter(|(_, message)| message.details().first_of_thread() == Some(original.number)) {
            let is_new = !repliers.contains(&message.sender) && !self.cx.model.is_collapsed(self.id(), message);
            if is_new && repliers.len() < REPLIERS_MAX {
                repliers.push(message.sender);
            }
        }
        let avatars =
            repliers.into_iter().map(|user| Avatar::of_user(self.cx.model, user).without_presence()).collect();
        Some(Replies { label: strings::reply_count(original.details().replies), avatars })
    }

    /// The input that shows the whole thread of a row. `None` if it is in no thread, or one is shown already.
    pub fn show_thread(self, row_id: RowId) -> Option<Input> {
        let message = self.stored(row_id).filter(|_| self.chat.thread.is_none())?;
        let found = self.conversation()?;
        let first_of = |number: &u64| found.messages.get(number)?.details().first_of_thread().filter(|it| it < number);
        let root = iter::successors(Some(message.number), first_of).last()?;
        let is_thread = root != message.number || message.details().replies > 0;
        (is_thread && root > found.cleared).then(|| Destination::Thread(root).into())
    }

    /// The input that shows the rest of a long message, of which views show [`SHORTENED_LINES`] until then.
    pub fn show_more(self, row_id: RowId) -> Option<Input> {
        let number = row_id.number().filter(|number| !self.chat.expanded.contains(number))?;
        end_of_long_beginning(self.shown(row_id)?.body()?.text).map(|_| self.addressed(Input::Expand(number)))
    }

    /// The input for a press on a row that hides something: a collapsed message of a blocked user, or the backlog.
    pub fn expand(self, row_id: RowId) -> Option<Input> {
        match row_id {
            RowId::Backlog(index) => Some(self.addressed(Input::ShowBacklog(index))),
            RowId::Message(number) => {
                self.chat.is_collapsed(self.cx.model, number).then(|| self.addressed(Input::Expand(number)))
            }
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
        self.call_entry(row_id).is_none().then(|| Action::Compose(Compose::Edit(message.number)).into())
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
        Some(Action::PickEmoji(EmojiTarget::Message(self.reactable(row_id)?.number)).into())
    }

    /// The input that adds or removes the user's reaction to a row; `None` if the user cannot react.
    pub fn toggle_reaction(self, row_id: RowId, emoji: &str) -> Option<Input> {
        let command = messages::toggle_reaction(self.cx.model, self.id(), self.reactable(row_id)?.number, emoji)?;
        Some(Action::Send(command).into())
    }

    /// Emoji and inputs for a reaction straight from the menu of a row; empty if the user cannot react.
    pub(super) fn quick_reactions(self, row_id: RowId) -> Vec<(String, Input)> {
        let recent = crate::emoji::recent(self.cx.model, self.cx.device.skin_tone).into_iter().take(QUICK_REACTIONS);
        recent.filter_map(|emoji| Some((emoji.clone(), self.toggle_reaction(row_id, &emoji)?))).collect()
    }

    /// Label and input of the item that pins or unpins a row; `None` if the user may not.
    pub(super) fn toggle_pin(self, row_id: RowId) -> Option<(&'static str, Input)> {
        let may_pin = rooms::may_write(self.cx.model, self.id()) && self.room().is_none_or(|it| it.may_address_all());
        let message = self.stored(row_id).filter(|_| may_pin)?;
        let is_pinned = self.cx.model.pending_pin(self.id(), message.number).unwrap_or(message.details().pinned);
        let label = if is_pinned { strings::UNPIN_MESSAGE.tr() } else { strings::PIN_MESSAGE.tr() };
        Some((label, Action::Send(Command::pin_message(self.id(), message.number, !is_pinned)).into()))
    }
}

/// Moves a cut that is inside a link to its end. `https://bank.com.evil.org` must not be shown as `https://bank.com`.
fn end_outside_link(formatted: &Formatted, end: usize) -> usize {
    match formatted.parts(end..formatted.text.len()).next() {
        Some((_, style, link)) if style.kind == SpanKind::Link && link.start < end => {
            formatted.text.floor_char_boundary(link.end.min(end + LINK_REST_BYTES_MAX))
        }
        Some(_) | None => end,
    }
}

/// Truncates the blocks at the byte offset `end`, or a little later to keep a list marker or a table row whole.
fn cut_blocks(formatted: &mut Formatted, end: usize) {
    formatted.blocks.retain(|block| block.range.start < end);
    let Some(last) = formatted.blocks.last_mut().filter(|last| last.range.end > end) else { return };
    match last.kind {
        BlockKind::Item { marker_bytes } => last.range.end = end.max(last.range.start + marker_bytes),
        BlockKind::Text | BlockKind::Quote | BlockKind::Code => last.range.end = end,
        // Each row of a table needs all of its cells, so a table with a huge row is shown as text until it is expanded.
        BlockKind::Table => {
            let rest = &formatted.text[end..last.range.end];
            let row_rest_bytes = rest.find('\n').unwrap_or(rest.len());
            if row_rest_bytes <= ROW_REST_BYTES_MAX {
                last.range.end = end + row_rest_bytes;
            } else {
                last.kind = BlockKind::Text;
                last.range.end = end;
            }
        }
    }
}

/// A text is long if it has at least twice [`SHORTENED_LINES`] lines, assuming that they wrap after [`LINE_CHARS`].
/// Returns the byte offset of the line that reaches this count, or `None` if the text is not long.
fn end_of_long_beginning(text: &str) -> Option<usize> {
    let mut column = 0;
    let mut line_starts = text.char_indices().filter(|&(_, c)| {
        let starts_line = column % LINE_CHARS == 0;
        column = if c == '\n' { 0 } else { column + 1 };
        starts_line
    });
    line_starts.nth(2 * SHORTENED_LINES - 1).map(|(at, _)| at)
}
