//! The bar above the messages: the conversation's name and menu, or the actions on the selected messages.

use client_core::old_app::panel::{Input, List, Screen};
use client_core::old_app::{App, Avatar, Msg, conversations, notifications, rooms, timeline};

use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, icon_button, menu};

pub(super) fn view(ui: Ui) -> AnyView {
    let is_selecting = ui.memo(App::is_selecting);
    html::div()
        .class("header")
        .child(widgets::show(move || if is_selecting.get() { selection(ui) } else { normal(ui) }))
        .into_any()
}

fn normal(ui: Ui) -> AnyView {
    let identity = ui.memo(|app| {
        let id = app.chat.as_ref()?.id;
        Some((Avatar::of_conversation(app, id), app.model.title(id), timeline::subtitle(app, id)))
    });
    let identity = move || {
        identity.get().map(|(avatar, title, subtitle)| {
            let title = html::h2().child(widgets::name(&title, avatar.is_bot()));
            let titles = html::div().class("titles").child(title).child(widgets::text("subtitle", subtitle));
            [widgets::avatar(&avatar), titles.into_any()]
        })
    };
    let is_member = ui.memo(|app| rooms::open(app).is_some());
    let toggle_members = move |_| {
        let is_shown = ui.with(|app| matches!(app.panel.screen(), Some(Screen::Members)));
        ui.post(Msg::Panel(if is_shown { Input::Close } else { Input::Show(Screen::Members) }));
    };
    let members = move || is_member.get().then(|| icon_button(Icon::People, strings::MEMBERS, toggle_members));
    let more = icon_button(Icon::More, strings::CONVERSATION_MENU, move |event| {
        let items =
            |group: Vec<conversations::Action>| group.into_iter().map(|it| (it.label.to_owned(), it.msg)).collect();
        menu::open_groups(ui, menu::below(&event), None, ui.with(conversations::menu).into_iter().map(items).collect());
    });
    let back = icon_button(Icon::Back, strings::BACK, move |_| ui.post(Msg::Uncover));
    let unread = widgets::show_some(ui.memo(notifications::unread_badge), |count| widgets::text("badge", count));
    let about = move |_| {
        let peer = ui.with(|app| Some(app.peer(app.chat.as_ref()?.id)?.user));
        ui.post(Msg::Panel(Input::Show(peer.map_or(Screen::Members, Screen::Person))));
    };
    let identity = html::div().class("identity").on(ev::click, about).child(widgets::show(identity)).into_any();
    let pinned = icon_button(Icon::Pin, strings::PINNED_MESSAGES, move |_| {
        ui.post(Msg::Panel(Input::Show(Screen::Messages(List::Pinned))))
    });
    vec![back, unread, identity, widgets::block("wide-only", vec![pinned]), widgets::show(members), more].into_any()
}

fn selection(ui: Ui) -> AnyView {
    let title = ui.memo(|app| app.chat.as_ref().map(timeline::selection_title));
    let has_some = ui.memo(|app| app.chat.as_ref().is_some_and(|chat| !chat.selected.is_empty()));
    let actions = move || {
        has_some.get().then(|| {
            let copy = icon_button(Icon::Copy, strings::COPY_TEXT, move |_| ui.post(Msg::CopySelected));
            [copy, icon_button(Icon::Trash, strings::DELETE_SELECTED_ITEM, move |_| ui.post(Msg::DeleteSelected))]
        })
    };
    let end = icon_button(Icon::Close, strings::END_SELECTION, move |_| ui.post(Msg::Back));
    let titles = html::div().class("titles").child(html::h2().child(widgets::show(move || title.get())));
    [end, titles.into_any(), widgets::show(actions)].into_any()
}
