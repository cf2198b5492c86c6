//! What the writes in the outbox are going to do to a stored message.

use wire::v2::Request;

use super::{Model, Outgoing, Write};

/// A change of a stored message that the cluster has not confirmed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PendingChange {
    /// Its text is replaced.
    Edit,
    /// It is pinned.
    Pin,
    /// It is unpinned.
    Unpin,
    /// It is deleted, or cleared from the user's view.
    Deletion,
}

impl PendingChange {
    fn of(request: &Request<'_>, message: (u64, u64)) -> Option<Self> {
        let (conversation, number) = message;
        match request {
            Request::Edit(edit) if (edit.conversation, edit.number) == message => Some(Self::Edit),
            Request::PinMessage(pin) if (pin.conversation, pin.number) == message => {
                Some(if pin.pinned { Self::Pin } else { Self::Unpin })
            }
            Request::Delete(delete) if delete.conversation == conversation && delete.numbers.contains(&number) => {
                Some(Self::Deletion)
            }
            Request::Clear(clear) if clear.conversation == conversation && number <= clear.upto => Some(Self::Deletion),
            _ => None,
        }
    }
}

impl Model {
    /// The pending changes of a message, the oldest first, each with its write.
    pub fn pending_changes(&self, conversation: u64, number: u64) -> impl Iterator<Item = (PendingChange, &Outgoing)> {
        self.outbox.values().filter(|outgoing| outgoing.is_unanswered()).filter_map(move |outgoing| {
            let Write::Request { request, .. } = &outgoing.write else { return None };
            Some((PendingChange::of(&request.decode()?, (conversation, number))?, outgoing))
        })
    }

    /// Whether a message is about to be deleted.
    #[must_use]
    pub fn is_being_deleted(&self, conversation: u64, number: u64) -> bool {
        self.pending_changes(conversation, number).any(|(change, _)| change == PendingChange::Deletion)
    }

    /// Whether a message is about to be pinned, or else unpinned; `None` if neither.
    #[must_use]
    pub fn pending_pin(&self, conversation: u64, number: u64) -> Option<bool> {
        let changes = self.pending_changes(conversation, number).map(|(change, _)| change);
        let last = changes.filter(|change| matches!(change, PendingChange::Pin | PendingChange::Unpin)).last();
        last.map(|change| change == PendingChange::Pin)
    }
}
