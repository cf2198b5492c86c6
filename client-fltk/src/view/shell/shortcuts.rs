//! The keys that work in the whole window.

use client_core::app::describe::notifications;
use client_core::app::{Destination, Msg, Page, Tab, Top};

use crate::signal::{self, Signal};
use crate::view::Ui;
use crate::view::keys::{self, InWindow};

/// Handles a key that works on every page and in a dialog. Returns whether there was one.
pub(super) fn key_on_any_page(ui: &Ui) -> bool {
    match keys::in_window() {
        Some(InWindow::Leave) => ui.post(Msg::Escape),
        Some(InWindow::Quit) => ui.post(Msg::Quit),
        Some(InWindow::Close) => signal::send(Signal::Close),
        Some(InWindow::Zoom(by)) => {
            ui.preferences.borrow_mut().step_zoom(by);
            ui.post(Msg::Tick);
        }
        _ => return false,
    }
    ui.flush();
    true
}

/// Handles a shortcut of the main page. Returns whether there was one.
pub(super) fn key_on_main_page(ui: &Ui, is_narrow: bool) -> bool {
    let app = ui.app();
    if app.page() != Page::Main || app.on_top() == Some(Top::Viewer) {
        return false;
    }
    let is_chat_in_use = !app.is_chat_covered() && app.question().is_none();
    let input = app.chat().filter(|_| is_chat_in_use).and_then(keys::in_conversation);
    let preferences = app.device.notifications;
    drop(app);
    match keys::in_window() {
        _ if let Some(input) = input => ui.post(input),
        Some(InWindow::Step(by)) => ui.post(Msg::Step(by)),
        Some(InWindow::DoNotDisturb) => ui.post(notifications::toggle_do_not_disturb(preferences)),
        Some(InWindow::Show(screen)) => ui.post(screen),
        Some(InWindow::Open(Tab::Settings)) => ui.post(Destination::Tab(Tab::Settings)),
        Some(InWindow::Open(tab)) => go_to_sidebar(ui, Destination::Tab(tab), is_narrow),
        Some(InWindow::Find) => go_to_sidebar(ui, Destination::Search, is_narrow),
        Some(InWindow::Leave | InWindow::Quit | InWindow::Close | InWindow::Zoom(_) | InWindow::Alarms) | None => {
            return false;
        }
    }
    ui.flush();
    true
}

/// Goes to a place in the sidebar, which a narrow window has to uncover first.
fn go_to_sidebar(ui: &Ui, destination: Destination, is_narrow: bool) {
    if is_narrow {
        ui.post(Destination::List);
        ui.flush();
        // Going on would dismiss the question about unsaved input.
        if ui.app().question().is_some() {
            return;
        }
    }
    ui.post(destination);
}
