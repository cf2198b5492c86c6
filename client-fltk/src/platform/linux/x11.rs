//! X11 features that FLTK does not offer, implemented over a second connection to the display. All of them are
//! optional, so errors are ignored.

use std::sync::LazyLock;

use fltk::prelude::WindowExt;
use fltk::window::Window;
use x11rb::errors::ReplyError;
use x11rb::properties::WmHints;
use x11rb::protocol::xproto::{
    Atom, AtomEnum, ClientMessageEvent, ConnectionExt as _, EventMask, InputFocus, PropMode,
};
use x11rb::rust_connection::RustConnection;
use x11rb::wrapper::ConnectionExt as _;

fn with_display<T>(call: impl FnOnce(&RustConnection) -> Result<T, ReplyError>) -> Option<T> {
    static DISPLAY: LazyLock<Option<(RustConnection, usize)>> = LazyLock::new(|| x11rb::connect(None).ok());
    call(&DISPLAY.as_ref()?.0).ok()
}

fn atom(display: &RustConnection, name: &str) -> Result<Atom, ReplyError> {
    Ok(display.intern_atom(false, name.as_bytes())?.reply()?.atom)
}

/// Sets or clears the window's urgency hint, which highlights it in the task bar (ICCCM 4.1.2.4).
pub(crate) fn request_attention(window: &Window, urgent: bool) {
    let id = window.os_id() as u32;
    with_display(|display| {
        WmHints { urgent, ..WmHints::get(display, id)?.reply()?.unwrap_or_default() }.set(display, id)?.check()
    });
}

/// Makes the system's warning sound, from any thread.
pub(crate) fn beep() {
    const FULL_VOLUME: i8 = 100;
    with_display(|display| display.bell(FULL_VOLUME)?.check());
}

/// Asks the X server whether the window has the keyboard focus. FLTK cannot tell, because it assumes so as soon as a
/// widget takes focus.
pub(crate) fn is_active(window: &Window) -> bool {
    let focus = with_display(|display| Ok(display.get_input_focus()?.reply()?.focus));
    focus.is_none_or(|focus| [window.os_id() as u32, InputFocus::POINTER_ROOT.into()].contains(&focus))
}

/// Moves a window to the current workspace, raises it, and gives it the keyboard focus (EWMH).
pub(crate) fn activate(window: &Window) {
    /// The EWMH source indication for a direct user action, which is exempt from focus-stealing prevention.
    const BY_THE_USER: u32 = 2;
    let id = window.os_id() as u32;
    with_display(|display| {
        let root = display.get_geometry(id)?.reply()?.root;
        let mask = EventMask::SUBSTRUCTURE_REDIRECT | EventMask::SUBSTRUCTURE_NOTIFY;
        let request = |name, data: [u32; 5]| {
            display.send_event(false, root, mask, ClientMessageEvent::new(32, id, atom(display, name)?, data))?.check()
        };
        let current = display
            .get_property(false, root, atom(display, "_NET_CURRENT_DESKTOP")?, AtomEnum::CARDINAL, 0, 1)?
            .reply()?;
        current
            .value32()
            .into_iter()
            .flatten()
            .try_for_each(|workspace| request("_NET_WM_DESKTOP", [workspace, BY_THE_USER, 0, 0, 0]))?;
        request("_NET_ACTIVE_WINDOW", [BY_THE_USER, 0, 0, 0, 0])
    });
}

/// Asks for a title bar that suits the theme.
pub(crate) fn set_dark_frame(window: &Window, is_dark: bool) {
    let variant = if is_dark { "dark" } else { "light" };
    with_display(|display| {
        display
            .change_property8(
                PropMode::REPLACE,
                window.os_id() as u32,
                atom(display, "_GTK_THEME_VARIANT")?,
                atom(display, "UTF8_STRING")?,
                variant.as_bytes(),
            )?
            .check()
    });
}

/// Returns the character that a US keyboard has at the position of `key`, if that character is a digit, or if it is a
/// letter and `key` is not Latin. This makes shortcuts work in other layouts, because FLTK names keys by the first
/// layout.
pub(crate) fn latin_letter(key: i32) -> Option<char> {
    /// The characters of a US keyboard, in the order of their evdev keycodes starting at 10.
    const US: &[u8] = b"1234567890    qwertyuiop    asdfghjkl     zxcvbnm";
    let map = with_display(|display| display.get_keyboard_mapping(10, US.len() as u8)?.reply())?;
    let at =
        map.keysyms.iter().step_by(map.keysyms_per_keycode.max(1).into()).position(|&keysym| keysym == key as u32)?;
    Some(char::from(US[at])).filter(|us| us.is_ascii_digit() || (us.is_ascii_lowercase() && key > 0xff))
}
