//! Lays out a page from top to bottom, as cards with headings.

use client_core::app::describe::Avatar;
use client_core::icon::Icon;
use client_core::layout::fitted;
use fltk::prelude::*;

use crate::look::paint::{self, BOLD, Face, PLAIN, Rect, SMALL};
use crate::look::{Palette, Rgb, avatars, sizes};
use crate::view::button::Button;
use crate::view::field::Field;
use crate::view::shared_widths;
use crate::view::welcome::HEADLINE;

/// Space around the parts of a card.
const EDGE: i32 = 4;

/// Positions widgets one below the other, and records the cards and texts to paint around them.
pub(super) struct Column {
    top: i32,
    /// The space below what was added so far.
    pub(super) rest: Rect,
    palette: &'static Palette,
    cards: Vec<Rect>,
    texts: Vec<(String, Rect, Face, Rgb)>,
    icons: Vec<(Icon, Rect)>,
    portrait: Option<(Avatar, Rect)>,
}

impl Column {
    pub(super) fn new(rest: Rect, palette: &'static Palette) -> Self {
        Self { top: rest.y, rest, palette, cards: Vec::new(), texts: Vec::new(), icons: Vec::new(), portrait: None }
    }

    /// Adds a card with a heading. `fill` adds the card's contents.
    pub(super) fn card(&mut self, heading: &str, fill: impl FnOnce(&mut Self)) {
        self.put(heading, Rect { y: self.rest.y + 20, ..self.rest }, BOLD, self.palette.text);
        let card = Rect { y: self.rest.y + 46, ..self.rest };
        self.rest.y = card.y + 2 * EDGE;
        fill(self);
        self.rest.y += 2 * EDGE;
        self.cards.push(Rect { h: self.rest.y - card.y, ..card });
    }

    /// Reserves the next line, `h` pixels high, and returns its rectangle.
    pub(super) fn take(&mut self, h: i32) -> Rect {
        self.rest.y += h + 2 * EDGE;
        Rect::new(self.rest.x + sizes::PAD, self.rest.y - h - EDGE, self.rest.w - 2 * sizes::PAD, h)
    }

    /// Records a text to be painted at the top of `place`, without reserving space for it.
    pub(super) fn put(&mut self, text: &str, place: Rect, face: Face, rgb: Rgb) {
        self.texts.push((text.to_owned(), place, face, rgb));
    }

    pub(super) fn text(&mut self, text: &str, face: Face, rgb: Rgb) {
        let place = self.take(paint::height_of_lines(text, self.rest.w - 2 * sizes::PAD, face) - 2);
        self.put(text, place, face, rgb);
    }

    /// Records an icon at the beginning of `line`, and returns the rectangle beside it.
    pub(super) fn icon(&mut self, icon: Icon, line: Rect) -> Rect {
        self.icons.push((icon, Rect { w: sizes::ICON, ..line }));
        Rect { x: line.x + sizes::ICON_INDENT, w: line.w - sizes::ICON_INDENT, ..line }
    }

    /// Adds a large avatar, with a name and a line of detail beside it.
    pub(super) fn person(&mut self, avatar: Avatar, name: &str, detail: &str) {
        let line = self.take(avatars::SIDE + 2 * EDGE).inset(EDGE);
        let indent = avatars::SIDE + sizes::PAD;
        let middle = line.y + line.h / 2;
        let beside = Rect::new(line.x + indent, middle - sizes::LINE - EDGE / 2, line.w - indent, sizes::LINE);
        let one_line = |text, face: Face| fitted(text, beside.w.into(), |text| face.width(text));
        self.put(&one_line(name, HEADLINE), beside, HEADLINE, self.palette.text);
        self.put(&one_line(detail, SMALL), Rect { y: middle + EDGE / 2, ..beside }, SMALL, self.palette.text_dim);
        self.portrait = Some((avatar, line));
    }

    pub(super) fn note(&mut self, text: &str) {
        self.text(text, SMALL, self.palette.text_dim);
    }

    /// Adds the feedback for a change, if there is any. The flag is true for a success and false for an error.
    pub(super) fn result(&mut self, result: Option<(bool, &str)>) {
        if let Some((is_done, text)) = result {
            self.text(text, SMALL, if is_done { self.palette.good_text } else { self.palette.danger_text });
        }
    }

    /// Adds a button that spans the full width of the card.
    pub(super) fn row(&mut self, button: &mut Button) {
        button.resize(self.rest.x + EDGE, self.rest.y, self.rest.w - 2 * EDGE, sizes::FIELD);
        self.rest.y += sizes::FIELD;
    }

    /// Adds a line with right-aligned buttons, and returns the free rectangle to their left.
    pub(super) fn buttons(&mut self, buttons: &mut [&mut Button]) -> Rect {
        let mut line = self.take(sizes::FIELD);
        let mut widths = Vec::from_iter(buttons.iter().map(|button| button.text_width()));
        if width_of(buttons) > line.w {
            widths = shared_widths(&widths, line.w - 2 * EDGE * (buttons.len() as i32 - 1));
        }
        for (button, w) in buttons.iter_mut().zip(widths).rev() {
            line.w -= w + 2 * EDGE;
            button.resize(line.x + line.w + 2 * EDGE, line.y, w, line.h);
        }
        line
    }

    /// Adds buttons with a text before them, or above them if one line is too short.
    pub(super) fn labelled_buttons(&mut self, text: &str, buttons: &mut [&mut Button]) {
        if PLAIN.width(text).ceil() as i32 + width_of(buttons) > self.rest.w - 2 * sizes::PAD {
            self.text(text, PLAIN, self.palette.text);
            self.buttons(buttons);
        } else {
            let rest = self.buttons(buttons);
            self.put(text, Rect { y: rest.y + 10, ..rest }, PLAIN, self.palette.text);
        }
    }

    /// Adds options that fill a line, or two lines if their labels need that.
    pub(super) fn choices(&mut self, buttons: &mut [&mut Button]) {
        let needed = |button: &&mut Button| BOLD.width(&button.label()).ceil() as i32 + 3 * EDGE;
        let total = self.rest.w - 2 * sizes::PAD + EDGE;
        let fits = buttons.iter().map(needed).sum::<i32>() <= total;
        let per_line = if fits { buttons.len() } else { buttons.len().div_ceil(2) };
        for buttons in buttons.chunks_mut(per_line) {
            let mut line = self.take(sizes::FIELD);
            let widths = shared_widths(&Vec::from_iter(buttons.iter().map(needed)), total);
            for (button, w) in buttons.iter_mut().zip(widths) {
                button.resize(line.x, line.y, w - EDGE, line.h);
                line.x += w;
            }
        }
    }

    pub(super) fn field(&mut self, field: &mut Field, buttons: &mut [&mut Button], result: Option<(bool, &str)>) {
        let Rect { x, y, w, h } = self.buttons(buttons);
        field.place(x, y, w, h);
        field.set_wrong(result.is_some_and(|(is_done, _)| !is_done));
        self.result(result);
    }

    /// Draws the cards and texts on the page, which may have been scrolled since they were added.
    pub(super) fn draw(&self, page: Rect) {
        let by = page.y - self.top;
        paint::fill(page, self.palette.surface);
        for &card in &self.cards {
            paint::rounded(Rect { y: card.y + by, ..card }, sizes::CARD_RADIUS, self.palette.panel);
        }
        for &(icon, place) in &self.icons {
            paint::icon(icon, Rect { y: place.y + by, ..place }, sizes::ICON, self.palette.text_dim);
        }
        if let Some((avatar, place)) = &self.portrait {
            paint::portrait(avatar, (place.x, place.y + by), avatars::SIDE, self.palette);
        }
        for (text, place, face, rgb) in &self.texts {
            paint::lines(text, (place.x, place.y + by), place.w, *face, *rgb);
        }
    }
}

/// Width that buttons need in one line, each with its distance to what is before it.
fn width_of(buttons: &[&mut Button]) -> i32 {
    buttons.iter().map(|button| button.text_width() + 2 * EDGE).sum()
}
