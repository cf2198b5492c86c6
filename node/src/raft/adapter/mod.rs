//! Implementations of openraft's storage, network and runtime traits, and conversions of its types.

pub(super) mod commit_notification;
pub mod fsync;
pub mod log_storage;
pub mod network;
pub mod runtime;
pub mod snapshot;
pub mod snapshot_content;
pub mod state_machine;
pub mod types;
