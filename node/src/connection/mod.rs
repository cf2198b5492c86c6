//! The types that carry a client's connection from the thread that reads it to the threads that serve it.
//!
//! * [`bridge`]: the channels between the poll thread and the async threads.
//! * [`origin`]: the connection and the network that a request comes from.
//! * [`payload`]: the bytes of an outgoing frame.
//! * [`slot_pool`]: the slots that enforce the connection limit.
//! * `replayed`: a socket that the poll thread has handed over to the HTTP or gRPC server.

pub mod bridge;
pub mod origin;
pub mod payload;
pub(crate) mod replayed;
pub mod slot_pool;

/// Factor by which the handshake timeout grows once a client's `ClientHello` is complete. The rest of the handshake and
/// a `hello` are about 1,500 bytes, which take all of the usual 5 seconds on a radio link of 2.4 kbit/s.
pub(crate) const TLS_TIMEOUT_FACTOR: u32 = 3;
