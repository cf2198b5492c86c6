//! Row-level access to the tables of `state.db`.

pub(super) mod admin;
pub(crate) mod alarms;
pub(crate) mod attendance;
pub(super) mod details;
pub(super) mod device_rows;
pub(super) mod expiry;
pub(super) mod files;
pub(crate) mod imports;
pub(super) mod name_erasure;
pub(super) mod name_keys;
pub(super) mod new_messages;
pub(crate) mod push;
pub mod records;
pub(super) mod rooms;
pub mod roster;
pub(super) mod rows;
pub(super) mod sign_in;
pub mod usage;
pub(super) mod webhooks;
pub(super) mod writers;
