//! Network access that belongs to no single protocol.
//!
//! * [`listen`]: the sockets on which a node listens.
//! * [`outbound`]: HTTP requests to other services.

pub mod listen;
pub mod outbound;
