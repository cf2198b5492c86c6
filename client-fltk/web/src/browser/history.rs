//! Makes the browser's Back button post [`Msg::Back`].
//!
//! The session history has one entry for each layer of [`client_core::app::App::depth`], and the state of an entry is its
//! depth. The URL never changes. A single entry that is pushed again after each Back would not do: browsers skip entries
//! that were added without a user's gesture.

use client_core::app::{Msg, Page};
use wasm_bindgen::JsValue;

use super::listen;
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::widgets::{self, menu};

/// Keeps the session history and the view model in step, for the lifetime of the page.
pub(crate) fn follow(ui: Ui) {
    let Ok(history) = window().history() else { return };
    let depth = ui.memo(|app| if app.page() == Page::Main { app.depth() as i32 } else { 0 });
    // True from our own `go` until its `popstate`.
    let is_navigating = RwSignal::new(false);
    // After a reload, the entries below this one belong to the earlier page.
    _ = history.replace_state(&0.into(), "");
    widgets::effect(move || {
        let (wanted, present) = (depth.get(), entry());
        if is_navigating.get() {
            return;
        }
        for depth in present + 1..=wanted {
            _ = history.push_state(&depth.into(), "");
        }
        if wanted < present && history.go_with_delta(wanted - present).is_ok() {
            is_navigating.set(true);
        }
    });
    listen(&window(), "popstate", move |_| {
        menu::close();
        let steps = depth.get_untracked() - entry();
        if steps > 0 && !is_navigating.get_untracked() {
            (0..steps).for_each(|_| ui.post(Msg::Back));
        } else {
            // This runs the effect, which also undoes a step forward.
            is_navigating.set(false);
        }
    });
}

/// Opens the conversation that this tab showed before it was reloaded, or discarded by a phone.
pub(crate) fn restore_conversation(ui: Ui) {
    const KEY: &str = "conversation";
    let Ok(Some(storage)) = window().session_storage() else { return };
    let mut before = storage.get_item(KEY).ok().flatten().and_then(|id| id.parse().ok());
    let open = ui.memo(|app| app.is_started.then(|| app.chat.as_ref().map(|chat| chat.id)));
    widgets::effect(move || {
        let Some(open) = open.get() else { return };
        if let Some(id) = before.take().filter(|id| ui.with(|app| app.model.conversations.contains_key(id))) {
            ui.post(Msg::Open(id));
        }
        _ = open.map_or_else(|| storage.remove_item(KEY), |id| storage.set_item(KEY, &id.to_string()));
    });
}

/// Depth of the current entry.
fn entry() -> i32 {
    let state = window().history().and_then(|history| history.state()).unwrap_or(JsValue::NULL);
    state.as_f64().unwrap_or(0.0) as i32
}
