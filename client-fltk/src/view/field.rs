//! Single-line text and password fields.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use accesskit::{Action, Invalid, Node, NodeId, Role};
use client_core::app::{App, Msg};
use fltk::enums::{Event, FrameType};
use fltk::group::Group;
use fltk::input::{Input, InputType};
use fltk::prelude::*;

use super::accessibility::node_of;
use super::button::{Button, Style};
use super::keys;
use super::ui::{Accessible, NodeIds};
use super::{Ui, show};
use crate::look::paint::{self, PLAIN, Rect};
use crate::look::{sizes, toolkit};

/// Kind of text that a field is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldKind {
    Line,
    Secret,
}

/// Distance between the edge of a field and its text.
const INSET_X: i32 = 10;
const INSET_Y: i32 = 4;

/// Bytes in a field. FLTK's input draws at most 1020 bytes of a line, and could cut a letter in two at that bound.
const BYTES_MAX: i32 = 1000;

/// Input in a box with rounded corners.
#[derive(Clone)]
pub(super) struct Field {
    group: Group,
    pub(super) input: Input,
    hint: Rc<RefCell<String>>,
    is_wrong: Rc<Cell<bool>>,
    /// Name for screen readers, which do not read the text that is painted beside the field.
    name: Rc<RefCell<String>>,
}

impl Field {
    /// Creates a field. `hint` is shown while it is empty.
    pub(super) fn new(ui: &Ui, kind: FieldKind, hint: &str) -> Self {
        let mut group = super::begin_group(FrameType::NoBox);
        let mut input = Input::new(0, 0, 0, 0, None);
        input.set_type(match kind {
            FieldKind::Line => InputType::Normal,
            FieldKind::Secret => InputType::Secret,
        });
        input.set_tab_nav(true);
        input.set_frame(FrameType::FlatBox);
        input.set_text_size(sizes::TEXT);
        input.set_maximum_size(BYTES_MAX);
        group.end();
        let hint = Rc::new(RefCell::new(hint.to_owned()));
        let is_wrong = Rc::new(Cell::new(false));
        {
            let (input, is_wrong) = (input.clone(), Rc::clone(&is_wrong));
            frame(&mut group, ui, move || input.has_focus(), move || is_wrong.get());
        }
        {
            let (ui, hint) = (ui.clone(), Rc::clone(&hint));
            input.draw(move |input| {
                if input.value().is_empty() {
                    let rect = Rect::new(input.x() + 3, input.y(), input.w() - 6, input.h().min(sizes::FIELD));
                    paint::line(&hint.borrow(), rect, PLAIN, ui.palette().text_dim);
                }
            });
        }
        let name = Rc::default();
        let mut field = Self { group, input, hint, is_wrong, name };
        ui.add_accessible(&field.input, AccessibleField { field: field.clone(), kind });
        field.on_event(|_, _| false);
        field
    }

    /// Sets the name for screen readers, if the hint does not serve as one.
    pub(super) fn named(self, name: &str) -> Self {
        self.set_name(name);
        self
    }

    /// Changes the name for screen readers. If it is empty, the hint serves as one.
    pub(super) fn set_name(&self, name: &str) {
        name.clone_into(&mut self.name.borrow_mut());
    }

    /// Calls `handle` with each event, before the field itself. If it returns true, nothing else is done.
    pub(super) fn on_event(&mut self, handle: impl Fn(&mut Input, Event) -> bool + 'static) {
        let mut group = self.group.clone();
        self.input.super_handle_first(false);
        self.input.handle(move |input, event| {
            if matches!(event, Event::Focus | Event::Unfocus) {
                group.redraw();
            }
            handle(input, event)
        });
    }

    /// Posts the message that `pressed` returns when Enter is pressed.
    pub(super) fn on_enter(&mut self, ui: &Ui, pressed: impl Fn() -> Msg + 'static) {
        let ui = ui.clone();
        self.on_event(move |_, event| {
            let is_enter = event == Event::KeyDown && keys::is_enter();
            if is_enter {
                ui.post(pressed());
            }
            is_enter
        });
    }

    /// Creates a button that posts the message about the field's text. Enter in the field does the same.
    pub(super) fn with_button(&mut self, ui: &Ui, style: Style, label: &str, msg: fn(String) -> Msg) -> Button {
        let field = self.clone();
        let pressed = move || msg(field.value());
        self.on_enter(ui, pressed.clone());
        Button::new(ui, style, label, pressed)
    }

    /// Calls `changed` with the new text after every change.
    pub(super) fn on_change(&mut self, changed: impl Fn(String) + 'static) {
        self.input.set_trigger(fltk::enums::CallbackTrigger::Changed);
        self.input.set_callback(move |input| changed(input.value()));
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32) {
        self.group.widget_resize(x, y, w, h);
        self.input.resize(x + INSET_X, y + INSET_Y, w - 2 * INSET_X, h - 2 * INSET_Y);
    }

    /// Updates the colours. `is_wrong` marks the field as one with an error.
    pub(super) fn sync(&mut self, ui: &Ui, is_wrong: bool) {
        let palette = ui.palette();
        if self.input.text_color() != palette.text.into() || self.input.color() != palette.raised.into() {
            self.input.set_color(palette.raised.into());
            self.input.set_text_color(palette.text.into());
            self.input.set_cursor_color(palette.text.into());
            self.input.set_selection_color(palette.accent_fill.into());
            self.group.redraw();
        }
        if self.is_wrong.replace(is_wrong) != is_wrong {
            self.group.redraw();
        }
    }

    pub(super) fn hint(&mut self, hint: &str) {
        if *self.hint.borrow() != hint {
            hint.clone_into(&mut self.hint.borrow_mut());
            self.input.redraw();
        }
    }

    /// Sets whether a password field shows dots in place of its text.
    pub(super) fn conceal(&mut self, is_concealed: bool) {
        let wanted = if is_concealed { InputType::Secret } else { InputType::Normal };
        if self.input.get_type::<InputType>() != wanted {
            self.input.set_type(wanted);
            self.group.redraw();
        }
    }

    pub(super) fn value(&self) -> String {
        self.input.value()
    }

    pub(super) fn set_value(&mut self, value: &str) {
        if self.input.value() != value {
            toolkit::fill_in(&mut self.input, value);
            self.group.redraw();
        }
    }

    pub(super) fn focus(&mut self) {
        let _ = self.input.take_focus();
    }

    /// Selects the whole text, so that typing replaces it.
    pub(super) fn select_all(&mut self) {
        let _ = self.input.set_position(i32::try_from(self.input.value().len()).unwrap_or(i32::MAX));
        let _ = self.input.set_mark(0);
    }

    pub(super) fn shown(&mut self, shown: bool) {
        show(&mut self.group, shown);
    }
}

/// Accessibility node of a field.
struct AccessibleField {
    field: Field,
    kind: FieldKind,
}

impl Accessible for AccessibleField {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let Field { input, hint, is_wrong, name, .. } = &self.field;
        let is_secret = self.kind == FieldKind::Secret || input.get_type::<InputType>() == InputType::Secret;
        let role = if is_secret { Role::PasswordInput } else { Role::TextInput };
        let (name, hint) = (name.borrow(), hint.borrow());
        let mut node = node_of(input, role, if name.is_empty() { &hint } else { &name });
        if !name.is_empty() && !hint.is_empty() {
            node.set_placeholder(hint.as_str());
        }
        if !is_secret {
            node.set_value(input.value());
        }
        if is_wrong.get() {
            node.set_invalid(Invalid::True);
        }
        node.add_action(Action::Focus);
        node.add_action(Action::SetValue);
        nodes.push((ids.whole(), node));
    }

    fn act(&self, _: &Ui, _: Option<u64>, action: Action, text: Option<&str>) {
        let mut field = self.field.clone();
        match (action, text) {
            (Action::Focus, _) => field.focus(),
            (Action::SetValue, Some(text)) => {
                field.set_value(text);
                // This counts as typed by the user.
                field.input.do_callback();
            }
            _ => {}
        }
    }
}

/// Draws the box around a field, behind its text.
pub(super) fn frame(
    group: &mut Group,
    ui: &Ui,
    has_focus: impl Fn() -> bool + 'static,
    is_wrong: impl Fn() -> bool + 'static,
) {
    let ui = ui.clone();
    group.super_draw_first(false);
    group.draw(move |group| {
        let palette = ui.palette();
        let rect = Rect::of(group);
        let edge = match () {
            () if is_wrong() => palette.danger,
            () if has_focus() => palette.accent,
            () => palette.line,
        };
        paint::rounded(rect, sizes::FIELD_RADIUS, palette.raised);
        paint::rounded_line(rect, sizes::FIELD_RADIUS, 1, edge);
    });
}
