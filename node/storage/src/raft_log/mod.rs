//! The Raft log in `log.db`, with its rollback guard and the indexes that peers have acknowledged.

pub mod entry;
pub mod latency;
pub mod log_store;
pub mod peer_acks;
pub(super) mod rollback_guard;
