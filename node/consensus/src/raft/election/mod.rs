//! Leader tracking, the election timer, leader transfer and the failure detector.

pub(super) mod contact;
pub(super) mod failover;
pub mod leader;
pub(super) mod timer;
pub(super) mod vote_recovery;
