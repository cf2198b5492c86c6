//! The viewer, which shows one picture in the whole window.

use accesskit::Role;
use client_core::app::files::{self, Card};
use client_core::app::{App, Msg, strings};
use fltk::enums::{Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::{Ui, canvas, show};
use crate::look::paint::{self, BOLD, Rect, SMALL};
use crate::look::{images, sizes};

/// Width of each of the two buttons.
const BUTTON: i32 = 76;

pub(super) struct Viewer {
    pub(super) group: Group,
    picture: Widget,
    save: Button,
    close: Button,
}

impl Viewer {
    pub(super) fn new(ui: &Ui) -> Self {
        let group = super::begin_group(FrameType::NoBox);
        let (mut picture, posted) = (canvas(ui, draw), ui.clone());
        picture.handle(move |_, event| {
            let is_click = event == Event::Push && fltk::app::event_y() > sizes::HEADER;
            is_click.then(|| posted.post(Msg::Back)).is_some()
        });
        let describe = |app: &App| files::viewed(app).map(|card| format!("{}, {}", card.name, card.detail));
        AccessibleText::add(ui, &picture, Role::Image, false, describe);
        let save = Button::with_state(ui, Style::Plain, "", |app| files::viewed(app).map_or(Msg::Tick, Card::press));
        let close = Button::new(ui, Style::Plain, strings::CLOSE_PICTURE, || Msg::Back);
        super::end_group(&group);
        Self { group, picture, save, close }
    }

    /// Shows the viewer over a window of this size, or hides it if `card` is `None`.
    pub(super) fn sync(&mut self, card: Option<&Card>, (w, h): (i32, i32)) {
        let was_shown = self.group.visible();
        show(&mut self.group, card.is_some());
        let Some(card) = card else { return };
        self.group.widget_resize(0, 0, w, h);
        self.picture.resize(0, 0, w, h);
        self.close.resize(w - sizes::PAD - BUTTON, 14, BUTTON, 32);
        self.save.resize(w - sizes::PAD - 2 * BUTTON - 8, 14, BUTTON, 32);
        self.save.set_text(card.button.unwrap_or_default());
        show(&mut *self.save, card.button.is_some());
        self.group.redraw();
        if !was_shown {
            let _ = self.close.take_focus();
        }
    }
}

fn draw(widget: &Widget, ui: &Ui) {
    let (rect, palette) = (Rect::of(widget), ui.palette());
    paint::fill(rect, palette.surface);
    let Some((picture, card)) = files::viewed(&ui.app()).and_then(|card| Some((card.picture?, card))) else { return };
    let line = Rect::new(20, 10, rect.w - 2 * BUTTON - 60, 20);
    paint::file_name(&card.name, line, BOLD, palette.text);
    paint::line(&card.detail, Rect { y: 30, ..line }, SMALL, palette.text_dim);
    let (area, mut all) = (Rect { y: sizes::HEADER, h: rect.h - sizes::HEADER, ..rect }.inset(8), ui.images());
    // The preview stands in until the picture has arrived.
    let whole = all.viewed.clone().filter(|(id, _)| *id == picture.content).map(|(_, image)| (image, 1.0));
    if let Some((mut image, scale_max)) = whole.or_else(|| Some((all.preview(picture.preview)?, 4.0))) {
        let (wide, high) = images::scales(&image, area);
        images::draw(&mut image, area, wide.min(high).min(scale_max));
    }
}
