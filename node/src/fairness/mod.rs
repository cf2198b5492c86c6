//! Fair sharing of memory, work and connection slots among clients under overload.
//!
//! These modules only do the accounting: they use no sockets, clocks or threads. The owner of a resource decides what
//! happens to a request that is over the limit.
//!
//! * [`network`]: the subnet of a client address.
//! * [`turns`]: a fair queue, round-robin by subnet and then by connection.
//! * [`reservation`]: memory for replies, reserved before they are built and held until the client has read them.
//! * [`shares`]: per-subnet quotas, which keep one subnet from taking everything.
//! * [`seats`]: connection slots, with eviction of unauthenticated connections.
//! * [`rate`]: token buckets for rate limits.
//! * [`recent`]: a bounded map whose entries expire.
//! * [`refused`]: the keys with the most refusals, for the log.
//!
//! All of them count by subnet first and by connection second, because connections are cheap and addresses are not.

pub mod network;
pub mod rate;
pub mod recent;
pub mod refused;
pub mod reservation;
pub mod seats;
pub mod shares;
pub mod turns;
