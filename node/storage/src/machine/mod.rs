//! The state machine on SQLite: the apply thread, its transactions, snapshots and the state hashes.

pub mod apply;
pub mod change_hook;
pub mod changed_files;
pub(super) mod commit_wait;
pub mod hashes;
pub(super) mod progress;
mod room_cache;
pub mod snapshot;
pub mod state;
pub(super) mod state_snapshot;
pub(super) mod state_tx;
#[cfg(test)]
mod tests;
