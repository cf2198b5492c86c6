//! The call that the user is in. The large view and the small window have the same elements, so that changing between them
//! interrupts no video.
//!
//! Each part has a memo of its own. The duration changes every second, and must not rebuild a button that is being pressed.

use client_core::app::calls::{CallView, Input, Toggle};
use client_core::app::{App, Theme};
use web_sys::KeyboardEvent;

use super::layout::{Layout, Overlay};
use super::silence::Silence;
use super::{devices, stage};
use crate::browser::calls::may_share_screen;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, block, icon, paragraph, show, show_some, text};

/// The call. It is `None` in the turn in which the view is removed.
type Call = Memo<Option<CallView>>;

/// Whether a view of the call can fill the page.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Size {
    SmallOnly,
    Expandable,
}

/// The call, while there is one and `is_shown` holds.
pub(crate) fn view(ui: Ui, layout: Layout, is_shown: Memo<bool>, size: Size) -> AnyView {
    let call = ui.memo(App::call);
    widgets::mounted_while(move || is_shown.get() && call.read().is_some(), move || frame(ui, layout, call, size))
}

fn frame(ui: Ui, layout: Layout, call: Call, size: Size) -> AnyView {
    let may_expand = size == Size::Expandable;
    let is_large = Memo::new(move |_| may_expand && layout.overlay.get() == Some(Overlay::Call));
    let is_choosing_devices = RwSignal::new(false);
    // Video looks best on a dark ground, so the light theme does not apply.
    let theme = ui.memo(|app| if app.device.shown_theme() == Theme::Contrast { Theme::Contrast } else { Theme::Dark });
    let handle_key = move |event: KeyboardEvent| {
        if event.key() != "Escape" || !is_large.get_untracked() {
            return;
        }
        event.prevent_default();
        if is_choosing_devices.get_untracked() {
            is_choosing_devices.set(false);
            widgets::focus(".call .choose-devices");
        } else {
            layout.close_overlay();
        }
    };
    let device_choice = show(move || {
        (is_large.get() && is_choosing_devices.get()).then(|| {
            let group = html::div().class("call-devices").attr("role", "group");
            group
                .attr("aria-label", strings::CALL_DEVICES.tr())
                .child(Vec::from(devices::Role::ALL.map(devices::picker)))
        })
    });
    let handle_stage_click = move |_| {
        is_choosing_devices.set(false);
        layout.expand_call();
    };

    let header = vec![resize_button(layout, is_large), titles(call), devices_button(is_choosing_devices)];
    let stage = html::div().class("call-stage").on(ev::click, handle_stage_click).child(stage::view(call));
    html::section()
        .class(move || if is_large.get() { "call large" } else { "call small" })
        .attr("aria-label", strings::CURRENT_CALL.tr())
        .attr("tabindex", "-1")
        .attr("data-theme", move || theme.get().name())
        .on(ev::keydown, handle_key)
        .child(vec![
            block("call-header", header),
            device_choice,
            notices(call, layout.silence),
            stage.into_any(),
            controls(ui, call),
        ])
        .into_any()
}

fn resize_button(layout: Layout, is_large: Memo<bool>) -> AnyView {
    let label = move || if is_large.get() { strings::MINIMIZE_CALL.tr() } else { strings::EXPAND_CALL.tr() };
    html::button()
        .attr("type", "button")
        .class("icon-button resize")
        .attr("aria-label", label)
        .attr("title", label)
        .on(ev::click, move |_| if is_large.get_untracked() { layout.close_overlay() } else { layout.expand_call() })
        .child(show(move || icon(if is_large.get() { Icon::Minimize } else { Icon::Maximize })))
        .into_any()
}

fn devices_button(is_open: RwSignal<bool>) -> AnyView {
    html::button()
        .attr("type", "button")
        .class("icon-button choose-devices")
        .attr("aria-label", strings::CALL_DEVICES.tr())
        .attr("title", strings::CALL_DEVICES.tr())
        .attr("aria-expanded", move || widgets::aria(is_open.get()))
        .on(ev::click, move |_| is_open.update(|is_open| *is_open = !*is_open))
        .child(icon(Icon::Settings))
        .into_any()
}

/// The name, and below it the progress or else the duration. Screen readers announce only the progress.
fn titles(call: Call) -> AnyView {
    let title = Memo::new(move |_| call.read().as_ref().map(|call| call.title.clone()));
    let status = Memo::new(move |_| call.read().as_ref()?.status);
    let duration = Memo::new(move |_| call.read().as_ref().filter(|call| call.status.is_none())?.duration.clone());

    let title = html::h2().child(show_some(title, |title| widgets::name(&title, false)));
    let status = html::span().attr("role", "status").child(show_some(status, IntoAny::into_any));
    let duration = show_some(duration, |duration| text("call-duration", duration));
    block("titles", vec![title.into_any(), block("subtitle", vec![status.into_any(), duration])])
}

fn notices(call: Call, silence: Silence) -> AnyView {
    let notices = Memo::new(move |_| call.read().as_ref().map(|call| call.notices.clone()).unwrap_or_default());
    let is_presenting = Memo::new(move |_| call.read().as_ref().is_some_and(|call| call.own.sharing.screen));
    let presenting =
        show(move || is_presenting.get().then(|| paragraph("presenting", strings::YOU_ARE_PRESENTING.tr())));
    let notices = show(move || Vec::from_iter(notices.get().into_iter().map(|notice| paragraph("", notice))));
    html::div()
        .class("call-notices")
        .attr("role", "status")
        .child(vec![silence.notice(), presenting, notices])
        .into_any()
}

fn controls(ui: Ui, call: Call) -> AnyView {
    let mut controls = vec![
        toggle(ui, call, "toggle-microphone", [Icon::MicrophoneOff, Icon::Microphone], |call| &call.microphone),
        toggle(ui, call, "toggle-camera", [Icon::VideoOff, Icon::Video], |call| &call.camera),
        devices::camera_switch(Memo::new(move |_| call.read().as_ref().is_some_and(|call| call.camera.is_on))),
    ];
    if may_share_screen() {
        controls.push(toggle(ui, call, "toggle-screen", [Icon::Screen, Icon::Screen], |call| &call.screen));
    }

    let is_room = Memo::new(move |_| call.read().as_ref().is_some_and(|call| call.is_room));
    let label = move || if is_room.get() { strings::LEAVE_CALL.tr() } else { strings::HANG_UP.tr() };
    let hang_up = html::button()
        .attr("type", "button")
        .class("hang-up")
        .attr("aria-label", label)
        .attr("title", label)
        .on(ev::click, move |_| ui.post(Input::HangUp))
        .child(icon(Icon::PhoneDown));
    controls.push(hang_up.into_any());
    block("call-controls", controls)
}

/// The button of a source. One that is unavailable can still be pressed, and then explains why.
fn toggle(ui: Ui, call: Call, class: &'static str, [off, on]: [Icon; 2], read: fn(&CallView) -> &Toggle) -> AnyView {
    let toggle = Memo::new(move |_| call.read().as_ref().map(read).cloned());
    let is_on = Memo::new(move |_| toggle.read().as_ref().is_some_and(|toggle| toggle.is_on));
    let label = move || toggle.read().as_ref().map(|toggle| toggle.label);
    html::button()
        .attr("type", "button")
        .class(class)
        .attr("aria-label", label)
        .attr("title", label)
        .attr("data-is-on", move || is_on.get())
        .attr("data-is-unavailable", move || toggle.read().as_ref().is_some_and(|toggle| !toggle.is_available))
        .on(ev::click, move |_| ui.post_from(|_| toggle.get_untracked().map(|toggle| toggle.input)))
        .child(show(move || icon(if is_on.get() { on } else { off })))
        .into_any()
}
