//! Settings that belong to this browser and not to the account, stored in `localStorage`. They are not important, so
//! storage errors are ignored.

use js_sys::Reflect;

use crate::leptos::prelude::window;

/// The key of the colour theme. `main.js` reads it too, before the WebAssembly module has loaded.
pub(crate) const THEME: &str = "theme";
pub(crate) const LANGUAGE: &str = "language";
/// The key of the PO file that a translator is trying.
pub(crate) const TRANSLATION_FILE: &str = "translation-file";
/// The key of the translated texts that `main.js` shows if the WebAssembly module cannot run.
pub(crate) const SPLASH_TEXTS: &str = "splash-texts";
pub(crate) const SKIN_TONE: &str = "skin-tone";
pub(crate) const NOTIFICATIONS: &str = "notifications";
pub(crate) const NOTIFICATION_STYLE: &str = "notification-style";
pub(crate) const INSTALL_OFFER: &str = "install-offer";
pub(crate) const SHARED_COMPUTER: &str = "shared-computer";
pub(crate) const CERTIFICATE_NOTICE: &str = "certificate-notice";
pub(crate) const CERTIFICATE_EXPIRY: &str = "certificate-expiry";

/// Value of a preference that is turned off.
const OFF: &str = "off";

pub(crate) fn get(key: &str) -> Option<String> {
    window().local_storage().ok()??.get_item(key).ok()?
}

pub(crate) fn set(key: &str, value: &str) {
    try_set(key, value);
}

/// Like [`set`], but returns false if storage is denied or full.
pub(crate) fn try_set(key: &str, value: &str) -> bool {
    window().local_storage().ok().flatten().is_some_and(|storage| storage.set_item(key, value).is_ok())
}

pub(crate) fn remove(key: &str) {
    if let Ok(Some(storage)) = window().local_storage() {
        _ = storage.remove_item(key);
    }
}

/// Calls `changed` whenever another tab has changed this preference.
pub(crate) fn on_change(key: &'static str, changed: impl Fn() + 'static) {
    super::listen(&window(), "storage", move |event| {
        if Reflect::get(&event, &"key".into()).is_ok_and(|changed_key| changed_key == key) {
            changed();
        }
    });
}

/// Reads a switch, which is on by default.
pub(crate) fn is_on(key: &str) -> bool {
    get(key).is_none_or(|value| value != OFF)
}

pub(crate) fn set_on(key: &str, is_on: bool) {
    set(key, if is_on { "on" } else { OFF });
}
