//! The strip above the composer: the list of people to mention, and the message that is answered or edited.

use accesskit::Role;
use client_core::app::{App, Msg, completion, composer};
use fltk::app;
use fltk::enums::Event;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::{Ui, canvas};
use crate::look::paint::{self, BOLD, Face, PLAIN, Rect, SMALL, SMALL_BOLD};
use crate::look::sizes;

/// Heights of a row of the list, and of the bar for a reply or an edit.
const ROW: i32 = 28;
const BAR: i32 = 48;

/// Space around the rows of the list.
const EDGE: i32 = 4;

/// Width at the right end of the bar in which a click closes it.
const CLOSE: i32 = 56;

pub(super) fn new(ui: &Ui) -> Widget {
    let mut widget = canvas(ui, draw);
    AccessibleText::add(ui, &widget, Role::Status, true, |app| match completion::shown(app) {
        Some(list) => list.candidates.get(list.selected).map(|one| format!("{} {}", one.mention, one.detail)),
        None => composer::context(app).map(|(title, text)| format!("{title}: {text}")),
    });
    let ui = ui.clone();
    widget.handle(move |widget, event| {
        if event == Event::Push && app::event_y() < widget.y() + list_height(&ui.app()) {
            ui.post(Msg::Complete(usize::try_from((app::event_y() - widget.y() - EDGE) / ROW).ok()));
        } else if event == Event::Push && app::event_x() >= widget.x() + widget.w() - CLOSE {
            ui.post(Msg::CancelComposing);
        }
        event == Event::Push
    });
    widget
}

/// Height that the strip needs; 0 if it has nothing to show.
pub(super) fn height(app: &App) -> i32 {
    list_height(app) + composer::context(app).map_or(0, |_| BAR)
}

fn list_height(app: &App) -> i32 {
    completion::shown(app).map_or(0, |list| list.candidates.len() as i32 * ROW + 2 * EDGE)
}

fn draw(widget: &Widget, ui: &Ui) {
    let (app, palette, rect) = (ui.app(), ui.palette(), Rect::of(widget));
    paint::fill(rect, palette.panel);
    paint::horizontal(rect.x, rect.y, rect.w, palette.line);
    if let Some(list) = completion::shown(&app) {
        for (at, candidate) in list.candidates.iter().enumerate() {
            let row = Rect::new(rect.x + 12, rect.y + EDGE + at as i32 * ROW, rect.w - 24, ROW);
            if at == list.selected {
                paint::rounded(row, sizes::FIELD_RADIUS, palette.selected);
                paint::rounded_line(row, sizes::FIELD_RADIUS, 1, palette.accent);
            }
            let text = Rect { x: row.x + 10, w: row.w - 20, ..row };
            paint::line(&candidate.mention, text, BOLD, palette.text);
            let used = BOLD.width(&candidate.mention).ceil() as i32 + 10;
            if used < text.w {
                paint::line(
                    &candidate.detail,
                    Rect { x: text.x + used, w: text.w - used, ..text },
                    PLAIN,
                    palette.text_dim,
                );
            }
        }
    }
    if let Some((title, text)) = composer::context(&app) {
        let rect = Rect { y: rect.y + list_height(&app), ..rect };
        paint::fill(Rect::new(rect.x + 20, rect.y + 8, 3, BAR - 16), palette.accent);
        let line = Rect::new(rect.x + 32, rect.y + 6, rect.w - 32 - CLOSE, 18);
        paint::line(&title, line, SMALL_BOLD, palette.accent);
        paint::line(&text, Rect { y: line.y + 18, ..line }, SMALL, palette.text_dim);
        let close = Rect::new(rect.x + rect.w - CLOSE, rect.y, CLOSE - 16, BAR);
        paint::centered("×", close, Face { bold: false, size: 20 }, palette.text_dim);
    }
}
