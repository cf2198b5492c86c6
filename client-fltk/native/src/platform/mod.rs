//! What differs between Unix and Windows: private files, durability, local sockets, the clock and standard output.
//! Both files have the same items, which `unix.rs` documents.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

pub use self::system::*;
