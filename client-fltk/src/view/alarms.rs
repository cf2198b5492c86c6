//! The banners of alarms and of an incoming call, at the top of every page and above dialogs, with their mouse and keyboard
//! input.
//!
//! The widget refuses the focus that FLTK offers, so neither Tab nor a widget that disappears can lead typing into it.
//! Only F6 and screen readers move the focus to a button.

mod accessibility;
mod calls;
mod layout;
mod paint;

use std::cell::RefCell;
use std::rc::Rc;

use client_core::app::Msg;
use client_core::app::alarms::{AlarmBanner, BannerId};
use fltk::app;
use fltk::draw;
use fltk::enums::{Cursor, Event, Key};
use fltk::prelude::*;
use fltk::widget::Widget;

pub(super) use self::calls::CallBanner;
use self::layout::{Effect, Layout, Target};
use super::keys::{self, InList, InWindow};
use super::{Ui, repaint, show};
use crate::look::paint::Rect;

/// Widget, with its state.
#[derive(Clone)]
pub(super) struct Alarms {
    pub(super) widget: Widget,
    state: Rc<RefCell<State>>,
}

#[derive(Default)]
struct State {
    banners: Vec<AlarmBanner>,
    call: Option<CallBanner>,
    /// The topmost banner that is shown, after the user has asked for those that did not fit.
    first: Option<BannerId>,
    layout: Layout,
    /// The button that Space and Enter press. It names its alarm or call, so it does not pass to one that replaces it.
    cursor: Option<Target>,
    hover: Option<Target>,
    /// The button on which the last click began.
    pushed: Option<Target>,
    /// True if the widget had the focus when the window lost it. It then takes the focus back, without a cursor.
    awaits_window_focus: bool,
    /// True if the focus has to return to the page.
    is_leaving: bool,
}

impl Alarms {
    pub(super) fn new(ui: &Ui) -> Self {
        let alarms = Self { widget: Widget::new(0, 0, 0, 0, None), state: Rc::default() };
        let mut widget = alarms.widget.clone();
        {
            let ui = ui.clone();
            let state = Rc::clone(&alarms.state);
            widget.draw(move |_| paint::draw(&state.borrow(), ui.palette()));
        }
        {
            let ui = ui.clone();
            let state = Rc::clone(&alarms.state);
            widget.handle(move |widget, event| {
                let is_handled = state.borrow_mut().handle(widget, event, &ui);
                ui.flush_after(event, is_handled)
            });
        }
        widget.hide();
        ui.add_accessible(&widget, alarms.clone());
        alarms
    }

    /// Shows the banners at the top of `window`, with that of a call below those of alarms. Returns the rest of the window.
    pub(super) fn sync(&mut self, banners: Vec<AlarmBanner>, call: Option<CallBanner>, window: Rect) -> Rect {
        let has_focus = self.has_focus();
        let mut state = self.state.borrow_mut();
        // A new alarm must not appear among those that are out of sight.
        if banners.iter().any(|new| state.banners.iter().all(|old| old.id != new.id)) {
            state.first = None;
        }
        let first = banners.iter().position(|banner| state.first == Some(banner.id)).unwrap_or(0);
        state.layout = Layout::new(&banners, first, window);
        if let Some(call) = &call {
            call.place_below(&mut state.layout, window.w);
        }
        state.is_leaving |= has_focus && banners.is_empty() && call.is_none();
        state.awaits_window_focus &= app::focus().is_none();
        state.banners = banners;
        state.call = call;
        state.cursor = state.cursor.filter(|&target| has_focus && state.layout.button(target).is_some());
        let height = state.layout.height;
        // Hiding the widget sends it an event.
        drop(state);

        self.widget.resize(0, 0, window.w, height);
        show(&mut self.widget, height > 0);
        Rect { y: height, h: window.h - height, ..window }
    }

    pub(super) fn has_focus(&self) -> bool {
        self.widget.has_focus()
    }

    /// Moves the focus to the first button. Returns false if there is no banner.
    pub(super) fn focus(&self) -> bool {
        let first = self.state.borrow().layout.buttons.first().map(|button| button.target);
        self.move_focus_to(first)
    }

    /// Takes the keyboard away from the page until the user presses F6 or Escape, or clicks. No key presses a button
    /// meanwhile.
    pub(super) fn absorb_typing(&self) {
        self.move_focus_to(None);
    }

    /// Returns whether the focus has to return to the page now.
    pub(super) fn poll_leave(&self) -> bool {
        std::mem::take(&mut self.state.borrow_mut().is_leaving)
    }

    fn move_focus_to(&self, cursor: Option<Target>) -> bool {
        if !self.widget.visible() {
            return false;
        }
        app::set_focus(&self.widget);
        self.state.borrow_mut().cursor = cursor;
        repaint(&self.widget);
        true
    }
}

impl State {
    fn handle(&mut self, widget: &Widget, event: Event, ui: &Ui) -> bool {
        let (x, y) = app::event_coords();
        let under_mouse = self.layout.buttons.iter().find(|it| it.rect.contains(x, y)).map(|it| it.target);
        match event {
            Event::Enter | Event::Move | Event::Leave => {
                let hover = under_mouse.filter(|_| event != Event::Leave);
                draw::set_cursor(if hover.is_some() { Cursor::Hand } else { Cursor::Default });
                if std::mem::replace(&mut self.hover, hover) != hover {
                    repaint(widget);
                }
                return true;
            }
            // The second click of a double click could hit a button that has moved into the place of the first.
            Event::Push if app::event_clicks() && self.pushed != under_mouse => self.pushed = None,
            Event::Push => self.pushed = under_mouse,
            Event::Drag => {}
            Event::Focus if std::mem::take(&mut self.awaits_window_focus) => {}
            Event::Unfocus => {
                self.awaits_window_focus = app::focus().is_none();
                self.cursor = None;
            }
            Event::Released => {
                if let Some(target) = under_mouse.filter(|_| self.pushed == under_mouse) {
                    self.press(target, widget, ui);
                }
            }
            Event::KeyDown => {
                if !self.handle_key(widget, ui) {
                    return false;
                }
            }
            _ => return false,
        }
        ui.post(Msg::Tick);
        true
    }

    /// Returns false for a shortcut of the window.
    fn handle_key(&mut self, widget: &Widget, ui: &Ui) -> bool {
        match keys::in_window() {
            Some(InWindow::Alarms) if self.cursor.is_none() => return false,
            Some(InWindow::Alarms | InWindow::Leave) => self.is_leaving = true,
            Some(_) => return false,
            None => {
                let Some(cursor) = self.cursor else { return true };
                match (keys::in_form(), app::event_key()) {
                    (Some(InList::Open), _) => self.press(cursor, widget, ui),
                    (Some(InList::Down), _) | (None, Key::Right) => self.step(cursor, true),
                    (Some(InList::Up), _) | (None, Key::Left) => self.step(cursor, false),
                    // The user has forgotten where the focus is, and the next space of their sentence must not answer.
                    (None, _) if keys::is_text() => self.cursor = None,
                    (Some(InList::First | InList::Last) | None, _) => {}
                }
            }
        }
        true
    }

    /// Moves the cursor to the next or previous button, wrapping around at the ends.
    fn step(&mut self, cursor: Target, is_forward: bool) {
        let buttons = &self.layout.buttons;
        let Some(current) = buttons.iter().position(|button| button.target == cursor) else { return };
        let step = if is_forward { 1 } else { buttons.len() - 1 };
        self.cursor = Some(buttons[(current + step) % buttons.len()].target);
    }

    fn press(&mut self, target: Target, widget: &Widget, ui: &Ui) {
        let Some(button) = self.layout.button(target).filter(|button| button.is_enabled) else { return };
        match &button.effect {
            Effect::Answer(input) => ui.post(*input),
            Effect::Follow(link) => ui.post(link.clone()),
            Effect::Call(input) => ui.post(input.clone()),
            Effect::Act(action) => ui.post(action.clone()),
            Effect::ShowFrom(banner) => {
                self.first = Some(*banner);
                return;
            }
        }
        self.is_leaving = widget.has_focus();
    }
}
