//! The worker's global scope: time, randomness and the device's name.

use client_core::engine::Now;
use js_sys::Date;
use wasm_bindgen::{JsCast, JsValue};
use web_sys::{Crypto, WorkerGlobalScope};
use wire::time::Millis;

pub(crate) fn scope() -> WorkerGlobalScope {
    js_sys::global().unchecked_into()
}

/// Monotonic clock that counts time in system suspend, so that a phone detects a dead connection as soon as it wakes.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    /// The largest difference seen so far between the wall clock and `performance.now()`. On some systems the latter
    /// stops during suspend, so adding this difference accounts for the suspended time.
    lead_ms: f64,
}

impl Clock {
    pub(crate) fn now(&mut self) -> Now {
        let unix_ms = Date::now();
        let running_ms = scope().performance().expect("workers have a clock").now();
        self.lead_ms = self.lead_ms.max(unix_ms - running_ms);
        Now { monotonic: Millis::from_ms((running_ms + self.lead_ms) as u64), unix_ms: unix_ms as u64 }
    }
}

pub(crate) fn random_from(crypto: Crypto) -> Result<u64, JsValue> {
    let mut bytes = [0; 8];
    crypto.get_random_values_with_u8_array(&mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}

/// Random number, or 0 if the browser has none, which only removes the backoff jitter.
pub(crate) fn random() -> u64 {
    scope().crypto().and_then(random_from).unwrap_or_default()
}

/// Name for the list of the account's devices, such as "Firefox, Android". It has no word that would need a translation.
pub(crate) fn device_name() -> String {
    // A user agent string also names the browsers that it imitates, so the more specific names come first.
    const BROWSERS: &[(&str, &str)] = &[
        ("Edg", "Edge"),
        ("Firefox", "Firefox"),
        ("FxiOS", "Firefox"),
        ("Chrome", "Chrome"),
        ("CriOS", "Chrome"),
        ("Safari", "Safari"),
    ];
    const SYSTEMS: &[&str] = &["Android", "iPhone", "iPad", "Windows", "Mac", "Linux"];
    let agent = scope().navigator().user_agent().unwrap_or_default();
    let browser = BROWSERS.iter().find(|(token, _)| agent.contains(token)).map_or("Browser", |(_, name)| name);
    let system = SYSTEMS.iter().find(|system| agent.contains(*system));
    system.map_or_else(|| browser.to_owned(), |system| format!("{browser}, {system}"))
}
