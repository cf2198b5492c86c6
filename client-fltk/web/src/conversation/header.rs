//! The bar above the messages: the conversation's name and menu, or the actions on the selected messages.

use client_core::app::chat::{Input, MenuItem};
use client_core::app::describe::{Avatar, conversations};
use client_core::app::{App, Destination, List, Msg, Screen, panel};

use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::{self, Icon, icon_button, menu};

pub(super) fn view(ui: Ui) -> AnyView {
    let is_selecting = ui.memo(super::is_selecting);
    html::div()
        .class("header")
        .child(widgets::show(move || if is_selecting.get() { selection(ui) } else { normal(ui) }))
        .into_any()
}

fn normal(ui: Ui) -> AnyView {
    let identity = ui.memo(|app| {
        let chat = app.chat()?;
        Some((Avatar::of_conversation(&app.model, chat.id()), app.model.title(chat.id()), chat.subtitle()))
    });
    let identity = move || {
        identity.get().map(|(avatar, title, subtitle)| {
            let title = html::h2().child(widgets::name(&title, avatar.is_bot()));
            let titles = html::div().class("titles").child(title).child(widgets::text("subtitle", subtitle));
            [widgets::avatar(&avatar), titles.into_any()]
        })
    };
    let is_member = ui.memo(|app| app.chat().is_some_and(|chat| chat.room().is_some()));
    let toggle_members = move |_| {
        let is_shown = ui.with(|app| matches!(app.panel().screen(), Some(Screen::Members)));
        if is_shown { ui.post(panel::Input::Close) } else { ui.post(Screen::Members) }
    };
    let members = move || is_member.get().then(|| icon_button(Icon::People, strings::MEMBERS, toggle_members));
    let more = icon_button(Icon::More, strings::CONVERSATION_MENU, move |event| {
        let items =
            |group: Vec<MenuItem>| group.into_iter().map(|item| (item.label.into(), item.input.into())).collect();
        let groups = ui.with_chat(|chat| Some(chat.menu())).unwrap_or_default();
        menu::open_groups(ui, menu::below(&event), None, groups.into_iter().map(items).collect());
    });
    let back = icon_button(Icon::Back, strings::BACK, move |_| ui.post(Destination::List));
    let unread = widgets::show_some(ui.memo(App::unread_badge), |count| widgets::text("badge", count));
    let about = move |_| {
        let peer = ui.with(|app| Some(app.model.peer(app.conversation()?)?.user));
        ui.post(peer.map_or(Screen::Members, Screen::Person));
    };
    let identity = html::div().class("identity").on(ev::click, about).child(widgets::show(identity)).into_any();
    let has_pins = ui.memo(|app| app.conversation().is_some_and(conversations::is_on_cluster));
    let show_pinned = move |_| ui.post(Screen::Messages(List::Pinned));
    let pinned =
        widgets::show(move || has_pins.get().then(|| icon_button(Icon::Pin, strings::PINNED_MESSAGES, show_pinned)));
    vec![back, unread, identity, widgets::block("wide-only", vec![pinned]), widgets::show(members), more].into_any()
}

fn selection(ui: Ui) -> AnyView {
    let title = ui.memo(|app| app.chat().map(|chat| chat.selection_title()));
    let has_some = ui.memo(|app| app.chat().is_some_and(|open| !open.chat.selected.is_empty()));
    let actions = move || {
        has_some.get().then(|| {
            let copy = icon_button(Icon::Copy, strings::COPY_TEXT, move |_| ui.post(Input::CopySelected));
            [copy, icon_button(Icon::Trash, strings::DELETE_SELECTED_ITEM, move |_| ui.post(Input::DeleteSelected))]
        })
    };
    let end = icon_button(Icon::Close, strings::END_SELECTION, move |_| ui.post(Msg::Back));
    let titles = html::div().class("titles").child(html::h2().child(widgets::show(move || title.get())));
    [end, titles.into_any(), widgets::show(actions)].into_any()
}
