//! The scrolling grid of the emoji picker. Only the cells in view are drawn and described to screen readers.

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;

use accesskit::{Action, Node, NodeId, Role};
use client_core::app::emoji_picker::{Cell, EmojiPicker, Input, Section};
use client_core::app::{App, EmojiTarget, Msg, strings};
use fltk::enums::{Cursor, Event, Key};
use fltk::prelude::*;
use fltk::widget::Widget;
use fltk::{app, draw};

use crate::look::paint::{self, Face, PLAIN, Rect, SMALL_BOLD};
use crate::look::sizes;
use crate::view::accessibility::{node_at, node_of};
use crate::view::field::Field;
use crate::view::ui::{Accessible, NodeIds};
use crate::view::{Ui, keys, repaint, wheel};

/// Side of a cell, in pixels.
pub(super) const CELL: i32 = 36;

/// Space left and right of the cells. The scroll bar is in the right one.
pub(super) const MARGIN: i32 = 10;

/// Height of the heading of a section.
const HEADING: i32 = 28;

/// Pixels that one turn of the wheel scrolls.
const WHEEL: i32 = 2 * CELL;

/// Smallest height of the scroll bar's thumb.
const THUMB_MIN: i32 = 28;

const EMOJI: Face = Face { bold: false, size: 21 };

/// Bits for the index of a cell in the number of its node. The bits above them count the contents of the grid.
const INDEX_BITS: u32 = 16;

#[derive(Clone)]
pub(super) struct Grid {
    pub(super) widget: Widget,
    ui: Ui,
    /// The field above the grid, to which the Up key returns.
    search: Field,
    /// The field in which the user goes on typing after a click on a cell.
    composer: Field,
    state: Rc<RefCell<State>>,
}

/// All places are relative to the top left corner of the unscrolled grid.
#[derive(Default)]
struct State {
    /// Number of times that the content was replaced.
    generation: u64,
    /// The title of each section, with its top edge.
    headings: Vec<(&'static str, i32)>,
    /// All cells, in reading order.
    cells: Vec<(Cell, Rect)>,
    offset: i32,
    /// Index of the cell that has focus while the grid has it.
    cursor: usize,
    hover: Option<usize>,
    is_dragging: bool,
}

impl State {
    fn fill(&mut self, sections: Vec<Section>, width: i32) {
        let columns = ((width - 2 * MARGIN) / CELL).max(1);
        self.generation += 1;
        self.headings = Vec::new();
        self.cells = Vec::new();
        self.hover = None;
        for section in sections {
            let top = self.bottom();
            self.headings.push((section.title, top));
            for (index, cell) in (0..).zip(section.cells) {
                let place =
                    Rect::new(MARGIN + index % columns * CELL, top + HEADING + index / columns * CELL, CELL, CELL);
                self.cells.push((cell, place));
            }
        }
        self.cursor = self.cursor.min(self.cells.len().saturating_sub(1));
    }

    /// Bottom edge of the last cell.
    fn bottom(&self) -> i32 {
        self.cells.last().map_or(0, |(_, place)| place.y + place.h)
    }

    /// The largest offset for a grid of height `h`.
    fn offset_max(&self, h: i32) -> i32 {
        (self.bottom() + sizes::GAP - h).max(0)
    }

    fn scroll_to(&mut self, offset: i32, h: i32) {
        self.offset = offset.clamp(0, self.offset_max(h));
        self.hover = None;
    }

    /// Indexes of the cells that are at least partly in view.
    fn visible(&self, h: i32) -> Range<usize> {
        let first = self.cells.partition_point(|(_, place)| place.y + place.h <= self.offset);
        first..self.cells.partition_point(|(_, place)| place.y < self.offset + h).max(first)
    }

    /// Index of the cell at a point, which is relative to the widget.
    fn at(&self, x: i32, y: i32, h: i32) -> Option<usize> {
        self.visible(h).find(|&index| self.cells[index].1.contains(x, y + self.offset))
    }

    /// The cell in the line below or above `from` that is in its column, or else the last one of that line.
    fn neighbour(&self, from: usize, is_below: bool) -> Option<usize> {
        let Rect { x, y, .. } = self.cells.get(from)?.1;
        let other_line = |(_, place): &(Cell, Rect)| Some(place.y).filter(|&top| top != y);
        let top = match is_below {
            true => self.cells[from..].iter().find_map(other_line)?,
            false => self.cells[..from].iter().rev().find_map(other_line)?,
        };
        Some(self.cells.partition_point(|(_, place)| (place.y, place.x) <= (top, x)) - 1)
    }

    /// Moves the cursor to a cell, and scrolls it into view together with a heading above it.
    fn move_to(&mut self, index: usize, h: i32) {
        let Some(&(_, place)) = self.cells.get(index) else { return };
        self.cursor = index;
        self.scroll_to(self.offset.min(place.y - HEADING).max(place.y + place.h + sizes::GAP - h), h);
    }

    /// Number for the node of a cell.
    fn number(&self, index: usize) -> u64 {
        self.generation << INDEX_BITS | index as u64
    }
}

impl Grid {
    pub(super) fn new(ui: &Ui, search: &Field, composer: &Field) -> Self {
        let mut grid = Self {
            widget: Widget::new(0, 0, 0, 0, None),
            ui: ui.clone(),
            search: search.clone(),
            composer: composer.clone(),
            state: Rc::default(),
        };
        let drawn = grid.clone();
        let handled = grid.clone();
        grid.widget.draw(move |_| drawn.draw());
        grid.widget.handle(move |_, event| handled.ui.flush_after(event, handled.handle(event)));
        ui.add_accessible(&grid.widget, grid.clone());
        grid
    }

    /// Replaces the content, and keeps the scroll position.
    pub(super) fn fill(&self, sections: Vec<Section>) {
        self.state.borrow_mut().fill(sections, self.widget.w());
    }

    /// Scrolls to the section with this index, and moves the cursor to its first cell.
    pub(super) fn show_section(&self, index: usize) {
        let mut state = self.state.borrow_mut();
        let Some(&(_, top)) = state.headings.get(index) else { return };
        state.scroll_to(top, self.widget.h());
        state.cursor = state.cells.partition_point(|(_, place)| place.y < top);
    }

    /// Index of the section at the top of the view.
    pub(super) fn section_in_view(&self) -> usize {
        let state = self.state.borrow();
        state.headings.partition_point(|&(_, top)| top <= state.offset + HEADING).saturating_sub(1)
    }

    /// Name of the emoji that is under the mouse, or else has focus.
    pub(super) fn current_name(&self) -> Option<String> {
        let state = self.state.borrow();
        let index = state.hover.or(self.widget.has_focus().then_some(state.cursor))?;
        state.cells.get(index).map(|(cell, _)| cell.name.clone())
    }

    pub(super) fn focus(&self) {
        _ = self.widget.clone().take_focus();
    }

    fn choose(&self, index: usize) {
        if let Some((cell, _)) = self.state.borrow().cells.get(index) {
            self.ui.post(Input::Choose(cell.emoji.clone()));
        }
    }

    fn handle(&self, event: Event) -> bool {
        let Rect { x, y, w, h } = Rect::of(&self.widget);
        let x = app::event_x() - x;
        let y = app::event_y() - y;
        let mut state = self.state.borrow_mut();
        if event == Event::Push {
            state.is_dragging = x >= w - MARGIN;
        }
        match event {
            Event::Focus if state.cells.is_empty() => return false,
            Event::Focus => {
                let visible = state.visible(h);
                let cursor = if visible.contains(&state.cursor) { state.cursor } else { visible.start };
                state.move_to(cursor, h);
            }
            Event::Unfocus => {}
            Event::Enter | Event::Move | Event::Leave => {
                let hover = state.at(x, y, h).filter(|_| event != Event::Leave);
                draw::set_cursor(if hover.is_some() { Cursor::Hand } else { Cursor::Default });
                // The name of the emoji is drawn outside the grid.
                if std::mem::replace(&mut state.hover, hover) != hover {
                    self.widget.parent().inspect(repaint);
                }
                return true;
            }
            Event::MouseWheel if app::event_inside_widget(&self.widget) => {
                let offset = state.offset + wheel().unwrap_or(0) * WHEEL;
                state.scroll_to(offset, h);
                state.hover = state.at(x, y, h);
            }
            Event::Push | Event::Drag if state.is_dragging => {
                let offset = state.offset_max(h) * (y - THUMB_MIN / 2) / (h - THUMB_MIN).max(1);
                state.scroll_to(offset, h);
            }
            Event::Push => {
                let clicked = state.at(x, y, h);
                drop(state);
                clicked.inspect(|&index| self.click(index));
            }
            Event::KeyDown => {
                drop(state);
                if !self.handle_key() {
                    return false;
                }
            }
            _ => return false,
        }
        self.ui.post(Msg::Tick);
        true
    }

    fn click(&self, index: usize) {
        self.choose(index);
        let target = self.ui.app().emoji_picker().map(EmojiPicker::target);
        if target == Some(EmojiTarget::Composer) {
            self.composer.focus();
        }
    }

    fn handle_key(&self) -> bool {
        let h = self.widget.h();
        let state = self.state.borrow();
        let cursor = state.cursor;
        let page = |is_below| {
            let lines = std::iter::successors(Some(cursor), |&from| state.neighbour(from, is_below));
            lines.take((h / CELL).max(2) as usize).last()
        };
        let to = match app::event_key() {
            // Alt with an arrow works in the whole window.
            _ if app::is_event_alt() => return false,
            _ if keys::is_enter() => {
                self.choose(cursor);
                return true;
            }
            Key::Left => Some(cursor.saturating_sub(1)),
            Key::Right => Some(cursor + 1),
            Key::Up => state.neighbour(cursor, false),
            Key::Down => state.neighbour(cursor, true).or(Some(cursor)),
            Key::PageUp => page(false),
            Key::PageDown => page(true),
            Key::Home => Some(0),
            Key::End => state.cells.len().checked_sub(1),
            _ => return false,
        };
        drop(state);
        match to {
            Some(index) => self.state.borrow_mut().move_to(index, h),
            None => self.search.focus(),
        }
        true
    }

    fn draw(&self) {
        let state = self.state.borrow();
        let palette = self.ui.palette();
        let window = Rect::of(&self.widget);
        if state.cells.is_empty() {
            return paint::paragraph(strings::NO_SUCH_EMOJI.tr(), window, PLAIN, palette.text_dim);
        }

        draw::push_clip(window.x, window.y, window.w, window.h);
        let origin = window.y - state.offset;
        for &(title, top) in &state.headings {
            if (-HEADING..window.h).contains(&(top - state.offset)) {
                let place = Rect::new(window.x + MARGIN + 4, origin + top + 2, window.w - 2 * MARGIN, HEADING - 2);
                paint::line(title, place, SMALL_BOLD, palette.text_dim);
            }
        }
        for index in state.visible(window.h) {
            let (cell, place) = &state.cells[index];
            let place = place.moved(window.x, origin);
            if self.widget.has_focus() && state.cursor == index {
                paint::boxed(place, sizes::FIELD_RADIUS, palette.selected, palette.accent);
            } else if state.hover == Some(index) {
                paint::rounded(place, sizes::FIELD_RADIUS, palette.selected);
            }
            paint::centered(&cell.emoji, place, EMOJI, palette.text);
        }
        let hidden = state.offset_max(window.h);
        if hidden > 0 {
            let thumb = (window.h * window.h / (window.h + hidden)).max(THUMB_MIN);
            let top = window.y + (window.h - thumb) * state.offset / hidden;
            paint::rounded(Rect::new(window.x + window.w - 7, top + 2, 5, thumb - 4), 2, palette.floating_edge);
        }
        draw::pop_clip();
    }
}

impl Accessible for Grid {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let state = self.state.borrow();
        let label = match state.headings.get(self.section_in_view()) {
            Some(&(title, _)) if !state.cells.is_empty() => title,
            Some(_) | None => strings::NO_SUCH_EMOJI.tr(),
        };
        let own = nodes.len();
        nodes.push((ids.whole(), node_of(&self.widget, Role::Group, label)));
        for index in state.visible(self.widget.h()) {
            let (cell, place) = &state.cells[index];
            let Rect { x, y, w, h } = place.moved(self.widget.x(), self.widget.y() - state.offset);
            let mut node = node_at(Role::Button, &cell.name, (x, y, w, h));
            node.add_action(Action::Click);
            node.add_action(Action::Focus);
            nodes[own].1.push_child(ids.line(state.number(index)));
            nodes.push((ids.line(state.number(index)), node));
        }
    }

    fn cursor(&self, _: &App) -> Option<u64> {
        let state = self.state.borrow();
        Some(state.number(state.cursor))
    }

    fn act(&self, ui: &Ui, line: Option<u64>, action: Action, _: Option<&str>) {
        let state = self.state.borrow();
        let Some(index) = (0..state.cells.len()).find(|&index| Some(state.number(index)) == line) else { return };
        drop(state);
        match action {
            Action::Click => self.choose(index),
            Action::Focus => {
                self.focus();
                self.state.borrow_mut().move_to(index, self.widget.h());
            }
            _ => {}
        }
        ui.post(Msg::Tick);
    }
}

#[cfg(test)]
mod tests {
    use client_core::icon::Icon;

    use super::*;

    #[test]
    fn arrows_keep_the_column_across_sections() {
        let cell = Cell { emoji: String::new(), name: String::new() };
        let section = |count| Section { title: "", icon: Icon::Smile, cells: vec![cell.clone(); count] };
        let mut state = State::default();
        // The lines have the cells 0 to 2, 3, and 4 to 6.
        state.fill(vec![section(4), section(3)], 3 * CELL + 2 * MARGIN);

        assert_eq!([0, 2, 3, 6].map(|from| state.neighbour(from, true)), [Some(3), Some(3), Some(4), None]);
        assert_eq!([1, 3, 6].map(|from| state.neighbour(from, false)), [None, Some(0), Some(3)]);
    }
}
