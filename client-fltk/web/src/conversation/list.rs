//! Keeps the timeline's visible rows in the DOM, reusing the elements of rows that have not changed.

use std::collections::HashMap;
use std::mem;
use std::ops::Range;

use client_core::app::App;
use client_core::app::chat::{Pane, RowId};
use wasm_bindgen::JsCast;
use web_sys::{DomRect, Element, FocusOptions, HtmlElement, Node};

use super::row::{Row, describe};
use crate::leptos::prelude::*;

/// Row with its element.
pub(super) struct Entry {
    row: Row,
    pub(super) element: HtmlElement,
    /// Whether the row below belongs to the same group of messages as this row.
    continues: bool,
}

impl Entry {
    fn build(app: &App, pane: Pane, row: Row) -> Option<Self> {
        // Keep only the element. A row is never updated in place, so Leptos's state for updates is not needed.
        let element = row.view(app, pane).build().elements().pop()?.unchecked_into();
        Some(Self { row, element, continues: false })
    }

    pub(super) fn id(&self) -> RowId {
        self.row.id
    }

    pub(super) fn rect(&self) -> DomRect {
        self.element.get_bounding_client_rect()
    }
}

/// Consecutive rows, from top to bottom.
pub(super) struct List {
    pub(super) pane: Pane,
    pub(super) entries: Vec<Entry>,
    /// The row that had the focus when it was removed from the DOM, and that gets it back if it returns. This happens
    /// to the backlog's row while the next messages are fetched.
    lost_focus: Option<RowId>,
}

impl List {
    pub(super) fn new(pane: Pane) -> Self {
        Self { pane, entries: Vec::new(), lost_focus: None }
    }

    /// Makes the rows with these `ids` the children of `parent`. If `has_changed` is true, the view model has changed,
    /// so existing rows are compared with it and rebuilt if necessary.
    ///
    /// Unchanged rows keep their elements, and with them any selected text. Focus moves to the new element of a changed
    /// row, or to `fallback` until the row is back.
    pub(super) fn update(
        &mut self,
        app: &App,
        parent: &Element,
        ids: &[RowId],
        has_changed: bool,
        fallback: &HtmlElement,
    ) {
        let focused = document().active_element();
        let focused_row = focused.as_ref().and_then(|focused| self.containing(focused)).map(Entry::id);
        let awaited_row = self.lost_focus.take().filter(|_| fallback.is_same_node(focused.as_deref()));
        let mut old: HashMap<_, _> = mem::take(&mut self.entries).into_iter().map(|one| (one.id(), one)).collect();
        for &id in ids.iter().rev() {
            let row = if has_changed || !old.contains_key(&id) { describe(app, self.pane, id) } else { None };
            if let (Some(entry), Some(row)) = (old.get_mut(&id), &row) {
                entry.row.update_progress(row, &entry.element);
            }
            let kept = old.get(&id).map(|entry| &entry.row);
            if kept.is_some() && (!has_changed || kept == row.as_ref()) {
                self.entries.extend(old.remove(&id));
            } else if let Some(entry) = row.and_then(|row| Entry::build(app, self.pane, row)) {
                _ = parent.insert_before(&entry.element, self.entries.last().map(|next| next.element.as_ref()));
                self.entries.push(entry);
            }
        }
        // Set an attribute instead of using the selector `:has(+ .continued)`, with which Chromium restyles all rows
        // whenever one is removed.
        let mut continues = false;
        for entry in &mut self.entries {
            if mem::replace(&mut entry.continues, continues) != continues {
                _ = entry.element.toggle_attribute_with_force("data-continues", continues);
            }
            continues = entry.row.is_continued;
        }
        self.entries.reverse();
        old.values().for_each(|entry| entry.element.remove());
        if let Some(id) = focused_row.filter(|id| old.contains_key(id)).or(awaited_row) {
            focus_in_place(self.find(id).map_or(fallback, |entry| &entry.element));
            self.lost_focus = self.find(id).is_none().then_some(id);
        }
    }

    pub(super) fn ids(&self) -> impl DoubleEndedIterator<Item = RowId> {
        self.entries.iter().map(Entry::id)
    }

    pub(super) fn find(&self, id: RowId) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.id() == id)
    }

    pub(super) fn containing(&self, node: &Node) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.element.contains(Some(node)))
    }

    /// Indices of the entries that are at least partly inside `viewport`.
    pub(super) fn visible(&self, viewport: &DomRect) -> Range<usize> {
        let start = self.entries.partition_point(|entry| entry.rect().bottom() <= viewport.top());
        start..start + self.entries[start..].partition_point(|entry| entry.rect().top() < viewport.bottom())
    }
}

/// Focuses an element without scrolling to it.
pub(super) fn focus_in_place(element: &HtmlElement) {
    let options = FocusOptions::new();
    options.set_prevent_scroll(true);
    _ = element.focus_with_options(&options);
}
