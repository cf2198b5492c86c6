//! Sets the window's urgency hint (ICCCM 4.1.2.4) through X11, because FLTK has no function for it.

use x11rb::connection::Connection;
use x11rb::errors::ReplyError;
use x11rb::properties::WmHints;
use x11rb::rust_connection::RustConnection;

/// Separate connection to the display, made when it is first needed.
#[derive(Default)]
pub(super) struct Attention {
    display: Option<RustConnection>,
}

impl Attention {
    /// Sets or clears the request. If the display does not answer, nothing happens, because this is only a hint.
    pub(super) fn want(&mut self, window: usize, wanted: bool) {
        if self.display.is_none() {
            self.display = x11rb::connect(None).ok().map(|(display, _)| display);
        }
        let Some(display) = &self.display else { return };
        if u32::try_from(window).is_ok_and(|window| set(display, window, wanted).is_err()) {
            // The next call tries a new connection.
            self.display = None;
        }
    }
}

fn set(display: &RustConnection, window: u32, wanted: bool) -> Result<(), ReplyError> {
    let known = WmHints::get(display, window)?.reply()?;
    WmHints { urgent: wanted, ..known.unwrap_or_default() }.set(display, window)?;
    display.flush()?;
    Ok(())
}
