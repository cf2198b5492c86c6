//! The microphone button, and the bar that covers the composer while it records.

use std::time::Duration;

use client_core::old_app::{App, Msg, Page, composer, conversations, files};
use wasm_bindgen_futures::spawn_local;

use crate::browser::files::{end_recording, record, settled};
use crate::leptos::prelude::*;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, block, button, icon_button, text};

/// The conversation to which a recording can be sent now.
fn destination(app: &App) -> Option<u64> {
    files::attach(app)
        .and(app.chat.as_ref())
        .filter(|_| {
            app.page() == Page::Main
                && !conversations::menu(app).is_empty()
                && (app.is_wide || app.panel.screen().is_none())
        })
        .filter(|_| composer::text(app).is_empty())
        .map(|chat| chat.id)
}

pub(super) fn view(ui: Ui) -> AnyView {
    let (recording_for, seconds, open) = (RwSignal::new(None), RwSignal::new(0), ui.memo(destination));
    let begin = move |_| {
        spawn_local(async move {
            let Some(conversation) = open.get_untracked() else { return };
            match settled(record()).await {
                Ok(_) => {
                    seconds.set(0);
                    recording_for.set(Some(conversation));
                }
                Err(why) => ui.post(Msg::Notice(strings::sentence(&why))),
            }
        })
    };
    let end = move |name: &str| {
        recording_for.set(None);
        end_recording(name)
    };
    // The microphone must not stay on out of sight.
    widgets::effect(move || {
        if recording_for.get().is_some_and(|id| open.get() != Some(id)) {
            _ = end("");
        }
    });
    widgets::show(move || {
        let Some(conversation) = recording_for.get() else {
            return block("microphone", vec![icon_button(Icon::Microphone, strings::RECORD, begin)]);
        };
        let timer = set_interval_with_handle(move || seconds.update(|count| *count += 1), Duration::from_secs(1)).ok();
        on_cleanup(move || timer.into_iter().for_each(|timer| timer.clear()));
        let send = move || {
            let ended = end(&format!("{} ({} s)", strings::VOICE_MESSAGE, seconds.get_untracked().max(1)));
            spawn_local(async move {
                _ = settled(ended).await;
                ui.post(Msg::Send { conversation, text: String::new() });
            });
        };
        request_animation_frame(|| _ = widgets::focus(".recording .primary"));
        let time = widgets::show(move || {
            text("time", format!("{} {}:{:02}", strings::RECORDING, seconds.get() / 60, seconds.get() % 60))
        });
        block(
            "recording",
            vec![
                time,
                button(Style::Plain, strings::CANCEL, move || _ = end("")),
                button(Style::Primary, strings::SEND_MESSAGE, send),
            ],
        )
    })
}
