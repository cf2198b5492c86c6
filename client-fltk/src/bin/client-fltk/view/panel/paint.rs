//! Height and look of each kind of row in the panel.

use client_core::app::panel::{Row, RowKind};

use crate::look::paint::{self, BOLD, PLAIN, Rect, SMALL, SMALL_BOLD};
use crate::look::{Palette, sizes};

/// Distance between the edge of a row and its content.
const MARGIN: i32 = 20;

/// Width and height of a switch.
const SWITCH: (i32, i32) = (36, 20);

/// Width of the texts beside a switch, in a row of this width.
fn beside_switch(width: i32) -> i32 {
    width - 2 * MARGIN - SWITCH.0 - 12
}

/// Height of a row of this width.
pub(super) fn height(row: &Row, width: i32) -> i32 {
    match row.kind {
        RowKind::Heading | RowKind::Link { .. } => 36,
        RowKind::Text { .. } => paint::height_of_lines(&row.label, width - 2 * MARGIN, PLAIN) + 16,
        RowKind::Switch(_) => sizes::LINE + paint::height_of_lines(&row.detail, beside_switch(width), SMALL) + 16,
        RowKind::Button { .. } | RowKind::Cancel => sizes::FIELD + 16,
        RowKind::Entry { .. } => 52,
    }
}

/// Draws a row. `is_hovered`: the mouse is over it; `has_cursor`: it has keyboard focus.
pub(super) fn row(row: &Row, rect: Rect, is_hovered: bool, has_cursor: bool, palette: &Palette) {
    let inner = Rect::new(rect.x + MARGIN, rect.y + 8, rect.w - 2 * MARGIN, rect.h - 16);
    let outline = Rect::new(rect.x + 8, rect.y, rect.w - 16, rect.h);
    let is_button = matches!(row.kind, RowKind::Button { .. } | RowKind::Cancel);
    let ground = if is_hovered && !is_button { palette.selected } else { palette.surface };
    paint::rounded(outline, sizes::FIELD_RADIUS, ground);
    if has_cursor && !is_button {
        paint::rounded_line(outline.inset(1), sizes::FIELD_RADIUS, 1, palette.accent);
    }
    match &row.kind {
        RowKind::Heading => _ = paint::line(&row.label, Rect { y: inner.y + 4, ..inner }, SMALL_BOLD, palette.text_dim),
        &RowKind::Text { is_dim } => {
            let rgb = if is_dim { palette.text_dim } else { palette.text };
            paint::lines(&row.label, (inner.x, inner.y), inner.w, PLAIN, rgb);
        }
        &RowKind::Switch(on) => {
            let width = beside_switch(rect.w);
            paint::line(&row.label, Rect { w: width, h: sizes::LINE, ..inner }, BOLD, palette.text);
            paint::lines(&row.detail, (inner.x, inner.y + sizes::LINE), width, SMALL, palette.text_dim);
            switch(Rect::new(inner.x + inner.w - SWITCH.0, inner.y + 10, SWITCH.0, SWITCH.1), on, palette);
        }
        &RowKind::Link { is_danger } => {
            paint::line(&row.label, inner, PLAIN, if is_danger { palette.danger_text } else { palette.accent });
        }
        &RowKind::Button { is_danger } => {
            let fill = match () {
                () if is_danger => palette.danger_fill,
                () if is_hovered => palette.accent_hover,
                () => palette.accent_fill,
            };
            paint::rounded(inner, sizes::FIELD_RADIUS, fill);
            paint::centered(&row.label, inner, BOLD, palette.on_fill);
            if has_cursor {
                paint::rounded_line(inner.inset(2), sizes::FIELD_RADIUS, 1, palette.on_fill);
            }
        }
        RowKind::Cancel => {
            paint::rounded(inner, sizes::FIELD_RADIUS, if is_hovered { palette.selected } else { palette.raised });
            paint::rounded_line(inner, sizes::FIELD_RADIUS, 1, if has_cursor { palette.accent } else { palette.line });
            paint::centered(&row.label, inner, PLAIN, palette.text);
        }
        RowKind::Entry { avatar, tag, is_tag_action } => {
            paint::picture(avatar, (inner.x, inner.y), Some(ground), palette);
            let (face, rgb) = if *is_tag_action { (PLAIN, palette.accent) } else { (SMALL, palette.text_dim) };
            let tag_width = face.width(tag).ceil() as i32 + 2;
            paint::line(tag, Rect { x: inner.x + inner.w - tag_width, w: tag_width, ..inner }, face, rgb);
            let beside = sizes::AVATAR + 12;
            let text = Rect::new(inner.x + beside, rect.y + 6, inner.w - beside - tag_width - 8, sizes::LINE);
            paint::name(&row.label, text, BOLD, palette.text);
            paint::line(&row.detail, Rect { y: text.y + sizes::LINE, ..text }, SMALL, palette.text_dim);
        }
    }
}

fn switch(track: Rect, on: bool, palette: &Palette) {
    let (radius, knob) = (track.h / 2, track.h - 8);
    if on {
        paint::rounded(track, radius, palette.accent_fill);
        paint::circle(track.x + track.w - knob - 4, track.y + 4, knob, palette.on_fill);
    } else {
        paint::rounded(track, radius, palette.raised);
        paint::rounded_line(track, radius, 1, palette.text_dim);
        paint::circle(track.x + 4, track.y + 4, knob, palette.text_dim);
    }
}
