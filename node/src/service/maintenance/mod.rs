//! Background tasks: message retention and device expiry.

pub(super) mod device_expiry;
pub(super) mod retention;
