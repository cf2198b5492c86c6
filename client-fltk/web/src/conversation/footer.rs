//! The bar below the messages. It holds the composer, which a confirmation replaces, and so does the reason why the user
//! cannot post.

use client_core::old_app::chat::Candidate;
use client_core::old_app::{Confirmation, Msg, completion, composer, rooms, sending};

use super::composer::Composer;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, Style, block, button, icon_button, show_some, text};

pub(super) fn view(ui: Ui, field: Composer) -> AnyView {
    let notice = ui.memo(sending::notice);
    let prompt = ui.memo(|app| app.prompt.clone().filter(Confirmation::is_of_chat));
    let read_only =
        ui.memo(|app| Some((rooms::why_read_only(app)?, rooms::read_only_action(app).map(|(label, _)| label))));
    let is_replaced = Memo::new(move |_| prompt.read().is_some() || read_only.read().is_some());
    let replacement = move || match prompt.get() {
        Some(prompt) => Some(confirmation(ui, &prompt)),
        None => read_only.get().map(|(why, action)| reason(ui, why, action)),
    };
    // Focus is lost when its element is hidden or removed, as happens at each of these changes.
    let is_selecting = ui.memo(|app| app.is_selecting());
    Effect::watch(
        move || (is_replaced.get(), is_selecting.get()),
        move |_, _, _| request_animation_frame(move || field.recover_focus()),
        false,
    );
    let notice = html::p().class("footer-notice").attr("role", "alert").child(widgets::show(move || notice.get()));
    let parts = [
        notice.into_any(),
        widgets::show(replacement),
        people(ui),
        context(ui),
        super::files::staged(ui),
        field.view(is_replaced),
    ];
    html::div().class("footer").child(parts).into_any()
}

/// The list of people to mention. Focus stays in the composer, so the selected one is announced.
fn people(ui: Ui) -> AnyView {
    show_some(ui.memo(|app| completion::shown(app).cloned()), move |list| {
        let row = |(at, one): (usize, &Candidate)| {
            let button = html::button()
                .attr("type", "button")
                .attr("tabindex", "-1")
                .attr("aria-current", widgets::aria(at == list.selected));
            let button = button
                .on(ev::mousedown, |event| event.prevent_default())
                .on(ev::click, move |_| ui.post(Msg::Complete(Some(at))));
            button.child(vec![text("bold", &one.mention), text("detail", &one.detail)]).into_any()
        };
        let mut rows: Vec<_> = list.candidates.iter().enumerate().map(row).collect();
        let selected = list.candidates.get(list.selected).map(|one| one.mention.clone());
        rows.push(html::span().class("sr-only").attr("role", "alert").child(selected).into_any());
        html::div()
            .class("completion")
            .attr("role", "group")
            .attr(
                "aria-label",
                if list.candidates.iter().all(|one| one.mention.starts_with('@')) {
                    strings::MENTION_LIST
                } else {
                    strings::EMOJI
                },
            )
            .child(rows)
            .into_any()
    })
}

/// The message that is answered or edited.
fn context(ui: Ui) -> AnyView {
    show_some(ui.memo(composer::context), move |(title, quoted)| {
        let close = icon_button(Icon::Close, strings::CANCEL, move |_| ui.post(Msg::CancelComposing));
        block("composing", vec![block("quoted", vec![text("who", title), text("", quoted)]), close])
    })
}

fn confirmation(ui: Ui, prompt: &Confirmation) -> AnyView {
    let (question, verb) = prompt.texts();
    let style = if prompt.is_destructive() { Style::Danger } else { Style::Primary };
    let confirm = NodeRef::<html::Button>::new();
    confirm.on_load(|confirm| _ = confirm.focus());
    let confirm = html::button().attr("type", "button").class(style.class()).node_ref(confirm);
    let confirm = confirm.on(ev::click, move |_| ui.post(Msg::Confirm)).child(verb).into_any();
    let cancel = button(Style::Plain, strings::CANCEL, move || ui.post(Msg::Back));
    let bar = html::div().class("footer-bar").attr("role", "alertdialog").attr("aria-label", question.clone());
    bar.child([widgets::text("question", question), cancel, confirm]).into_any()
}

fn reason(ui: Ui, why: &'static str, action: Option<&'static str>) -> AnyView {
    let pressed = move || ui.with(rooms::read_only_action).into_iter().for_each(|(_, msg)| ui.post(msg));
    let action = action.map(|label| button(Style::Plain, label, pressed));
    html::div().class("footer-bar").child(widgets::text("reason", why)).child(action).into_any()
}
