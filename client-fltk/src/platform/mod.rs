//! What differs between the desktops of Linux, Windows and macOS. Each has the same items, which `linux` documents.
//! Files, sockets and the clock are in [`client_native::platform`].

#[cfg_attr(target_os = "linux", path = "linux/mod.rs")]
#[cfg_attr(target_os = "macos", path = "macos.rs")]
#[cfg_attr(windows, path = "windows/mod.rs")]
mod system;

pub(crate) use self::system::*;
