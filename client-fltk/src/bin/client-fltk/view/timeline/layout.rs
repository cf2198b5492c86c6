//! Height of each row, and the positions of its parts.

use std::collections::HashMap;

use client_core::app::chat::{MessageBody, RowContent, RowId};
use client_core::app::timeline::{Heading, delivery_label};
use client_core::app::{App, strings};

use crate::look::paint::{DELIVERY_WIDTH, PLAIN, Rect, SMALL, height_of_lines};
use crate::look::sizes;
use crate::look::text::{Block, TextLine, lay_out};

/// Maximum number of cached message layouts.
const CACHED_MAX: usize = 2_000;

/// Distance between the edge of a bubble and its text.
pub(super) const BUBBLE_X: i32 = 12;
pub(super) const BUBBLE_Y: i32 = 8;

/// Space between a text and the time on the same line.
const META_GAP: i32 = 14;

/// Heights of the date divider, the divider above the first new message, a name above a message, and a gap.
pub(super) const DAY: i32 = 36;
pub(super) const NEW: i32 = 36;
pub(super) const NAME: i32 = 20;
pub(super) const GAP: i32 = 56;

/// Distance between the edge of the window and a bubble.
pub(super) const MARGIN: i32 = 20;

/// Width of the column for the avatars in a room.
const AVATARS: i32 = sizes::AVATAR + 8;

/// Width below which the narrow layout is used.
const NARROW: i32 = 560;

/// One row of the timeline. All positions but `top` are relative to `top`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Row {
    pub(super) id: RowId,
    /// Distance from the top of the window.
    pub(super) top: i32,
    pub(super) h: i32,
    /// True if a day begins, whose divider is at the top.
    pub(super) day: bool,
    /// True if this is the first new message.
    pub(super) new: bool,
    /// True if the sender's name is above the bubble, and in a room the avatar beside it.
    pub(super) name: bool,
    /// Place of the bubble; empty for a gap.
    pub(super) bubble: Rect,
    /// Place of the time in the bubble, as its left edge and the top of its line.
    pub(super) meta: (i32, i32),
    /// Width of the whole row.
    pub(super) w: i32,
}

impl Row {
    pub(super) fn number(&self) -> Option<u64> {
        self.id.number()
    }

    /// Whether messages are missing here.
    pub(super) fn is_gap(&self) -> bool {
        matches!(self.id, RowId::Gap { .. } | RowId::Backlog { .. })
    }

    /// Hit-tests the buttons of a backlog row: true for the next messages, false for the newest.
    pub(super) fn backlog(&self, x: i32, y: i32) -> Option<bool> {
        if !matches!(self.id, RowId::Backlog { .. }) {
            return None;
        }
        let [next, newest] = self.buttons();
        if next.contains(x, y) { Some(true) } else { newest.contains(x, y).then_some(false) }
    }

    /// Left edge of a line of text, from the left edge of the window.
    pub(super) fn text_left(&self, line: &TextLine) -> f64 {
        let left = f64::from(self.bubble.x + BUBBLE_X);
        if line.is_rtl { left + f64::from(self.bubble.w - 2 * BUBBLE_X) - line.width } else { left }
    }

    /// Index of the line of text at a height, negative above the first. `None` if there is no text.
    fn text_line(&self, y: i32, block: &Block) -> Option<i32> {
        (!block.lines.is_empty()).then(|| (y - self.top - self.bubble.y - BUBBLE_Y).div_euclid(sizes::LINE))
    }

    /// Positions of the two buttons of a backlog row.
    pub(super) fn buttons(&self) -> [Rect; 2] {
        const WIDTH: i32 = 130;
        let (middle, y) = (self.w / 2, self.top + 22);
        [Rect::new(middle - WIDTH - 6, y, WIDTH, 28), Rect::new(middle + 6, y, WIDTH, 28)]
    }
}

/// Cache of text layouts.
#[derive(Default)]
pub(super) struct Cache {
    width: i32,
    blocks: HashMap<RowId, (usize, Block)>,
}

impl Cache {
    pub(super) fn clear(&mut self) {
        self.blocks.clear();
    }

    pub(super) fn for_width(&mut self, width: i32) {
        if self.width != width {
            self.width = width;
            self.clear();
        }
    }

    /// Lines of a message, if it was laid out.
    pub(super) fn block(&self, row_id: RowId) -> Option<&Block> {
        self.blocks.get(&row_id).map(|(_, block)| block)
    }

    /// Lays out one row. `above` is the row before it.
    pub(super) fn row(&mut self, app: &App, row_id: RowId, above: Option<RowId>, top: i32) -> Row {
        let id = app.chat.as_ref().map_or(0, |chat| chat.id);
        let mut row = Row {
            id: row_id,
            top,
            h: GAP,
            day: false,
            new: false,
            name: false,
            bubble: Rect::default(),
            meta: (0, 0),
            w: self.width,
        };
        let Some(found) = app.shown(row_id) else { return row };
        if found.time_ms().is_none() {
            return row;
        }
        let heading = Heading::of(app, row_id, &found, above.and_then(|above| app.shown(above)).as_ref());
        (row.day, row.new, row.name) = (heading.has_day, heading.has_unread_line, heading.has_name);
        let dividers = if row.day { DAY } else { 0 } + if row.new { NEW } else { 0 };
        if let RowContent::Notice(_, text) = &found {
            let follows = dividers > 0 || text.is_empty() || heading.is_continued;
            let (y, w) = (dividers + if follows { 0 } else { 12 }, self.width - 2 * MARGIN);
            row.bubble = Rect::new(MARGIN, y, w, height_of_lines(text, w, SMALL));
            row.h = y + row.bubble.h;
            return row;
        }
        let Some(body) = found.body() else { return row };
        let (own, is_room) = (body.by.is_none(), app.model.room(id).is_some());
        // In a narrow window, long lines are worth more than a wide margin.
        let percent = if self.width < NARROW { 80 } else { 62 };
        let max = ((self.width - if is_room { AVATARS } else { 0 }) * percent / 100).min(sizes::BUBBLE);
        let inner = max - 2 * BUBBLE_X;
        if self.blocks.len() >= CACHED_MAX {
            self.clear();
        }
        let fresh = self.blocks.get(&row_id).is_some_and(|(length, _)| *length == body.text.len());
        if !fresh {
            let block = lay_out(body.text, f64::from(inner), |text| PLAIN.width(text));
            self.blocks.insert(row_id, (body.text.len(), block));
        }
        let block = &self.blocks[&row_id].1;
        let meta = meta_width(&found, body, is_room);
        let last = block.lines.last().map_or(0.0, |line| line.width).ceil() as i32;
        let is_rtl = block.lines.last().is_some_and(|line| line.is_rtl);
        let beside = last + META_GAP + meta <= inner && !is_rtl;
        let widest = block.width.ceil() as i32;
        let width = if beside { widest.max(last + META_GAP + meta) } else { widest.max(meta) };
        let lines = block.lines.len() as i32 + i32::from(!beside);
        let mut y = match () {
            () if row.day || row.new => 0,
            () if heading.is_continued => sizes::GAP,
            () => 12,
        };
        y += dividers + if row.name { NAME } else { 0 };
        let (w, h) = (width + 2 * BUBBLE_X, lines * sizes::LINE + 2 * BUBBLE_Y);
        let x = if own { self.width - MARGIN - w } else { MARGIN + if is_room { AVATARS } else { 0 } };
        row.bubble = Rect::new(x, y, w, h);
        row.meta = (w - BUBBLE_X - meta, BUBBLE_Y + (lines - 1) * sizes::LINE);
        row.h = y + h;
        row
    }

    /// URL at a position, if there is one.
    pub(super) fn link(&self, app: &App, row: &Row, x: i32, y: i32) -> Option<String> {
        let (text, block) = self.laid_out(app, row)?;
        let at = row.text_line(y, block).filter(|&at| at >= 0)?;
        let line = block.lines.get(usize::try_from(at).ok()?)?;
        let run = line.run_at(text, f64::from(x) - row.text_left(line), |text| PLAIN.width(text))?;
        run.link.clone().map(|link| text[link].to_owned())
    }

    /// Position in the text that is nearest to the mouse.
    pub(super) fn caret(&self, app: &App, row: &Row, x: i32, y: i32) -> Option<usize> {
        let (text, block) = self.laid_out(app, row)?;
        match row.text_line(y, block)? {
            ..0 => Some(0),
            at => match block.lines.get(usize::try_from(at).ok()?) {
                Some(line) => Some(line.caret(text, f64::from(x) - row.text_left(line), |text| PLAIN.width(text))),
                None => Some(block.lines.last()?.bytes.end),
            },
        }
    }

    fn laid_out<'a>(&'a self, app: &'a App, row: &Row) -> Option<(&'a str, &'a Block)> {
        let (length, block) = self.blocks.get(&row.id)?;
        let text = app.shown(row.id)?.body()?.text;
        // The text may have changed since it was laid out.
        (text.len() == *length).then_some((text, block))
    }
}

/// Width of a message's time, delivery icon and label.
fn meta_width(found: &RowContent<'_>, body: MessageBody<'_>, is_room: bool) -> i32 {
    let mut width = SMALL.width(&strings::clock(body.time_ms)).ceil() as i32;
    if body.delivery.is_some() {
        width += 4 + DELIVERY_WIDTH;
        let word = delivery_label(found, is_room);
        if !word.is_empty() {
            width += 2 + SMALL.width(word).ceil() as i32;
        }
    }
    width
}
