//! Desktop integration for macOS. This code is type-checked but has never been run. It does not bounce the Dock icon,
//! support VoiceOver, or register `samira://` links, which would need an application bundle.

use std::path::{Path, PathBuf};
use std::process::Command;

use accesskit::TreeUpdate;
use client_core::app::Theme;
pub(crate) use fltk::app::event_text as typed_text;
pub(crate) use fltk::draw::{draw_text_n as draw_text, width as text_width};
use fltk::enums::Shortcut;
use fltk::window::Window;

use crate::notification::{Content, Kind};

pub(crate) const COMMAND_KEY: &str = "Cmd";
pub(crate) const WORD_MODIFIER: Shortcut = Shortcut::Alt;

pub(crate) fn init_process() {}

pub(crate) fn init_desktop() {}

pub(crate) fn request_attention(_: &Window, _: bool) {}

pub(crate) fn is_active(_: &Window) -> bool {
    true
}

pub(crate) fn activate(window: &Window) {
    window.platform_show();
}

pub(crate) fn set_dark_frame(_: &Window, _: bool) {}

pub(crate) fn is_alt_graph() -> bool {
    false
}

/// Returns `None`, because macOS already reports Latin letters in every layout while Cmd is held.
pub(crate) fn latin_letter(_: i32) -> Option<char> {
    None
}

pub(crate) fn watch_theme(report: impl Fn(Theme)) -> Option<()> {
    let style = Command::new("defaults").args(["read", "-g", "AppleInterfaceStyle"]).output().ok()?.stdout;
    report(if style.starts_with(b"Dark") { Theme::Dark } else { Theme::Light });
    None
}

pub(crate) fn choose_files(title: &str, is_multiple: bool, _: usize) -> Option<Vec<PathBuf>> {
    let dialog = rfd::FileDialog::new().set_title(title);
    Some(if is_multiple { dialog.pick_files().unwrap_or_default() } else { Vec::from_iter(dialog.pick_file()) })
}

pub(crate) fn choose_destination(title: &str, name: &str, _: usize) -> Option<Vec<PathBuf>> {
    Some(Vec::from_iter(rfd::FileDialog::new().set_title(title).set_file_name(name).save_file()))
}

pub(crate) fn dropped_path(line: &str) -> PathBuf {
    line.into()
}

pub(crate) fn play_sound(path: &Path) -> bool {
    Command::new("afplay").arg(path).status().is_ok_and(|status| status.success())
}

pub(crate) fn beep() {
    _ = Command::new("osascript").args(["-e", "beep"]).status();
}

pub(crate) struct Notification;

impl Notification {
    pub(crate) fn show(_: Kind, content: &Content, _: impl FnOnce()) -> Option<Self> {
        let mut notification = notify_rust::Notification::new();
        if content.has_sound {
            notification.sound_name("default");
        }
        notification.summary(&content.title).body(&content.body).show().ok().map(|_| Self)
    }

    pub(crate) fn close(self) {}
}

pub(crate) struct ScreenReaders;

impl ScreenReaders {
    pub(crate) fn new(_: &Window, _: impl Sized) -> Self {
        Self
    }

    pub(crate) fn update(&mut self, _: bool, _: impl FnOnce() -> TreeUpdate) {}
}
