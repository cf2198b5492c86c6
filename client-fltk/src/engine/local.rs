//! Local state: the model, the store, and pending answers to the application.
//!
//! A change is applied to the model immediately, committed to disk at the end of the turn, and only then reported.
//! Answers also wait for the commit, so they never acknowledge anything that is not durable.

use std::mem;

use client_core::command::{Answer, Event, Failure, Ticket};
use client_core::limits::DELTAS_PER_EVENT_MAX;
use client_core::model::{Delta, Link, LinkState, MessageSource, Model, Outage};
use wire::limits::MESSAGES_PER_REPLY_MAX;
use wire::time::Millis;

use crate::store::{Identity, Store, StoreError};

/// Time of an input to the engine.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Now {
    /// Time for deadlines. It must never go back.
    pub(crate) monotonic: Millis,
    /// Milliseconds since 1970, UTC. Nothing is ordered by them.
    pub(crate) unix_ms: u64,
}

/// The profile's contents, and the events to emit at the end of the turn.
#[derive(Debug)]
pub(super) struct Local {
    pub(super) store: Store,
    pub(super) model: Model,
    /// Time of the current input.
    pub(super) time: Now,
    /// Changes that are in the model and not yet on disk.
    deltas: Vec<Delta>,
    /// Answers to emit once `deltas` are on disk.
    answers: Vec<(Ticket, Result<Answer, Failure>)>,
    /// Tickets and outbox keys of new writes, which are reported once `deltas` are on disk.
    pub(super) queued: Vec<(Ticket, u64)>,
    /// Storage error. Once it is set, nothing may be emitted or sent.
    broken: Option<StoreError>,
    /// Error to show during an outage: the last one in this round over all addresses, preferring one that came from a
    /// server.
    last_error: String,
    error_is_from_server: bool,
}

impl Local {
    pub(super) fn new(store: Store, model: Model, time: Now) -> Self {
        Self {
            store,
            model,
            time,
            deltas: Vec::new(),
            answers: Vec::new(),
            queued: Vec::new(),
            broken: None,
            last_error: String::new(),
            error_is_from_server: false,
        }
    }

    pub(super) fn now(&self) -> Millis {
        self.time.monotonic
    }

    /// Applies a change to the model. The disk and the program receive it at the end of the turn.
    pub(super) fn change(&mut self, delta: Delta) {
        self.model.apply(&delta);
        self.deltas.push(delta);
    }

    pub(super) fn change_all(&mut self, deltas: Vec<Delta>) {
        deltas.into_iter().for_each(|delta| self.change(delta));
    }

    pub(super) fn answer(&mut self, ticket: Ticket, outcome: Result<Answer, Failure>) {
        self.answers.push((ticket, outcome));
    }

    /// Writes all changes to disk, and returns them with the answers that waited for it.
    ///
    /// # Errors
    /// [`StoreError`] if the disk fails, now or earlier in this turn.
    pub(super) fn commit(&mut self) -> Result<Vec<Event>, StoreError> {
        if let Some(error) = self.broken.take() {
            return Err(error);
        }
        let mut events = Vec::new();
        if !self.deltas.is_empty() {
            self.store.commit(&self.deltas, &self.model)?;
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
        Ok(events)
    }

    /// Returns whether a disk write succeeded, and records the error otherwise.
    pub(super) fn is_kept(&mut self, outcome: Result<(), StoreError>) -> bool {
        outcome.map_err(|error| self.broken = Some(error)).is_ok()
    }

    /// Stores the identity of this device. Returns false if the disk has failed.
    pub(super) fn set_identity(&mut self, identity: Identity) -> bool {
        let outcome = self.store.set_identity(identity);
        self.is_kept(outcome)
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

    /// Appends to the recorded error.
    pub(super) fn append_error(&mut self, why: &str) {
        if !self.last_error.is_empty() && !self.last_error.ends_with(why) {
            self.last_error = format!("{}; {why}", self.last_error);
        }
    }

    /// Reports that no address answered, and returns the error. Any error of the next round may replace it.
    pub(super) fn offline(&mut self, retry_ms: u64) -> Failure {
        self.set_link(LinkState::Offline { retry_ms });
        self.error_is_from_server = false;
        Failure::Offline(self.last_error.clone())
    }

    // ---- old messages ------------------------------------------------------------------------------------------

    /// First and last number of a page of history; `None` if there is no such conversation.
    fn page(&self, conversation: u64, before: u64, limit: u64) -> Option<(u64, u64)> {
        let found = self.model.conversations.get(&conversation)?;
        let last = if before == 0 { found.last_number } else { before - 1 };
        let limit = limit.clamp(1, MESSAGES_PER_REPLY_MAX as u64);
        Some((last.saturating_sub(limit).max(found.cleared) + 1, last))
    }

    /// Whether the disk holds a page of history without a gap.
    pub(super) fn has_page(&self, conversation: u64, before: u64, limit: u64) -> bool {
        let Some((first, last)) = self.page(conversation, before, limit) else { return false };
        self.model.conversations.get(&conversation).is_some_and(|found| found.spans.covers(first, last))
    }

    /// Answers with a page of history from disk. `stale` accepts gaps in it.
    pub(super) fn answer_page(&mut self, ticket: Ticket, conversation: u64, before: u64, limit: u64, stale: bool) {
        let Some((first, last)) = self.page(conversation, before, limit) else {
            let text = "no such conversation on this device".to_owned();
            return self.answer(ticket, Err(Failure::NotNow(text)));
        };
        let count = usize::try_from(limit.clamp(1, MESSAGES_PER_REPLY_MAX as u64)).unwrap_or(MESSAGES_PER_REPLY_MAX);
        let mut messages = match self.store.messages_before(conversation, last.saturating_add(1), count) {
            Ok(messages) => messages,
            Err(error) => return self.broken = Some(error),
        };
        // Without a node, a page with gaps is better than none.
        messages.retain(|message| stale || message.number >= first);
        let lowest = messages.last().map_or(first, |message| message.number.min(first));
        let cleared = self.model.conversations.get(&conversation).map_or(0, |found| found.cleared);
        for message in messages.iter().cloned() {
            // Programs receive these messages as changes of the model, like all others. The disk is only written with
            // the same content.
            self.change(Delta::Message { conversation, message, way: MessageSource::History });
        }
        messages.retain(|message| !message.deleted);
        let more = lowest > cleared + 1;
        self.answer(ticket, Ok(Answer::Messages { conversation, messages, more, stale }));
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    impl Local {
        pub(in crate::engine) fn in_memory() -> Self {
            let (store, model) = Store::in_memory().unwrap();
            Self::new(store, model, Now { monotonic: Millis::from_ms(0), unix_ms: 1_700_000_000_000 })
        }

        /// Ends the turn, and returns its answers.
        pub(in crate::engine) fn take_answers(&mut self) -> Vec<(u64, Result<Answer, Failure>)> {
            let events = self.commit().unwrap().into_iter();
            events
                .filter_map(|event| match event {
                    Event::Answer { ticket, outcome } => Some((ticket.0, outcome)),
                    _ => None,
                })
                .collect()
        }
    }

    #[test]
    fn server_error_takes_priority_until_the_round_ends() {
        let mut local = Local::in_memory();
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
    fn storage_error_suppresses_all_events() {
        let mut local = Local::in_memory();
        local.answer(Ticket(1), Ok(Answer::Done));
        assert!(!local.is_kept(Err(StoreError::Damaged("test"))));
        assert!(local.commit().is_err());
    }
}
