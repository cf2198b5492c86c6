//! The parts of a page that guides the user: the introduction at its top, and the steps of a checklist.

use client_core::app::panel::{Hero, Progress, Row};
use client_core::icon::Icon;

use crate::look::paint::{self, BOLD, PLAIN, Rect, SMALL};
use crate::look::{Palette, sizes};
use crate::view::welcome::{HEADLINE, draw_tile};

/// Side of the tile with the introduction's icon.
const TILE: i32 = 60;

/// Height of the panel below which the introduction is left out, so that the fields and rows stay within reach.
pub(super) const PANEL_HEIGHT_MIN: i32 = 480;

/// Distance between the parts of the introduction.
const SPACING: i32 = 8;

/// Size of one segment of the progress bar.
const SEGMENT_WIDTH: i32 = 44;
const SEGMENT_HEIGHT: i32 = 6;

/// Diameter of the circle at the beginning of a step.
const MARK: i32 = 40;

/// Side of the icon in that circle, and of the arrow at the end of the step.
const MARK_ICON: i32 = 22;
const ARROW: i32 = 18;

/// The places of the introduction's parts, one below the other.
pub(super) struct HeroLayout {
    hero: Hero,
    tile: Rect,
    title: Rect,
    text: Rect,
}

impl HeroLayout {
    /// Lays an introduction out from the top of `column` on.
    pub(super) fn new(hero: Hero, column: Rect) -> Self {
        let tile = Rect::new(column.x + (column.w - TILE) / 2, column.y + sizes::PAD, TILE, TILE);
        let title_height = paint::height_of_lines(&hero.title, column.w, HEADLINE);
        let title = Rect { y: tile.y + TILE + sizes::PAD, h: title_height, ..column };
        let text_height = paint::height_of_lines(&hero.text, column.w, PLAIN);
        let text = Rect { y: title.y + title.h + SPACING, h: text_height, ..column };
        Self { hero, tile, title, text }
    }

    /// Where the rest of the page begins.
    pub(super) fn bottom(&self) -> i32 {
        self.text.y + self.text.h + sizes::PAD
    }

    pub(super) fn draw(&self, palette: &Palette) {
        draw_tile(self.hero.icon, self.tile, palette);
        paint::paragraph(&self.hero.title, self.title, HEADLINE, palette.text);
        paint::paragraph(&self.hero.text, self.text, PLAIN, palette.text_dim);
        let Some(Progress { done, total }) = self.hero.progress else { return };
        let pitch = SEGMENT_WIDTH + SEGMENT_HEIGHT;
        let left = self.text.x + (self.text.w - total as i32 * pitch + SEGMENT_HEIGHT) / 2;
        let top = self.bottom() - SEGMENT_HEIGHT;
        for index in 0..total {
            let segment = Rect::new(left + index as i32 * pitch, top, SEGMENT_WIDTH, SEGMENT_HEIGHT);
            paint::rounded(segment, SEGMENT_HEIGHT / 2, if index < done { palette.good_text } else { palette.line });
        }
    }
}

/// Width of the texts of a step, in a row of this width.
fn text_width(row_width: i32) -> i32 {
    row_width - 3 * sizes::PAD - MARK - ARROW
}

fn text_height(row: &Row, row_width: i32) -> i32 {
    let width = text_width(row_width);
    paint::height_of_lines(&row.label, width, BOLD) + paint::height_of_lines(&row.detail, width, SMALL)
}

/// Height of a step in a row of this width.
pub(super) fn step_height(row: &Row, width: i32) -> i32 {
    text_height(row, width).max(MARK) + 3 * SPACING
}

pub(super) fn draw_step(row: &Row, icon: Icon, is_done: bool, rect: Rect, palette: &Palette) {
    let mark = Rect::new(rect.x + sizes::PAD, rect.y + (rect.h - MARK) / 2, MARK, MARK);
    if is_done {
        paint::circle(mark.x, mark.y, MARK, palette.good_text);
        paint::icon(Icon::Check, mark, MARK_ICON, palette.surface);
    } else {
        paint::circle(mark.x, mark.y, MARK, palette.raised);
        paint::icon(icon, mark, MARK_ICON, palette.accent);
    }

    let left = mark.x + MARK + sizes::PAD;
    let width = text_width(rect.w);
    let top = rect.y + (rect.h - text_height(row, rect.w)) / 2;
    let below_label = top + paint::height_of_lines(&row.label, width, BOLD);
    paint::lines(&row.label, (left, top), width, BOLD, if is_done { palette.text_dim } else { palette.text });
    paint::lines(&row.detail, (left, below_label), width, SMALL, palette.text_dim);
    paint::icon(Icon::Forward, Rect { x: left + width + sizes::GAP, w: ARROW, ..rect }, ARROW, palette.text_dim);
}
