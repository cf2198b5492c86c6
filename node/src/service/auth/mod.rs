//! Authentication and authorization: passwords, login throttling, bearer tokens and credentials of writes.

pub(super) mod authorization;
pub(crate) mod bearer;
pub(super) mod login_throttle;
pub(super) mod look_alikes;
pub(super) mod passwords;
