//! Handles the driver's events: its initial model, changes to the model, and answers to commands.

use super::state::{App, DriverState, Page, Parts};
use super::subscriptions::Subscriptions;
use crate::app::base::{Cmd, Outcome, Reply, RequestId};
use crate::app::describe::people;
use crate::app::login::Login;
use crate::app::strings;
use crate::command::{Command, Failure};
use crate::model::{Contact, Delta, LinkState, Model, Text};
use crate::sanitize::isolated;

/// For this many milliseconds after a connection ends or begins, users who were online are still shown as online. Nodes
/// use the same grace period (ADR 14).
///
/// A new connection learns who is online only after its `watch` request, and nothing marks the end of that report.
/// Users who were connected to the same node need time to reconnect too.
const PRESENCE_GRACE_MS: u64 = 4_000;

impl App {
    fn is_online(&self) -> bool {
        self.model.link.state == LinkState::Online
    }

    /// Replaces the model with that of a newly started driver. In a browser, the worker may send a whole model again at
    /// any time.
    pub(super) fn handle_started(&mut self, model: Model) {
        let previous = std::mem::replace(&mut self.model, model);
        let username = |model: &Model| model.account.as_ref().map(|account| account.username.clone());
        if previous.account.is_some() && (username(&previous) != username(&self.model) || self.model.is_revoked()) {
            self.end_session();
        } else {
            self.model.inherit_provisional(previous);
        }
        if self.model.account.is_none() || self.model.is_revoked() {
            // A browser may have restored the search text and scroll positions from before a reload. They belong to a
            // login that has ended since.
            self.session.cache.searched = Text::default();
            self.session.workspace.positions.clear();
        }
        self.driver = DriverState::Running;
        self.server_page = None;
        self.session.subscriptions = Subscriptions::default();
        self.login = Login::new(self.cx());
        self.login.is_wanted = !self.is_online();

        self.session.workspace.composers.handle_started(&self.model, &mut self.out);
        self.settle_provisional();
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.reopen_chat(cx, out);
        if self.is_online() {
            self.handle_connected();
        } else if self.model.account.is_none() {
            self.about.ask(Command::About, &mut self.out);
        }
    }

    pub(super) fn handle_changes(&mut self, deltas: &[Delta]) {
        let was_online = self.is_online();
        // Deltas up to the last `Wipe` belong to a login that has ended. They update the model, but the parts of the
        // next login must not see them.
        let session_start = deltas.iter().rposition(|delta| matches!(delta, Delta::Wipe)).map_or(0, |index| index + 1);
        let (ended, deltas) = deltas.split_at(session_start);
        if !ended.is_empty() {
            self.apply(ended);
            self.end_session();
        }

        let is_main = self.page() == Page::Main;
        let Parts { cx, alarms, workspace, notifier, out, .. } = self.parts();
        let open_room = workspace.open_room_name(cx.model);
        alarms.note_refusals(deltas, cx.model);
        workspace.composers.keep_refused_edits(deltas, cx, out);
        workspace.composers.follow_unsent_edits(deltas, cx);
        workspace.composers.note_deleted_rooms(deltas, cx.model, out);
        notifier.note_unread(cx);
        self.session.downloads.stop_playing_deleted(deltas, &self.model, &mut self.out);
        self.apply(deltas);

        self.session.downloads.handle_changes(deltas, &mut self.out);
        self.settle_provisional();
        let Parts { cx, calls, workspace, notifier, out, .. } = self.parts();
        workspace.handle_changes(deltas, open_room, cx, out);
        calls.handle_changes(deltas, cx);
        notifier.hold_back(calls.quiet_conversations());
        notifier.handle_changes(deltas, is_main, workspace.conversation_in_view(cx), cx, out);
        if self.is_online() && (!was_online || !ended.is_empty()) {
            self.handle_connected();
        }
    }

    fn apply(&mut self, deltas: &[Delta]) {
        for delta in deltas {
            let was_online = self.is_online();
            if matches!(delta, Delta::Link(link) if (link.state == LinkState::Online) != was_online) {
                self.model.presence_grace_until_ms = Some(self.now_ms + PRESENCE_GRACE_MS);
                if was_online {
                    self.model.presumed_online.extend(&self.model.online);
                }
            }
            if let (Delta::Account(new), Some(old)) = (delta, &self.model.account)
                && new.user == old.user
                && new.username != old.username
            {
                self.out.notice(strings::you_were_renamed(&isolated(&new.username)));
            }
            self.model.apply(delta);
        }
    }

    pub(super) fn expire_presence(&mut self) {
        if self.model.presence_grace_until_ms.take_if(|until_ms| *until_ms <= self.now_ms).is_some() {
            self.model.presumed_online.clear();
        }
    }

    /// Moves the state of each provisional conversation that the model has given a new id.
    fn settle_provisional(&mut self) {
        for renumbered in self.model.settle_provisional() {
            let Parts { cx, calls, workspace, out, .. } = self.parts();
            workspace.renumber(renumbered, cx, out);
            calls.renumber(renumbered);
        }
    }

    /// Moves what the user has entered for deleted rooms to Notes to self, because those rooms can no longer show it.
    ///
    /// This runs after every input and not only after a deletion, because a message that was in flight can still return to
    /// the composer of a deleted room.
    pub(super) fn rescue_drafts_of_deleted_rooms(&mut self) {
        while let Some(room) = self.session.workspace.composers.deleted_room_with_content() {
            let Some(me) = people::me(&self.model) else { return };
            let notes = self.model.begin_direct(&Contact::Person(me));
            let Parts { cx, workspace, out, .. } = self.parts();
            workspace.composers.move_to_notes(room, notes, cx, out);
        }
    }

    /// Fetches what may have changed, or could not be fetched, while there was no connection.
    fn handle_connected(&mut self) {
        // If the login ends from now on, the main page stays open with a banner, instead of being replaced by the login
        // page.
        self.login.is_wanted = false;
        self.about.ask(Command::About, &mut self.out);
        self.session.alarms.handle_connected();
        self.session.cache.handle_connected(self.now_ms, &mut self.out);
        self.session.downloads.handle_connected(&mut self.out);
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.handle_connected(cx, out);
    }

    pub(super) fn handle_answer(&mut self, id: RequestId, outcome: Outcome) {
        if let Some(outcome) = self.intercept(id, outcome) {
            self.deliver(id, outcome);
        }
    }

    /// Offers an answer to all parts. At most one of them holds its request.
    pub(super) fn deliver(&mut self, id: RequestId, outcome: Outcome) {
        let is_write = self.out.finish(id);
        let forwarded_to = self.out.take_forward(id);
        let mut reply = Reply::new(id, outcome);
        let was_login_loading = self.is_login_loading();
        let has_new_about = self.about.handle_reply(&mut reply).is_some();
        if was_login_loading && !self.is_login_loading() {
            self.out.push(Cmd::FocusTop);
        }
        self.session.alarms.handle_reply(&mut reply, self.model.me());
        self.session.cache.handle_reply(&mut reply, &self.device, &mut self.out);
        self.session.downloads.handle_reply(&mut reply, &self.model, self.now_ms, &mut self.out);

        let Parts { cx, calls, login, workspace, out, .. } = self.parts();
        calls.handle_reply(&mut reply, cx);
        if has_new_about {
            login.handle_about(cx);
        }
        login.handle_reply(&mut reply, cx, out);
        workspace.handle_reply(&mut reply, cx, out);
        match reply.into_unclaimed() {
            Some(Err(failure)) if is_write && failure != Failure::Cancelled => {
                let why = strings::notice(&failure);
                out.notice(match forwarded_to {
                    Some(to) => strings::not_forwarded_to(&people::recipient_name(cx.model, &to), &why),
                    None => why,
                });
            }
            Some(_) | None => {}
        }
    }
}
