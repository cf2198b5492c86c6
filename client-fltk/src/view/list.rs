//! The sidebar list of conversations and user search results. Only visible rows are drawn.

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::{Action, Node, NodeId, Role};
use client_core::app::describe::{Avatar, conversations};
use client_core::app::sidebar::{Input, Listed, SectionHead};
use client_core::app::{App, Menu, Tab};
use client_core::icon::Icon;
use fltk::app;
use fltk::draw;
use fltk::enums::{Cursor, Event};
use fltk::prelude::*;
use fltk::widget::Widget;

use super::Ui;
use super::accessibility::{node_at, node_of};
use super::keys::{self, InList};
use super::pop_up::Choice;
use super::ui::{Accessible, NodeIds};
use crate::look::paint::{self, BOLD, PLAIN, Rect, SMALL, SMALL_BOLD};
use crate::look::{Palette, sizes};
use crate::strings;

/// Pixels that one turn of the wheel scrolls.
const WHEEL: i32 = 58;

/// Height of the heading above people.
const HEADING: i32 = 32;

/// Widget, with its state.
#[derive(Clone)]
pub(super) struct List {
    widget: Widget,
    state: Rc<RefCell<ListState>>,
}

#[derive(Default)]
struct ListState {
    offset: i32,
    /// Line that has focus.
    cursor: Option<usize>,
    hover: Option<usize>,
    pressed: Option<Input>,
    open: u64,
}

fn height(listed: Listed<'_>) -> i32 {
    match listed {
        Listed::Heading(_) | Listed::Section(_) => HEADING,
        Listed::More(_) | Listed::Messages(_) => 44,
        _ => sizes::ROW,
    }
}

impl List {
    pub(super) fn new(ui: &Ui) -> Self {
        let state = Rc::new(RefCell::new(ListState::default()));
        let mut widget = Widget::new(0, 0, 0, 0, None);
        {
            let ui = ui.clone();
            let state = Rc::clone(&state);
            widget.draw(move |widget| draw(widget, &ui, &state.borrow()));
        }
        {
            let ui = ui.clone();
            let state = Rc::clone(&state);
            widget.handle(move |widget, event| {
                if event == Event::Push && app::event_mouse_button() == app::MouseButton::Right {
                    if let Some(menu) = state.borrow().menu(&ui.app(), app::event_y() - widget.y()) {
                        ui.pop_up(app::event_coords(), menu);
                    }
                    return true;
                }
                ui.flush_after(event, handle(&state, widget, event, &ui))
            });
        }
        ui.add_accessible(&widget, AccessibleList { widget: widget.clone(), state: Rc::clone(&state) });
        Self { widget, state }
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32) {
        self.widget.resize(x, y, w, h);
    }

    pub(super) fn sync(&mut self, ui: &Ui) {
        let app = ui.app();
        let listed = app.sidebar().listed();
        let mut state = self.state.borrow_mut();
        let total: i32 = listed.iter().copied().map(height).sum();
        state.offset = state.offset.clamp(0, (total - self.widget.h()).max(0));
        if state.cursor.is_some_and(|cursor| cursor >= listed.len()) {
            state.cursor = None;
        }
        let open = app.conversation().unwrap_or(0);
        if state.open != open {
            state.open = open;
            let at = listed.iter().position(|line| *line == Listed::Conversation(open));
            if let Some(at) = at {
                let h = self.widget.h();
                state.show(&listed, at, h);
            }
        }
        self.widget.redraw();
    }

    /// Focuses the first row of the list.
    pub(super) fn focus(&mut self) {
        let _ = self.widget.take_focus();
    }

    pub(super) fn has_focus(&self) -> bool {
        self.widget.has_focus()
    }
}

impl ListState {
    /// The menu of the line at a height.
    fn menu(&self, app: &App, y: i32) -> Option<Menu<Choice>> {
        let listed = app.sidebar().listed();
        let Listed::Conversation(id) = listed[self.at(&listed, y)?] else { return None };
        Some(conversations::list_menu(&app.model, id).convert())
    }

    /// Scrolls a line into view.
    fn show(&mut self, listed: &[Listed<'_>], at: usize, h: i32) {
        let top: i32 = listed[..at].iter().copied().map(height).sum();
        let bottom = top + height(listed[at]);
        self.offset = self.offset.clamp((bottom - h).max(0), top);
    }

    fn at(&self, listed: &[Listed<'_>], y: i32) -> Option<usize> {
        let mut top = -self.offset;
        for (at, &line) in listed.iter().enumerate() {
            let h = height(line);
            if (top..top + h).contains(&y) {
                return Some(at);
            }
            top += h;
        }
        None
    }
}

/// Accessibility nodes of the list: the visible rows and the focused one.
struct AccessibleList {
    widget: Widget,
    state: Rc<RefCell<ListState>>,
}

/// Number for the node of a line, which stays the same while other lines come and go.
fn number(listed: Listed<'_>) -> Option<u64> {
    match listed {
        Listed::Conversation(id) => Some(id << 2),
        Listed::Person(person) => Some(person.user << 2 | 1),
        Listed::Room(room) => Some(room.conversation << 2),
        Listed::More(_) => Some(2),
        Listed::Messages(_) => Some(3),
        Listed::Section(head) => Some((head.section as u64) << 2 | 2),
        Listed::Heading(_) => None,
    }
}

impl Accessible for AccessibleList {
    fn nodes(&self, app: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let listed = app.sidebar().listed();
        let state = self.state.borrow();
        let window = Rect::of(&self.widget);
        let name = if app.tab() == Tab::People { strings::PEOPLE.tr() } else { strings::CONVERSATIONS.tr() };
        let own = nodes.len();
        nodes.push((ids.whole(), node_of(&self.widget, Role::ListBox, name)));
        let mut y = window.y - state.offset;
        let mut children = Vec::new();
        for (at, &line) in listed.iter().enumerate() {
            let h = height(line);
            let in_sight = y + h > window.y && y < window.y + window.h;
            if let Some(number) = number(line).filter(|_| in_sight || state.cursor == Some(at)) {
                let mut node =
                    node_at(Role::ListBoxOption, &app.sidebar().accessible_label(line), (window.x, y, window.w, h));
                node.set_selected(matches!(line, Listed::Conversation(id) if id == state.open));
                if let Listed::Section(head) = line {
                    node.set_expanded(!head.is_folded);
                }
                node.set_position_in_set(at);
                node.set_size_of_set(listed.len());
                node.add_action(Action::Click);
                node.add_action(Action::Focus);
                children.push(ids.line(number));
                nodes.push((ids.line(number), node));
            }
            y += h;
        }
        nodes[own].1.set_children(children);
        nodes[own].1.add_action(Action::Focus);
    }

    fn cursor(&self, app: &App) -> Option<u64> {
        self.state.borrow().cursor.and_then(|at| number(*app.sidebar().listed().get(at)?))
    }

    fn act(&self, ui: &Ui, line: Option<u64>, action: Action, _: Option<&str>) {
        let app = ui.app();
        let at = app.sidebar().listed().iter().position(|&listed| line.is_some() && number(listed) == line);
        match (action, at) {
            (Action::Click, Some(at)) => app.sidebar().listed()[at].chosen().into_iter().for_each(|msg| ui.post(msg)),
            (Action::Focus, at) => {
                self.state.borrow_mut().cursor = at;
                drop(app);
                let _ = self.widget.clone().take_focus();
            }
            _ => {}
        }
    }
}

fn handle(state: &Rc<RefCell<ListState>>, widget: &mut Widget, event: Event, ui: &Ui) -> bool {
    let y = app::event_y() - widget.y();
    let app = ui.app();
    let listed = app.sidebar().listed();
    let mut state = state.borrow_mut();
    match event {
        Event::MouseWheel => {
            let Some(turns) = super::wheel() else { return false };
            let total: i32 = listed.iter().copied().map(height).sum();
            state.offset = (state.offset + turns * WHEEL).clamp(0, (total - widget.h()).max(0));
        }
        // The list may change its order before the release.
        Event::Push => state.pressed = state.at(&listed, y).and_then(|at| listed[at].chosen()),
        Event::Released => state.pressed.take().into_iter().for_each(|msg| ui.post(msg)),
        Event::Enter | Event::Move => {
            let hover = state.at(&listed, y).filter(|&at| listed[at].chosen().is_some());
            draw::set_cursor(if hover.is_some() { Cursor::Hand } else { Cursor::Default });
            if hover == state.hover {
                return true;
            }
            state.hover = hover;
        }
        Event::Leave => {
            state.hover = None;
            draw::set_cursor(Cursor::Default);
        }
        Event::Focus => {
            if state.cursor.is_none() {
                // Down and Enter in the search field open the first conversation, and do not fold its section.
                let leads_somewhere =
                    |line: &Listed<'_>| line.chosen().is_some() && !matches!(line, Listed::Section(_));
                state.cursor = listed.iter().position(leads_somewhere).or((!listed.is_empty()).then_some(0));
            }
        }
        Event::Unfocus => state.cursor = None,
        Event::KeyDown => {
            let step = |from: Option<usize>, down: bool| {
                let can = |at: &usize| listed[*at].chosen().is_some();
                match (from, down) {
                    (None, _) => (0..listed.len()).find(can),
                    (Some(from), true) => (from + 1..listed.len()).find(can),
                    (Some(from), false) => (0..from).rev().find(can),
                }
            };
            let Some(key) = keys::in_list() else { return false };
            match key {
                InList::Down => state.cursor = step(state.cursor, true).or(state.cursor),
                InList::Up => match step(state.cursor, false) {
                    // FLTK then moves focus to the search field.
                    None => return false,
                    found => state.cursor = found,
                },
                InList::First => state.cursor = step(None, true),
                InList::Last => state.cursor = (0..listed.len()).rev().find(|&at| listed[at].chosen().is_some()),
                InList::Open => {
                    if let Some(msg) = state.cursor.and_then(|at| listed[at].chosen()) {
                        ui.post(msg);
                    }
                }
            }
            if let Some(cursor) = state.cursor {
                let h = widget.h();
                state.show(&listed, cursor, h);
            }
        }
        _ => return false,
    }
    super::repaint(widget);
    true
}

fn draw(widget: &Widget, ui: &Ui, state: &ListState) {
    let app = ui.app();
    let palette = ui.palette();
    let window = Rect::of(widget);
    draw::push_clip(window.x, window.y, window.w, window.h);
    paint::fill(window, palette.panel);
    let listed = app.sidebar().listed();
    if listed.is_empty() {
        let why = app.sidebar().why_empty();
        paint::paragraph(&why, Rect::new(window.x + 24, window.y + 24, window.w - 48, 80), PLAIN, palette.text_dim);
    }
    let mut y = window.y - state.offset;
    for (at, &line) in listed.iter().enumerate() {
        let rect = Rect::new(window.x, y, window.w, height(line));
        y += rect.h;
        if rect.y + rect.h <= window.y {
            continue;
        }
        if rect.y >= window.y + window.h {
            break;
        }
        let is_open = app.tab() == Tab::Chats
            && !app.panel().is_administration()
            && matches!(line, Listed::Conversation(id) if id == state.open);
        if is_open || state.hover == Some(at) {
            paint::rounded(
                Rect::new(rect.x + 6, rect.y + 1, rect.w - 12, rect.h - 2),
                sizes::CARD_RADIUS,
                if is_open { palette.selected } else { palette.raised },
            );
        }
        match line {
            Listed::Heading(words) => {
                let rect = Rect::new(rect.x + sizes::PAD, rect.y + 8, rect.w - 2 * sizes::PAD, 20);
                paint::label(words, rect, SMALL, palette.text_dim);
            }
            Listed::Section(head) => section_head(head, rect, palette),
            Listed::More(more) => {
                paint::centered(&strings::show_more(more), rect, PLAIN, palette.accent);
            }
            Listed::Messages(text) => {
                let rect = Rect { x: rect.x + sizes::PAD, w: rect.w - 2 * sizes::PAD, ..rect };
                paint::line(&strings::search_messages_for(&text), rect, PLAIN, palette.accent);
            }
            Listed::Conversation(id) => conversation(&app, id, rect, palette),
            Listed::Person(person) => found(
                &Avatar::of_person(&app.model, person),
                &client_core::model::shown_name(&app.model.profile(person)),
                &strings::dotted([&*format!("@{}", person.username), app.model.status(person)]),
                rect,
                palette,
            ),
            Listed::Room(room) => found(
                &Avatar::of_room(&room.settings, false),
                &room.settings.name,
                strings::NOT_JOINED.tr(),
                rect,
                palette,
            ),
        }
        if widget.has_focus() && state.cursor == Some(at) {
            paint::rounded_line(rect.inset(2), sizes::FIELD_RADIUS, 1, palette.accent);
        }
    }
    draw::pop_clip();
}

fn section_head(head: SectionHead, rect: Rect, palette: &Palette) {
    const ARROW: i32 = 16;
    let inner = Rect { x: rect.x + sizes::PAD, w: rect.w - 2 * sizes::PAD, ..rect };
    let arrow = if head.is_folded { Icon::Forward } else { Icon::Down };
    paint::icon(arrow, Rect { w: ARROW, ..inner }, ARROW, palette.text_dim);
    paint::line(head.title(), inner.moved(ARROW + 6, 0), SMALL_BOLD, palette.text_dim);
    if head.is_folded {
        let count = head.count.to_string();
        let w = SMALL.width(&count).ceil() as i32 + 2;
        paint::line(&count, Rect { x: inner.x + inner.w - w, w, ..inner }, SMALL, palette.text_dim);
    }
}

/// Draws a person or a room that a search has found.
fn found(avatar: &Avatar, name: &str, detail: &str, rect: Rect, palette: &Palette) {
    paint::picture(avatar, (rect.x + sizes::PAD, rect.y + 11), Some(palette.panel), palette);
    let text = Rect::new(rect.x + 64, rect.y + 9, rect.w - 64 - sizes::PAD, 20);
    paint::name(name, avatar.is_bot(), text, BOLD, palette.text);
    paint::line(detail, Rect { y: text.y + 20, ..text }, SMALL, palette.text_dim);
}

fn conversation(app: &App, id: u64, rect: Rect, palette: &Palette) {
    let Some(entry) = app.sidebar().entry(id) else { return };
    paint::picture(&entry.avatar, (rect.x + sizes::PAD, rect.y + 11), Some(palette.panel), palette);
    let mut left = rect.x + 64;
    let mut right = rect.x + rect.w - sizes::PAD;
    let mut name_right = right;
    if let Some(time) = &entry.time {
        let width = SMALL.width(time).ceil() as i32;
        paint::line(time, Rect::new(right - width, rect.y + 9, width + 2, 20), SMALL, palette.text_dim);
        name_right = right - width - 8;
    }
    let rgb = if entry.is_inactive { palette.text_dim } else { palette.text };
    paint::name(&entry.title, entry.avatar.is_bot(), Rect::new(left, rect.y + 9, name_right - left, 20), BOLD, rgb);
    for icon in [entry.is_pinned.then_some(Icon::Pin), entry.is_muted.then_some(Icon::Muted)].into_iter().flatten() {
        paint::icon(icon, Rect::new(right - 16, rect.y + 31, 16, 16), 16, palette.text_dim);
        right -= 22;
    }
    if let Some(unread) = &entry.unread {
        let colours =
            if entry.is_muted { (palette.line, palette.text) } else { (palette.accent_fill, palette.on_fill) };
        right = paint::badge(colours, unread, right, rect.y + 30) - 8;
    }
    if let Some(mentions) = &entry.mentions {
        right = paint::badge((palette.danger_fill, palette.on_fill), mentions, right + 4, rect.y + 30) - 8;
    }
    if let Some(delivery) = entry.delivery {
        paint::delivery(
            delivery,
            entry.is_refused,
            (left, rect.y + 40),
            if entry.is_refused { palette.danger_text } else { palette.text_dim },
        );
        left += paint::DELIVERY_WIDTH + 2;
    }
    let rgb = if entry.is_highlighted { palette.accent } else { palette.text_dim };
    paint::line(&entry.preview, Rect::new(left, rect.y + 29, right - left, 20), SMALL, rgb);
}
