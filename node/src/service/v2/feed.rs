//! The change feed of a session: its cursor, and when later changes are pushed to it.
//!
//! ```text
//!          sync requested         sent a part, more remains
//!   Off ──────────────▶ Reading ─────────────────────────────▶ Waiting ──sync requested──▶ Reading
//!                        ▲   │ sent everything
//!                        │   ▼
//!   change that needs    └── Live ──▶ messages, deletions and receipts are pushed one by one
//!   the rows
//! ```
//!
//! A conversation has a *backlog* (`behind` in the protocol) until all of its unread messages were sent to the device.
//!
//! Unless the client stores that fact, its cursor stays before the first withheld message. The id of an event would
//! move the cursor, so all changes come as updates for that time.
//!
//! A stale node may not know the cursor: it lags, or the cursor is of another history. The feed then repeats the read
//! until that is decided, and pushes nothing before.
//!
//! The rows are the only source of truth. Some changes have no event of their own: a new conversation, a nickname, or a
//! message in a conversation with a backlog. For these, and for everything that was missed, the session reads the
//! changes after its cursor, like a device that was offline.
//!
//! So nothing that is applied during a read needs to be kept. The feed only notes that there is something newer, and
//! reads again.
//!
//! A read leaves out the messages of a conversation that had a backlog when it began. If these messages are sent before
//! the read ends, its result is discarded and the read is repeated.
//!
//! A sync request begins a new read even if one for a push is in flight. The two may end in either order, so reads are
//! numbered, and only the result of the newest counts.

use std::collections::{BTreeMap, BTreeSet};

use chat_state::effect::{Effect, EffectKind};
use wire::v2::request;

use crate::storage::query::sync::{SyncFrom, client_cursor};

/// State of a session's feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The client has not requested a sync.
    Off,
    /// A read of the changes after the cursor is in flight.
    Reading {
        /// Request that the read answers; `None` for a read whose result is pushed.
        request: Option<u64>,
    },
    /// The client knows that there are more changes, and requests them when it is ready.
    Waiting,
    /// The client has received all changes up to the cursor, and later ones are pushed.
    Live,
}

/// Action after a change was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PushAction {
    /// Send nothing: the client has the change already, or receives it by a read.
    Nothing,
    /// Push the change as an event of its own.
    Event,
    /// Read the changes after the cursor, and push the result.
    Read,
}

/// Action after a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    /// Wait for new changes, or for the client's next request.
    Nothing,
    /// Read the next changes, and push the result.
    Read,
    /// Drop the result, and repeat the read for the same request or push.
    Again,
}

/// Number of a read among those of its connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ReadNumber(u32);

/// Starting point of a read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct From {
    pub(super) read: ReadNumber,
    pub(super) cursor: u64,
    /// Whether the device has no data yet, see [`SyncFrom::first`].
    pub(super) first: bool,
    /// Change number at the beginning of a sync from 0, see [`SyncFrom::since`].
    pub(super) since: u64,
    /// Unread messages that the read may hand over; `None` for the user's view limit.
    pub(super) unread_left: Option<u32>,
    pub(super) backlogs: BTreeSet<u64>,
    /// Id of the first withheld message, by conversation, as in [`SyncFrom::withheld`].
    pub(super) withheld: BTreeMap<u64, u64>,
    /// Change number above the cursor that must be of this history too; 0 for none.
    pub(super) seen: u64,
    /// Whether the client stores which conversations have a backlog, so that its cursor may pass withheld messages.
    pub(super) stores_behind: bool,
}

/// Result of a read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Found {
    pub(super) read: ReadNumber,
    /// Starting point of the next read.
    pub(super) next: SyncFrom,
    /// Whether there are more changes.
    pub(super) more: bool,
    /// Whether the requested cursor belongs to another history. Everything that the client has stored is void then.
    pub(super) resync: bool,
    /// Whether the node is stale and does not know the cursor.
    pub(super) is_undecided: bool,
}

/// Position of one session in the stream of changes.
#[derive(Debug)]
pub(super) struct Feed {
    phase: Phase,
    /// Number of the newest read.
    read: ReadNumber,
    /// Number of the last change that the client has received.
    cursor: u64,
    /// State of a sync that takes several reads, see [`SyncFrom`].
    since: u64,
    unread_left: Option<u32>,
    /// Highest number of an applied change that this feed has seen.
    newest: u64,
    /// Conversations with a backlog, each with a change number up to which it may have messages. New messages wait
    /// until the client has fetched the old ones.
    backlogs: BTreeMap<u64, u64>,
    /// These three fields are handed to each read, see [`From`].
    withheld: BTreeMap<u64, u64>,
    seen: u64,
    stores_behind: bool,
    /// Whether a read for a push has failed and must be repeated.
    to_retry: bool,
    /// Whether the read in flight leaves out messages of a conversation that no longer has a backlog.
    is_overtaken: bool,
    /// Number of changes in one reply that the client last requested; 0 means as many as the node permits.
    limit: u64,
}

impl Feed {
    pub(super) const fn new() -> Feed {
        Feed {
            phase: Phase::Off,
            read: ReadNumber(0),
            cursor: 0,
            since: 0,
            unread_left: None,
            newest: 0,
            backlogs: BTreeMap::new(),
            withheld: BTreeMap::new(),
            seen: 0,
            stores_behind: false,
            to_retry: false,
            is_overtaken: false,
            limit: 0,
        }
    }

    /// Forgets the position, because the login has ended. The results of reads in flight are discarded.
    pub(super) fn reset(&mut self) {
        *self = Feed { read: self.read, ..Feed::new() };
    }

    /// Starting point of the next read.
    pub(super) fn from(&self) -> From {
        From {
            read: self.read,
            cursor: self.cursor,
            // A push always follows changes that the client has received, so it is never the first read.
            first: self.cursor == 0 && self.phase != Phase::Reading { request: None },
            since: self.since,
            unread_left: self.unread_left,
            backlogs: self.backlogs.keys().copied().collect(),
            withheld: self.withheld.clone(),
            seen: self.seen,
            stores_behind: self.stores_behind,
        }
    }

    /// Cursor that the client may store.
    pub(super) fn client_cursor(&self) -> u64 {
        client_cursor(self.cursor, &self.withheld)
    }

    /// Number of changes that the read for `request` may return; 0 means as many as the node permits.
    pub(super) fn limit(&self, request: Option<u64>) -> u64 {
        if request.is_some() { self.limit } else { 0 }
    }

    /// Begins a sync, or its next part. Returns `false` while another such request is being answered.
    pub(super) fn ask(&mut self, request: u64, sync: &request::Sync) -> bool {
        let &request::Sync { cursor, limit, ref behind, stores_behind, seen } = sync;
        if let Phase::Reading { request: Some(_) } = self.phase {
            return false;
        }
        // A client that continues at the same cursor keeps the rest of its view limit, and the backlogs of earlier
        // parts.
        if self.phase != Phase::Waiting || self.client_cursor() != cursor {
            (self.cursor, self.since, self.unread_left) = (cursor, 0, None);
            self.backlogs.clear();
            self.withheld.clear();
        }
        self.begin(Some(request));
        (self.limit, self.stores_behind) = (limit, stores_behind);
        // A first sync replaces everything anyway.
        self.seen = if cursor == 0 { 0 } else { seen };
        for &conversation in behind {
            // A node that lacks changes up to the cursor cannot know that it has handed over everything.
            self.backlogs.entry(conversation).or_insert(cursor);
        }
        true
    }

    /// Handles an applied change that the session's user may see.
    pub(super) fn applied(&mut self, effect: &Effect) -> PushAction {
        self.newest = self.newest.max(effect.id);
        let conversation = match effect.kind {
            EffectKind::Message { conversation, .. } => {
                if let Some(newest) = self.backlogs.get_mut(&conversation) {
                    *newest = effect.id;
                }
                Some(conversation)
            }
            EffectKind::Deleted { conversation, .. } | EffectKind::Receipts { conversation, .. } => Some(conversation),
            _ => None,
        };
        if self.phase != Phase::Live || effect.id <= self.cursor {
            return PushAction::Nothing;
        }
        match conversation {
            Some(conversation) if self.withheld.is_empty() && !self.backlogs.contains_key(&conversation) => {
                self.cursor = effect.id;
                PushAction::Event
            }
            _ => self.read(),
        }
    }

    /// Handles a possible gap in the effects.
    pub(super) fn missed(&mut self) -> PushAction {
        match self.phase {
            Phase::Live => self.read(),
            // The read in flight may have begun before the gap, so another one follows it.
            Phase::Reading { .. } => {
                self.newest = u64::MAX;
                PushAction::Nothing
            }
            Phase::Off | Phase::Waiting => PushAction::Nothing,
        }
    }

    fn read(&mut self) -> PushAction {
        self.begin(None);
        PushAction::Read
    }

    /// Begins a read, which makes all earlier ones void.
    fn begin(&mut self, request: Option<u64>) {
        self.phase = Phase::Reading { request };
        self.read = ReadNumber(self.read.0.wrapping_add(1));
        (self.is_overtaken, self.to_retry) = (false, false);
    }

    /// Whether the feed waits for this read, made for `request`.
    fn awaits(&self, request: Option<u64>, read: ReadNumber) -> bool {
        self.phase == (Phase::Reading { request }) && self.read == read
    }

    /// Handles the result of a read for `request`. Returns `None` if the result is void, and otherwise the next action.
    pub(super) fn found(&mut self, request: Option<u64>, found: &Found) -> Option<Next> {
        if !self.awaits(request, found.read) {
            return None;
        }
        if std::mem::take(&mut self.is_overtaken) {
            return Some(Next::Again);
        }
        if found.is_undecided {
            self.read();
            return Some(Next::Read);
        }
        let SyncFrom { cursor, since, unread_left, backlogs, withheld, .. } = &found.next;
        (self.cursor, self.seen) = (*cursor, 0);
        self.withheld.clone_from(withheld);
        // Earlier conversations that are missing here were read on another device.
        self.backlogs.retain(|conversation, _| !found.resync && backlogs.contains(conversation));
        for &conversation in backlogs {
            self.backlogs.entry(conversation).or_insert(*cursor);
        }
        (self.since, self.unread_left) = if found.more { (*since, Some(*unread_left)) } else { (0, None) };
        if found.more && request.is_some() {
            self.phase = Phase::Waiting;
            return Some(Next::Nothing);
        }
        if found.more || self.newest > self.cursor {
            // `newest` may come from a replaced history, or stand for a gap. Resetting it avoids endless reads.
            self.newest = self.cursor;
            self.read();
            return Some(Next::Read);
        }
        self.phase = Phase::Live;
        Some(Next::Nothing)
    }

    /// Handles a failed read. Returns whether the session must repeat it; a client repeats its own request itself.
    pub(super) fn failed(&mut self, request: Option<u64>, read: ReadNumber) -> bool {
        if !self.awaits(request, read) {
            return false;
        }
        if request.is_some() {
            self.phase = Phase::Waiting;
        }
        self.to_retry = request.is_none();
        self.to_retry
    }

    /// Returns whether a failed read must be repeated now.
    pub(super) fn retry(&mut self) -> bool {
        let is_due = std::mem::take(&mut self.to_retry);
        self.is_overtaken &= !is_due;
        is_due
    }

    /// Records that unread messages of a conversation were handed over as of change number `change`, and that `left`
    /// remain. Returns whether the conversation still has a backlog.
    pub(super) fn handed_over(&mut self, conversation: u64, change: u64, left: u64) -> bool {
        match self.backlogs.get(&conversation) {
            Some(&newest) if left > 0 || newest > change => true,
            Some(_) => {
                self.backlogs.remove(&conversation);
                self.withheld.remove(&conversation);
                self.is_overtaken |= matches!(self.phase, Phase::Reading { .. });
                false
            }
            None => left > 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(id: u64, conversation: u64) -> Effect {
        let (text, number) = ("x".into(), id);
        let kind = EffectKind::Message { conversation, number, sender: 1, time_ms: 0, text, device: 1, seq: 1 };
        Effect { id, audience: vec![1].into(), kind }
    }

    fn person(id: u64) -> Effect {
        Effect { id, audience: vec![1].into(), kind: EffectKind::Person { user: 2 } }
    }

    fn found(read: ReadNumber, cursor: u64, more: bool, backlogs: &[u64]) -> Found {
        let backlogs = backlogs.iter().copied().collect();
        let next = SyncFrom { first: false, backlogs, ..SyncFrom::cursor(cursor, 3) };
        Found { read, next, more, resync: false, is_undecided: false }
    }

    impl Feed {
        fn asks(&mut self, request: u64, (cursor, limit): (u64, u64), backlogs: &[u64]) -> bool {
            self.ask(request, &request::Sync { cursor, limit, behind: backlogs.to_vec(), ..Default::default() })
        }

        /// Ends the newest read.
        fn finds(&mut self, request: Option<u64>, cursor: u64, more: bool, backlogs: &[u64]) -> Option<Next> {
            self.found(request, &found(self.read, cursor, more, backlogs))
        }
    }

    /// Creates a feed whose client has received all changes up to `cursor`.
    fn live(cursor: u64, backlogs: &[u64]) -> Feed {
        let mut feed = Feed::new();
        assert!(feed.asks(1, (0, 0), backlogs));
        assert_eq!(feed.finds(Some(1), cursor, false, backlogs), Some(Next::Nothing));
        feed
    }

    #[test]
    fn pushes_start_only_after_a_sync() {
        let mut feed = Feed::new();
        assert_eq!(feed.applied(&message(5, 9)), PushAction::Nothing);
        assert_eq!(feed.missed(), PushAction::Nothing);
        let mut feed = live(5, &[]);
        assert_eq!(feed.applied(&message(5, 9)), PushAction::Nothing, "already sent");
        assert_eq!(feed.applied(&message(6, 9)), PushAction::Event);
        assert_eq!(feed.from().cursor, 6);
    }

    #[test]
    fn multi_part_sync_remembers_the_backlog() {
        let mut feed = Feed::new();
        assert!(feed.asks(1, (0, 0), &[]));
        assert_eq!(feed.finds(Some(1), 4, true, &[9]), Some(Next::Nothing));
        assert!(feed.asks(2, (4, 0), &[8]));
        assert_eq!(feed.from().backlogs, [8, 9].into());
        assert_eq!(feed.finds(Some(2), 5, false, &[8, 9]), Some(Next::Nothing));
        assert_eq!(feed.applied(&message(6, 9)), PushAction::Read, "its older messages were not handed over");
        // A different cursor starts a new sync, in which the device names its backlogs.
        assert!(feed.asks(3, (0, 0), &[]));
        assert_eq!(feed.from().backlogs, [].into());
    }

    #[test]
    fn changes_during_a_read_trigger_another_read() {
        let mut feed = Feed::new();
        assert!(feed.asks(1, (0, 0), &[]));
        assert!(!feed.asks(2, (0, 0), &[]), "one at a time");
        assert_eq!(feed.applied(&message(8, 9)), PushAction::Nothing);
        assert_eq!(feed.finds(Some(1), 7, false, &[]), Some(Next::Read));
        assert_eq!(feed.finds(None, 8, false, &[]), Some(Next::Nothing));
        assert_eq!(feed.applied(&message(9, 9)), PushAction::Event);
    }

    #[test]
    fn superseded_read_is_not_mistaken_for_a_later_one() {
        let mut feed = live(5, &[]);
        assert_eq!(feed.applied(&person(6)), PushAction::Read);
        let overtaken = feed.from().read;
        assert!(feed.asks(2, (5, 0), &[]));
        assert_eq!(feed.applied(&message(7, 9)), PushAction::Nothing);
        assert_eq!(feed.finds(Some(2), 6, false, &[]), Some(Next::Read));
        assert_eq!(feed.found(None, &found(overtaken, 6, false, &[])), None, "it lacks the message");
        assert!(!feed.failed(None, overtaken));
        assert_eq!(feed.finds(None, 7, false, &[]), Some(Next::Nothing));
    }

    #[test]
    fn read_of_an_earlier_login_is_discarded() {
        let mut feed = Feed::new();
        assert!(feed.asks(1, (0, 0), &[]));
        let earlier = feed.from().read;
        feed.reset();
        assert!(feed.asks(1, (0, 0), &[]));
        assert_eq!(feed.found(Some(1), &found(earlier, 6, false, &[])), None);
    }

    #[test]
    fn partial_sync_waits_for_the_next_request() {
        let mut feed = Feed::new();
        assert!(feed.asks(1, (0, 0), &[]));
        assert_eq!(feed.finds(Some(1), 4, true, &[]), Some(Next::Nothing));
        assert_eq!(feed.applied(&message(9, 9)), PushAction::Nothing);
        assert!(feed.asks(2, (4, 0), &[]));
        assert_eq!(feed.from().unread_left, Some(3), "it goes on with what was left");
        assert_eq!(feed.finds(Some(1), 9, false, &[]), None, "of another request");
        assert!(!feed.failed(Some(2), feed.read), "the client asks again itself");
        assert!(feed.asks(3, (0, 0), &[]));
        assert_eq!(feed.from().unread_left, None, "a new sync starts");
    }

    #[test]
    fn changes_without_an_event_trigger_a_read() {
        let mut feed = live(5, &[9]);
        assert_eq!(feed.applied(&person(6)), PushAction::Read);
        assert_eq!(feed.finds(None, 6, false, &[9]), Some(Next::Nothing));
        assert_eq!(feed.applied(&message(7, 9)), PushAction::Read, "it has a backlog");
        assert_eq!(feed.finds(None, 7, false, &[9]), Some(Next::Nothing));
        assert_eq!(feed.missed(), PushAction::Read);
        assert_eq!(feed.missed(), PushAction::Nothing);
        assert_eq!(feed.finds(None, 7, false, &[]), Some(Next::Read), "once more, for what was missed meanwhile");
        assert_eq!(feed.finds(None, 7, false, &[]), Some(Next::Nothing));
    }

    #[test]
    fn failed_read_is_retried_only_for_a_push() {
        let mut feed = live(5, &[]);
        assert_eq!(feed.applied(&person(6)), PushAction::Read);
        assert!(feed.failed(None, feed.read));
        assert!(feed.retry() && !feed.retry());
        let mut feed = Feed::new();
        assert!(feed.asks(1, (0, 0), &[]));
        assert!(!feed.failed(Some(1), feed.read) && !feed.retry());
    }

    #[test]
    fn read_is_repeated_if_a_backlog_was_fetched_meanwhile() {
        let mut feed = live(5, &[9]);
        assert_eq!(feed.applied(&person(6)), PushAction::Read);
        assert!(!feed.handed_over(9, 6, 0));
        assert_eq!(feed.finds(None, 6, false, &[9]), Some(Next::Again));
        assert_eq!((feed.from().cursor, feed.from().backlogs.len()), (5, 0));
        assert_eq!(feed.finds(None, 6, false, &[]), Some(Next::Nothing));
        assert_eq!(feed.applied(&message(7, 9)), PushAction::Event, "its backlog is gone");
        // The same happens when a client requests a sync and unread messages at once.
        let mut feed = Feed::new();
        assert!(feed.asks(1, (5, 7), &[8, 9]));
        assert!(feed.handed_over(8, 6, 1), "this one keeps its backlog");
        assert!(!feed.handed_over(9, 6, 0));
        assert_eq!(feed.finds(Some(1), 6, true, &[8, 9]), Some(Next::Again));
        assert_eq!((feed.limit(Some(1)), feed.from().backlogs), (7, BTreeSet::from([8])));
        assert_eq!(feed.finds(Some(1), 6, false, &[8]), Some(Next::Nothing));
        assert_eq!(feed.applied(&message(7, 9)), PushAction::Event);
        // Messages that are handed over between two reads make no result void.
        assert!(!feed.handed_over(8, 7, 0));
        assert_eq!(feed.applied(&person(8)), PushAction::Read);
        assert_eq!(feed.finds(None, 8, false, &[]), Some(Next::Nothing));
    }

    #[test]
    fn reading_on_another_device_clears_the_backlog() {
        let mut feed = live(5, &[8, 9]);
        assert_eq!(feed.applied(&message(6, 9)), PushAction::Read);
        assert_eq!(feed.finds(None, 6, false, &[8]), Some(Next::Nothing));
        assert_eq!(feed.applied(&message(7, 9)), PushAction::Event);
        // A message that arrives during a read has a higher change number than the result.
        assert_eq!(feed.applied(&message(8, 8)), PushAction::Read);
        assert_eq!(feed.applied(&message(9, 8)), PushAction::Nothing);
        assert_eq!(feed.finds(None, 8, false, &[]), Some(Next::Read));
        assert_eq!((feed.from().cursor, feed.from().backlogs.len()), (8, 0));
    }

    #[test]
    fn node_lagging_the_cursor_does_not_clear_the_backlog() {
        let mut feed = Feed::new();
        assert!(feed.asks(1, (100, 0), &[9]));
        assert_eq!(feed.finds(Some(1), 100, false, &[9]), Some(Next::Nothing));
        assert!(feed.handed_over(9, 90, 0));
        assert!(!feed.handed_over(9, 100, 0));
        // The cursor of another history says nothing about this one.
        assert!(feed.asks(2, (100, 0), &[9]));
        feed.found(Some(2), &Found { resync: true, ..found(feed.read, 50, false, &[9]) });
        assert!(!feed.handed_over(9, 50, 0));
    }

    #[test]
    fn backlog_remains_until_all_messages_are_fetched() {
        let mut feed = live(5, &[9]);
        assert!(feed.handed_over(9, 5, 2), "some were left");
        feed.applied(&message(6, 9));
        assert!(feed.handed_over(9, 5, 0), "one came meanwhile");
        assert!(!feed.handed_over(9, 6, 0));
        assert_eq!(feed.from().backlogs.len(), 0);
        assert!(!feed.handed_over(7, 6, 0));
    }
}
