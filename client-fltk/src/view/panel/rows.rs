//! The scrolling part of the panel, with its mouse, keyboard and screen reader input. Only visible rows are drawn.

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::{Action, Live, Node, NodeId, Role};
use client_core::app::panel::{Row, RowKind};
use client_core::app::{App, Msg, strings};
use fltk::app;
use fltk::draw;
use fltk::enums::{Cursor, Event};
use fltk::prelude::*;
use fltk::widget::Widget;

use super::paint;
use super::places::places;
use crate::look::paint::{Rect, fill, rounded};
use crate::view::accessibility::{node_at, node_of};
use crate::view::keys::{self, InList};
use crate::view::ui::{Accessible, NodeIds, Ui};
use crate::view::{repaint, wheel};

/// Pixels that one turn of the wheel scrolls.
const WHEEL: i32 = 52;

/// Distance from the right edge within which the mouse reaches the scroll bar.
const BAR_REACH: i32 = 12;

/// Bits for the index of a row in the number of its node. The bits above them tell the screens apart.
const INDEX_BITS: u32 = 20;

/// Widget, with its state.
#[derive(Clone)]
pub(super) struct Rows {
    widget: Widget,
    state: Rc<RefCell<State>>,
}

#[derive(Default)]
struct State {
    /// Id of the form.
    id: u64,
    rows: Vec<Row>,
    /// Place of each row, from the top left corner of the first.
    places: Vec<Rect>,
    /// True if the last row stays at the bottom of the widget while the others scroll.
    has_pinned_row: bool,
    offset: i32,
    /// Row that has focus while the widget has it.
    cursor: Option<usize>,
    hover: Option<usize>,
    is_dragging: bool,
}

impl Rows {
    pub(super) fn new(ui: &Ui) -> Self {
        let rows = Self { widget: Widget::new(0, 0, 0, 0, None), state: Rc::default() };
        let mut widget = rows.widget.clone();
        {
            let ui = ui.clone();
            let state = Rc::clone(&rows.state);
            widget.draw(move |widget| state.borrow().draw(widget, &ui));
        }
        {
            let ui = ui.clone();
            let state = Rc::clone(&rows.state);
            widget.handle(move |widget, event| {
                // This sends another event, so the state must not be borrowed yet.
                if event == Event::Push {
                    let _ = widget.take_focus();
                }
                let is_handled = state.borrow_mut().handle(widget, event, &ui);
                ui.flush_after(event, is_handled)
            });
        }
        ui.add_accessible(&widget, rows.clone());
        rows
    }

    /// Shows the rows of the form with this id.
    pub(super) fn sync(&mut self, id: u64, rows: Vec<Row>, has_pinned_row: bool, rect: Rect) {
        self.widget.resize(rect.x, rect.y, rect.w, rect.h);
        let mut state = self.state.borrow_mut();
        if state.id != id {
            *state = State { id, ..State::default() };
        }
        // The cursor follows its row, so that Enter does not act on somebody who has moved into its place.
        let old = state.cursor.and_then(|at| state.rows.get(at));
        let is_same = |at: &usize| {
            old.zip(rows.get(*at)).is_some_and(|(old, new)| (&old.label, &old.detail) == (&new.label, &new.detail))
        };
        let same = state.cursor.into_iter().chain(0..rows.len()).find(is_same);
        state.places = places(&rows, rect.w);
        state.rows = rows;
        state.has_pinned_row = has_pinned_row;
        let in_place =
            state.cursor.filter(|&at| state.rows.get(at).is_some_and(|row| row.kind != RowKind::Choice(false)));
        let cursor = same.or(in_place).filter(|&at| self.widget.has_focus() && state.can_choose(at));
        state.cursor = cursor.or_else(|| state.first_cursor());
        state.scroll(0, rect.h);
    }

    pub(super) fn focus(&mut self) {
        let _ = self.widget.take_focus();
    }
}

impl State {
    fn total(&self) -> i32 {
        self.places.last().map_or(0, |last| last.y + last.h + paint::MARGIN)
    }

    fn scroll(&mut self, by: i32, h: i32) {
        self.offset = (self.offset + by).clamp(0, (self.total() - h).max(0));
    }

    /// Whether a row takes the cursor.
    fn can_choose(&self, at: usize) -> bool {
        self.rows
            .get(at)
            .is_some_and(|row| row.press.is_some() || matches!(row.kind, RowKind::Item { .. } | RowKind::Card { .. }))
    }

    /// Next row that can be chosen, below or above `from`, or from the end for `None`.
    fn step(&self, from: Option<usize>, down: bool) -> Option<usize> {
        match down {
            true => (from.map_or(0, |at| at + 1)..self.rows.len()).find(|&at| self.can_choose(at)),
            false => (0..from.unwrap_or(self.rows.len())).rfind(|&at| self.can_choose(at)),
        }
    }

    /// Row on which the cursor begins. Among options that is the current one, so that holding Enter changes no setting.
    fn first_cursor(&self) -> Option<usize> {
        let last_chip = self.rows.iter().rposition(|row| matches!(row.kind, RowKind::Chip(_)));
        let current = self.rows.iter().position(|row| row.kind == RowKind::Choice(true));
        current.or_else(|| self.step(last_chip, true))
    }

    fn pinned(&self) -> Option<usize> {
        self.rows.len().checked_sub(1).filter(|_| self.has_pinned_row)
    }

    /// Place of a row, from the top left corner of a widget of this height.
    fn place(&self, at: usize, h: i32) -> Rect {
        let place = self.places[at].moved(0, -self.offset);
        if self.pinned() == Some(at) { Rect { y: place.y.min(h - place.h), ..place } } else { place }
    }

    /// Moves the cursor to a row, and scrolls it into view. The first row brings the texts above it along.
    fn move_to(&mut self, at: usize, h: i32) {
        self.cursor = Some(at);
        let top = if self.step(Some(at), false).is_none() { 0 } else { self.places[at].y };
        let covered = self.pinned().filter(|&pinned| pinned != at).map_or(0, |pinned| self.places[pinned].h);
        self.offset = self.offset.min(top).max(self.places[at].y + self.places[at].h + covered - h);
    }

    /// Posts the input of a row as the user has seen it. The next sync brings a new one.
    fn choose(&mut self, at: usize, ui: &Ui) {
        if let Some(input) = self.rows.get_mut(at).and_then(|row| row.press.take()) {
            ui.post(input);
        }
    }

    /// Row at a distance from the top of the widget, if it can be chosen.
    fn at(&self, x: i32, y: i32, h: i32) -> Option<usize> {
        (0..self.rows.len()).rfind(|&at| self.place(at, h).contains(x, y)).filter(|&at| self.can_choose(at))
    }

    /// Rows that are visible or have the cursor, with their places in the window.
    fn shown(&self, window: Rect) -> impl Iterator<Item = (usize, &Row, Rect)> {
        let placed = self
            .rows
            .iter()
            .enumerate()
            .map(move |(at, row)| (at, row, self.place(at, window.h).moved(window.x, window.y)));
        placed.filter(move |&(at, _, rect)| {
            self.cursor == Some(at) || (rect.y + rect.h > window.y && rect.y < window.y + window.h)
        })
    }

    fn handle(&mut self, widget: &mut Widget, event: Event, ui: &Ui) -> bool {
        let x = app::event_x() - widget.x();
        let y = app::event_y() - widget.y();
        let h = widget.h();
        if event == Event::Push {
            self.is_dragging = self.total() > h && app::event_x() >= widget.x() + widget.w() - BAR_REACH;
        }
        match event {
            Event::MouseWheel if app::event_inside_widget(widget) => {
                let Some(turns) = wheel() else { return false };
                self.scroll(turns * WHEEL, h);
            }
            Event::Push | Event::Drag if self.is_dragging => {
                let middle = i64::from(y) * i64::from(self.total()) / i64::from(h.max(1));
                self.scroll(middle as i32 - h / 2 - self.offset, h);
            }
            Event::Push => {
                // The second click of a double click would hit a row of the next screen.
                let is_repeated = app::event_clicks() && self.hover.is_none();
                if let Some(at) = self.at(x, y, h).filter(|_| !is_repeated) {
                    self.cursor = Some(at);
                    self.hover = Some(at);
                    self.choose(at, ui);
                }
            }
            Event::Enter | Event::Move | Event::Leave => {
                let hover = self.at(x, y, h).filter(|&at| event != Event::Leave && self.rows[at].press.is_some());
                draw::set_cursor(if hover.is_some() { Cursor::Hand } else { Cursor::Default });
                if std::mem::replace(&mut self.hover, hover) == hover {
                    return true;
                }
            }
            Event::Focus => {}
            Event::Unfocus => self.cursor = self.first_cursor(),
            Event::KeyDown => {
                let to = match keys::in_form() {
                    None => None,
                    Some(InList::Open) => self.cursor.inspect(|&at| self.choose(at, ui)),
                    Some(InList::Up) => self.step(self.cursor, false),
                    Some(InList::Down) => self.step(self.cursor, true),
                    Some(InList::First) => self.step(None, true),
                    Some(InList::Last) => self.step(None, false),
                };
                // Beyond either end, FLTK moves focus to the next widget.
                let Some(at) = to else { return false };
                self.move_to(at, h);
            }
            _ => return false,
        }
        repaint(widget);
        true
    }

    fn draw(&self, widget: &Widget, ui: &Ui) {
        let palette = ui.palette();
        let window = Rect::of(widget);
        draw::push_clip(window.x, window.y, window.w, window.h);
        fill(window, palette.surface);
        let shows_cursor = widget.has_focus() && keys::was_used_last();
        for (at, row, rect) in self.shown(window) {
            if self.pinned() == Some(at) {
                fill(rect, palette.surface);
            }
            if paint::is_in_card(row) {
                let joins =
                    [at.wrapping_sub(1), at + 1].map(|other| self.rows.get(other).is_some_and(paint::is_in_card));
                paint::card(rect, joins, self.hover == Some(at), palette);
            }
            paint::row(row, rect, self.hover == Some(at), shows_cursor && self.cursor == Some(at), ui);
        }
        let hidden = self.total() - window.h;
        if hidden > 0 {
            let thumb = (window.h * window.h / self.total()).max(32);
            let top = (f64::from(window.h - thumb) * f64::from(self.offset) / f64::from(hidden)) as i32;
            rounded(Rect::new(window.x + window.w - 7, window.y + top + 2, 5, thumb - 4), 2, palette.line);
        }
        draw::pop_clip();
    }

    /// Number for the node of a row.
    fn number(&self, at: usize) -> u64 {
        self.id << INDEX_BITS | at as u64
    }
}

impl Accessible for Rows {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let state = self.state.borrow();
        let own = nodes.len();
        nodes.push((ids.whole(), node_of(&self.widget, Role::Group, "")));
        for (at, row, rect) in state.shown(Rect::of(&self.widget)) {
            let item = if row.press.is_some() { Role::Button } else { Role::ListItem };
            let (role, label) = match &row.kind {
                RowKind::Heading => (Role::Heading, row.label.clone()),
                RowKind::Text { .. } | RowKind::Warning => (Role::Paragraph, row.label.clone()),
                RowKind::Quote(text) => (Role::Paragraph, format!("{}: {}", row.label, &**text)),
                RowKind::File(_) | RowKind::Thumbnail(_) => (Role::Button, row.label.clone()),
                RowKind::Chip(_) => (Role::CheckBox, row.label.clone()),
                RowKind::Card { state, .. } => (item, format!("{}, {state}", row.label)),
                RowKind::Hit { text, .. } => (Role::Button, format!("{}: {}", row.label, &**text)),
                RowKind::Qr(_) => (Role::Image, row.label.clone()),
                RowKind::Portrait(_) => (Role::Paragraph, [&*row.label, &row.detail].join("\n")),
                RowKind::Choice(_) => (Role::RadioButton, row.label.clone()),
                RowKind::Item { tag, .. } if tag.is_empty() => (item, row.label.clone()),
                RowKind::Item { tag, .. } => (item, format!("{}, {tag}", row.label)),
                RowKind::Step { is_done: true, .. } => (item, format!("{}, {}", row.label, strings::STEP_DONE.tr())),
                RowKind::Step { is_done: false, .. } => (item, row.label.clone()),
                RowKind::Switch(_) => (Role::Switch, row.label.clone()),
                RowKind::Link { .. } | RowKind::Button { .. } | RowKind::Cancel => (Role::Button, row.label.clone()),
                RowKind::Entry { tag, .. } => {
                    let parts = [&row.label, &row.detail.replace(" · ", ", "), *tag];
                    (Role::Button, parts.join(", ").trim_end_matches(", ").to_owned())
                }
            };
            let mut node = node_at(role, &label, (rect.x, rect.y, rect.w, rect.h));
            if let RowKind::Switch(on) | RowKind::Choice(on) | RowKind::Chip(on) = row.kind {
                node.set_toggled(on.into());
            }
            if matches!(
                row.kind,
                RowKind::Switch(_)
                    | RowKind::Choice(_)
                    | RowKind::Item { .. }
                    | RowKind::Step { .. }
                    | RowKind::Card { .. }
            ) {
                node.set_description(client_core::sanitize::plain(&row.detail).as_ref());
            }
            // Focus is on a button, so a question above it would otherwise go unheard.
            if matches!(row.kind, RowKind::Text { is_dim: false } | RowKind::Warning) {
                node.set_live(Live::Polite);
            }
            if row.press.is_some() {
                node.add_action(Action::Click);
            }
            if state.can_choose(at) {
                node.add_action(Action::Focus);
            }
            let id = ids.line(state.number(at));
            nodes[own].1.push_child(id);
            nodes.push((id, node));
        }
    }

    fn cursor(&self, _: &App) -> Option<u64> {
        let state = self.state.borrow();
        state.cursor.map(|at| state.number(at))
    }

    fn act(&self, ui: &Ui, line: Option<u64>, action: Action, _: Option<&str>) {
        if action == Action::Focus {
            self.clone().focus();
        }
        let mut state = self.state.borrow_mut();
        let Some(at) = (0..state.rows.len()).find(|&at| Some(state.number(at)) == line) else { return };
        match action {
            Action::Click => state.choose(at, ui),
            Action::Focus => state.move_to(at, self.widget.h()),
            _ => {}
        }
        ui.post(Msg::Tick);
    }
}
