//! Decides which view gets focus when the view model asks for whatever is on top.

use std::cell::Cell;

use client_core::app::{App, Cmd, Page};

use crate::ui::Ui;
use crate::{conversation, login, panel, question, settings, sidebar, widgets};

/// A view that can have focus, from the top down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Target {
    Question,
    Login,
    /// The page of the panel with this id.
    Panel(u64),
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
            Page::Main if let Some(form) = app.form() => Some(Self::Panel(form.id)),
            Page::Main if app.settings().is_some() => Some(Self::Settings),
            Page::Main if app.chat().is_some() => Some(Self::Composer),
            Page::Main => Some(Self::Search),
        }
    }
}

/// Follows the commands that move focus, for the lifetime of the page.
pub(crate) fn attach(ui: Ui) {
    let follows_write = Cell::new(false);
    let last_page = Cell::new(None);
    ui.on_command(move |cmd| {
        let was_composer_filled = follows_write.replace(matches!(cmd, Cmd::Write { .. }));
        match cmd {
            Cmd::FocusSearch => sidebar::focus_search(),
            Cmd::OfferSearch => offer_search(),
            Cmd::FocusTop => match ui.with(Target::of) {
                Some(Target::Question) => question::focus(),
                Some(Target::Login) => login::focus(ui),
                Some(Target::Panel(page)) => {
                    let is_new = last_page.replace(Some(page)) != Some(page);
                    let is_beside = ui.with(|app| app.device.is_wide && !app.is_chat_covered());
                    // A reply or an edit has begun, and the panel that was open beside it must not get its text.
                    if was_composer_filled && is_beside && !is_new { conversation::focus(ui) } else { panel::focus(ui) }
                }
                Some(Target::Settings) => settings::focus(),
                Some(Target::Composer) => conversation::focus(ui),
                Some(Target::Search) => offer_search(),
                None => {}
            },
            _ => {}
        }
    });
}

/// Focuses the search field, unless that would open an on-screen keyboard.
fn offer_search() {
    if !widgets::is_touch() {
        sidebar::focus_search();
    }
}
