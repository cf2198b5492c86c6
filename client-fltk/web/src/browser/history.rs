//! Keeps the browser's session history and address bar in sync with the [`Route`] on the screen.
//!
//! Each history entry stores only its index as its state. The routes are kept in memory, because a URL describes only
//! part of a route.

use std::collections::BTreeMap;

use client_core::app::{App, Destination, Msg, Page, Place, Route, Screen};

use super::{listen, session_storage};
use crate::leptos::prelude::*;
use crate::question;
use crate::ui::Ui;
use crate::widgets::{self, menu};

/// The `sessionStorage` key under which scroll positions are saved when the page is unloaded.
const POSITIONS: &str = "positions";

/// The `sessionStorage` key for the text of the current search, which is kept out of the URL so that it does not appear
/// in the browser's history.
const SEARCH: &str = "search";

#[derive(Default)]
struct Entries {
    routes: BTreeMap<i32, Route>,
    current: i32,
    /// Index of the history entry that was current before the browser's last back or forward navigation.
    previous: i32,
    /// Whether this code has called `history.go` and the resulting `popstate` event has not arrived yet.
    is_going: bool,
    /// Whether the user has navigated back or forward and the view model has not caught up yet.
    is_following: bool,
}

impl Entries {
    /// Returns the input that makes the view model show the route of the current history entry.
    fn follow(&mut self) -> Msg {
        self.is_following = true;
        let route = self.routes.entry(self.current).or_insert_with(|| Route::parse(&query()));
        Destination::Route(Box::new(route.clone())).into()
    }

    /// Reverts the browser's last back or forward navigation, because the view model has stayed where it was to ask a
    /// question. Whatever the user answers, the history then changes as if a button on the page had been pressed.
    fn undo_move(&mut self) {
        self.is_following = false;
        let delta = self.previous - self.current;
        // A delta of 0 would reload the page.
        self.is_going = delta != 0 && window().history().and_then(|history| history.go_with_delta(delta)).is_ok();
    }

    /// Replaces the ids of provisional conversations in the other history entries with their real ids, so that closing
    /// a screen still finds the entry to go back to.
    fn renumber(&mut self, app: &App) {
        let others = self.routes.iter_mut().filter(|(index, _)| **index != self.current);
        for place in others.filter_map(|(_, route)| route.place.as_mut()) {
            place.conversation = app.current_id(place.conversation);
        }
    }

    /// Updates the history for the view model's new `route`, by going back to an earlier entry, adding an entry, or
    /// replacing the current one.
    fn record(&mut self, route: Route) {
        let is_following = std::mem::take(&mut self.is_following);
        let before = self.routes.entry(self.current).or_default().clone();
        let Some(history) = window().history().ok().filter(|_| route != before) else { return };
        // When the user closes a screen, go back to the entry from before it was opened instead of adding a new one.
        let below = self.routes.range(..=self.current).rfind(|(_, earlier)| earlier.depth() <= route.depth());
        if let Some((index, _)) = below.filter(|(_, earlier)| **earlier == route && !is_following) {
            self.is_going = history.go_with_delta(index - self.current).is_ok();
            return;
        }
        let whole_conversation = before.place.map(|place| Place::of_conversation(place.conversation));
        let is_same_place = route.place == before.place || route.place == whole_conversation;
        let has_left_place = !is_same_place && !before.is_provisional();
        let has_moved = (has_left_place || route.tab != before.tab) && route.overlays >= before.overlays;
        let is_deeper = route.depth() > before.depth();
        let is_new = if is_following { is_deeper && is_same_place } else { is_deeper || has_moved };
        if is_new {
            self.current += 1;
            self.routes.retain(|&index, _| index < self.current);
            _ = history.push_state_with_url(&self.current.into(), "", Some(&route.url()));
        } else {
            _ = history.replace_state_with_url(&self.current.into(), "", Some(&route.url()));
        }
        self.routes.insert(self.current, route);
    }

    /// Reads the index of the browser's current history entry. Returns false if the entry is new and had no index, in
    /// which case it is given one.
    fn read_index(&mut self) -> bool {
        let Ok(history) = window().history() else { return false };
        let index = history.state().ok().and_then(|state| state.as_f64());
        self.previous = self.current;
        self.current = index.map_or(self.current + 1, |index| index as i32);
        if index.is_none() {
            _ = history.replace_state(&self.current.into(), "");
        }
        index.is_some()
    }
}

fn query() -> String {
    window().location().search().unwrap_or_default()
}

/// Changes the URL of the current history entry without adding an entry.
pub(crate) fn set_url(url: &str) {
    _ = window().history().and_then(|history| history.replace_state_with_url(&history.state()?, "", Some(url)));
}

/// Connects the history with the view model, for the lifetime of the page.
pub(crate) fn follow(ui: Ui, is_shared: RwSignal<bool>) {
    let entries = StoredValue::new_local(Entries::default());
    entries.write_value().read_index();
    widgets::effect(move || {
        ui.track();
        let mut entries = entries.write_value();
        ui.with(|app| entries.renumber(app));
        match ui.with(|app| (app.page() == Page::Main).then(|| app.route())) {
            // Leave the URL alone before the first login, so that a link in it can be opened afterwards.
            None if entries.routes.is_empty() => {}
            None => {
                entries.routes.clear();
                set_url("/");
            }
            Some(_) if entries.is_going => {}
            Some(_) if entries.routes.is_empty() && !query().is_empty() => ui.post(entries.follow()),
            Some(_) if entries.is_following && ui.with(|app| question::modal(app).is_some()) => entries.undo_move(),
            Some(route) => entries.record(route),
        }
    });
    listen(&window(), "popstate", move |_| {
        let mut entries = entries.write_value();
        let is_known = entries.read_index();
        if std::mem::take(&mut entries.is_going) {
            ui.post(Msg::Tick);
        } else if is_known && !entries.routes.is_empty() {
            menu::close();
            ui.post(entries.follow());
        }
    });
    listen(&window(), "pagehide", move |_| {
        let is_searching = ui.with(|app| matches!(app.panel().screen(), Some(Screen::Search(_))));
        let is_kept = is_searching && !is_shared.get_untracked();
        ui.with(|app| session_storage::set(SEARCH, if is_kept { &app.cx().cache.searched } else { "" }));
        let positions = ui.with(App::positions);
        session_storage::set(POSITIONS, &serde_json::to_string(&positions).unwrap_or_default());
    });
}

/// Returns the input that restores the scroll positions and the search text from before a reload.
pub(crate) fn restored() -> Msg {
    let positions = session_storage::get(POSITIONS).and_then(|json| serde_json::from_str(&json).ok());
    let searched = session_storage::get(SEARCH).unwrap_or_default();
    Msg::Restore { positions: positions.unwrap_or_default(), searched: searched.into() }
}
