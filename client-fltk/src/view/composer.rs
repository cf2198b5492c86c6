//! The composer: the field for writing messages.
//!
//! It uses FLTK's text editor rather than its input widget. The input widget wraps only at spaces and holds at most
//! 1020 bytes per line. In scripts without spaces it splits a character at that limit, and FLTK's repair of that
//! character overflows its buffer. The editor wraps between any two characters.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use accesskit::{Action, Node, NodeId, Role};
use client_core::app::sending::{FIELD_BYTES_MAX, trimmed};
use client_core::app::{App, Msg};
use fltk::app;
use fltk::draw;
use fltk::enums::{Align, Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::text::{Cursor, TextBuffer, TextEditor, WrapMode};
use wire::limits::MESSAGE_TEXT_BYTES_MAX;

use super::accessibility::node_of;
use super::field::frame;
use super::ui::{Accessible, NodeIds};
use super::{Ui, enable, show};
use crate::look::paint::{self, PLAIN, Rect};
use crate::look::{sizes, toolkit};

/// Distance between the edge of the field and its text, which begins at the top.
const INSET_X: i32 = 10;
const INSET_Y: i32 = 10;

/// Pixels that the editor leaves free beside its lines, on both sides together.
const MARGINS: i32 = 8;

/// Editor in a box with rounded corners.
#[derive(Clone)]
pub(super) struct Composer {
    group: Group,
    editor: TextEditor,
    buffer: TextBuffer,
    hint: Rc<RefCell<String>>,
    /// True while the program itself changes the text, which is not reported.
    is_quiet: Rc<Cell<bool>>,
}

impl Composer {
    pub(super) fn new(ui: &Ui) -> Self {
        let mut group = super::begin_group(FrameType::NoBox);
        let buffer = TextBuffer::default();
        let mut editor = TextEditor::new(0, 0, 0, 0, None);
        editor.set_buffer(buffer.clone());
        editor.set_scrollbar_align(Align::Center);
        editor.set_tab_nav(true);
        editor.set_cursor_style(Cursor::Simple);
        editor.set_frame(FrameType::FlatBox);
        editor.set_text_size(sizes::TEXT);
        group.end();
        group.resizable(&editor);
        {
            let editor = editor.clone();
            frame(&mut group, ui, move || editor.has_focus(), || false);
        }
        let hint = Rc::new(RefCell::new(String::new()));
        {
            let (ui, hint, buffer) = (ui.clone(), Rc::clone(&hint), buffer.clone());
            editor.draw(move |editor| {
                if buffer.length() == 0 {
                    let rect = Rect::new(editor.x() + 3, editor.y() + 1, editor.w() - 6, sizes::LINE - 2);
                    paint::line(&hint.borrow(), rect, PLAIN, ui.palette().text_dim);
                }
            });
        }
        let composer = Self { group, editor, buffer, hint, is_quiet: Rc::default() };
        ui.add_accessible(&composer.editor, AccessibleComposer(composer.clone()));
        composer
    }

    /// Calls `handle` with each event, before the field itself, and with whether the field is empty. If it returns
    /// true, nothing else is done.
    pub(super) fn on_event(&mut self, ui: &Ui, handle: impl Fn(bool, Event) -> bool + 'static) {
        let (ui, mut group, buffer) = (ui.clone(), self.group.clone(), self.buffer.clone());
        let mut is_dropping = false;
        self.editor.super_handle_first(false);
        self.editor.handle(move |_, event| {
            is_dropping |= event == Event::DndRelease;
            if event == Event::Paste && ui.files.offer_listed(&app::event_text(), std::mem::take(&mut is_dropping)) {
                return true;
            }
            // Some programs hand out their picture even when they are asked for text. An empty paste would erase the selection.
            if event == Event::Paste && (app::event_length() == 0 || app::event_text().contains("\n\u{1a}\n")) {
                return true;
            }
            if event == Event::KeyDown && super::keys::is_paste() {
                ui.files.offer_clipboard();
            }
            if matches!(event, Event::Focus | Event::Unfocus) {
                group.redraw();
            }
            if handle(buffer.length() == 0, event) {
                return true;
            }
            is_too_much(&buffer, event).then(|| ui.post(Msg::TooLong)).is_some()
        });
    }

    /// Calls `changed` with the new text and the byte of the caret after every change by the user.
    pub(super) fn on_change(&mut self, changed: impl Fn(String, usize) + 'static) {
        let (mut editor, is_quiet, whole) = (self.editor.clone(), Rc::clone(&self.is_quiet), self.buffer.clone());
        self.buffer.add_modify_callback(move |at, inserted, deleted, _, _| {
            if inserted > 0 || deleted > 0 {
                // The hint has to appear or disappear.
                editor.redraw();
                if !is_quiet.get() {
                    // The editor has not moved its caret yet.
                    changed(whole.text(), usize::try_from(at + inserted).unwrap_or(0));
                }
            }
        });
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32) {
        let (is_other_width, is_other_height) = (self.group.w() != w, self.group.h() != h);
        self.group.widget_resize(x, y, w, h);
        self.editor.resize(x + INSET_X, y + INSET_Y, w - 2 * INSET_X, h - 2 * INSET_Y);
        if is_other_width {
            // Wrapping at the editor's own bounds would reserve space for a scroll bar.
            self.editor.wrap_mode(WrapMode::AtPixel, self.editor.w() - MARGINS);
        }
        if is_other_height {
            // Lines that were scrolled out of a shorter field fit again.
            self.editor.scroll(1, 0);
            self.editor.show_insert_position();
        }
    }

    /// Height that each further line adds to the field.
    pub(super) fn line() -> i32 {
        PLAIN.set();
        draw::height()
    }

    /// Updates the colours from the state.
    pub(super) fn sync(&mut self, ui: &Ui) {
        let palette = ui.palette();
        if self.editor.text_color() != palette.text.into() || self.editor.color() != palette.raised.into() {
            self.editor.set_color(palette.raised.into());
            self.editor.set_text_color(palette.text.into());
            self.editor.set_cursor_color(palette.text.into());
            self.editor.set_selection_color(palette.accent_fill.into());
            self.group.redraw();
        }
    }

    pub(super) fn hint(&mut self, hint: &str) {
        if *self.hint.borrow() != hint {
            hint.clone_into(&mut self.hint.borrow_mut());
            self.editor.redraw();
        }
    }

    pub(super) fn value(&self) -> String {
        self.buffer.text()
    }

    pub(super) fn set_value(&mut self, value: &str) {
        if self.value() != value {
            self.is_quiet.set(true);
            toolkit::fill(&mut self.buffer, value);
            self.is_quiet.set(false);
            self.editor.set_insert_position(self.buffer.length());
            self.editor.show_insert_position();
            self.group.redraw();
        }
    }

    /// Inserts a text at the caret, as if it was typed.
    pub(super) fn insert(&mut self, text: &str) {
        let at = self.editor.insert_position();
        toolkit::insert(&mut self.buffer, at, text);
        self.set_caret(at as usize + text.len());
        self.focus();
    }

    /// Moves the caret to a byte of the text.
    pub(super) fn set_caret(&mut self, at: usize) {
        self.editor.set_insert_position(i32::try_from(at).unwrap_or(i32::MAX).min(self.buffer.length()));
        self.editor.show_insert_position();
    }

    /// Takes the text out of the field to send it. Spaces alone stay in the field, and an empty text is returned.
    /// `None`: the text is too long for one message, and stays too.
    ///
    /// This has to happen at the event itself, because whatever is typed next belongs to the next message.
    pub(super) fn take(&mut self) -> Option<String> {
        let text = self.value();
        if text.trim().is_empty() {
            return Some(String::new());
        }
        if trimmed(&text).len() > MESSAGE_TEXT_BYTES_MAX {
            return None;
        }
        self.set_value("");
        Some(text)
    }

    pub(super) fn focus(&mut self) {
        let _ = self.editor.take_focus();
    }

    /// Takes focus and the current key, which another widget has declined. Returns false if the user cannot write.
    pub(super) fn take_key(&mut self) -> bool {
        !self.has_focus()
            && self.editor.visible_r()
            && self.editor.take_focus().is_ok()
            && self.editor.handle_event(Event::KeyDown)
    }

    pub(super) fn has_focus(&self) -> bool {
        self.editor.has_focus()
    }

    pub(super) fn enable(&mut self, enabled: bool) {
        enable(&mut self.group, enabled);
    }

    pub(super) fn shown(&mut self, shown: bool) {
        show(&mut self.group, shown);
    }

    /// Takes focus back from a confirmation prompt.
    ///
    /// This has to happen at the event itself, because whatever is typed next belongs into this field.
    pub(super) fn refocus(&mut self) {
        self.shown(true);
        self.focus();
    }
}

/// Accessibility node of the composer.
struct AccessibleComposer(Composer);

impl Accessible for AccessibleComposer {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let Composer { editor, buffer, hint, .. } = &self.0;
        let mut node = node_of(editor, Role::MultilineTextInput, &hint.borrow());
        node.set_value(buffer.text());
        if !editor.active_r() {
            node.set_disabled();
        }
        node.add_action(Action::Focus);
        node.add_action(Action::SetValue);
        nodes.push((ids.whole(), node));
    }

    fn act(&self, _: &Ui, _: Option<u64>, action: Action, text: Option<&str>) {
        let mut composer = self.0.clone();
        match (action, text) {
            (Action::Focus, _) => composer.focus(),
            // This counts as typed by the user, so the change is reported.
            (Action::SetValue, Some(text)) if text.len() <= FIELD_BYTES_MAX => {
                toolkit::fill(&mut composer.buffer, text)
            }
            _ => {}
        }
    }
}

/// Whether the field would have too many bytes after an event. The event is dropped then, and the present text stays.
fn is_too_much(buffer: &TextBuffer, event: Event) -> bool {
    if !matches!(event, Event::Paste | Event::KeyDown) {
        return false;
    }
    let text = app::event_text();
    let is_text = event == Event::Paste || text.chars().next().is_some_and(|c| !c.is_control());
    let length = usize::try_from(buffer.length()).unwrap_or(0);
    is_text && length + text.len() > FIELD_BYTES_MAX
}
