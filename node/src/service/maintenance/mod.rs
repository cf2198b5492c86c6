//! Background tasks: message retention, device expiry, and the purge of deleted rooms.

pub(super) mod deleted_rooms;
pub(super) mod device_expiry;
pub(super) mod retention;
