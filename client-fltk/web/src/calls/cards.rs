//! The cards of the incoming call and of the call that has ended. They float over every page, and never take the focus.

use client_core::app::App;
use client_core::app::calls::{EndedView, IncomingView, Input};
use client_core::app::describe::Avatar;
use wasm_bindgen::JsCast;
use web_sys::HtmlDialogElement;

use super::layout::Layout;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, block, button, icon, icon_button, paragraph, show, show_some, text};
use crate::{focus, strings};

pub(crate) fn view(ui: Ui, layout: Layout) -> AnyView {
    // The cards are keyed, so that a press which began on one call's button cannot end on that of the next.
    let incoming_call = ui.memo(App::incoming_call);
    let keys = Memo::new(move |_| Vec::from_iter(incoming_call.read().as_ref().map(|incoming| incoming.call)));
    let incoming = widgets::keyed(keys, move |_| {
        close_picture_viewer();
        show_some(incoming_call, move |call| incoming(ui, call))
    });
    let ended = show_some(ui.memo(App::ended_call), move |call| ended(ui, layout, call));
    block("call-cards", vec![block("stack", vec![incoming, ended])])
}

/// The viewer is a modal dialog that fills the window, so it would hide the card.
fn close_picture_viewer() {
    if let Ok(Some(viewer)) = document().query_selector("dialog.viewer[open]") {
        viewer.unchecked_into::<HtmlDialogElement>().close();
    }
}

/// Who a card is about, and what it says. Screen readers announce it when it appears.
fn summary(avatar: &Avatar, name: &str, detail: impl Into<String>) -> AnyView {
    let lines = block("lines", vec![widgets::name(name, false), paragraph("", detail)]);
    html::div().class("call-summary").attr("role", "alert").child(vec![widgets::avatar(avatar), lines]).into_any()
}

/// Posts an input that removes its card. If the focus is in the card, it would be lost.
fn post_and_leave(ui: Ui, input: Input) {
    if widgets::is_focus_on(".call-cards *") {
        focus::top(ui);
    }
    ui.post(input);
}

fn incoming(ui: Ui, call: IncomingView) -> AnyView {
    let choice = move |class: &'static str, symbol, label: &'static str, input: Input| {
        html::button()
            .attr("type", "button")
            .class(class)
            .on(ev::click, move |_| post_and_leave(ui, input.clone()))
            .child(vec![block("disc", vec![icon(symbol)]), text("", label)])
            .into_any()
    };
    let mut choices = vec![
        choice("decline", Icon::PhoneDown, strings::DECLINE_CALL.tr(), call.decline),
        choice("answer", Icon::Phone, strings::ANSWER_CALL.tr(), call.answer),
    ];
    if let Some(input) = call.answer_with_video {
        choices.push(choice("answer", Icon::Video, strings::ANSWER_WITH_VIDEO.tr(), input));
    }
    html::section()
        .class("incoming-call")
        .attr("aria-label", strings::INCOMING_CALL.tr())
        .child(vec![summary(&call.avatar, &call.name, call.text), block("call-choices", choices)])
        .into_any()
}

fn ended(ui: Ui, layout: Layout, call: EndedView) -> AnyView {
    let mut content = vec![summary(&call.avatar, &call.title, call.text)];
    if call.is_failure {
        content.push(icon_button(Icon::Close, strings::CLOSE.tr(), move |_| post_and_leave(ui, Input::Dismiss)));
    }

    let mut actions = Vec::new();
    if call.offers_test {
        actions.push(button(Style::Plain, strings::TEST_DEVICES.tr(), move || {
            ui.post(Input::Dismiss);
            layout.open_test_page();
        }));
    }
    if call.offers_meeting {
        let is_offered =
            ui.memo(move |app| app.conversation() == Some(call.conversation) && app.meeting_button().is_some());
        let start = move || {
            ui.post_from(App::meeting_button);
            post_and_leave(ui, Input::Dismiss);
        };
        actions.push(show(move || is_offered.get().then(|| button(Style::Plain, strings::START_MEETING.tr(), start))));
    }
    if let Some(retry) = call.retry {
        actions.push(button(Style::Primary, strings::CALL_AGAIN.tr(), move || post_and_leave(ui, retry.clone())));
    }
    if !actions.is_empty() {
        content.push(block("buttons", actions));
    }
    html::section()
        .class(if call.is_failure { "call-ended" } else { "call-ended fading" })
        .attr("aria-label", strings::ENDED_CALL.tr())
        .child(content)
        .into_any()
}
