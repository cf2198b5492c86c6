//! What differs between the desktops of Linux, Windows and macOS. Each has the same items, which `linux` documents.
//! Files, sockets and the clock are in [`client_native::platform`].

#[cfg_attr(target_os = "linux", path = "linux/mod.rs")]
#[cfg_attr(target_os = "macos", path = "macos.rs")]
#[cfg_attr(windows, path = "windows/mod.rs")]
mod system;

use fltk::app;
use fltk::prelude::*;

pub(crate) use self::system::*;

/// Pixels of the window's screen for one of FLTK's.
pub(crate) fn scale() -> f32 {
    app::screen_scale(app::first_window().map_or(0, |window| window.screen_num()))
}
