//! Detects whether the browser trusts the server's TLS certificate.
//!
//! No API reports this directly. But Chromium refuses to load a service worker's script with a `SecurityError` unless
//! it trusts the certificate, even if the user has accepted its warning. An ordinary request then shows whether the
//! warning was accepted.

use std::time::Duration;

use js_sys::{Date, Reflect};
use wasm_bindgen::JsValue;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::Response;

use super::install::{SCRIPT, service_workers};
use super::preferences;
use crate::leptos::prelude::*;
use crate::ui::Ui;

/// Interval between checks while no server answers.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// Interval at which the certificate's expiry time is fetched again, so that a page that stays connected learns of a
/// renewal.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

/// A script that cannot run as a service worker, so registering it tests the certificate without installing anything.
/// Chromium reports a certificate error only for a new registration, and only if the script exists.
const PROBE_SCRIPT: &str = "/trust/link.js";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Certificate {
    /// No problem was detected: the certificate is trusted, the connection has no TLS, the server is down, or the
    /// browser does not reveal the problem.
    Unknown,
    /// The certificate is not trusted, but the user has accepted the browser's warning. That exception does not apply
    /// to a `SharedWorker`.
    Accepted,
    /// The server answers, but the browser refuses its certificate.
    Refused,
}

pub(crate) fn is_https() -> bool {
    window().location().protocol().is_ok_and(|protocol| protocol == "https:")
}

/// Checks the certificate before the engine starts. A page that was loaded from the cache skips the check, so that it
/// does not wait for the network.
pub(crate) async fn at_start() -> Certificate {
    let is_cached = service_workers().is_some_and(|workers| workers.controller().is_some());
    if is_cached { Certificate::Unknown } else { check(SCRIPT).await }
}

/// Keeps `certificate` up to date by checking it during every outage, for the lifetime of the page.
pub(crate) fn watch(ui: Ui, certificate: RwSignal<Certificate>) {
    let at_start = certificate.get_untracked();
    let is_checking = StoredValue::new(false);
    let is_online = ui.memo(|app| app.model.link.outage.is_none());
    let update = move || {
        if is_https() {
            spawn_local(async { _ = remember_expiry().await })
        }
    };
    Effect::new(move |_| is_online.get().then(update));
    set_interval(update, EXPIRY_INTERVAL);
    let poll = move || {
        let is_due =
            ui.with(|app| app.model.link.outage.is_some()) || certificate.get_untracked() == Certificate::Refused;
        if is_due && !is_checking.get_value() {
            is_checking.set_value(true);
            spawn_local(async move {
                certificate.set(match check(PROBE_SCRIPT).await {
                    Certificate::Unknown => at_start,
                    // A warning that was accepted after the page started does not apply to the running shared worker,
                    // so the certificate still counts as refused.
                    found if found != at_start => Certificate::Refused,
                    found => found,
                });
                is_checking.set_value(false);
            });
        }
    };
    set_interval(poll, CHECK_INTERVAL);
}

/// If the last certificate that this browser saw has expired, returns its expiry date in the user's locale.
pub(crate) fn expired_on() -> Option<String> {
    let end_ms = preferences::get(preferences::CERTIFICATE_EXPIRY)?.parse::<u64>().ok()? as f64;
    (end_ms < Date::now())
        .then(|| Date::new(&end_ms.into()).to_locale_date_string("default", &JsValue::UNDEFINED).into())
}

async fn remember_expiry() -> Result<(), JsValue> {
    let response = Response::from(JsFuture::from(window().fetch_with_str("/node.json")).await?);
    let end_ms = Reflect::get(&JsFuture::from(response.json()?).await?, &"expires_ms".into())?.as_f64();
    preferences::set(preferences::CERTIFICATE_EXPIRY, &end_ms.map_or(u64::MAX, |ms| ms as u64).to_string());
    Ok(())
}

async fn check(script: &str) -> Certificate {
    let Some(workers) = service_workers().filter(|_| is_https()) else { return Certificate::Unknown };
    let registered = JsFuture::from(workers.register(script)).await;
    if !registered.is_err_and(|error| js_sys::Error::from(error).name() == "SecurityError") {
        return Certificate::Unknown;
    }
    JsFuture::from(window().fetch_with_str("/node.json")).await.map_or(Certificate::Refused, |_| Certificate::Accepted)
}
