//! Operating system integration: the program's name and arguments, signals, systemd, mounts, disk encryption, the
//! owners of sockets and the standard streams.

pub mod arguments;
pub(crate) mod disk_encryption;
pub(crate) mod mounts;
pub(crate) mod progress;
pub mod service;
pub mod signals;
pub(crate) mod socket_owner;
pub mod systemd;
pub mod terminal;
