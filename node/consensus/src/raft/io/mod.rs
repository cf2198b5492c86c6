//! Idempotent, pipelined writes, linearizable reads and gossip.

pub(super) mod authorization;
pub(super) mod gaps;
pub mod gossip;
pub mod propose;
pub mod read;
pub(super) mod sequencer;
