//! The byte budget of a legacy reply, which decides how many list items fit.

use node_base::limits::GRPC_LIST_BYTES_MAX;
use serde::Serialize;
use wire::codec::Codec;
use wire::legacy::reply::{Chat, ListedMessage, Placeholder};
use wire::limits::LEGACY_REPLY_BYTES_MAX;

/// Most bytes of a protocol buffer around the texts of an item, for tags, lengths and numbers.
const CALL_ITEM_BYTES: usize = 40;

/// Encoding of a reply, which decides its bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// Reply of at most [`LEGACY_REPLY_BYTES_MAX`] bytes, which legacy clients read from a socket in one piece.
    Socket(Codec),
    /// Protocol buffer of the legacy gRPC package.
    Call,
}

impl Form {
    pub(super) const fn bytes_max(self) -> usize {
        match self {
            Form::Socket(_) => LEGACY_REPLY_BYTES_MAX,
            Form::Call => GRPC_LIST_BYTES_MAX,
        }
    }

    /// Bound for queries, above the number of messages that fit. In a socket's reply each takes more than 100 bytes, in
    /// a call's at least [`CALL_ITEM_BYTES`].
    pub(super) const fn messages_max(self) -> u32 {
        match self {
            Form::Socket(_) => 20,
            Form::Call => (GRPC_LIST_BYTES_MAX / CALL_ITEM_BYTES) as u32,
        }
    }

    /// Bound for queries, above the number of characters that fit; each takes at least one byte.
    pub(super) const fn text_chars_max(self) -> u32 {
        self.bytes_max() as u32
    }

    /// Bound for queries, above the number of conversations that fit. In a socket's reply each takes at least 50 bytes.
    pub(super) const fn chats_max(self) -> u32 {
        match self {
            Form::Socket(_) => 40,
            Form::Call => (GRPC_LIST_BYTES_MAX / CALL_ITEM_BYTES) as u32,
        }
    }

    /// Bound for queries, above the number of names that fit. In a socket's reply each takes at least 5 bytes.
    pub(super) const fn names_max(self) -> usize {
        match self {
            Form::Socket(_) => 400,
            Form::Call => GRPC_LIST_BYTES_MAX / CALL_ITEM_BYTES,
        }
    }
}

/// Item of a list in a reply.
pub(crate) trait Item: Serialize {
    /// Bytes of the item's texts in a protocol buffer.
    fn text_len(&self) -> usize;
}

impl Item for ListedMessage<&str> {
    fn text_len(&self) -> usize {
        self.sender.len() + self.content.len() + self.timestamp.len()
    }
}

impl Item for Placeholder<&str> {
    fn text_len(&self) -> usize {
        self.sender.len() + self.content.len()
    }
}

impl Item for Chat<&str> {
    fn text_len(&self) -> usize {
        self.chat_id.len() + self.other_user.len()
    }
}

impl Item for &String {
    fn text_len(&self) -> usize {
        self.len()
    }
}

/// Bytes available in a reply for the items of its list.
#[derive(Debug)]
pub(crate) struct ReplyBudget {
    form: Form,
    left: usize,
    /// Number of items taken. Each but the first has a separator before it.
    items: usize,
    whole: usize,
}

impl ReplyBudget {
    /// Returns the budget that `reply` leaves for its list, which must still be empty.
    pub(super) fn beside<T: Serialize>(form: Form, reply: &T) -> ReplyBudget {
        let taken = match form {
            Form::Socket(codec) => encoded_len(codec, reply),
            Form::Call => 0,
        };
        let left = form.bytes_max().saturating_sub(taken);
        ReplyBudget { form, left, items: 0, whole: left }
    }

    /// Returns the budget of the reply to a gRPC call.
    pub(crate) fn of_call() -> ReplyBudget {
        ReplyBudget::beside(Form::Call, &())
    }

    /// Whether an item fits after those taken so far.
    pub(super) fn fits<T: Item>(&self, item: &T) -> bool {
        self.needed(item) <= self.left
    }

    /// Spends budget on an item. Returns `false` if it does not fit.
    pub(super) fn take<T: Item>(&mut self, item: &T) -> bool {
        let Some(left) = self.left.checked_sub(self.needed(item)) else { return false };
        self.left = left;
        self.items += 1;
        true
    }

    /// Refunds the budget of an item that was taken.
    pub(super) fn put_back<T: Item>(&mut self, item: &T) {
        self.items -= 1;
        self.left += self.needed(item);
    }

    fn needed<T: Item>(&self, item: &T) -> usize {
        let separator = match self.form {
            Form::Socket(codec) if self.items > 0 => codec.separator_len(),
            _ => 0,
        };
        separator + self.alone(item)
    }

    fn alone<T: Item>(&self, item: &T) -> usize {
        match self.form {
            Form::Socket(codec) => encoded_len(codec, item),
            Form::Call => item.text_len() + CALL_ITEM_BYTES,
        }
    }

    /// Whether an item would fit as the only one.
    pub(super) fn could_hold<T: Item>(&self, item: &T) -> bool {
        self.alone(item) <= self.whole
    }

    /// Number of bytes that are left.
    pub(super) fn left(&self) -> usize {
        self.left
    }

    /// Takes as many items as fit, from the first on. An item that would not fit even alone is skipped.
    pub(crate) fn fill<T: Item>(&mut self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut taken = Vec::new();
        for item in items {
            if self.take(&item) {
                taken.push(item);
            } else if self.could_hold(&item) {
                break;
            }
        }
        taken
    }
}

fn encoded_len<T: Serialize + ?Sized>(codec: Codec, value: &T) -> usize {
    codec.encoded_len(value).expect("replies hold texts, lists and numbers of 31 bits, which all encode")
}
