//! Height and look of each kind of row in the panel.

use client_core::app::panel::{Row, RowKind, Tone};
use client_core::icon::Icon;
use client_core::layout::lay_out;

use crate::look::paint::{self, BOLD, Face, PLAIN, Rect, SMALL, SMALL_BOLD};
use crate::look::{Palette, Rgb, avatars, sizes};
use crate::view::timeline::cards;
use crate::view::ui::Ui;

/// Distance between the edge of a row and its content.
pub(super) const MARGIN: i32 = 16;

/// Distance between the edge of a box and its text.
const BOX_PAD: i32 = 12;

/// Largest side of a QR code, which is large enough to be scanned from a projector.
const QR_SIDE_MAX: i32 = 344;

/// Diameter of a radio button, and the width that it takes together with its distance to the text.
const RADIO: (i32, i32) = (18, 30);

/// Width of the arrow at the end of an item that leads somewhere.
const ARROW: i32 = 18;

/// Width that the avatar of a person or room takes, together with its distance to the text.
const AVATAR_INDENT: i32 = sizes::AVATAR + 12;

/// Height of a filter, the side of its icon, and the space that follows it to the right and below.
const CHIP: i32 = 30;
const CHIP_ICON: i32 = 16;
const CHIP_GAP: i32 = 6;

/// Space below a row that is a card of its own.
const CARD_GAP: i32 = 10;

/// Pixels of one module of a QR code with so many on a side, in a row of this width.
fn qr_scale(modules: usize, width: i32) -> i32 {
    ((width - 2 * MARGIN).min(QR_SIDE_MAX) / (modules as i32).max(1)).max(1)
}

/// Width that the icon of a row takes, if it has one.
fn indent(row: &Row) -> i32 {
    if row.icon.is_some() { sizes::ICON_INDENT } else { 0 }
}

/// Draws the icon of a row at the left of `area`, and returns the rest of that.
fn draw_icon(row: &Row, area: Rect, rgb: Rgb) -> Rect {
    if let Some(icon) = row.icon {
        paint::icon(icon, Rect { w: sizes::ICON, ..area }, sizes::ICON, rgb);
    }
    Rect { x: area.x + indent(row), w: area.w - indent(row), ..area }
}

/// Widths of an item's texts and of its tag, in a row of this width.
fn item_layout(row: &Row, tag: &str, width: i32) -> (i32, i32) {
    let inner = width - 2 * MARGIN - indent(row) - if row.press.is_some() { ARROW } else { 0 };
    // A tag gets a third of the row, or all that the texts leave. Beyond that it wraps.
    let texts_width = PLAIN.width(&row.label).max(SMALL.width(&row.detail)).ceil() as i32;
    let tag_width_max = (inner / 3).max(inner - texts_width - 12);
    let tag = if tag.is_empty() { 0 } else { (SMALL_BOLD.width(tag).ceil() as i32 + 2).min(tag_width_max) };
    (inner - tag - 12, tag)
}

/// Height of a label above its detail, which both wrap at this width.
fn height_of_texts(row: &Row, face: Face, width: i32) -> i32 {
    paint::height_of_lines(&row.label, width, face) + paint::height_of_lines(&row.detail, width, SMALL)
}

/// Draws a label above its detail.
fn texts(row: &Row, face: Face, (x, y): (i32, i32), width: i32, palette: &Palette) {
    paint::lines(&row.label, (x, y), width, face, palette.text);
    let below = y + paint::height_of_lines(&row.label, width, face);
    paint::lines(&row.detail, (x, below), width, SMALL, palette.text_dim);
}

/// Width of the texts beside a switch, in a row of this width.
fn beside_switch(width: i32) -> i32 {
    width - 2 * MARGIN - sizes::SWITCH - 12
}

/// Width that a filter takes in its line.
pub(super) fn chip_width(row: &Row) -> i32 {
    SMALL.width(&row.label).ceil() as i32 + 2 + 2 * BOX_PAD + row.icon.map_or(0, |_| CHIP_ICON + 6) + CHIP_GAP
}

fn draw_chip(row: &Row, is_on: bool, pill: Rect, is_hovered: bool, palette: &Palette) {
    let (ground, edge, rgb) = match (is_on, is_hovered) {
        (true, _) => (palette.accent_fill, palette.accent_fill, palette.on_fill),
        (false, true) => (palette.selected, palette.line, palette.text),
        (false, false) => (palette.surface, palette.line, palette.text),
    };
    paint::boxed(pill, CHIP / 2, ground, edge);
    let mut inner = Rect { x: pill.x + BOX_PAD, w: pill.w - 2 * BOX_PAD, ..pill };
    if let Some(icon) = row.icon {
        paint::icon(icon, Rect { w: CHIP_ICON, ..inner }, CHIP_ICON, rgb);
        inner = Rect { x: inner.x + CHIP_ICON + 6, w: inner.w - CHIP_ICON - 6, ..inner };
    }
    paint::line(&row.label, inner, SMALL, rgb);
}

/// Draws a card's name and state in one line, and its detail below them.
fn draw_card_with_state(row: &Row, state: &str, tone: Tone, frame: Rect, ground: Rgb, palette: &Palette) {
    const DOT: i32 = 8;
    let rgb = match tone {
        Tone::Good => palette.good_text,
        Tone::Warning => palette.warning_text,
        Tone::Bad => palette.danger_text,
    };
    paint::boxed(frame, sizes::CARD_RADIUS, ground, palette.line);
    let first = Rect::new(frame.x + MARGIN, frame.y + BOX_PAD, frame.w - 2 * MARGIN, sizes::LINE);
    let first = draw_icon(row, first, palette.text_dim);
    let state_width = (SMALL_BOLD.width(state).ceil() as i32 + 2).min(first.w / 2);
    let state_place = Rect { x: first.x + first.w - state_width, w: state_width, ..first };
    paint::line(state, state_place, SMALL_BOLD, rgb);
    paint::circle(state_place.x - DOT - 6, first.y + (first.h - DOT) / 2, DOT, rgb);
    paint::line(&row.label, Rect { w: first.w - state_width - DOT - 12, ..first }, BOLD, palette.text);
    paint::lines(&row.detail, (first.x, first.y + first.h), first.w, SMALL, palette.text_dim);
}

/// Height of a row of this width.
pub(super) fn height(row: &Row, width: i32) -> i32 {
    let boxed = |text: &str| paint::height_of_lines(text, width - 2 * (MARGIN + BOX_PAD), PLAIN) + 2 * BOX_PAD + 8;
    match &row.kind {
        RowKind::Heading => 32,
        RowKind::Link { .. } => 44,
        RowKind::Chip(_) => CHIP + CHIP_GAP,
        RowKind::Thumbnail(_) => width,
        RowKind::Card { .. } => {
            let detail = paint::height_of_lines(&row.detail, width - 2 * MARGIN - indent(row), SMALL);
            sizes::LINE + detail + 2 * BOX_PAD + CARD_GAP
        }
        RowKind::Text { .. } => paint::height_of_lines(&row.label, width - 2 * MARGIN, PLAIN) + 16,
        RowKind::Switch(_) => height_of_texts(row, PLAIN, beside_switch(width)) + 16,
        RowKind::Button { .. } | RowKind::Cancel => sizes::FIELD + 16,
        RowKind::Step { .. } => super::guide::step_height(row, width),
        RowKind::Entry { .. } => 52,
        RowKind::Item { tag, is_alert } => {
            let (width, tag_width) = item_layout(row, tag, width);
            let tag_face = if *is_alert { SMALL_BOLD } else { SMALL };
            height_of_texts(row, PLAIN, width).max(paint::height_of_lines(tag, tag_width, tag_face)) + 16
        }
        RowKind::Choice(_) => height_of_texts(row, PLAIN, width - 2 * MARGIN - RADIO.1) + 16,
        RowKind::Portrait(_) => avatars::SIDE + height_of_texts(row, BOLD, width - 2 * MARGIN) + 28,
        RowKind::File(card) => cards::size(std::slice::from_ref(card), width).1 + 10,
        RowKind::Hit { text, .. } => {
            sizes::LINE + paint::height_of_lines(text, width - 2 * MARGIN - AVATAR_INDENT, PLAIN).max(sizes::LINE) + 16
        }
        RowKind::Warning => boxed(&row.label),
        RowKind::Quote(text) => boxed(text),
        RowKind::Qr(code) => code.0.len() as i32 * qr_scale(code.0.len(), width) + 16,
    }
}

/// Whether a row forms one card with its neighbours of such kinds.
pub(super) fn is_in_card(row: &Row) -> bool {
    matches!(
        row.kind,
        RowKind::Switch(_)
            | RowKind::Link { .. }
            | RowKind::Entry { .. }
            | RowKind::Item { .. }
            | RowKind::Step { .. }
            | RowKind::Choice(_)
            | RowKind::Hit { .. }
    )
}

/// Draws a row's part of a card, which may go on above and below it.
pub(super) fn card(rect: Rect, [joins_above, joins_below]: [bool; 2], is_hovered: bool, palette: &Palette) {
    let ground = if is_hovered { palette.selected } else { palette.panel };
    let edge = Rect { h: sizes::CARD_RADIUS, ..rect };
    paint::rounded(rect, sizes::CARD_RADIUS, ground);
    if joins_above {
        paint::fill(edge, ground);
        paint::horizontal(rect.x, rect.y, rect.w, palette.line);
    }
    if joins_below {
        paint::fill(Rect { y: rect.y + rect.h - edge.h, ..edge }, ground);
    }
}

/// Draws a row. `is_hovered`: the mouse is over it; `has_cursor`: it has keyboard focus.
pub(super) fn row(row: &Row, rect: Rect, is_hovered: bool, has_cursor: bool, ui: &Ui) {
    let palette = ui.palette();
    let inner = Rect::new(rect.x + MARGIN, rect.y + 8, rect.w - 2 * MARGIN, rect.h - 16);
    let outline = match row.kind {
        RowKind::Chip(_) => Rect { w: rect.w - CHIP_GAP, h: CHIP, ..rect },
        RowKind::Thumbnail(_) => rect.inset(2),
        RowKind::Card { .. } => Rect { h: rect.h - CARD_GAP, ..rect },
        _ if is_in_card(row) => rect,
        _ => Rect::new(rect.x + 8, rect.y, rect.w - 16, rect.h),
    };
    let boxed = |text: &str, fill, rgb| {
        let frame = Rect { y: rect.y + 4, h: rect.h - 8, ..inner };
        paint::rounded(frame, sizes::FIELD_RADIUS, fill);
        paint::lines(text, (frame.x + BOX_PAD, frame.y + BOX_PAD), frame.w - 2 * BOX_PAD, PLAIN, rgb);
    };
    let is_button = matches!(row.kind, RowKind::Button { .. } | RowKind::Cancel);
    let ground = if is_hovered { palette.selected } else { palette.panel };
    if is_hovered && matches!(row.kind, RowKind::File(_)) {
        paint::rounded(outline, sizes::FIELD_RADIUS, ground);
    }
    match &row.kind {
        &RowKind::Chip(is_on) => draw_chip(row, is_on, outline, is_hovered, palette),
        &RowKind::Card { state, tone } => draw_card_with_state(row, state, tone, outline, ground, palette),
        RowKind::Thumbnail(card) => {
            let grounds = cards::Grounds { around: palette.surface, card: palette.panel };
            cards::draw_card(card, outline, grounds, palette, &mut ui.images());
        }
        RowKind::Heading => paint::label(&row.label, Rect { y: inner.y + 4, ..inner }, SMALL_BOLD, palette.text_dim),
        &RowKind::Text { is_dim } => {
            let rgb = if is_dim { palette.text_dim } else { palette.text };
            paint::lines(&row.label, (inner.x, inner.y), inner.w, PLAIN, rgb);
        }
        &RowKind::Switch(on) => {
            texts(row, PLAIN, (inner.x, inner.y), beside_switch(rect.w), palette);
            paint::switch(inner, on, palette);
        }
        &RowKind::Link { is_danger } => {
            // Without an icon, only its colour shows that a row can be pressed.
            let ordinary = if row.icon.is_some() { palette.text } else { palette.accent };
            let beside = draw_icon(row, inner, if is_danger { palette.danger_text } else { palette.text_dim });
            paint::label(
                &row.label,
                Rect { y: rect.y, h: rect.h, ..beside },
                PLAIN,
                if is_danger { palette.danger_text } else { ordinary },
            );
        }
        &RowKind::Button { is_danger } => {
            let fill = if row.press.is_none() {
                palette.avatar_gone
            } else if is_danger {
                palette.danger_fill
            } else if is_hovered {
                palette.accent_hover
            } else {
                palette.accent_fill
            };
            paint::rounded(inner, sizes::FIELD_RADIUS, fill);
            paint::centered_label(&row.label, inner.inset(sizes::GAP), BOLD, palette.on_fill);
            if has_cursor {
                paint::rounded_line(inner.inset(2), sizes::FIELD_RADIUS, 1, palette.on_fill);
            }
        }
        RowKind::Cancel => {
            paint::rounded(inner, sizes::FIELD_RADIUS, if is_hovered { palette.selected } else { palette.raised });
            paint::rounded_line(inner, sizes::FIELD_RADIUS, 1, if has_cursor { palette.accent } else { palette.line });
            paint::centered_label(&row.label, inner.inset(sizes::GAP), PLAIN, palette.text);
        }
        RowKind::Entry { avatar, tag, is_tag_action, is_alert } => {
            paint::picture(avatar, (inner.x, inner.y), Some(ground), palette);
            let (face, rgb) = match (is_alert, is_tag_action) {
                (true, _) => (BOLD, palette.danger_text),
                (false, true) => (PLAIN, palette.accent),
                (false, false) => (SMALL, palette.text_dim),
            };
            let tag_width = face.width(tag).ceil() as i32 + 2;
            paint::line(tag, Rect { x: inner.x + inner.w - tag_width, w: tag_width, ..inner }, face, rgb);
            let top = rect.y + if row.detail.is_empty() { (rect.h - sizes::LINE) / 2 } else { 6 };
            let text = Rect::new(inner.x + AVATAR_INDENT, top, inner.w - AVATAR_INDENT - tag_width - 8, sizes::LINE);
            paint::name(&row.label, avatar.is_bot(), text, BOLD, palette.text);
            paint::line(&row.detail, Rect { y: text.y + sizes::LINE, ..text }, SMALL, palette.text_dim);
        }
        RowKind::Item { tag, is_alert } => {
            let inner = draw_icon(row, inner, palette.text_dim);
            let (width, tag_width) = item_layout(row, tag, rect.w);
            texts(row, PLAIN, (inner.x, inner.y), width, palette);
            let place = if row.detail.is_empty() { Rect { h: sizes::LINE, ..inner } } else { inner };
            let (face, rgb) = if *is_alert { (SMALL_BOLD, palette.danger_text) } else { (SMALL, palette.text_dim) };
            let right = inner.x + width + 12 + tag_width;
            let tag_width = tag_width.min(face.width(tag).ceil() as i32 + 1);
            let tag_height = place.h.max(paint::height_of_lines(tag, tag_width, face));
            paint::label(tag, Rect::new(right - tag_width, place.y, tag_width, tag_height), face, rgb);
            if row.press.is_some() {
                paint::icon(
                    Icon::Forward,
                    Rect { x: inner.x + inner.w - 14, w: ARROW, ..place },
                    ARROW,
                    palette.text_dim,
                );
            }
        }
        &RowKind::Choice(is_chosen) => {
            let x = inner.x;
            let y = inner.y + 1;
            let side = RADIO.0;
            paint::circle(x, y, side, if is_chosen { palette.accent } else { palette.text_dim });
            paint::inner_circle(x, y, side, 2, ground);
            if is_chosen {
                paint::inner_circle(x, y, side, 5, palette.accent);
            }
            texts(row, PLAIN, (inner.x + RADIO.1, inner.y), inner.w - RADIO.1, palette);
        }
        RowKind::File(card) => {
            let w = if card.picture.is_some() { cards::size(std::slice::from_ref(card), inner.w).0 } else { inner.w };
            let grounds =
                cards::Grounds { around: if is_hovered { ground } else { palette.surface }, card: palette.panel };
            cards::draw_card(card, Rect { w, ..inner }, grounds, palette, &mut ui.images());
        }
        RowKind::Portrait(avatar) => {
            paint::portrait(avatar, (inner.x + (inner.w - avatars::SIDE) / 2, inner.y), avatars::SIDE, palette);
            let name =
                Rect { y: inner.y + avatars::SIDE + 8, h: paint::height_of_lines(&row.label, inner.w, BOLD), ..inner };
            paint::paragraph(&row.label, name, BOLD, palette.text);
            paint::paragraph(
                &row.detail,
                Rect { y: name.y + name.h, h: paint::height_of_lines(&row.detail, inner.w, SMALL), ..inner },
                SMALL,
                palette.text_dim,
            );
        }
        RowKind::Hit { sender, text, matches } => {
            paint::picture(sender, (inner.x, inner.y + 2), Some(ground), palette);
            let inner = Rect { x: inner.x + AVATAR_INDENT, w: inner.w - AVATAR_INDENT, ..inner };
            paint::line(&row.label, Rect { h: sizes::LINE, ..inner }, SMALL, palette.text_dim);
            let lines = lay_out(text, f64::from(inner.w), |text| PLAIN.width(text)).lines;
            for (line, y) in lines.iter().zip((1..).map(|at| inner.y + at * sizes::LINE)) {
                for (left, width) in matches.iter().flat_map(|found| line.stripes(text, found, paint::run_width)) {
                    let mark = Rect::new(inner.x + left as i32 - 1, y + 1, width.ceil() as i32 + 2, sizes::LINE - 1);
                    paint::rounded(mark, 3, palette.warning);
                    paint::horizontal(mark.x, mark.y + mark.h - 1, mark.w, palette.warning_text);
                }
            }
            paint::lines(text, (inner.x, inner.y + sizes::LINE), inner.w, PLAIN, palette.text);
        }
        &RowKind::Step { icon, is_done } => super::guide::draw_step(row, icon, is_done, rect, palette),
        RowKind::Warning => boxed(&row.label, palette.warning, palette.warning_text),
        RowKind::Quote(text) => boxed(text, palette.raised, palette.text),
        RowKind::Qr(code) => {
            let scale = qr_scale(code.0.len(), rect.w);
            paint::qr_code(&code.0, (inner.x + (inner.w - code.0.len() as i32 * scale) / 2, inner.y), scale);
        }
    }
    if has_cursor && !is_button {
        let radius = if matches!(row.kind, RowKind::Chip(_)) { CHIP / 2 } else { sizes::FIELD_RADIUS };
        let rgb = if row.kind == RowKind::Chip(true) { palette.on_fill } else { palette.accent };
        paint::rounded_line(outline.inset(1), radius, 1, rgb);
    }
}
