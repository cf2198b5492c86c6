//! The code that differs between the Linux, Windows and macOS desktops. All three modules define the same items, which
//! are documented in `linux`. Files, sockets and the clock are in [`client_native::platform`].

#[cfg_attr(target_os = "linux", path = "linux/mod.rs")]
#[cfg_attr(target_os = "macos", path = "macos.rs")]
#[cfg_attr(windows, path = "windows/mod.rs")]
mod system;

use std::ffi::OsStr;
use std::io;

use fltk::app;
use fltk::prelude::*;

pub(crate) use self::system::*;

/// The scale factor of the window's screen: physical pixels for each FLTK unit.
pub(crate) fn scale() -> f32 {
    app::screen_scale(app::first_window().map_or(0, |window| window.screen_num()))
}

/// Opens a URL or path with the desktop's default program. This could run anything, so callers pass only http(s) URLs,
/// the downloads directory, and files that `transfers` has checked.
///
/// # Errors
/// Fails if there is no such program, or if it fails at once. A later failure is not noticed.
pub(crate) fn open_url(address: &OsStr) -> io::Result<()> {
    open::that_detached(address)
}
