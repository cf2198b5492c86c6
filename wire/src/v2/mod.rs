//! The v2 dialect: messages between clients and nodes, carried by SAMIRA/2 or JSON/2.
//!
//! A frame holds one message. A client sends [`Request`]s, each under an id of its choice. The node sends one [`Reply`]
//! to each, in any order, and [`Event`]s without a request. The same types make the bytes of both codecs. Readers skip
//! keys that they do not know, so that keys may be added. Writers leave out a key whose value is the default.
//!
//! Reading order:
//!
//! * [`request`], [`reply`], [`event`]: the three kinds of messages.
//! * [`item`]: the parts of messages, like conversations, people and nodes.
//! * [`room`]: settings, roles and notices of rooms.
//! * [`alarm`]: alarms and their answers; [`roll_call`]: who has answered.
//! * [`call`]: the signals of calls; [`meeting`]: the URL for larger meetings.
//! * [`admin`]: what administrators see and set.
//! * [`file`](mod@file): attachments.
//! * `owned`: twins that outlive their frame.
//! * [`code`]: error codes.
//! * [`rule`]: the preconditions of a request.
//! * [`redact`]: which fields `Debug` hides.
//! * [`frame`]: the envelope around a message.
//!
//! # Semantics
//!
//! *Order.* The messages of a conversation are numbered from 1, in their order. Every user-visible change (messages,
//! deletions, receipts, people) also has a *change number*, in one order over the whole cluster. A device that has
//! stored everything up to a change number keeps that number as its *cursor*. [`Request::Sync`] fetches the changes
//! after a cursor, from any node.
//!
//! *Idempotent writes.* Such a write carries `seq`, which the device counts up from 1 without gaps. The device may
//! retry the write as often as needed, on any connection to any node. The write takes effect once, and the reply is the
//! same. A device sends its writes in order, and never reuses a number for another write.
//!
//! *Unread.* One request delivers at most as many unread messages as the user's view limit, the oldest first. A
//! conversation with more of them has a *backlog* (`behind` on the wire). New messages then change its summary only,
//! until [`Request::Next`] has fetched the rest.
//!
//! *Rooms.* A room is a conversation with roles. Lists, `sync` and pushes contain rooms only if the client has asked for
//! them in its hello. A room never has a backlog: `sync` carries its summary and at most a few messages, and the client
//! fetches the rest with [`Request::History`] and its deletions with [`Request::Revisions`].
//!
//! *Revisions.* An edit, a reaction or a deletion is a *revision* of its message. A client that has asked for them in its
//! hello gets each as an event while it is connected. `sync` only tells it which conversations have newer ones, and the
//! client fetches those with [`Request::Revisions`].

pub mod admin;
pub mod alarm;
pub mod audit;
pub mod call;
pub mod code;
mod content;
pub mod event;
pub mod file;
pub mod frame;
pub mod item;
pub mod meeting;
pub mod notify;
#[cfg(feature = "alloc")]
pub mod owned;
pub mod redact;
pub mod reply;
pub mod request;
pub mod roll_call;
pub mod room;
pub mod rule;

pub use code::Code;
pub use event::Event;
pub use frame::{FromClient, FromNode};
pub use reply::Reply;
pub use request::Request;

/// List in a message, of any length.
#[cfg(feature = "alloc")]
pub type List<'a, T> = alloc::vec::Vec<T>;
/// List in a message, of any length. Without an allocator it stays in its frame, so only SAMIRA/2 can be read.
#[cfg(not(feature = "alloc"))]
pub type List<'a, T> = crate::samira2::table::InFrame<'a, T>;
