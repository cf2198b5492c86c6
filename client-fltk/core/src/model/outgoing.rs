//! Outbox entries: this device's pending writes.

use serde::{Deserialize, Serialize};
use wire::v2::Code;

use super::{Delivery, Model, Text};

/// Recipient of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Target {
    /// Conversation that this device knows, by id.
    Conversation(u64),
    /// Whoever has this user name when the message arrives. After [`wire::limits::NAME_RESERVATION_MS`] the name of a deleted
    /// account may have a new owner, so a message that has waited as long is refused.
    Username(String),
    /// Account, whoever has its name when the message arrives.
    Account {
        /// User id of the account.
        user: u64,
        /// Name of the account when the message was written.
        username: String,
    },
}

/// Write that the cluster must apply exactly once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Write {
    /// Sends a message to a recipient.
    Send {
        /// Recipient of the message.
        to: Target,
        /// Text of the message.
        text: Text,
    },
    /// Deletes own messages for everybody.
    Delete {
        /// Id of the conversation.
        conversation: u64,
        /// Numbers of the messages.
        numbers: Vec<u64>,
    },
    /// Clears the user's own view of a conversation.
    Clear {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the last message to clear.
        upto: u64,
    },
    /// Changes the nickname.
    Nickname(String),
    /// Changes how many unread messages the node delivers at a time.
    ViewLimit(u64),
}

impl Write {
    /// Whether the write is a message. Messages stay visible until they are in their conversation, or were cancelled.
    #[must_use]
    pub fn is_send(&self) -> bool {
        matches!(self, Self::Send { .. })
    }
}

/// Why a request or a write was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// Error code, for programs.
    pub code: Code,
    /// Explanation, human-readable.
    pub text: String,
}

/// Progress of a write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteState {
    /// The write is only on the local disk. It has no sequence number yet, and can be cancelled.
    Queued,
    /// The write has a sequence number and may have been sent. Its outcome is unknown.
    Sent,
    /// The cluster has stored the message, but its echo has not arrived yet.
    Stored {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in the conversation.
        number: u64,
    },
    /// The write was not applied. Only a message refused for lack of disk space may become `Queued` again.
    Refused(Refusal),
}

/// Write in the outbox, with its delivery status.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outgoing {
    /// Key of the write on this device. Keys rise in the order in which writes were queued.
    pub key: u64,
    /// Per-device sequence number, assigned when the write is first sent; 0 before.
    pub seq: u64,
    /// Content of the write.
    pub write: Write,
    /// Time at which the write was queued, in Unix milliseconds.
    pub created_ms: u64,
    /// Progress of the write.
    pub state: WriteState,
}

impl Model {
    /// Delivery status of a pending message.
    #[must_use]
    pub fn outgoing_delivery(&self, outgoing: &Outgoing) -> Delivery {
        match outgoing.state {
            WriteState::Stored { conversation, number } => self.delivery(conversation, number),
            _ => Delivery::Queued,
        }
    }

    /// Pending messages for a conversation, in the order in which they were written.
    pub fn outgoing(&self, conversation: u64) -> impl Iterator<Item = &Outgoing> {
        self.outbox.values().filter(move |outgoing| match (&outgoing.state, &outgoing.write) {
            (WriteState::Stored { conversation: stored, .. }, _) => *stored == conversation,
            (_, Write::Send { to: Target::Conversation(to), .. }) => *to == conversation,
            (_, Write::Send { to: Target::Username(username), .. }) => {
                // The servers decide who has the name, so this is only the likely conversation.
                self.direct_typed(username).is_some_and(|found| found.id == conversation)
            }
            (_, Write::Send { to: Target::Account { user, .. }, .. }) => {
                self.conversation_with(*user).is_some_and(|found| found.id == conversation)
            }
            _ => false,
        })
    }
}
