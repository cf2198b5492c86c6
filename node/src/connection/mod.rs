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
