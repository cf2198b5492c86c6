//! Mutes the call during a silent alarm, because a voice from the speaker would betray somebody who hides.
//!
//! The user can turn the sound on again, because the call may be the one that brings help.

use client_core::app::App;
use wasm_bindgen::prelude::*;

use crate::leptos::html;
use crate::leptos::prelude::*;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Style, button, show};

#[wasm_bindgen(raw_module = "./calls/devices.js")]
extern "C" {
    #[wasm_bindgen(js_name = setSpeakerMuted)]
    fn set_speaker_muted(is_muted: bool);
}

/// Handle to the muting of the call.
#[derive(Clone, Copy)]
pub(super) struct Silence {
    is_muted: RwSignal<bool>,
}

impl Silence {
    /// Follows the calls and the alarms, for the lifetime of the page.
    pub(super) fn new(ui: Ui) -> Self {
        let is_muted = RwSignal::new(false);
        // The user's choice lasts until the call ends or another silent alarm is raised.
        let alarms = ui.memo(silent_alarms_during_call);
        Effect::new(move |previous: Option<Vec<(u64, u64)>>| {
            let previous = previous.unwrap_or_default();
            let current = alarms.get();
            if current.is_empty() {
                is_muted.set(false);
            } else if current.iter().any(|alarm| !previous.contains(alarm)) {
                is_muted.set(true);
            }
            current
        });
        widgets::effect(move || set_speaker_muted(is_muted.get()));
        Self { is_muted }
    }

    /// The notice in the call that says why nobody is heard.
    pub(super) fn notice(self) -> AnyView {
        let turn_on = move || {
            self.is_muted.set(false);
            // The focus would be lost with the button.
            widgets::focus(".call");
        };
        show(move || {
            self.is_muted.get().then(|| {
                let button = button(Style::Link, strings::TURN_SOUND_ON.tr(), turn_on);
                html::p().class("silenced").child(strings::CALL_IS_SILENCED.tr()).child(button).into_any()
            })
        })
    }
}

/// The room and the number of each silent alarm that is open. It is empty unless the user is in a call.
fn silent_alarms_during_call(app: &App) -> Vec<(u64, u64)> {
    if !app.is_in_call() {
        return Vec::new();
    }
    let silent = app.model.open_alarms().filter(|(_, alarm)| alarm.silent);
    silent.map(|(room, alarm)| (room, alarm.number)).collect()
}
