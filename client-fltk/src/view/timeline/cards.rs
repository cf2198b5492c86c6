//! Layout and drawing of the attachments in a bubble.

use client_core::app::Action;
use client_core::app::chat::{OpenChat, RowId};
use client_core::app::files::Card;
use client_core::icon::Icon;

use crate::look::images::{self, Images};
use crate::look::paint::{self, BOLD, Rect, SMALL, SMALL_BOLD};
use crate::look::{Palette, sizes};

/// Width and height of the card of a file.
const FILE: (i32, i32) = (320, 52);

/// Height of the bar that shows the status of a picture.
const STATUS: i32 = 28;

/// Width of the area at the right end of a card or status bar in which a click presses its button, in pixels.
const BUTTON: i32 = 60;

/// Space below each card.
const GAP: i32 = 6;

/// Lays out the attachment cards within `width` pixels. The rectangles are relative to the top left corner of the first
/// card.
fn places(cards: &[Card], width: i32) -> impl Iterator<Item = Rect> {
    cards.iter().scan((0, 0), move |(column, y), card| {
        let (w, h) = card.picture.map_or(FILE, |picture| (picture.size.0 as i32, picture.size.1 as i32));
        let per_line = card.picture.map_or(1, |picture| picture.per_line as i32);
        let h = if card.picture.is_some() && per_line == 1 { h * w.min(width) / w.max(1) } else { h };
        let left = |column| ((if per_line == 1 { w } else { FILE.0 }).min(width) + GAP) * column / per_line;
        let place = Rect::new(left(*column), *y, left(*column + 1) - left(*column) - GAP, h);
        *column = (*column + 1) % per_line;
        *y += if *column == 0 { h + GAP } else { 0 };
        Some(place)
    })
}

/// Width and height that the cards take within `width`.
pub(in crate::view) fn size(cards: &[Card], width: i32) -> (i32, i32) {
    places(cards, width).fold((0, 0), |(w, _), place| (w.max(place.x + place.w), place.y + place.h + GAP))
}

/// Returns the attachment cards of a row, each with its rectangle. They are placed directly above the rectangle `text`.
fn placed(chat: OpenChat<'_>, row_id: RowId, text: Rect) -> Vec<(Card, Rect)> {
    let cards = chat.cards(row_id);
    let width = text.w;
    let x = text.x;
    let y = text.y - size(&cards, width).1 + GAP / 2;
    let places: Vec<Rect> =
        places(&cards, width).map(|place| Rect { x: x + place.x, y: y + place.y, ..place }).collect();
    cards.into_iter().zip(places).collect()
}

/// Returns the rectangle in which a card shows its details, button and progress, or `None` for a picture that has no
/// status to show.
fn bar(card: &Card, place: Rect) -> Option<Rect> {
    match card.picture {
        Some(_) => card.has_status.then_some(Rect { y: place.y + place.h - STATUS, h: STATUS, ..place }),
        None => Some(place),
    }
}

/// Action for a click on a picture or on the button of a card.
pub(super) fn click(chat: OpenChat<'_>, row_id: RowId, text: Rect, x: i32, y: i32) -> Option<Action> {
    let (card, place) = placed(chat, row_id, text).into_iter().find(|(_, place)| place.contains(x, y))?;
    match bar(&card, place).filter(|bar| bar.contains(x, y) && x >= bar.x + bar.w - BUTTON) {
        Some(_) => card.button.map(|_| card.press()),
        None => card.view(),
    }
}

pub(super) fn draw(
    chat: OpenChat<'_>,
    row_id: RowId,
    text: Rect,
    window: Rect,
    palette: &Palette,
    images: &mut Images,
) {
    for (card, place) in placed(chat, row_id, text) {
        draw_card(&card, Rect { x: window.x + place.x, y: window.y + place.y, ..place }, palette, images);
    }
}

pub(in crate::view) fn draw_card(card: &Card, place: Rect, palette: &Palette, images: &mut Images) {
    match card.picture.map(|picture| images.preview(picture.preview)) {
        Some(Some(mut image)) => images::cover(&mut image, place),
        Some(None) => {
            paint::fill(place, palette.surface);
            paint::file_name(&card.name, Rect { h: place.h - STATUS / 2, ..place }.inset(8), SMALL, palette.text_dim);
        }
        None => paint::rounded(place, sizes::FIELD_RADIUS, palette.surface),
    }
    let Some(bar) = bar(card, place) else { return };
    let mut text = Rect { x: bar.x + 8, w: bar.w - 8 - card.button.map_or(8, |_| BUTTON), ..bar };
    if card.picture.is_some() {
        paint::fill(bar, palette.surface);
    } else {
        paint::icon(Icon::Paperclip, Rect { w: 40, ..bar }, 22, palette.text_dim);
        text = Rect::new(text.x + 32, bar.y + 26, text.w - 32, 18);
        paint::file_name(&card.name, Rect { y: bar.y + 7, ..text }, BOLD, palette.text);
    }
    if card.is_saved() {
        paint::file_name(&card.detail, text, SMALL, palette.text_dim);
    } else {
        paint::line(&card.detail, text, SMALL, palette.text_dim);
    }
    let button = Rect { x: bar.x + bar.w - BUTTON, w: BUTTON, ..bar };
    card.button.inspect(|label| paint::centered(label, button, SMALL_BOLD, palette.accent));
    if let Some(percent) = card.percent {
        let track = Rect::new(bar.x + 8, bar.y + bar.h - 5, bar.w - 16, 2);
        paint::fill(track, palette.line);
        paint::fill(Rect { w: track.w * i32::from(percent) / 100, ..track }, palette.accent);
    }
}
