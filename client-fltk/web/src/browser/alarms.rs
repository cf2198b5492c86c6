//! The sound and the system notifications of alarms. The view model decides when an alarm rings.

use std::collections::BTreeSet;

use client_core::app::alarms::NOTIFICATION_REPEAT_MS;
use client_core::app::{AlarmNotification, App, Cmd, Page};
use js_sys::Array;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::spawn_local;
use web_sys::NotificationOptions;
use web_worker::Connection;

use super::alerts::{self, Permission};
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::widgets;

#[wasm_bindgen(raw_module = "./alarms.js")]
extern "C" {
    #[wasm_bindgen(js_name = setSounding)]
    fn set_sounding(is_sounding: bool);
    #[wasm_bindgen(js_name = isAudible)]
    async fn is_audible() -> JsValue;
    #[wasm_bindgen(js_name = closeOutdated)]
    fn close_outdated(ringing_tags: Array, has_focus: bool);
}

#[wasm_bindgen(raw_module = "./player.js")]
extern "C" {
    fn pause();
}

/// Ids of the rooms whose alarm has a notification.
type Ringing = RwSignal<BTreeSet<u64>>;

/// Follows the alarms, for the lifetime of the page.
pub(crate) fn start(ui: Ui, connection: Connection, is_shared: RwSignal<bool>) {
    let is_sounding = ui.memo(App::is_alarm_sounding);
    widgets::effect(move || set_sounding(is_sounding.get()));
    // A video or a voice message that is playing would betray somebody who hides.
    let must_be_silent = ui.memo(|app| app.model.has_silent_alarm());
    widgets::effect(move || {
        if must_be_silent.get() {
            pause();
        }
    });

    let ringing = Ringing::default();
    ui.on_command(move |cmd| {
        if let Cmd::NotifyAlarm(alarm) = cmd {
            ringing.write().insert(alarm.room);
            spawn_local(notify(ui, connection.clone(), alarm.clone(), ringing));
        } else if let &Cmd::WithdrawAlarm(room) = cmd {
            ringing.write().remove(&room);
            spawn_local(async move { _ = alerts::withdraw(&tag(room)).await });
        }
    });

    // The view model withdraws only what it has shown, and knows nothing of the pushes that arrived while the page was
    // closed. On a shared computer those belong to another login.
    let focus_if_current = ui.memo(|app| {
        let is_current = app.page() == Page::Main && app.model.synced && app.model.link.has_majority();
        is_current.then_some(app.device.has_focus)
    });
    widgets::effect(move || {
        let Some(has_focus) = focus_if_current.get().filter(|_| !is_shared.get()) else { return };
        // This runs after the commands of the same turn, which may add a room.
        spawn_local(async move {
            let tags = ringing.read_untracked().iter().map(|&room| JsValue::from(tag(room))).collect();
            close_outdated(tags, has_focus);
        });
    });
}

/// The tag of the notification for the alarm in a room. `sw.js` gives pushes the same one.
fn tag(room: u64) -> String {
    format!("alarm-{room}")
}

/// Shows the notification of an alarm, unless another tab does. The setting for the notifications of messages does not
/// apply.
async fn notify(ui: Ui, connection: Connection, alarm: AlarmNotification, ringing: Ringing) {
    if Permission::now() != Permission::Granted || (alarm.is_repeat && is_audible().await.is_truthy()) {
        return;
    }
    // The notifications of all tabs within one interval count as one. A call for help has another body than its alarm.
    let round = js_sys::Date::now() as u64 / NOTIFICATION_REPEAT_MS;
    let key = format!("{} {round} {}", tag(alarm.room), &*alarm.body);
    if !connection.claim(widgets::key_of(&key, alarm.number)).await {
        return;
    }

    let tag = tag(alarm.room);
    let options = NotificationOptions::new();
    options.set_body(&alarm.body);
    options.set_tag(&tag);
    options.set_renotify(true);
    options.set_require_interaction(true);
    options.set_silent(Some(!alarm.has_sound));
    _ = alerts::show(ui, alarm.room, &alarm.title, &options).await;
    // The alarm may have been answered while the notification was on its way.
    if !ringing.read_untracked().contains(&alarm.room) {
        _ = alerts::withdraw(&tag).await;
    }
}
