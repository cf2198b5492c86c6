//! The field for writing messages, and its button.

use client_core::app::composer::{FIELD_BYTES_MAX, Input, fits_one_message, trimmed};
use client_core::app::{Action, Cmd, EmojiTarget, FileAction};
use wasm_bindgen::JsCast;
use web_sys::{HtmlElement, KeyboardEvent};

use super::list::focus_in_place;
use super::log::Log;
use crate::browser::listen;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::media::is_touch;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, icon};

/// `keyCode` of a key that an input method has consumed.
const KEY_CODE_IME: u32 = 229;

/// Maximum number of bytes of the text that are copied to determine the field's height. That many fill more lines than
/// the field ever shows.
const MIRRORED_BYTES_MAX: usize = 4096;

/// CSS selector of the field.
const FIELD: &str = ".composer textarea";

/// Handle to the field.
#[derive(Clone, Copy)]
pub(super) struct Composer {
    ui: Ui,
    log: Log,
    field: NodeRef<html::Textarea>,
    /// Id of the conversation that the text in the field is for. If the id is provisional, the view model translates it
    /// to the real one.
    recipient: StoredValue<u64>,
    /// The beginning of the field's text. An invisible copy of it makes the field grow, because only recent browsers
    /// support `field-sizing`.
    mirror: RwSignal<String>,
}

impl Composer {
    pub(super) fn new(ui: Ui, log: Log) -> Self {
        Self { ui, log, field: NodeRef::new(), recipient: StoredValue::new(0), mirror: RwSignal::default() }
    }

    pub(super) fn view(self, is_hidden: Memo<bool>) -> AnyView {
        let ui = self.ui;
        ui.on_command(move |cmd| match cmd {
            Cmd::Write { conversation, text } => {
                self.recipient.set_value(*conversation);
                self.set_text(text);
            }
            Cmd::Insert(text) => {
                let Some(field) = self.field.get_untracked() else { return };
                let [start, end] =
                    [field.selection_start(), field.selection_end()].map(|at| at.ok().flatten().unwrap_or(0));
                _ = field.set_range_text_with_start_and_end_and_mode(text, start, end, "end");
                self.handle_input();
            }
            &Cmd::Caret(at) => {
                let at = self.text().get(..at).map_or(0, |before| before.encode_utf16().count()) as u32;
                self.field.get_untracked().inspect(|field| _ = field.set_selection_range(at, at));
            }
            _ => {}
        });
        listen(&window(), "keydown", move |event| _ = event.dyn_ref().map(|event| self.take_stray_key(event)));
        // Clear the field when no conversation is open, so that a draft does not stay in the page after a logout.
        let is_closed = ui.memo(|app| app.chat().is_none());
        widgets::effect(move || {
            if is_closed.get() {
                self.set_text("");
            }
        });
        let placeholder = ui.memo(|app| app.chat().map(|chat| chat.composer.placeholder(&app.model)));
        let is_disabled = ui.memo(|app| app.chat().is_some_and(|chat| chat.why_disabled().is_some()));
        let field = html::textarea()
            .node_ref(self.field)
            .attr("rows", "1")
            .attr("dir", "auto")
            .attr("aria-label", strings::COMPOSER.tr())
            .attr("placeholder", move || placeholder.get())
            .attr("disabled", move || is_disabled.get())
            .on(ev::input, move |_| self.handle_input())
            .on(ev::keydown, move |event| self.handle_key(&event))
            .on(ev::blur, move |_| ui.post(Input::Left));
        let send = html::button()
            .attr("type", "button")
            .class("send")
            .attr("aria-label", strings::SEND_MESSAGE.tr())
            .attr("disabled", move || is_disabled.get())
            // Keep the focus in the field, so that a phone's keyboard stays open.
            .on(ev::mousedown, |event| event.prevent_default())
            .on(ev::click, move |_| self.send())
            .child(icon(Icon::Send));
        let emoji = widgets::icon_button(Icon::Smile, strings::EMOJI.tr(), move |_| {
            ui.post(Action::PickEmoji(EmojiTarget::Composer))
        });
        let field = html::div()
            .class("composer-field")
            .attr("data-text", move || self.mirror.get())
            .attr("data-placeholder", move || placeholder.get())
            .child(field)
            .child(emoji);
        let attach =
            move |_| ui.post_from(|app| app.chat()?.composer.may_attach(&app.model).then_some(FileAction::Choose));
        let parts = vec![
            widgets::icon_button(Icon::Paperclip, strings::ATTACH.tr(), attach),
            field.into_any(),
            send.into_any(),
            super::voice::view(ui),
            super::formatting::view(self.field),
        ];
        html::div().class("composer").attr("hidden", move || is_hidden.get()).child(parts).into_any()
    }

    /// Focuses the field when the user types or pastes text elsewhere in the conversation. The browser then inserts
    /// that text into the field.
    fn take_stray_key(self, event: &KeyboardEvent) {
        let is_on = widgets::is_focus_on;
        // Windows reports AltGr as Ctrl and Alt.
        let is_command = event.meta_key() || (event.ctrl_key() && !event.alt_key());
        let is_text = match event.key().as_str() {
            key if is_command => key.eq_ignore_ascii_case("v"),
            " " => !is_on("button, input, audio, video"),
            "Dead" | "Process" | "Backspace" => true,
            key => key.chars().count() == 1,
        };
        let is_stray =
            is_on(".conversation *, .beside *") || (is_on("body") && self.ui.with(|app| !app.panel().is_open()));
        let is_in_picker = is_on(&format!("{0}, {0} *", super::emoji::PICKER));
        if is_text && is_stray && !is_in_picker && !event.default_prevented() {
            self.field.get_untracked().inspect(|field| _ = field.focus());
        }
    }

    /// Focuses the composer if no visible element has the focus.
    pub(super) fn recover_focus(self) {
        let focused = document().active_element();
        if focused.is_none_or(|focused| focused.tag_name() == "BODY" || focused.client_height() == 0) {
            focus(self.ui);
        }
    }

    fn text(self) -> String {
        self.field.get_untracked().map(|field| field.value()).unwrap_or_default()
    }

    fn set_text(self, text: &str) {
        if let Some(field) = self.field.get_untracked() {
            field.set_value(text);
        }
        self.resize_for(text);
    }

    fn resize_for(self, text: &str) {
        self.mirror.set(text[..text.floor_char_boundary(MIRRORED_BYTES_MAX)].to_owned());
    }

    fn handle_input(self) {
        let conversation = self.recipient.get_value();
        let text = self.text();
        if text.len() > FIELD_BYTES_MAX {
            self.ui.with(|app| self.set_text(app.chat().map_or("", |chat| chat.composer.text())));
            return self.ui.post(Input::TooLong);
        }
        self.resize_for(&text);
        let units = self.field.get_untracked().and_then(|field| field.selection_end().ok()?).unwrap_or(u32::MAX);
        let caret = char::decode_utf16(text.encode_utf16().take(units as usize)).flatten().map(char::len_utf8).sum();
        self.ui.post(Input::Typed { conversation, text, caret });
    }

    fn handle_key(self, event: &KeyboardEvent) {
        if event.shift_key() && event.key() == "Tab" && self.log.focus_visible_message() {
            return event.prevent_default();
        }
        // Ignore keys that belong to an input method. Safari ends the composition before it reports the confirming
        // Enter, so only the key code identifies that one.
        if event.is_composing() || event.key_code() == KEY_CODE_IME || event.alt_key() || event.shift_key() {
            return;
        }
        let is_completing = self.ui.with_chat(|chat| Some(chat.composer.is_completing())).unwrap_or(false);
        let has_list = self.ui.with_chat(|chat| chat.composer.completion().map(drop)).is_some();
        let has_selection = self.ui.with_chat(|chat| chat.composer.completion()?.selected).is_some();
        match event.key().as_str() {
            "Tab" if is_completing => self.ui.post(Input::Complete(None)),
            "Enter" if has_selection => self.ui.post(Input::Complete(None)),
            "ArrowUp" if has_list => self.ui.post(Input::StepCompletion(-1)),
            "ArrowDown" if has_list => self.ui.post(Input::StepCompletion(1)),
            // On a phone, plain Enter inserts a line break, because the keyboard has no other way to do so.
            "Enter" if !is_touch() || event.ctrl_key() || event.meta_key() => self.send(),
            "ArrowUp" if self.text().is_empty() => match self.ui.with_chat(|chat| chat.edit_last()) {
                Some(edit) => self.ui.post(edit),
                None => _ = self.log.focus_visible_message(),
            },
            "PageUp" => self.log.scroll_pages(-1.0),
            "PageDown" => self.log.scroll_pages(1.0),
            _ => return,
        }
        event.prevent_default();
    }

    fn send(self) {
        let conversation = self.recipient.get_value();
        let text = self.text();
        let may_be_empty = self.ui.with(|app| app.chat().is_some_and(|chat| chat.composer.may_be_empty(&app.model)));
        if !fits_one_message(&text) {
            self.ui.post(Input::SendLong(conversation));
        } else if may_be_empty || !trimmed(&text).is_empty() {
            self.set_text("");
            self.ui.post(Input::Send { conversation, text });
        }
    }
}

/// Focuses the composer, or the list of messages if the user cannot write. On a phone the composer is normally skipped,
/// so that the keyboard does not open unasked.
pub(crate) fn focus(ui: Ui) {
    // Starting a reply or an edit shows that the user wants to type, so focus the field even on a phone.
    if !is_touch() || ui.with_chat(|chat| chat.composer_context()).is_some() {
        widgets::focus(FIELD);
    }
    if !widgets::is_focus_on(FIELD)
        && let Ok(Some(log)) = document().query_selector(".conversation .log")
    {
        focus_in_place(log.unchecked_ref::<HtmlElement>());
    }
}
