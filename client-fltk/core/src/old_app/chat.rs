//! The open conversation: its rows, the messages loaded in memory, and the selection.
//!
//! A conversation may have a million messages. Only the newest ones and those near the viewport are in memory. A
//! [`RowId::Gap`] represents the others, and is loaded when it scrolls into view. That includes a backlog of unread ones.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::iter;

pub use crate::model::Composing;
use crate::model::{Conversation, Delivery, Message, Model, Outgoing, References, Spans, Write, WriteState};

/// Messages that one request fetches, which is enough for several screens.
pub const PAGE: u64 = 200;

/// Messages in memory at which those far from the user's view are dropped. They stay on disk.
const HELD_MAX: usize = 4_000;

/// Messages that are kept on each side of the user's view.
const KEPT: u64 = 1_000;

/// State of the open conversation.
#[derive(Debug, Default)]
pub struct Chat {
    /// Id of the conversation.
    pub id: u64,
    /// Numbers of which everything is in memory.
    pub loaded: Spans,
    /// First message that was unread when the conversation was opened. A divider is drawn above it.
    pub new_from: Option<u64>,
    /// Number of messages that were unread at that time.
    pub new_count: u64,
    /// True in selection mode.
    pub selecting: bool,
    /// Numbers of the selected messages.
    pub selected: BTreeSet<u64>,
    /// Numbers of the messages, long or of blocked users, that the user has chosen to see.
    pub expanded: BTreeSet<u64>,
    /// Number below which messages are being fetched.
    pub fetching_before: Option<u64>,
    /// True if missing messages are not on disk either, and no server answers.
    pub history_unavailable: bool,
    /// Number of the message that the user has jumped to, which is outlined.
    pub target: Option<u64>,
    /// Scroll position; `None` at the newest message. Views write it directly, because an input for each frame would
    /// recompute the whole window.
    pub position: Cell<Option<Position>>,
    /// Whether users are in the room; `None` while that is being asked.
    pub(super) members: BTreeMap<u64, Option<bool>>,
    /// A person whom the text in the composer mentions, and who is not in the room.
    pub(super) absent: Option<u64>,
    /// What the composer is used for.
    pub composing: Composing,
    pub(super) completion: Option<Completion>,
    /// Ids of those who were chosen from the completion list for the text in the composer.
    pub(super) chosen: Vec<u64>,
    /// Quoted messages that were asked for and are not in memory, by number.
    pub(super) missing_quotes: BTreeMap<u64, Missing>,
}

/// The id of a conversation, and the number of a message in it, as a link names them.
pub type Place = (u64, Option<u64>);

/// The number of a message, and the distance in pixels from the top of the view to its row.
pub type Position = (u64, i32);

/// Row of the window, identified by its content, so that it is found again after changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RowId {
    /// Message, by its number.
    Message(u64),
    /// Gap between two numbers, where messages may be missing.
    Gap {
        /// Number before the first one that is missing.
        after: u64,
        /// Number after the last one that is missing.
        before: u64,
    },
    /// Pending message, by its key.
    Outgoing(u64),
}

impl RowId {
    /// Number of the message, if the row is one.
    pub fn number(self) -> Option<u64> {
        match self {
            Self::Message(number) => Some(number),
            Self::Gap { .. } | Self::Outgoing(_) => None,
        }
    }
}

/// The list of people to mention, or of emoji; see [`super::completion`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Completion {
    /// Bytes of the composer's text from the `@` to the caret.
    pub(super) range: std::ops::Range<usize>,
    /// What was typed after the `@`.
    pub(super) typed: String,
    /// People who match.
    pub candidates: Vec<Candidate>,
    /// Index of the one whom Enter chooses.
    pub selected: usize,
}

/// Row of a [`Completion`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    /// Id of the user; `None` for an emoji.
    pub(super) user: Option<u64>,
    /// How well the name matches; 0 is best.
    pub(super) rank: usize,
    /// What is inserted: `@` and a name, or an emoji.
    pub mention: String,
    /// The other name of the person, or that of the emoji.
    pub detail: String,
}

/// Why a quoted message is not in memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Missing {
    Loading,
    Deleted,
    Offline,
}

impl Chat {
    /// Creates the state for a conversation that is opened now.
    pub fn open(model: &Model, id: u64) -> Self {
        let mut chat = Self { id, ..Self::default() };
        let me = model.me();
        if let Some(found) = model.conversations.get(&id) {
            let read = found.read(me).max(found.cleared);
            let is_unread = |message: &Message| message.sender != me && !message.deleted && message.notice.is_none();
            let first = found.messages.range(read + 1..).find(|(_, message)| is_unread(message));
            chat.new_from = first.map(|(&number, _)| number);
            chat.new_count = found.unread(me);
            // A device may lack the first unread messages. They are fetched when they are shown.
            let first = chat.new_from.unwrap_or(found.last_number);
            let is_in_memory = read + 1 >= found.tail_from(me) && found.spans.covers(read + 1, first);
            if (found.room.is_some() || first > found.readable()) && chat.new_count > 0 && !is_in_memory {
                chat.new_from = Some(read + 1);
            }
        }
        chat.refresh(model);
        chat
    }

    /// Whether the composer holds an edit in place of the draft.
    pub(super) fn is_editing(&self) -> bool {
        matches!(self.composing, Composing::Edit(..))
    }

    /// Leaves selection mode.
    pub fn end_selection(&mut self) {
        self.selecting = false;
        self.selected.clear();
    }

    /// Follows a change of the model, which always has the newest messages in memory.
    pub fn refresh(&mut self, model: &Model) {
        let Some(found) = model.conversations.get(&self.id) else {
            self.loaded = Spans::default();
            return;
        };
        let tail = found.tail_from(model.me()).max(found.cleared + 1);
        for (first, last) in found.spans.iter().filter(|&(_, last)| last >= tail) {
            self.loaded.add(first.max(tail), last);
        }
        self.loaded.cut(found.cleared);
        let is_there = |number: &u64| found.messages.get(number).is_some_and(|message| !message.deleted);
        self.selected.retain(is_there);
    }

    /// Handles the arrival of messages below `before`, which have these `numbers`. `more`: there are older ones.
    pub fn arrived(&mut self, found: &Conversation, before: u64, numbers: &[u64], more: bool) {
        let end = if before == 0 { found.last_number } else { before - 1 };
        let first = match numbers.iter().min() {
            _ if !more => found.cleared + 1,
            Some(&first) => first,
            // The page has only deleted messages.
            None => (end + 1).saturating_sub(PAGE).max(found.cleared + 1),
        };
        self.loaded.add(first, end);
    }

    /// Drops messages far from the range `first` to `last`, once there are many.
    pub fn evict_distant(&mut self, model: &mut Model, first: u64, last: u64) {
        let me = model.me();
        let Some(found) = model.conversations.get_mut(&self.id) else { return };
        if found.messages.len() <= HELD_MAX {
            return;
        }
        let tail = found.tail_from(me);
        let kept = first.saturating_sub(KEPT)..=last.saturating_add(KEPT);
        let is_kept = |number: &u64| *number >= tail || kept.contains(number);
        let replies = found.messages.values().filter(|message| is_kept(&message.number));
        let quoted: Vec<u64> = replies.map(|reply| reply.details().references.reply_to).filter(|&to| to != 0).collect();
        found.messages.retain(|number, _| is_kept(number) || quoted.contains(number));
        let inside = |(start, end): (u64, u64)| {
            let near = (start.max(*kept.start()), end.min(*kept.end()));
            [near, (start.max(tail), end)].into_iter().filter(|(start, end)| start <= end)
        };
        self.loaded = Spans::from_ranges(self.loaded.iter().flat_map(inside).collect::<Vec<_>>());
    }

    /// Row above this one; `None` if this is the first.
    pub fn above(&self, model: &Model, row_id: RowId) -> Option<RowId> {
        let found = model.conversations.get(&self.id);
        match row_id {
            RowId::Outgoing(key) => match model.outgoing(self.id).filter(|one| one.key < key).last() {
                Some(outgoing) => Some(RowId::Outgoing(outgoing.key)),
                None => self.above_number(found?, found?.last_number + 1),
            },
            RowId::Message(number) => self.above_number(found?, number),
            RowId::Gap { after, .. } => {
                let found = found?;
                if after <= found.cleared { None } else { self.above_number(found, after + 1) }
            }
        }
    }

    /// Row below this one; `None` if this is the last.
    pub fn below(&self, model: &Model, row_id: RowId) -> Option<RowId> {
        let found = model.conversations.get(&self.id);
        let outgoing = |above: Option<u64>| {
            let mut all = model.outgoing(self.id);
            all.find(|one| above.is_none_or(|key| one.key > key)).map(|one| RowId::Outgoing(one.key))
        };
        match row_id {
            RowId::Outgoing(key) => outgoing(Some(key)),
            RowId::Message(number) => self.below_number(found?, number).or_else(|| outgoing(None)),
            RowId::Gap { before, .. } => {
                let found = found?;
                let next = (before <= found.last_number).then(|| self.below_number(found, before - 1)).flatten();
                next.or_else(|| outgoing(None))
            }
        }
    }

    /// Last row of the conversation.
    pub fn last(&self, model: &Model) -> Option<RowId> {
        let outgoing = model.outgoing(self.id).last().map(|one| RowId::Outgoing(one.key));
        outgoing.or_else(|| {
            let found = model.conversations.get(&self.id)?;
            self.above_number(found, found.last_number + 1)
        })
    }

    /// The row `middle` with up to `above` rows before it and `below` rows after it, from top to bottom. Each side ends
    /// at a gap that can be filled, because the rows beyond it are about to move.
    pub fn around(&self, model: &Model, middle: RowId, above: usize, below: usize) -> Vec<RowId> {
        let walk = |step: fn(&Self, &Model, RowId) -> Option<RowId>| {
            let is_end = |row_id: RowId| matches!(row_id, RowId::Gap { .. }) && !self.history_unavailable;
            let next = move |&row_id: &RowId| if is_end(row_id) { None } else { step(self, model, row_id) };
            iter::successors(step(self, model, middle), next)
        };
        let mut rows: Vec<_> = walk(Self::above).take(above).collect();
        rows.reverse();
        rows.push(middle);
        rows.extend(walk(Self::below).take(below));
        rows
    }

    /// Whether [`Msg::Need`](super::Msg::Need) would fetch messages now.
    pub fn can_fetch(&self) -> bool {
        self.fetching_before.is_none() && !self.history_unavailable
    }

    /// Row with the message of that number, or with whatever is in its place.
    pub fn at(&self, model: &Model, number: u64) -> Option<RowId> {
        let found = model.conversations.get(&self.id)?;
        match self.above_number(found, number + 1) {
            None => self.below_number(found, number.max(found.cleared)),
            // The row has to cover the whole gap, also the part of it below this number.
            Some(RowId::Gap { after, .. }) if !self.loaded.covers(number, number) => self.below_number(found, after),
            row_id => row_id,
        }
    }

    /// Number below which messages have to be fetched, to get this one with some on both sides. `None`: the message is
    /// in memory, or does not exist.
    pub fn needed_for(&self, model: &Model, number: u64) -> Option<u64> {
        let found = model.conversations.get(&self.id)?;
        let is_there = number > found.cleared && number <= found.last_number;
        let is_missing = is_there && !self.loaded.covers(number, number);
        (is_missing && matches!(self.at(model, number), Some(RowId::Gap { .. })))
            .then(|| self.page_end(model, number).min(number.saturating_add(PAGE - PAGE / 4)))
    }

    /// Highest bound for [`Msg::Need`](super::Msg::Need) whose page reaches back to the message `first`. A page of a
    /// direct conversation has no more unread messages than the view limit.
    pub fn page_end(&self, model: &Model, first: u64) -> u64 {
        let Some(found) = model.conversations.get(&self.id) else { return first };
        let limit = model.account.as_ref().filter(|_| found.room.is_none()).map_or(PAGE, |own| own.view_limit.max(1));
        let first_unread = first.max(found.read_by(model.me()).saturating_add(1));
        first.saturating_add(PAGE).min(first_unread.saturating_add(limit)).min(found.last_number + 1)
    }

    /// Number up to which [`Msg::Seen`](super::Msg::Seen) counts. Whoever skips a backlog has read it, unless it could
    /// not be loaded.
    pub fn readable(&self, found: &Conversation) -> u64 {
        if self.history_unavailable { found.readable() } else { found.last_number }
    }

    fn above_number(&self, found: &Conversation, number: u64) -> Option<RowId> {
        let shown = found.messages.range(..number).rev().find(|(_, message)| !message.deleted);
        let after = shown.map_or(found.cleared, |(&above, _)| above);
        if self.loaded.covers(after + 1, number - 1) {
            return shown.map(|(&above, _)| RowId::Message(above));
        }
        // Messages at the end of the gap that are known to be deleted need not be fetched.
        let end = self.loaded.iter().find(|&(first, last)| first < number && number - 1 <= last);
        Some(RowId::Gap { after, before: end.map_or(number, |(first, _)| first) })
    }

    fn below_number(&self, found: &Conversation, number: u64) -> Option<RowId> {
        let shown = found.messages.range(number + 1..).find(|(_, message)| !message.deleted);
        let before = shown.map_or(found.last_number + 1, |(&below, _)| below);
        if self.loaded.covers(number + 1, before - 1) {
            return shown.map(|(&below, _)| RowId::Message(below));
        }
        Some(RowId::Gap { after: number, before })
    }
}

/// Content of a row in the window.
pub enum RowContent<'m> {
    /// Message of the conversation. Own messages come with their delivery status, and the text of a pending edit.
    Message(&'m Message, Option<Delivery>, Option<&'m str>),
    /// Notice in a room, with its wording. That is empty if this build does not know the event. A collapsed
    /// message of a blocked user is shown as a notice too.
    Notice(&'m Message, String),
    /// Pending message, with its delivery status.
    Outgoing(&'m Outgoing, Delivery),
    /// Gap where messages may be missing.
    Gap,
}

/// Text of a message, with everything that is shown beside it.
#[derive(Debug, Clone, Copy)]
pub struct MessageBody<'m> {
    /// Text of the message, without the lines that stand for its attachments.
    pub text: &'m str,
    /// Time of the message, in Unix milliseconds.
    pub time_ms: u64,
    /// User id of the sender; `None` for a sent message.
    pub by: Option<u64>,
    /// Delivery status of a sent message.
    pub delivery: Option<Delivery>,
}

impl<'m> RowContent<'m> {
    /// Text of the row, if it has one.
    pub fn body(&self) -> Option<MessageBody<'m>> {
        match *self {
            RowContent::Message(message, delivery, edit) => Some(MessageBody {
                text: message.caption_in(edit.unwrap_or(&message.text)),
                time_ms: message.time_ms,
                by: delivery.is_none().then_some(message.sender),
                delivery,
            }),
            RowContent::Outgoing(outgoing, delivery) => match &outgoing.write {
                Write::Send { text, .. } => {
                    Some(MessageBody { text, time_ms: outgoing.created_ms, by: None, delivery: Some(delivery) })
                }
                _ => None,
            },
            RowContent::Notice(..) | RowContent::Gap => None,
        }
    }

    /// Reply, mentions and attachments of the row, if it is a message.
    pub(super) fn references(&self) -> Option<&'m References> {
        match *self {
            RowContent::Message(message, ..) => Some(&message.details().references),
            RowContent::Outgoing(Outgoing { write: Write::Send { references, .. }, .. }, _) => Some(references),
            _ => None,
        }
    }

    /// Time of the message or notice, in Unix milliseconds.
    pub fn time_ms(&self) -> Option<u64> {
        match self {
            RowContent::Notice(message, _) => Some(message.time_ms),
            _ => self.body().map(|body| body.time_ms),
        }
    }

    /// Text of the message or notice, for the clipboard.
    pub fn text(&self) -> Option<String> {
        match self {
            RowContent::Notice(_, text) => Some(text.clone()),
            _ => self.body().map(|body| body.text.to_owned()).filter(|text| !text.is_empty()),
        }
    }

    /// Whether the message was refused. It stays visible until the user decides what to do with it.
    pub fn is_refused(&self) -> bool {
        matches!(self, RowContent::Outgoing(outgoing, _) if matches!(outgoing.state, WriteState::Refused(_)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a conversation of `last` messages, of which only the newest `held` are in memory.
    fn long(last: u64, held: u64) -> (Model, Chat) {
        let mut model = Model::default();
        let mut found = Conversation::new(1);
        found.last_number = last;
        found.received = last;
        found.spans.add(1, last);
        let messages =
            (last - held + 1..=last).map(|number| (number, Message { number, sender: 2, ..Message::default() }));
        found.messages = messages.collect();
        model.conversations.insert(1, found);
        let mut chat = Chat { id: 1, ..Chat::default() };
        chat.loaded.add(last - held + 1, last);
        (model, chat)
    }

    #[test]
    fn distant_message_is_fetched_with_context() {
        let (mut model, mut chat) = long(10_000, 200);
        let gap = Some(RowId::Gap { after: 0, before: 9_801 });
        for number in [1, 5_000, 9_800] {
            assert_eq!(chat.at(&model, number), gap, "{number}");
        }
        assert_eq!(chat.needed_for(&model, 1), Some(151));
        assert_eq!(chat.needed_for(&model, 5_000), Some(5_150));
        assert_eq!(chat.needed_for(&model, 9_999), None, "it is in memory");
        assert_eq!(chat.needed_for(&model, 10_001), None, "there is none");
        let numbers: Vec<u64> = (4_950..5_150).collect();
        let found = model.conversations.get_mut(&1).unwrap();
        found.messages.extend(numbers.iter().map(|&number| (number, Message { number, ..Message::default() })));
        chat.arrived(found, 5_150, &numbers, true);
        assert_eq!(chat.at(&model, 5_000), Some(RowId::Message(5_000)));
        assert_eq!(chat.needed_for(&model, 5_000), None);
        assert_eq!(chat.at(&model, 4_000), Some(RowId::Gap { after: 0, before: 4_950 }));
        assert_eq!(chat.at(&model, 7_000), Some(RowId::Gap { after: 5_149, before: 9_801 }));
    }

    #[test]
    fn rows_around_a_message_end_at_a_gap_and_at_the_newest() {
        let (model, chat) = long(10, 3);
        let [eight, nine, ten] = [8, 9, 10].map(RowId::Message);
        assert_eq!(chat.around(&model, nine, 5, 5), [RowId::Gap { after: 0, before: 8 }, eight, nine, ten]);
        assert_eq!(chat.around(&model, nine, 1, 0), [eight, nine]);
    }

    #[test]
    fn fully_deleted_page_is_not_refetched() {
        let (mut model, mut chat) = long(10_000, 200);
        let found = model.conversations.get_mut(&1).unwrap();
        chat.arrived(found, 5_150, &[], true);
        assert!(chat.loaded.covers(4_950, 5_149));
        assert_eq!(chat.needed_for(&model, 5_000), None);
        assert_eq!(chat.at(&model, 5_000), Some(RowId::Gap { after: 0, before: 4_950 }));
    }
}
