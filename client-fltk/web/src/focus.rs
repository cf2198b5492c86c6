//! Decides which view gets focus when the view model asks for whatever is on top.

use client_core::app::{App, Cmd, Page};

use crate::media::is_touch;
use crate::ui::Ui;
use crate::{conversation, login, panel, question, settings, sidebar};

/// A view that can have focus, from the top down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Target {
    Question,
    Login,
    Panel,
    Settings,
    Composer,
    Search,
}

impl Target {
    fn of(app: &App) -> Option<Self> {
        match app.page() {
            _ if app.question().is_some() => Some(Self::Question),
            Page::Server | Page::Broken => None,
            Page::Login => Some(Self::Login),
            Page::Main if app.panel().is_open() => Some(Self::Panel),
            Page::Main if app.settings().is_some() => Some(Self::Settings),
            Page::Main if app.chat().is_some() => Some(Self::Composer),
            Page::Main => Some(Self::Search),
        }
    }
}

/// Follows the commands that move focus, for the lifetime of the page.
pub(crate) fn attach(ui: Ui) {
    ui.on_command(move |cmd| match cmd {
        Cmd::FocusSearch => sidebar::focus_search(),
        Cmd::OfferSearch => offer_search(),
        Cmd::FocusComposer if ui.with(is_composer_beside_panel) => conversation::focus(ui),
        Cmd::FocusTop | Cmd::FocusComposer => top(ui),
        _ => {}
    });
}

/// Focuses the view that is on top.
pub(crate) fn top(ui: Ui) {
    match ui.with(Target::of) {
        Some(Target::Question) => question::focus(),
        Some(Target::Login) => login::focus(ui),
        Some(Target::Panel) => panel::focus(ui),
        Some(Target::Settings) => settings::focus(),
        Some(Target::Composer) => conversation::focus(ui),
        Some(Target::Search) => offer_search(),
        None => {}
    }
}

fn is_composer_beside_panel(app: &App) -> bool {
    matches!(Target::of(app), Some(Target::Panel)) && app.device.is_wide && !app.is_chat_covered()
}

/// Focuses the search field, unless that would open an on-screen keyboard.
fn offer_search() {
    if !is_touch() {
        sidebar::focus_search();
    }
}
