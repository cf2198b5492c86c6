//! The browser's side of calls: WebRTC, the sounds, the notification and the wake lock. The view model makes all decisions,
//! and the modules in `assets/calls/` do the work.

use std::cell::Cell;
use std::rc::Rc;

use client_core::app::calls::{CallSound, Input};
use client_core::app::{App, CallNotification, Cmd};
use client_core::call::{ConnectionId, MediaCommand, MediaEvent, Source};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;
use web_sys::{Element, NotificationOptions};
use web_worker::Connection;

use super::alerts::{self, Permission};
use super::window::ask_before_unload;
use super::{listen, preferences};
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::widgets;

#[wasm_bindgen(raw_module = "./calls/media.js")]
extern "C" {
    #[wasm_bindgen(js_name = startMedia)]
    fn start_media(on_event: JsValue);
    #[wasm_bindgen(js_name = performMedia)]
    fn perform_media(json: &str);
    #[wasm_bindgen(js_name = showRemote)]
    fn show_remote_track(video: &Element, connection: f64, source: &str);
    /// Shows the user's camera in a video element.
    #[wasm_bindgen(js_name = showOwnCamera)]
    pub(crate) fn show_own_camera(video: &Element);
    #[wasm_bindgen(js_name = isSpeaking)]
    fn is_peer_speaking(connection: f64) -> bool;
    #[wasm_bindgen(js_name = setAwake)]
    fn set_awake(is_awake: bool);
}

#[wasm_bindgen(raw_module = "./calls/sources.js")]
extern "C" {
    /// Whether the browser can capture the screen. Those of phones cannot.
    #[wasm_bindgen(js_name = mayShareScreen)]
    pub(crate) fn may_share_screen() -> bool;
}

#[wasm_bindgen(raw_module = "./calls/tones.js")]
extern "C" {
    #[derive(Clone)]
    type Tone;
    #[wasm_bindgen(constructor)]
    fn new(name: &str) -> Tone;
    #[wasm_bindgen(method, js_name = whenAudible)]
    async fn when_audible(this: &Tone) -> JsValue;
    #[wasm_bindgen(method)]
    fn play(this: &Tone, is_looped: bool);
    #[wasm_bindgen(method)]
    fn stop(this: &Tone);
}

#[wasm_bindgen(raw_module = "./player.js")]
extern "C" {
    #[wasm_bindgen(js_name = pause)]
    fn pause_player();
}

/// Connects WebRTC with the view model, for the lifetime of the page.
///
/// Call this before connecting to the worker. The connection also listens for `pagehide`, and then detaches, so the signal
/// that ends the call has to be sent by an earlier listener.
pub(crate) fn attach_media(ui: Ui) {
    start_media(event_listener(move |event| ui.post(Input::Media(event))));
    listen(&window(), "pagehide", move |_| ui.post_from(|app| app.is_in_call().then_some(Input::HangUp)));
    ask_before_unload(move || ui.with(App::is_in_call));
}

/// Wraps `handle` as a JavaScript function that takes the JSON of an event.
pub(crate) fn event_listener(handle: impl Fn(MediaEvent) + 'static) -> JsValue {
    let listener = move |json: String| {
        // The text of a peer's message can have an unpaired surrogate, which does not parse.
        if let Ok(event) = serde_json::from_str(&json) {
            handle(event);
        }
    };
    Closure::<dyn Fn(String)>::new(listener).into_js_value()
}

/// Carries out a command of the state machine.
pub(crate) fn perform(command: &MediaCommand) {
    perform_media(&serde_json::to_string(command).expect("a command has only numbers and texts"));
}

/// The name of a source in the JavaScript modules.
pub(crate) fn source_name(source: Source) -> &'static str {
    match source {
        Source::Microphone => "microphone",
        Source::Camera => "camera",
        Source::Screen => "screen",
    }
}

/// Shows a peer's camera or screen in a video element.
pub(crate) fn show_remote(video: &Element, connection: ConnectionId, source: Source) {
    show_remote_track(video, connection.0 as f64, source_name(source));
}

/// Whether a peer is speaking. It has to be polled a few times a second.
pub(crate) fn is_speaking(connection: ConnectionId) -> bool {
    is_peer_speaking(connection.0 as f64)
}

/// Plays a short melody on the chosen speaker. Browsers allow this only in response to a user's gesture.
pub(crate) fn play_test_sound() {
    Tone::new("speakerTest").play(false);
}

/// Follows the calls with sounds, notifications and the wake lock, for the lifetime of the page.
pub(crate) fn start(ui: Ui, connection: Connection) {
    let is_in_call = ui.memo(App::is_in_call);
    widgets::effect(move || {
        set_awake(is_in_call.get());
        if is_in_call.get() {
            pause_player();
        }
    });

    // The call may be in a hidden tab, and the user has to know when somebody begins to listen.
    let connected_count = ui.memo(|app| {
        let call = app.call().filter(|call| call.is_room)?;
        Some(call.others.iter().filter(|tile| tile.problem.is_none()).count())
    });
    Effect::new(move |previous: Option<usize>| {
        let count = connected_count.get().unwrap_or_default();
        if count > previous.unwrap_or_default() && !ui.with(|app| app.model.has_silent_alarm()) {
            Tone::new("joined").play(false);
        }
        count
    });

    let ringtone_claims = Claims::new(connection.clone());
    let notification_claims = Claims::new(connection);
    let sound = ui.memo(App::call_sound);
    Effect::new(move |previous: Option<Option<Tone>>| {
        previous.flatten().inspect(Tone::stop);
        sound.get().map(|sound| start_sound(sound, ringtone_claims.clone()))
    });

    ui.on_command(move |cmd| {
        if let Cmd::NotifyCall(call) = cmd {
            spawn_local(notify(ui, notification_claims.clone(), call.clone()));
        } else if let &Cmd::WithdrawCall(conversation) = cmd {
            spawn_local(async move { _ = alerts::withdraw(&tag(conversation)).await });
        }
    });
}

/// Elects one tab to ring or notify for a call. That tab may do it again, because a call that stops ringing during a failover
/// rings again afterwards.
#[derive(Clone)]
struct Claims {
    connection: Connection,
    last_won: Rc<Cell<Option<u64>>>,
}

impl Claims {
    fn new(connection: Connection) -> Self {
        Self { connection, last_won: Rc::default() }
    }

    async fn claim(&self, key: u64) -> bool {
        let is_won = self.last_won.get() == Some(key) || self.connection.claim(key).await;
        if is_won {
            self.last_won.set(Some(key));
        }
        is_won
    }
}

/// Loops a sound as soon as the browser allows it. A tab claims the ringtone only then, so that a tab which must stay
/// silent does not take it from the others.
fn start_sound(sound: CallSound, claims: Claims) -> Tone {
    let (name, claim) = match sound {
        CallSound::Ringtone(call) => ("ringtone", Some(widgets::key_of("ringtone", call))),
        CallSound::RingBack => ("ringBack", None),
    };
    let tone = Tone::new(name);
    let playing = tone.clone();
    spawn_local(async move {
        if playing.when_audible().await.is_falsy() {
            return;
        }
        match claim {
            Some(key) if !claims.claim(key).await => playing.stop(),
            Some(_) | None => playing.play(true),
        }
    });
    tone
}

/// The tag of the notification for a call. `sw.js` reads the conversation from it.
fn tag(conversation: u64) -> String {
    format!("call-{conversation}")
}

/// Shows the notification of an incoming call, unless another tab does. A click opens the conversation, and does not answer.
async fn notify(ui: Ui, claims: Claims, notification: CallNotification) {
    let CallNotification { conversation, call, title, body, has_sound } = notification;
    let tag = tag(conversation);
    let is_allowed = Permission::now() == Permission::Granted && preferences::is_on(preferences::NOTIFICATIONS);
    if !is_allowed || !claims.claim(widgets::key_of(&tag, call)).await {
        return;
    }

    let options = NotificationOptions::new();
    options.set_body(body);
    options.set_tag(&tag);
    options.set_renotify(true);
    options.set_require_interaction(true);
    options.set_silent(Some(!has_sound));
    _ = alerts::show(ui, conversation, &title, &options).await;
    // The call may have been answered while the notification was on its way.
    if ui.with(App::incoming_call).is_none_or(|incoming| incoming.conversation != conversation) {
        _ = alerts::withdraw(&tag).await;
    }
}
