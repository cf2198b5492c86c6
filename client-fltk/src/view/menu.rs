//! The pop-up menu. It is an ordinary widget that covers the window, so that the event loop keeps running while it is
//! open and screen readers can read it.

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::{Action, HasPopup, Node, NodeId, Role};
use client_core::app::{App, Msg, Page};
use client_core::icon::Icon;
use fltk::enums::{Cursor, Event, Key};
use fltk::prelude::*;
use fltk::widget::Widget;
use fltk::{app, draw};

use super::accessibility::{node_at, node_of};
use super::keys::{self, InList};
use super::pop_up::{Effect, Entry, FIRST_PAGE, Kind, PopUp, SECOND_PAGE};
use super::ui::{Accessible, NodeIds, Ui};
use super::wheel;
use crate::look::paint::{self, Face, PLAIN, Rect, SMALL};
use crate::look::{Palette, sizes};
use crate::platform;
use crate::strings;

/// Height of a line, in pixels.
const LINE: i32 = 32;
/// Side length of a reaction's cell, in pixels.
const CELL: i32 = 40;
/// Space around a group of lines, in pixels.
const EDGE: i32 = 5;
/// Width of the column of icons, in pixels.
const ICONS: i32 = 40;
/// Space at the right end of a line, in pixels.
const END: i32 = 12;
/// Width that a shortcut takes with its distance to the label, in pixels.
const SHORTCUT: i32 = 68;
/// Smallest and largest width of the lines, in pixels.
const WIDTH_MIN: i32 = 180;
const WIDTH_MAX: i32 = 420;

/// Font of the reactions.
const REACTION: Face = Face { bold: false, size: 20 };

/// Bits for the index of an entry in the number of its node. The bits above them tell the pages apart.
const INDEX_BITS: u32 = 16;

#[derive(Clone)]
pub(super) struct Menu {
    pub(super) widget: Widget,
    ui: Ui,
    state: Rc<RefCell<State>>,
}

#[derive(Default)]
struct State {
    /// Index of the page that is shown.
    page: usize,
    frame: Rect,
    /// The rectangle of each entry of that page.
    places: Vec<Rect>,
    cursor: Option<usize>,
    /// The widget that had the focus before the menu opened, and that gets it back afterwards.
    opener: Option<Widget>,
    /// The page, conversation and window size for which the menu was opened. The menu closes if any of them changes.
    context: Option<(Page, Option<u64>, Rect)>,
}

/// What an event does beyond moving the cursor.
enum Outcome {
    Dismiss,
    Activate(usize),
    Turn(usize),
}

/// Width of the lines. It is the same on both pages, so that the menu stays under the mouse.
fn width_of_lines(menu: &PopUp) -> i32 {
    let entries = || menu.pages.iter().flatten();
    let cells = entries().filter(|entry| entry.kind == Kind::Cell).count() as i32 * CELL;
    let of_line = |entry: &Entry| {
        ICONS + PLAIN.width(&entry.label).ceil() as i32 + entry.shortcut.map_or(END, |_| SHORTCUT) + END
    };
    entries().filter(|entry| entry.kind != Kind::Cell).map(of_line).fold(cells, i32::max).clamp(WIDTH_MIN, WIDTH_MAX)
}

impl State {
    /// Shows a page with its top left corner at a point, or as near to it as the window allows.
    fn lay_out(&mut self, menu: &PopUp, page: usize, (x, y): (i32, i32), window: Rect) {
        let entries = &menu.pages[page];
        let width = width_of_lines(menu).min(window.w - 4 * EDGE);
        let cell_count = entries.iter().filter(|entry| entry.kind == Kind::Cell).count() as i32;
        let mut places = Vec::new();
        let mut bottom = -EDGE;
        for (index, entry) in (0..).zip(entries) {
            let place = match entry.kind {
                Kind::Cell => Rect::new(EDGE + index * (width / cell_count), EDGE, width / cell_count, CELL),
                Kind::FirstLine => Rect::new(EDGE, bottom + 2 * EDGE, width, LINE),
                Kind::Line => Rect::new(EDGE, bottom, width, LINE),
            };
            bottom = place.y + place.h;
            places.push(place);
        }

        let w = width + 2 * EDGE;
        let h = (bottom + EDGE).min(window.h - 2 * EDGE);
        let top = y.min(window.y + window.h - h - EDGE).max(window.y + EDGE);
        self.frame = Rect::new(x.min(window.w - w - EDGE), top, w, h);
        self.places = places.iter().map(|place| place.moved(self.frame.x, self.frame.y)).collect();
        self.page = page;
        self.cursor = None;
    }

    /// Scrolls the entries by `by` pixels, if the menu is taller than the window.
    fn scroll(&mut self, by: i32) {
        let inner = self.frame.inset(EDGE);
        let first = self.places[0];
        let last = self.places[self.places.len() - 1];
        let by = by.min(last.y + last.h - inner.y - inner.h).max(first.y - inner.y);
        self.places.iter_mut().for_each(|place| place.y -= by);
    }

    /// Moves the cursor to the next or previous entry, wrapping around at the ends. With `is_vertical`, the whole row of
    /// reactions counts as one entry.
    fn step(&mut self, is_forward: bool, is_vertical: bool) {
        let count = self.places.len();
        let from = self.cursor.unwrap_or(if is_forward { self.places.len() - 1 } else { 0 });
        let mut next = (1..=count).map(|by| if is_forward { from + by } else { from + count - by } % count);
        let to = next.find(|&at| !is_vertical || self.places[at].x == self.places[0].x);
        self.move_to(to);
    }

    /// Moves the cursor, and scrolls it into view.
    fn move_to(&mut self, cursor: Option<usize>) {
        self.cursor = cursor;
        self.scroll(cursor.map_or(0, |at| self.places[at].y - self.frame.y - self.frame.h / 2));
    }

    fn handle_key(&mut self, entries: &[Entry]) -> Option<Outcome> {
        let current = self.cursor.map(|at| &entries[at]);
        let is_in_reactions = current.unwrap_or(&entries[0]).kind == Kind::Cell;
        match (keys::in_form(), app::event_key()) {
            (Some(InList::Open), _) => return Some(self.cursor.map_or(Outcome::Dismiss, Outcome::Activate)),
            (Some(key @ (InList::Up | InList::Down)), _) => self.step(key == InList::Down, true),
            (Some(key @ (InList::First | InList::Last)), _) => {
                self.cursor = None;
                self.step(key == InList::First, true);
            }
            (None, key @ (Key::Left | Key::Right)) if is_in_reactions => self.step(key == Key::Right, false),
            (None, Key::Right) if entries.iter().any(|entry| entry.turns_to(SECOND_PAGE)) => {
                return Some(Outcome::Turn(SECOND_PAGE));
            }
            (None, Key::Left) if self.page == SECOND_PAGE => return Some(Outcome::Turn(FIRST_PAGE)),
            (None, Key::Escape) => return Some(Outcome::Dismiss),
            (None, _) => {}
        }
        None
    }

    /// Number for the node of an entry.
    fn number(&self, at: usize) -> u64 {
        (self.page as u64) << INDEX_BITS | at as u64
    }
}

impl Menu {
    pub(super) fn new(ui: &Ui) -> Self {
        let mut menu = Self { widget: Widget::new(0, 0, 0, 0, None), ui: ui.clone(), state: Rc::default() };
        let drawn = menu.clone();
        let handled = menu.clone();
        menu.widget.draw(move |_| drawn.draw());
        menu.widget.handle(move |_, event| handled.handle(event));
        menu.widget.hide();
        ui.add_accessible(&menu.widget, menu.clone());
        menu
    }

    /// Shows the menu of [`Ui::pop_up`], or closes it when it is out of date.
    pub(super) fn sync(&mut self, window: Rect) {
        let context = Some((self.ui.app().page(), self.ui.app().conversation(), window));
        if self.widget.visible() {
            if !self.widget.has_focus() || self.state.borrow().context != context {
                self.close();
            }
        } else if let Some(menu) = &*self.ui.menu.borrow() {
            let mut state = State { opener: app::focus().map(|it| it.as_base_widget()), context, ..State::default() };
            state.lay_out(menu, FIRST_PAGE, menu.at, window);
            self.state.replace(state);
            self.widget.resize(window.x, window.y, window.w, window.h);
            self.widget.show();
            _ = self.widget.take_focus();
        }
    }

    /// Closes the menu, and returns what it offered.
    fn close(&self) -> Option<PopUp> {
        if let Some(mut opener) = self.state.take().opener.filter(|_| self.widget.has_focus()) {
            _ = opener.take_focus();
        }
        self.widget.clone().hide();
        self.ui.post(Msg::Tick);
        self.ui.menu.take()
    }

    /// Chooses the entry with this index on the current page.
    fn activate(&self, at: usize) {
        let page = self.state.borrow().page;
        let turns_to =
            |to: &usize| self.ui.menu.borrow().as_ref().is_some_and(|menu| menu.pages[page][at].turns_to(*to));
        if let Some(to) = [FIRST_PAGE, SECOND_PAGE].into_iter().find(turns_to) {
            return self.turn(to);
        }
        let Some(mut menu) = self.close() else { return };
        if let Effect::Choose(choice) = menu.pages[page].swap_remove(at).effect
            && let Some(msg) = choice.run()
        {
            self.ui.post(msg);
        }
    }

    /// Shows the other page, with the cursor on the line that leads back.
    fn turn(&self, page: usize) {
        let Some(menu) = &*self.ui.menu.borrow() else { return };
        let mut state = self.state.borrow_mut();
        let previous_page = state.page;
        let corner = (state.frame.x, state.frame.y);
        state.lay_out(menu, page, corner, Rect::of(&self.widget));
        state.move_to(menu.pages[page].iter().position(|entry| entry.turns_to(previous_page)));
        self.ui.post(Msg::Tick);
    }

    fn handle(&self, event: Event) -> bool {
        let (x, y) = app::event_coords();
        let mut state = self.state.borrow_mut();
        let hovered = state.places.iter().position(|place| place.contains(x, y) && state.frame.contains(x, y));
        let outcome = match event {
            _ if state.places.is_empty() => return false,
            Event::Focus | Event::Unfocus => return true,
            Event::Enter | Event::Move | Event::Drag => {
                draw::set_cursor(Cursor::Default);
                if std::mem::replace(&mut state.cursor, hovered) == hovered {
                    return true;
                }
                None
            }
            Event::MouseWheel => {
                state.scroll(wheel().unwrap_or(0) * LINE);
                None
            }
            Event::Push => (!state.frame.contains(x, y)).then_some(Outcome::Dismiss),
            // The second click of a double click on "More" would hit an item that the user has not seen.
            Event::Released if app::event_clicks() && state.cursor != hovered => None,
            Event::Released => hovered.map(Outcome::Activate),
            Event::KeyDown => {
                let page = state.page;
                self.ui.menu.borrow().as_ref().and_then(|menu| state.handle_key(&menu.pages[page]))
            }
            _ => return false,
        };
        drop(state);
        if let Some(outcome) = outcome {
            match outcome {
                Outcome::Dismiss => drop(self.close()),
                Outcome::Activate(at) => self.activate(at),
                Outcome::Turn(page) => self.turn(page),
            }
            self.ui.flush();
        }
        self.widget.clone().redraw();
        true
    }

    fn draw(&self) {
        let state = self.state.borrow();
        let palette = self.ui.palette();
        let menu = self.ui.menu.borrow();
        let Some(entries) = menu.as_ref().and_then(|menu| menu.pages.get(state.page)) else { return };
        let Rect { x, y, w, h } = state.frame;
        paint::popover(state.frame, palette);
        draw::push_clip(x + 1, y + EDGE, w - 2, h - 2 * EDGE);
        for (at, (entry, &place)) in entries.iter().zip(&state.places).enumerate() {
            if entry.kind == Kind::FirstLine && at > 0 {
                paint::horizontal(x, place.y - EDGE, w, palette.line);
            }
            draw_entry(entry, place, state.cursor == Some(at), palette);
        }
        draw::pop_clip();
    }
}

fn draw_entry(entry: &Entry, place: Rect, has_cursor: bool, palette: &Palette) {
    let (text, dim) = match (has_cursor, entry.is_destructive) {
        (true, _) => (palette.on_fill, palette.on_fill),
        (false, true) => (palette.danger_text, palette.danger_text),
        (false, false) => (palette.text, palette.text_dim),
    };
    if has_cursor {
        let ground = if entry.is_destructive { palette.danger_fill } else { palette.accent_fill };
        paint::rounded(place, sizes::FIELD_RADIUS, ground);
    }
    let Some(icon) = entry.icon else { return paint::centered(&entry.label, place, REACTION, text) };
    if entry.kind == Kind::Cell {
        return paint::icon(icon, place, 20, dim);
    }

    paint::icon(icon, Rect { w: ICONS, ..place }, 18, dim);
    let right = place.x + place.w - END;
    let label = Rect { x: place.x + ICONS, w: place.w - ICONS - entry.shortcut.map_or(END, |_| SHORTCUT), ..place };
    paint::label(&entry.label, label, PLAIN, text);
    if let Some(letter) = entry.shortcut {
        let keys = format!("{}+{}", platform::COMMAND_KEY, letter.to_ascii_uppercase());
        paint::line(&keys, Rect { x: right - SMALL.width(&keys) as i32, ..place }, SMALL, dim);
    }
    if entry.turns_to(SECOND_PAGE) {
        paint::icon(Icon::Forward, Rect { x: right - END, w: 16, ..place }, 16, dim);
    }
}

impl Accessible for Menu {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let state = self.state.borrow();
        let Some(menu) = &*self.ui.menu.borrow() else { return };
        let own = nodes.len();
        nodes.push((ids.whole(), node_of(&self.widget, Role::Menu, strings::MENU.tr())));
        for (at, (entry, place)) in menu.pages[state.page].iter().zip(&state.places).enumerate() {
            let mut node = node_at(Role::MenuItem, &entry.label, (place.x, place.y, place.w, place.h));
            node.add_action(Action::Click);
            if entry.turns_to(SECOND_PAGE) {
                node.set_has_popup(HasPopup::Menu);
            }
            nodes[own].1.push_child(ids.line(state.number(at)));
            nodes.push((ids.line(state.number(at)), node));
        }
    }

    fn cursor(&self, _: &App) -> Option<u64> {
        let state = self.state.borrow();
        state.cursor.map(|at| state.number(at))
    }

    fn act(&self, _: &Ui, line: Option<u64>, action: Action, _: Option<&str>) {
        let state = self.state.borrow();
        let found = (0..state.places.len()).find(|&at| Some(state.number(at)) == line);
        drop(state);
        if let (Action::Click, Some(at)) = (action, found) {
            self.activate(at);
        }
    }
}
