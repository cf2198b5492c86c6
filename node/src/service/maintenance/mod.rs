//! Background tasks: message retention, device expiry, the purge of deleted rooms and accounts, and the record of whom an
//! alarm cannot reach.

pub(super) mod device_expiry;
pub(super) mod purge;
pub(super) mod retention;
pub(super) mod sources;
pub(super) mod unreachable;
