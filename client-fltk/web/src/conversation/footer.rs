//! The bar below the messages. It shows the composer, or in its place a confirmation or the reason why the user cannot
//! post.

use client_core::app::composer::{Candidate, Input, Offer};
use client_core::app::{Msg, Question, Wording};
use wasm_bindgen_futures::spawn_local;

use super::composer::Composer;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, block, button, icon_button, show_some, text};
use crate::{language, strings};

pub(super) fn view(ui: Ui, field: Composer) -> AnyView {
    let notice = ui.memo(|app| {
        let notice = app.notice().filter(|_| super::shows_notice(app)).map(str::to_owned);
        notice.or_else(|| app.chat().filter(|_| app.question().is_none())?.warning())
    });
    let prompt = ui.memo(|app| app.question().filter(|question| question.is_of_chat()).cloned());
    let read_only = ui.memo(|app| {
        let chat = app.chat()?;
        Some((chat.why_read_only()?, chat.read_only_action().map(|(label, _)| label)))
    });
    let is_replaced = Memo::new(move |_| prompt.read().is_some() || read_only.read().is_some());
    let replacement = move || match prompt.get() {
        Some(prompt) => Some(confirmation(ui, &prompt)),
        None => read_only.get().map(|(why, action)| reason(ui, why, action)),
    };
    // Each of these changes hides or removes elements, which may drop the focus, so restore it afterwards.
    let is_selecting = ui.memo(super::is_selecting);
    Effect::watch(
        move || (is_replaced.get(), is_selecting.get()),
        // A spawned task runs after the DOM has been updated, and before the next key is delivered.
        move |_, _, _| spawn_local(async move { field.recover_focus() }),
        false,
    );
    let notice = html::p().class("footer-notice").attr("role", "alert").child(widgets::show(move || notice.get()));
    let parts = [
        notice.into_any(),
        widgets::show(replacement),
        offer(ui),
        people(ui),
        context(ui),
        super::files::staged(ui),
        field.view(is_replaced),
        super::emoji::view(ui),
    ];
    html::div().class("footer").child(parts).into_any()
}

/// The bar that says why a message has not been sent yet. Its live region exists even while it is empty, or screen
/// readers would miss the change.
fn offer(ui: Ui) -> AnyView {
    let offer = ui.memo(|app| app.chat()?.composer.offer(app.cx()));
    let bar = show_some(offer, move |Offer { text: sentence, button: action }| {
        let mut content = vec![text("", sentence)];
        if let Some((label, change)) = action {
            content.push(button(Style::Link, label, move || {
                ui.post(change.clone());
                // Move the focus to the composer, because this button is about to disappear.
                super::focus(ui);
            }));
        }
        block("footer-offer", content)
    });
    html::div().attr("role", "status").child(bar).into_any()
}

/// The completion list for mentions and emoji. The focus stays in the composer, so an alert announces the selected
/// entry to screen readers.
fn people(ui: Ui) -> AnyView {
    show_some(ui.memo(|app| app.chat()?.composer.completion().cloned()), move |list| {
        let row = |(at, one): (usize, &Candidate)| {
            let button = html::button()
                .attr("type", "button")
                .attr("tabindex", "-1")
                .attr("aria-current", widgets::aria(Some(at) == list.selected));
            let button = button
                .on(ev::mousedown, |event| event.prevent_default())
                .on(ev::click, move |_| ui.post(Input::Complete(Some(at))));
            button.child(candidate(ui, one)).into_any()
        };
        let mut rows: Vec<_> = list.candidates.iter().enumerate().map(row).collect();
        let selected = list.selected.and_then(|at| list.candidates.get(at)).map(|one| one.mention.clone());
        rows.push(html::span().class("sr-only").attr("role", "alert").child(selected).into_any());
        html::div()
            .class("completion")
            .attr("role", "group")
            .attr(
                "aria-label",
                if list.candidates.iter().any(Candidate::is_emoji) {
                    strings::EMOJI.tr()
                } else {
                    strings::MENTION_LIST.tr()
                },
            )
            .child(rows)
            .into_any()
    })
}

/// The content of a row of the completion list.
fn candidate(ui: Ui, candidate: &Candidate) -> Vec<AnyView> {
    if candidate.is_emoji() {
        return vec![text("glyph", &candidate.mention), text("", &candidate.detail)];
    }
    let picture = match ui.with(|app| candidate.avatar(&app.model)) {
        Some(picture) => widgets::avatar(&picture),
        None => block("glyph", vec![widgets::icon(Icon::People)]),
    };
    vec![picture, text("bold", &candidate.mention), text("detail", &candidate.detail)]
}

/// The bar above the composer that shows the message being replied to or edited.
fn context(ui: Ui) -> AnyView {
    show_some(ui.memo(|app| app.chat()?.composer_context()), move |(title, quoted)| {
        let close = icon_button(Icon::Close, strings::CANCEL.tr(), move |_| ui.post(Input::Cancel));
        block("composing", vec![block("quoted", vec![text("who", title), text("", quoted)]), close])
    })
}

fn confirmation(ui: Ui, prompt: &Question) -> AnyView {
    let Wording { text: question, english, confirm, cancel, .. } = prompt.wording();
    let style = if prompt.is_destructive() { Style::Danger } else { Style::Primary };
    let confirm = button(style, confirm, move || ui.post(Msg::Confirm));
    let cancel = button(Style::Plain, cancel, move || ui.post(Msg::Back));
    let bar = html::div().class("footer-bar").attr("role", "alertdialog").attr("aria-label", question.clone());
    let question = html::span().class("question").child(question).child(language::original(english));
    bar.child([question.into_any(), cancel, confirm]).into_any()
}

fn reason(ui: Ui, why: &'static str, action: Option<&'static str>) -> AnyView {
    let pressed = move || ui.post_from(|app| app.chat()?.read_only_action().map(|(_, action)| action));
    let action = action.map(|label| button(Style::Plain, label, pressed));
    html::div().class("footer-bar").child(widgets::text("reason", why)).child(action).into_any()
}
