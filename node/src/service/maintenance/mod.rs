//! Background tasks: message retention, device expiry, and the purge of deleted rooms and accounts.

pub(super) mod device_expiry;
pub(super) mod purge;
pub(super) mod retention;
pub(super) mod sources;
