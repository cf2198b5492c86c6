//! The dialog for a question that does not belong to a conversation. It is modal, so the browser keeps focus inside.

use client_core::app::{App, Msg, Question, Wording};
use web_sys::KeyboardEvent;

use crate::language;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::ui::Ui;
use crate::widgets::{self, Style, block, button, paragraph, show_some};

/// The open question, if it is shown in the dialog.
pub(crate) fn modal(app: &App) -> Option<&Question> {
    app.question().filter(|question| !question.is_of_chat())
}

pub(crate) fn view(ui: Ui) -> AnyView {
    let wording = ui.memo(|app| modal(app).map(Question::wording));
    let dialog = NodeRef::<html::Dialog>::new();
    widgets::effect(move || match (wording.read().is_some(), dialog.get()) {
        (true, Some(dialog)) if !dialog.open() => _ = dialog.show_modal(),
        (false, Some(dialog)) => dialog.close(),
        _ => {}
    });
    let handle_key = move |event: KeyboardEvent| match event.key().as_str() {
        // The browser would report its own handling of Escape only in a later task, which may follow the next key.
        "Escape" => {
            event.prevent_default();
            ui.post(Msg::Back);
        }
        // The user has not seen the question, and the next space or Enter of their sentence must not answer it.
        key if key != " " && key.chars().count() == 1 => _ = widgets::focus(".prompt[open]"),
        _ => {}
    };
    // The Back gesture of a phone closes the dialog without a key.
    let handle_close = move |_| {
        let is_closed = dialog.get_untracked().is_some_and(|dialog| !dialog.open());
        ui.post_from(|app| modal(app).filter(|_| is_closed).map(|_| Msg::Back));
    };
    html::dialog()
        .node_ref(dialog)
        .class("prompt")
        .attr("role", "alertdialog")
        .attr("tabindex", "-1")
        .attr("aria-label", move || wording.get().map(|wording| wording.text))
        .on(ev::keydown, handle_key)
        .on(ev::close, handle_close)
        .child(show_some(wording, move |wording| content(ui, wording)))
        .into_any()
}

fn content(ui: Ui, Wording { text, english, confirm, cancel, save }: Wording) -> AnyView {
    let mut buttons = vec![
        button(Style::Plain, cancel, move || ui.post(Msg::Back)),
        button(Style::Danger, confirm, move || ui.post(Msg::Confirm)),
    ];
    if let Some(save) = save {
        buttons.push(button(Style::Primary, save, move || ui.post(Msg::Save)));
    }
    vec![paragraph("statement", text), language::original(english), block("buttons", buttons)].into_any()
}

/// Focuses Cancel in the dialog, or else the button that confirms the question in place of the composer.
pub(crate) fn focus() {
    if !widgets::focus(".prompt[open] button") {
        widgets::focus(".footer-bar[role=alertdialog] button:last-of-type");
    }
}
