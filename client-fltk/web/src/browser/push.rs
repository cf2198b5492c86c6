//! Keeps the browser's Web Push subscription and the app's unread badge in sync with the view model.

use client_core::app::{Msg, Page, PushSubscription};
use js_sys::Array;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::alerts::Alerts;
use super::certificate::Certificate;
use super::has;
use super::install::needs_installation;
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::{strings, widgets};

#[wasm_bindgen(raw_module = "./push.js")]
extern "C" {
    #[wasm_bindgen(catch)]
    async fn subscribe(key: &str) -> Result<JsValue, JsValue>;
    fn unsubscribe();
    #[wasm_bindgen(js_name = showUnread)]
    fn show_unread(count: f64, conversations: &str);
}

/// Starts the effects that maintain the push subscription and the badge, for the lifetime of the page.
pub(crate) fn start(ui: Ui, alerts: Alerts, is_shared: RwSignal<bool>, certificate: RwSignal<Certificate>) {
    // The key is `None` while the client is offline, so the effect runs again after each reconnect and can repair the
    // subscription.
    let state = ui.memo(|app| {
        let key =
            app.cx().cache.push.cluster.as_ref().map(|cluster| cluster.vapid.clone()).filter(|key| !key.is_empty());
        (
            app.page() == Page::Login && (app.model.account.is_none() || app.is_logged_out()),
            key.filter(|_| app.model.link.has_majority()),
        )
    });
    let notifies = Memo::new(move |_| alerts.notifies());
    let report = move |subscription| ui.post(Msg::PushSubscription(subscription));
    let attempts = StoredValue::new(0_u32);
    widgets::effect(move || {
        let (is_logged_out, key) = state.get();
        let attempt = attempts.get_value() + 1;
        attempts.set_value(attempt);
        if is_shared.get() {
            // Do not unsubscribe on a shared computer, because any existing subscription belongs to another login.
            report(PushSubscription::Off(strings::PUSH_SHARED.tr()));
        } else if needs_installation() {
            report(PushSubscription::Off(strings::PUSH_INSTALL.tr()));
        } else if !has(&window(), "PushManager") || certificate.get_untracked() == Certificate::Accepted {
            report(PushSubscription::Off(strings::PUSH_UNAVAILABLE.tr()));
        } else if is_logged_out || !notifies.get() {
            unsubscribe();
            report(PushSubscription::Off(strings::PUSH_TURN_ON.tr()));
        } else {
            report(PushSubscription::Unknown(strings::PUSH_CHECKING.tr()));
            let Some(key) = key else { return };
            spawn_local(async move {
                let subscription = |found: JsValue| {
                    let part = |index| Array::from(&found).get(index).as_string().unwrap_or_default().into();
                    PushSubscription::On { endpoint: part(0), p256dh: part(1), auth: part(2) }
                };
                let found = subscribe(&key).await.map(subscription);
                if attempts.get_value() == attempt {
                    report(found.unwrap_or(PushSubscription::Unknown(strings::PUSH_FAILED.tr())));
                }
            });
        }
    });

    let unread = ui.memo(|app| {
        let ids = app.model.conversations.keys().filter(|&&id| app.model.unread(id) > 0);
        let is_known = app.page() == Page::Login || (app.model.synced && app.model.link.has_majority());
        is_known.then(|| (app.unread_total(), ids.map(|id| format!("{id} ")).collect::<String>(), app.device.has_focus))
    });
    widgets::effect(move || {
        if let Some((count, conversations, _)) = unread.get().filter(|_| !is_shared.get()) {
            show_unread(count as f64, &conversations);
        }
    });
}
