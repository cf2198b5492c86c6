//! A thread: one message, its replies, and the replies to those.
//!
//! A thread is only a filter on the conversation. Its messages are the ones in the model, so they follow edits and
//! reactions like any others, and it has no read position of its own. The count in its first message tells whether
//! some are missing from memory. A search then finds their numbers, and pages of history load them.

use std::collections::BTreeSet;

use wire::v2::Request;

use super::content::RowId;
use crate::app::base::{self, Output, Reply, Requests};
use crate::command::{Answer, Command, MessageSearch};
use crate::model::{Conversation, Model, Write};

/// Most replies that are searched for. Those of a longer thread are still in the conversation.
const REPLIES_MAX: usize = 1_000;

/// Most messages that one request for history fetches.
const PAGE_MESSAGES_MAX: u64 = 200;

/// Most pages of history that may be in flight at a time.
const REQUESTS_MAX: usize = 4;

#[derive(Debug)]
pub(super) struct Thread {
    /// Number of the original message.
    pub(super) root: u64,
    /// Numbers of the messages of the thread that are in memory and not deleted.
    shown: BTreeSet<u64>,
    /// Numbers of the replies that searches have found.
    hits: BTreeSet<u64>,
    /// Those of the `hits` that have yet to be requested.
    wanted: BTreeSet<u64>,
    /// True once a search has begun. Later replies are pushed.
    has_searched: bool,
    search: base::Request,
    /// The requests for pages of history, each with the numbers of the replies that it is to load.
    pages: Requests<BTreeSet<u64>>,
    /// True if a request has failed, or was answered only from this device.
    has_failed: bool,
    /// True if a search was left out because of [`REPLIES_MAX`].
    is_truncated: bool,
}

/// Whether a thread shows all of its replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    Complete,
    Loading,
    Offline,
    TooLong,
}

impl Thread {
    pub(super) fn new(root: u64) -> Self {
        Self {
            root,
            shown: BTreeSet::new(),
            hits: BTreeSet::new(),
            wanted: BTreeSet::new(),
            has_searched: false,
            search: base::Request::default(),
            pages: Requests::default(),
            has_failed: false,
            is_truncated: false,
        }
    }

    pub(super) fn contains(&self, number: u64) -> bool {
        self.shown.contains(&number)
    }

    /// Number of the first reply that is shown.
    pub(super) fn first_reply(&self) -> Option<u64> {
        self.shown.range(self.root + 1..).next().copied()
    }

    /// Number of replies that are shown.
    pub(super) fn reply_count(&self) -> u64 {
        self.shown.range(self.root + 1..).count() as u64
    }

    /// Whether the first message is known to be deleted.
    pub(super) fn has_lost_root(&self) -> bool {
        !self.contains(self.root) && self.progress() == Progress::Complete
    }

    pub(super) fn progress(&self) -> Progress {
        if self.search.is_waiting() || self.pages.is_waiting() {
            Progress::Loading
        } else if self.has_failed {
            Progress::Offline
        } else if self.is_truncated {
            Progress::TooLong
        } else {
            Progress::Complete
        }
    }

    /// The rows from top to bottom: the stored messages, and then the user's unsent replies.
    pub(super) fn rows<'a>(&'a self, conversation: u64, model: &'a Model) -> impl Iterator<Item = RowId> + 'a {
        let unsent = model.outgoing(conversation).filter(|outgoing| {
            let Write::Send { references, .. } = &outgoing.write else { return false };
            references.reply_to == self.root || self.contains(references.reply_to)
        });
        self.shown.iter().copied().map(RowId::Message).chain(unsent.map(|outgoing| RowId::Outgoing(outgoing.key)))
    }

    /// The row before this one, which need not exist any more.
    pub(super) fn above(&self, conversation: u64, model: &Model, row_id: RowId) -> Option<RowId> {
        match row_id {
            RowId::Message(number) => self.shown.range(..number).next_back().copied().map(RowId::Message),
            _ => self.rows(conversation, model).take_while(|&row| row < row_id).last(),
        }
    }

    /// The row after this one, which need not exist any more.
    pub(super) fn below(&self, conversation: u64, model: &Model, row_id: RowId) -> Option<RowId> {
        let next_stored = row_id.number().and_then(|number| self.shown.range(number + 1..).next().copied());
        next_stored.map(RowId::Message).or_else(|| self.rows(conversation, model).find(|&row| row > row_id))
    }

    /// The highest number up to which every unread message is in the thread. Reading the thread must not mark
    /// hidden messages as read.
    pub(super) fn readable(&self, found: &Conversation, me: u64) -> u64 {
        let read = found.read(me).max(found.cleared);
        let is_passed = |number: &u64| {
            self.contains(*number) || found.messages.get(number).is_some_and(|it| it.deleted || it.sender == me)
        };
        (read + 1..=found.last_number).take_while(is_passed).last().unwrap_or(read)
    }

    /// Lets [`Thread::refresh`] repeat the requests that have failed, and look for replies that were missed meanwhile.
    pub(super) fn retry(&mut self) {
        self.has_searched = false;
        if std::mem::take(&mut self.has_failed) {
            self.hits.clear();
            self.is_truncated = false;
        }
    }

    /// Collects the messages of the thread from the model, and requests those that it lacks.
    pub(super) fn refresh(&mut self, found: &Conversation, out: &mut Output) {
        // Deleted replies belong to it too, because replies that release 0.2.0 has stored name only their originals.
        let mut members = BTreeSet::from([self.root]);
        for (&number, message) in found.messages.range(self.root + 1..) {
            let details = message.details();
            let is_known = self.contains(number) || self.hits.contains(&number);
            if is_known || details.thread == self.root || members.contains(&details.references.reply_to) {
                members.insert(number);
            }
        }
        let stored = |number: &u64| found.messages.get(number).filter(|message| !message.deleted);
        self.shown = members.into_iter().filter(|number| stored(number).is_some()).collect();

        let has_all = stored(&self.root).is_some_and(|first| self.reply_count() >= first.details().replies);
        if !has_all && !self.has_searched {
            self.has_searched = true;
            self.search(found.id, 0, out);
            self.wanted.insert(self.root);
        }

        self.wanted.retain(|number| !found.messages.contains_key(number));
        while self.pages.purposes().count() < REQUESTS_MAX && !self.wanted.is_empty() {
            self.fetch_page(found.id, out);
        }
    }

    fn search(&mut self, conversation: u64, before: u64, out: &mut Output) {
        if self.hits.len() >= REPLIES_MAX {
            self.is_truncated = true;
            return;
        }
        let search = MessageSearch { conversation, thread: self.root, before, ..MessageSearch::default() };
        self.search.ask(Command::read(Request::Search(search.wire())), out);
    }

    /// Requests the first wanted replies that fit one page. Replies are mostly close together, so this takes far fewer
    /// round trips than a request for each.
    fn fetch_page(&mut self, conversation: u64, out: &mut Output) {
        let Some(&first) = self.wanted.first() else { return };
        let later = self.wanted.split_off(&first.saturating_add(PAGE_MESSAGES_MAX));
        let numbers = std::mem::replace(&mut self.wanted, later);
        let before = numbers.last().unwrap_or(&first) + 1;
        self.pages.add(Command::History { conversation, before, limit: before - first }, numbers, out);
    }

    /// Claims a reply, and returns whether it was to one of the thread's requests.
    pub(super) fn handle_reply(&mut self, conversation: u64, reply: &mut Reply, out: &mut Output) -> bool {
        if let Some(outcome) = self.search.claim(reply) {
            let Ok(Answer::Found { hits, before, is_local, .. }) = outcome else {
                self.has_failed = true;
                return true;
            };
            self.has_failed |= is_local;
            // A server of release 0.2.0 ignores the filter, and returns every message.
            for (_, hit) in hits.iter().filter(|(_, hit)| hit.details().first_of_thread() == Some(self.root)) {
                self.hits.insert(hit.number);
                self.wanted.insert(hit.number);
            }
            if before != 0 && hits.last().is_some_and(|(_, oldest)| oldest.number > self.root) {
                self.search(conversation, before, out);
            }
            return true;
        }
        let Some((numbers, outcome)) = self.pages.claim(reply) else { return false };
        let Ok(Answer::Messages { messages, stale: false, .. }) = outcome else {
            self.has_failed = true;
            return true;
        };
        // A page of long messages ends early, and lacks the oldest ones.
        let oldest = messages.iter().map(|message| message.number).min();
        if let Some(oldest) = oldest.filter(|oldest| numbers.last() >= Some(oldest)) {
            self.wanted.extend(numbers.range(..oldest));
        }
        true
    }
}
