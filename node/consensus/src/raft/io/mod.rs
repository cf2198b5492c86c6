//! Idempotent, pipelined writes, linearizable reads, gossip, and the signals of calls.

pub(super) mod authorization;
pub(super) mod gaps;
pub mod gossip;
pub mod propose;
pub mod read;
pub(super) mod sequencer;
pub mod signals;
