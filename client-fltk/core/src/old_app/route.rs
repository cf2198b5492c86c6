//! Moving between places: Back, tabs, the history of a browser, and links.
//!
//! A link is `/?c=CONVERSATION&m=NUMBER`. Ids and numbers are the same on every node, and grant no access.

use wire::v2::{Request, request};

use super::chat::{Composing, Place};
pub use super::msg::Route;
use super::navigation::{ask_to_open, close_chat, end_search, jump, keep_position, open, search, uncover};
use super::panel::admin::AdminScreen;
use super::panel::state::{Input, List, Scope, Screen};
use super::panel::update as panel;
use super::{App, Chat, Cmd, Msg, Page, Purpose, Tab, Top, composer, strings};
use crate::admin;
use crate::command::{Command, ListedRoom};
use crate::link::path_of;
use crate::model::LinkState;

/// Public rooms after which the search for that of a link stops.
const LINKED_ROOMS_MAX: u64 = 10_000;

/// Values of `view` in a URL. They name what a reload keeps.
const TABS: [(&str, Tab); 2] = [("people", Tab::People), ("settings", Tab::Settings)];
const SCREENS: [(&str, Screen); 9] = [
    ("rooms", Screen::Directory),
    ("admin", Screen::Admin(AdminScreen::Home)),
    ("members", Screen::Members),
    ("search", Screen::Search(Scope::Everywhere)),
    ("hits", Screen::Search(Scope::EverywhereBeside)),
    ("find", Screen::Search(Scope::Here)),
    ("mentions", Screen::Messages(List::Mentions)),
    ("pinned", Screen::Messages(List::Pinned)),
    ("files", Screen::Messages(List::Files)),
];

impl Route {
    /// What is on the screen now.
    pub fn of(app: &App) -> Self {
        let route = Self {
            tab: app.tab,
            place: app.chat.as_ref().map(|chat| (chat.id, chat.target)),
            screens: app.panel.screens().cloned().collect(),
            overlays: 0,
        };
        Self { overlays: app.depth() - route.layers(), ..route }
    }

    fn layers(&self) -> usize {
        usize::from(self.tab == Tab::Settings) + usize::from(self.place.is_some()) + self.screens.len()
    }

    /// Number of times that [`Msg::Back`] leaves something.
    pub fn depth(&self) -> usize {
        self.layers() + self.overlays
    }

    /// Reads the query of a URL. Unknown and malformed parts are ignored.
    pub fn parse(query: &str) -> Self {
        let value = |key: &str| query.split(['?', '&', '#']).find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='));
        let number = |key| value(key)?.parse().ok().filter(|&number| number != 0);
        Self {
            tab: TABS.into_iter().find(|&(name, _)| value("view") == Some(name)).map_or(Tab::Chats, |(_, tab)| tab),
            place: number("c").map(|id| (id, number("m"))),
            screens: SCREENS
                .into_iter()
                .filter(|&(name, _)| value("view") == Some(name))
                .map(|(_, screen)| screen)
                .collect(),
            overlays: 0,
        }
    }

    /// Path and query of its URL.
    pub fn url(&self) -> String {
        let screen = SCREENS.into_iter().find(|(_, screen)| self.screens.first() == Some(screen)).map(|(name, _)| name);
        let view = screen.or(TABS.into_iter().find(|&(_, tab)| tab == self.tab).map(|(name, _)| name));
        match (self.place.map(path_of), view) {
            (Some(path), Some(view)) => format!("{path}&view={view}"),
            (None, Some(view)) => format!("/?view={view}"),
            (path, None) => path.unwrap_or_else(|| "/".to_owned()),
        }
    }
}

/// The place that a URL names, if it is a link to this cluster.
pub fn linked(app: &App, url: &str) -> Option<Place> {
    let (host, query) = url.split_once("://")?.1.split_once("/?")?;
    let origin = app.model.origin().map(|origin| origin.to_string()).unwrap_or_default();
    let mut hosts =
        app.model.nodes.iter().map(|node| &*node.address).chain([&*app.wanted]).chain(origin.rsplit('/').next());
    Route::parse(query).place.filter(|_| hosts.any(|known| known.eq_ignore_ascii_case(host)))
}

/// Opens the place of a link, or says why that is not possible.
pub(super) fn follow(app: &mut App, place @ (id, number): Place) -> Vec<Cmd> {
    let found = app.model.conversations.get(&id);
    let has_message = found
        .is_some_and(|found| number.is_none_or(|number| (found.cleared + 1..=found.last_number).contains(&number)));
    if !has_message && !app.model.synced {
        app.linked = Some(place);
        return Vec::new();
    }
    match number {
        _ if found.is_none() => ask_rooms(app, place, 0),
        Some(number) if has_message => {
            app.panel.close();
            jump(app, id, number)
        }
        _ => {
            let cmds = open(app, id);
            app.notice = number.map(|_| strings::MESSAGE_HIDDEN.to_owned());
            cmds
        }
    }
}

/// Input for a link that has waited for the sync, unless the user has opened something else since.
pub(super) fn poll_link(app: &mut App) -> Option<Msg> {
    if app.linked.is_some() && matches!(app.model.link.state, LinkState::Offline { .. } | LinkState::Stopped { .. }) {
        (app.linked, app.notice) = (None, Some(strings::QUOTE_OFFLINE.to_owned()));
    }
    let is_ready = app.model.synced && app.page() == Page::Main;
    let place = app.linked.take_if(|_| is_ready).filter(|_| app.chat.is_none())?;
    Some(Msg::Navigate(Box::new(Route { place: Some(place), ..Route::default() })))
}

fn ask_rooms(app: &mut App, place: Place, skip: u64) -> Vec<Cmd> {
    let command = Command::read(Request::Rooms(request::Rooms { skip, ..Default::default() }));
    vec![ask_to_open(app, command, Purpose::Linked { place, skip })]
}

/// Shows the room of a link if the user can join it, or was added meanwhile.
pub(super) fn found_rooms(
    app: &mut App,
    place @ (id, _): Place,
    skip: u64,
    rooms: &admin::Page<ListedRoom>,
) -> Vec<Cmd> {
    if app.model.conversations.contains_key(&id) {
        return follow(app, place);
    }
    if let Some(room) = rooms.items.iter().find(|room| room.conversation == id) {
        return panel::input(app, Input::Show(Screen::preview(room)));
    }
    if rooms.more && !rooms.items.is_empty() && skip < LINKED_ROOMS_MAX {
        return ask_rooms(app, place, skip + rooms.items.len() as u64);
    }
    app.notice = Some(strings::CONVERSATION_HIDDEN.to_owned());
    Vec::new()
}

/// Shows as much of a route as can be restored.
pub(super) fn navigate(app: &mut App, route: Route) -> Vec<Cmd> {
    let (mut cmds, present) = (Vec::new(), Route::of(app));
    if (route.tab, route.place, &route.screens) == (present.tab, present.place, &present.screens) {
        return (route.overlays..present.overlays).flat_map(|_| back(app)).collect();
    }
    app.files.viewed = None;
    keep_position(app);
    match route.place.map(|place| (place, app.positions.get(&place).copied())) {
        _ if route.place == present.place => {}
        None => uncover(app),
        Some(((id, target), Some(position))) if app.model.conversations.contains_key(&id) => {
            let was_open = present.place.is_some_and(|(open, _)| open == id);
            cmds = open(app, id);
            app.chat.iter_mut().for_each(|chat| (chat.target, chat.position) = (target, position.into()));
            cmds.push(position.map_or(if was_open { Cmd::ShowNewest } else { Cmd::ShowChat }, Cmd::ShowAt));
        }
        Some((place, _)) => {
            uncover(app);
            cmds = follow(app, place);
        }
    }
    // The route's own tab and screens do not cancel the request for its place.
    let opening = app.opening.take().filter(|_| route.place != present.place);
    if app.tab != route.tab {
        show_tab(app, route.tab, &mut cmds);
    }
    let kept = app.panel.screens().zip(&route.screens).take_while(|(one, other)| one == other).count();
    cmds.extend((kept..app.panel.depth()).flat_map(|_| panel::input(app, Input::Back)));
    for screen in route.screens.into_iter().skip(kept).take_while(Screen::is_restorable) {
        cmds.extend(panel::input(app, if app.panel.depth() == 0 { Input::Show(screen) } else { Input::Push(screen) }));
    }
    app.opening = opening;
    cmds
}

/// Leaves the part of the window that is on top.
pub(super) fn back(app: &mut App) -> Vec<Cmd> {
    match app.on_top() {
        Some(Top::Viewer) => app.files.viewed = None,
        Some(Top::Confirmation) => app.prompt = None,
        Some(Top::Notice) => app.notice = None,
        Some(Top::Server) => app.server = None,
        Some(Top::Selecting) => app.chat.iter_mut().for_each(Chat::end_selection),
        Some(Top::Completion) => app.chat.iter_mut().for_each(|chat| chat.completion = None),
        Some(Top::Composing) => return composer::switch(app, Composing::New),
        Some(Top::Search) => return end_search(app),
        Some(Top::Panel) => return panel::input(app, Input::Back),
        Some(Top::Settings) => app.tab = Tab::Chats,
        Some(Top::Chat) => close_chat(app),
        None => {}
    }
    Vec::new()
}

pub(super) fn show_tab(app: &mut App, tab: Tab, cmds: &mut Vec<Cmd>) {
    app.tab = tab;
    app.opening = None;
    app.panel.close();
    app.search.text.clear();
    if tab == Tab::Settings {
        app.settings.result = None;
        app.settings.loss = None;
        cmds.push(Cmd::Ask(Command::devices(), Purpose::Devices));
        cmds.extend([Cmd::ClearSettings, panel::admin::ask_policy()]);
    } else {
        cmds.extend(search(app));
        // What is typed next is a name, and not a message to the open conversation.
        cmds.push(Cmd::OfferSearch);
    }
}
