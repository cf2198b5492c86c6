//! The signals of calls: their checks, and their delivery to sessions (docs/wire.md, "Calls", and docs/adr/0080).
//!
//! The sender's node authorizes a signal against its own state, without a quorum. It then delivers the signal to its
//! sessions and forwards it to all other nodes, which deliver it without further checks.
//!
//! * [`check`]: the bounds of a signal, and whether its sender may send it.
//! * [`endpoints`]: the calls in which a session takes part.
//! * [`relay`]: credentials for the TURN relay.

pub(super) mod check;
pub(super) mod endpoints;
pub(super) mod relay;
