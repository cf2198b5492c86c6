//! The bar that offers the system's language, and the menu of languages on the pages before the login.

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::{Action, App, LanguageChoice, Menu, MenuItem, Screen};
use client_core::icon::Icon;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::{Ui, canvas, shared_widths, show};
use crate::look::paint::{self, Rect, SMALL};
use crate::look::sizes;
use crate::strings;

const BUTTON_HEIGHT: i32 = 32;

/// Space between the text and a button, and between two buttons.
const SPACING: i32 = 8;

/// Width that the text needs beside the buttons. With less, they go below it.
const TEXT_WIDTH_MIN: i32 = 280;

/// The bar at the top of every page. After a choice, it says when that takes effect.
pub(super) struct LanguageBar {
    bar: Widget,
    accept: Button,
    decline: Button,
    dismiss: Button,
    state: Rc<RefCell<State>>,
}

#[derive(Default)]
struct State {
    /// A sentence in one or two languages, each on lines of its own. It is empty while the bar is hidden.
    text: String,
    text_place: Rect,
    /// The choice that `text` was made for.
    choice: Option<LanguageChoice>,
}

impl LanguageBar {
    pub(super) fn new(ui: &Ui) -> Self {
        let state = Rc::new(RefCell::new(State::default()));
        let drawn = Rc::clone(&state);
        let bar = canvas(ui, move |bar, ui| draw(Rect::of(bar), &drawn.borrow(), ui));
        let spoken = Rc::clone(&state);
        AccessibleText::add(ui, &bar, Role::Status, true, move |_| Some(spoken.borrow().text.clone()));
        let accept = Button::with_state(ui, Style::Primary, "", |app| {
            Some(Action::SetLanguage(app.device.languages.offer()?.accept))
        });
        let decline = Button::with_state(ui, Style::Plain, strings::DECLINE_LANGUAGE.tr(), |app| {
            Some(Action::SetLanguage(app.device.languages.offer()?.decline))
        });
        let dismissed = Rc::clone(&state);
        let dismiss = Button::with_action(ui, Style::Icon(Icon::Close), strings::DISMISS.tr(), move |_, _| {
            dismissed.borrow_mut().text.clear();
        });
        Self { bar, accept, decline, dismiss, state }
    }

    /// Updates the bar at the top of `area`, and returns the rest of that.
    pub(super) fn sync(&mut self, app: &App, area: Rect) -> Rect {
        let languages = &app.device.languages;
        let offer = languages.offer();
        let mut state = self.state.borrow_mut();
        if let Some(offer) = &offer {
            state.text = format!("{}\n{}", offer.language.offer, offer.english);
            self.accept.set_text(offer.language.accept);
        } else if state.choice != Some(languages.chosen()) {
            state.choice = Some(languages.chosen());
            // The page with the list of languages says it by itself.
            let is_news = languages.is_pending() && app.panel().screen() != Some(&Screen::Language);
            state.text = if is_news { at_next_start(languages.chosen()) } else { String::new() };
        }

        let is_shown = !state.text.is_empty();
        show(&mut self.bar, is_shown);
        show(&mut *self.accept, offer.is_some());
        show(&mut *self.decline, offer.is_some());
        show(&mut *self.dismiss, is_shown && offer.is_none());
        if !is_shown {
            return area;
        }

        let inner = Rect::new(area.x + sizes::PAD, area.y + sizes::BANNER_EDGE, area.w - 2 * sizes::PAD, 0);
        let needed = [self.accept.text_width(), self.decline.text_width()];
        let buttons_width = if offer.is_some() { needed[0] + SPACING + needed[1] } else { sizes::ICON_BUTTON };
        let width_beside = inner.w - buttons_width - SPACING;
        let is_below = offer.is_some() && width_beside < TEXT_WIDTH_MIN;
        let text_width = if is_below { inner.w } else { width_beside };
        let text_height = paint::height_of_lines(&state.text, text_width, SMALL);
        let content_height =
            if is_below { text_height + sizes::GAP + BUTTON_HEIGHT } else { text_height.max(sizes::ICON_BUTTON) };

        if is_below {
            state.text_place = Rect { h: text_height, ..inner };
            let y = inner.y + content_height - BUTTON_HEIGHT;
            let widths = shared_widths(&needed, inner.w - SPACING);
            self.accept.resize(inner.x, y, widths[0], BUTTON_HEIGHT);
            self.decline.resize(inner.x + widths[0] + SPACING, y, widths[1], BUTTON_HEIGHT);
        } else {
            let middle = inner.y + content_height / 2;
            let x = inner.x + inner.w - buttons_width;
            state.text_place = Rect::new(inner.x, middle - text_height / 2, text_width, text_height);
            self.accept.resize(x, middle - BUTTON_HEIGHT / 2, needed[0], BUTTON_HEIGHT);
            self.decline.resize(x + needed[0] + SPACING, middle - BUTTON_HEIGHT / 2, needed[1], BUTTON_HEIGHT);
            self.dismiss.resize(x, middle - sizes::ICON_BUTTON / 2, sizes::ICON_BUTTON, sizes::ICON_BUTTON);
        }
        let height = content_height + 2 * sizes::BANNER_EDGE;
        self.bar.resize(area.x, area.y, area.w, height);
        Rect { y: area.y + height, h: area.h - height, ..area }
    }

    pub(super) fn has_focus(&self) -> bool {
        [&self.accept, &self.decline, &self.dismiss].iter().any(|button| button.has_focus())
    }
}

/// Says when a choice takes effect, also in the chosen language, because the user may not read the one that is shown.
fn at_next_start(choice: LanguageChoice) -> String {
    let sentence = strings::LANGUAGE_AT_NEXT_START;
    let in_chosen_language = match choice {
        LanguageChoice::English => Some(sentence.0.english.to_owned()),
        LanguageChoice::Bundled(tag) => {
            catalogues::load(tag).and_then(|catalogue| Some(catalogue.get(sentence.0)?.text.to_owned()))
        }
        LanguageChoice::File => None,
    };
    match in_chosen_language {
        Some(translation) if translation != sentence.tr() => format!("{translation}\n{sentence}"),
        Some(_) | None => sentence.to_string(),
    }
}

fn draw(bar: Rect, state: &State, ui: &Ui) {
    let palette = ui.palette();
    let text = state.text_place;
    paint::fill(bar, palette.panel);
    paint::horizontal(bar.x, bar.y + bar.h - 1, bar.w, palette.line);
    paint::lines(&state.text, (text.x, text.y), text.w, SMALL, palette.text);
}

/// Creates the button that opens the list of languages. It is an icon, so that a user finds it in any language.
pub(super) fn menu_button(ui: &Ui) -> Button {
    Button::with_menu(ui, Icon::Globe, strings::LANGUAGE.tr(), |app| {
        let items = app.device.languages.options().into_iter().map(|option| {
            let icon = if option.is_chosen { Icon::Check } else { Icon::Globe };
            MenuItem::new(icon, option.label, Action::SetLanguage(option.choice))
        });
        Some(Menu::of_groups([items.collect()]))
    })
}
