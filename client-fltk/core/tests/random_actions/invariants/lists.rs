//! What lists offer and claim, against what is typed and what is in flight.

use std::collections::BTreeSet;

use client_core::app::strings;
use client_core::command::{Command, Event, Ticket};
use client_core::model::{Delta, LinkState};
use i18n::Text;
use wire::names::Pattern;
use wire::search::Query;
use wire::v2::Request;

use super::{Invariant, Violation};
use crate::cluster::Cluster;
use crate::screen::{Area, Content, FieldId, Item, Kind, Layout};
use crate::window::Window;

/// Texts that say that a list is empty, each with the name of the request that would know.
const EMPTY: [(Text, &str); 21] = [
    (strings::NO_MATCHES, "users"),
    (strings::NO_MATCHES, "rooms"),
    (strings::NOBODY_ELSE, "users"),
    (strings::NO_SUCH_PERSON, "users"),
    (strings::NO_SUCH_PERSON, "accounts"),
    (strings::NO_SUCH_RECIPIENT, "users"),
    (strings::NO_SUCH_MEMBER, "members"),
    (strings::NOBODY_IS_BANNED, "members"),
    (strings::NO_READERS, "members"),
    (strings::NO_SUCH_PUBLIC_ROOM, "rooms"),
    (strings::CREATE_FIRST_ROOM, "rooms"),
    (strings::NO_PUBLIC_ROOM_FOUND, "rooms"),
    (strings::NO_ROOMS, "rooms"),
    (strings::NO_SUCH_ROOM, "rooms"),
    (strings::NO_MESSAGES_FOUND, "search"),
    (strings::NO_PINNED_MESSAGES, "search"),
    (strings::NO_MENTIONS, "search"),
    (strings::NO_FILES, "search"),
    (strings::NO_LINKS, "invitations"),
    (strings::NO_REPORTS, "reports"),
    (strings::AUDIT_EMPTY, "audit"),
];

/// Texts that say that a list lacks a connection.
const OFFLINE: [Text; 2] = [strings::LIST_OFFLINE, strings::SEARCH_OFFLINE];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    InFlight,
    Succeeded,
    Failed,
}

/// A read that was made since the screen was opened.
struct Read {
    ticket: Ticket,
    name: &'static str,
    /// What it searches for, without wildcards.
    text: String,
    progress: Progress,
}

#[derive(Default)]
pub(crate) struct Lists {
    reads: Vec<Read>,
    is_online: bool,
    /// Whether the window has the result of a sync.
    has_synced: bool,
    /// The devices that the settings page has shown since it was opened, and those among them that it has dropped.
    devices_shown: BTreeSet<u64>,
    devices_dropped: BTreeSet<u64>,
}

impl Lists {
    pub(crate) fn handle_new_place(&mut self) {
        self.reads.clear();
        self.devices_shown.clear();
        self.devices_dropped.clear();
    }

    pub(crate) fn handle_command(&mut self, ticket: Ticket, command: &Command) {
        let Some(request) = command.as_read() else { return };
        let pattern = match &request {
            Request::Users(wanted) | Request::Accounts(wanted) => wanted.pattern,
            Request::Rooms(wanted) => wanted.pattern,
            Request::Members(wanted) => wanted.pattern,
            Request::Search(wanted) => wanted.pattern,
            _ => "",
        };
        let text = pattern.replace('*', "");
        self.reads.push(Read { ticket, name: request.name(), text, progress: Progress::InFlight });
    }

    pub(crate) fn handle_event(&mut self, event: &Event) {
        match event {
            Event::Model(model) => *self = Self { has_synced: model.cursor > 0, ..Self::default() },
            Event::Changed(deltas) => {
                for delta in deltas {
                    match delta {
                        Delta::Link(link) => self.is_online = link.state == LinkState::Online,
                        Delta::Cursor { .. } => self.has_synced = true,
                        Delta::Wipe => self.has_synced = false,
                        _ => {}
                    }
                }
            }
            Event::Answer { ticket, outcome } => {
                if let Some(read) = self.reads.iter_mut().find(|read| read.ticket == *ticket) {
                    read.progress = if outcome.is_ok() { Progress::Succeeded } else { Progress::Failed };
                }
            }
            Event::Queued { .. } | Event::Broken(_) => {}
        }
    }

    pub(crate) fn check(&mut self, window: &Window, cluster: &Cluster) -> Vec<Violation> {
        let layout = window.layout();
        let is_blocked = |username: &str| cluster.user_named(username).is_some_and(|user| window.is_blocked(user));
        let mut results = Vec::new();
        let search = layout.text(FieldId::Search).unwrap_or_default();
        // Without a search, the rows of the sidebar are costly and have nothing to match.
        if !search.is_empty() || !self.has_synced || self.reads.iter().any(|read| read.name == "users") {
            let items = window.items(Area::Sidebar);
            results.extend([check_matches(&items, search, is_blocked), self.check_claims(&items, search)]);
        }
        if layout.place.panel.is_some() {
            let items = window.items(Area::Panel);
            let filter = layout.field(FieldId::Panel(0)).filter(|field| field.content == Content::Filter);
            let typed = filter.map_or("", |field| &field.text);
            results.extend([check_matches(&items, typed, is_blocked), self.check_claims(&items, typed)]);
        }
        if layout.place.has_settings {
            let items = window.items(Area::Settings);
            results.extend([self.check_devices(&items), self.check_claims(&items, "")]);
        }
        if let Some(typed) = mention_being_typed(layout) {
            results.push(check_matches(&window.items(Area::Completion), typed, is_blocked));
        }
        results.into_iter().filter_map(Result::err).collect()
    }

    fn check_claims(&self, items: &[Item], typed: &str) -> Result<(), Violation> {
        let typed = typed.trim().trim_start_matches('@');
        let reads: Vec<_> = self.reads.iter().filter(|read| read.text == typed).collect();
        // A list that is fetched again may go on saying what it knows.
        let is_unknown = |name: &str| {
            let mut named = reads.iter().filter(|read| read.name == name);
            named.clone().all(|read| read.progress != Progress::Succeeded)
                && named.next_back().is_some_and(|read| read.progress == Progress::InFlight)
        };
        for label in items.iter().map(|item| &*item.label) {
            let is_false = EMPTY.iter().any(|&(claim, name)| label == claim.tr() && is_unknown(name))
                || (label == strings::NO_CONVERSATIONS_YET.tr() && !self.has_synced)
                || (OFFLINE.map(Text::tr).contains(&label)
                    && self.is_online
                    && !reads.is_empty()
                    && reads.iter().all(|read| read.progress == Progress::InFlight));
            if is_false {
                return Invariant::Loading.violated(format!("the screen says {label:?} while it waits for the reply"));
            }
        }
        Ok(())
    }

    /// Checks that an overtaken reply does not bring back a device that was logged out.
    fn check_devices(&mut self, items: &[Item]) -> Result<(), Violation> {
        let device = |item: &Item| if let Kind::Device(device) = item.kind { Some(device) } else { None };
        let shown: BTreeSet<_> = items.iter().filter_map(device).collect();
        if let Some(device) = shown.intersection(&self.devices_dropped).next() {
            return Invariant::Replies.violated(format!("the device {device} is listed again"));
        }
        if !shown.is_empty() {
            self.devices_dropped.extend(self.devices_shown.difference(&shown));
        }
        self.devices_shown.extend(shown);
        Ok(())
    }
}

/// Removes what the pickers of the search for messages have written, such as `in:"Cold room"`. A hit does not show that.
fn without_filters(typed: &str) -> String {
    let mut is_in_quotes = false;
    let is_between_words = |c| {
        is_in_quotes ^= c == '"';
        c == ' ' && !is_in_quotes
    };
    let is_filter = |word: &str| ["from:", "in:", "on:", "after:", "has:"].iter().any(|name| word.starts_with(name));
    Vec::from_iter(typed.split(is_between_words).filter(|word| !is_filter(word))).join(" ")
}

/// Checks that every entry matches what is typed. `is_blocked` takes a user name.
fn check_matches(items: &[Item], typed: &str, is_blocked: impl Fn(&str) -> bool) -> Result<(), Violation> {
    let typed = without_filters(typed);
    let typed = typed.trim().trim_start_matches('@');
    if typed.is_empty() {
        return Ok(());
    }
    let pattern = Pattern::parse(typed);
    let matches = |text: &str| pattern.matches(text) || Query::parse(typed).matches(text);
    // A blocked person is listed by their user name alone, but can still be found by the display name that is hidden.
    let is_wrong = |item: &&Item| !is_blocked(&item.label) && !matches(&item.label) && !matches(&item.detail);
    match items.iter().filter(|item| item.kind == Kind::Entry).find(is_wrong) {
        Some(item) => Invariant::Matches.violated(format!("{typed:?} is typed, and the list offers {item:?}")),
        None => Ok(()),
    }
}

/// What follows the last `@` in the composer, while a list is shown for it.
fn mention_being_typed(layout: &Layout) -> Option<&str> {
    let text = layout.text(FieldId::Composer).filter(|_| layout.has_completion)?;
    text.rsplit_once('@').map(|(_, typed)| typed).filter(|typed| !typed.contains(':'))
}
