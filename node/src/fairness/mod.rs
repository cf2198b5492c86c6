//! Fairness: how a node divides memory, work and seats when clients want more than there is.
//!
//! These modules only count, without sockets, clocks or threads. The owner of a resource decides what happens to a
//! request without a place.
//!
//! * [`network`]: the part of an address that many connections share.
//! * [`turns`]: a queue in which each network has its turn, and each connection in it.
//! * [`reservation`]: memory for answers, reserved before they are made and held until the client has them.
//! * [`shares`]: counts of which nobody can take all.
//! * [`seats`]: places for connections, of which those without a login give way.
//! * [`rate`]: token buckets, for requests that are harmless unless they go on.
//! * [`recent`]: a bounded table whose values expire.
//! * [`refused`]: the keys with the most refusals, for the log.
//!
//! All of them count by network first and by connection second, because connections are cheap and addresses are not.

pub mod network;
pub mod rate;
pub mod recent;
pub mod refused;
pub mod reservation;
pub mod seats;
pub mod shares;
pub mod turns;
