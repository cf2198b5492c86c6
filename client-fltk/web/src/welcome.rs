//! What a user sees first: the welcome, an empty conversation, and the parts of the first administrator's checklist. The
//! styles are in `welcome.css`.

use client_core::app::chat::EmptyState;
use client_core::app::panel::{Hero, Progress};
use client_core::app::{App, Msg, Welcome, WelcomeButton};

use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, block, icon, icon_button, paragraph, show, show_some, text};

/// The welcome above the messages of the open conversation.
pub(crate) fn card(ui: Ui) -> AnyView {
    let welcome = ui.memo(|app| app.conversation().and_then(|_| app.welcome()));
    show_some(welcome, move |welcome| view(ui, welcome))
}

/// What stands beside the list while no conversation is open.
pub(crate) fn blank(ui: Ui) -> AnyView {
    let welcome = ui.memo(without_conversation);
    show(move || match welcome.get() {
        Some(welcome) => block("blank", vec![view(ui, welcome)]),
        None => block("blank", vec![icon(Icon::Chat), paragraph("", strings::CHOOSE_CONVERSATION.tr())]),
    })
}

/// The greeting above an empty list of conversations. It is for a phone, which has no space for [`blank`].
pub(crate) fn greeting(ui: Ui) -> AnyView {
    let welcome = ui.memo(|app| without_conversation(app).filter(|_| app.sidebar().is_new_user()));
    show_some(welcome, |welcome| block("greeting", vec![symbol(welcome.icon), headline(welcome.title)]))
}

fn without_conversation(app: &App) -> Option<Welcome> {
    if app.conversation().is_some() { None } else { app.welcome() }
}

fn view(ui: Ui, welcome: Welcome) -> AnyView {
    let buttons = welcome.buttons.into_iter().map(|button| welcome_button(ui, button)).collect();
    let content = vec![
        symbol(welcome.icon),
        block("words", vec![headline(welcome.title), paragraph("", welcome.text)]),
        block("next-steps", buttons),
        icon_button(Icon::Close, strings::DISMISS_WELCOME.tr(), move |_| ui.post(Msg::DismissWelcome)),
    ];
    html::section().class("welcome").attr("aria-label", strings::WELCOME.tr()).child(content).into_any()
}

fn welcome_button(ui: Ui, WelcomeButton { icon: picture, label, action }: WelcomeButton) -> AnyView {
    html::button()
        .attr("type", "button")
        .on(ev::click, move |_| ui.post(action.clone()))
        .child(vec![icon(picture), text("", label)])
        .into_any()
}

/// An icon on a coloured tile.
fn symbol(picture: Icon) -> AnyView {
    block("symbol", vec![icon(picture)])
}

fn headline(title: String) -> AnyView {
    html::h3().child(title).into_any()
}

/// What stands in place of the messages while the open conversation has none.
pub(crate) fn empty_conversation(ui: Ui) -> AnyView {
    show_some(ui.memo(|app| app.chat()?.empty_state()), |state: EmptyState| {
        let mut content = vec![widgets::avatar(&state.avatar), widgets::name(&state.name, state.avatar.is_bot())];
        if !state.topic.is_empty() {
            let topic = client_core::sanitize::plain(&state.topic).into_owned();
            content.push(html::p().class("purpose").attr("dir", "auto").child(topic).into_any());
        }
        content.push(paragraph("why", state.text));
        block(if state.has_notices { "no-messages above-notices" } else { "no-messages" }, content)
    })
}

/// The introduction at the top of a page of the panel.
pub(crate) fn hero(hero: Hero) -> AnyView {
    let mut content = vec![symbol(hero.icon), headline(hero.title), paragraph("", hero.text)];
    if let Some(Progress { done, total }) = hero.progress {
        let segments = (0..total).map(|index| text(if index < done { "filled" } else { "" }, ""));
        content.push(block("segments", segments.collect()));
    }
    block("hero", content)
}

/// The circle at the beginning of a step of the checklist.
pub(crate) fn step_mark(picture: Icon, is_done: bool) -> AnyView {
    if !is_done {
        return block("step-mark", vec![icon(picture)]);
    }
    let tick = html::div().class("step-mark ticked").attr("role", "img").attr("aria-label", strings::STEP_DONE.tr());
    tick.child(icon(Icon::Check)).into_any()
}
