//! The engine's handling of commands, replies and `sync`.

use wire::limits::SEARCH_PATTERN_BYTES_MAX;
use wire::v2::call::OwnedSignal;
use wire::v2::reply::Changes;
use wire::v2::{Code, Reply, Request, request};

use super::login::LoginKind;
use super::outbox::GONE;
use super::pending::{self, Purpose};
use super::uploader::Next;
use super::{Engine, Now, fetch, sync};
use crate::command::Password;
use crate::command::{Answer, Command, Failure, Ticket};
use crate::files::{Put, PutEnded};
use crate::limits::FIELD_BYTES_MAX;
use crate::model::delta::of_changes;
use crate::model::{Delta, Link, Receipts, Write, is_orphaned, is_provisional};

impl Engine {
    // ---- commands and replies ----------------------------------------------------------------------------------

    /// Handles a command from the application. The command is carried out locally, queued in the outbox, or sent to a
    /// node. Its outcome is reported as an [`Event::Answer`](crate::command::Event::Answer) with `ticket`, at the end
    /// of this turn or of a later one.
    pub fn command(&mut self, ticket: Ticket, command: Command, now: Now) {
        self.local.time = now;
        if pending::has_long_pattern(&command) {
            return self
                .local
                .reject(ticket, format!("this search is too long: at most {SEARCH_PATTERN_BYTES_MAX} bytes"));
        }
        if pending::has_long_field(&command) {
            return self.local.reject(ticket, format!("input too long: at most {FIELD_BYTES_MAX} bytes"));
        }
        match command {
            Command::Send { to, text } => return self.outbox.queue(&mut self.local, ticket, Write::send(to, text)),
            Command::Write(write) => return self.outbox.queue(&mut self.local, ticket, write),
            Command::Resend { key, write } => return self.outbox.resend(&mut self.local, ticket, key, write),
            Command::Replace { key, write } => return self.outbox.replace(&mut self.local, ticket, key, write),
            Command::Discard { key } => return self.outbox.discard(&mut self.local, ticket, key),
            Command::Detach { key, content } => return self.outbox.detach(&mut self.local, ticket, key, content),
            Command::RemoveRoom { conversation } => {
                return self.outbox.remove_room(&mut self.local, ticket, conversation);
            }
            Command::SignUp { username, nickname, password, invitation } => {
                return self.want_login(ticket, username, password, LoginKind::SignUp { nickname, invitation });
            }
            Command::LogIn { username, password } => {
                return self.want_login(ticket, username, password, LoginKind::Plain);
            }
            Command::Reset { code, username, password } => {
                return self.want_login(ticket, username, password, LoginKind::Reset(code));
            }
            Command::SignIn(credentials) => {
                return self.want_login(ticket, String::new(), Password::default(), LoginKind::SignIn(credentials));
            }
            Command::Invitation(_) | Command::About | Command::Challenge { .. } => {
                return self.lookup.want(&mut self.local, ticket, command);
            }
            Command::LogOut if !self.wire.is_ready() => return self.log_out(ticket),
            Command::History { conversation, before, limit } => {
                return self.history(ticket, conversation, before, limit);
            }
            Command::Next { conversation }
            | Command::After { conversation, .. }
            | Command::Locate { conversation, .. }
                if is_orphaned(conversation) =>
            {
                return self.local.reject(ticket, GONE);
            }
            // Several applications may share this connection, so an arbitrary request must not be able to change the
            // login.
            Command::Read(ref request) if !request.decode().is_some_and(|request| pending::is_read(&request)) => {
                return self.local.reject(ticket, "this request is not a read");
            }
            Command::Read(ref request) if request.conversation().is_some_and(is_orphaned) => {
                return self.local.reject(ticket, GONE);
            }
            Command::MarkRead { conversation, upto } => {
                if self.local.model.conversations.get(&conversation).is_some_and(|found| found.read_here < upto) {
                    self.local.change(Delta::ReadHere { conversation, upto });
                }
            }
            // Ignore a draft that arrives after a logout or a revocation has erased the profile.
            Command::Draft { .. } if self.local.model.account.is_none() || self.local.model.is_revoked() => {}
            Command::Draft { conversation, draft } => self.local.change(Delta::Draft { conversation, draft }),
            Command::Typing { conversation, on } => {
                // Typing notifications are ephemeral, so they are dropped while disconnected.
                if self.wire.has_capacity() && !is_orphaned(conversation) {
                    self.ask(&Request::Typing(request::Typing { conversation, on }), Purpose::Typing);
                }
            }
            Command::Signal(signal) => return self.signal(ticket, signal),
            Command::Watch(users) => self.sync.watch(users),
            Command::View(view) => self.sync.set_view(view),
            Command::DismissWarning { event, time_ms } => self.local.dismiss_warning(event, time_ms),
            Command::DismissAlarmEnd { room, number } => {
                self.local.set_local_record(crate::model::alarm::end_dismissal(room, number))
            }
            Command::SetSetupFlag(flag, is_set) => self.local.set_local_record(flag.record(is_set)),
            Command::Fold(section, is_folded) => self.local.set_local_record(section.record(is_folded)),
            Command::ConnectNow => self.catch_up(),
            command => return self.requests.add(&mut self.local, ticket, command),
        }
        self.local.answer(ticket, Ok(Answer::Done));
    }

    /// Sends the signal of a call. It is not queued, because it would be outdated by the time that it is sent.
    fn signal(&mut self, ticket: Ticket, signal: Box<OwnedSignal>) {
        let is_known = !is_orphaned(signal.conversation) && !is_provisional(signal.conversation);
        if !is_known || !self.wire.has_capacity() {
            return self.local.answer(ticket, Err(Failure::Busy("the signal cannot be sent now".to_owned())));
        }
        self.ask(&Request::Signal(signal.wire()), Purpose::Command(ticket, Command::Signal(signal.clone())));
    }

    /// Answers a request for a page of history from the store if possible, and otherwise queues it for a node.
    fn history(&mut self, ticket: Ticket, conversation: u64, mut before: u64, limit: u64) {
        if self.awaits_erasures(conversation) {
            return self.held_pages.push((ticket, Command::History { conversation, before, limit }));
        }
        let model = &self.local.model;
        let room = model.conversations.get(&conversation).filter(|found| found.room.is_some());
        let is_local = is_orphaned(conversation) || room.is_some_and(|room| room.is_left());
        // The reply marks every number below `before` as fetched. So `before` must not exceed the newest message, or
        // future messages would count as fetched too.
        if let Some(room) = room
            && (before == 0 || before - 1 > room.last_number)
        {
            before = if model.synced { room.last_number.saturating_add(1) } else { 0 };
        }
        if is_local || self.local.has_page(conversation, before, limit) {
            self.local.answer_page(ticket, conversation, before, limit, is_local);
        } else {
            self.requests.add(&mut self.local, ticket, Command::History { conversation, before, limit });
        }
    }

    /// Whether this is the copy of a room that the user has left, and a node is about to say what to erase from it.
    fn awaits_erasures(&self, conversation: u64) -> bool {
        let model = &self.local.model;
        let may_be_asked = self.wire.is_ready() && model.link.has_majority() && !self.fetcher.has_checked(conversation);
        may_be_asked && model.conversations.get(&conversation).is_some_and(|found| found.erased_upto().is_some())
    }

    /// Reads the pages that no longer [wait for erasures](Self::awaits_erasures).
    pub(super) fn release_pages(&mut self) {
        for (ticket, command) in std::mem::take(&mut self.held_pages) {
            self.command(ticket, command, self.local.time);
        }
    }

    /// Handles the reply to a request. `reply` is `None` if its type is unknown to this client.
    pub(super) fn replied(&mut self, purpose: Purpose, reply: Option<&Reply<'_>>) {
        match (purpose, reply) {
            (Purpose::Write { seq, blank }, reply) => {
                if self.outbox.answered(&mut self.local, seq, blank, reply) {
                    self.fetch_missed_echoes();
                }
            }
            (Purpose::Sync, Some(Reply::Changes(changes))) => self.synced(changes),
            (Purpose::Sync, reply) => {
                if let (Some(Reply::Error(error)), Some(address)) = (reply, self.addresses.candidates.current()) {
                    self.login.back_off(address, error.retry_ms, self.local.now());
                }
                // A node pushes no updates until a `sync` has succeeded, so this connection is useless. Try another
                // node.
                self.sync.is_open = false;
                self.wire.hang_up("sync failed");
            }
            (Purpose::Echo { conversation, number }, Some(Reply::Messages(messages))) => {
                self.local.add_page(conversation, number + 1, messages);
            }
            (Purpose::Fetch(fetch), reply) => self.fetcher.handle_reply(&mut self.local, &fetch, reply, self.sync.view),
            (Purpose::Receipts(receipts), reply) => self.receipts_answered(receipts, reply),
            (Purpose::Upload(key), reply) => {
                let next = self.outbox.uploader.handle_reply(&mut self.local, key, reply, self.addresses.in_browser);
                self.after_upload(next);
            }
            (Purpose::Echo { .. } | Purpose::Watch | Purpose::Typing | Purpose::Discard, _) => {}
            (Purpose::Next { ticket, conversation, after }, Some(Reply::Messages(messages))) => {
                self.set_stale_if_changed(messages.stale);
                let answer = pending::next_of(&mut self.local, conversation, after, messages);
                self.local.answer(ticket, Ok(answer));
            }
            (Purpose::Next { ticket, conversation, .. }, reply) => {
                self.answered(ticket, Command::Next { conversation }, reply);
            }
            (Purpose::After { ticket, conversation, after, newest }, Some(Reply::Messages(messages))) => {
                self.set_stale_if_changed(messages.stale);
                let answer = pending::after_of(&mut self.local, conversation, after, newest, messages);
                self.local.answer(ticket, Ok(answer));
            }
            (Purpose::After { ticket, conversation, after, .. }, reply) => {
                self.answered(ticket, Command::After { conversation, after }, reply);
            }
            (Purpose::Command(ticket, command), reply) => self.answered(ticket, command, reply),
        }
    }

    /// Handles the reply to a batch of receipts. Accepted receipts are recorded in the model. Refused ones stay due.
    fn receipts_answered(&mut self, batch: Vec<(u64, Receipts)>, reply: Option<&Reply<'_>>) {
        if let Some(Reply::Error(error)) = reply {
            return self.sync.handle_receipts_reply(Some(error.retry_ms), self.local.now());
        }
        self.sync.handle_receipts_reply(None, self.local.now());

        let user = self.local.model.me();
        for (conversation, receipts) in batch {
            // Skip a conversation that is gone, such as a room that was deleted while the request was in flight.
            if self.local.model.conversations.contains_key(&conversation) {
                self.local.change(Delta::Receipts { conversation, user, receipts });
            }
        }
    }

    /// Handles the reply to the request that was sent for `command`.
    fn answered(&mut self, ticket: Ticket, command: Command, reply: Option<&Reply<'_>>) {
        match (&command, reply) {
            (Command::Signal(_), _) => {}
            // The engine logs in again by itself and then repeats the command.
            (_, Some(Reply::Error(error))) if error.code == Code::NotLoggedIn => {
                return self.requests.waiting.push_back((ticket, command));
            }
            (Command::ChangePassword { new, .. }, Some(Reply::Done(_))) => {
                return self.log_in_after_password_change(ticket, new.clone());
            }
            (Command::LogOut, _) => self.leave("logged out"),
            (Command::DeleteAccount { confirm: true, .. }, Some(Reply::Lost(_))) => {
                self.leave("the account was deleted");
            }
            (Command::History { .. }, Some(Reply::Messages(messages))) => self.set_stale_if_changed(messages.stale),
            (_, Some(Reply::Users(users))) => self.set_stale_if_changed(users.stale),
            _ => {}
        }
        let outcome = pending::answer_of(&mut self.local, &command, reply);
        self.local.answer(ticket, outcome);
    }

    // ---- uploads -----------------------------------------------------------------------------------------------

    /// Returns the HTTP upload that should be running now. After each turn, the caller cancels any other upload, and
    /// starts this one if it is not running yet.
    pub fn upload(&self) -> Option<&Put> {
        self.outbox.uploader.put()
    }

    /// Reports that the HTTP upload identified by `attempt` ([`Put::attempt`]) has sent the file up to the byte offset
    /// `position`.
    pub fn upload_progressed(&mut self, attempt: u64, position: u64) {
        self.outbox.uploader.handle_progress(&mut self.local, attempt, position);
    }

    /// Reports how the HTTP upload identified by `attempt` ([`Put::attempt`]) ended. Reports about an earlier attempt
    /// are ignored.
    pub fn upload_ended(&mut self, attempt: u64, outcome: PutEnded) {
        let next = self.outbox.uploader.handle_ended(&mut self.local, attempt, outcome);
        self.after_upload(next);
    }

    fn after_upload(&mut self, next: Next) {
        match next {
            Next::Nothing => {}
            Next::Refuse(key, refusal) => self.outbox.refuse_queued(&mut self.local, key, refusal),
            Next::FailOver(why) => self.wire.hang_up(&why),
        }
    }

    /// Returns the keys of all files that messages in the outbox refer to. The application must keep the contents of
    /// these files.
    pub fn upload_keys(&self) -> impl Iterator<Item = u64> {
        self.local.model.outbox.values().flat_map(|outgoing| outgoing.write.uploads()).map(|blob| blob.key)
    }

    /// Returns the keys of all files that are attached to drafts. The application that shows a draft is responsible for
    /// deleting their contents.
    pub fn draft_keys(&self) -> impl Iterator<Item = u64> {
        self.local.model.drafts.values().flat_map(|draft| &draft.state.files).flat_map(|(file, _)| file.keys())
    }

    // ---- sync --------------------------------------------------------------------------------------------------

    pub(super) fn sync(&mut self) {
        let sent = self.ask(&sync::request_for(&self.local.model, self.outbox.acknowledged), Purpose::Sync);
        self.sync.is_open = sent;
        if sent {
            self.sync.is_due = false;
            self.outbox.sync_requested();
        }
    }

    /// Handles the `resync` and `stale` flags of a `sync` reply or a pushed update. Call this before applying its
    /// changes to the model.
    pub(super) fn handle_sync_flags(&mut self, changes: &Changes<'_>) {
        if changes.resync && !changes.stale {
            self.outbox.history_changed(&mut self.local);
        }
        self.sync.is_confirmed |= !changes.stale;
        self.set_stale(changes.stale);
    }

    fn synced(&mut self, changes: &Changes<'_>) {
        self.handle_sync_flags(changes);
        self.local.change_all(of_changes(changes));
        self.outbox.synced(&mut self.local, changes);
        if changes.more {
            self.sync();
        } else {
            self.sync.is_open = false;
            self.fetch_missed_echoes();
        }
        if self.login.read_only && !changes.stale {
            self.wire.hang_up("the cluster has a majority again");
        }
    }

    /// Fetches the messages that this device sent and the cluster stored, but that the node will not push back to it.
    pub(super) fn fetch_missed_echoes(&mut self) {
        if self.sync.is_open {
            return;
        }
        fetch::release_stored_messages(&mut self.local);
        for (conversation, number) in sync::missed(&self.local.model) {
            let purpose = Purpose::Echo { conversation, number };
            if !self.requests.is_open(&purpose) {
                let wanted =
                    request::History { conversation, after: 0, before: number + 1, limit: 1, ..Default::default() };
                // If there is no capacity, the next update or sync retries.
                self.ask(&Request::History(wanted), purpose);
            }
        }
    }

    /// Sends the background requests that are due. They refer to ids and message numbers, so they wait until a majority
    /// has confirmed a `sync`.
    pub(super) fn fetch_missing(&mut self) {
        let link = &self.local.model.link;
        if !self.sync.is_confirmed || self.sync.is_open || link.stale {
            return;
        }
        for fetch in self.fetcher.due(&self.local, self.sync.view) {
            if self.wire.has_capacity() && self.ask(&fetch.request(), Purpose::Fetch(fetch.clone())) {
                self.fetcher.sent(&fetch);
            }
        }
    }

    /// Records whether the node's replies are stale (answered without a majority). While a majority is missing,
    /// schedules the next probe for it.
    pub(super) fn set_stale(&mut self, stale: bool) {
        if self.local.model.link.stale != stale {
            // Applied writes may still be waiting for a `sync` that is not stale. The probes, which would have repeated
            // the `sync`, stop now, so request one more.
            self.sync.is_due |= !stale && self.outbox.awaits_sync();
            self.local.change(Delta::Link(Link { stale, ..self.local.model.link.clone() }));
        }
        // A reply that is not stale may have been produced just before the node lost its leader. So keep probing while
        // the node list shows no leader.
        let nodes = &self.local.model.nodes;
        let is_leaderless = !nodes.is_empty() && !nodes.iter().any(|node| node.leader);
        let is_missing = stale || is_leaderless || self.login.read_only || !self.sync.is_confirmed;
        self.sync.set_majority_missing(is_missing, self.local.now());
    }

    fn set_stale_if_changed(&mut self, stale: bool) {
        if stale != self.local.model.link.stale {
            self.set_stale(stale);
        }
    }
}
