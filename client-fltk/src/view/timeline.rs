//! The message timeline, a virtualized list.
//!
//! Only the visible rows are laid out, plus half a window above and below. The scroll position is an *anchor*: either
//! the newest message, or a row and its offset from the top of the window. Rows inserted above or below therefore do
//! not move the viewport.

mod accessibility;
pub(super) mod cards;
mod input;
mod layout;
mod paint;
mod previews;
mod scroll_bar;
mod text;

use std::cell::RefCell;
use std::cmp::Ordering;
use std::ops::Range;
use std::rc::Rc;

use client_core::app::chat::{Input, OpenChat, Pane, RowContent, RowId};
use client_core::app::{Cmd, Msg, Position, strings};
use client_core::mentions;
use client_core::model::LinkState;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::Ui;
use crate::frames::Frames;
use crate::look::paint::Rect;
use accessibility::AccessibleTimeline;
use layout::{Cache, GAP, Row};
use previews::UnsentPreviews;

/// Pixels that one turn of the wheel scrolls.
const WHEEL: i32 = 60;

/// Pixels that an arrow key scrolls, together with Shift.
const ARROW: i32 = 40;

/// Width of the scroll bar, and the distance from the edge within which the mouse reaches it.
const BAR: i32 = 6;
const BAR_REACH: i32 = 14;

/// Space below the newest message.
const FOOT: i32 = 8;

/// Position of the user's view.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
enum Anchor {
    /// The newest message is visible, whatever comes.
    #[default]
    Newest,
    /// The top of this row is so many pixels below the top of the window.
    At(RowId, i32),
    /// The message of that number is so many pixels below the top, or whatever is in its place.
    Number(u64, i32),
}

/// Widget, with its state.
#[derive(Clone)]
pub(super) struct Timeline {
    widget: Widget,
    state: Rc<RefCell<TimelineState>>,
}

#[derive(Default)]
struct TimelineState {
    pane: Pane,
    /// Id of the conversation, and the number of the original message while a thread is shown.
    shown: (u64, Option<u64>),
    anchor: Anchor,
    rows: Vec<Row>,
    cache: Cache,
    unsent_previews: UnsentPreviews,
    /// Row that has focus.
    cursor: Option<RowId>,
    /// Distance from the top of the scroll bar's thumb to the mouse that drags it.
    dragged: Option<i32>,
    /// The row whose [`Row::code_bar`] is dragged, as it was then, and where the drag began.
    dragged_code: Option<(Row, i32)>,
    hover: Option<(i32, i32)>,
    text_selection: Option<TextSelection>,
    /// Position in a message where the mouse button went down.
    pressed: Option<Point>,
    /// Code that a click has copied. Its button says so until the next click.
    copied: Option<(RowId, String)>,
    /// True if the whole conversation is visible.
    fits: bool,
    /// True unless gaps cannot be filled. Scrolling down waits at them, or it would skip their messages as read.
    awaits_gaps: bool,
    frames: Frames,
}

/// Selected text, which may span several messages. `from` is where it started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct TextSelection {
    from: Point,
    to: Point,
}

/// Position in the text of a message, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Point {
    row_id: RowId,
    at: usize,
}

impl TextSelection {
    /// The selected bytes of a row. The end may be beyond its text.
    fn range(&self, row_id: RowId) -> Range<usize> {
        let bound = |point: Point| match point.row_id.cmp(&row_id) {
            Ordering::Less => 0,
            Ordering::Equal => point.at,
            Ordering::Greater => usize::MAX,
        };
        bound(self.from.min(self.to))..bound(self.from.max(self.to))
    }

    /// The selected text, as it is shown. Of several messages, each gets its sender and its time.
    fn text(&self, chat: OpenChat<'_>) -> Option<String> {
        let first = self.from.min(self.to).row_id;
        let last = self.from.max(self.to).row_id;
        let rows = std::iter::successors(Some(first), |&id| chat.chat.below(chat.cx.model, id).filter(|_| id != last));
        let parts = Vec::from_iter(rows.filter_map(|id| {
            let found = chat.shown(id)?;
            let range = self.range(id);
            let body = found.body()?;
            let text = mentions::formatted(chat.cx.model, body.text, &chat.mentions(id)).text;
            let part = &text[text.floor_char_boundary(range.start)..text.floor_char_boundary(range.end)];
            let sender = chat.cx.model.name(body.by.unwrap_or(chat.cx.model.me()));
            (!part.is_empty()).then(|| (format!("[{}] {sender}: ", strings::clock(body.time_ms)), part.to_owned()))
        }));
        match &parts[..] {
            [] => None,
            [(_, only)] => Some(only.clone()),
            _ => Some(Vec::from_iter(parts.into_iter().map(|(heading, part)| heading + &part)).join("\n")),
        }
    }
}

impl Timeline {
    pub(super) fn new(ui: &Ui, pane: Pane, frames: Frames) -> Self {
        let state = Rc::new(RefCell::new(TimelineState { pane, fits: true, frames, ..TimelineState::default() }));
        let mut widget = Widget::new(0, 0, 0, 0, None);
        {
            let ui = ui.clone();
            let state = Rc::clone(&state);
            widget.draw(move |widget| state.borrow_mut().draw(widget, &ui));
        }
        {
            let ui = ui.clone();
            let state = Rc::clone(&state);
            widget.handle(move |widget, event| ui.flush_after(event, input::handle(&state, widget, event, &ui)));
        }
        widget.set_visible_focus();
        ui.add_accessible(&widget, AccessibleTimeline { widget: widget.clone(), state: Rc::clone(&state) });
        Self { widget, state }
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32) {
        self.widget.resize(x, y, w, h);
    }

    /// Carries out a command that scrolls.
    pub(super) fn run(&mut self, cmd: &Cmd, chat: Option<OpenChat<'_>>) {
        match (cmd, chat) {
            (Cmd::ShowNew, Some(chat)) => self.show_first_new(chat),
            (Cmd::ShowNewest, _) => self.show_newest(),
            (&Cmd::ShowMessage(number), _) => self.show_message(number),
            (&Cmd::Reveal(number), _) => self.reveal(number),
            (&Cmd::ShowAt(position), _) => self.show_at(position),
            _ => {}
        }
    }

    /// Shows the conversation from its first new message on, or from the newest.
    fn show_first_new(&mut self, chat: OpenChat<'_>) {
        let mut state = self.state.borrow_mut();
        state.cursor = None;
        let is_missing = |number| chat.chat.needed_for(chat.cx.model, number).is_some();
        state.anchor = match chat.chat.new_from {
            // There may be more unread messages than this device holds.
            Some(number) if is_missing(number) && chat.cx.model.link.state == LinkState::Online => {
                Anchor::Number(number, 0)
            }
            Some(number) if is_missing(number) => Anchor::Newest,
            // Leave space above it for the new-messages divider and a few older messages.
            Some(number) => Anchor::At(RowId::Message(number), 140),
            None => Anchor::Newest,
        };
        self.widget.redraw();
    }

    /// Scrolls to a message, with some of what came before it.
    fn show_message(&mut self, number: u64) {
        self.show_at(Position { message: number, top_px: self.widget.h() / 3 });
    }

    pub(super) fn show_at(&mut self, position: Position) {
        self.state.borrow_mut().anchor = Anchor::Number(position.message, position.top_px);
        self.widget.redraw();
    }

    /// Scrolls to a message unless it is in view.
    fn reveal(&mut self, number: u64) {
        let is_it = |row: &Row| row.number() == Some(number) && row.top + row.h > 0 && row.top < self.widget.h();
        if !self.state.borrow().rows.iter().any(is_it) {
            self.show_message(number);
        }
    }

    pub(super) fn show_newest(&mut self) {
        self.state.borrow_mut().anchor = Anchor::Newest;
        self.widget.redraw();
    }

    pub(super) fn focus(&mut self) {
        let _ = self.widget.take_focus();
    }

    /// Moves the keyboard to the lowest message in view.
    pub(super) fn focus_message(&mut self, chat: OpenChat<'_>) {
        self.focus();
        self.state.borrow_mut().step(chat, false, self.widget.h());
    }

    /// Scrolls by a number of windows.
    pub(super) fn scroll_pages(&mut self, pages: i32) {
        let h = self.widget.h();
        self.state.borrow_mut().scroll((h - h / 8) * pages);
        self.widget.redraw();
    }

    /// Lays out the rows in view. Returns requests for what is missing, and a report of what was seen.
    pub(super) fn sync(&mut self, ui: &Ui, chat: OpenChat<'_>) -> Vec<Msg> {
        let mut state = self.state.borrow_mut();
        let shown = (chat.id(), chat.chat.thread());
        if state.shown != shown {
            state.shown = shown;
            state.hover = None;
            state.copied = None;
            state.cursor = None;
            state.cache.clear();
            state.rows.clear();
            state.text_selection = None;
            state.pressed = None;
        }
        state
            .text_selection
            .take_if(|selection| [selection.from, selection.to].iter().any(|end| chat.shown(end.row_id).is_none()));
        // The backlog is gone once all of it is shown.
        state.cursor.take_if(|row_id| matches!(row_id, RowId::Backlog(_)) && chat.shown(*row_id).is_none());
        let frames = state.frames.clone();
        frames.measure("layout", || state.lay_out(chat, self.widget.w(), self.widget.h()));
        self.widget.redraw();
        let TimelineState { unsent_previews, rows, .. } = &mut *state;
        unsent_previews.hand_over(chat, rows.iter().map(|row| row.id), &mut ui.images());
        let mut wants = state.wants(chat, self.widget.h());
        // Those of the rows at the bottom come first, because the user starts there.
        let near = state
            .rows
            .iter()
            .rev()
            .filter(|row| row.top + row.h > -GAP && row.top < self.widget.h() + GAP)
            .map(|row| row.id);
        let missing = ui.app().gallery().missing_previews(near, |id| ui.images().preview(id).is_some());
        wants.extend(missing.into_iter().map(Msg::Files));
        wants
    }

    /// The place in the window of a message's bubble, or the bottom edge of the timeline if the message is not near.
    pub(super) fn place_of(&self, number: u64) -> Rect {
        let window = Rect::of(&self.widget);
        let state = self.state.borrow();
        match state.rows.iter().find(|row| row.number() == Some(number)) {
            Some(row) => row.bubble.moved(window.x, window.y + row.top),
            None => Rect { y: window.y + window.h, h: 0, ..window },
        }
    }

    /// Whether the newest message is visible and stays so.
    pub(super) fn is_at_newest(&self) -> bool {
        matches!(self.state.borrow().anchor, Anchor::Newest)
    }

    /// Whether the first new message is above everything visible.
    pub(super) fn new_is_above(&self, chat: OpenChat<'_>) -> bool {
        let state = self.state.borrow();
        let Some(new) = chat.chat.new_from else { return false };
        let first = state.rows.iter().find(|row| row.top >= 0).and_then(|row| row.number());
        first.is_some_and(|first| new < first)
    }
}

/// Whether a thread is shown, and this row is not one of it.
fn is_outside_thread(chat: OpenChat<'_>, row_id: RowId) -> bool {
    chat.chat.thread().is_some()
        && match row_id {
            RowId::Message(number) => chat.chat.at(chat.cx.model, number) != Some(row_id),
            RowId::Gap { .. } | RowId::Backlog(_) => true,
            RowId::Outgoing(_) => false,
        }
}

impl TimelineState {
    fn lay_out(&mut self, chat: OpenChat<'_>, w: i32, h: i32) {
        if w <= 0 || h <= 0 {
            return;
        }
        self.cache.for_width(w);
        self.awaits_gaps = !chat.chat.history_unavailable;
        if let Anchor::Number(number, top) = self.anchor {
            if chat.chat.needed_for(chat.cx.model, number).is_some()
                && let Some(gap) = chat.chat.at(chat.cx.model, number)
            {
                // The message is far from everything in memory. A gap is shown until it has come.
                self.rows = vec![self.cache.row(chat, gap, None, h / 2 - GAP)];
                self.fits = false;
                return;
            }
            self.anchor = chat.chat.at(chat.cx.model, number).map_or(Anchor::Newest, |row_id| Anchor::At(row_id, top));
        }
        // The row may not exist any more, because a gap was filled, a message was stored or deleted, or a thread hides it.
        if let Anchor::At(row_id, top) = self.anchor
            && (chat.shown(row_id).is_none_or(|found| matches!(found, RowContent::Gap))
                || is_outside_thread(chat, row_id))
        {
            let near = match row_id {
                RowId::Message(number) => chat.chat.at(chat.cx.model, number),
                // The view stays at the lower end of the gap.
                RowId::Gap { before, after } => chat.chat.at(chat.cx.model, before.saturating_sub(1).max(after)),
                RowId::Backlog(_) | RowId::Outgoing(_) => None,
            };
            self.anchor = near.map_or(Anchor::Newest, |row_id| Anchor::At(row_id, top));
        }
        let (start, top) = match self.anchor {
            Anchor::At(row_id, top) => (Some(row_id), top),
            _ => (chat.chat.last(chat.cx.model), 0),
        };
        let Some(start) = start else {
            self.rows.clear();
            self.anchor = Anchor::Newest;
            self.fits = true;
            return;
        };
        let mut rows = self.spread(chat, start, top, h);
        let bottom = h - FOOT;
        let ends = |rows: &[Row]| (rows.first().map_or(0, |row| row.top), rows.last().map_or(0, |row| row.top + row.h));
        // A gap that is about to be filled is not the end. Otherwise reading up to it would skip to the newest message.
        let awaits_gaps = self.anchor != Anchor::Newest && self.awaits_gaps;
        let is_end =
            |id| chat.chat.below(chat.cx.model, id).is_none() && !(awaits_gaps && matches!(id, RowId::Gap { .. }));
        let is_last = |rows: &[Row]| rows.last().is_some_and(|row| is_end(row.id));
        let is_first = |rows: &[Row]| rows.first().is_some_and(|row| chat.chat.above(chat.cx.model, row.id).is_none());
        // The newest message must not be above the bottom of the window.
        let (_, end) = ends(&rows);
        if matches!(self.anchor, Anchor::Newest) || (is_last(&rows) && end < bottom) {
            let shift = bottom - end;
            rows.iter_mut().for_each(|row| row.top += shift);
            let last = rows.last().map_or((start, top), |row| (row.id, row.top));
            rows = self.spread(chat, last.0, last.1, h);
        }
        // The first message must not be below the top of the window, unless all of them fit. Each step lays out more rows
        // at the bottom, which may allow another.
        while let (begin, end) = ends(&rows)
            && is_first(&rows)
            && begin > 0
            && end > bottom
        {
            let shift = begin.min(end - bottom);
            let first = rows.first().map_or((start, top), |row| (row.id, row.top - shift));
            rows = self.spread(chat, first.0, first.1, h);
        }
        let (begin, end) = ends(&rows);
        self.fits = is_first(&rows) && is_last(&rows) && end - begin <= bottom;
        self.anchor = match rows.iter().find(|row| row.top + row.h > 0) {
            _ if is_last(&rows) && end <= bottom => Anchor::Newest,
            Some(row) => Anchor::At(row.id, row.top),
            None => Anchor::Newest,
        };
        chat.chat.position.set(if let Anchor::At(RowId::Message(number), top) = self.anchor {
            Some(Position { message: number, top_px: top })
        } else {
            None
        });
        self.cache.trim(&rows);
        self.rows = rows;
    }

    /// Lays out the rows around `start`, half a window farther than what is visible. So missing messages are fetched
    /// before they come into view, and a jump does not wait for many that nobody looks at.
    fn spread(&mut self, chat: OpenChat<'_>, start: RowId, top: i32, h: i32) -> Vec<Row> {
        let mut above = Vec::new();
        let mut row_id = start;
        let mut y = top;
        while y > -h / 2
            && let Some(next) = chat.chat.above(chat.cx.model, row_id)
        {
            let row = self.cache.row(chat, next, chat.chat.above(chat.cx.model, next), 0);
            y -= row.h;
            above.push(Row { top: y, ..row });
            row_id = next;
            if row.is_gap() {
                break;
            }
        }
        above.reverse();
        let first = self.cache.row(chat, start, chat.chat.above(chat.cx.model, start), top);
        let mut row_id = start;
        let mut y = top + first.h;
        let mut gap = first.is_gap() && top > 0;
        let mut rows = above;
        rows.push(first);
        while y < h + h / 2
            && !gap
            && let Some(next) = chat.chat.below(chat.cx.model, row_id)
        {
            let row = self.cache.row(chat, next, Some(row_id), y);
            y += row.h;
            gap = row.is_gap();
            rows.push(row);
            row_id = next;
        }
        rows
    }

    /// Returns requests for messages that are missing in or near the viewport, and a report of what was seen.
    fn wants(&self, chat: OpenChat<'_>, h: i32) -> Vec<Msg> {
        let mut wants = Vec::new();
        if let Anchor::Number(number, _) = self.anchor {
            let before = chat.chat.needed_for(chat.cx.model, number).filter(|_| chat.chat.can_fetch());
            return before.map(|before| chat.addressed(Input::Need { before }).into()).into_iter().collect();
        }
        let gap = self.rows.iter().find_map(|row| match row.id {
            RowId::Gap { after, before } => Some((after, before)),
            _ => None,
        });
        if let Some((after, before)) = gap
            && chat.chat.can_fetch()
        {
            // The fetched messages are next to those that the user looks at.
            let is_below = matches!(self.anchor, Anchor::At(RowId::Message(number), _) if number <= after);
            let before = if is_below { before.min(chat.chat.page_end(chat.cx.model, after + 1)) } else { before };
            wants.push(chat.addressed(Input::Need { before }).into());
        }
        let numbers = || self.rows.iter().filter_map(Row::number);
        if let (Some(first), Some(last)) = (numbers().min(), numbers().max()) {
            wants.push(Msg::Viewing { pane: chat.pane, first, last });
        }
        // A message is seen when its end is visible, or when it fills the window from the top on.
        let seen = self.rows.iter().filter(|row| row.top + row.h <= h || row.top <= 0 && row.top + row.h > 0);
        if let Some(upto) = seen.filter_map(Row::number).max()
            && chat.cx.device.has_focus
            && let Some(found) = chat.cx.model.conversations.get(&chat.id())
            && chat.chat.readable(found, chat.cx.model.me()).min(upto) > found.read(chat.cx.model.me())
        {
            wants.push(chat.addressed(Input::Seen(upto)).into());
        }
        wants
    }

    fn scroll(&mut self, by: i32) {
        let row = self.rows.iter().find(|row| row.top + row.h > 0).or(self.rows.last());
        let Some(row) = row else { return };
        let by = match self.rows.last().filter(|last| last.is_gap() && self.awaits_gaps && by > 0) {
            Some(_) if self.rows.len() == 1 => return,
            Some(gap) => by.min((gap.top - GAP).max(0)),
            None => by,
        };
        self.anchor = Anchor::At(row.id, row.top - by);
    }

    /// Row at a position of the window, and whether the position is on its bubble.
    fn at(&self, x: i32, y: i32) -> Option<(&Row, bool)> {
        let row = self.rows.iter().find(|row| (row.top..row.top + row.h).contains(&y))?;
        let bubble = Rect::new(row.bubble.x, row.top + row.bubble.y, row.bubble.w, row.bubble.h);
        Some((row, bubble.contains(x, y)))
    }

    /// Row under the mouse.
    fn hovered(&self) -> Option<RowId> {
        self.hover.and_then(|(x, y)| Some(self.at(x, y)?.0.id))
    }

    /// Moves focus to the row above or below, and scrolls it into view.
    fn step(&mut self, chat: OpenChat<'_>, down: bool, h: i32) {
        let in_sight = |row: &&Row| row.top + row.h > 0 && row.top < h && !row.is_gap();
        let next = match self.cursor {
            Some(row_id) if down => chat.chat.below(chat.cx.model, row_id),
            Some(row_id) => chat.chat.above(chat.cx.model, row_id),
            None => self.rows.iter().rev().find(in_sight).map(|row| row.id),
        };
        let Some(next) = next.filter(|next| !(self.awaits_gaps && matches!(next, RowId::Gap { .. }))) else { return };
        self.cursor = Some(next);
        let row = self.rows.iter().find(|row| row.id == next).map(|row| (row.top, row.h));
        match row {
            Some((top, _)) if top < 0 => self.anchor = Anchor::At(next, 8),
            Some((top, height)) if top + height > h => self.anchor = Anchor::At(next, (h - height - 8).min(8)),
            Some(_) => {}
            None => self.anchor = Anchor::At(next, h / 2),
        }
    }
}
