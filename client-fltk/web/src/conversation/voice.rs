//! The microphone button, and the bar that covers the composer while it records and while the user listens to the result.
//!
//! The microphone must not stay on while the recording bar is hidden, so leaving the conversation ends the recording.
//! The recording is kept here until the user returns, and is then attached to the draft. A call ends the recording in the
//! same way.

use std::time::Duration;

use client_core::app::composer::Input;
use client_core::app::files::Shape;
use client_core::app::{Action, App, Msg, Page};
use client_core::model::is_provisional;
use client_core::sanitize::isolated;
use js_sys::Array;
use wasm_bindgen::JsValue;
use wasm_bindgen_futures::spawn_local;

use super::player::{self, Source};
use crate::browser::files::{end_recording, offer, record, recorded_ms, recorded_waveform, settled, stop_recording};
use crate::browser::window::ask_before_unload;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, block, icon, icon_button, text};

/// How often the length of a running recording is read. A whole second would sometimes skip a number.
const CLOCK_INTERVAL: Duration = Duration::from_millis(200);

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
    /// Id of the conversation whose composer shows the bar.
    recording_for: RwSignal<Option<u64>>,
    /// URL of the recording, once the user has stopped it in order to listen.
    stopped_url: RwSignal<Option<String>>,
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
    takes_files(app, conversation) && is_empty && app.question().is_none() && !app.is_in_call()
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
        stopped_url: RwSignal::new(None),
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
        None => {
            block("microphone", vec![icon_button(Icon::Microphone, strings::RECORD.tr(), move |_| recorder.start())])
        }
    })
}

impl Recorder {
    fn start(self) {
        if self.ui.with(App::is_in_call) {
            return self.ui.post(Action::Notice(strings::RECORD_AFTER_CALL.to_string()));
        }
        let Some(conversation) = self.ui.with(|app| app.conversation().filter(|&id| may_record(app, id))) else {
            return;
        };
        spawn_local(async move {
            match settled(record()).await {
                Ok(_) if self.ui.with(|app| may_record(app, conversation)) => {
                    self.stopped_url.set(None);
                    self.recording_for.set(Some(conversation));
                }
                // The user has left the conversation or started typing while the browser asked for permission to use
                // the microphone.
                Ok(_) => self.cancel(),
                Err(error) => self.ui.post(Action::Notice(strings::recording_failure(&error.to_string()))),
            }
        });
    }

    fn cancel(self) {
        self.recording_for.set(None);
        _ = end_recording("");
    }

    fn discard(self) {
        self.cancel();
        // The field is hidden until the bar is gone.
        spawn_local(async move { super::focus(self.ui) });
    }

    /// Turns the microphone off, and offers the recording for listening.
    fn stop(self) {
        let stopped = stop_recording();
        spawn_local(async move {
            if let Some(url) = settled(stopped).await.ok().and_then(|url| url.as_string()) {
                self.stopped_url.set(Some(url));
            }
        });
    }

    /// Ends the recording, and attaches it as soon as its conversation is in sight.
    fn finish(self, wants_to_send: bool) {
        let Some(conversation) = self.recording_for.get_untracked() else { return };
        self.recording_for.set(None);
        let user = self.ui.with(|app| app.model.me());
        let seconds = (recorded_ms().saturating_add(500) / 1000).max(1);
        let ended = end_recording(&format!("{} ({seconds} s)", strings::VOICE_FILE_STEM));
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
        let discard = icon_button(Icon::Trash, strings::DISCARD_RECORDING.tr(), move |_| self.discard());
        let middle = widgets::show(move || match self.stopped_url.get() {
            Some(url) => listening(&url),
            None => self.running(),
        });
        let send = html::button()
            .attr("type", "button")
            .class("send")
            .attr("aria-label", strings::SEND_MESSAGE.tr())
            .on(ev::click, move |_| self.finish(true))
            .child(icon(Icon::Send));
        block("recording", vec![discard, middle, send.into_any()])
    }

    /// The time and the live level, whose bars `assets/recorder.js` adds.
    fn running(self) -> AnyView {
        let elapsed_ms = RwSignal::new(0);
        let timer = set_interval_with_handle(move || elapsed_ms.set(recorded_ms()), CLOCK_INTERVAL).ok();
        on_cleanup(move || timer.into_iter().for_each(|timer| timer.clear()));
        spawn_local(async { _ = widgets::focus(".recording .send") });
        let time = widgets::show(move || {
            let whole_seconds_ms = u64::from(elapsed_ms.get() / 1000 * 1000);
            let label = text("sr-only", format!("{} ", strings::RECORDING.tr()));
            block("time", vec![label, text("", strings::duration(whole_seconds_ms))])
        });
        let stop = icon_button(Icon::Stop, strings::STOP_RECORDING.tr(), move |_| self.stop());
        block("running", vec![time, block("level", Vec::new()), stop])
    }
}

/// The player for the stopped recording.
fn listening(url: &str) -> AnyView {
    spawn_local(async { _ = widgets::focus(".recording .toggle") });
    let source = Source::Recording(url);
    let duration_ms = Some(u64::from(recorded_ms()));
    let levels = Shape::levels(&recorded_waveform());
    let controls = vec![player::toggle(source), player::waveform(source, &levels), player::time(duration_ms)];
    player::player(source, duration_ms, controls)
}
