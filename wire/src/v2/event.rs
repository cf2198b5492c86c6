//! Events, which a node pushes without a request. Each is a dictionary under its own name, such as `{"message":
//! {"conversation": 3, "number": 9, ...}}`.
//!
//! Events of the replicated state carry a change number, as `id` or (in an update) as `cursor`. These numbers rise over
//! the events of a connection. A device that has stored everything up to one of them keeps it as its new cursor.

use super::call::Signal;
use super::content::messages;
use super::item::{Deleted as Gone, Mark, Message as Item, Node};
use super::reply::Changes;
use super::room::Room;
use super::{Code, List};

super::frame::bodies! {
    /// An event from a node.
    pub enum Event<'a> {
        /// A new message, which may be one of the user's own.
        message: Message(Item<'a>),
        /// A message was deleted.
        deleted: Deleted(Gone),
        /// A member's receipts have advanced.
        mark: Mark(Moved),
        /// Several changes at once, in the form of [`super::Reply::Changes`]. Some changes have no event of their own:
        /// a new conversation, a nickname, a conversation with a backlog. A session that missed events gets them as an
        /// update, too.
        update: Update(Changes<'a>),
        /// Somebody has begun or stopped typing. Never stored.
        typing: Typing(Typing),
        /// Somebody has come online or gone offline. Never stored.
        presence: Presence(Presence),
        /// The members of the cluster or its leader have changed.
        nodes: Nodes(Nodes<'a>),
        /// The connection ends after this event, which gives the reason.
        bye: Bye(Bye<'a>),
        /// The settings or the size of one of the user's rooms have changed, or the room was deleted.
        room: Room(RoomChanged<'a>),
        /// A message was edited.
        edited: Edited(Edited<'a>),
        /// Somebody has added or removed a reaction.
        reacted: Reacted(Reacted<'a>),
        /// A message was pinned or unpinned, or has another number of replies.
        annotated: Annotated(Annotated),
        /// A signal of a call. Never stored.
        signal: Signal(Signal<'a>),
    }
}

messages! {
    /// Content of [`Event::Mark`].
    Moved {
        /// Change number of the new receipts.
        id: u64,
        /// The current receipts.
        mark: Mark,
    }

    /// Content of [`Event::Room`].
    RoomChanged<'a> {
        /// Number of the change.
        id: u64,
        /// Id of the room.
        conversation: u64,
        /// The current settings.
        room: Room<'a>,
    }

    /// Content of [`Event::Edited`]. The keys are those of a [`Message`](Item).
    Edited<'a> as OwnedEdited {
        /// Change number of the edit.
        id: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
        /// User id of the sender.
        sender: u64,
        /// The new text.
        text: &'a str => private,
        /// Bytes of the whole text if `text` is only its beginning, and otherwise 0.
        length: u64,
        /// The new mentions.
        mentions: List<'a, u64>,
        /// Those of `mentions` that the message did not have before.
        new_mentions: List<'a, u64>,
        /// Time of the edit, in milliseconds since 1970, UTC.
        edited_ms: u64,
    }

    /// Content of [`Event::Reacted`].
    Reacted<'a> as OwnedReacted {
        /// Change number of the reaction.
        id: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
        /// Id of the user who has reacted.
        user: u64,
        /// The emoji in its fully qualified form.
        emoji: &'a str => public,
        /// Whether the reaction was added, or else removed.
        on: bool,
        /// Number of users who have this reaction afterwards.
        count: u64,
    }

    /// Content of [`Event::Typing`].
    Typing {
        /// Id of the conversation.
        conversation: u64,
        /// Id of the user at the keyboard.
        user: u64,
        /// Whether the user types. True holds for [`crate::limits::TYPING_TTL_MS`].
        on: bool,
    }

    /// Content of [`Event::Presence`].
    Presence {
        /// Id of the user who came or went.
        user: u64,
        /// Whether the user is connected, to any node.
        online: bool,
    }

    /// Content of [`Event::Nodes`].
    Nodes<'a> {
        /// All members of the cluster.
        nodes: List<'a, Node<'a>>,
        /// Pin of the current CA, as in client links; empty until the first CA rotation. A client that verified this
        /// connection with another pin stores this one instead.
        pin: &'a str => public,
    }

    /// Content of [`Event::Bye`].
    Bye<'a> {
        /// Reason for the end of the connection.
        code: Code,
        /// Human-readable explanation.
        text: &'a str => public,
    }

    /// Content of [`Event::Annotated`].
    Annotated as OwnedAnnotated {
        /// Number of the change.
        id: u64,
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
        /// Whether the message is pinned.
        pinned: bool,
        /// Number of its replies.
        replies: u64,
    }
}
