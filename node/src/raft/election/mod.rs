//! Leader tracking, pre-vote, leader transfer and the failure detector.

pub(super) mod contact;
pub(super) mod failover;
pub mod leader;
pub(super) mod leader_term;
pub(super) mod pre_vote;
pub(super) mod vote_recovery;
