//! Keeps the session history and the address in step with the [`Route`] on the screen.
//!
//! The state of an entry is its index. Routes are kept in memory, because a URL names only a part of one.

use std::collections::BTreeMap;

use client_core::app::{App, Destination, Msg, Page, Route, Screen};

use super::listen;
use crate::leptos::prelude::*;
use crate::question;
use crate::ui::Ui;
use crate::widgets::{self, menu};

/// Key in `sessionStorage` of the scroll positions with which the page was left.
const POSITIONS: &str = "positions";

/// The same for the words of a search, which should not be in the address and so in the history.
const SEARCH: &str = "search";

#[derive(Default)]
struct Entries {
    routes: BTreeMap<i32, Route>,
    current: i32,
    /// Index of the entry from which the browser has last moved.
    previous: i32,
    /// True from our own `go` until its `popstate`.
    is_going: bool,
    /// True until the view model has followed a move of the browser.
    is_following: bool,
}

impl Entries {
    /// Input that shows the current entry.
    fn follow(&mut self) -> Msg {
        self.is_following = true;
        let route = self.routes.entry(self.current).or_insert_with(|| Route::parse(&query()));
        Destination::Route(Box::new(route.clone())).into()
    }

    /// Takes back the last move of the browser, because the view model has stayed where it was and asks a question.
    /// Whatever the answer is, the entries then lead to it as if the user had pressed a button on the page.
    fn undo_move(&mut self) {
        self.is_following = false;
        let delta = self.previous - self.current;
        // A delta of 0 would reload the page.
        self.is_going = delta != 0 && window().history().and_then(|history| history.go_with_delta(delta)).is_ok();
    }

    /// Gives provisional conversations in the other entries their real ids, so that closing something finds its way back.
    fn renumber(&mut self, app: &App) {
        let others = self.routes.iter_mut().filter(|(index, _)| **index != self.current);
        for (conversation, _) in others.filter_map(|(_, route)| route.place.as_mut()) {
            *conversation = app.current_id(*conversation);
        }
    }

    /// Makes the current entry that of `route`.
    fn record(&mut self, route: Route) {
        let is_following = std::mem::take(&mut self.is_following);
        let before = self.routes.entry(self.current).or_default().clone();
        let Some(history) = window().history().ok().filter(|_| route != before) else { return };
        // Closing something returns to the entry from before it was opened.
        let below = self.routes.range(..=self.current).rfind(|(_, earlier)| earlier.depth() <= route.depth());
        if let Some((index, _)) = below.filter(|(_, earlier)| **earlier == route && !is_following) {
            self.is_going = history.go_with_delta(index - self.current).is_ok();
            return;
        }
        let is_same_place = route.place == before.place || route.place == before.place.map(|(id, _)| (id, None));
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

    /// Reads the index of the entry that the browser shows. Returns false if that is new, and had none.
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

/// Replaces the address, and keeps the entry.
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
            // A link waits in the address until the login.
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
        let Ok(Some(storage)) = window().session_storage() else { return };
        let is_searching = ui.with(|app| matches!(app.panel().screen(), Some(Screen::Search(_))));
        let is_kept = is_searching && !is_shared.get_untracked();
        _ = ui.with(|app| storage.set_item(SEARCH, if is_kept { &app.cx().cache.searched } else { "" }));
        let positions = ui.with(App::positions);
        _ = storage.set_item(POSITIONS, &serde_json::to_string(&positions).unwrap_or_default());
    });
}

/// The input that restores the scroll positions and the words of a search from before a reload.
pub(crate) fn restored() -> Msg {
    let kept = |key| window().session_storage().ok()??.get_item(key).ok()?;
    let positions = kept(POSITIONS).and_then(|json| serde_json::from_str(&json).ok());
    Msg::Restore { positions: positions.unwrap_or_default(), searched: kept(SEARCH).unwrap_or_default().into() }
}
