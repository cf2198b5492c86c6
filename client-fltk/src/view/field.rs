//! Text input fields, including the one that the composer is built on.
//!
//! FLTK's own input widgets support only left-to-right text. These fields lay out text in the same way as the timeline,
//! and leave dead keys, input methods and the clipboard to FLTK (ADR 62).

mod buffer;
mod formatting;
mod input;
mod lines;
mod spelling;

use std::cell::{OnceCell, RefCell};
use std::rc::Rc;

use accesskit::{Action, Invalid, Node, NodeId, Role};
use client_core::app::composer::{self, FIELD_BYTES_MAX};
use client_core::app::{App, Msg};
use client_core::icon::Icon;
use client_core::{sanitize, terminal};
use fltk::draw;
use fltk::enums::Event;
use fltk::prelude::*;
use fltk::widget::Widget;
use fltk::window::Window;

use self::buffer::Buffer;
use self::lines::Lines;
use super::accessibility::node_of;
use super::button::{Button, Style};
use super::ui::{Accessible, NodeIds};
use super::{Ui, keys, repaint, show};
use crate::look::paint::{self, PLAIN, Rect};
use crate::look::sizes;

/// Kind of text that a field is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldKind {
    Line,
    Secret,
    Search,
    /// A field of several lines, with space for a button at its right edge.
    Message,
}

impl FieldKind {
    /// Returns the left and right padding around the text, in pixels.
    fn padding(self) -> (i32, i32) {
        match self {
            Self::Line | Self::Secret => (12, 12),
            Self::Search => (38, 12),
            Self::Message => (16, 44),
        }
    }
}

/// Maximum length of the text in a single-line field, in bytes.
const LINE_BYTES_MAX: usize = 1000;

/// A callback that receives the field's new text and the byte offset of the caret.
type OnChange = Box<dyn Fn(String, usize)>;

#[derive(Clone)]
pub(super) struct Field {
    pub(super) widget: Widget,
    ui: Ui,
    kind: FieldKind,
    state: Rc<RefCell<State>>,
    on_change: Rc<OnceCell<OnChange>>,
}

#[derive(Default)]
struct State {
    buffer: Buffer,
    lines: Lines,
    /// Index of the first visible line.
    top: usize,
    /// Horizontal scroll offset of a single-line field, in pixels.
    shift: i32,
    hint: String,
    /// Name for screen readers, which do not read the text that is painted beside the field.
    name: String,
    is_wrong: bool,
    is_concealed: bool,
    /// Whether the text that FLTK delivers next may be replaced with markup for the clipboard's HTML.
    is_pasting_markup: bool,
}

impl Field {
    /// Creates a field. `hint` is shown while it is empty.
    pub(super) fn new(ui: &Ui, kind: FieldKind, hint: &str) -> Self {
        let state = State { hint: hint.to_owned(), is_concealed: kind == FieldKind::Secret, ..State::default() };
        let mut field = Self {
            widget: Widget::new(0, 0, 0, 0, None),
            ui: ui.clone(),
            kind,
            state: Rc::new(state.into()),
            on_change: Rc::default(),
        };
        let drawn = field.clone();
        field.widget.draw(move |_| drawn.draw());
        field.on_event(|_, _| false);
        field.update(|_| ());
        ui.add_accessible(&field.widget, field.clone());
        field
    }

    /// Sets the name for screen readers, if the hint does not serve as one.
    pub(super) fn named(self, name: &str) -> Self {
        self.set_name(name);
        self
    }

    /// Changes the name for screen readers. If it is empty, the hint serves as one.
    pub(super) fn set_name(&self, name: &str) {
        name.clone_into(&mut self.state.borrow_mut().name);
    }

    /// Calls `handle` with each event, before the field itself. If it returns true, nothing else is done.
    ///
    /// The window is updated after each handled key, before FLTK delivers the next one, because a key may empty the
    /// field, remove it or move the focus.
    pub(super) fn on_event(&mut self, handle: impl Fn(&Field, Event) -> bool + 'static) {
        let field = self.clone();
        self.widget.handle(move |_, event| {
            let is_handled = handle(&field, event) || field.handle(event);
            if is_handled && event == Event::KeyDown {
                field.ui.flush();
            }
            is_handled
        });
    }

    /// Posts the message that `pressed` returns when Enter is pressed.
    pub(super) fn on_enter<M: Into<Msg>>(&mut self, ui: &Ui, pressed: impl Fn() -> M + 'static) {
        let ui = ui.clone();
        self.on_event(move |_, event| {
            let is_enter = event == Event::KeyDown && keys::is_enter();
            if is_enter {
                ui.post(pressed());
            }
            is_enter
        });
    }

    /// Creates a button that passes the field's text to `msg` and posts the result. Pressing Enter in the field does
    /// the same.
    pub(super) fn with_button<M: Into<Msg> + 'static>(
        &mut self,
        ui: &Ui,
        style: Style,
        label: &str,
        msg: fn(String) -> M,
    ) -> Button {
        let field = self.clone();
        let pressed = move || msg(field.value());
        self.on_enter(ui, pressed.clone());
        Button::new(ui, style, label, pressed)
    }

    /// Calls `changed` with the text and the byte offset of the caret after every change by the user.
    pub(super) fn on_change(&self, changed: impl Fn(String, usize) + 'static) {
        self.on_change.get_or_init(|| Box::new(changed));
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32) {
        let is_resized = (self.widget.w(), self.widget.h()) != (w, h);
        self.widget.resize(x, y, w, h);
        if is_resized {
            self.update(|_| ());
        }
    }

    /// Number of lines at the present width, or a lower bound for a very long text.
    pub(super) fn line_count(&self) -> usize {
        self.state.borrow().lines.count()
    }

    /// Marks the field as one with an error.
    pub(super) fn set_wrong(&self, is_wrong: bool) {
        self.state.borrow_mut().is_wrong = is_wrong;
    }

    pub(super) fn hint(&self, hint: &str) {
        hint.clone_into(&mut self.state.borrow_mut().hint);
    }

    /// Sets whether the field shows dots in place of its text.
    pub(super) fn conceal(&self, is_concealed: bool) {
        self.state.borrow_mut().is_concealed = is_concealed;
        self.update(|_| ());
    }

    pub(super) fn value(&self) -> String {
        self.state.borrow().buffer.text.clone()
    }

    /// Replaces the text and clears the undo history, so that Undo cannot bring back a password or another
    /// conversation's draft.
    pub(super) fn set_value(&self, value: &str) {
        if value.is_empty() || self.state.borrow().buffer.text != value {
            self.update(|buffer| *buffer = Buffer::new(&sanitize::plain(value)));
        }
    }

    /// Replaces the selection, as if the user had typed a text.
    pub(super) fn insert(&self, text: &str) {
        let text = if text.contains(terminal::ESCAPE) { terminal::stripped(text) } else { text.replace("\r\n", "\n") };
        let text = sanitize::plain(&text);
        let state = self.state.borrow();
        let kept = state.buffer.text.len() - state.buffer.selection().len();
        drop(state);
        if self.kind != FieldKind::Message {
            let line = text.trim_end_matches('\n').replace('\n', " ");
            self.edit(|buffer| buffer.insert(&line[..line.floor_char_boundary(LINE_BYTES_MAX.saturating_sub(kept))]));
        } else if kept + text.len() > FIELD_BYTES_MAX && !text.is_empty() {
            self.ui.post(composer::Input::TooLong);
        } else {
            self.edit(|buffer| buffer.insert(&text));
        }
    }

    /// Moves the caret to the byte offset `at`. If `selects` is true, the selection is extended to it.
    pub(super) fn move_to(&self, at: usize, selects: bool) {
        self.update(|buffer| buffer.move_to(at, selects));
    }

    /// Selects the whole text, so that typing replaces it.
    pub(super) fn select_all(&self) {
        self.update(|buffer| buffer.select(0..usize::MAX));
    }

    pub(super) fn focus(&self) {
        _ = self.widget.clone().take_focus();
    }

    pub(super) fn has_focus(&self) -> bool {
        self.widget.has_focus()
    }

    pub(super) fn shown(&self, shown: bool) {
        show(&mut self.widget.clone(), shown);
    }

    /// Number of lines that fit in the field's height.
    fn rows(&self) -> usize {
        ((self.widget.h() - 12) / sizes::LINE).max(1) as usize
    }

    /// The rectangle in which the text is drawn, in window coordinates.
    fn area(&self) -> Rect {
        let rect = Rect::of(&self.widget);
        let (left, right) = self.kind.padding();
        let h = self.rows() as i32 * sizes::LINE;
        Rect::new(rect.x + left, rect.y + (rect.h - h) / 2, (rect.w - left - right).max(1), h)
    }

    /// Like [`Field::update`], but also passes the new text to the [`Field::on_change`] callback.
    fn edit(&self, change: impl FnOnce(&mut Buffer)) {
        self.update(change);
        if let Some(changed) = self.on_change.get() {
            changed(self.value(), self.state.borrow().buffer.caret);
        }
    }

    /// Changes the buffer, lays it out again, and scrolls the caret into view.
    fn update(&self, change: impl FnOnce(&mut Buffer)) {
        let State { buffer, lines, top, shift, is_concealed, .. } = &mut *self.state.borrow_mut();
        let width = self.area().w;
        let had_selection = !buffer.selection().is_empty();
        change(buffer);
        let wraps = self.kind == FieldKind::Message;
        // The formatting bar appears and disappears with the selection.
        if wraps && had_selection == buffer.selection().is_empty() {
            self.ui.post(Msg::Tick);
        }
        *lines = if wraps {
            Lines::wrapped(&buffer.text, buffer.caret, width)
        } else {
            Lines::single(&buffer.text, *is_concealed, width)
        };
        let (line, x) = lines.locate(buffer.caret);
        *top =
            (*top).clamp((line + 1).saturating_sub(self.rows()), line).min(lines.count().saturating_sub(self.rows()));
        *shift = if wraps || (0..=width).contains(&x) { 0 } else { (*shift).clamp(x - width, x) };
        repaint(&self.widget);
    }

    fn draw(&self) {
        let state = self.state.borrow();
        let palette = self.ui.palette();
        let rect = Rect::of(&self.widget);
        let area = self.area();
        let radius = if self.kind == FieldKind::Message { 22 } else { sizes::FIELD_RADIUS };
        let edge = if state.is_wrong {
            palette.danger
        } else if self.has_focus() {
            palette.accent
        } else {
            palette.line
        };
        paint::boxed(rect, radius, palette.raised, edge);
        if self.kind == FieldKind::Search {
            paint::icon(Icon::Search, Rect { w: 40, ..rect }, 18, palette.text_dim);
        }
        if state.buffer.text.is_empty() {
            paint::label(&state.hint, area, PLAIN, palette.text_dim);
        }
        let selection = if self.has_focus() || self.ui.has_menu() { state.buffer.selection() } else { 0..0 };
        draw::push_clip(area.x - 2, area.y, area.w + 4, area.h);
        state.lines.draw(state.top, Rect { x: area.x - state.shift, ..area }, selection, palette);
        // The word at the caret may be unfinished.
        for word in self.mistakes().into_iter().filter(|word| word.end != state.buffer.caret || !self.has_focus()) {
            state.lines.underline(state.top, area, word, palette.danger);
        }
        if self.has_focus() {
            let (line, x) = state.lines.locate(state.buffer.caret);
            let x = area.x + (x - state.shift).clamp(0, area.w);
            let y = area.y + (line as i32 - state.top as i32) * sizes::LINE;
            paint::vertical(x, y + 1, sizes::LINE - 2, palette.text);
            // Tell the input method where the caret is, so that it shows its candidates there.
            if let Some(window) = self.widget.window().and_then(|it| Window::from_dyn_widget_ptr(it.as_widget_ptr())) {
                draw::set_spot(PLAIN.font(), PLAIN.size, x, y + sizes::LINE, area.w, area.h, &window);
            }
        }
        draw::pop_clip();
    }
}

impl Accessible for Field {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let State { buffer, hint, name, is_wrong, is_concealed, .. } = &*self.state.borrow();
        let role = match self.kind {
            FieldKind::Message => Role::MultilineTextInput,
            FieldKind::Line | FieldKind::Search if !is_concealed => Role::TextInput,
            _ => Role::PasswordInput,
        };
        let mut node = node_of(&self.widget, role, if name.is_empty() { hint } else { name });
        if !name.is_empty() && !hint.is_empty() {
            node.set_placeholder(hint.as_str());
        }
        if role != Role::PasswordInput {
            node.set_value(buffer.text.as_str());
        }
        if *is_wrong {
            node.set_invalid(Invalid::True);
        }
        if !self.widget.active_r() {
            node.set_disabled();
        }
        node.add_action(Action::Focus);
        node.add_action(Action::SetValue);
        nodes.push((ids.whole(), node));
    }

    fn act(&self, _: &Ui, _: Option<u64>, action: Action, text: Option<&str>) {
        match (action, text) {
            (Action::Focus, _) => self.focus(),
            (Action::SetValue, Some(text)) => {
                self.select_all();
                self.insert(text);
            }
            _ => {}
        }
    }
}
