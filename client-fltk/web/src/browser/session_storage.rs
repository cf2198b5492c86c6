//! Values that outlive a reload or a redirect of this tab, in `sessionStorage`. Storage errors are ignored.

use web_sys::Storage;

use crate::leptos::prelude::window;

fn storage() -> Option<Storage> {
    window().session_storage().ok()?
}

pub(crate) fn get(key: &str) -> Option<String> {
    storage()?.get_item(key).ok()?
}

pub(crate) fn set(key: &str, value: &str) {
    if let Some(storage) = storage() {
        _ = storage.set_item(key, value);
    }
}

pub(crate) fn remove(key: &str) {
    if let Some(storage) = storage() {
        _ = storage.remove_item(key);
    }
}
