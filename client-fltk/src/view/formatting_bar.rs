//! The formatting bar, which floats above the composer while text in it is selected.

use client_core::app::composer::Format;
use fltk::enums::Event;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::button::{Button, Style};
use super::composer::Composer;
use super::{Ui, canvas, show};
use crate::look::paint::{self, Rect};
use crate::look::sizes;

/// Width and height of a button.
const BUTTON: i32 = 32;

/// Space around and between the buttons.
const PADDING: i32 = 4;

/// Distance between the bar and the composer.
const GAP: i32 = 6;

pub(super) struct FormattingBar {
    ground: Widget,
    buttons: [Button; Format::ALL.len()],
    composer: Composer,
}

impl FormattingBar {
    /// Creates the bar. It must be created after the widgets that it covers.
    pub(super) fn new(ui: &Ui, composer: &Composer) -> Self {
        let mut ground = canvas(ui, |ground, ui| {
            let palette = ui.palette();
            paint::boxed(Rect::of(ground), sizes::CARD_RADIUS, palette.panel, palette.line);
        });
        // A click between the buttons must not reach the message below them.
        ground.handle(|_, event| event == Event::Push);
        let buttons = Format::ALL.map(|format| {
            let composer = composer.clone();
            let style = Style::Icon(format.icon());
            let mut button = Button::with_action(ui, style, format.label(), move |_, _| composer.toggle(format));
            // Tab would leave the composer and hide the bar, so the keyboard has shortcuts instead.
            button.clear_visible_focus();
            button
        });
        Self { ground, buttons, composer: composer.clone() }
    }

    /// Shows the bar above the composer if that has a selection, and hides it otherwise.
    pub(super) fn sync(&mut self) {
        let field = &self.composer.widget;
        let is_shown = field.visible() && self.composer.has_focus() && self.composer.has_selection();
        let width = PADDING + Format::ALL.len() as i32 * (BUTTON + PADDING);
        let height = BUTTON + 2 * PADDING;
        let top = field.y() - GAP - height;
        self.ground.resize(field.x(), top, width, height);
        show(&mut self.ground, is_shown);
        let mut left = field.x() + PADDING;
        for button in &mut self.buttons {
            button.resize(left, top + PADDING, BUTTON, BUTTON);
            show(&mut **button, is_shown);
            left += BUTTON + PADDING;
        }
    }
}
