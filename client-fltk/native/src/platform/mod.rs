//! The code that differs between Unix and Windows: private files, durability, local sockets, the clock and standard
//! output. `unix.rs` and `windows.rs` define the same items, which are documented in `unix.rs`.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

pub use self::system::*;
