//! Tells the driver whose presence and which room's events are needed for what is on the screen.

use std::collections::BTreeSet;

use wire::limits::{ITEMS_PER_REQUEST_MAX, WATCHED_MAX};

use super::workspace::Workspace;
use crate::app::base::Output;
use crate::app::describe::{conversations, rooms};
use crate::command::Command;
use crate::model::{Model, is_orphaned};

/// The room and the users that were last sent to the driver. A command is sent only when they change.
#[derive(Debug, Default)]
pub(super) struct Subscriptions {
    room: Option<u64>,
    users: Vec<u64>,
}

impl Subscriptions {
    pub(super) fn poll(&mut self, workspace: &Workspace, model: &Model, out: &mut Output) {
        let room = workspace.conversation().filter(|&id| rooms::joined(model, id).is_some());
        if room != self.room {
            self.room = room;
            out.send_quietly(Command::View(room));
        }
        let users = users_to_watch(workspace, model);
        if users != self.users {
            self.users.clone_from(&users);
            out.send_quietly(Command::Watch(users));
        }
    }
}

/// The sorted ids of the users whose presence may be visible: the members of the open and the topmost conversations,
/// the people on the panel, and the search results.
fn users_to_watch(workspace: &Workspace, model: &Model) -> Vec<u64> {
    let listed = workspace.conversation().into_iter().chain(conversations::in_order(model));
    let members = listed.filter_map(|id| model.conversations.get(&id)).flat_map(|found| found.members.keys().copied());
    let others = workspace.panel.users().chain(workspace.sidebar.found_users());
    let mut seen = BTreeSet::new();
    let mut is_new = |user: &u64| *user != model.me() && !is_orphaned(*user) && seen.insert(*user);
    let mut users = Vec::from_iter(members.filter(&mut is_new).take(ITEMS_PER_REQUEST_MAX));
    users.extend(others.filter(is_new).take(WATCHED_MAX - users.len()));
    users.sort_unstable();
    users
}
