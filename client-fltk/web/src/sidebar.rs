//! Sidebar with the user's name, the search field and the list, and the tabs below it.

use client_core::app::describe::Avatar;
use client_core::app::describe::conversations::list_menu;
use client_core::app::sidebar::{Input, ListEntry, Listed, SectionHead, main_menu, start_menu};
use client_core::app::{Action, App, Context, Destination, List, Menu, Screen, Tab};
use client_core::model::{Delivery, LinkState, Section};

use crate::gestures::{self, Gesture};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::media::is_wide;
use crate::strings;
use crate::ui::Ui;
use crate::widgets::field::{self, Field, Kind};
use crate::widgets::{
    self, Icon, Style, avatar, block, button, icon, icon_button, key_of, menu, paragraph, show, show_some, text,
};

const SEARCH: Field = Field::new("search", strings::SEARCH, Kind::Search).with_hint(strings::SEARCH);

pub(crate) fn view(ui: Ui) -> AnyView {
    let search_text = ui.memo(|app| app.sidebar().search_text().to_owned());
    let search = SEARCH.bound(search_text, Memo::new(|_| None), move |text| ui.post(Input::Search(text)));
    let name = ui.memo(|app| if app.tab() == Tab::People { strings::PEOPLE.tr() } else { strings::CONVERSATIONS.tr() });
    html::nav()
        .class("sidebar")
        .attr("aria-label", move || name.get())
        .on(ev::keydown, |event| menu::step_focus(&event, "#search, .listed, .section"))
        .child(head(ui))
        .child(block("finder", vec![field::form("", move || ui.post(Input::Submit), vec![search]), unread_filter(ui)]))
        .child(block("list", vec![conversations(ui), found(ui), empty(ui)]))
        .into_any()
}

pub(crate) fn focus_search() {
    SEARCH.focus();
}

/// Opens a screen of the panel. If the People tab is active, first switches to the Chats tab, so that the panel appears
/// beside the conversations.
fn show_screen(ui: Ui, screen: Screen) {
    if ui.with(|app| app.tab() == Tab::People && !app.panel().is_open()) {
        ui.post(Destination::Tab(Tab::Chats));
    }
    ui.post(screen);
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
    let with_menu = |symbol, label, items: fn(Context<'_>) -> Menu<Action>| {
        icon_button(symbol, label, move |event| menu::open(ui, menu::below(&event), ui.with(|app| items(app.cx()))))
    };
    let mentions =
        icon_button(Icon::At, strings::MENTIONS.tr(), move |_| show_screen(ui, Screen::Messages(List::Mentions)));
    block(
        "header",
        vec![
            account,
            mentions,
            with_menu(Icon::Plus, strings::NEW_CONVERSATION.tr(), start_menu),
            with_menu(Icon::More, strings::MENU.tr(), main_menu),
        ],
    )
}

/// The button that leaves only the unread conversations in the list.
fn unread_filter(ui: Ui) -> AnyView {
    let is_on = ui.memo(|app| app.sidebar().shows_only_unread());
    let is_hidden = ui.memo(|app| app.tab() == Tab::People);
    html::button()
        .class("icon-button")
        .attr("hidden", move || is_hidden.get())
        .attr("aria-label", strings::ONLY_UNREAD.tr())
        .attr("title", strings::ONLY_UNREAD.tr())
        .attr("aria-pressed", move || widgets::aria(is_on.get()))
        .on(ev::click, move |_| ui.post(Input::ToggleUnread))
        .child(icon(Icon::Filter))
        .into_any()
}

/// The key of a conversation or of the head of a section, which no other row has. A conversation's is its id.
fn key_in_list(listed: Listed<'_>) -> Option<u64> {
    match listed {
        Listed::Conversation(id) => Some(id),
        Listed::Section(head) => Some(section_key(head.section)),
        _ => None,
    }
}

fn section_key(section: Section) -> u64 {
    key_of("section", section as u64)
}

/// The button above a section, which folds it.
fn section_head(ui: Ui, section: Section) -> AnyView {
    let head = ui.memo(move |app| {
        app.sidebar().listed().into_iter().find_map(|listed| match listed {
            Listed::Section(head) if head.section == section => Some(head),
            _ => None,
        })
    });
    let is_folded = move || head.get().is_some_and(|head| head.is_folded);
    let content = |head: SectionHead| {
        let count = head.is_folded.then(|| text("count", head.count.to_string()));
        Vec::from_iter([icon(Icon::Down), text("", head.title())].into_iter().chain(count)).into_any()
    };
    html::button()
        .class("section")
        .attr("aria-expanded", move || widgets::aria(!is_folded()))
        .on(ev::click, move |_| ui.post(Input::Fold(section, !is_folded())))
        .child(show_some(head, content))
        .into_any()
}

fn conversations(ui: Ui) -> AnyView {
    let ids = ui.memo(|app| app.sidebar().listed().into_iter().filter_map(key_in_list).collect());
    let open_menu = move |id, at| menu::open(ui, at, ui.with(|app| list_menu(&app.model, id)));
    gestures::attach(".listed[data-id]", move |target, gesture| {
        let id = widgets::closest(target, ".listed").and_then(|row| row.get_attribute("data-id")?.parse().ok());
        if let (Some(id), Gesture::LongPress(at)) = (id, gesture) {
            open_menu(id, at);
        }
    });
    widgets::keyed(ids, move |id| {
        if let Some(section) = Section::ALL.into_iter().find(|&section| section_key(section) == id) {
            return section_head(ui, section);
        }
        let entry = ui.memo(move |app| app.sidebar().entry(id));
        let is_open = ui.memo(move |app| Place::of(app) == Place::Chats && app.conversation() == Some(id));
        html::button()
            .class("listed")
            .attr("data-id", id.to_string())
            .attr("aria-current", move || widgets::aria(is_open.get()))
            .on(ev::click, move |_| ui.post(Destination::Conversation(id)))
            .on(ev::contextmenu, move |event| {
                event.prevent_default();
                open_menu(id, (event.client_x().into(), event.client_y().into()));
            })
            .child(show_some(entry, summary))
            .into_any()
    })
}

fn summary(entry: ListEntry) -> AnyView {
    let mut top = vec![widgets::name(&entry.title, entry.avatar.is_bot())];
    if matches!(entry.avatar, Avatar::Room { .. }) {
        top.push(text("sr-only", strings::ROOM_TAG.tr()));
    }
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
        bottom.extend([icon(Icon::Pin), text("sr-only", strings::PINNED_TAG.tr())]);
    }
    if let Some(mentions) = entry.mentions {
        let spoken = text("sr-only", strings::mention_count(&&mentions[1..]));
        bottom.extend([
            html::span().class("badge mention").attr("aria-hidden", "true").child(mentions).into_any(),
            spoken,
        ]);
    }
    if entry.is_muted {
        bottom.extend([icon(Icon::Muted), text("sr-only", strings::MUTED_TAG.tr())]);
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

/// A row of search results, which are listed below the conversations.
#[derive(Clone, PartialEq)]
enum Found {
    Heading(&'static str),
    /// A person or a public room.
    Entry {
        picture: Avatar,
        name: String,
        detail: String,
    },
    /// The button that shows more people, with their number.
    More(u64),
    /// The button that searches the messages for this text.
    Messages(String),
}

/// A row of search results, with the input that is posted when the user chooses it.
#[derive(Clone, PartialEq)]
struct FoundRow {
    /// Identifies the row's element. The key stays the same while the row stands for the same thing, so that the focus
    /// or a click cannot land on another result.
    key: u64,
    content: Found,
    input: Option<Input>,
}

impl FoundRow {
    /// Converts an entry of the sidebar's list into a row. Returns `None` for conversations and their sections, which
    /// are rendered separately.
    fn of(listed: Listed<'_>, app: &App) -> Option<Self> {
        let (key, content) = match listed {
            Listed::Conversation(_) | Listed::Section(_) => return None,
            Listed::Heading(words) => (key_of(words, 0), Found::Heading(words)),
            Listed::Person(person) => {
                let picture = Avatar::of_person(&app.model, person);
                let detail = format!("@{}", person.username);
                (
                    key_of("person", person.user),
                    Found::Entry { picture, name: client_core::model::shown_name(&app.model.profile(person)), detail },
                )
            }
            Listed::Room(room) => {
                let picture = Avatar::of_room(&room.settings, false);
                let name = room.settings.name.clone();
                (
                    key_of("room", room.conversation),
                    Found::Entry { picture, name, detail: strings::NOT_JOINED.tr().into() },
                )
            }
            Listed::More(count) => (key_of("more", 0), Found::More(count)),
            Listed::Messages(typed) => (key_of("messages", 0), Found::Messages(typed.to_owned())),
        };
        Some(Self { key, content, input: listed.chosen() })
    }

    fn view(self, ui: Ui) -> AnyView {
        let choose = move || self.input.iter().for_each(|input| ui.post(input.clone()));
        let content = match self.content {
            Found::Heading(words) => return html::h2().class("heading").child(words).into_any(),
            Found::More(count) => return button(Style::Link, strings::show_more(count), choose),
            Found::Entry { picture, name, detail } => {
                let lines = vec![widgets::name(&name, picture.is_bot()), text("detail", detail)];
                vec![avatar(&picture), block("lines", lines)]
            }
            Found::Messages(typed) => vec![icon(Icon::Search), text("action", strings::search_messages_for(&typed))],
        };
        html::button().class("listed").on(ev::click, move |_| choose()).child(block("summary", content)).into_any()
    }
}

/// The people and rooms that a search has found, with their headings and buttons.
fn found(ui: Ui) -> AnyView {
    let rows =
        ui.memo(|app| Vec::from_iter(app.sidebar().listed().into_iter().filter_map(|row| FoundRow::of(row, app))));
    let keys = Memo::new(move |_| rows.read().iter().map(|row| row.key).collect());
    widgets::keyed(keys, move |key| {
        let row = Memo::new(move |_| rows.read().iter().find(|row| row.key == key).cloned());
        show_some(row, move |row| row.view(ui))
    })
}

/// Explanation of an empty list, with the first steps for a new user.
fn empty(ui: Ui) -> AnyView {
    let state = ui.memo(|app| {
        let sidebar = app.sidebar();
        sidebar.listed().is_empty().then(|| (sidebar.why_empty(), sidebar.is_new_user(), app.cx().may_create_rooms()))
    });
    show_some(state, move |(why, is_new_user, may_create)| {
        let mut content = vec![crate::welcome::greeting(ui), paragraph("", why)];
        if is_new_user {
            let step = |label, screen: Screen| button(Style::Plain, label, move || show_screen(ui, screen.clone()));
            content.push(button(Style::Primary, strings::FIND_PEOPLE.tr(), move || {
                ui.post(Destination::Tab(Tab::People))
            }));
            content.push(step(strings::BROWSE_ROOMS.tr(), Screen::Directory));
            if may_create {
                content.push(step(strings::CREATE_A_ROOM.tr(), Screen::Create));
            }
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
        match app.tab() {
            _ if app.panel().is_administration() => Self::Admin,
            _ if matches!(app.panel().screen(), Some(Screen::Directory | Screen::Create)) => Self::Rooms,
            Tab::Chats => Self::Chats,
            Tab::People => Self::People,
            Tab::Settings => Self::Settings,
        }
    }

    fn open(self, ui: Ui) {
        // A narrow window also shows the tabs on the settings page, which may be covering an open conversation. Close
        // that conversation, or it would hide the chosen tab's list.
        if !is_wide() && ui.with(|app| app.chat().is_some() && !app.panel().is_open()) {
            ui.post(Destination::List);
        }
        match self {
            Self::Chats => ui.post(Destination::Tab(Tab::Chats)),
            Self::People => ui.post(Destination::Tab(Tab::People)),
            Self::Settings => ui.post(Destination::Tab(Tab::Settings)),
            Self::Rooms => show_screen(ui, Screen::Directory),
            Self::Admin => show_screen(ui, Screen::Admin),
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
        true => tab(Place::Admin, Icon::Shield, strings::ADMIN.tr(), |app| app.cx().cache.report_badge()),
        false => ().into_any(),
    });
    let tabs = vec![
        tab(Place::Chats, Icon::Chat, strings::CHATS.tr(), App::unread_badge),
        tab(Place::People, Icon::People, strings::PEOPLE.tr(), |_| None),
        tab(Place::Rooms, Icon::Hash, strings::ROOMS.tr(), |_| None),
        admin,
        tab(Place::Settings, Icon::Settings, strings::SETTINGS.tr(), |_| None),
    ];
    html::nav().class("tabs").attr("aria-label", strings::SECTIONS.tr()).child(tabs).into_any()
}
