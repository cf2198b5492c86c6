//! Authentication: passwords, login throttling and bearer tokens. Writes are authorized in apply.

pub(crate) mod bearer;
pub(crate) mod blocklist;
pub(super) mod codes;
pub(super) mod login_throttle;
pub(super) mod look_alikes;
pub(super) mod passwords;
pub(super) mod source_names;
pub(super) mod sources;
