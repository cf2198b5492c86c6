//! The serial link protocol: a reliable, ordered and encrypted byte stream in each direction.
//!
//! Read docs/wire.md, section 22, first. Like the sessions, these are sans-IO state machines.
//!
//! * [`packet`]: framing with COBS and a CRC-32, which resynchronizes after noise.
//! * [`seal`]: the link key, and the nonce of each packet.
//! * [`channel`]: stop-and-wait retransmission of the stream's segments.
//! * [`handshake`]: the handshake, for the device ([`Caller`]) and for the node ([`Listener`]).

pub mod channel;
pub mod handshake;
pub mod packet;
pub mod seal;

pub use channel::Channel;
pub use handshake::{Call, Caller, LinkEvent, Listener};
pub use packet::Packet;
pub use seal::LinkKey;
