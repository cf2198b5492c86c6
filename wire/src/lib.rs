#![cfg_attr(feature = "embassy", doc = include_str!("../README.md"))]
//!
//! # The protocol stack
//!
//! The servers and all clients use this crate too, for frames, typed messages, and the messages between nodes.
//!
//! Apart from the driver for Embassy, it opens no socket and reads no clock. Bytes come in as slices, bytes go out into the caller's
//! buffer, and without the `alloc` feature nothing here allocates. Whatever a peer sends, nothing here panics, and
//! no work or memory grows past a bound in [`limits`].
//!
//! Reading order:
//!
//! * [`limits`]: the bounds on everything that a peer sends, each with its reason.
//! * [`error`]: decoding errors, each with its offset, and encoding errors.
//! * [`codec`]: the choice between JSON and SAMIRA, and the functions that encode and decode in either.
//! * [`frame`]: splits a byte stream into messages.
//! * [`legacy`]: the messages of legacy clients, from the handshake to the texts of replies.
//! * [`v2`]: the requests, replies and events of the v2 dialect.
//! * [`session`]: both sides of a v2 connection, as sans-IO state machines. Callers pass in the [`time`].
//! * [`json`], [`samira1`], [`samira2`]: the encodings, as serde formats.
//! * `device` (feature `device`): a complete firmware client. `serial` (feature `serial`) runs it over a serial link.
//!   The feature `rooms` lets it join and read rooms.
//! * `replication` (feature `alloc`): node-to-node RPCs and Raft log entries.
//! * `names` (feature `names`): validation of new names, and the keys by which names are compared.
//! * `dump` (feature `dump`): annotated hexdumps.
//!
//! The goldens in `snapshots/wire/` show the bytes of every message.
//!
//! # Sending a message in the v2 dialect
//!
//! A client encodes a request into a frame. The node finds the frame in its byte stream and decodes it. [`session`] adds the
//! hello, the login and retries.
//!
//! ```
//! use wire::codec::Codec;
//! use wire::frame::{self, Splitter};
//! use wire::v2::{FromClient, Request, request};
//!
//! let send = request::Send { conversation: 3, text: "hello", seq: 12, ..Default::default() };
//! let sent = FromClient { id: 7, request: Some(Request::Send(send)) };
//! let mut stream = Vec::new();
//! Codec::Samira2.encode_v2(&sent, &mut stream)?;
//!
//! let frame_len = Splitter::new(Codec::Samira2).push(&stream)?.expect("the frame is complete");
//! let message = frame::body(Codec::Samira2, &mut stream[..frame_len]);
//! let received: FromClient<'_> = Codec::Samira2.decode_v2(message)?;
//! assert_eq!(received, sent);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Serving a legacy client
//!
//! ```
//! use wire::codec::Codec;
//! use wire::frame::Splitter;
//! use wire::legacy::Request;
//! use wire::legacy::reply::{Outcome, StartChatReply};
//! use wire::legacy::text;
//!
//! // Whatever has arrived so far: a request and the beginning of another.
//! let mut received = br#"{"action": "start_chat", "current_user": "al", "other_user": "b\u00f6b"}{"act"#.to_vec();
//! let codec = Codec::sniff(received[0]).expect("a client we know");
//! let mut splitter = Splitter::new(codec);
//!
//! let len = splitter.push(&received)?.expect("a whole message");
//! let mut reply = [0; 2048];
//! let written = match codec.decode_request(&mut received[..len])? {
//!     Request::StartChat { current_user, other_user } => {
//!         let chat_id = format!("{}_{}", current_user.text(), other_user.text());
//!         codec.encode(&StartChatReply { success: true, chat_id: &*chat_id, error_message: "" }, &mut reply)?
//!     }
//!     _ => codec.encode(&Outcome::refused(text::INVALID_ACTION), &mut reply)?,
//! };
//! assert_eq!(&reply[..written], br#"{"success": true, "chat_id": "al_b\u00f6b", "error_message": ""}"#);
//!
//! received.drain(..len);
//! assert_eq!(splitter.push(&received)?, None, "the other request has not ended");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![no_std]
#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![allow(clippy::large_enum_variant, reason = "the messages also exist without an allocator, so none can be boxed")]

#[cfg(feature = "alloc")]
extern crate alloc;
#[cfg(feature = "std")]
extern crate std;

mod bytes;
#[cfg(feature = "device")]
mod checksum;
pub mod codec;
mod decode;
#[cfg(feature = "device")]
pub mod device;
#[cfg(feature = "dump")]
pub mod dump;
mod encode;
pub mod error;
mod float;
pub mod frame;
pub mod json;
pub mod legacy;
pub mod limits;
#[cfg(feature = "names")]
pub mod names;
#[cfg(feature = "alloc")]
pub mod replication;
pub mod samira1;
pub mod samira2;
#[cfg(feature = "names")]
pub mod search;
#[cfg(feature = "serial")]
pub mod serial;
pub mod session;
#[cfg(all(test, feature = "std"))]
mod tests;
pub mod text;
pub mod time;
pub mod v2;
mod varint;

pub use error::{DecodeError, DecodeErrorKind, EncodeError};
