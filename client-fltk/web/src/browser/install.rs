//! Registers the service worker, which keeps the page available while no node answers.

use client_core::model::LinkState;
use js_sys::Reflect;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{ServiceWorkerContainer, ServiceWorkerRegistration};

use super::{has, listen};
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::widgets;

pub(super) const SCRIPT: &str = "/sw.js";

/// The state of the service worker's installation.
#[derive(Clone, Copy)]
pub(crate) struct Installation {
    /// True once a reload would start a newer build.
    pub(crate) has_update: RwSignal<bool>,
}

/// `navigator.serviceWorker`; `None` over plain HTTP, and in some private windows.
pub(super) fn service_workers() -> Option<ServiceWorkerContainer> {
    let navigator = window().navigator();
    has(&navigator, "serviceWorker").then(|| navigator.service_worker())
}

/// Unregisters the service worker and deletes the cached page, but not the profile. They are installed again at the
/// next start with a trusted certificate.
///
/// Afterwards the service worker navigates this tab to the path `next`. If the tab navigated by itself, it could return
/// before the removal had finished. Returns false if there is no service worker.
pub(crate) fn uninstall(next: Option<&str>) -> bool {
    let message = js_sys::Array::of2(&"uninstall".into(), &next.into());
    service_workers().and_then(|workers| workers.controller()).is_some_and(|it| it.post_message(&message).is_ok())
}

/// Registers the service worker, and checks for a new build after each reconnect.
pub(crate) fn register(ui: Ui) -> Installation {
    let found = Installation { has_update: RwSignal::new(false) };
    let Some(workers) = service_workers() else { return found };
    // The first service worker to take control has the build that is already running, so only a later change is an
    // update.
    let had_controller = std::cell::Cell::new(workers.controller().is_some());
    listen(&workers, "controllerchange", move |_| found.has_update.set(had_controller.replace(true)));
    let registration = StoredValue::new_local(None::<ServiceWorkerRegistration>);
    spawn_local(async move {
        registration.set_value(JsFuture::from(workers.register(SCRIPT)).await.ok().map(Into::into));
    });
    // An upgrade restarts the nodes, so a new connection is the time to look for a new build.
    let is_online = ui.memo(|app| app.model.link.state == LinkState::Online);
    widgets::effect(move || {
        if is_online.get()
            && let Some(Ok(checked)) = registration.get_value().map(|registration| registration.update())
        {
            spawn_local(async { _ = JsFuture::from(checked).await });
        }
    });
    found
}

/// Whether this is a tab on an iPhone or iPad, where only an installed app gets notifications.
pub(crate) fn needs_installation() -> bool {
    Reflect::get(&window().navigator(), &"standalone".into()).is_ok_and(|is_app| is_app == false)
        && !has(&window(), "PushManager")
}
