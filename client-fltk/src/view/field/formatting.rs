//! Formatting in the field for messages: toggling a style, and pasting HTML as markup.

use std::mem::take;

use client_core::app::composer::{Clipboard, Format};

use super::Field;
use crate::look::toolkit;
use crate::transfers::clipboard_html;

impl Field {
    pub(in crate::view) fn has_selection(&self) -> bool {
        !self.state.borrow().buffer.selection().is_empty()
    }

    /// Turns a style on or off for the selection or at the caret, as one step of the undo history.
    pub(in crate::view) fn toggle(&self, format: Format) {
        let selection = self.state.borrow().buffer.selection();
        let Some(edit) = format.toggle(&self.value(), selection) else { return };
        self.update(|buffer| buffer.select(edit.range));
        self.insert(&edit.text);
        self.update(|buffer| buffer.select(edit.selection));
    }

    /// Inserts the text that FLTK has delivered, or in its place the markup for the clipboard's HTML.
    pub(super) fn paste(&self, plain: &str) {
        // This program copies no HTML, and could not answer its own request while it waits here.
        let wants_markup = take(&mut self.state.borrow_mut().is_pasting_markup) && !toolkit::has_copied(plain);
        let html = if wants_markup { clipboard_html() } else { None };
        let selection = self.state.borrow().buffer.selection();
        let markup = html.and_then(|html| Clipboard { html: &html, plain }.markup(&self.value(), selection));
        self.insert(markup.as_deref().unwrap_or(plain));
    }
}
