//! Buttons of the window, in several styles.

use std::ops::{Deref, DerefMut};

use accesskit::{Action, Node, NodeId, Role};
use client_core::app::{App, Msg};
use fltk::app;
use fltk::button;
use fltk::draw;
use fltk::enums::{Cursor, Event, FrameType};
use fltk::prelude::*;

use super::accessibility::node_of;
use super::keys;
use super::ui::{Accessible, NodeIds};
use super::{Ui, enable};
use crate::look::paint::{self, BOLD, PLAIN, Rect};
use crate::look::{sizes, toolkit};

/// Style in which a button is drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    /// Main action of a page or bar.
    Primary,
    /// Action that deletes something.
    Danger,
    /// Any other action, drawn as a box.
    Plain,
    /// Action in a bar, drawn as text.
    Quiet,
    /// Text that leads to another page.
    Link,
    /// A tab. The active one is highlighted.
    Tab,
    /// One of several options. The one that is chosen is highlighted.
    Choice,
    /// Switch for do not disturb, drawn as a bell. Only screen readers get the label.
    Bell,
    /// Attaches files, drawn as a paperclip. Only screen readers get the label.
    Paperclip,
    /// The same for emoji, drawn as a face.
    Smile,
}

/// Button that is pressed by the mouse, by Space or by Enter.
#[derive(Clone)]
pub(super) struct Button(button::Button);

impl Button {
    /// Creates a button. `pressed` returns the message to post.
    pub(super) fn new(ui: &Ui, style: Style, label: &str, pressed: impl Fn() -> Msg + 'static) -> Self {
        let mut button = button::Button::new(0, 0, 0, 0, None);
        toolkit::label(&mut button, label);
        button.set_frame(FrameType::NoBox);
        let drawn = ui.clone();
        button.super_draw(false);
        button.draw(move |button| draw(button, style, &drawn));
        let posted = ui.clone();
        button.set_callback(move |_| {
            posted.post(pressed());
            posted.flush();
        });
        button.super_handle_first(false);
        button.handle(move |button, event| match event {
            Event::Enter | Event::Leave => {
                draw::set_cursor(if event == Event::Enter { Cursor::Hand } else { Cursor::Default });
                button.redraw();
                true
            }
            Event::KeyDown if keys::is_enter() && button.has_focus() => {
                button.do_callback();
                true
            }
            _ => false,
        });
        ui.add_accessible(&button, AccessibleButton { button: button.clone(), style });
        Self(button)
    }

    /// Creates a button whose message depends on the state at the time it is pressed.
    pub(super) fn with_state(ui: &Ui, style: Style, label: &str, pressed: impl Fn(&App) -> Msg + 'static) -> Self {
        let state = ui.clone();
        Self::new(ui, style, label, move || pressed(&state.app()))
    }

    /// Changes the colours.
    pub(super) fn set_style(&mut self, ui: &Ui, style: Style) {
        let ui = ui.clone();
        self.0.draw(move |button| draw(button, style, &ui));
    }

    /// Changes the text, and draws nothing if it is the same.
    pub(super) fn set_text(&mut self, label: &str) {
        if self.0.label() != label {
            toolkit::label(&mut self.0, label);
            self.0.redraw();
        }
    }

    /// Sets whether the button is highlighted, and draws nothing if that stays the same.
    pub(super) fn set_chosen(&mut self, chosen: bool) {
        // While the mouse button is down, FLTK keeps that fact in the value. Resetting it would lose the click.
        let is_pressed = app::pushed().is_some_and(|pushed| pushed.is_same(&self.0));
        if !is_pressed && self.0.value() != chosen {
            self.0.set_value(chosen);
            self.0.redraw();
        }
    }

    /// Sets whether the button can be pressed.
    pub(super) fn enable(&mut self, enabled: bool) {
        enable(&mut self.0, enabled);
    }

    /// Width that the button needs for its text, in pixels.
    pub(super) fn text_width(&self) -> i32 {
        BOLD.width(&self.0.label()).ceil() as i32 + 36
    }
}

impl Deref for Button {
    type Target = button::Button;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Button {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

/// Accessibility node of a button.
struct AccessibleButton {
    button: button::Button,
    style: Style,
}

impl Accessible for AccessibleButton {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let button = &self.button;
        let role = match self.style {
            Style::Tab => Role::Tab,
            Style::Choice => Role::RadioButton,
            Style::Bell => Role::Switch,
            _ => Role::Button,
        };
        // Arrows before the text are not read out.
        let label = match button.label().trim_start_matches(['‹', '↑', '↓', ' ']) {
            "+" => "New conversation and more".to_owned(),
            "···" => "More".to_owned(),
            label => label.to_owned(),
        };
        let mut node = node_of(button, role, &label);
        match self.style {
            Style::Tab => node.set_selected(button.value()),
            Style::Choice | Style::Bell => node.set_toggled(button.value().into()),
            _ => {}
        }
        if !button.active_r() {
            node.set_disabled();
        }
        node.add_action(Action::Click);
        if button.has_visible_focus() {
            node.add_action(Action::Focus);
        }
        nodes.push((ids.whole(), node));
    }

    fn act(&self, _: &Ui, _: Option<u64>, action: Action, _: Option<&str>) {
        let mut button = self.button.clone();
        match action {
            Action::Click if button.active_r() && button.visible_r() => button.do_callback(),
            Action::Focus => drop(button.take_focus()),
            _ => {}
        }
    }
}

fn draw(button: &mut button::Button, style: Style, ui: &Ui) {
    let palette = ui.palette();
    let rect = Rect::of(button);
    let hover = app::belowmouse::<button::Button>().is_some_and(|below| below.is_same(button)) && button.active();
    let label = button.label();
    let (active, chosen) = (button.active_r(), button.value());
    match style {
        Style::Primary | Style::Danger => {
            let (ground, text) = match style {
                _ if !active => (palette.raised, palette.text_dim),
                Style::Danger => (palette.danger_fill, palette.on_fill),
                _ if hover => (palette.accent_hover, palette.on_fill),
                _ => (palette.accent_fill, palette.on_fill),
            };
            paint::rounded(rect, sizes::FIELD_RADIUS, ground);
            paint::centered(&label, rect, BOLD, text);
        }
        Style::Plain => {
            paint::rounded(rect, sizes::FIELD_RADIUS, if hover { palette.selected } else { palette.raised });
            paint::rounded_line(rect, sizes::FIELD_RADIUS, 1, palette.line);
            paint::centered(&label, rect, PLAIN, if active { palette.text } else { palette.text_dim });
        }
        Style::Choice => {
            paint::rounded(rect, sizes::FIELD_RADIUS, if hover || chosen { palette.selected } else { palette.surface });
            let line = if chosen { palette.accent } else { palette.line };
            paint::rounded_line(rect, sizes::FIELD_RADIUS, 1, line);
            let (face, rgb) = if chosen { (BOLD, palette.text) } else { (PLAIN, palette.text_dim) };
            paint::centered(&label, rect, face, rgb);
        }
        Style::Bell => {
            let rgb = match (chosen, hover) {
                (true, _) => palette.danger_text,
                (false, true) => palette.text,
                (false, false) => palette.text_dim,
            };
            let at = (rect.x + (rect.w - paint::BELL) / 2, rect.y + (rect.h - paint::BELL) / 2);
            paint::fill(rect, palette.panel);
            paint::bell(at, chosen, rgb, palette);
        }
        Style::Paperclip | Style::Smile => {
            paint::fill(rect, palette.surface);
            let icon = if style == Style::Smile { paint::smile } else { paint::paperclip };
            icon(rect, if hover { palette.text } else { palette.text_dim });
        }
        Style::Quiet => paint::centered(&label, rect, PLAIN, if hover { palette.text } else { palette.text_dim }),
        Style::Link => paint::centered(&label, rect, if hover { BOLD } else { PLAIN }, palette.accent),
        Style::Tab => {
            if chosen {
                paint::fill(Rect::new(rect.x, rect.y, rect.w, 2), palette.accent);
            }
            paint::centered(&label, rect, PLAIN, if chosen || hover { palette.text } else { palette.text_dim });
        }
    }
    if button.has_focus() {
        let rgb = if style == Style::Primary { palette.on_fill } else { palette.accent };
        paint::rounded_line(rect.inset(2), sizes::FIELD_RADIUS, 1, rgb);
    }
}
