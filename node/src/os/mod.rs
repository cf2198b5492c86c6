//! Operating system integration: process arguments, signals, systemd and the standard streams.

pub mod arguments;
pub mod signals;
pub mod systemd;
pub mod terminal;
