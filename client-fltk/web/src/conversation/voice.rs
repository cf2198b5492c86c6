//! The microphone button, and the bar that covers the composer while it records.
//!
//! The microphone must not stay on while the recording bar is hidden, so leaving the conversation ends the recording.
//! The recording is kept here until the user returns, and is then attached to the draft.

use std::time::Duration;

use client_core::app::composer::Input;
use client_core::app::{Action, App, Msg, Page};
use client_core::model::is_provisional;
use client_core::sanitize::isolated;
use js_sys::Array;
use wasm_bindgen::JsValue;
use wasm_bindgen_futures::spawn_local;

use crate::browser::files::{end_recording, offer, record, settled};
use crate::browser::window::ask_before_unload;
use crate::leptos::prelude::*;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, block, button, icon_button, text};

/// A finished recording that is not attached yet.
struct Recorded {
    /// Id of the user who made the recording. It is discarded if another user logs in.
    user: u64,
    conversation: u64,
    file: JsValue,
}

#[derive(Clone, Copy)]
struct Recorder {
    ui: Ui,
    /// Id of the conversation for which the microphone is on.
    recording_for: RwSignal<Option<u64>>,
    seconds: RwSignal<u32>,
    waiting: StoredValue<Vec<Recorded>, LocalStorage>,
}

/// Whether the composer of `conversation` is visible and accepts attachments, so that a file that is added now would go
/// into it.
fn takes_files(app: &App, conversation: u64) -> bool {
    let Some(chat) = app.chat().filter(|chat| chat.id() == app.current_id(conversation)) else { return false };
    let is_covered = app.is_chat_covered() || (app.panel().is_open() && !app.device.is_wide);
    app.page() == Page::Main && !is_covered && chat.composer.may_attach(&app.model)
}

/// Whether a recording can be made for a conversation, and sent as a message of its own.
fn may_record(app: &App, conversation: u64) -> bool {
    let is_empty = app.chat().is_some_and(|chat| chat.composer.text().is_empty());
    takes_files(app, conversation) && is_empty && app.question().is_none()
}

/// Whether the user can still open `conversation` again, which is no longer so after a logout.
fn may_return(app: &App, conversation: u64) -> bool {
    let id = app.current_id(conversation);
    app.model.account.is_some() && (is_provisional(id) || app.model.conversations.contains_key(&id))
}

pub(super) fn view(ui: Ui) -> AnyView {
    let recorder = Recorder {
        ui,
        recording_for: RwSignal::new(None),
        seconds: RwSignal::new(0),
        waiting: StoredValue::new_local(Vec::new()),
    };
    widgets::effect(move || {
        ui.track();
        recorder.stop_if_out_of_sight();
        recorder.attach_waiting();
    });
    ask_before_unload(move || {
        recorder.recording_for.get_untracked().is_some() || !recorder.waiting.read_value().is_empty()
    });
    widgets::show(move || match recorder.recording_for.get() {
        Some(_) => recorder.bar(),
        None => block("microphone", vec![icon_button(Icon::Microphone, strings::RECORD, move |_| recorder.start())]),
    })
}

impl Recorder {
    fn start(self) {
        let Some(conversation) = self.ui.with(|app| app.conversation().filter(|&id| may_record(app, id))) else {
            return;
        };
        spawn_local(async move {
            match settled(record()).await {
                Ok(_) if self.ui.with(|app| may_record(app, conversation)) => {
                    self.seconds.set(0);
                    self.recording_for.set(Some(conversation));
                }
                // The user has left the conversation or started typing while the browser asked for permission to use
                // the microphone.
                Ok(_) => self.cancel(),
                Err(error) => self.ui.post(Action::Notice(strings::sentence(&error.to_string()))),
            }
        });
    }

    fn cancel(self) {
        self.recording_for.set(None);
        _ = end_recording("");
    }

    /// Ends the recording, and attaches it as soon as its conversation is in sight.
    fn finish(self, wants_to_send: bool) {
        let Some(conversation) = self.recording_for.get_untracked() else { return };
        self.recording_for.set(None);
        let user = self.ui.with(|app| app.model.me());
        let ended = end_recording(&format!("{} ({} s)", strings::VOICE_MESSAGE, self.seconds.get_untracked().max(1)));
        spawn_local(async move {
            let Ok(file) = settled(ended).await else { return };
            self.waiting.write_value().push(Recorded { user, conversation, file });
            self.attach_waiting();
            // Check again before sending. The browser takes a moment to produce the file, and the user may have left or
            // started typing meanwhile.
            if wants_to_send && self.ui.with(|app| may_record(app, conversation)) {
                self.ui.post(Input::Send { conversation, text: String::new() });
            } else {
                self.ui.post_from(|app| {
                    let is_waiting = may_return(app, conversation) && !takes_files(app, conversation);
                    let title = isolated(&app.model.title(app.current_id(conversation)));
                    is_waiting.then(|| Action::Notice(strings::recording_kept(&title)))
                });
            }
        });
    }

    fn stop_if_out_of_sight(self) {
        if self.recording_for.get_untracked().is_some_and(|id| !self.ui.with(|app| may_record(app, id))) {
            self.finish(false);
        }
    }

    fn attach_waiting(self) {
        self.waiting.write_value().retain(|Recorded { user, conversation, file }| {
            if self.ui.with(|app| app.model.me() != *user || app.model.is_revoked()) {
                return false;
            }
            if self.ui.with(|app| takes_files(app, *conversation)) {
                offer(Array::of1(file));
                return false;
            }
            self.ui.with(|app| may_return(app, *conversation))
        });
        // The question before a logout counts the recordings that it would delete.
        let count = self.waiting.read_value().len();
        self.ui.post_from(|app| (app.device.waiting_recordings != count).then_some(Msg::WaitingRecordings(count)));
    }

    fn bar(self) -> AnyView {
        let seconds = self.seconds;
        let timer = set_interval_with_handle(move || seconds.update(|count| *count += 1), Duration::from_secs(1)).ok();
        on_cleanup(move || timer.into_iter().for_each(|timer| timer.clear()));
        spawn_local(async { _ = widgets::focus(".recording .primary") });
        let time = widgets::show(move || {
            text("time", format!("{} {}:{:02}", strings::RECORDING, seconds.get() / 60, seconds.get() % 60))
        });
        let cancel = button(Style::Plain, strings::CANCEL, move || self.cancel());
        let send = button(Style::Primary, strings::SEND_MESSAGE, move || self.finish(true));
        block("recording", vec![time, cancel, send])
    }
}
