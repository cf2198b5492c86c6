//! Rows of a message list: messages, and placeholders for them.

use std::fmt;

use serde::Serialize;
use wire::legacy::reply::{ListedMessage, Placeholder};

use super::budget::{Item, ReplyBudget};

/// Minimum bytes of a truncated text. With a smaller budget the text waits for the next reply.
pub(super) const CUT_BYTES_MIN: usize = 200;

/// Character at the end of a cut text.
const CUT_MARK: char = '…';

/// Row of a message list.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
pub(crate) enum PageRow {
    /// Message with its text, perhaps cut.
    #[serde(serialize_with = "serialize_message_row")]
    Message(MessageRow),
    /// Placeholder for a message that is deleted or does not fit, or a notice.
    Placeholder(Placeholder<&'static str>),
}

impl PageRow {
    pub(super) fn message_row(&self) -> Option<&MessageRow> {
        match self {
            PageRow::Message(message_row) => Some(message_row),
            PageRow::Placeholder(_) => None,
        }
    }
}

impl Item for PageRow {
    fn text_len(&self) -> usize {
        match self {
            PageRow::Message(message_row) => message_row.shown().text_len(),
            PageRow::Placeholder(placeholder) => placeholder.text_len(),
        }
    }
}

fn serialize_message_row<S: serde::Serializer>(message_row: &MessageRow, serializer: S) -> Result<S::Ok, S::Error> {
    message_row.shown().serialize(serializer)
}

/// Message as the reply shows it.
#[derive(Clone, PartialEq)]
pub(crate) struct MessageRow {
    pub(super) number: u64,
    pub(super) sender_id: u64,
    pub(super) id: i64,
    pub(crate) sender: String,
    pub(super) receiver: String,
    pub(crate) content: String,
    pub(crate) timestamp: String,
    pub(super) read: u8,
}

/// Debug output omits the text, because messages must not be logged.
impl fmt::Debug for MessageRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MessageRow").field("number", &self.number).finish_non_exhaustive()
    }
}

impl MessageRow {
    pub(super) fn shown(&self) -> ListedMessage<&str> {
        self.showing(&self.content)
    }

    pub(super) fn showing<'a>(&'a self, content: &'a str) -> ListedMessage<&'a str> {
        let MessageRow { id, ref sender, ref receiver, ref timestamp, read, .. } = *self;
        ListedMessage { id, sender, receiver, content, timestamp, read }
    }

    /// Truncates the text to the remaining budget, and spends it. Returns `false` if fewer than [`CUT_BYTES_MIN`] bytes
    /// are left.
    pub(super) fn cut_into(&mut self, budget: &mut ReplyBudget) -> bool {
        if budget.left() < CUT_BYTES_MIN {
            return false;
        }
        let ends: Vec<usize> = self.content.char_indices().map(|(at, _)| at).collect();
        let cut = |end: usize| {
            let mut text = self.content[..end].to_owned();
            text.push(CUT_MARK);
            text
        };
        // A longer text never takes fewer bytes, so a binary search finds the longest that fits.
        let fitting = ends.partition_point(|&end| budget.fits(&self.showing(&cut(end))));
        // The first entry of `ends` would leave only the mark, which is of no use.
        let Some(&end) = fitting.checked_sub(1).filter(|&last| last > 0).and_then(|last| ends.get(last)) else {
            return false;
        };
        self.content = cut(end);
        budget.take(&self.shown())
    }
}
