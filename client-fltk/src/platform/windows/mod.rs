//! Desktop integration for Windows 10 and later.
#![expect(unsafe_code, reason = "calls of Win32 that no dependency wraps")]

mod text;

use std::cell::Cell;
use std::ffi::{CStr, c_char};
use std::num::NonZero;
use std::os::windows::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, io, ptr, thread};

use accesskit::{ActionHandler, ActivationHandler, TreeUpdate};
use accesskit_windows::{HWND, SubclassingAdapter};
use client_core::app::Theme;
use fltk::enums::Shortcut;
use fltk::prelude::*;
use fltk::window::Window;
use notify_rust::NotificationResponse;
use raw_window_handle::{
    DisplayHandle, HandleError, HasDisplayHandle, HasWindowHandle, Win32WindowHandle, WindowHandle,
};
use windows_registry::CURRENT_USER;
use windows_sys::Win32::Graphics::Dwm::{DWMWA_USE_IMMERSIVE_DARK_MODE, DwmSetWindowAttribute};
use windows_sys::Win32::Media::Audio::{PlaySoundW, SND_FILENAME, SND_NODEFAULT};
use windows_sys::Win32::System::Console::{ATTACH_PARENT_PROCESS, AttachConsole, FreeConsole};
use windows_sys::Win32::UI::Input::KeyboardAndMouse::{GetKeyState, VK_MENU};
use windows_sys::Win32::UI::WindowsAndMessaging::{
    ASFW_ANY, AllowSetForegroundWindow, FlashWindow, GetForegroundWindow, SetForegroundWindow,
};

pub(crate) use self::text::{draw_text, text_width};
use crate::notification::{Content, Kind};
use crate::strings;

pub(crate) const COMMAND_KEY: i18n::Text = strings::CONTROL_KEY;
pub(crate) const WORD_MODIFIER: Shortcut = Shortcut::Ctrl;

/// AppUserModelID, under which notifications appear.
const APP_ID: &str = "Samira.Desktop";

const THEME_POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Attaches to the parent's console, so that `--help` can be printed, and allows an instance that is already running to
/// bring its window to the front.
pub(crate) fn init_process() {
    // SAFETY: neither call takes a pointer.
    unsafe {
        AttachConsole(ATTACH_PARENT_PROCESS);
        AllowSetForegroundWindow(ASFW_ANY);
    }
}

pub(crate) fn init_desktop() {
    // SAFETY: the call takes no pointer. It detaches from the console, or closing the terminal would end this program.
    unsafe { FreeConsole() };
    text::set_fonts();
    // Ignore a failure, such as a policy that forbids the registration. The user can still paste links.
    _ = register();
}

/// Registers the handler for `samira://` links and the name for notifications. This runs at every start, because there
/// is no installer and the program may have been moved.
fn register() -> io::Result<()> {
    // The `--` prevents a quotation mark in a link from injecting command-line options.
    let command = format!(r#""{}" -- "%1""#, env::current_exe()?.display());
    for (key, name, value) in [
        ("samira", "URL Protocol", ""),
        (r"samira\shell\open\command", "", &command),
        (&format!(r"AppUserModelId\{APP_ID}"), "DisplayName", "Samira"),
    ] {
        CURRENT_USER.create(format!(r"Software\Classes\{key}"))?.set_string(name, value)?;
    }
    Ok(())
}

pub(crate) fn request_attention(window: &Window, is_wanted: bool) {
    // SAFETY: Windows checks the handle.
    unsafe { FlashWindow(window.raw_handle(), is_wanted.into()) };
}

pub(crate) fn is_active(window: &Window) -> bool {
    // SAFETY: the call takes no argument.
    window.raw_handle() == unsafe { GetForegroundWindow() }
}

pub(crate) fn activate(window: &Window) {
    // SAFETY: Windows checks the handle.
    unsafe { SetForegroundWindow(window.raw_handle()) };
}

pub(crate) fn set_dark_frame(window: &Window, is_dark: bool) {
    let value = i32::from(is_dark);
    // SAFETY: the call reads the four bytes of `value`.
    unsafe {
        DwmSetWindowAttribute(window.raw_handle(), DWMWA_USE_IMMERSIVE_DARK_MODE as u32, (&raw const value).cast(), 4)
    };
}

/// Whether what FLTK reports as Ctrl is really AltGr. Windows reports AltGr as Ctrl+Alt, and FLTK drops the Alt if the
/// key types a character.
pub(crate) fn is_alt_graph() -> bool {
    // SAFETY: the call takes no pointer.
    unsafe { GetKeyState(VK_MENU.into()) < 0 }
}

/// Returns the text of the current key event. FLTK delivers an emoji as two events, each with one UTF-16 surrogate
/// encoded in three bytes. `event_text` would replace those as invalid UTF-8, so they are joined here.
pub(crate) fn typed_text() -> String {
    unsafe extern "C" {
        fn Fl_event_text() -> *const c_char;
    }
    thread_local!(static HIGH: Cell<u16> = const { Cell::new(0) });
    // SAFETY: the text of an event is never null, and ends with a NUL.
    let &[0xed, second @ 0xa0..=0xbf, third] = unsafe { CStr::from_ptr(Fl_event_text()) }.to_bytes() else {
        return fltk::app::event_text();
    };
    let unit = 0xd000 | u16::from(second & 0x3f) << 6 | u16::from(third & 0x3f);
    String::from_utf16(&[HIGH.replace(unit), unit]).unwrap_or_default()
}

/// Returns `None`, because Windows' virtual-key codes are already Latin in every layout.
pub(crate) fn latin_letter(_: i32) -> Option<char> {
    None
}

pub(crate) fn watch_theme(report: impl Fn(Theme)) -> Option<()> {
    let key = CURRENT_USER.open(r"Software\Microsoft\Windows\CurrentVersion\Themes\Personalize").ok()?;
    let mut known = None;
    loop {
        let theme = if key.get_u32("AppsUseLightTheme") == Ok(0) { Theme::Dark } else { Theme::Light };
        if known.replace(theme) != Some(theme) {
            report(theme);
        }
        thread::sleep(THEME_POLL_INTERVAL);
    }
}

/// The `HWND` of the window that owns a file dialog. The dialog stays on top of that window.
struct Owner(NonZero<isize>);

impl HasWindowHandle for Owner {
    fn window_handle(&self) -> Result<WindowHandle<'_>, HandleError> {
        // SAFETY: Windows checks the handle.
        Ok(unsafe { WindowHandle::borrow_raw(Win32WindowHandle::new(self.0).into()) })
    }
}

impl HasDisplayHandle for Owner {
    fn display_handle(&self) -> Result<DisplayHandle<'_>, HandleError> {
        Ok(DisplayHandle::windows())
    }
}

pub(crate) fn choose_files(title: &str, is_multiple: bool, parent: usize) -> Option<Vec<PathBuf>> {
    let dialog = rfd::FileDialog::new().set_title(title).set_parent(&Owner(NonZero::new(parent as isize)?));
    Some(if is_multiple { dialog.pick_files().unwrap_or_default() } else { Vec::from_iter(dialog.pick_file()) })
}

pub(crate) fn choose_destination(title: &str, name: &str, parent: usize) -> Option<Vec<PathBuf>> {
    let dialog = rfd::FileDialog::new().set_title(title).set_parent(&Owner(NonZero::new(parent as isize)?));
    Some(Vec::from_iter(dialog.set_file_name(name).save_file()))
}

/// Converts one line of drag-and-drop text into a path, accepting only paths with a drive letter. A web page can offer
/// `\\host\share` as dragged text, and accessing that path would send the user's NTLM hash to the host.
pub(crate) fn dropped_path(line: &str) -> PathBuf {
    if line.get(1..2) == Some(":") { line.into() } else { PathBuf::new() }
}

pub(crate) fn play_sound(path: &Path) -> bool {
    let name = Vec::from_iter(path.as_os_str().encode_wide().chain([0]));
    // SAFETY: `name` ends with a NUL, and outlives the call, which returns only when the sound has ended.
    unsafe { PlaySoundW(name.as_ptr(), ptr::null_mut(), SND_FILENAME | SND_NODEFAULT) != 0 }
}

/// On Windows, FLTK only calls `MessageBeep`, which any thread may do.
pub(crate) fn beep() {
    fltk::dialog::beep(fltk::dialog::BeepType::Error);
}

/// A toast, which Windows hides after some seconds.
pub(crate) struct Notification;

impl Notification {
    pub(crate) fn show(kind: Kind, content: &Content, on_click: impl FnOnce() + Send + 'static) -> Option<Self> {
        let mut toast = notify_rust::Notification::new();
        // An alarm is not marked as critical. Such a toast stays, and this one could not be withdrawn or replaced.
        if content.has_sound {
            toast.sound_name(match kind {
                Kind::Message | Kind::Call => "IM",
                Kind::Alarm => "Reminder",
            });
        }
        let shown = toast.app_id(APP_ID).summary(&content.title).body(&content.body).show().ok()?;
        let wait = || {
            shown.wait_for_response(|response: &NotificationResponse| _ = response.is_default_action().then(on_click))
        };
        thread::Builder::new().name("notification".into()).spawn(wait).ok().map(|_| Self)
    }

    pub(crate) fn close(self) {}
}

pub(crate) struct ScreenReaders(SubclassingAdapter);

impl ScreenReaders {
    pub(crate) fn new(
        window: &Window,
        handler: impl ActivationHandler + ActionHandler + Clone + Send + 'static,
    ) -> Self {
        // AccessKit can attach only to a hidden window, but FLTK creates its windows visible.
        window.platform_hide();
        let adapter = SubclassingAdapter::new(HWND(window.raw_handle()), handler.clone(), handler);
        window.platform_show();
        Self(adapter)
    }

    pub(crate) fn update(&mut self, _: bool, tree: impl FnOnce() -> TreeUpdate) {
        if let Some(events) = self.0.update_if_active(tree) {
            events.raise();
        }
    }
}
