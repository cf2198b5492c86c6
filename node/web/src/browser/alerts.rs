//! System notifications and a sound for messages that arrive while the page has no focus.

use std::collections::BTreeMap;
use std::time::Duration;

use client_core::app::{App, Msg, Page};
use js_sys::Reflect;
use leptos::prelude::*;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{
    AudioContext, MessageEvent, Notification, NotificationOptions, NotificationPermission, ServiceWorkerRegistration,
};

use super::install::service_workers;
use super::{asset_url, has, listen, preferences};
use crate::ui::Ui;

/// Time from a message to its alert. A burst gives one alert, and a message that another tab has just read gives none.
const DELAY: Duration = Duration::from_millis(400);

/// Whether the browser lets this page show notifications.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Permission {
    /// The browser has no such API, or not over this connection.
    Unavailable,
    Undecided,
    Granted,
    Denied,
}

impl Permission {
    fn now() -> Self {
        match (window().is_secure_context() && has(&window(), "Notification")).then(Notification::permission) {
            None => Self::Unavailable,
            Some(NotificationPermission::Granted) => Self::Granted,
            Some(NotificationPermission::Denied) => Self::Denied,
            Some(_) => Self::Undecided,
        }
    }
}

/// The user's choices about alerts. The getters are reactive.
#[derive(Clone, Copy)]
pub(crate) struct Alerts {
    permission: RwSignal<Permission>,
    notifies: RwSignal<bool>,
    sounds: RwSignal<bool>,
}

impl Alerts {
    /// Starts watching for new messages, for the lifetime of the page.
    pub(crate) fn start(ui: Ui) -> Self {
        let alerts = Self {
            permission: RwSignal::new(Permission::now()),
            notifies: RwSignal::new(preferences::is_on(preferences::NOTIFICATIONS)),
            sounds: RwSignal::new(preferences::is_on(preferences::SOUND)),
        };
        // The user may have changed it in the browser's settings.
        listen(&window(), "focus", move |_| alerts.permission.set(Permission::now()));
        if let Some(workers) = service_workers() {
            listen(&workers, "message", move |event| {
                let tag = Reflect::get(&event.unchecked_into::<MessageEvent>().data(), &"open".into());
                if let Some(id) = tag.ok().and_then(|tag| tag.as_string()?.parse().ok()) {
                    open(ui, id);
                }
            });
        }
        let unread = ui.memo(unread_counts);
        let pending = StoredValue::new(Vec::new());
        Effect::new(move |before: Option<Option<BTreeMap<u64, u64>>>| {
            let now = unread.get();
            // What was unread at the start is not new.
            if let (Some(Some(before)), Some(now)) = (before, &now) {
                let was_idle = pending.read_value().is_empty();
                let grown = now.iter().filter(|(id, count)| before.get(id).is_none_or(|before| before < *count));
                pending.write_value().extend(grown.map(|(&id, _)| id));
                if was_idle && !pending.read_value().is_empty() {
                    set_timeout(move || alerts.raise(ui, std::mem::take(&mut *pending.write_value())), DELAY);
                }
            }
            now
        });
        alerts
    }

    pub(crate) fn permission(self) -> Permission {
        self.permission.get()
    }

    /// Whether the user has neither been asked for the permission nor declined the offer.
    pub(crate) fn is_worth_asking(self) -> bool {
        self.permission() == Permission::Undecided && self.notifies.get()
    }

    pub(crate) fn notifies(self) -> bool {
        self.permission() == Permission::Granted && self.notifies.get()
    }

    /// Turns notifications on or off. Turning them on may ask for the permission, which needs a user's gesture.
    pub(crate) fn set_notifies(self, is_on: bool) {
        self.notifies.set(is_on);
        preferences::set_on(preferences::NOTIFICATIONS, is_on);
        if is_on
            && Permission::now() == Permission::Undecided
            && let Ok(answer) = Notification::request_permission()
        {
            spawn_local(async move {
                _ = JsFuture::from(answer).await;
                self.permission.set(Permission::now());
            });
        }
    }

    pub(crate) fn sounds(self) -> bool {
        self.sounds.get()
    }

    /// Turns the sound off, or turns it on and plays it.
    pub(crate) fn set_sounds(self, is_on: bool) {
        self.sounds.set(is_on);
        preferences::set_on(preferences::SOUND, is_on);
        if is_on {
            _ = chime();
        }
    }

    fn raise(self, ui: Ui, mut conversations: Vec<u64>) {
        conversations.sort_unstable();
        conversations.dedup();
        let texts: Vec<_> = ui.with(|app| conversations.into_iter().filter_map(|id| alert_text(app, id)).collect());
        if !texts.is_empty() && self.sounds() {
            _ = chime();
        }
        for (id, title, body) in texts.into_iter().filter(|_| self.notifies()) {
            spawn_local(async move { _ = notify(ui, id, &title, &body).await });
        }
    }
}

/// Number of unread messages in each conversation that has any; `None` while nobody is logged in.
fn unread_counts(app: &App) -> Option<BTreeMap<u64, u64>> {
    let counts = app.model.conversations.keys().map(|&id| (id, app.model.unread(id)));
    (app.page() == Page::Main).then(|| counts.filter(|&(_, count)| count > 0).collect())
}

/// Id, title and body of the alert for a conversation; `None` if it needs none.
fn alert_text(app: &App, id: u64) -> Option<(u64, String, String)> {
    let newest = app.model.conversations.get(&id)?.newest()?;
    let is_news = app.model.unread(id) > 0 && newest.sender != app.model.me() && !app.model.is_blocked(newest.sender);
    (is_news && !app.has_focus).then(|| (id, app.model.title(id), app.preview(id, Some(newest.sender), &newest.text)))
}

fn open(ui: Ui, conversation: u64) {
    // A notification may outlive its conversation, or the login.
    if ui.with(|app| app.model.conversations.contains_key(&conversation)) {
        ui.post(Msg::Open(conversation));
    }
}

/// Shows a notification, which replaces the last one of the same conversation.
async fn notify(ui: Ui, conversation: u64, title: &str, body: &str) -> Result<(), JsValue> {
    let options = NotificationOptions::new();
    options.set_body(body);
    options.set_tag(&conversation.to_string());
    // The sound is the page's own, and has its own switch.
    options.set_silent(Some(true));
    if let Some(icon) = asset_url("apple-touch-icon") {
        options.set_icon(&icon);
    }
    // Phones show notifications only through a service worker, which an untrusted certificate rules out.
    if let Some(workers) = service_workers().filter(|workers| workers.controller().is_some()) {
        let registration: ServiceWorkerRegistration = JsFuture::from(workers.ready()?).await?.unchecked_into();
        return registration.show_notification_with_options(title, &options).map(drop);
    }
    let notification = Notification::new_with_options(title, &options)?;
    listen(&notification, "click", move |_| {
        _ = window().focus();
        open(ui, conversation);
    });
    Ok(())
}

/// Plays two short rising notes. Browsers stay silent until the user has interacted with the page.
fn chime() -> Result<(), JsValue> {
    let audio = AudioContext::new()?;
    for (hertz, delay_s) in [(659.3, 0.0), (987.8, 0.09)] {
        let (tone, volume, start_s) =
            (audio.create_oscillator()?, audio.create_gain()?, audio.current_time() + delay_s);
        tone.frequency().set_value(hertz);
        volume.gain().set_value_at_time(0.12, start_s)?.exponential_ramp_to_value_at_time(0.001, start_s + 0.3)?;
        tone.connect_with_audio_node(&volume)?.connect_with_audio_node(&audio.destination())?;
        tone.start_with_when(start_s)?;
    }
    // An open context keeps the audio device awake.
    set_timeout(move || _ = audio.close(), Duration::from_secs(1));
    Ok(())
}
