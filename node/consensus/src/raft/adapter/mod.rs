//! Implementations of openraft's storage and network traits, and conversions of its types.

pub(super) mod commit_notification;
mod job;
pub mod log_storage;
pub(super) mod network;
pub mod snapshot;
pub mod state_machine;
pub(super) mod transfers;
pub mod types;

/// openraft on this node.
pub type Raft = openraft::Raft<types::TypeConfig, state_machine::ChatStateMachine>;
