//! The rules: one file per feature, one function per command.
//!
//! A rule accepts any arguments and returns an outcome or a refusal. An error means that storage itself failed.

pub mod accounts;
pub(crate) mod addresses;
pub(crate) mod conversations;
pub mod devices;
pub(crate) mod gaps;
pub(crate) mod join_codes;
pub(crate) mod messages;
pub(crate) mod names;
pub(crate) mod nodes;
pub(crate) mod receipts;
pub(crate) mod sessions;
