//! The composer: the field for writing messages, which also takes files.

use std::cell::Cell;
use std::ops::{Deref, DerefMut};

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

    /// Like [`Field::on_event`], for the events that bring no files.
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
            // Some programs hand out their PNG even when they are asked for text.
            Event::Paste => app::event_text().contains("\n\u{1a}\n"),
            _ => handle(field, event),
        });
    }

    /// Takes the text out of the field to send it. Spaces alone stay in the field, and an empty text is returned.
    /// `None`: the text is too long for one message, and stays too.
    ///
    /// This has to happen at the event itself, because whatever is typed next belongs to the next message.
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

    /// Takes focus and the current key, which another widget has declined. Returns false if the user cannot write.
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
