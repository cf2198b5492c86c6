//! Invariant checkers: plain data that records observations and returns an error on a violation.
//!
//! Each error starts with the name of the invariant and a colon. Nothing here depends on the simulated OS.

pub(crate) mod accounts;
pub(crate) mod admin;
pub(crate) mod alarm_model;
pub(crate) mod alarms;
pub(crate) mod caches;
pub(crate) mod clocks;
pub(crate) mod consensus;
pub(crate) mod dates;
pub(crate) mod files;
pub(crate) mod messages;
pub(crate) mod push;
pub(crate) mod revisions;
pub(crate) mod rooms;
pub(crate) mod rows;
pub(crate) mod sign_in;
pub(crate) mod visibility;
pub(crate) mod web;
