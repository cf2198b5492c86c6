//! Sidebar with the user's name, the search field and the list, and the tabs below it.

use client_core::command::ListedRoom;
use client_core::model::{Delivery, LinkState};
use client_core::old_app::conversations::{list_actions, main_actions, start_actions};
use client_core::old_app::panel::{AdminScreen, Input, List, Screen};
use client_core::old_app::{App, Avatar, Cmd, ListEntry, Listed, Msg, Tab, notifications, rooms};

use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;
use crate::ui::Ui;
use crate::widgets::field::{self, Field, Kind};
use crate::widgets::{
    self, Icon, Style, avatar, block, button, icon, icon_button, menu, paragraph, show, show_some, text,
};

const SEARCH: Field = Field { hint: strings::SEARCH, ..Field::new("search", strings::SEARCH, Kind::Search) };

pub(crate) fn view(ui: Ui) -> AnyView {
    ui.on_command(|cmd| {
        if *cmd == Cmd::FocusSearch || (*cmd == Cmd::OfferSearch && !widgets::is_touch()) {
            SEARCH.focus();
        }
    });
    let search = SEARCH
        .bound(ui.memo(|app| app.search.text.clone()), Memo::new(|_| None), move |text| ui.post(Msg::Search(text)));
    let name = ui.memo(|app| if app.tab == Tab::People { strings::PEOPLE } else { strings::CONVERSATIONS });
    html::nav()
        .class("sidebar")
        .attr("aria-label", move || name.get())
        .on(ev::keydown, |event| menu::step_focus(&event, "#search, .listed"))
        .child(head(ui))
        .child(field::form("", move || ui.post(Msg::SubmitSearch), vec![search]))
        .child(block("list", vec![conversations(ui), public_rooms(ui), people(ui), empty(ui)]))
        .into_any()
}

/// Opens the panel beside the conversations. A search would otherwise be the first thing that Back leaves, although it is covered.
fn show_screen(ui: Ui, screen: Screen) {
    if ui.with(|app| app.tab == Tab::People) {
        ui.post(Msg::Tab(Tab::Chats));
    }
    if ui.with(|app| !app.search.text.is_empty()) {
        ui.post(Msg::Search(String::new()));
    }
    ui.post(Msg::Panel(Input::Show(screen)));
}

fn head(ui: Ui) -> AnyView {
    let account = ui.memo(|app| {
        let account = app.model.account.as_ref()?;
        let health = match app.model.link.state {
            LinkState::Online if app.model.link.stale => "subtitle status stale",
            LinkState::Online => "subtitle status online",
            _ => "subtitle status",
        };
        Some((Avatar::of_user(&app.model, account.user), account.nickname.clone(), health, strings::status(&app.model)))
    });
    let account = show_some(account, |(picture, name, health, status)| {
        let titles = vec![html::h1().child(widgets::name(&name, false)).into_any(), text(health, status)];
        block("account", vec![avatar(&picture), block("titles", titles)])
    });
    let with_menu = |symbol, label, items: fn(&App) -> Vec<(&'static str, Msg)>| {
        icon_button(symbol, label, move |event| menu::open(ui, menu::below(&event), ui.with(items)))
    };
    let mentions = icon_button(Icon::At, strings::MENTIONS, move |_| show_screen(ui, Screen::Messages(List::Mentions)));
    block(
        "header",
        vec![
            account,
            mentions,
            with_menu(Icon::Plus, strings::NEW_CONVERSATION, start_actions),
            with_menu(Icon::More, strings::MENU, main_actions),
        ],
    )
}

fn conversations(ui: Ui) -> AnyView {
    let ids = ui.memo(|app| {
        let id = |listed| if let Listed::Conversation(id) = listed { Some(id) } else { None };
        app.listed().into_iter().filter_map(id).collect()
    });
    widgets::keyed(ids, move |id| {
        let entry = ui.memo(move |app| ListEntry::of(app, id));
        let is_open =
            ui.memo(move |app| Place::of(app) == Place::Chats && app.chat.as_ref().is_some_and(|chat| chat.id == id));
        html::button()
            .class("listed")
            .attr("aria-current", move || widgets::aria(is_open.get()))
            .on(ev::click, move |_| ui.post(Msg::Open(id)))
            .on(ev::contextmenu, move |event| {
                event.prevent_default();
                menu::open(
                    ui,
                    (event.client_x().into(), event.client_y().into()),
                    ui.with(|app| list_actions(&app.model, id)),
                );
            })
            .child(show_some(entry, summary))
            .into_any()
    })
}

fn summary(entry: ListEntry) -> AnyView {
    let mut top = vec![widgets::name(&entry.title, entry.avatar.is_bot())];
    top.extend(matches!(entry.avatar, Avatar::Room { .. }).then(|| text("sr-only", strings::ROOM_LOWER)));
    top.extend(entry.time.map(|time| text("time", time)));
    let mut bottom = Vec::from_iter(entry.delivery.map(|delivery| match delivery {
        _ if entry.is_refused => block("refused", vec![icon(Icon::Warning)]),
        Delivery::Read => block("read", vec![icon(Icon::of_delivery(delivery))]),
        _ => icon(Icon::of_delivery(delivery)),
    }));
    bottom.push(text(if entry.is_highlighted { "preview highlighted" } else { "preview" }, entry.preview));
    let class = match (&entry.unread, entry.is_inactive) {
        (Some(_), _) => "lines unread",
        (None, true) => "lines inactive",
        (None, false) => "lines",
    };
    if entry.is_pinned {
        bottom.extend([icon(Icon::Pin), text("sr-only", strings::PINNED_LOWER)]);
    }
    if let Some(mentions) = entry.mentions {
        let spoken = text("sr-only", strings::mention_count(&&mentions[1..]));
        bottom.extend([
            html::span().class("badge mention").attr("aria-hidden", "true").child(mentions).into_any(),
            spoken,
        ]);
    }
    if entry.is_muted {
        bottom.extend([icon(Icon::Muted), text("sr-only", strings::MUTED_LOWER)]);
    }
    if let Some(unread) = entry.unread {
        let spoken = text("sr-only", strings::unread_count(&unread));
        bottom.extend([
            html::span()
                .class(if entry.is_muted { "badge muted" } else { "badge" })
                .attr("aria-hidden", "true")
                .child(unread)
                .into_any(),
            spoken,
        ]);
    }
    block("summary", vec![avatar(&entry.avatar), block(class, vec![block("top", top), block("bottom", bottom)])])
}

/// Rooms that a search has found, and that the user may join.
fn public_rooms(ui: Ui) -> AnyView {
    let found = ui.memo(|app| {
        Vec::from_iter(
            app.listed()
                .into_iter()
                .filter_map(|listed| if let Listed::Room(room) = listed { Some(room.clone()) } else { None }),
        )
    });
    let row = move |room: ListedRoom| {
        let lines =
            block("lines", vec![widgets::name(&room.settings.name, false), text("detail", strings::NOT_JOINED)]);
        let content = block("summary", vec![avatar(&Avatar::of_room(&room.settings, false)), lines]);
        html::button()
            .class("listed")
            .on(ev::click, move |_| Listed::Room(&room).chosen().into_iter().for_each(|msg| ui.post(msg)))
            .child(content)
            .into_any()
    };
    show(move || Vec::from_iter(found.get().into_iter().map(row)))
}

/// People that a search has found, between their heading and the button for more.
fn people(ui: Ui) -> AnyView {
    let heading = ui.memo(|app| {
        app.listed().into_iter().find_map(|listed| if let Listed::Heading(words) = listed { Some(words) } else { None })
    });
    let more = ui.memo(|app| {
        app.listed().into_iter().find_map(|listed| if let Listed::More(more) = listed { Some(more) } else { None })
    });
    let messages = ui
        .memo(|app| if let Some(&Listed::Messages(text)) = app.listed().last() { Some(text.to_owned()) } else { None });
    let users = ui.memo(|app| {
        let user = |listed| if let Listed::Person(person) = listed { Some(person.user) } else { None };
        app.listed().into_iter().filter_map(user).collect()
    });
    let person = move |user| {
        let found = ui.memo(move |app| {
            let person = app.search.people.iter().find(|person| person.user == user)?;
            Some((person.clone(), Avatar::of_person(&app.model, person)))
        });
        show_some(found, move |(person, picture)| {
            let (name, username) = (person.shown(), person.username.clone());
            let lines = vec![widgets::name(&name, person.bot), text("detail", format!("@{username}"))];
            html::button()
                .class("listed")
                .on(ev::click, move |_| ui.post(Msg::OpenPerson(person.username.clone())))
                .child(block("summary", vec![avatar(&picture), block("lines", lines)]))
                .into_any()
        })
    };
    vec![
        show_some(heading, |words| html::h2().class("heading").child(words).into_any()),
        widgets::keyed(users, person),
        show_some(more, move |more| button(Style::Link, strings::show_more(more), move || ui.post(Msg::MorePeople))),
        show_some(messages, move |typed| {
            let label = text("action", strings::search_messages_for(&typed));
            let search = move |_| ui.post(Msg::SearchMessages(Some(typed.clone())));
            html::button()
                .class("listed")
                .on(ev::click, search)
                .child(block("summary", vec![icon(Icon::Search), label]))
                .into_any()
        }),
    ]
    .into_any()
}

/// Explanation of an empty list, with the first steps for a new user.
fn empty(ui: Ui) -> AnyView {
    let state = ui.memo(|app| {
        let why = app.why_empty().filter(|_| app.listed().is_empty())?;
        Some((why, app.is_new_user(), rooms::may_create(app)))
    });
    show_some(state, move |(why, is_new_user, may_create)| {
        let mut content = vec![paragraph("", why)];
        if is_new_user {
            let step = |label, screen: Screen| button(Style::Plain, label, move || show_screen(ui, screen.clone()));
            content.push(button(Style::Primary, strings::FIND_PEOPLE, move || ui.post(Msg::Tab(Tab::People))));
            content.push(step(strings::BROWSE_ROOMS, Screen::Directory));
            content.extend(may_create.then(|| step(strings::CREATE_A_ROOM, Screen::Create)));
        }
        block("empty", content)
    })
}

/// Destination of a tab.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    Chats,
    People,
    Rooms,
    Settings,
    Admin,
}

impl Place {
    fn of(app: &App) -> Self {
        match app.tab {
            _ if app.panel.is_administration() => Self::Admin,
            _ if matches!(app.panel.screen(), Some(Screen::Directory | Screen::Create)) => Self::Rooms,
            Tab::Chats => Self::Chats,
            Tab::People => Self::People,
            Tab::Settings => Self::Settings,
        }
    }

    fn open(self, ui: Ui) {
        if !widgets::is_wide() {
            ui.post(Msg::Uncover);
        }
        match self {
            Self::Chats => ui.post(Msg::Tab(Tab::Chats)),
            Self::People => ui.post(Msg::Tab(Tab::People)),
            Self::Settings => ui.post(Msg::Tab(Tab::Settings)),
            Self::Rooms => show_screen(ui, Screen::Directory),
            Self::Admin => show_screen(ui, AdminScreen::Home.into()),
        }
    }
}

/// Bar of tabs.
pub(crate) fn tabs(ui: Ui) -> AnyView {
    let current = ui.memo(Place::of);
    let tab = move |place: Place, symbol, label: &'static str, badge: fn(&App) -> Option<String>| {
        html::button()
            .attr("aria-current", move || widgets::aria(current.get() == place))
            .on(ev::click, move |_| place.open(ui))
            .child(icon(symbol))
            .child(label)
            .child(show_some(ui.memo(badge), |badge| text("badge", badge)))
            .into_any()
    };
    let is_admin = ui.memo(|app| app.model.is_admin());
    let admin = show(move || match is_admin.get() {
        true => tab(Place::Admin, Icon::Shield, strings::ADMIN, |app| app.report_count.badge()),
        false => ().into_any(),
    });
    let tabs = vec![
        tab(Place::Chats, Icon::Chat, strings::CHATS, notifications::unread_badge),
        tab(Place::People, Icon::People, strings::PEOPLE, |_| None),
        tab(Place::Rooms, Icon::Hash, strings::ROOMS, |_| None),
        admin,
        tab(Place::Settings, Icon::Settings, strings::SETTINGS, |_| None),
    ];
    html::nav().class("tabs").attr("aria-label", strings::SECTIONS).child(tabs).into_any()
}
