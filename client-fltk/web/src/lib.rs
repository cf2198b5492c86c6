//! The browser client's page, on the view model that it shares with the desktop client ([`client_core::app`]).
//!
//! The same WebAssembly module runs the engine in a worker ([`web_worker`]). `assets/main.js` loads it and calls
//! [`start_page`]. Views use Leptos's builder API, because the `view!` macro needs `innerHTML`, which the CSP forbids.
//! So user text reaches the DOM only as text nodes and attribute values.
//!
//! Reading order:
//!
//! * [`ui`]: the handle through which views read the view model and post inputs.
//! * [`session`]: connects the view model to the engine in the worker.
//! * [`shell`]: the frame, with [`login`], [`sidebar`], [`conversation`], [`panel`] and [`settings`] inside.
//! * [`calls`]: the call, its small window and its test page.
//! * [`alarms`]: the banners of alarms, above all of those.
//! * [`welcome`]: what greets a new user, and the parts of the first administrator's checklist.
//! * [`language`]: the offer of a language, and its choice on the login page.
//! * [`question`], [`focus`]: the modal dialog above those views, and the rules for the keyboard focus.
//! * [`widgets`], [`gestures`], [`strings`], [`leptos`]: the building blocks of the views.
//! * [`browser`]: history, notifications, files, the service worker and the window.

mod alarms;
mod browser;
mod calls;
mod conversation;
mod focus;
mod gestures;
mod language;
mod leptos;
mod login;
mod media;
mod panel;
mod question;
mod session;
mod settings;
mod shell;
mod sidebar;
mod strings;
mod ui;
mod welcome;
mod widgets;

// It is a dependency only for its feature `wasmbind`.
use chrono as _;
use wasm_bindgen::prelude::*;

use crate::leptos::prelude::*;

/// Replaces the splash screen with the client. `worker_url` is the script of the engine's worker, and `worker` is
/// that worker if it could be started early.
#[wasm_bindgen]
pub async fn start_page(worker_url: String, worker: Option<web_sys::SharedWorker>) {
    // Log the message of a panic, which the browser would otherwise report only as "unreachable".
    std::panic::set_hook(Box::new(|panic| web_sys::console::error_1(&panic.to_string().into())));
    browser::audio::start();
    let languages = browser::language::install().await;
    let certificate = browser::certificate::at_start().await;
    document().get_element_by_id("splash").inspect(|splash| splash.remove());
    let page = leptos::mount(move || {
        let (ui, session) = session::start(&worker_url, worker, certificate, languages);
        let layout = calls::layout::Layout::new(ui);
        browser::window::attach(ui, session.is_shared, Memo::new(move |_| layout.overlay.read().is_some()));
        focus::attach(ui);
        login::keep_names_across_language_change(ui);
        browser::files::attach(ui);
        browser::history::follow(ui, session.is_shared);
        let alerts = browser::alerts::Alerts::start(ui, session.connection());
        browser::alarms::start(ui, session.connection(), session.is_shared);
        browser::calls::start(ui, session.connection());
        browser::push::start(ui, alerts, session.is_shared, session.certificate);
        shell::view(ui, session, browser::install::register(ui), alerts, layout)
    });
    std::mem::forget(page);
}
