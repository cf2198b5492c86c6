//! The promises, as plain data that takes in observations and returns an error for one that must not happen.
//!
//! Each error begins with the promise and a colon. Nothing here knows the simulated world.

pub(crate) mod accounts;
pub(crate) mod consensus;
pub(crate) mod messages;
