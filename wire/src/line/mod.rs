//! A connection over a serial line: a stream of bytes in each direction, in order, once, and encrypted.
//!
//! Read docs/wire.md, section 22, first. Like the sessions, these are state machines without a port or a clock.
//!
//! * [`packet`]: COBS and a CRC-32 find whole packets again after any noise.
//! * [`seal`]: the key, and the nonce of each packet.
//! * [`channel`]: pieces of the stream, each repeated until it is acknowledged.
//! * [`ends`]: the handshake, from the side of the device ([`Caller`]) and of the node ([`Listener`]).

pub mod channel;
pub mod ends;
pub mod packet;
pub mod seal;

pub use channel::Channel;
pub use ends::{Call, Caller, Heard, Listener};
pub use packet::Packet;
pub use seal::LinkKey;
