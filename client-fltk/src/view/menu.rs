//! The pop-up menu. It is an ordinary widget that covers the window, so that the event loop keeps running while it is
//! open and screen readers can read it.

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::{Action, Node, NodeId, Role};
use client_core::app::{App, Msg, Page};
use fltk::enums::{Cursor, Event, Key};
use fltk::prelude::*;
use fltk::widget::Widget;
use fltk::{app, draw};

use super::accessibility::{node_at, node_of};
use super::keys::{self, InList};
use super::ui::{Accessible, Item, NodeIds, PopUp, Ui};
use super::wheel;
use crate::look::paint::{self, Face, PLAIN, Rect, SMALL};
use crate::look::sizes;
use crate::platform;

/// Height of a menu item, in pixels.
const ITEM: i32 = 30;
/// Side length of an emoji's cell, in pixels.
const CELL: i32 = 40;
/// Space around a group of items, in pixels.
const EDGE: i32 = 5;

#[derive(Clone)]
pub(super) struct Menu {
    pub(super) widget: Widget,
    ui: Ui,
    state: Rc<RefCell<State>>,
}

#[derive(Default)]
struct State {
    frame: Rect,
    /// The rectangle of each item. The emoji in the top row come first.
    places: Vec<Rect>,
    cursor: Option<usize>,
    /// The widget that had the focus before the menu opened, and that gets it back afterwards.
    opener: Option<Widget>,
    /// The page, conversation and window size for which the menu was opened. The menu closes if any of them changes.
    context: Option<(Page, Option<u64>, Rect)>,
}

fn items(menu: &PopUp) -> impl Iterator<Item = &Item> {
    menu.emoji.iter().chain(menu.groups.iter().flatten())
}

impl State {
    fn new(menu: &PopUp, window: Rect) -> Self {
        let widths =
            menu.groups.iter().flatten().map(|item| PLAIN.width(&item.label) as i32 + item.shortcut.map_or(32, |_| 96));
        let w = widths.fold((menu.emoji.len() as i32 * CELL).max(160), i32::max).min(window.w - 4 * EDGE).min(420);
        let cell = w / menu.emoji.len().max(1) as i32;
        let mut places =
            Vec::from_iter((0..menu.emoji.len() as i32).map(|at| Rect::new(EDGE + at * cell, EDGE, cell, CELL)));
        let bottom = |places: &[Rect]| places.last().map_or(0, |last| last.y + last.h + EDGE);
        for group in &menu.groups {
            let top = bottom(&places) + EDGE;
            places.extend((0..group.len() as i32).map(|at| Rect::new(EDGE, top + at * ITEM, w, ITEM)));
        }
        let w = w + 2 * EDGE;
        let h = bottom(&places).min(window.h - 2 * EDGE);
        let frame = Rect::new(menu.at.0.min(window.w - w - EDGE), menu.at.1.min(window.h - h - EDGE).max(EDGE), w, h);
        places.iter_mut().for_each(|place| (place.x, place.y) = (place.x + frame.x, place.y + frame.y));
        Self { frame, places, ..Self::default() }
    }

    /// Scrolls the items by `by` pixels, if the menu is taller than the window.
    fn scroll(&mut self, by: i32) {
        let inner = self.frame.inset(EDGE);
        let first = self.places[0];
        let last = self.places[self.places.len() - 1];
        let by = by.min(last.y + last.h - inner.y - inner.h).max(first.y - inner.y);
        self.places.iter_mut().for_each(|place| place.y -= by);
    }

    /// Moves the cursor to the next or previous item, wrapping around at the ends. With `is_vertical`, the whole row of
    /// emoji counts as one item.
    fn step(&mut self, is_forward: bool, is_vertical: bool) {
        let count = self.places.len();
        let from = self.cursor.unwrap_or(if is_forward { self.places.len() - 1 } else { 0 });
        let mut next = (1..=count).map(|by| if is_forward { from + by } else { from + count - by } % count);
        self.cursor = next.find(|&at| !is_vertical || self.places[at].x == self.places[0].x);
        self.scroll(self.cursor.map_or(0, |at| self.places[at].y - self.frame.y - self.frame.h / 2));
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
                self.close(None);
            }
        } else if let Some(menu) = &*self.ui.menu.borrow() {
            self.state.replace(State {
                opener: app::focus().map(|it| it.as_base_widget()),
                context,
                ..State::new(menu, window)
            });
            self.widget.resize(0, 0, window.w, window.h);
            self.widget.show();
            _ = self.widget.take_focus();
        }
    }

    fn close(&self, chosen: Option<usize>) {
        if let Some(mut opener) = self.state.take().opener.filter(|_| self.widget.has_focus()) {
            _ = opener.take_focus();
        }
        self.widget.clone().hide();
        let menu = self.ui.menu.take();
        if let (Some(menu), Some(index)) = (menu, chosen)
            && let Some(item) = menu.emoji.into_iter().chain(menu.groups.into_iter().flatten()).nth(index)
        {
            (item.action)(&self.ui);
        }
        self.ui.post(Msg::Tick);
    }

    fn handle(&self, event: Event) -> bool {
        let (x, y) = app::event_coords();
        let mut state = self.state.borrow_mut();
        let hovered = state.places.iter().position(|place| place.contains(x, y) && state.frame.contains(x, y));
        let mut closed_with = None;
        match event {
            _ if state.places.is_empty() => return false,
            Event::Focus | Event::Unfocus => return true,
            Event::Enter | Event::Move | Event::Drag => {
                draw::set_cursor(Cursor::Default);
                if std::mem::replace(&mut state.cursor, hovered) == hovered {
                    return true;
                }
            }
            Event::MouseWheel => state.scroll(wheel().unwrap_or(0) * ITEM),
            Event::Push => closed_with = (!state.frame.contains(x, y)).then_some(None),
            Event::Released => closed_with = hovered.map(Some),
            Event::KeyDown => match (keys::in_form(), app::event_key()) {
                (Some(InList::Open), _) => closed_with = Some(state.cursor),
                (Some(key @ (InList::Up | InList::Down)), _) => state.step(key == InList::Down, true),
                (Some(key), _) => {
                    state.cursor = None;
                    state.step(key == InList::First, true);
                }
                (_, key @ (Key::Left | Key::Right)) => state.step(key == Key::Right, false),
                (_, Key::Escape) => closed_with = Some(None),
                _ => {}
            },
            _ => return false,
        }
        drop(state);
        if let Some(chosen) = closed_with {
            self.close(chosen);
            self.ui.flush();
        }
        self.widget.clone().redraw();
        true
    }

    fn draw(&self) {
        let state = self.state.borrow();
        let palette = self.ui.palette();
        let Some(menu) = &*self.ui.menu.borrow() else { return };
        let Rect { x, y, w, h } = state.frame;
        paint::boxed(state.frame, sizes::CARD_RADIUS, palette.raised, palette.avatar_gone);
        draw::push_clip(x + 1, y + EDGE, w - 2, h - 2 * EDGE);
        for pair in state.places.windows(2).filter(|pair| pair[1].y > pair[0].y + pair[0].h) {
            paint::horizontal(x, pair[1].y - EDGE, w, palette.line);
        }
        for (at, (item, &place)) in items(menu).zip(&state.places).enumerate() {
            let (text, dim) = if state.cursor == Some(at) {
                (palette.on_fill, palette.on_fill)
            } else {
                (palette.text, palette.text_dim)
            };
            if state.cursor == Some(at) {
                paint::rounded(place, sizes::FIELD_RADIUS, palette.accent_fill);
            }
            if at < menu.emoji.len() {
                paint::centered(&item.label, place, Face { bold: false, size: 20 }, text);
                continue;
            }
            paint::line(&item.label, Rect { x: place.x + 12, w: place.w - 24, ..place }, PLAIN, text);
            if let Some(letter) = item.shortcut {
                let keys = format!("{}+{}", platform::COMMAND_KEY, letter.to_ascii_uppercase());
                paint::line(&keys, Rect { x: place.x + place.w - 12 - SMALL.width(&keys) as i32, ..place }, SMALL, dim);
            }
        }
        draw::pop_clip();
    }
}

impl Accessible for Menu {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let own = nodes.len();
        nodes.push((ids.whole(), node_of(&self.widget, Role::Menu, "Menu")));
        for ((item, place), at) in
            self.ui.menu.borrow().iter().flat_map(items).zip(&self.state.borrow().places).zip(0..)
        {
            let mut node = node_at(Role::MenuItem, &item.label, (place.x, place.y, place.w, place.h));
            node.add_action(Action::Click);
            nodes[own].1.push_child(ids.line(at));
            nodes.push((ids.line(at), node));
        }
    }

    fn cursor(&self, _: &App) -> Option<u64> {
        self.state.borrow().cursor.map(|at| at as u64)
    }

    fn act(&self, _: &Ui, line: Option<u64>, action: Action, _: Option<&str>) {
        if action == Action::Click {
            self.close(line.map(|at| at as usize));
        }
    }
}
