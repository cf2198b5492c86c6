//! Which rows the open conversation has, and in which order.

use std::iter;

use super::content::{RowContent, RowId};
use super::state::{Chat, PAGE};
use super::thread::Thread;
use crate::app::describe::messages;
use crate::app::strings;
use crate::model::{Conversation, Model};

impl Chat {
    /// Content of a row; `None` if the row does not exist any more.
    pub fn content<'m>(&self, model: &'m Model, row_id: RowId) -> Option<RowContent<'m>> {
        match row_id {
            RowId::Message(number) => self.message_content(model, number),
            RowId::Outgoing(key) => {
                model.outbox.get(&key).map(|it| RowContent::Outgoing(it, model.outgoing_delivery(it)))
            }
            RowId::Gap { .. } => Some(RowContent::Gap),
            RowId::Backlog(index) => self.backlogs.get(index).map(|_| RowContent::Backlog),
        }
    }

    pub(super) fn message_content<'m>(&self, model: &'m Model, number: u64) -> Option<RowContent<'m>> {
        let message = messages::find(model, self.id, number)?;
        if message.notice.is_some() {
            return Some(RowContent::Notice(message, model.notice_text(message).unwrap_or_default()));
        }
        if self.is_collapsed(model, number) {
            return Some(RowContent::Notice(message, strings::COLLAPSED_MESSAGE.to_string()));
        }
        if message.sender != model.me() {
            return Some(RowContent::Message(message, None, None));
        }
        let edit = model.pending_edit(self.id, number).map(|(text, _)| text);
        Some(RowContent::Message(message, Some(model.delivery(self.id, number)), edit))
    }

    /// Number of the message above which a divider is drawn: the first unread one, or in a thread the first reply.
    pub fn divider_above(&self) -> Option<u64> {
        self.thread.as_ref().map_or(self.new_from, Thread::first_reply)
    }

    /// Whether a message is from a blocked user, and the user has not chosen to see it.
    pub(super) fn is_collapsed(&self, model: &Model, number: u64) -> bool {
        let message = messages::find(model, self.id, number);
        message.is_some_and(|message| model.is_collapsed(self.id, message)) && !self.expanded.contains(&number)
    }

    /// Row above this one; `None` if this is the first.
    pub fn above(&self, model: &Model, row_id: RowId) -> Option<RowId> {
        if let Some(thread) = &self.thread {
            return thread.above(self.id, model, row_id);
        }
        let found = model.conversations.get(&self.id);
        match row_id {
            RowId::Outgoing(key) => match model.outgoing(self.id).filter(|one| one.key < key).last() {
                Some(outgoing) => Some(RowId::Outgoing(outgoing.key)),
                None => self.above_number(found?, found?.last_number + 1),
            },
            RowId::Message(number) => self.above_number(found?, number),
            RowId::Backlog(index) => self.above_number(found?, self.backlogs.get(index)?.first),
            RowId::Gap { after, .. } => {
                let found = found?;
                if after <= found.cleared { None } else { self.above_number(found, after + 1) }
            }
        }
    }

    /// Row below this one; `None` if this is the last.
    pub fn below(&self, model: &Model, row_id: RowId) -> Option<RowId> {
        if let Some(thread) = &self.thread {
            return thread.below(self.id, model, row_id);
        }
        let found = model.conversations.get(&self.id);
        let outgoing = |above: Option<u64>| {
            let mut all = model.outgoing(self.id);
            all.find(|one| above.is_none_or(|key| one.key > key)).map(|one| RowId::Outgoing(one.key))
        };
        match row_id {
            RowId::Outgoing(key) => outgoing(Some(key)),
            RowId::Message(number) => self.below_number(found?, number).or_else(|| outgoing(None)),
            RowId::Backlog(index) => {
                self.below_number(found?, self.backlogs.get(index)?.last).or_else(|| outgoing(None))
            }
            RowId::Gap { before, .. } => {
                let found = found?;
                let next = (before <= found.last_number).then(|| self.below_number(found, before - 1)).flatten();
                next.or_else(|| outgoing(None))
            }
        }
    }

    /// Last row of the conversation, or of the thread.
    pub fn last(&self, model: &Model) -> Option<RowId> {
        if let Some(thread) = &self.thread {
            return thread.rows(self.id, model).last();
        }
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

    /// Row with the message of that number, or with whatever is in its place.
    pub fn at(&self, model: &Model, number: u64) -> Option<RowId> {
        if let Some(thread) = &self.thread {
            let at_or_above = thread.above(self.id, model, RowId::Message(number + 1));
            return at_or_above.or_else(|| thread.rows(self.id, model).next());
        }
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

    /// Highest bound for [`Input::Need`](super::Input::Need) whose page reaches back to the message `first`. It does not
    /// fetch what the view limit holds back.
    pub fn page_end(&self, model: &Model, first: u64) -> u64 {
        let Some(found) = model.conversations.get(&self.id) else { return first };
        first.saturating_add(PAGE).min(self.end_of_section(found, first))
    }

    /// The number after the last of the rows that follow `number` without a backlog in between.
    fn end_of_section(&self, found: &Conversation, number: u64) -> u64 {
        self.backlogs.iter().map(|backlog| backlog.first).find(|&first| number < first).unwrap_or(found.last_number + 1)
    }

    /// The row of the backlog that holds back the message with this number.
    pub(super) fn backlog_with(&self, number: u64) -> Option<RowId> {
        self.backlogs.iter().position(|backlog| backlog.contains(number)).map(RowId::Backlog)
    }

    /// The row before the message `number`, which need not exist.
    fn above_number(&self, found: &Conversation, number: u64) -> Option<RowId> {
        if let Some(backlog) = self.backlog_with(number.saturating_sub(1)) {
            return Some(backlog);
        }
        let backlog_above = self.backlogs.iter().rposition(|backlog| backlog.last < number);
        let floor = backlog_above.map_or(found.cleared, |index| self.backlogs[index].last);
        let in_section = found.messages.range(..number).rev().take_while(|&(&above, _)| above > floor);
        let shown = in_section.filter(|(_, message)| !message.deleted).map(|(&above, _)| above).next();
        let after = shown.unwrap_or(floor);
        if self.loaded.covers(after + 1, number - 1) {
            return shown.map(RowId::Message).or(backlog_above.map(RowId::Backlog));
        }
        // Messages at the end of the gap that are known to be deleted need not be fetched.
        let end = self.loaded.iter().find(|&(first, last)| first < number && number - 1 <= last);
        Some(RowId::Gap { after, before: end.map_or(number, |(first, _)| first) })
    }

    /// The row after the message `number`, which need not exist. Pending messages do not count.
    fn below_number(&self, found: &Conversation, number: u64) -> Option<RowId> {
        if let Some(backlog) = self.backlog_with(number + 1) {
            return Some(backlog);
        }
        let end = self.end_of_section(found, number);
        let in_section = found.messages.range(number + 1..).take_while(|&(&below, _)| below < end);
        let shown = in_section.filter(|(_, message)| !message.deleted).map(|(&below, _)| below).next();
        let before = shown.unwrap_or(end);
        if self.loaded.covers(number + 1, before - 1) {
            return shown.map(RowId::Message).or_else(|| self.backlog_with(end));
        }
        Some(RowId::Gap { after: number, before })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Message;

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
        let mut chat = Chat::default();
        chat.id = 1;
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
        chat.add_page(found, 5_150, &numbers, true);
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
        chat.add_page(found, 5_150, &[], true);
        assert!(chat.loaded.covers(4_950, 5_149));
        assert_eq!(chat.needed_for(&model, 5_000), None);
        assert_eq!(chat.at(&model, 5_000), Some(RowId::Gap { after: 0, before: 4_950 }));
    }
}
