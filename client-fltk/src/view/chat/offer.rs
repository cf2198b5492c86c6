//! The bar above the composer that says why a message has not gone yet, with a button for what can be done about it.

use std::cell::Cell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::App;
use client_core::app::composer::Offer;
use fltk::prelude::*;
use fltk::widget::Widget;

use crate::look::paint::{self, PLAIN, Rect};
use crate::view::accessibility::AccessibleText;
use crate::view::button::{Button, Style};
use crate::view::{Ui, canvas, show};

/// Space at the sides of the content, and above and below it.
const MARGIN: i32 = 20;
const EDGE: i32 = 8;

const BUTTON_HEIGHT: i32 = 32;

/// Width that the text needs beside the button. With less, the button goes below it.
const TEXT_WIDTH_MIN: i32 = 240;

pub(super) struct OfferBar {
    bar: Widget,
    button: Button,
    text_place: Rc<Cell<Rect>>,
}

impl OfferBar {
    pub(super) fn new(ui: &Ui) -> Self {
        let text_place = Rc::new(Cell::new(Rect::default()));
        let drawn = Rc::clone(&text_place);
        let bar = canvas(ui, move |bar, ui| draw(Rect::of(bar), drawn.get(), ui));
        AccessibleText::add(ui, &bar, Role::Status, true, |app| Some(offer(app)?.text));
        let button = Button::with_state(ui, Style::Plain, "", |app| offer(app)?.button.map(|(_, change)| change));
        Self { bar, button, text_place }
    }

    /// Places the bar so that it ends at `bottom`. Returns its height, which is 0 without an offer.
    pub(super) fn place(&mut self, offer: Option<&Offer>, x: i32, bottom: i32, w: i32) -> i32 {
        let label = offer.and_then(|offer| offer.button.as_ref()).map(|(label, _)| label);
        show(&mut self.bar, offer.is_some());
        show(&mut *self.button, label.is_some());
        let Some(offer) = offer else { return 0 };
        self.button.set_text(label.map_or("", String::as_str));
        let inner_width = w - 2 * MARGIN;
        let button_width = self.button.text_width().min(inner_width);
        let width_beside = inner_width - button_width - 12;
        let is_beside = label.is_some() && width_beside >= TEXT_WIDTH_MIN;
        let is_below = label.is_some() && !is_beside;

        let text_width = if is_beside { width_beside } else { inner_width };
        let text_height = paint::height_of_lines(&offer.text, text_width, PLAIN);
        let line_height = if is_beside { text_height.max(BUTTON_HEIGHT) } else { text_height };
        let height = line_height + 2 * EDGE + if is_below { BUTTON_HEIGHT + EDGE } else { 0 };
        let top = bottom - height;
        self.bar.resize(x, top, w, height);
        let text_top = top + EDGE + (line_height - text_height) / 2;
        self.text_place.set(Rect::new(x + MARGIN, text_top, text_width, text_height));
        if is_beside {
            let y = top + (height - BUTTON_HEIGHT) / 2;
            self.button.resize(x + w - MARGIN - button_width, y, button_width, BUTTON_HEIGHT);
        } else {
            self.button.resize(x + MARGIN, bottom - EDGE - BUTTON_HEIGHT, button_width, BUTTON_HEIGHT);
        }
        height
    }

    pub(super) fn has_focus(&self) -> bool {
        self.button.has_focus()
    }
}

fn offer(app: &App) -> Option<Offer> {
    app.chat()?.composer.offer(app.cx())
}

fn draw(bar: Rect, text: Rect, ui: &Ui) {
    let Some(offer) = offer(&ui.app()) else { return };
    let palette = ui.palette();
    paint::fill(bar, palette.panel);
    paint::horizontal(bar.x, bar.y, bar.w, palette.line);
    paint::lines(&offer.text, (text.x, text.y), text.w, PLAIN, palette.text);
}
