//! This device's side: the model, its disk, and the answers to the program.
//!
//! A change reaches the model at once, the disk at the end of the turn, and the program after that. Answers wait for
//! the disk too, so they never promise anything that is not on it.

use std::mem;

use wire::limits::MESSAGES_PER_REPLY_MAX;
use wire::time::Millis;

use crate::command::{Answer, Failure, Note, Ticket};
use crate::env::Clock;
use crate::limits::DELTAS_PER_NOTE_MAX;
use crate::model::{Delta, Link, LinkState, Model, Outage, Way};
use crate::store::{Identity, Store, StoreError};

/// Contents of the profile, and everything that leaves for the program at the end of a turn.
#[derive(Debug)]
pub(super) struct Local {
    pub(super) store: Store,
    pub(super) model: Model,
    pub(super) clock: Clock,
    /// Changes that are in the model and not yet on disk.
    deltas: Vec<Delta>,
    /// Answers that leave once `deltas` are on disk.
    answers: Vec<(Ticket, Result<Answer, Failure>)>,
    /// Tickets and outbox keys of new writes, which are reported once `deltas` are on disk.
    pub(super) queued: Vec<(Ticket, u64)>,
    /// Error of the disk, after which nothing may leave.
    broken: Option<StoreError>,
    /// Error to show while no node answers: the last one of this round over all addresses, or the last one that came
    /// from a server.
    trouble: String,
    trouble_is_telling: bool,
}

impl Local {
    pub(super) fn new(store: Store, model: Model, clock: Clock) -> Self {
        Self {
            store,
            model,
            clock,
            deltas: Vec::new(),
            answers: Vec::new(),
            queued: Vec::new(),
            broken: None,
            trouble: String::new(),
            trouble_is_telling: false,
        }
    }

    pub(super) fn now(&self) -> Millis {
        self.clock.monotonic()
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
    /// [`StoreError`] if the disk does not work, now or earlier in this turn.
    pub(super) fn commit(&mut self) -> Result<Vec<Note>, StoreError> {
        if let Some(error) = self.broken.take() {
            return Err(error);
        }
        let mut notes = Vec::new();
        if !self.deltas.is_empty() {
            self.store.commit(&self.deltas, &self.model)?;
            self.model.trim(None);
            let mut deltas = mem::take(&mut self.deltas);
            while deltas.len() > DELTAS_PER_NOTE_MAX {
                let rest = deltas.split_off(DELTAS_PER_NOTE_MAX);
                notes.push(Note::Changed(mem::replace(&mut deltas, rest)));
            }
            notes.push(Note::Changed(deltas));
        }
        notes.extend(self.queued.drain(..).map(|(ticket, key)| Note::Queued { ticket, key }));
        notes.extend(self.answers.drain(..).map(|(ticket, outcome)| Note::Answer { ticket, outcome }));
        Ok(notes)
    }

    /// Whether a write to the disk has worked. After an error nothing may leave any more.
    pub(super) fn is_kept(&mut self, outcome: Result<(), StoreError>) -> bool {
        outcome.map_err(|error| self.broken = Some(error)).is_ok()
    }

    /// Stores the identity of this device. False: the disk has failed.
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
                let since_ms = since_ms.unwrap_or_else(|| self.clock.unix_ms());
                Some(Outage { since_ms, why: self.trouble.clone() })
            }
            _ => None,
        };
        if outage.is_none() {
            self.trouble.clear();
            self.trouble_is_telling = false;
        }
        let busy = self.model.link.busy && outage.is_some();
        let link = Link { state, outage, busy, stale: self.model.link.stale && online, ..self.model.link.clone() };
        if link != self.model.link {
            self.change(Delta::Link(link));
        }
    }

    /// Notes why an address or a connection has failed. `telling`: the reason came from a server, so it explains most.
    pub(super) fn note_trouble(&mut self, why: String, telling: bool) {
        if telling || !self.trouble_is_telling {
            self.trouble = why;
            self.trouble_is_telling = telling;
        }
    }

    /// Adds another reason to the last one.
    pub(super) fn add_trouble(&mut self, why: &str) {
        if !self.trouble.is_empty() && !self.trouble.ends_with(why) {
            self.trouble = format!("{}; {why}", self.trouble);
        }
    }

    /// Shows that no address has answered, and returns the reason. The next round may replace it by any other.
    pub(super) fn offline(&mut self, retry_ms: u64) -> Failure {
        self.set_link(LinkState::Offline { retry_ms });
        self.trouble_is_telling = false;
        Failure::Offline(self.trouble.clone())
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
            let text = "there is no such conversation here".to_owned();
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
            self.change(Delta::Message { conversation, message, way: Way::History });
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
            Self::new(store, model, Clock::start())
        }

        /// Ends the turn, and returns its answers.
        pub(in crate::engine) fn take_answers(&mut self) -> Vec<(u64, Result<Answer, Failure>)> {
            let notes = self.commit().unwrap().into_iter();
            notes
                .filter_map(|note| match note {
                    Note::Answer { ticket, outcome } => Some((ticket.0, outcome)),
                    _ => None,
                })
                .collect()
        }
    }

    #[test]
    fn the_reason_of_a_server_stays_until_the_round_has_ended() {
        let mut local = Local::in_memory();
        let outage = |why: &str| Failure::Offline(why.to_owned());
        local.note_trouble("refused".into(), false);
        local.note_trouble("another cluster".into(), true);
        local.note_trouble("no route".into(), false);
        assert_eq!(local.offline(1), outage("another cluster"));
        local.note_trouble("no route".into(), false);
        assert_eq!(local.offline(2), outage("no route"));
        assert_eq!(local.model.link.why(), Some("no route"));
    }

    #[test]
    fn nothing_leaves_after_an_error_of_the_disk() {
        let mut local = Local::in_memory();
        local.answer(Ticket(1), Ok(Answer::Done));
        assert!(!local.is_kept(Err(StoreError::Damaged("test"))));
        assert!(local.commit().is_err());
    }
}
