//! The window around the page: title, theme, focus, timer, keys, clipboard and the on-screen keyboard.

use std::time::Duration;

use client_core::app::alarms::{AlarmBanner, Tone};
use client_core::app::{App, Destination, Msg, Page, Scope, Screen, Theme, calls, composer};
use client_core::call::Source;
use js_sys::{Function, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{HtmlElement, HtmlTextAreaElement, KeyboardEvent, MessageChannel};

use super::{has, listen};
use crate::leptos::prelude::*;
use crate::ui::Ui;
use crate::{strings, widgets};

/// Time that a browser gets to turn the lift of a finger into a click.
const CLICK_DELAY: Duration = Duration::from_millis(100);

/// Connects the window with the view model, for the lifetime of the page. `is_covered` is true while a call or its test page
/// hides the conversation.
pub(crate) fn attach(ui: Ui, is_shared: RwSignal<bool>, is_covered: Memo<bool>) {
    let title = ui.memo(window_title);
    widgets::effect(move || document().set_title(&title.read()));
    let theme = ui.memo(|app| app.device.shown_theme());
    widgets::effect(move || _ = apply_theme(theme.get()));
    report_focus(ui, is_covered);
    // This must be the same breakpoint at which `style.css` shows the panel beside the conversation.
    report_media(ui, "(min-width: 1100px)", Msg::Wide);
    report_media(ui, "(prefers-color-scheme: light)", |is_light| {
        Msg::SystemTheme(if is_light { Theme::Light } else { Theme::Dark })
    });
    tick(ui);
    listen(&window(), "keydown", move |event| {
        // Check the event's type, because autofill fires `keydown` events that have no key.
        if let Some(event) = event.dyn_ref::<KeyboardEvent>() {
            key(ui, event);
        }
    });
    fit_visual_viewport();
    // A shared computer stores nothing, so closing the tab would lose the drafts and the outbox.
    ask_before_unload(move || ui.with(|app| app.would_lose_input() || (is_shared.get_untracked() && app.has_unsent())));
}

/// Makes the browser ask for confirmation before the page is closed or reloaded, whenever `would_lose_input` returns
/// true.
pub(crate) fn ask_before_unload(would_lose_input: impl Fn() -> bool + 'static) {
    listen(&window(), "beforeunload", move |event| {
        if would_lose_input() {
            event.prevent_default();
        }
    });
}

fn root() -> Option<HtmlElement> {
    document().document_element().map(JsCast::unchecked_into)
}

fn apply_theme(theme: Theme) -> Option<()> {
    let root = root()?;
    root.set_attribute("data-theme", theme.name()).ok()?;
    // The browser uses `theme-color` for its own toolbars.
    let colour = window().get_computed_style(&root).ok()??.get_property_value("--surface").ok()?;
    document().query_selector("meta[name=theme-color]").ok()??.set_attribute("content", &colour).ok()
}

/// Posts whether a media query matches, now and after each change.
fn report_media(ui: Ui, query: &str, msg: fn(bool) -> Msg) {
    let Ok(Some(query)) = window().match_media(query) else { return };
    ui.post(msg(query.matches()));
    listen(&query.clone(), "change", move |_| ui.post(msg(query.matches())));
}

/// Tells the view model whether this tab is visible, focused and not covered. Only then are messages marked as read.
fn report_focus(ui: Ui, is_covered: Memo<bool>) {
    let report = move || {
        let has_focus = !document().hidden() && document().has_focus().unwrap_or(false);
        ui.post(Msg::Focus(has_focus && !is_covered.get_untracked()));
    };
    report();
    widgets::effect(move || {
        is_covered.track();
        report();
    });
    listen(&window(), "focus", move |_| report());
    listen(&window(), "blur", move |_| report());
    listen(&document(), "visibilitychange", move |_| {
        report();
        // A hidden page may be discarded without another event, so its drafts are saved now.
        if document().hidden() {
            ui.post(composer::Input::Left);
        }
    });
}

/// After each turn, sets a timer for the next time that the screen changes without any input.
///
/// In a hidden tab, Chromium runs a timer that was set by another timer only once a minute, so a call would ring on long
/// after its caller has gone. Passing the tick through a message breaks that chain.
fn tick(ui: Ui) {
    let channel = MessageChannel::new().expect("every browser with workers has message channels");
    listen(&channel.port1(), "message", move |_| ui.post(Msg::Tick));
    channel.port1().start();
    let fire = move || {
        if document().hidden() {
            _ = channel.port2().post_message(&JsValue::NULL);
        } else {
            ui.post(Msg::Tick);
        }
    };
    Effect::new(move |last: Option<Option<TimeoutHandle>>| {
        ui.track();
        last.flatten().inspect(|timer| timer.clear());
        set_timeout_with_handle(fire.clone(), Duration::from_millis(ui.with(App::changes_in_ms))).ok()
    });
}

/// Handles the shortcuts that work anywhere in the window. The desktop client's other shortcuts are left to the
/// browser.
fn key(ui: Ui, event: &KeyboardEvent) {
    let has_dialog = || document().query_selector("dialog[open]").is_ok_and(|found| found.is_some());
    if event.default_prevented() || event.is_composing() || ui.with(App::page) != Page::Main {
        return;
    }
    if has_dialog() {
        return;
    }
    let is_command = event.ctrl_key() || event.meta_key();
    match event.key().as_str() {
        "Escape" => ui.post(Msg::Escape),
        "ArrowUp" if event.alt_key() => ui.post(Msg::Step(-1)),
        "ArrowDown" if event.alt_key() => ui.post(Msg::Step(1)),
        // Replace the browser's own search, which would find only the few messages that are currently in the DOM.
        "f" | "F" if is_command => {
            match ui.with_chat(|chat| chat.shortcuts().into_iter().find(|item| item.shortcut == Some('f'))) {
                Some(search_here) if !event.shift_key() => ui.post(search_here.input),
                Some(_) | None => ui.post(Screen::Search(Scope::Everywhere)),
            }
        }
        "/" if is_command => ui.post(Screen::Help),
        "k" if is_command => ui.go_to_sidebar(Destination::Search),
        "d" | "D" if is_call_shortcut(ui, event) => toggle_in_call(ui, event, Source::Microphone),
        "e" | "E" if is_call_shortcut(ui, event) => toggle_in_call(ui, event, Source::Camera),
        "s" | "S" if is_command && event.shift_key() => {
            let Some(incoming) = ui.with(App::incoming_call) else { return };
            ui.post(incoming.answer);
        }
        "h" | "H" if is_command && event.shift_key() => match ui.with(App::incoming_call) {
            Some(incoming) => ui.post(incoming.decline),
            // A key that is held down must not go on to end the call that the user is in.
            None if ui.with(App::is_in_call) && !event.repeat() => ui.post(calls::Input::HangUp),
            None => return,
        },
        _ => return,
    }
    event.prevent_default();
}

/// Whether a letter is pressed as a shortcut of the current call. On a Mac that takes Command, because Ctrl+D and Ctrl+E edit
/// text there, and must not turn a camera on.
fn is_call_shortcut(ui: Ui, event: &KeyboardEvent) -> bool {
    let is_apple = window().navigator().user_agent().is_ok_and(|agent| agent.contains("Mac OS"));
    let has_modifier = if is_apple { event.meta_key() } else { event.ctrl_key() };
    has_modifier && !event.shift_key() && !event.alt_key() && ui.with(App::is_in_call)
}

fn toggle_in_call(ui: Ui, event: &KeyboardEvent, source: Source) {
    if !event.repeat() {
        ui.post(calls::Input::Toggle(source));
    }
}

/// Returns a signal that is true from the press of a mouse button or a finger until its click has been delivered.
pub(crate) fn watch_press() -> ReadSignal<bool> {
    let (is_pressed, set_pressed) = signal(false);
    let release = StoredValue::new(None::<TimeoutHandle>);
    let cancel_release = move || _ = release.get_value().inspect(TimeoutHandle::clear);
    listen(&window(), "pointerdown", move |_| {
        cancel_release();
        set_pressed.set(true);
    });
    // A context menu or another window may take the pointer without a `pointerup`.
    for event in ["pointerup", "pointercancel", "contextmenu", "blur"] {
        listen(&window(), event, move |_| {
            cancel_release();
            release.set_value(set_timeout_with_handle(move || set_pressed.set(false), CLICK_DELAY).ok());
        });
    }
    is_pressed
}

/// Keeps the page above the on-screen keyboard in Safari, which ignores `interactive-widget=resizes-content`.
fn fit_visual_viewport() {
    let (Some(viewport), Some(root)) = (window().visual_viewport(), root()) else { return };
    listen(&viewport.clone(), "resize", move |_| {
        // Multiply by the scale, because a pinch zoom shrinks the visual viewport too and must not count as a keyboard.
        let height = viewport.height() * viewport.scale();
        if f64::from(root.client_height()) - height > 1.0 {
            _ = HtmlElement::style(&root).set_property("--height", &format!("{height}px"));
            window().scroll_to_with_x_and_y(0.0, 0.0);
        } else {
            _ = HtmlElement::style(&root).remove_property("--height");
        }
    });
}

/// Copies text to the clipboard. Browsers allow this only in response to a user's gesture.
pub(crate) fn copy(text: &str) {
    let navigator = window().navigator();
    if has(&navigator, "clipboard") {
        let written = JsFuture::from(navigator.clipboard().write_text(text));
        spawn_local(async { _ = written.await });
    } else {
        _ = copy_selection(text);
    }
}

/// Copies text with `execCommand`, the deprecated API that is the only one available over plain HTTP.
fn copy_selection(text: &str) -> Result<(), JsValue> {
    let area: HtmlTextAreaElement = document().create_element("textarea")?.unchecked_into();
    area.set_class_name("sr-only");
    area.set_value(text);
    root().ok_or(JsValue::NULL)?.append_child(&area)?;
    area.select();
    let execute: Function = Reflect::get(&document(), &"execCommand".into())?.unchecked_into();
    let copied = execute.call1(&document(), &"copy".into());
    area.remove();
    copied.map(drop)
}

/// The title of the tab, which begins with the first alarm that is open, or else with a call that is ringing.
fn window_title(app: &App) -> String {
    let is_open = |banner: &AlarmBanner| matches!(banner.tone, Tone::Alarm | Tone::Drill);
    let alarm = app.alarm_banners().into_iter().find(is_open).map(|banner| banner.heading);
    match alarm.or_else(|| app.incoming_call().map(|call| call.text.to_owned())) {
        Some(heading) => strings::urgent_title(&heading, &app.window_title()),
        None => app.window_title(),
    }
}
