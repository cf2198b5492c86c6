//! Local state: the model, the identity, and pending answers to the application.
//!
//! A change is applied to the model immediately, committed to disk at the end of the turn, and only then reported.
//! Answers also wait for the commit, so they never acknowledge anything that is not durable.

use std::collections::BTreeSet;
use std::mem;

use wire::limits::MESSAGES_PER_REPLY_MAX;
use wire::time::Millis;
use wire::v2::alarm::AnswerRecord;
use wire::v2::event::OwnedEdited;
use wire::v2::reply;
use wire::v2::request::SecurityEvent;

use crate::command::{Answer, Command, Event, Failure, MessageSearch, Ticket};
use crate::files::Location;
use crate::limits::DELTAS_PER_EVENT_MAX;
use crate::model::delta::of_history;
use crate::model::{
    Conversation, Delta, Link, LinkState, Message, MessageSource, Model, Outage, Person, Record, Revision, RoomChange,
    is_orphaned, security,
};
use crate::store::{Batch, Identity, Storage, Touched};

/// Smaller differences from the known cluster time are ignored, because the latency of a slow link can cause them.
const CLOCK_TOLERANCE_MS: u64 = 5_000;

/// Time of an input to the engine.
#[derive(Debug, Clone, Copy, Default)]
pub struct Now {
    /// Monotonic time, which is used for all deadlines. It must never decrease.
    pub monotonic: Millis,
    /// Wall-clock time in milliseconds since the Unix epoch. It may jump, so it is never used for ordering.
    pub unix_ms: u64,
}

/// The profile's contents, and the events to emit at the end of the turn.
#[derive(Debug, Default)]
pub(super) struct Local {
    identity: Identity,
    pub(super) model: Model,
    /// Time of the current input.
    pub(super) time: Now,
    cluster_time: ClusterTime,
    /// Whether `identity` is not yet on disk.
    is_identity_new: bool,
    /// Addresses of the cluster that are not yet on disk.
    pub(super) new_addresses: Option<Vec<String>>,
    /// Changes that are in the model and not yet on disk.
    deltas: Vec<Delta>,
    /// Answers to emit once `deltas` are on disk.
    answers: Vec<(Ticket, Result<Answer, Failure>)>,
    /// Tickets and outbox keys of new writes, which are reported once `deltas` are on disk.
    pub(super) queued: Vec<(Ticket, u64)>,
    /// Ids of users who appear in rooms, and whose names have to be fetched.
    pub(super) unnamed: BTreeSet<u64>,
    /// Pages of history that are still to be read from disk.
    pages: Vec<PageRead>,
    /// Searches that are still to be answered from disk.
    pub(super) searches: Vec<(Ticket, MessageSearch)>,
    /// The error to show during an outage. It is the latest error of the current round of connection attempts, except
    /// that an error from a server is not replaced by a local one.
    last_error: String,
    error_is_from_server: bool,
}

/// The cluster's time at one moment of the monotonic clock.
#[derive(Debug, Default)]
struct ClusterTime {
    unix_ms: u64,
    at: Millis,
}

/// Request for a page of history from disk.
#[derive(Debug)]
struct PageRead {
    ticket: Ticket,
    conversation: u64,
    before: u64,
    limit: u64,
    /// Whether the page may have gaps and truncated texts, because no node can supply them.
    stale: bool,
}

impl Local {
    pub(super) fn new(identity: Identity, model: Model, time: Now) -> Self {
        let mut local = Self { identity, model, time, ..Self::default() };
        let rooms: Vec<_> = local.model.rooms().map(|(id, _)| id).collect();
        for room in rooms {
            local.want_names_in(room);
        }
        local
    }

    pub(super) fn now(&self) -> Millis {
        self.time.monotonic
    }

    /// Applies a change to the model now. The store and the application receive the change at the end of the turn.
    pub(super) fn change(&mut self, delta: Delta) {
        self.model.apply(&delta);
        match &delta {
            Delta::Message { conversation, message, .. } => self.want_names(*conversation, message.users()),
            Delta::Revised { conversation, revision: Revision::Current(message) } => {
                self.want_names(*conversation, message.users())
            }
            Delta::Revised { conversation, revision: Revision::Edited(OwnedEdited { sender, mentions, .. }) } => {
                self.want_names(*conversation, mentions.iter().chain([sender]).copied().filter(|&user| user != 0));
            }
            Delta::Record(record) if record.table == AnswerRecord::BY_TABLE && record.value != 0 => {
                self.want_people([record.value]);
            }
            Delta::Record(record) => self.want_people(self.model.added_by(record.key)),
            Delta::Typing { conversation, user, .. } => self.want_names(*conversation, [*user]),
            Delta::Signal(signal) => self.want_names(signal.conversation, [signal.sender]),
            Delta::Conversation(summary) if summary.role.is_some() => self.want_names_in(summary.conversation),
            Delta::Room { conversation, change: RoomChange::Recounted(_) } => self.want_names_in(*conversation),
            Delta::Person(person) => _ = self.unnamed.remove(&person.user),
            Delta::Wipe | Delta::OrphanHistory => self.unnamed.clear(),
            _ => {}
        }
        let changed_event = security_event_in(&delta);
        self.deltas.push(delta);
        if let Some(event) = changed_event {
            self.dismiss_if_own(event);
        }
    }

    /// Records that the cluster's time is `cluster_ms` now, in Unix milliseconds.
    pub(super) fn set_cluster_time(&mut self, cluster_ms: u64) {
        self.cluster_time = ClusterTime { unix_ms: cluster_ms, at: self.now() };
        let clock_offset_ms = cluster_ms.cast_signed().saturating_sub(self.time.unix_ms.cast_signed());
        if clock_offset_ms.abs_diff(self.model.link.clock_offset_ms) > CLOCK_TOLERANCE_MS {
            self.change(Delta::Link(Link { clock_offset_ms, ..self.model.link.clone() }));
        }
    }

    /// Corrects the clock offset, because a clock that was set since the `welcome` must not make a new alarm look too old
    /// to ring. `stored_ms` is the alarm's time. It is only a lower bound, because an entry may commit late.
    pub(super) fn recheck_cluster_time(&mut self, stored_ms: u64) {
        let elapsed_ms = self.now().since(self.cluster_time.at);
        self.set_cluster_time(stored_ms.max(self.cluster_time.unix_ms.saturating_add(elapsed_ms)));
    }

    /// Ends the warning about the [`SecurityEvent`] with this number, if this device has caused it.
    fn dismiss_if_own(&mut self, event: u64) {
        let device = self.model.records.get(SecurityEvent::DEVICES, event);
        if device != 0 && [self.identity.device, self.identity.former_device].contains(&device) {
            self.dismiss_warning(event, self.model.records.get(SecurityEvent::TIMES, event));
        }
    }

    /// Ends the warning about the [`SecurityEvent`] with this number and time.
    pub(super) fn dismiss_warning(&mut self, event: u64, time_ms: u64) {
        self.set_local_record(security::dismissal(event, time_ms));
    }

    /// Stores a record that never leaves the device.
    pub(super) fn set_local_record(&mut self, record: crate::model::Record) {
        if self.model.account.is_some() {
            self.change(Delta::Record(record));
        }
    }

    /// Returns where to upload or download a file: the URL in `transfer`, on the node that the client is connected to.
    pub(super) fn location(&self, transfer: &reply::Transfer<'_>) -> Location {
        let link = &self.model.link;
        let identity = self.identity();
        Location {
            address: link.address.clone(),
            pin: identity.pin.filter(|_| link.encrypted),
            cluster: identity.cluster.clone(),
            url: transfer.url.to_owned(),
            size: transfer.size,
            digest: transfer.digest.to_owned(),
        }
    }

    /// Schedules a fetch of the names of unknown `users`, if `conversation` is a room. A direct conversation needs no
    /// fetch, because its summary includes all names.
    fn want_names(&mut self, conversation: u64, users: impl IntoIterator<Item = u64>) {
        if self.model.room(conversation).is_some() && !is_orphaned(conversation) {
            self.want_people(users);
        }
    }

    /// Schedules a fetch of the names of those `users` that the model does not have yet.
    pub(super) fn want_people(&mut self, users: impl IntoIterator<Item = u64>) {
        self.unnamed.extend(users.into_iter().filter(|user| !self.model.people.contains_key(user)));
    }

    fn want_names_in(&mut self, room: u64) {
        let Some(found) = self.model.conversations.get(&room) else { return };
        let users: BTreeSet<_> = found
            .messages
            .values()
            .chain(&found.preview)
            .flat_map(Message::users)
            .chain(self.model.added_by(room))
            .chain(self.model.alarm(room).map(|alarm| alarm.sender))
            .collect();
        self.want_names(room, users);
    }

    /// Adds the people from a reply that is not stale. People who are already in the model are skipped, because the
    /// node may have pushed a newer version while the reply was in flight.
    pub(super) fn add_people(&mut self, people: impl IntoIterator<Item = Person>) {
        for person in people {
            if !self.model.people.contains_key(&person.user) && !is_orphaned(person.user) {
                self.change(Delta::Person(person));
            }
        }
    }

    /// Applies the changes from a reply about `conversation`. They are dropped if the conversation is unknown, or is a
    /// room that was deleted while the request was in flight.
    pub(super) fn change_existing(&mut self, conversation: u64, deltas: Vec<Delta>) {
        let found = self.model.conversations.get(&conversation);
        if found.is_some_and(|found| found.room.as_ref().is_none_or(|room| !room.is_deleted())) {
            self.change_all(deltas);
        }
    }

    /// Applies the reply to a `history` request for the messages numbered below `before`. A `before` of 0 means no
    /// upper bound, as on the wire.
    pub(super) fn add_page(&mut self, conversation: u64, before: u64, messages: &reply::Messages<'_>) {
        let deltas = of_history(conversation, before, messages);
        // Pages of rooms always have a cursor, so a page without one needs no check for a deleted room.
        if messages.cursor == 0 { self.change_all(deltas) } else { self.change_existing(conversation, deltas) }
    }

    pub(super) fn change_all(&mut self, deltas: Vec<Delta>) {
        deltas.into_iter().for_each(|delta| self.change(delta));
    }

    pub(super) fn answer(&mut self, ticket: Ticket, outcome: Result<Answer, Failure>) {
        self.answers.push((ticket, outcome));
    }

    /// Answers a command with [`Failure::NotNow`].
    pub(super) fn reject(&mut self, ticket: Ticket, why: impl Into<String>) {
        self.answer(ticket, Err(Failure::NotNow(why.into())));
    }

    /// Changes that are not yet on disk.
    pub(super) fn batch(&self) -> Batch<'_> {
        Batch {
            identity: self.is_identity_new.then_some(&self.identity),
            addresses: self.new_addresses.as_deref(),
            deltas: &self.deltas,
            model: &self.model,
        }
    }

    /// Handles the commit of the current batch. Returns the events that were waiting for it: first the changes to the
    /// model, then the keys of new writes, then the answers.
    pub(super) fn persisted(&mut self) -> Vec<Event> {
        self.is_identity_new = false;
        self.new_addresses = None;
        let mut events = Vec::new();
        if !self.deltas.is_empty() {
            self.model.trim(None);
            let mut deltas = mem::take(&mut self.deltas);
            while deltas.len() > DELTAS_PER_EVENT_MAX {
                let rest = deltas.split_off(DELTAS_PER_EVENT_MAX);
                events.push(Event::Changed(mem::replace(&mut deltas, rest)));
            }
            events.push(Event::Changed(deltas));
        }
        events.extend(self.queued.drain(..).map(|(ticket, key)| Event::Queued { ticket, key }));
        events.extend(self.answers.drain(..).map(|(ticket, outcome)| Event::Answer { ticket, outcome }));
        events
    }

    pub(super) fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Replaces the identity of this device. The new identity is persisted at the end of the turn.
    pub(super) fn set_identity(&mut self, identity: Identity) {
        self.identity = identity;
        self.is_identity_new = true;
    }

    // ---- state of the connection, as programs show it ----------------------------------------------------------

    pub(super) fn set_link(&mut self, state: LinkState) {
        let online = matches!(state, LinkState::Online);
        let outage = match &state {
            LinkState::Connecting { .. } | LinkState::Offline { .. } => {
                let since_ms = self.model.link.outage.as_ref().map(|outage| outage.since_ms);
                let since_ms = since_ms.unwrap_or(self.time.unix_ms);
                Some(Outage { since_ms, why: self.last_error.clone() })
            }
            _ => None,
        };
        if outage.is_none() {
            self.last_error.clear();
            self.error_is_from_server = false;
        }
        let busy = self.model.link.busy && outage.is_some();
        let link = Link { state, outage, busy, stale: self.model.link.stale && online, ..self.model.link.clone() };
        if link != self.model.link {
            self.change(Delta::Link(link));
        }
    }

    /// Records a connection error. Errors that came from a server (`from_server`) are more informative and take
    /// priority.
    pub(super) fn record_error(&mut self, why: String, from_server: bool) {
        if from_server || !self.error_is_from_server {
            self.last_error = why;
            self.error_is_from_server = from_server;
        }
    }

    /// Appends `why` to the recorded connection error, unless there is no error or it already ends with `why`.
    pub(super) fn append_error(&mut self, why: &str) {
        if !self.last_error.is_empty() && !self.last_error.ends_with(why) {
            self.last_error = format!("{}; {why}", self.last_error);
        }
    }

    /// Sets the link state to offline until the Unix time `retry_ms`, and returns the failure for waiting commands. Any
    /// error in the next round of attempts may replace the recorded one.
    pub(super) fn offline(&mut self, retry_ms: u64) -> Failure {
        self.set_link(LinkState::Offline { retry_ms });
        self.error_is_from_server = false;
        Failure::Offline(self.last_error.clone())
    }

    // ---- old messages ------------------------------------------------------------------------------------------

    /// Returns the first and last message number of a page of history, or `None` if the conversation is unknown.
    fn page(&self, conversation: u64, before: u64, limit: u64) -> Option<(u64, u64)> {
        let found = self.model.conversations.get(&conversation)?;
        let last = if before == 0 { found.last_number } else { before - 1 };
        let limit = limit.clamp(1, MESSAGES_PER_REPLY_MAX as u64);
        Some((last.saturating_sub(limit).max(found.cleared) + 1, last))
    }

    /// Whether the store has every message of the given page of history.
    pub(super) fn has_page(&self, conversation: u64, before: u64, limit: u64) -> bool {
        let Some((first, last)) = self.page(conversation, before, limit) else { return false };
        self.model.conversations.get(&conversation).is_some_and(|found| found.spans.covers(first, last))
    }

    /// Queues a read of a page of history from the store, whose result is the answer to `ticket`. If `stale` is true,
    /// the page may have gaps and truncated texts.
    pub(super) fn answer_page(&mut self, ticket: Ticket, conversation: u64, before: u64, limit: u64, stale: bool) {
        self.pages.push(PageRead { ticket, conversation, before, limit, stale });
    }

    /// Runs the queued searches and page reads against the store. A page with a truncated text is not answered here:
    /// its command is returned, so that the caller can send it to a node.
    pub(super) async fn read_pages<S: Storage>(&mut self, store: &S) -> Result<Vec<(Ticket, Command)>, S::Error> {
        for (ticket, wanted) in mem::take(&mut self.searches) {
            let found = super::search::search(store, &self.model, &wanted).await?;
            self.answer(ticket, Ok(found));
        }
        let mut incomplete = Vec::new();
        for read in mem::take(&mut self.pages) {
            let PageRead { ticket, conversation, before, limit, .. } = read;
            if !self.read_page(store, read).await? {
                incomplete.push((ticket, Command::History { conversation, before, limit }));
            }
        }
        Ok(incomplete)
    }

    /// Reads one page from the store and answers its command. Returns false, without answering, if the page has a
    /// truncated text that must be fetched from a node.
    async fn read_page<S: Storage>(&mut self, store: &S, read: PageRead) -> Result<bool, S::Error> {
        let PageRead { ticket, conversation, before, limit, stale } = read;
        let Some((first, last)) = self.page(conversation, before, limit) else {
            self.reject(ticket, "no such conversation on this device");
            return Ok(true);
        };
        let count = usize::try_from(limit.clamp(1, MESSAGES_PER_REPLY_MAX as u64)).unwrap_or(MESSAGES_PER_REPLY_MAX);
        let stored = store.read_page(conversation, last.saturating_add(1), count).await?;
        let mut messages = self.with_uncommitted(conversation, stored);
        // When no node can be asked, keep the older messages beyond a gap too, which is better than an empty page.
        messages.retain(|message| stale || message.number >= first);
        if !stale && messages.iter().any(Message::is_cut) {
            return Ok(false);
        }
        let lowest = messages.last().map_or(first, |message| message.number.min(first));
        let found = self.model.conversations.get(&conversation);
        // In a room that the user has left, missing messages can never be fetched, so a short page is the last one.
        let is_last = messages.len() < count && found.is_some_and(Conversation::is_left);
        let more = !is_last && lowest > found.map_or(0, |found| found.cleared) + 1;
        for message in messages.iter().cloned() {
            // The application receives these messages as deltas, like all other messages. The store rewrites them with
            // the same content, which is harmless. A message with id 0 is a copy from the outbox or a tombstone.
            let source = if message.id == 0 { MessageSource::Outbox } else { MessageSource::History };
            self.change(Delta::Message { conversation, message, source });
        }
        messages.retain(|message| !message.deleted);
        self.answer(ticket, Ok(Answer::Messages { conversation, messages, more, stale }));
        Ok(true)
    }

    /// Applies this turn's uncommitted changes to messages that were just read from the store.
    fn with_uncommitted(&self, conversation: u64, stored: Vec<Message>) -> Vec<Message> {
        let touched = Touched::by(&self.deltas);
        let is_replaced = touched.wipe || touched.orphan_history || touched.gone.contains(&conversation);
        let Some(found) = self.model.conversations.get(&conversation).filter(|_| !is_replaced) else {
            return Vec::new();
        };
        let changed: BTreeSet<_> = touched.messages(&self.model).collect();
        let current = |message: Message| {
            if !changed.contains(&(conversation, message.number)) {
                return message;
            }
            found.messages.get(&message.number).cloned().unwrap_or_else(|| message.tombstone())
        };
        stored.into_iter().filter(|message| message.number > found.cleared).map(current).collect()
    }
}

/// Returns the number of the [`SecurityEvent`] whose time or device `delta` changes.
fn security_event_in(delta: &Delta) -> Option<u64> {
    let Delta::Record(Record { table, key, .. }) = delta else { return None };
    [SecurityEvent::TIMES, SecurityEvent::DEVICES].contains(&table.as_str()).then_some(*key)
}
#[cfg(test)]
pub(super) mod tests {
    use std::assert_matches;

    use super::*;

    impl Local {
        /// Ends the turn, and returns its answers.
        pub(in crate::engine) fn take_answers(&mut self) -> Vec<(u64, Result<Answer, Failure>)> {
            let answers = self.persisted().into_iter().filter_map(|event| match event {
                Event::Answer { ticket, outcome } => Some((ticket.0, outcome)),
                _ => None,
            });
            answers.collect()
        }
    }

    #[test]
    fn server_error_takes_priority_until_the_round_ends() {
        let mut local = Local::default();
        let outage = |why: &str| Failure::Offline(why.to_owned());
        local.record_error("refused".into(), false);
        local.record_error("another cluster".into(), true);
        local.record_error("no route".into(), false);
        assert_eq!(local.offline(1), outage("another cluster"));
        local.record_error("no route".into(), false);
        assert_eq!(local.offline(2), outage("no route"));
        assert_eq!(local.model.link.why(), Some("no route"));
    }

    #[test]
    fn changes_stay_in_the_batch_until_persisted() {
        let mut local = Local::default();
        local.set_identity(Identity { device: 70, ..Identity::default() });
        local.change(Delta::Wipe);
        local.answer(Ticket(1), Ok(Answer::Done));
        assert_eq!((local.batch().identity.unwrap().device, local.batch().deltas.len()), (70, 1));
        assert_matches!(local.persisted()[..], [Event::Changed(_), Event::Answer { .. }]);
        assert!(local.batch().identity.is_none() && local.batch().deltas.is_empty());
    }
}
