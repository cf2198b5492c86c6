//! Network access that belongs to no single protocol.
//!
//! * [`listen`]: the sockets on which a node listens.
//! * [`outbound`]: HTTP requests to other services.
//! * [`remote`]: the public status of another server.

pub mod listen;
pub mod outbound;
pub mod remote;
