//! Layout and drawing of the attachments in a bubble: pictures, videos, audio and other files.

use client_core::app::chat::{OpenChat, RowId};
use client_core::app::files::{Card, Shape};
use client_core::app::{Action, strings};
use client_core::icon::Icon;

use crate::look::images::{self, Images};
use crate::look::paint::{self, BADGE, BOLD, Rect, SMALL, SMALL_BOLD};
use crate::look::palette::ON_MEDIA;
use crate::look::{Palette, Rgb, sizes};

/// Width and height of the card of a file or a voice message.
const FILE: (i32, i32) = (320, 56);

/// Height of the card of an audio file, which has its name above the waveform.
const AUDIO_HEIGHT: i32 = 72;

/// Side of the icon or the play button at the left of such a card, and the space around it.
const SYMBOL: i32 = 40;
const PADDING: i32 = 8;

/// Height of a line of text in a card.
const TEXT_LINE: i32 = 18;

/// Height of the bar that shows the status of a picture or a video.
const STATUS: i32 = 28;

/// Width of the area at the right end of a card or status bar in which a click presses its button, in pixels.
const BUTTON_WIDTH_MIN: i32 = 60;

/// Diameter of the play symbol on a video.
const VIDEO_BUTTON: i32 = 52;

/// Width of a bar of a waveform, and the distance from one to the next.
const WAVE_BAR: i32 = 2;
const WAVE_STEP: i32 = 4;

/// Space below each card.
const GAP: i32 = 6;

/// The background around a card, and that of the card itself.
#[derive(Clone, Copy)]
pub(in crate::view) struct Grounds {
    pub(in crate::view) around: Rgb,
    pub(in crate::view) card: Rgb,
}

/// How a card is drawn.
#[derive(Clone, Copy)]
enum Kind<'a> {
    /// A picture or a video, in a box of this width and height.
    Visual((u32, u32)),
    Audio {
        levels: &'a [u8],
        is_voice: bool,
    },
    File,
}

fn kind(card: &Card) -> Kind<'_> {
    match (card.picture, card.media.as_ref().map(|media| &media.shape)) {
        (Some(picture), _) => Kind::Visual(picture.size),
        (None, Some(Shape::Video { size, .. })) => Kind::Visual(*size),
        (None, Some(Shape::Audio { levels, is_voice })) => Kind::Audio { levels, is_voice: *is_voice },
        (None, None) => Kind::File,
    }
}

/// Lays out the attachment cards within `width` pixels. The rectangles are relative to the top left corner of the first
/// card.
fn places(cards: &[Card], width: i32) -> impl Iterator<Item = Rect> {
    cards.iter().scan((0, 0), move |(column, y), card| {
        let per_line = card.picture.map_or(1, |picture| picture.per_line as i32);
        let (line_width, h) = match kind(card) {
            Kind::Visual((_, h)) if per_line > 1 => (FILE.0, h as i32),
            Kind::Visual((w, h)) => (w as i32, h as i32 * (w as i32).min(width) / (w as i32).max(1)),
            Kind::Audio { is_voice: false, .. } => (FILE.0, AUDIO_HEIGHT),
            Kind::Audio { is_voice: true, .. } | Kind::File => FILE,
        };
        let left = |column| (line_width.min(width) + GAP) * column / per_line;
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
    let top = text.y - size(&cards, text.w).1 + GAP / 2;
    let places: Vec<Rect> = places(&cards, text.w).map(|place| place.moved(text.x, top)).collect();
    cards.into_iter().zip(places).collect()
}

/// The bar at the bottom of a picture or a video that shows its status.
fn status_bar(place: Rect) -> Rect {
    Rect { y: place.y + place.h - STATUS, h: STATUS, ..place }
}

/// The place of the button at the right end of a file's card or of a status bar.
fn button_of(card: &Card, bar: Rect) -> Rect {
    let label_width = SMALL_BOLD.width(card.button.unwrap_or_default()).ceil() as i32;
    let w = (label_width + 2 * PADDING).min(bar.w / 2).max(BUTTON_WIDTH_MIN);
    Rect { x: bar.x + bar.w - w, w, ..bar }
}

/// The place of the icon or the play button at the left of a card.
fn symbol_of(place: Rect) -> Rect {
    Rect { w: SYMBOL + 2 * PADDING, ..place }.middle_square(SYMBOL)
}

/// Action for a click on a picture, on something that plays, or on the button of a card.
pub(super) fn click(chat: OpenChat<'_>, row_id: RowId, text: Rect, x: i32, y: i32) -> Option<Action> {
    let (card, place) = placed(chat, row_id, text).into_iter().find(|(_, place)| place.contains(x, y))?;
    let is_on_button = match kind(&card) {
        Kind::Visual(_) => card.has_status && button_of(&card, status_bar(place)).contains(x, y),
        Kind::Audio { .. } => symbol_of(place).contains(x, y),
        Kind::File => button_of(&card, place).contains(x, y),
    };
    if is_on_button || card.is_playable() { card.button.map(|_| card.press()) } else { card.view() }
}

/// A card as screen readers say it.
pub(in crate::view) fn accessible_label(card: &Card) -> String {
    match &*card.description {
        "" => format!("{}, {}", card.name, card.detail),
        description => format!("{}, {}: {description}", card.name, card.detail),
    }
}

/// Draws the cards of a row above the rectangle of its `text`.
pub(super) fn draw(
    chat: OpenChat<'_>,
    row_id: RowId,
    text: Rect,
    grounds: Grounds,
    palette: &Palette,
    images: &mut Images,
) {
    for (card, place) in placed(chat, row_id, text) {
        draw_card(&card, place, grounds, palette, images);
    }
}

pub(in crate::view) fn draw_card(card: &Card, place: Rect, grounds: Grounds, palette: &Palette, images: &mut Images) {
    match kind(card) {
        Kind::Visual(_) => draw_visual(card, place, grounds, palette, images),
        Kind::Audio { levels, is_voice } => {
            paint::rounded(place, sizes::FIELD_RADIUS, grounds.card);
            draw_audio(card, levels, is_voice, place, palette);
        }
        Kind::File => {
            paint::rounded(place, sizes::FIELD_RADIUS, grounds.card);
            draw_file(card, place, palette);
        }
    }
    if let Some(percent) = card.percent {
        let track = Rect::new(place.x + PADDING, place.y + place.h - 4, place.w - 2 * PADDING, 2);
        paint::fill(track, palette.line);
        paint::fill(Rect { w: track.w * i32::from(percent) / 100, ..track }, palette.accent);
    }
}

fn draw_visual(card: &Card, place: Rect, grounds: Grounds, palette: &Palette, images: &mut Images) {
    match card.thumbnail().and_then(|id| images.preview(id)) {
        Some(mut image) => images::cover(&mut image, place),
        None if card.media.is_some() => {
            paint::fill(place, ON_MEDIA);
            paint::file_name(&card.name, Rect { h: TEXT_LINE, ..place.inset(PADDING) }, SMALL, palette.on_fill);
        }
        None => {
            paint::fill(place, grounds.card);
            paint::file_name(
                &card.name,
                Rect { h: place.h - STATUS / 2, ..place }.inset(PADDING),
                SMALL,
                palette.text_dim,
            );
        }
    }
    if card.media.is_some() {
        draw_round_button(Icon::Play, place.middle_square(VIDEO_BUTTON), palette);
    }

    let duration = card.media.as_ref().and_then(|media| media.duration_ms).map(strings::duration);
    let badge = duration.as_deref().or((!card.description.is_empty()).then_some(strings::DESCRIPTION_BADGE.tr()));
    if card.has_status {
        let bar = status_bar(place);
        paint::fill(bar, grounds.card);
        draw_detail(
            card,
            Rect {
                x: bar.x + PADDING,
                w: bar.w - PADDING - card.button.map_or(PADDING, |_| button_of(card, bar).w),
                ..bar
            },
            palette,
        );
        card.button.inspect(|label| paint::centered_label(label, button_of(card, bar), SMALL_BOLD, palette.accent));
    } else if let Some(badge) = badge {
        let w = BADGE.width(badge).ceil() as i32 + 12;
        let frame = Rect::new(place.x + PADDING, place.y + place.h - PADDING - TEXT_LINE, w, TEXT_LINE);
        paint::rounded(frame, 6, ON_MEDIA);
        paint::centered(badge, frame, BADGE, palette.on_fill);
    }
    paint::round_corners(place, sizes::FIELD_RADIUS, grounds.around);
}

fn draw_audio(card: &Card, levels: &[u8], is_voice: bool, place: Rect, palette: &Palette) {
    let icon = match card.button {
        Some(_) if card.button_icon() == Icon::Close => Icon::Close,
        Some(_) if !card.is_playable() => Icon::Download,
        Some(_) | None => Icon::Play,
    };
    let symbol = symbol_of(place);
    draw_round_button(icon, symbol, palette);

    let left = symbol.x + symbol.w + 10;
    let detail = Rect::new(left, place.y + place.h - TEXT_LINE - 6, place.x + place.w - 12 - left, TEXT_LINE);
    let mut top = place.y + PADDING;
    if !is_voice {
        paint::file_name(&card.name, Rect { y: top - 2, ..detail }, BOLD, palette.text);
        top += TEXT_LINE;
    }
    draw_waveform(levels, Rect { y: top, h: detail.y - top, ..detail }, palette.accent);
    draw_detail(card, detail, palette);
}

/// Draws the `levels` with as many bars as fit.
fn draw_waveform(levels: &[u8], area: Rect, rgb: Rgb) {
    let count = (area.w / WAVE_STEP).max(0) as usize;
    for (bar, level) in Shape::bars(levels, count).enumerate() {
        let h = WAVE_BAR + (area.h - WAVE_BAR) * i32::from(level) / i32::from(Shape::LEVEL_MAX);
        paint::fill(Rect::new(area.x + bar as i32 * WAVE_STEP, area.y + (area.h - h) / 2, WAVE_BAR, h), rgb);
    }
}

fn draw_round_button(icon: Icon, square: Rect, palette: &Palette) {
    let draw_icon = if icon == Icon::Play { paint::filled_icon } else { paint::icon };
    paint::circle(square.x, square.y, square.w, palette.accent_fill);
    draw_icon(icon, square, square.w / 2, palette.on_fill);
}

fn draw_file(card: &Card, place: Rect, palette: &Palette) {
    let symbol = symbol_of(place);
    paint::rounded(symbol, sizes::FIELD_RADIUS, palette.selected);
    paint::icon(card.icon, symbol, 22, palette.accent);

    let left = symbol.x + symbol.w + 10;
    let name = Rect::new(left, place.y + place.h / 2 - TEXT_LINE, place.x + place.w - PADDING - left, TEXT_LINE);
    let mut button = button_of(card, place);
    let beside_button = Rect { w: name.w - card.button.map_or(0, |_| button.w - PADDING), ..name };
    // A long name gets the whole first line, and the button moves down beside the detail.
    if BOLD.width(&card.name) > f64::from(beside_button.w) {
        button = Rect { y: name.y + TEXT_LINE, h: TEXT_LINE, ..button };
    }
    paint::file_name(&card.name, name, BOLD, palette.text);
    draw_detail(card, beside_button.moved(0, TEXT_LINE), palette);
    card.button.inspect(|label| paint::centered_label(label, button, SMALL_BOLD, palette.accent));
}

fn draw_detail(card: &Card, line: Rect, palette: &Palette) {
    if card.is_saved() {
        paint::file_name(&card.detail, line, SMALL, palette.text_dim);
    } else {
        paint::line(&card.detail, line, SMALL, palette.text_dim);
    }
}
