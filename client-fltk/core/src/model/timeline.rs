//! Rows of a conversation, by which tests compare what a window would show.

use crate::model::{Conversation, Delivery, Message, Model, Outgoing};

/// One row of a conversation.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum TimelineRow<'m> {
    /// Message of the conversation. Own messages come with their delivery status.
    Message(&'m Message, Option<Delivery>),
    /// Gap between two numbers, where messages may be missing.
    Gap {
        /// Number before the first one that is missing.
        after: u64,
        /// Number after the last one that is missing.
        before: u64,
    },
    /// Own message that has not come back from the cluster, with its delivery status.
    Outgoing(&'m Outgoing, Delivery),
}

impl Model {
    /// Rows of a conversation, oldest first: messages in memory with the gaps between them, then those in the outbox.
    pub fn timeline(&self, conversation: u64) -> Vec<TimelineRow<'_>> {
        let mut rows = Vec::new();
        if let Some(found) = self.conversations.get(&conversation) {
            self.messages(found, &mut rows);
        }
        for outgoing in self.outgoing(conversation) {
            rows.push(TimelineRow::Outgoing(outgoing, self.outgoing_delivery(outgoing)));
        }
        rows
    }

    fn messages<'m>(&'m self, conversation: &'m Conversation, rows: &mut Vec<TimelineRow<'m>>) {
        let me = self.me();
        let mut previous = conversation.cleared;
        for (&number, message) in &conversation.messages {
            // A deleted message has no row, but leaves no gap either. The disk may have more before the first one here.
            if !conversation.spans.covers(previous + 1, number) {
                rows.push(TimelineRow::Gap { after: previous, before: number });
            }
            previous = number;
            if !message.deleted {
                let delivery = (message.sender == me).then(|| self.delivery(conversation.id, number));
                rows.push(TimelineRow::Message(message, delivery));
            }
        }
        if !conversation.spans.covers(previous + 1, conversation.last_number) {
            rows.push(TimelineRow::Gap { after: previous, before: conversation.last_number + 1 });
        }
    }
}
