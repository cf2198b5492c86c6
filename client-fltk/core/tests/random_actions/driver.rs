//! The driver and its engine, at the level of commands and events (see `client_core::engine`).
//!
//! As in the real one, a command changes the driver's own model at once, and events reach the window in order, but not
//! at once. Writes are applied in the order of the outbox. All other replies come in any order.

use std::collections::{BTreeMap, VecDeque};

use client_core::command::{Answer, Command, Event, Failure, Ticket};
use client_core::model::{
    Account, Delta, Link, LinkState, Model, Outage, Outgoing, Refusal, Role, RoomSettings, SetupFlag, Target, Write,
    WriteState,
};
use fastrand::Rng;
use wire::v2::{Code, Request};

use crate::cluster::{Cluster, Mark, Reply, START_MS};

const ADDRESS: &str = "chat.example:443";
const NO_ROUTE: &str = "no route to host";
const NOT_LOGGED_IN: &str = "nobody is logged in: log in or sign up";

/// Why the driver emits an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The event is the answer to this command, or one of its effects.
    Command(Ticket),
    /// The device has caught up after a login, a start or a cut.
    Sync,
    /// The link has changed, or somebody else has done something.
    Elsewhere,
}

pub(crate) struct Delivery {
    pub(crate) event: Event,
    pub(crate) cause: Cause,
}

/// A command that waits for a node.
struct Pending {
    ticket: Ticket,
    command: Command,
    /// The reply that is on its way back; `None` until a node has the request.
    reply: Option<Reply>,
    /// True if its login has ended, so that it no longer changes the model.
    is_orphaned: bool,
}

pub(crate) struct Driver {
    pub(crate) cluster: Cluster,
    pub(crate) model: Model,
    /// Probability with which a command fails although a node is reachable.
    pub(crate) failure_rate: f32,
    /// The writes that were queued, without the requests that were refused. A refused message stays on the screen.
    pub(crate) accepted: Vec<(u64, Write)>,
    rng: Rng,
    events: VecDeque<Delivery>,
    pending: Vec<Pending>,
    /// Tickets of the unanswered writes, by outbox key.
    tickets: BTreeMap<u64, Ticket>,
    last_key: u64,
    last_seq: u64,
}

impl Driver {
    /// Creates a profile that is logged in, and that has synced before if it `has_cache`.
    pub(crate) fn new(mut rng: Rng, failure_rate: f32, has_cache: bool) -> Self {
        let mut cluster = Cluster::new(Mark::FIRST, &mut rng);
        let mut model = Model::default();
        model.apply(&Delta::Account(cluster.account.clone()));
        if cluster.account.admin {
            model.apply(&Delta::Record(SetupFlag::Reminder.record(true)));
        }
        if has_cache {
            model.apply_all(&cluster.take_changes());
        }
        Self {
            cluster,
            model,
            failure_rate,
            accepted: Vec::new(),
            rng,
            events: VecDeque::new(),
            pending: Vec::new(),
            tickets: BTreeMap::new(),
            last_key: 0,
            last_seq: 0,
        }
    }

    /// Starts the program again. Only what is in the model survives.
    pub(crate) fn start(&mut self) {
        self.pending.clear();
        self.tickets.clear();
        if self.is_logged_in() {
            self.set_link(connecting());
        }
        self.events.clear();
        self.emit(Event::Model(Box::new(self.model.clone())), Cause::Elsewhere);
    }

    pub(crate) fn poll_event(&mut self) -> Option<Delivery> {
        self.events.pop_front()
    }

    pub(crate) fn is_logged_in(&self) -> bool {
        self.model.account.is_some() && !self.model.is_revoked()
    }

    /// Whether nothing more happens without a new command.
    pub(crate) fn is_idle(&self) -> bool {
        let is_current = self.model.synced && self.model.link.has_majority() && !self.cluster.has_changes();
        let has_work = self.is_logged_in() && (!is_current || self.next_write().is_some());
        !has_work && self.pending.is_empty() && self.events.is_empty()
    }

    pub(crate) fn handle_command(&mut self, ticket: Ticket, command: Command) {
        let cause = Cause::Command(ticket);
        match command {
            Command::Send { to, text } => return self.handle_command(ticket, Command::Write(Write::send(to, text))),
            Command::Write(write) => {
                self.queue(ticket, write);
                return;
            }
            Command::Resend { key, write } => {
                if self.cancellable(key).is_err() {
                    return self.answer(ticket, Err(Failure::TooLate));
                }
                if self.queue(ticket, write) {
                    _ = self.cancel(key, cause);
                }
                return;
            }
            Command::Replace { key, write } => {
                let outcome = self.replace(key, write, cause);
                return self.answer(ticket, outcome);
            }
            Command::Discard { key } => {
                let outcome = self.cancel(key, cause);
                return self.answer(ticket, outcome);
            }
            Command::Detach { key, content } => {
                let outcome = self.detach(key, content, cause);
                return self.answer(ticket, outcome);
            }
            Command::RemoveRoom { conversation } => {
                let outcome = self.remove_room(conversation, cause);
                return self.answer(ticket, outcome);
            }
            Command::LogOut if self.model.link.state != LinkState::Online => self.leave(cause),
            Command::MarkRead { conversation, upto } => {
                if self.model.conversations.get(&conversation).is_some_and(|found| found.read_here < upto) {
                    self.change(vec![Delta::ReadHere { conversation, upto }], cause);
                }
            }
            Command::Draft { .. } if !self.is_logged_in() => {}
            Command::Draft { conversation, draft } => self.change(vec![Delta::Draft { conversation, draft }], cause),
            Command::SetSetupFlag(..) | Command::Fold(..) | Command::DismissAlarmEnd { .. } if !self.is_logged_in() => {
            }
            Command::DismissAlarmEnd { room, number } => {
                self.change(vec![Delta::Record(client_core::model::alarm::end_dismissal(room, number))], cause);
            }
            Command::SetSetupFlag(flag, is_set) => self.change(vec![Delta::Record(flag.record(is_set))], cause),
            Command::Fold(section, is_folded) => self.change(vec![Delta::Record(section.record(is_folded))], cause),
            Command::Typing { .. } | Command::Watch(_) | Command::View(_) | Command::ConnectNow => {}
            command => return self.request(ticket, command),
        }
        self.answer(ticket, Ok(Answer::Done));
    }

    /// Lets one thing happen between the engine and the servers.
    pub(crate) fn step(&mut self) {
        match self.model.link.state {
            LinkState::Offline { .. } => self.set_link(connecting()),
            LinkState::Connecting { .. } => self.connect(),
            LinkState::Online if !self.model.synced && self.rng.bool() => self.push_changes(Cause::Sync),
            LinkState::Online => match self.rng.u8(..8) {
                0 if self.model.link.stale => self.set_stale(false),
                1 if self.model.synced && self.cluster.has_changes() => self.push_changes(Cause::Elsewhere),
                2 | 3 if !self.model.link.stale && self.next_write().is_some() => self.advance_outbox(),
                _ => self.deliver_reply(),
            },
            LinkState::Idle | LinkState::LogInNeeded { .. } | LinkState::Stopped { .. } => self.deliver_reply(),
        }
    }

    /// Ends the connection. The engine repeats the reads that were in flight, but cannot know the outcome of the rest.
    pub(crate) fn cut(&mut self) {
        if self.model.link.state != LinkState::Online {
            return;
        }
        self.set_link(connecting());
        for mut pending in std::mem::take(&mut self.pending) {
            if matches!(pending.command, Command::Revoke { .. } | Command::ChangePassword { .. }) {
                self.answer(pending.ticket, Err(Failure::Unknown));
                continue;
            }
            if !pending.is_orphaned {
                pending.reply = None;
            }
            self.pending.push(pending);
        }
    }

    /// Gives up a round of attempts to connect, which fails the requests that wait.
    pub(crate) fn go_offline(&mut self) {
        self.cut();
        if !matches!(self.model.link.state, LinkState::Connecting { .. }) {
            return;
        }
        self.set_link(LinkState::Offline { retry_ms: START_MS });
        for pending in std::mem::take(&mut self.pending) {
            match pending.reply {
                Some(_) => self.pending.push(pending),
                None => self.request(pending.ticket, pending.command),
            }
        }
    }

    /// Takes the majority away, so that reads go on and writes wait.
    pub(crate) fn lose_majority(&mut self) {
        if self.model.link.has_majority() {
            self.set_stale(true);
        }
    }

    /// Logs this device out from elsewhere. The account's name and the unsent messages stay.
    pub(crate) fn revoke(&mut self) {
        let Some(account) = self.model.account.clone().filter(|_| self.model.link.state == LinkState::Online) else {
            return;
        };
        let refusal = Refusal { code: Code::Revoked, text: "this device was logged out".to_owned() };
        let mut deltas = vec![Delta::Wipe, Delta::Account(Account { revoked: true, ..account })];
        for outgoing in self.model.outbox.values().filter(|outgoing| outgoing.write.is_send()) {
            if !matches!(outgoing.state, WriteState::Stored { .. }) {
                let state = WriteState::Refused(refusal.clone());
                deltas.push(Delta::Queued(Outgoing { seq: 0, state, ..outgoing.clone() }));
            }
        }
        self.change(deltas, Cause::Elsewhere);
        self.end_login(&Failure::Refused(refusal));
    }

    pub(crate) fn receive_message(&mut self) {
        self.cluster.receive_message(&mut self.rng);
    }

    pub(crate) fn receive_alarm(&mut self) {
        self.cluster.receive_alarm(&mut self.rng);
    }

    fn emit(&mut self, event: Event, cause: Cause) {
        self.events.push_back(Delivery { event, cause });
    }

    fn change(&mut self, deltas: Vec<Delta>, cause: Cause) {
        if !deltas.is_empty() {
            self.model.apply_all(&deltas);
            self.emit(Event::Changed(deltas), cause);
        }
    }

    fn answer(&mut self, ticket: Ticket, outcome: Result<Answer, Failure>) {
        self.emit(Event::Answer { ticket, outcome }, Cause::Command(ticket));
    }

    fn fails(&mut self) -> bool {
        self.rng.f32() < self.failure_rate
    }

    // The connection and the login.

    fn set_link(&mut self, state: LinkState) {
        let is_out = matches!(state, LinkState::Connecting { .. } | LinkState::Offline { .. });
        let outage = is_out.then(|| Outage { since_ms: START_MS, why: NO_ROUTE.to_owned() });
        let link = Link { state, outage, address: ADDRESS.to_owned(), ..Link::default() };
        self.change(vec![Delta::Link(link)], Cause::Elsewhere);
    }

    fn set_stale(&mut self, stale: bool) {
        self.change(vec![Delta::Link(Link { stale, ..self.model.link.clone() })], Cause::Elsewhere);
    }

    fn connect(&mut self) {
        self.set_link(LinkState::Online);
        for pending in std::mem::take(&mut self.pending) {
            match pending.reply {
                Some(_) => self.pending.push(pending),
                None => self.request(pending.ticket, pending.command),
            }
        }
    }

    fn push_changes(&mut self, cause: Cause) {
        let deltas = self.cluster.take_changes();
        self.change(deltas, cause);
    }

    fn log_in(&mut self, ticket: Ticket, username: &str) {
        let mark = self.cluster.mark.next();
        if username != mark.username() {
            return self.finish(ticket, Code::BadCredentials.into());
        }
        let mut deltas = Vec::new();
        if self.model.account.is_some() {
            if !self.model.is_empty() {
                let failure = Failure::NotNow("this profile holds the messages of another account".to_owned());
                return self.answer(ticket, Err(failure));
            }
            deltas.push(Delta::Wipe);
        }
        self.cluster = Cluster::new(mark, &mut self.rng);
        deltas.push(Delta::Account(self.cluster.account.clone()));
        deltas.push(Delta::Link(Link { state: LinkState::Online, ..self.model.link.clone() }));
        self.change(deltas, Cause::Command(ticket));
        self.answer(ticket, Ok(Answer::Done));
    }

    fn leave(&mut self, cause: Cause) {
        self.change(vec![Delta::Wipe], cause);
        self.end_login(&Failure::NotNow("logged out before it was sent".to_owned()));
    }

    /// Fails the writes. Replies that are on their way still arrive, perhaps during the next login.
    fn end_login(&mut self, failure: &Failure) {
        self.set_link(LinkState::LogInNeeded { why: NOT_LOGGED_IN.to_owned() });
        self.accepted.clear();
        for ticket in std::mem::take(&mut self.tickets).into_values() {
            self.answer(ticket, Err(failure.clone()));
        }
        for pending in &mut self.pending {
            pending.is_orphaned = true;
            pending.reply.get_or_insert_with(|| Failure::LogInNeeded(NOT_LOGGED_IN.to_owned()).into());
        }
    }

    // Requests that bypass the outbox.

    fn request(&mut self, ticket: Ticket, command: Command) {
        let is_login = matches!(command, Command::LogIn { .. } | Command::SignUp { .. });
        let needs_login = !is_login && !matches!(command, Command::About | Command::Invitation(_));
        let reply = match self.model.link.state.clone() {
            LinkState::LogInNeeded { .. } if needs_login => {
                return self.answer(ticket, Err(Failure::LogInNeeded(NOT_LOGGED_IN.to_owned())));
            }
            LinkState::Offline { .. } if command != Command::LogOut => {
                let outcome = self.answer_from_disk(&command).ok_or_else(|| Failure::Offline(NO_ROUTE.to_owned()));
                return self.answer(ticket, outcome);
            }
            LinkState::Offline { .. } | LinkState::Connecting { .. } => None,
            // These two take effect when their reply arrives.
            _ if is_login || command == Command::LogOut => Some(Answer::Done.into()),
            _ if self.fails() => Some(match self.rng.bool() {
                true => Failure::Busy("too many pending requests".to_owned()).into(),
                false => Code::TooManyRequests.into(),
            }),
            _ => Some(self.cluster.execute(&command)),
        };
        self.pending.push(Pending { ticket, command, reply, is_orphaned: false });
    }

    fn answer_from_disk(&self, command: &Command) -> Option<Answer> {
        if let Some(Request::Search(search)) = command.as_read() {
            let found = Answer::Found { hits: Vec::new(), before: 0, indexing: 0, is_local: true, stale: true };
            return (!search.unjoined).then_some(found);
        }
        let &Command::History { conversation, before, .. } = command else { return None };
        let held = self.model.conversations.get(&conversation)?.messages.values().rev();
        let messages = held.filter(|message| !message.deleted && (before == 0 || message.number < before));
        Some(Answer::Messages { conversation, messages: messages.cloned().collect(), more: false, stale: true })
    }

    fn deliver_reply(&mut self) {
        if self.pending.is_empty() {
            return;
        }
        // Most replies keep their order, or a typist would hardly ever get the one to the last key.
        let index = if self.rng.bool() { 0 } else { self.rng.usize(..self.pending.len()) };
        let Some(reply) = self.pending[index].reply.take() else { return };
        let Pending { ticket, command, is_orphaned, .. } = self.pending.remove(index);
        match command {
            _ if is_orphaned && !command.is_login() => self.answer(ticket, reply.outcome),
            Command::LogIn { username, .. } | Command::SignUp { username, .. } => self.log_in(ticket, &username),
            Command::LogOut => {
                self.leave(Cause::Command(ticket));
                self.answer(ticket, Ok(Answer::Done));
            }
            _ => self.finish(ticket, reply),
        }
    }

    fn finish(&mut self, ticket: Ticket, Reply { mut deltas, outcome }: Reply) {
        deltas.retain(|delta| match delta {
            Delta::Person(person) => !self.model.people.contains_key(&person.user),
            Delta::Message { conversation, .. } | Delta::Covered { conversation, .. } => {
                self.model.conversations.contains_key(conversation)
            }
            _ => true,
        });
        self.change(deltas, Cause::Command(ticket));
        self.answer(ticket, outcome);
    }

    // The outbox.

    /// Returns whether the write was taken.
    fn queue(&mut self, ticket: Ticket, mut write: Write) -> bool {
        if let Err(failure) = self.check(&write) {
            self.answer(ticket, Err(failure));
            return false;
        }
        if let Write::Send { to, .. } = &mut write
            && let Target::Username(username) = to
            && let Some(person) = self.model.person_named(username)
        {
            *to = Target::Account { user: person.user, username: username.clone() };
        }
        self.last_key += 1;
        let key = self.last_key;
        self.accepted.push((key, write.clone()));
        let outgoing = Outgoing { key, seq: 0, write, created_ms: START_MS, state: WriteState::Queued };
        self.change(vec![Delta::Queued(outgoing)], Cause::Command(ticket));
        self.emit(Event::Queued { ticket, key }, Cause::Command(ticket));
        self.tickets.insert(key, ticket);
        true
    }

    fn check(&mut self, write: &Write) -> Result<(), Failure> {
        if !self.is_logged_in() {
            return Err(Failure::LogInNeeded(NOT_LOGGED_IN.to_owned()));
        }
        if self.fails() && self.rng.u8(..4) == 0 {
            return Err(Failure::Busy("the outbox is full".to_owned()));
        }
        match write {
            Write::Send { references, .. } if references.forwarded => Ok(()),
            Write::Send { text, references, .. } => {
                wire::text::check(&references.text_with(text)).map_err(|error| Failure::NotNow(error.to_string()))
            }
            Write::Request { .. } => Ok(()),
        }
    }

    fn cancellable(&self, key: u64) -> Result<&Outgoing, Failure> {
        let missing = || Failure::NotNow("there is no such message in the outbox".to_owned());
        let outgoing = self.model.outbox.get(&key).ok_or_else(missing)?;
        let is_unsent = matches!(outgoing.state, WriteState::Queued | WriteState::Refused(_));
        if is_unsent { Ok(outgoing) } else { Err(Failure::TooLate) }
    }

    fn cancel(&mut self, key: u64, cause: Cause) -> Result<Answer, Failure> {
        self.cancellable(key)?;
        self.change(vec![Delta::Dropped { key }], cause);
        if let Some(ticket) = self.tickets.remove(&key) {
            self.answer(ticket, Err(Failure::Cancelled));
        }
        Ok(Answer::Done)
    }

    fn replace(&mut self, key: u64, write: Write, cause: Cause) -> Result<Answer, Failure> {
        let old = self.model.outbox.get(&key).filter(|old| old.state == WriteState::Queued).ok_or(Failure::TooLate)?;
        let replaced = Outgoing { write: write.clone(), ..old.clone() };
        self.check(&write)?;
        self.accepted.push((key, write));
        self.change(vec![Delta::Queued(replaced)], cause);
        Ok(Answer::Done)
    }

    fn detach(&mut self, key: u64, content: u64, cause: Cause) -> Result<Answer, Failure> {
        let mut outgoing = self.cancellable(key)?.clone();
        let Write::Send { references, .. } = &mut outgoing.write else {
            return Err(Failure::NotNow("this is not a message".to_owned()));
        };
        references.files.retain(|file| file.content.key != content);
        let left = references.files.len() as u64;
        if left == 0 {
            self.cancel(key, cause)?;
        } else {
            self.change(vec![Delta::Queued(outgoing)], cause);
        }
        Ok(Answer::Count(left))
    }

    fn remove_room(&mut self, conversation: u64, cause: Cause) -> Result<Answer, Failure> {
        let keys: Vec<_> = self.model.outgoing(conversation).map(|outgoing| outgoing.key).collect();
        if !self.model.is_removable(conversation) || keys.iter().any(|&key| self.cancellable(key).is_err()) {
            return Err(Failure::NotNow("this room cannot be removed now".to_owned()));
        }
        for key in keys {
            self.cancel(key, cause)?;
        }
        self.change(vec![Delta::RoomRemoved { conversation }], cause);
        Ok(Answer::Done)
    }

    fn next_write(&self) -> Option<&Outgoing> {
        self.model.outbox.values().find(|outgoing| outgoing.is_unanswered())
    }

    /// Sends the oldest write, or handles its reply.
    fn advance_outbox(&mut self) {
        let Some(Outgoing { key, seq, write, state, .. }) = self.next_write().cloned() else { return };
        let cause = self.tickets.get(&key).map_or(Cause::Elsewhere, |&ticket| Cause::Command(ticket));
        if state == WriteState::Queued {
            self.last_seq += 1;
            return self.change(vec![Delta::WriteState { key, seq: self.last_seq, state: WriteState::Sent }], cause);
        }
        let outcome = match self.fails() {
            true => Err(Refusal { code: Code::NotAllowed, text: "this is not allowed".to_owned() }),
            false => self.cluster.apply(&write, seq),
        };
        // A push may overtake the reply, and the answer to a change of a room waits for the next `sync`.
        if write.changes_room() || write.record().is_some() || (self.model.synced && self.rng.bool()) {
            self.push_changes(cause);
        }
        let deltas = match &outcome {
            &Ok(Answer::Stored { conversation, number }) if write.is_send() => {
                vec![Delta::WriteState { key, seq, state: WriteState::Stored { conversation, number } }]
            }
            Ok(_) => vec![Delta::Dropped { key }],
            Err(refusal) => {
                let mut deltas = vec![Delta::WriteState { key, seq: 0, state: WriteState::Refused(refusal.clone()) }];
                if !write.is_send() {
                    self.accepted.retain(|(accepted, _)| *accepted != key);
                    deltas.push(Delta::Dropped { key });
                }
                deltas
            }
        };
        self.change(deltas, cause);
        if let Some(ticket) = self.tickets.remove(&key) {
            self.answer(ticket, outcome.map_err(Failure::Refused));
        }
    }
}

/// Whether a change takes away something that a screen needs, so that the screen has to go.
pub(crate) fn ends_access(delta: &Delta) -> bool {
    match delta {
        Delta::Wipe | Delta::RoomRemoved { .. } | Delta::Deleted { .. } | Delta::Cleared { .. } => true,
        Delta::Conversation(summary) => {
            let is_closed =
                |room: &RoomSettings| room.archived || (room.announce && summary.role < Some(Role::Moderator));
            summary.role.is_some_and(|role| !role.is_member()) || summary.room.as_ref().is_some_and(is_closed)
        }
        Delta::Record(record) => record.table == wire::v2::request::Block::TABLE,
        Delta::Queued(outgoing) => matches!(outgoing.write.request(0), Some(Request::Block(_))),
        _ => false,
    }
}

fn connecting() -> LinkState {
    LinkState::Connecting { address: ADDRESS.to_owned() }
}
