//! Shows system notifications and plays their sound. The view model decides which messages cause one.

use std::cell::RefCell;
use std::collections::HashMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use client_core::app::{self, Cmd, Destination};
use js_sys::{Array, Object, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{MessageEvent, Notification, NotificationOptions, NotificationPermission, ServiceWorkerRegistration};
use web_worker::Connection;

use super::install::{needs_installation, service_workers};
use super::{asset_url, has, listen, preferences};
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::widgets;

#[wasm_bindgen(raw_module = "./chime.js")]
extern "C" {
    #[wasm_bindgen(catch)]
    fn chime() -> Result<(), JsValue>;
}

/// Delay between a message and its alert. A burst of messages then causes only one alert, and a message that is read
/// immediately in another tab causes none.
const DELAY: Duration = Duration::from_millis(400);

/// Delay between a message and its alert in a tab that the user has never interacted with. Browsers may mute such a
/// tab, so the longer delay lets any other tab raise the alert first, even a background tab whose timers are up to a
/// second late.
const UNTOUCHED_DELAY: Duration = Duration::from_secs(2);

/// Whether the browser lets this page show notifications.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Permission {
    /// The browser has no Notification API, or the connection is not secure.
    Unavailable,
    Undecided,
    Granted,
    Denied,
}

impl Permission {
    pub(super) fn now() -> Self {
        match (window().is_secure_context() && has(&window(), "Notification")).then(Notification::permission) {
            None => Self::Unavailable,
            Some(NotificationPermission::Granted) => Self::Granted,
            Some(NotificationPermission::Denied) => Self::Denied,
            Some(_) => Self::Undecided,
        }
    }
}

/// The user's notification settings in this browser. The getters read signals, so views update when the settings
/// change.
#[derive(Clone, Copy)]
pub(crate) struct Alerts {
    permission: RwSignal<Permission>,
    notifies: RwSignal<bool>,
}

impl Alerts {
    /// Starts watching for new messages, for the lifetime of the page.
    pub(crate) fn start(ui: Ui, connection: Connection) -> Self {
        let alerts = Self {
            permission: RwSignal::new(Permission::now()),
            notifies: RwSignal::new(preferences::is_on(preferences::NOTIFICATIONS)),
        };
        preferences::on_change(preferences::NOTIFICATIONS, move || {
            alerts.notifies.set(preferences::is_on(preferences::NOTIFICATIONS));
        });
        // Read the permission again on focus, because the user may have changed it in the browser's settings.
        listen(&window(), "focus", move |_| alerts.permission.set(Permission::now()));
        if let Some(workers) = service_workers() {
            listen(&workers, "message", move |event| {
                let tag = Reflect::get(&event.unchecked_into::<MessageEvent>().data(), &"open".into());
                if let Some(id) = tag.ok().and_then(|tag| tag.as_string()?.parse().ok()) {
                    open(ui, id);
                }
            });
        }
        claim_in_view(ui, connection.clone());
        let pending = StoredValue::new(HashMap::new());
        ui.on_command(move |cmd| match cmd {
            Cmd::Notify(notification) => {
                if pending.read_value().is_empty() {
                    let connection = connection.clone();
                    let raise =
                        move || spawn_local(alerts.raise(ui, connection, std::mem::take(&mut *pending.write_value())));
                    set_timeout(raise, if was_touched() { DELAY } else { UNTOUCHED_DELAY });
                }
                pending.write_value().insert(notification.conversation, notification.clone());
            }
            &Cmd::Withdraw(conversation) => {
                pending.write_value().remove(&conversation);
                spawn_local(async move { _ = withdraw(&conversation.to_string()).await });
            }
            _ => {}
        });
        alerts
    }

    pub(crate) fn permission(self) -> Permission {
        self.permission.get()
    }

    /// Whether to offer notifications: the browser's permission is still undecided or needs an installation, and the
    /// user has not declined the offer.
    pub(crate) fn is_worth_asking(self) -> bool {
        (self.permission() == Permission::Undecided || needs_installation()) && self.notifies.get()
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

    /// Raises each pending alert that no other tab has already claimed.
    async fn raise(self, ui: Ui, connection: Connection, pending: HashMap<u64, app::Notification>) {
        // Read the permission again, because another tab may have asked for it.
        self.permission.set(Permission::now());
        let claim = |one: app::Notification| {
            (connection.claim(key(one.conversation, one.number, one.is_edit.then_some(&*one.body))), one)
        };
        // Send all claims before awaiting any answer, so that a single tab wins the whole burst of alerts.
        let claims: Vec<_> = pending.into_values().map(claim).collect();
        let mut has_sound = false;
        for (is_first, one) in claims {
            if is_first.await {
                has_sound |= one.has_sound;
                if self.notifies() {
                    _ = notify(ui, &one).await;
                }
            }
        }
        // A silent alarm may have been raised during the delay.
        if has_sound && !ui.with(|app| app.model.has_silent_alarm()) {
            _ = chime();
        }
    }
}

/// Returns the key with which a tab claims an alert. All tabs compute the same key, and each edit of a message has a
/// different one.
fn key(conversation: u64, number: u64, edited: Option<&str>) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one((conversation, number, edited))
}

/// Claims the alert for the newest message on screen, so that other tabs do not announce a message that the user is
/// already looking at. Those tabs would learn that it was read only after the next commit.
fn claim_in_view(ui: Ui, connection: Connection) {
    let newest = ui.memo(|app| {
        let id = app.conversation().filter(|&id| app.is_in_view(id))?;
        Some(key(id, app.model.conversations.get(&id)?.last_number, None))
    });
    widgets::effect(move || newest.get().into_iter().for_each(|key| drop(connection.claim(key))));
}

/// Whether the user has interacted with this tab. Returns true if the browser does not provide that information.
fn was_touched() -> bool {
    let activation = Reflect::get(&window().navigator(), &"userActivation".into());
    !activation.and_then(|it| Reflect::get(&it, &"hasBeenActive".into())).is_ok_and(|was_active| was_active.is_falsy())
}

thread_local! {
    /// Notifications that were shown without a service worker, by tag.
    static SHOWN: RefCell<HashMap<String, Notification>> = RefCell::default();
}

/// The service worker that controls the page, if there is one.
async fn registration() -> Option<ServiceWorkerRegistration> {
    let ready = service_workers().filter(|workers| workers.controller().is_some())?.ready().ok()?;
    Some(JsFuture::from(ready).await.ok()?.unchecked_into())
}

/// Closes the notification with this tag, also if it came from a push.
pub(super) async fn withdraw(tag: &str) -> Result<(), JsValue> {
    SHOWN.with_borrow_mut(|shown| shown.remove(tag)).inspect(Notification::close);
    if let Some(registration) = registration().await {
        let all: Array = JsFuture::from(registration.get_notifications()?).await?.unchecked_into();
        let all = all.iter().map(Notification::unchecked_from_js);
        all.filter(|one| one.tag().as_deref() == Some(tag)).for_each(|one| one.close());
    }
    Ok(())
}

fn open(ui: Ui, conversation: u64) {
    // The user may click a notification after its conversation has been removed, or after logging out.
    if ui.with(|app| app.model.conversations.contains_key(&conversation)) {
        ui.post(Destination::Conversation(conversation));
    }
}

/// Shows a notification, which replaces the last one of the same conversation.
async fn notify(ui: Ui, one: &app::Notification) -> Result<(), JsValue> {
    let &app::Notification { conversation, number, ref title, ref body, .. } = one;
    let options = NotificationOptions::new();
    // `sw.js` compares the number, so that the push for the same message does not alert again.
    let data = Object::new();
    Reflect::set(&data, &"number".into(), &(number as f64).into())?;
    options.set_data(&data);
    options.set_body(body);
    options.set_tag(&conversation.to_string());
    // Silence the system's sound, because the page plays its own, which has a separate setting.
    options.set_silent(Some(true));
    show(ui, conversation, title, &options).await
}

/// Shows a notification that opens a conversation. It replaces the one with the same tag.
pub(super) async fn show(ui: Ui, conversation: u64, title: &str, options: &NotificationOptions) -> Result<(), JsValue> {
    if let Some(icon) = asset_url("apple-touch-icon") {
        options.set_icon(&icon);
    }
    if ignores_tags() {
        _ = withdraw(&options.get_tag().unwrap_or_default()).await;
    }
    // Prefer the service worker, because phones show notifications in no other way. There is none if the certificate is
    // not trusted.
    if let Some(registration) = registration().await {
        return JsFuture::from(registration.show_notification_with_options(title, options)?).await.map(drop);
    }
    let notification = Notification::new_with_options(title, options)?;
    listen(&notification, "click", move |_| {
        _ = window().focus();
        open(ui, conversation);
    });
    SHOWN.with_borrow_mut(|shown| shown.insert(notification.tag().unwrap_or_default(), notification));
    Ok(())
}

/// Whether this is Safari, which shows a notification beside the one with the same tag. No feature test reveals that.
///
/// Other browsers must replace the notification themselves, or they would alert again. `sw.js` has the same check.
fn ignores_tags() -> bool {
    let agent = window().navigator().user_agent().unwrap_or_default();
    agent.contains("AppleWebKit") && !agent.contains("Chrome/")
}
