//! The bars above the messages: the name of the conversation or thread with its buttons, or the actions on the selected
//! messages, and below that the newest pin.

use client_core::app::chat::Input;
use client_core::app::describe::Avatar;
use client_core::app::{App, Destination, List, Msg, Scope, Screen};

use super::calls;
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, block, icon, icon_button, menu, show, show_some, text};

/// What the header is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    Conversation,
    Thread,
    Selection,
}

pub(super) fn view(ui: Ui) -> AnyView {
    let mode = ui.memo(|app| match app.chat() {
        Some(open) if open.chat.selecting => Mode::Selection,
        Some(open) if open.chat.thread().is_some() => Mode::Thread,
        Some(_) | None => Mode::Conversation,
    });
    let content = show(move || match mode.get() {
        Mode::Conversation => conversation(ui),
        Mode::Thread => thread(ui),
        Mode::Selection => selection(ui),
    });
    html::div()
        .class(move || if mode.get() == Mode::Thread { "header nested" } else { "header" })
        .child(content)
        .into_any()
}

/// Opens a screen of the panel, or closes it if it is shown.
fn toggle(ui: Ui, screen: Screen) {
    ui.post(ui.with(|app| app.toggle_panel(screen)));
}

pub(super) fn titles(title: &str, is_bot: bool, subtitle: String) -> AnyView {
    block("titles", vec![html::h2().child(widgets::name(title, is_bot)).into_any(), text("subtitle", subtitle)])
}

fn conversation(ui: Ui) -> AnyView {
    let back = icon_button(Icon::Back, strings::BACK.tr(), move |_| ui.post(Destination::List));
    let unread = show_some(ui.memo(App::unread_badge), |count| text("badge", count));

    let identity = ui.memo(|app| {
        let chat = app.chat()?;
        Some((Avatar::of_conversation(&app.model, chat.id()), chat.title(), chat.subtitle()))
    });
    let identity = show_some(identity, |(avatar, title, subtitle)| {
        [widgets::avatar(&avatar), titles(&title, avatar.is_bot(), subtitle)].into_any()
    });
    let show_about = move |_| ui.with_chat(|chat| chat.about()).into_iter().for_each(|screen| toggle(ui, screen));
    let identity = html::div().class("identity").on(ev::click, show_about).child(identity).into_any();

    let panel_button = move |symbol, label, screen: Screen, is_offered: fn(&App) -> bool| {
        let screen = ui.memo(move |app| is_offered(app).then(|| screen.clone()));
        show_some(screen, move |screen| icon_button(symbol, label, move |_| toggle(ui, screen.clone())))
    };
    let is_live = |app: &App| app.chat().is_some_and(|chat| chat.is_live());
    let search = panel_button(Icon::Search, strings::SEARCH_HERE.tr(), Screen::Search(Scope::Here), is_live);
    let is_member = |app: &App| app.chat().is_some_and(|chat| chat.room().is_some());
    let members = panel_button(Icon::People, strings::MEMBERS.tr(), Screen::Members, is_member);
    let more = icon_button(Icon::More, strings::CONVERSATION_MENU.tr(), move |event| {
        if let Some(items) = ui.with_chat(|chat| Some(chat.menu())) {
            menu::open(ui, menu::below(&event), items);
        }
    });
    let tools = vec![calls::buttons(ui), raise_alarm(ui), search, block("wide-only", vec![members]), more];
    vec![back, unread, identity, block("tools", tools)].into_any()
}

/// The button of an alarm room. It is no toggle, because a double tap must not close the question again.
fn raise_alarm(ui: Ui) -> AnyView {
    let is_offered = ui.memo(|app| app.chat().is_some_and(|chat| chat.may_raise_alarm()));
    show(move || {
        is_offered.get().then(|| {
            html::button()
                .attr("type", "button")
                .class("button danger raise-alarm")
                .on(ev::click, move |_| ui.post(Screen::RaiseAlarm))
                .child(vec![icon(Icon::Warning), text("", strings::RAISE_ALARM.tr())])
        })
    })
}

fn thread(ui: Ui) -> AnyView {
    let close = move |_| ui.post_from(|app| app.conversation().map(Destination::Conversation));
    let lines = ui.memo(|app| app.chat().map(|chat| (chat.title(), chat.subtitle())));
    let lines = show_some(lines, |(title, subtitle)| titles(&title, false, subtitle));
    [icon_button(Icon::Back, strings::CLOSE_THREAD.tr(), close), lines].into_any()
}

fn selection(ui: Ui) -> AnyView {
    let title = ui.memo(|app| app.chat().map(|chat| chat.selection_title()));
    let has_some = ui.memo(|app| app.chat().is_some_and(|open| !open.chat.selected.is_empty()));
    let button = move |symbol, label, input: Input| icon_button(symbol, label, move |_| ui.post(input.clone()));
    let actions = move || {
        has_some.get().then(|| {
            let forward = button(Icon::Share, strings::FORWARD_ITEM.tr(), Input::ForwardSelected);
            let copy = button(Icon::Copy, strings::COPY_TEXT.tr(), Input::CopySelected);
            let delete = button(Icon::Trash, strings::DELETE_SELECTED_ITEM.tr(), Input::DeleteSelected);
            block("tools", vec![forward, copy, delete])
        })
    };
    let end = icon_button(Icon::Close, strings::END_SELECTION.tr(), move |_| ui.post(Msg::Back));
    let titles = html::div().class("titles").child(html::h2().child(show(move || title.get())));
    [end, titles.into_any(), show(actions)].into_any()
}

/// The bar with the newest pinned message, which jumps to it.
pub(super) fn pin_bar(ui: Ui) -> AnyView {
    show_some(ui.memo(|app| app.chat()?.pin_bar()), move |pin| {
        let lines = block("quoted", vec![text("who", strings::PINNED_MESSAGE.tr()), text("", pin.text)]);
        let jump =
            html::button().attr("type", "button").class("newest-pin").on(ev::click, move |_| ui.post(pin.jump.clone()));
        let all =
            icon_button(Icon::Pin, strings::PINNED_MESSAGES.tr(), move |_| toggle(ui, Screen::Messages(List::Pinned)));
        block("pin-bar", vec![jump.child(lines).into_any(), all])
    })
}
