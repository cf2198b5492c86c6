//! The view limit. In a direct conversation, missed messages are shown in batches of at most that size.
//!
//! One row with a button stands in for the remaining missed messages, the backlog. Messages that arrive while the
//! conversation is open appear below that row, and what is missed after those gets a row of its own.

use wire::limits::VIEW_LIMIT_MAX;

use crate::model::{Conversation, Model, is_orphaned};

/// The numbers of the messages that are held back. The range is never empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Backlog {
    pub(super) first: u64,
    pub(super) last: u64,
}

/// Unread messages that are shown at a time; `None` if there is no limit for this conversation.
pub(super) fn view_limit(model: &Model, found: &Conversation) -> Option<u64> {
    let limit = model.account.as_ref()?.view_limit;
    let applies = found.room.is_none() && !is_orphaned(found.id) && (1..u64::from(VIEW_LIMIT_MAX)).contains(&limit);
    applies.then_some(limit)
}

impl Backlog {
    /// The backlog that remains of the messages `first` to `last` after one batch has been shown; `None` if nothing
    /// remains.
    pub(super) fn after_one_step(first: u64, last: u64, model: &Model, found: &Conversation) -> Option<Self> {
        let step = usize::try_from(view_limit(model, found)?).ok()?;
        let mut missed = (first..=last).filter(|&number| may_be_missed(number, model, found));
        let first = missed.nth(step)?;
        Some(Self { first, last: missed.next_back().unwrap_or(first) })
    }

    /// Whether no message of another person follows it, up to the number `last`.
    pub(super) fn holds_all_upto(self, last: u64, model: &Model, found: &Conversation) -> bool {
        !(self.last + 1..=last).any(|number| may_be_missed(number, model, found))
    }

    /// Number of the first message of the batch that ends where this backlog begins.
    pub(super) fn batch_before(self, model: &Model, found: &Conversation) -> Option<u64> {
        let step = usize::try_from(view_limit(model, found)?).ok()?;
        (1..self.first).rev().filter(|&number| may_be_missed(number, model, found)).nth(step - 1)
    }

    /// The backlog that remains once all messages up to `number` are shown; `None` if nothing remains.
    pub(super) fn above(self, number: u64) -> Option<Self> {
        (number < self.last).then(|| Self { first: self.first.max(number + 1), ..self })
    }

    pub(super) fn contains(self, number: u64) -> bool {
        (self.first..=self.last).contains(&number)
    }

    /// Number of messages that are held back.
    pub(super) fn count(self, model: &Model, found: &Conversation) -> u64 {
        let is_missed = |number: &u64| may_be_missed(*number, model, found);
        let known_others =
            found.messages.range(self.first..=self.last).filter(|(number, _)| !is_missed(number)).count();
        let by_numbers = self.last - self.first + 1 - known_others as u64;
        // Numbers that are not in memory may belong to deleted messages, which the unread count leaves out.
        let unread_in_memory = found.messages.range(found.read(model.me()) + 1..).map(|(&number, _)| number);
        let shown_unread = unread_in_memory.filter(|number| !self.contains(*number) && is_missed(number)).count();
        by_numbers.min(found.unread(model.me()).saturating_sub(shown_unread as u64))
    }
}

/// Whether the message with this number may be one that the user has missed. It is not if it is known to be deleted or
/// to be the user's own.
fn may_be_missed(number: u64, model: &Model, found: &Conversation) -> bool {
    found.messages.get(&number).is_none_or(|message| !message.deleted && message.sender != model.me())
}
