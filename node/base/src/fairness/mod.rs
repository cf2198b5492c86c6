//! Fair sharing of memory, work and connection slots among clients under overload.
//!
//! These modules only do the accounting: they use no sockets, clocks or threads. The owner of a resource decides what
//! happens to a request that is over the limit.
//!
//! * [`network`]: the subnet of a client address.
//! * [`fair_queue`]: a fair queue, round-robin by subnet and then by connection.
//! * [`reservation`]: memory for replies, reserved before they are built and held until the client has read them.
//! * [`quota`]: per-subnet quotas, which keep one subnet from taking everything.
//! * [`connection_slots`]: connection slots, with eviction of unauthenticated connections.
//! * [`rate`]: token buckets for rate limits.
//! * [`expiring_map`]: a bounded map whose entries expire.
//! * [`refusal_counts`]: the keys with the most refusals, for the log.
//!
//! All of them count by subnet first and by connection second, because connections are cheap and addresses are not.

pub mod connection_slots;
pub mod expiring_map;
pub mod fair_queue;
pub mod network;
pub mod quota;
pub mod rate;
pub mod refusal_counts;
pub mod reservation;
