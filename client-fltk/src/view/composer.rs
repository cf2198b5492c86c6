//! The composer: the field for writing messages, which also takes files.

use std::cell::Cell;
use std::ops::{Deref, DerefMut};

use client_core::app::Msg;
use client_core::app::composer::fits_one_message;
use fltk::app;
use fltk::enums::Event;
use fltk::prelude::*;

use super::Ui;
use super::field::{Field, FieldKind};

#[derive(Clone)]
pub(super) struct Composer(Field);

impl Composer {
    pub(super) fn new(ui: &Ui) -> Self {
        Self(Field::new(ui, FieldKind::Message, ""))
    }

    /// Like [`Field::on_event`], but drops and pastes are checked for files here and are not passed to `handle`.
    pub(super) fn on_event(&mut self, ui: &Ui, handle: impl Fn(&Field, Event) -> bool + 'static) {
        let ui = ui.clone();
        let is_dropping = Cell::new(false);
        self.0.on_event(move |field, event| match event {
            Event::DndRelease => {
                is_dropping.set(true);
                false
            }
            Event::Paste if is_dropping.take() => ui.files.offer_dropped(&app::event_text()),
            Event::Paste if ["/", "file://"].iter().any(|start| app::event_text().starts_with(start)) => {
                ui.files.offer_copied_files()
            }
            // Ignore pasted text that has the PNG signature. Some programs return their picture even when they are
            // asked for text.
            Event::Paste => app::event_text().contains("\n\u{1a}\n"),
            // A selection that was kept while the focus was elsewhere gets its formatting bar back.
            Event::Focus if field.has_selection() => {
                ui.post(Msg::Tick);
                handle(field, event)
            }
            _ => handle(field, event),
        });
    }

    /// Empties the field and returns its text for sending. Text that is only whitespace stays in the field, and an
    /// empty string is returned. Text that is too long for one message also stays, and `None` is returned.
    ///
    /// Call this while handling the key or click itself, because whatever is typed next belongs to the next message.
    pub(super) fn take(&self) -> Option<String> {
        let text = self.value();
        if text.trim().is_empty() {
            return Some(String::new());
        }
        if !fits_one_message(&text) {
            return None;
        }
        self.set_value("");
        Some(text)
    }

    /// Moves the focus to the composer and passes it the current key event, which another widget has not handled.
    /// Returns false if the composer cannot take the key.
    pub(super) fn take_key(&self) -> bool {
        !self.has_focus()
            && self.widget.visible_r()
            && self.widget.clone().take_focus().is_ok()
            && self.widget.clone().handle_event(Event::KeyDown)
    }
}

impl Deref for Composer {
    type Target = Field;

    fn deref(&self) -> &Field {
        &self.0
    }
}

impl DerefMut for Composer {
    fn deref_mut(&mut self) -> &mut Field {
        &mut self.0
    }
}
