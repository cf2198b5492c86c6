//! The legacy dialect: messages of the original Python system's clients. After a handshake, requests and replies
//! alternate.
//!
//! * [`Hello`] and [`HelloReply`](reply::HelloReply): the first message of a connection, and its answer.
//! * [`request`]: the fourteen actions, read as leniently as the original system reads them.
//! * [`field`]: lenient decoding of request values.
//! * [`reply`]: the answers, with their keys in the original order.
//! * [`text`]: every status and error text that a legacy client may receive.
//! * [`owned`]: copies of messages that outlive the receive buffer, for devices without an allocator.

pub mod field;
mod hello;
pub mod owned;
pub mod reply;
pub mod request;
pub mod text;

pub use hello::Hello;
pub use request::Request;
