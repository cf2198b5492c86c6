//! Where the rows of the panel go.

use client_core::app::panel::{Row, RowKind};

use super::paint;
use crate::look::paint::Rect;
use crate::look::sizes;

/// Pictures in a line of a grid.
const GRID_COLUMNS: i32 = 3;

/// Space between a card and what is above or below it.
const CARD_GAP: i32 = 6;

/// Width of the content, which is narrower for a confirmation.
pub(super) fn column_width(rows: &[Row], space: i32) -> i32 {
    let has = |is_kind: fn(&RowKind) -> bool| rows.iter().any(|row| is_kind(&row.kind));
    let is_confirmation = has(|kind| *kind == RowKind::Cancel) && !has(|kind| matches!(kind, RowKind::Qr(_)));
    space.min(if is_confirmation { sizes::CONFIRMATION } else { sizes::COLUMN })
}

/// Puts rows below each other in a centred column. Filters share a line with their like, and so do pictures.
pub(super) fn places(rows: &[Row], space: i32) -> Vec<Rect> {
    let width = column_width(rows, space);
    let column = Rect::new((space - width) / 2, 0, width, 0);
    let inner = column.inset(paint::MARGIN);
    let mut placed: Vec<Rect> = Vec::with_capacity(rows.len());
    for (at, row) in rows.iter().enumerate() {
        let before = at.checked_sub(1).map(|at| &rows[at]);
        let last = placed.last().copied().unwrap_or_default();
        let span = match row.kind {
            RowKind::Chip(_) => Rect { w: paint::chip_width(row).min(inner.w), ..inner },
            RowKind::Thumbnail(_) => Rect { w: inner.w / GRID_COLUMNS, ..inner },
            RowKind::Card { .. } => inner,
            _ if paint::is_in_card(row) => inner,
            _ => column,
        };
        let h = paint::height(row, span.w);
        let flows = matches!(
            (before.map(|before| &before.kind), &row.kind),
            (Some(RowKind::Chip(_)), RowKind::Chip(_)) | (Some(RowKind::Thumbnail(_)), RowKind::Thumbnail(_))
        );
        placed.push(if flows && last.x + last.w + span.w <= inner.x + inner.w {
            Rect::new(last.x + last.w, last.y, span.w, h)
        } else {
            let gap = if paint::is_in_card(row) == before.is_some_and(paint::is_in_card) { 0 } else { CARD_GAP };
            Rect { y: last.y + last.h + gap, h, ..span }
        });
    }
    placed
}
