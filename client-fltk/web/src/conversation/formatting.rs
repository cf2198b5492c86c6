//! Formatting in the composer: its keys, the bar that appears on a selection, and pasting from HTML. The styles are in
//! `formatting.css`.

use std::ops::Range;

use client_core::app::composer::{Clipboard, Format};
use wasm_bindgen::JsCast;
use wasm_bindgen::prelude::wasm_bindgen;
use web_sys::{ClipboardEvent, Event, HtmlTextAreaElement, KeyboardEvent};

use crate::browser::listen;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::widgets::icon;

/// Most lines that are inserted as a step of the undo history. Chromium lays out the field again for each of them.
const UNDOABLE_LINES_MAX: usize = 300;

#[wasm_bindgen]
extern "C" {
    /// Deprecated, but still the only way to change a field without clearing its undo history.
    #[wasm_bindgen(js_namespace = document, js_name = execCommand)]
    fn exec_command(command: &str, shows_ui: bool, value: &str) -> bool;
}

/// Creates the formatting bar of a field, and handles the field's formatting keys and pastes.
pub(super) fn view(field: NodeRef<html::Textarea>) -> AnyView {
    let has_selection = RwSignal::new(false);
    field.on_load(move |field| attach(&field, has_selection));
    let button = |format: Format| {
        html::button()
            .attr("type", "button")
            .class("icon-button")
            // Tab would leave the field and hide the bar, so the keyboard has shortcuts instead.
            .attr("tabindex", "-1")
            .attr("aria-label", format.label())
            .attr("title", format.label())
            .on(ev::click, move |_| _ = field.get_untracked().inspect(|field| toggle(field, format)))
            .child(icon(format.icon()))
            .into_any()
    };
    html::div()
        .class("formatting-bar")
        .attr("role", "toolbar")
        .attr("aria-label", strings::FORMATTING.tr())
        .attr("hidden", move || !has_selection.get())
        // Keep the focus and the selection in the field.
        .on(ev::mousedown, |event| event.prevent_default())
        .child(Vec::from(Format::ALL.map(button)))
        .into_any()
}

fn attach(field: &HtmlTextAreaElement, has_selection: RwSignal<bool>) {
    // Browsers differ in which of these events they fire when a selection appears or is replaced.
    for name in ["selectionchange", "select", "input"] {
        let field = field.clone();
        listen(&document(), name, move |_| {
            _ = has_selection.try_set(field.selection_start().ok() != field.selection_end().ok());
        });
    }
    // Not every browser leaves out the HTML when the user asks for plain text.
    let wants_plain_text = StoredValue::new(false);
    listen(field, "keyup", move |_| wants_plain_text.set_value(false));
    let target = field.clone();
    listen(field, "keydown", move |event| {
        let Some(event) = event.dyn_ref::<KeyboardEvent>() else { return };
        let letter = command_letter(event);
        wants_plain_text.set_value(letter == Some('v') && event.shift_key());
        if let Some(format) = letter.and_then(|letter| Format::of_key(letter, event.shift_key())) {
            event.prevent_default();
            toggle(&target, format);
        }
    });
    let target = field.clone();
    listen(field, "paste", move |event| {
        if !wants_plain_text.get_value() && paste_markup(&target, event.unchecked_ref()).is_some() {
            event.prevent_default();
        }
    });
}

/// Returns the lowercase letter that is pressed with Ctrl, or with Cmd on a Mac, where Ctrl+B moves the caret. A letter
/// of another script counts as the Latin one in its place.
fn command_letter(event: &KeyboardEvent) -> Option<char> {
    let is_apple = window().navigator().user_agent().is_ok_and(|agent| agent.contains("Mac OS"));
    let is_command = if is_apple { event.meta_key() } else { event.ctrl_key() };
    if !is_command || event.alt_key() || event.is_composing() {
        return None;
    }
    let letter = match event.key().parse::<char>().ok()? {
        letter if letter.is_ascii() => letter,
        _ => event.code().strip_prefix("Key")?.parse().ok()?,
    };
    Some(letter.to_ascii_lowercase())
}

fn toggle(field: &HtmlTextAreaElement, format: Format) {
    let text = field.value();
    let Some(edit) = format.toggle(&text, selection(field, &text)) else { return };
    _ = field.focus();
    if !edit.range.is_empty() || !edit.text.is_empty() {
        select(field, &text, edit.range);
        replace_selection(field, &edit.text);
    }
    select(field, &field.value(), edit.selection);
}

/// Pastes the clipboard's HTML as markup. Returns `None` if the browser should paste the plain text.
fn paste_markup(field: &HtmlTextAreaElement, event: &ClipboardEvent) -> Option<()> {
    let data = event.clipboard_data()?;
    let html = data.get_data("text/html").ok()?;
    let plain = data.get_data("text/plain").ok()?;
    let text = field.value();
    let markup = Clipboard { html: &html, plain: &plain }.markup(&text, selection(field, &text))?;
    replace_selection(field, &markup);
    Some(())
}

/// Replaces the selection as if the user had typed a text, which also fires `input`.
fn replace_selection(field: &HtmlTextAreaElement, text: &str) {
    let command = if text.is_empty() { "delete" } else { "insertText" };
    end_undo_step(field);
    if text.lines().count() <= UNDOABLE_LINES_MAX && exec_command(command, false, text) {
        return end_undo_step(field);
    }
    let [start, end] = selected_units(field);
    _ = field.set_range_text_with_start_and_end_and_mode(text, start, end, "end");
    _ = Event::new("input").map(|event| field.dispatch_event(&event));
}

/// Chromium merges all typing into one step of the undo history until the selection changes.
fn end_undo_step(field: &HtmlTextAreaElement) {
    let [start, end] = selected_units(field);
    _ = field.set_selection_range(0, 0);
    _ = field.set_selection_range(start, end);
}

/// The ends of the selection, in UTF-16 code units.
fn selected_units(field: &HtmlTextAreaElement) -> [u32; 2] {
    [field.selection_start(), field.selection_end()].map(|units| units.ok().flatten().unwrap_or(0))
}

/// The selection as a byte range of the field's `text`.
fn selection(field: &HtmlTextAreaElement, text: &str) -> Range<usize> {
    let [start, end] = selected_units(field).map(|units| {
        char::decode_utf16(text.encode_utf16().take(units as usize)).flatten().map(char::len_utf8).sum::<usize>()
    });
    start..end
}

/// Selects a byte range of the field's `text`.
fn select(field: &HtmlTextAreaElement, text: &str, bytes: Range<usize>) {
    let units = |at: usize| text[..text.floor_char_boundary(at)].encode_utf16().count() as u32;
    _ = field.set_selection_range(units(bytes.start), units(bytes.end));
}
