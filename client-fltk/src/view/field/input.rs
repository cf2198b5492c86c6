//! Mouse and keyboard input of a field.

use client_core::app::{Menu, MenuItem};
use client_core::icon::Icon;
use client_core::layout::word_at;
use fltk::app::{self, MouseButton};
use fltk::draw;
use fltk::enums::{Cursor, Event, Key};
use fltk::prelude::*;

use super::buffer::Buffer;
use super::{Field, FieldKind};
use crate::look::{sizes, toolkit};
use crate::strings;
use crate::view::keys::{self, InField};
use crate::view::pop_up::Choice;
use crate::view::{repaint, wheel};

impl Field {
    /// Handles an FLTK event, and returns whether the field has consumed it.
    pub(super) fn handle(&self, event: Event) -> bool {
        match event {
            Event::Enter | Event::Move => {
                draw::set_cursor(Cursor::Insert);
                return true;
            }
            Event::Leave => draw::set_cursor(Cursor::Default),
            Event::Focus if app::event_key() == Key::Tab && self.kind != FieldKind::Message => self.select_all(),
            Event::Focus | Event::Unfocus | Event::DndEnter | Event::DndDrag => {}
            Event::DndRelease => self.focus(),
            Event::Paste if app::event_length() > 0 => self.paste(&app::event_text()),
            Event::Push => self.pushed(),
            Event::Drag if app::event_mouse_button() == MouseButton::Left && !app::event_is_click() => {
                self.move_to(self.under_mouse(), true)
            }
            Event::Released => self.selected().into_iter().for_each(|text| toolkit::select(&text)),
            Event::MouseWheel if self.kind == FieldKind::Message && app::event_inside_widget(&self.widget) => {
                let mut state = self.state.borrow_mut();
                let last = state.lines.count().saturating_sub(self.rows());
                state.top = state.top.saturating_add_signed(wheel().unwrap_or(0) as isize).min(last);
            }
            Event::KeyDown => return self.key(),
            _ => return false,
        }
        repaint(&self.widget);
        true
    }

    fn under_mouse(&self) -> usize {
        let area = self.area();
        let state = self.state.borrow();
        // A click in the padding above or below the text counts as a click on the nearest line.
        let y = if app::event_inside_widget(&self.widget) {
            app::event_y().min(area.y + area.h - 1).max(area.y)
        } else {
            app::event_y()
        };
        state
            .lines
            .position(state.top as i32 + (y - area.y).div_euclid(sizes::LINE), app::event_x() - area.x + state.shift)
    }

    fn pushed(&self) {
        self.focus();
        let at = self.under_mouse();
        match (app::event_mouse_button(), app::event_clicks_num()) {
            (MouseButton::Right, _) => self.show_menu(app::event_coords(), at),
            (MouseButton::Middle, _) => {
                self.move_to(at, false);
                self.state.borrow_mut().is_pasting_markup = false;
                app::paste_text2(&self.widget);
            }
            (_, 0) => self.move_to(at, app::is_event_shift()),
            (_, 1) if self.kind != FieldKind::Secret => self.update(|buffer| buffer.select(word_at(&buffer.text, at))),
            _ => self.select_all(),
        }
    }

    /// Opens the menu at the point `at`, for the word at the byte offset `offset`.
    fn show_menu(&self, at: (i32, i32), offset: usize) {
        let item = |icon, label, letter, action| {
            let field = self.clone();
            let choice = Choice::new(move || _ = field.perform(action));
            MenuItem { shortcut: Some(letter), ..MenuItem::new(icon, label, choice) }
        };
        let mut clipboard = Vec::new();
        if self.selected().is_some() {
            clipboard.push(item(Icon::Cut, strings::CUT.tr(), 'x', InField::Cut));
            clipboard.push(item(Icon::Copy, strings::COPY_TEXT.tr(), 'c', InField::Copy));
        }
        clipboard.push(item(Icon::Paste, strings::PASTE.tr(), 'v', InField::Paste));
        let editing = vec![
            item(Icon::Select, strings::SELECT_ALL_TEXT.tr(), 'a', InField::SelectAll),
            item(Icon::Reply, strings::UNDO_TYPING.tr(), 'z', InField::Undo),
        ];
        self.ui.pop_up(
            at,
            Menu::of_groups([
                self.correction_items(offset),
                clipboard,
                editing,
                Vec::from_iter(self.spelling_switch()),
            ]),
        );
    }

    /// The selected text, unless it is concealed.
    fn selected(&self) -> Option<String> {
        let state = self.state.borrow();
        Some(state.buffer.text[state.buffer.selection()].to_owned())
            .filter(|text| !text.is_empty() && !state.is_concealed)
    }

    fn key(&self) -> bool {
        // Check for the command key explicitly, because FLTK mistakes a shortcut with a non-ASCII letter for typed
        // text.
        let Some(replaced) = app::compose().filter(|_| !keys::is_command()) else {
            return keys::in_field().is_some_and(|action| self.perform(action));
        };
        // An input method replaces the provisional text that it has inserted so far, which is `replaced` bytes long.
        if replaced > 0 {
            self.update(|buffer| buffer.select(buffer.caret.saturating_sub(replaced as usize)..buffer.caret));
        }
        let text = crate::platform::typed_text();
        if replaced > 0 || !text.is_empty() {
            self.insert(&text);
        }
        true
    }

    /// Carries out an editing action. Returns false if the action does not apply to this kind of field.
    fn perform(&self, action: InField) -> bool {
        let selects = app::is_event_shift();
        let state = self.state.borrow();
        let (line, x) = state.lines.locate(state.buffer.caret);
        let selection = state.buffer.selection();
        let to = match action {
            InField::Line(_) | InField::LineFeed | InField::Format(_) if self.kind != FieldKind::Message => {
                return false;
            }
            InField::Line(by) => state.lines.position(line as i32 + by, x),
            InField::Step { is_right, by_word } => match is_right != state.lines.is_rtl(line) {
                is_forward if selects || by_word || selection.is_empty() => state.buffer.neighbour(is_forward, by_word),
                true => selection.end,
                false => selection.start,
            },
            InField::LineStart => state.lines.ends(line).0,
            InField::LineEnd => state.lines.ends(line).1,
            InField::Start => 0,
            InField::End => usize::MAX,
            InField::Delete { is_forward, by_word } if selection.is_empty() => {
                state.buffer.neighbour(is_forward, by_word)
            }
            _ => state.buffer.caret,
        };
        drop(state);
        match action {
            InField::Line(_)
            | InField::Step { .. }
            | InField::LineStart
            | InField::LineEnd
            | InField::Start
            | InField::End => self.move_to(to, selects),
            InField::Delete { .. } => {
                self.move_to(to, true);
                self.insert("");
            }
            InField::LineFeed => self.insert("\n"),
            InField::SelectAll => self.select_all(),
            InField::Copy | InField::Cut => {
                if self.selected().inspect(|text| toolkit::copy(text)).is_some() && action == InField::Cut {
                    self.insert("");
                }
            }
            InField::Format(format) => self.toggle(format),
            InField::Paste => {
                self.state.borrow_mut().is_pasting_markup = self.kind == FieldKind::Message && !keys::is_plain_paste();
                // Paste the text before looking for a picture. On Windows, FLTK gives up if another thread has the
                // clipboard open.
                app::paste_text(&self.widget);
                if self.kind == FieldKind::Message {
                    self.ui.files.offer_clipboard();
                }
            }
            InField::Undo => self.edit(Buffer::undo),
            InField::Redo => self.edit(Buffer::redo),
            InField::Menu => self.show_menu((self.widget.x(), self.widget.y()), to),
        }
        true
    }
}
