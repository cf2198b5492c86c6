//! The page's use of browser APIs, such as history, notifications and storage. These modules render nothing.

pub(crate) mod alarms;
pub(crate) mod alerts;
pub(crate) mod audio;
pub(crate) mod calls;
pub(crate) mod certificate;
pub(crate) mod files;
pub(crate) mod history;
pub(crate) mod install;
pub(crate) mod install_prompt;
pub(crate) mod language;
pub(crate) mod preferences;
pub(crate) mod push;
pub(crate) mod session_storage;
pub(crate) mod window;

use js_sys::Reflect;
use wasm_bindgen::prelude::*;
use web_sys::{Event, EventTarget};

/// Adds an event listener for the lifetime of the page.
pub(crate) fn listen(target: &EventTarget, event: &str, listener: impl Fn(Event) + 'static) {
    let listener = Closure::<dyn Fn(Event)>::new(listener).into_js_value();
    _ = target.add_event_listener_with_callback(event, listener.unchecked_ref());
}

/// Returns the URL of the `link` element with this `rel`. Assets are found in this way because only `index.html` knows
/// the directory of the current build.
pub(crate) fn asset_url(rel: &str) -> Option<String> {
    crate::leptos::prelude::document().query_selector(&format!("link[rel={rel}]")).ok()??.get_attribute("href")
}

/// Whether an object has a property. Browsers leave out several APIs where the connection is not secure.
fn has(object: &JsValue, property: &str) -> bool {
    Reflect::has(object, &property.into()).unwrap_or(false)
}
