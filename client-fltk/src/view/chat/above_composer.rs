//! The strip above the composer: the list of people to mention, the message that is answered or edited, and the files to send.

use accesskit::Role;
use client_core::app::chat::OpenChat;
use client_core::app::composer::Input;
use client_core::app::files::StagedFile;
use client_core::app::{FileAction, Msg};
use client_core::icon::Icon;
use fltk::app;
use fltk::enums::Event;
use fltk::prelude::*;
use fltk::widget::Widget;

use crate::look::images::{self, Images};
use crate::look::paint::{self, BADGE, BOLD, PLAIN, Rect, SMALL, SMALL_BOLD};
use crate::look::{Palette, sizes};
use crate::strings;
use crate::view::accessibility::AccessibleText;
use crate::view::{Ui, canvas};

/// Side of the avatar in a row of the list.
const CANDIDATE_AVATAR: i32 = 22;

/// Heights of a row of the list, and of the bar for a reply or an edit.
const ROW: i32 = 28;
const BAR: i32 = 48;

/// Space around the rows of the list.
const EDGE: i32 = 4;

/// Width and height of a file with the space around it, and the width at its right end in which a click removes it.
const FILE: (i32, i32) = (228, 48);
const REMOVE: i32 = 28;

/// Width to which files shrink so that two fit on a line.
const FILE_WIDTH_MIN: i32 = 168;

/// Width at the right end of the bar in which a click closes it.
const CLOSE: i32 = 56;

pub(super) fn new(ui: &Ui) -> Widget {
    let mut widget = canvas(ui, draw);
    AccessibleText::add(ui, &widget, Role::Status, true, |app| describe(app.chat()?));
    let ui = ui.clone();
    widget.handle(move |widget, event| {
        if event == Event::Push
            && let Some(msg) =
                ui.app().chat().and_then(|chat| click(chat, Rect::of(widget), app::event_x(), app::event_y()))
        {
            ui.post(msg);
        }
        ui.flush_after(event, event == Event::Push)
    });
    widget
}

/// The strip as screen readers say it.
fn describe(chat: OpenChat<'_>) -> Option<String> {
    if let Some(list) = chat.composer.completion() {
        return list.candidates.get(list.selected.unwrap_or(0)).map(|one| format!("{} {}", one.mention, one.detail));
    }
    let context = chat.composer_context().map(|(title, text)| format!("{title}: {text}"));
    let files =
        chat.composer.staged(chat.cx.model).into_iter().map(|file| strings::attached_file(&file.name, &file.detail));
    context.into_iter().chain(files).reduce(|all, next| format!("{all}. {next}"))
}

fn click(chat: OpenChat<'_>, rect: Rect, x: i32, y: i32) -> Option<Msg> {
    match y - rect.y {
        below if below < list_height(chat) => Some(Input::Complete(usize::try_from((below - EDGE) / ROW).ok()).into()),
        below if below < files_top(chat) => (x >= rect.x + rect.w - CLOSE).then(|| Input::Cancel.into()),
        below if below >= rect.h - ROW && chat.composer.picture_choice(chat.cx.model).is_some() => {
            Some(FileAction::ToggleAsFiles.into())
        }
        _ => {
            let (file, place) = placed_files(chat, rect).into_iter().find(|(_, place)| place.contains(x, y))?;
            let is_on_cross = x >= place.x + place.w - REMOVE;
            if is_on_cross { Some(FileAction::Remove(file.source).into()) } else { file.describe.map(Msg::from) }
        }
    }
}

/// Height that the strip needs at this width; 0 if it has nothing to show.
pub(super) fn height(chat: OpenChat<'_>, width: i32) -> i32 {
    let last = placed_files(chat, Rect::new(0, 0, width, 0)).pop().map(|(_, place)| place.y + place.h + 2 * EDGE);
    last.unwrap_or_else(|| files_top(chat)) + chat.composer.picture_choice(chat.cx.model).map_or(0, |_| ROW - EDGE)
}

fn files_top(chat: OpenChat<'_>) -> i32 {
    list_height(chat) + chat.composer_context().map_or(0, |_| BAR)
}

/// The files to send, in lines.
fn placed_files(chat: OpenChat<'_>, rect: Rect) -> Vec<(StagedFile, Rect)> {
    let space = rect.w - 24;
    let columns = (space / FILE_WIDTH_MIN).max(1).min((space / FILE.0).max(2));
    let width = FILE.0.min(space / columns);
    let top = rect.y + files_top(chat) + 2 * EDGE;
    let place =
        |at: i32| Rect::new(rect.x + 16 + at % columns * width, top + at / columns * FILE.1, width - 8, FILE.1 - 6);
    chat.composer.staged(chat.cx.model).into_iter().zip((0..).map(place)).collect()
}

fn draw_file(file: &StagedFile, place: Rect, palette: &Palette, all: &mut Images) {
    paint::boxed(place, sizes::FIELD_RADIUS, palette.raised, palette.line);
    let symbol = Rect { w: place.h, ..place }.inset(4);
    if let Some(mut image) = file.preview.and_then(|id| all.preview(id)) {
        images::cover(&mut image, symbol);
        paint::round_corners(symbol, 5, palette.raised);
    } else {
        paint::icon(file.icon, symbol, 22, palette.text_dim);
    }

    let name = Rect::new(place.x + place.h + 2, place.y + 4, place.w - place.h - 2 - REMOVE, 17);
    paint::file_name(&file.name, name, SMALL_BOLD, palette.text);
    paint::icon(Icon::Close, Rect { x: name.x + name.w, w: REMOVE, ..place }, 16, palette.text_dim);
    let mut detail = name.moved(0, name.h);
    if file.describe.is_some() {
        let w = BADGE.width(strings::DESCRIPTION_BADGE.tr()).ceil() as i32 + 10;
        let badge = Rect::new(detail.x, detail.y + 1, w, detail.h - 2);
        let (ground, text) =
            if file.is_described { (palette.accent_fill, palette.on_fill) } else { (palette.raised, palette.accent) };
        paint::boxed(badge, 4, ground, if file.is_described { ground } else { text });
        paint::centered(strings::DESCRIPTION_BADGE.tr(), badge, BADGE, text);
        detail = Rect { x: detail.x + w + 6, w: detail.w - w - 6, ..detail };
    }
    paint::line(&file.detail, detail, SMALL, palette.text_dim);
}

fn draw_files(chat: OpenChat<'_>, rect: Rect, palette: &Palette, all: &mut Images) {
    for (file, place) in placed_files(chat, rect) {
        draw_file(&file, place, palette, all);
    }
    let Some((is_on, about)) = chat.composer.picture_choice(chat.cx.model) else { return };
    let line = Rect::new(rect.x + 40, rect.y + rect.h - ROW - 2, rect.w - 56, ROW);
    let check = Rect::new(rect.x + 18, line.y + (ROW - 14) / 2, 14, 14);
    paint::rounded_line(check, 3, 1, if is_on { palette.accent } else { palette.text_dim });
    if is_on {
        paint::rounded(check.inset(3), 2, palette.accent);
    }
    let used = paint::line(strings::SEND_AS_FILES.tr(), line, SMALL, palette.text) + 12;
    let rgb = if is_on { palette.warning_text } else { palette.text_dim };
    paint::label(about, Rect { x: line.x + used, w: line.w - used, ..line }, SMALL, rgb);
}

fn list_height(chat: OpenChat<'_>) -> i32 {
    chat.composer.completion().map_or(0, |list| list.candidates.len() as i32 * ROW + 2 * EDGE)
}

fn draw(widget: &Widget, ui: &Ui) {
    let app = ui.app();
    let Some(chat) = app.chat() else { return };
    let palette = ui.palette();
    let rect = Rect::of(widget);
    paint::fill(rect, palette.panel);
    paint::horizontal(rect.x, rect.y, rect.w, palette.line);
    draw_files(chat, rect, palette, &mut ui.images());
    if let Some(list) = chat.composer.completion() {
        for (at, candidate) in list.candidates.iter().enumerate() {
            let row = Rect::new(rect.x + 12, rect.y + EDGE + at as i32 * ROW, rect.w - 24, ROW);
            if Some(at) == list.selected {
                paint::rounded(row, sizes::FIELD_RADIUS, palette.selected);
                paint::rounded_line(row, sizes::FIELD_RADIUS, 1, palette.accent);
            }
            let mut text = Rect { x: row.x + 10, w: row.w - 20, ..row };
            if let Some(avatar) = candidate.avatar(&app.model) {
                paint::portrait(&avatar, (text.x, row.y + (ROW - CANDIDATE_AVATAR) / 2), CANDIDATE_AVATAR, palette);
            }
            if !candidate.is_emoji() {
                text.x += CANDIDATE_AVATAR + sizes::GAP;
                text.w -= CANDIDATE_AVATAR + sizes::GAP;
            }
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
    if let Some((title, text)) = chat.composer_context() {
        let rect = Rect { y: rect.y + list_height(chat), ..rect };
        paint::fill(Rect::new(rect.x + 20, rect.y + 8, 3, BAR - 16), palette.accent);
        let line = Rect::new(rect.x + 32, rect.y + 6, rect.w - 32 - CLOSE, 18);
        paint::line(&title, line, SMALL_BOLD, palette.accent);
        paint::line(&text, Rect { y: line.y + 18, ..line }, SMALL, palette.text_dim);
        let close = Rect::new(rect.x + rect.w - CLOSE, rect.y, CLOSE - 16, BAR);
        paint::icon(Icon::Close, close, 18, palette.text_dim);
    }
}
