//! Operating system integration: process arguments, signals, systemd and the standard streams.

pub mod arguments;
pub(crate) mod progress;
pub mod signals;
pub mod systemd;
pub mod terminal;
