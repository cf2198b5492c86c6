//! The kinds of rows in a conversation, and what each holds.

use crate::model::{Delivery, Message, Outgoing, References, Write, WriteState};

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
    /// The button for the missed messages that the view limit holds back. Each outage can leave such a row, so it has its
    /// index among them.
    Backlog(usize),
    /// Pending message, by its key.
    Outgoing(u64),
}

impl RowId {
    /// Number of the message, if the row is one.
    pub fn number(self) -> Option<u64> {
        match self {
            Self::Message(number) => Some(number),
            Self::Gap { .. } | Self::Backlog(_) | Self::Outgoing(_) => None,
        }
    }

    /// Key of the message in the outbox, if the row is a pending one.
    pub fn outbox_key(self) -> Option<u64> {
        if let Self::Outgoing(key) = self { Some(key) } else { None }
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
    /// The button for the missed messages that the view limit holds back.
    Backlog,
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
            RowContent::Notice(..) | RowContent::Gap | RowContent::Backlog => None,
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
