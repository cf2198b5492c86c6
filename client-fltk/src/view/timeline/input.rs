//! Mouse and keyboard input for the timeline.

use std::cell::RefCell;
use std::rc::Rc;

use client_core::app::chat::{Input, OpenChat, RowId};
use client_core::app::{Action, MenuItem, Msg, Screen};
use client_core::icon::Icon;
use client_core::layout::word_at;
use fltk::app;
use fltk::draw;
use fltk::enums::{Cursor, Event};
use fltk::prelude::*;
use fltk::widget::Widget;

use super::super::keys::{self, InMessages};
use super::super::{Ui, repaint, wheel};
use super::layout::Cache;
use super::layout::Row;
use super::{ARROW, Anchor, BAR_REACH, Point, TextSelection, TimelineState, WHEEL};
use crate::look::toolkit;
use crate::strings;

/// Pixels scrolled per mouse movement beyond the edge while selecting text.
const DRAG: i32 = 20;

/// Handles an event of FLTK. Returns whether it was for this widget.
pub(super) fn handle(state: &Rc<RefCell<TimelineState>>, widget: &mut Widget, event: Event, ui: &Ui) -> bool {
    let x = app::event_x() - widget.x();
    let y = app::event_y() - widget.y();
    let h = widget.h();
    let app = ui.app();
    let Some(chat) = app.chat_in(state.borrow().pane) else { return false };
    match event {
        // The drop then arrives as a paste.
        Event::DndEnter | Event::DndDrag | Event::DndRelease => return chat.composer.may_attach(chat.cx.model),
        Event::Paste => return ui.files.offer_dropped(&app::event_text()),
        Event::MouseWheel if app::event_dx_value() != 0 => {
            let row_id = state.borrow().at(x, y).map(|(row, _)| row.id);
            return shift_code(&mut state.borrow_mut(), ui, row_id, app::event_dx_value());
        }
        Event::Push if let Some(row) = code_bar_at(state, x, y) => state.borrow_mut().dragged_code = Some((row, x)),
        Event::Drag if let Some((row, from)) = { state.borrow().dragged_code } => {
            let w = row.text_area().w.max(1);
            state.borrow_mut().cache.shifted = Some((row.id, row.shift + (x - from) * (w + row.overflow) / w));
            ui.post(Msg::Tick);
        }
        Event::MouseWheel => {
            let Some(turns) = wheel() else { return false };
            state.borrow_mut().scroll(turns * WHEEL);
            ui.post(Msg::Tick);
        }
        Event::Push => {
            let _ = widget.take_focus();
            let thumb = state.borrow().thumb(chat, h);
            if let Some((top, height)) = thumb.filter(|_| x >= widget.w() - BAR_REACH) {
                let grip = if (top..top + height).contains(&y) { y - top } else { height / 2 };
                let mut state = state.borrow_mut();
                state.dragged = Some(grip);
                state.drag_to(chat, y - grip, h);
                ui.post(Msg::Tick);
            } else {
                pushed(state, ui, chat, x, y);
            }
            // Only the keyboard selects a row. Otherwise a letter that is typed after a click would be its shortcut.
            state.borrow_mut().cursor = None;
            repaint(widget);
        }
        Event::Drag => {
            let grip = state.borrow().dragged;
            let pressed = state.borrow().pressed;
            if let Some(grip) = grip {
                state.borrow_mut().drag_to(chat, y - grip, h);
                ui.post(Msg::Tick);
            } else if let Some(pressed) = pressed {
                extend_selection(&mut state.borrow_mut(), pressed, (x, y), h);
                ui.post(Msg::Tick);
            }
        }
        Event::Released => {
            state.borrow_mut().dragged = None;
            state.borrow_mut().dragged_code = None;
            released(state, ui, chat, x, y);
        }
        Event::Leave => {
            state.borrow_mut().hover = None;
            draw::set_cursor(Cursor::Default);
            repaint(widget);
        }
        Event::Enter | Event::Move => hovered(state, widget, chat, x, y),
        Event::Focus => repaint(widget),
        Event::Unfocus if !ui.has_menu() => {
            state.borrow_mut().cursor = None;
            repaint(widget);
        }
        Event::KeyDown => return key(state, ui, chat, widget),
        _ => return false,
    }
    true
}

fn code_bar_at(state: &RefCell<TimelineState>, x: i32, y: i32) -> Option<Row> {
    state.borrow().rows.iter().copied().find(|row| row.code_bar().is_some_and(|(track, _)| track.contains(x, y)))
}

/// Scrolls the code of a row sideways. Returns false if it has none that is too wide.
fn shift_code(state: &mut TimelineState, ui: &Ui, row_id: Option<RowId>, steps: i32) -> bool {
    let Some(row) = state.rows.iter_mut().find(|row| Some(row.id) == row_id && row.overflow > 0) else { return false };
    row.shift += steps * ARROW;
    state.cache.shifted = Some((row.id, row.shift));
    ui.post(Msg::Tick);
    true
}

fn hovered(state: &Rc<RefCell<TimelineState>>, widget: &mut Widget, chat: OpenChat<'_>, x: i32, y: i32) {
    let mut state = state.borrow_mut();

    let over = state.at(x, y).filter(|(_, on)| *on).map(|(row, _)| row.id);
    let is_collapsed = over.is_some_and(|row_id| chat.expand(row_id).is_some());
    let is_link = state.at(x, y).is_some_and(|(row, _)| state.cache.click(chat, row, x, y).is_some());
    draw::set_cursor(match over {
        _ if is_link || is_collapsed => Cursor::Hand,
        Some(_) if !chat.chat.selecting => Cursor::Insert,
        _ => Cursor::Default,
    });
    let exact = over.and_then(|row_id| {
        let body = chat.shown(row_id)?.body()?;
        Some(match body.delivery {
            Some(delivery) => format!("{}, {}", strings::exact(body.time_ms), strings::delivery(delivery)),
            None => strings::exact(body.time_ms),
        })
    });
    toolkit::tooltip(widget, exact.as_deref().unwrap_or(""));
    let is_near_bar = x >= widget.w() - BAR_REACH;
    let was_near_bar = state.hover.is_some_and(|(x, _)| x >= widget.w() - BAR_REACH);
    let button = |state: &TimelineState| {
        state.hover.and_then(|(x, y)| {
            state.at(x, y).and_then(|(row, _)| row.buttons(chat).position(|(place, ..)| place.contains(x, y - row.top)))
        })
    };
    let was_over = (state.hovered(), button(&state));
    state.hover = Some((x, y));
    if is_near_bar != was_near_bar || was_over != (state.hovered(), button(&state)) {
        repaint(widget);
    }
}

fn pushed(state: &Rc<RefCell<TimelineState>>, ui: &Ui, chat: OpenChat<'_>, x: i32, y: i32) {
    let (row_id, is_on_bubble, is_on_button, caret) = {
        let state = state.borrow();

        let Some((row, on)) = state.at(x, y) else { return };
        if let Some((reaction, number)) = row.reaction(chat, x, y).zip(row.number()).filter(|_| !chat.chat.selecting) {
            let who = || Screen::Reactors(number, reaction.emoji).into();
            let toggle =
                state.cache.click(chat, row, x, y).filter(|_| app::event_mouse_button() != app::MouseButton::Right);
            return ui.post(toggle.unwrap_or_else(who));
        }
        if let Some(msg) = row.beside(chat, x, y).filter(|_| app::event_mouse_button() == app::MouseButton::Left) {
            return ui.post(msg);
        }
        (row.id, on, row.buttons(chat).any(|(place, ..)| place.contains(x, y - row.top)), state.cache.caret(row, x, y))
    };
    let is_selecting = chat.chat.selecting;
    if app::event_mouse_button() == app::MouseButton::Right || (is_on_button && !is_selecting) {
        return show_menu(state, ui, chat, row_id, app::event_coords());
    }
    state.borrow_mut().text_selection = None;
    ui.post(Msg::Tick);
    match row_id {
        RowId::Message(number) if is_selecting => ui.post(Input::Toggle(number)),
        _ if !is_on_bubble => state.borrow_mut().pressed = caret.map(|at| Point { row_id, at }),
        _ if let Some(msg) = chat.expand(row_id) => ui.post(msg),
        RowId::Outgoing(_) if chat.shown(row_id).is_some_and(|found| found.is_refused()) => {
            show_menu(state, ui, chat, row_id, app::event_coords())
        }
        _ => {
            let mut state = state.borrow_mut();
            let Some(at) = caret else { return };
            if !app::event_clicks() {
                state.pressed = Some(Point { row_id, at });
                return;
            }
            state.text_selection = word(&state.cache, row_id, at);
            if let Some(text) = state.text_selection.and_then(|selection| selection.text(chat)) {
                toolkit::select(&text);
            }
        }
    }
}

/// Finds the word at a position of a message.
fn word(cache: &Cache, row_id: RowId, at: usize) -> Option<TextSelection> {
    let word = word_at(&cache.laid_out(row_id)?.shown, at);
    Some(TextSelection { from: Point { row_id, at: word.start }, to: Point { row_id, at: word.end } })
}

/// Selects the text between the mouse-down position and the current one.
fn extend_selection(state: &mut TimelineState, from: Point, (x, y): (i32, i32), h: i32) {
    if !(0..h).contains(&y) {
        state.scroll(if y < 0 { -DRAG } else { DRAG });
    }
    let mut points = state
        .rows
        .iter()
        .filter_map(|row| Some((row.top, Point { row_id: row.id, at: state.cache.caret(row, x, y)? })));
    if let Some((_, to)) = points.clone().rfind(|&(top, _)| top <= y).or_else(|| points.next()) {
        // Ignore small mouse jitter.
        let is_begun = state.text_selection.is_some() || to != from;
        state.text_selection = is_begun.then_some(TextSelection { from, to });
    }
}

/// Handles a mouse release. Selected text becomes the primary selection; without any, whatever is under the mouse is clicked.
fn released(state: &Rc<RefCell<TimelineState>>, ui: &Ui, chat: OpenChat<'_>, x: i32, y: i32) {
    let Some(pressed) = state.borrow_mut().pressed.take() else { return };
    let text_selection = state.borrow().text_selection;
    if let Some(text) = text_selection.and_then(|selection| selection.text(chat)) {
        return toolkit::select(&text);
    }
    let mut state = state.borrow_mut();
    let link = state.at(x, y).filter(|(row, on)| *on && row.id == pressed.row_id);
    let input = link.and_then(|(row, _)| state.cache.click(chat, row, x, y));
    state.copied =
        if let Some(Input::Act(Action::Copy(code))) = &input { Some((pressed.row_id, code.0.clone())) } else { None };
    ui.post(input.map_or(Msg::Tick, Msg::Chat));
}

/// Shows the menu of a message at a point of the window.
fn show_menu(state: &RefCell<TimelineState>, ui: &Ui, chat: OpenChat<'_>, row_id: RowId, at: (i32, i32)) {
    let selection = state.borrow().text_selection.filter(|selection| !selection.range(row_id).is_empty());
    let mut menu = chat.row_menu(row_id);
    if let Some(text) = selection.and_then(|selection| selection.text(chat)) {
        menu.groups.insert(0, vec![MenuItem::new(Icon::Copy, strings::COPY_SELECTION.tr(), Action::Copy(text.into()))]);
    }
    ui.pop_up(at, menu.convert());
}

/// The action that views or saves the first attachment of a message. Its menu has the others.
fn open_attachment(chat: OpenChat<'_>, row_id: RowId) -> Option<Action> {
    let card = chat.cards(row_id).into_iter().next().filter(|_| row_id.number().is_some())?;
    card.view().or_else(|| Some(card.press()))
}

/// The input for Enter on a row.
fn open(chat: OpenChat<'_>, row_id: RowId) -> Option<Input> {
    chat.expand(row_id)
        .or_else(|| open_attachment(chat, row_id).map(Input::Act))
        .or_else(|| chat.show_quoted(row_id))
        .or_else(|| chat.show_readers(row_id))
}

fn key(state: &Rc<RefCell<TimelineState>>, ui: &Ui, chat: OpenChat<'_>, widget: &mut Widget) -> bool {
    let h = widget.h();
    let cursor = state.borrow().cursor;
    let number = cursor.and_then(RowId::number);
    let is_selecting = chat.chat.selecting;
    let Some(key) = keys::in_messages() else { return false };
    if matches!(key, InMessages::Page(_) | InMessages::First | InMessages::Newest) {
        // The next key would otherwise act on a message that is out of sight.
        state.borrow_mut().cursor = None;
    }
    match key {
        InMessages::Scroll(steps) => state.borrow_mut().scroll(steps * ARROW),
        InMessages::Page(pages) => state.borrow_mut().scroll(pages * (h - h / 8)),
        InMessages::Sideways(steps) => return shift_code(&mut state.borrow_mut(), ui, cursor, steps),
        InMessages::Up => state.borrow_mut().step(chat, false, h),
        InMessages::Down => {
            if cursor.is_some_and(|row_id| chat.chat.below(chat.cx.model, row_id).is_none()) {
                // FLTK then moves focus to the composer.
                return false;
            }
            state.borrow_mut().step(chat, true, h);
        }
        InMessages::First => state.borrow_mut().anchor = Anchor::Number(1, 0),
        InMessages::Newest => ui.post(chat.addressed(Input::Newest)),
        InMessages::Delete => match number {
            Some(number) if !is_selecting => ui.post(Input::DeleteOne(number)),
            _ => ui.post(Input::DeleteSelected),
        },
        InMessages::Menu => match cursor {
            Some(row_id) => {
                let (x, y) = state
                    .borrow()
                    .rows
                    .iter()
                    .find(|row| row.id == row_id)
                    .map_or((0, 0), |row| (row.bubble.x, row.top + row.h));
                show_menu(state, ui, chat, row_id, (widget.x() + x, widget.y() + y));
            }
            None => return false,
        },
        InMessages::Open => {
            let Some(input) = cursor.and_then(|row_id| open(chat, row_id)) else { return false };
            ui.post(input);
        }
        InMessages::Reply | InMessages::Edit | InMessages::React | InMessages::Thread => {
            let action = match key {
                InMessages::Reply => OpenChat::reply,
                InMessages::Edit => OpenChat::edit,
                InMessages::Thread => OpenChat::show_thread,
                _ => OpenChat::react,
            };
            let Some(input) = cursor.and_then(|row_id| action(chat, row_id)) else { return false };
            ui.post(input);
        }
        InMessages::Select if let Some(RowId::Backlog(index)) = cursor => {
            ui.post(chat.addressed(Input::ShowBacklog(index)))
        }
        InMessages::Select => match number {
            Some(number) => ui.post(Input::Toggle(number)),
            None => return false,
        },
        InMessages::Copy => {
            let text = cursor.and_then(|row_id| chat.shown(row_id)?.text());
            let text_selection = state.borrow().text_selection.and_then(|selection| selection.text(chat));
            match text_selection.or(text) {
                _ if is_selecting => ui.post(Input::CopySelected),
                Some(text) => ui.post(Action::Copy(text.into())),
                None => return false,
            }
        }
    }
    ui.post(Msg::Tick);
    true
}
