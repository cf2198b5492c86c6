//! Desktop integration for Linux, through X11 and the freedesktop.org services.

mod portal;
mod x11;

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread;

use accesskit::{ActionHandler, ActivationHandler, DeactivationHandler, TreeUpdate};
pub(crate) use fltk::app::event_text as typed_text;
pub(crate) use fltk::draw::{draw_text_n as draw_text, width as text_width};
use fltk::enums::Shortcut;
use fltk::window::Window;
use futures_lite::future::block_on;
use notify_rust::{Hint, NotificationHandle, Timeout, Urgency};

pub(crate) use self::portal::{choose_destination, choose_files, watch_theme};
pub(crate) use self::x11::{activate, beep, is_active, latin_letter, request_attention, set_dark_frame};
use crate::notification::{Content, Kind};
use crate::strings;

/// Name of the modifier key for shortcuts, as it is shown in menus.
pub(crate) const COMMAND_KEY: i18n::Text = strings::CONTROL_KEY;
/// The modifier key that makes the arrow keys move by words.
pub(crate) const WORD_MODIFIER: Shortcut = Shortcut::Ctrl;

/// Prepares the process, before the command line is parsed.
pub(crate) fn init_process() {}

/// Sets up fonts and registers the handler for `samira://` links. On Linux this does nothing, because fontconfig and
/// the installed package take care of both.
pub(crate) fn init_desktop() {}

/// Whether what FLTK reports as Ctrl is really AltGr.
pub(crate) fn is_alt_graph() -> bool {
    false
}

/// Converts one line of drag-and-drop text into a path. The line is either a `file://` URI (RFC 2483) or a plain path.
pub(crate) fn dropped_path(line: &str) -> PathBuf {
    line.strip_prefix("file://").map_or_else(
        || line.into(),
        |uri| OsString::from_vec(percent_encoding::percent_decode_str(uri).collect()).into(),
    )
}

/// Plays a WAV file, and blocks until its end. Returns false if the system could not play it.
pub(crate) fn play_sound(path: &Path) -> bool {
    // These are the players of PulseAudio, PipeWire and ALSA. Linking a library would make the client depend on one.
    ["paplay", "pw-play", "aplay"].into_iter().any(|player| {
        let mut command = Command::new(player);
        command.arg(path).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    })
}

/// A notification on the screen (Desktop Notifications Specification 1.2). It holds a connection and a thread.
pub(crate) struct Notification(Arc<NotificationHandle>);

impl Notification {
    /// Shows a notification, which may block for seconds. Returns `None` if there is no notification service.
    pub(crate) fn show(kind: Kind, content: &Content, on_click: impl FnOnce() + Send + 'static) -> Option<Self> {
        // Escape the body, because a notification server may interpret it as markup and load the images that it refers
        // to.
        let body = content.body.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        let mut notification = notify_rust::Notification::new();
        notification
            .appname("Samira")
            .summary(&content.title)
            .body(&body)
            .action("default", strings::OPEN_NOTIFICATION.tr());
        let sound = match kind {
            Kind::Message => {
                notification.hint(Hint::Category("im.received".into()));
                "message-new-instant"
            }
            Kind::Alarm => {
                notification.urgency(Urgency::Critical).timeout(Timeout::Never);
                "alarm-clock-elapsed"
            }
            Kind::Call => {
                notification.hint(Hint::Category("call.incoming".into())).timeout(Timeout::Never);
                "phone-incoming-call"
            }
        };
        notification.hint(if content.has_sound { Hint::SoundName(sound.into()) } else { Hint::SuppressSound(true) });
        let handle = Arc::new(notification.show().ok()?);
        let waiting = Arc::clone(&handle);
        let wait =
            move || block_on(waiting.wait_for_action_async(|response| _ = response.is_default_action().then(on_click)));
        _ = thread::Builder::new().name("notification".into()).spawn(wait);
        Some(Self(handle))
    }

    pub(crate) fn close(self) {
        block_on(self.0.close_async());
    }
}

/// The connection between a visible window and screen readers.
pub(crate) struct ScreenReaders(accesskit_unix::Adapter);

impl ScreenReaders {
    pub(crate) fn new(
        _: &Window,
        handler: impl ActivationHandler + ActionHandler + DeactivationHandler + Clone + Send + 'static,
    ) -> Self {
        Self(accesskit_unix::Adapter::new(handler.clone(), handler.clone(), handler))
    }

    /// Sends the window's accessibility tree to screen readers. `tree` is called only if a screen reader is running.
    pub(crate) fn update(&mut self, has_focus: bool, tree: impl FnOnce() -> TreeUpdate) {
        self.0.update_window_focus_state(has_focus);
        self.0.update_if_active(tree);
    }
}
