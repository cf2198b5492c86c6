//! The browser's dialog that installs the page as an app.
//!
//! Chrome on Android withdraws the permission for notifications from a site that is rarely opened, unless it is installed.

use js_sys::{Function, Promise, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};

use super::{listen, preferences};
use crate::leptos::prelude::*;

/// The property of `window` in which `main.js` keeps the event `beforeinstallprompt`, which may precede this module.
const KEPT_EVENT: &str = "installPrompt";

/// Handle to the dialog.
#[derive(Clone, Copy)]
pub(crate) struct InstallPrompt {
    is_available: RwSignal<bool>,
    is_wanted: RwSignal<bool>,
}

impl InstallPrompt {
    /// Follows whether the browser can install the page, for the lifetime of the page.
    pub(crate) fn watch() -> Self {
        let is_available = RwSignal::new(kept_event().is_some());
        listen(&window(), "beforeinstallprompt", move |_| is_available.set(true));
        listen(&window(), "appinstalled", move |_| is_available.set(false));
        Self { is_available, is_wanted: RwSignal::new(preferences::is_on(preferences::INSTALL_OFFER)) }
    }

    /// Whether this is Android, the page is not installed yet, and the user has not declined. It reads signals.
    pub(crate) fn is_worth_offering(self) -> bool {
        let is_android = window().navigator().user_agent().is_ok_and(|agent| agent.contains("Android"));
        is_android && self.is_available.get() && self.is_wanted.get()
    }

    /// Opens the dialog, which needs a user's gesture. If the user cancels it, the browser fires the event again.
    pub(crate) fn show(self) {
        self.is_available.set(false);
        let Some(event) = kept_event() else { return };
        let prompt = Reflect::get(&event, &"prompt".into());
        if let Ok(answer) = prompt.and_then(|prompt| prompt.unchecked_into::<Function>().call0(&event)) {
            spawn_local(async move { _ = JsFuture::from(Promise::resolve(&answer)).await });
        }
    }

    pub(crate) fn decline(self) {
        preferences::set_on(preferences::INSTALL_OFFER, false);
        self.is_wanted.set(false);
    }
}

fn kept_event() -> Option<JsValue> {
    Reflect::get(&window(), &KEPT_EVENT.into()).ok().filter(JsValue::is_object)
}
