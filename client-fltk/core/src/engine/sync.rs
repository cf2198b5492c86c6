//! Sync state: catch-up, read and delivery receipts, presence subscriptions, and probing for a majority.

use wire::limits::{ITEMS_PER_REQUEST_MAX, RETRY_MS_MAX, WATCHED_MAX};
use wire::time::Millis;
use wire::v2::item::{Mark, Node};
use wire::v2::{Request, request};

use super::pending::Purpose;
use crate::limits::{MAJORITY_PROBE_MS, RECEIPT_BATCH_MS, ROOM_RECEIPT_INTERVAL_MS};
use crate::model::{Model, Receipts, WriteState, is_orphaned};

/// Sync state of the current session.
#[derive(Debug, Default)]
pub(super) struct SyncState {
    /// Whether a `sync` is in flight. A `sync` can span several replies, and is in flight until the last one.
    pub(super) is_open: bool,
    /// Whether another `sync` must be sent as soon as none is in flight.
    pub(super) is_due: bool,
    /// Whether a majority has confirmed a `sync` since the login. Only then are the ids and message numbers in the
    /// model known to match the cluster's.
    pub(super) is_confirmed: bool,
    /// Whether a batch of receipts has been sent and not yet acknowledged.
    receipts_in_flight: bool,
    /// Earliest time for the next batch of receipts.
    next_receipts_at: Millis,
    /// Earliest time for the next read receipts of rooms.
    next_room_receipts_at: Millis,
    /// When to send the next probe, which is a `sync` that checks whether the cluster has a majority again.
    pub(super) probe_at: Option<Millis>,
    watched: Vec<u64>,
    watch_due: bool,
    /// The conversation that the application shows on screen, if any.
    pub(super) view: Option<u64>,
    /// The room that was named in this session's last `watch` request, if any.
    watched_room: Option<u64>,
}

impl SyncState {
    /// Handles a login. A new session has no presence subscriptions, so they must be sent again.
    pub(super) fn logged_in(&mut self) {
        self.watch_due = !self.watched.is_empty();
        self.watched_room = None;
    }

    /// Handles the end of the logged-in session, after which its requests will not be answered.
    pub(super) fn logged_out(&mut self) {
        self.is_open = false;
        self.is_confirmed = false;
        self.receipts_in_flight = false;
    }

    /// Handles the end of the connection.
    pub(super) fn lost(&mut self) {
        self.logged_out();
        self.probe_at = None;
    }

    // ---- receipts ------------------------------------------------------------------------------------------------

    /// When the next batch of receipts may be sent. Returns `None` if no receipts are due, or while a `sync` or an
    /// earlier batch is in flight.
    pub(super) fn receipts_deadline(&self, model: &Model) -> Option<Millis> {
        if self.receipts_in_flight || self.is_open {
            return None;
        }
        model.receipts_due().map(|(conversation, _)| self.receipts_at(model, conversation)).min()
    }

    fn receipts_at(&self, model: &Model, conversation: u64) -> Millis {
        match model.room(conversation) {
            Some(_) => self.next_receipts_at.max(self.next_room_receipts_at),
            None => self.next_receipts_at,
        }
    }

    /// Lifts the rate limit on the read receipts of rooms, so that they are sent with the next batch.
    pub(super) fn flush_room_receipts(&mut self) {
        self.next_room_receipts_at = Millis::default();
    }

    /// Whether the node has acknowledged all receipts.
    pub(super) fn are_receipts_acked(&self, model: &Model) -> bool {
        !self.receipts_in_flight && model.receipts_due().next().is_none()
    }

    /// Returns the receipts that are due. The caller must have capacity for the request.
    pub(super) fn poll_receipts(&mut self, model: &Model, now: Millis) -> Option<(Request<'static>, Purpose)> {
        if now < self.receipts_deadline(model)? {
            return None;
        }
        let due = model.receipts_due().filter(|&(conversation, _)| now >= self.receipts_at(model, conversation));
        let due: Vec<_> = due.take(ITEMS_PER_REQUEST_MAX).collect();
        // Rate-limit the receipts of rooms only if this batch is not full. A full batch may have left some out, and
        // those should follow promptly.
        if due.len() < ITEMS_PER_REQUEST_MAX && due.iter().any(|&(id, _)| model.room(id).is_some()) {
            self.next_room_receipts_at = now.after(ROOM_RECEIPT_INTERVAL_MS);
        }
        let receipts = due
            .iter()
            .map(|&(conversation, Receipts { delivered, read })| Mark { conversation, user: 0, delivered, read })
            .collect();
        self.receipts_in_flight = true;
        self.next_receipts_at = now.after(RECEIPT_BATCH_MS);
        Some((Request::Mark(request::Receipts { marks: receipts }), Purpose::Receipts(due)))
    }

    /// Handles the reply to a batch of receipts. `retry_ms` is `Some` if the node refused the batch, in which case the
    /// receipts stay due and are sent again after that delay.
    pub(super) fn handle_receipts_reply(&mut self, retry_ms: Option<u64>, now: Millis) {
        self.receipts_in_flight = false;
        if let Some(retry_ms) = retry_ms {
            self.next_receipts_at = now.after(retry_ms.clamp(MAJORITY_PROBE_MS, RETRY_MS_MAX));
        }
    }

    // ---- presence subscriptions --------------------------------------------------------------------------------

    pub(super) fn watch(&mut self, mut users: Vec<u64>) {
        users.truncate(WATCHED_MAX);
        self.watch_due |= self.watched != users;
        self.watched = users;
    }

    pub(super) fn set_view(&mut self, view: Option<u64>) {
        if std::mem::replace(&mut self.view, view) != view {
            self.flush_room_receipts();
        }
    }

    /// Returns the `watch` request if the set of users or the room in view has changed. The caller must have capacity
    /// for it.
    pub(super) fn poll_watch(&mut self, model: &Model) -> Option<Request<'static>> {
        let is_joined = |&id: &u64| model.room(id).is_some_and(|room| room.role.is_member());
        let room = self.view.filter(is_joined);
        let is_due = std::mem::take(&mut self.watch_due) || room != self.watched_room;
        if !is_due {
            return None;
        }

        self.watched_room = room;
        Some(Request::Watch(request::Watch { users: self.watched.clone(), conversation: room.unwrap_or(0) }))
    }

    // ---- majority probe ----------------------------------------------------------------------------------------

    /// Whether to send a `sync` now, to probe for a majority.
    pub(super) fn poll_probe(&mut self, now: Millis) -> bool {
        let is_due = self.probe_at.is_some_and(|at| now >= at);
        if is_due {
            self.probe_at = Some(now.after(MAJORITY_PROBE_MS));
        }
        is_due && !self.is_open
    }

    /// Schedules the next probe if the majority is missing, and cancels it otherwise.
    pub(super) fn set_majority_missing(&mut self, is_missing: bool, now: Millis) {
        self.probe_at = is_missing.then(|| now.after(MAJORITY_PROBE_MS));
    }

    /// Schedules a probe (a `sync` that checks for a majority) when the node list contradicts `is_stale`.
    ///
    /// If the leader is gone, the probe follows after a delay, so that even a client that only reads learns that its
    /// data may be stale. If the leader is back, the probe is sent immediately.
    pub(super) fn handle_node_list(&mut self, nodes: &[Node<'_>], is_stale: bool, now: Millis) {
        let is_led = nodes.iter().any(|node| node.leader);
        if is_led == is_stale {
            self.probe_at = Some(if is_led { now } else { now.after(MAJORITY_PROBE_MS) });
        } else if is_led && self.is_confirmed {
            // The election ended before the probe was due. Cancel the probe, or every client would sync at the same
            // moment after each election.
            self.probe_at = None;
        }
    }
}

/// Builds the `sync` request for all changes since the model's cursor. `acknowledged` is the change number of the last
/// message that the cluster has acknowledged to this device.
pub(super) fn request_for(model: &Model, acknowledged: u64) -> Request<'static> {
    let conversations = || model.conversations.values().filter(|found| !is_orphaned(found.id));
    let behind = conversations().filter(|found| found.has_backlog()).map(|found| found.id).take(WATCHED_MAX).collect();
    let newest =
        conversations().filter_map(|found| found.newest()).map(|message| message.id).fold(acknowledged, u64::max);
    let seen = if newest > model.cursor { newest } else { 0 };
    Request::Sync(request::Sync { cursor: model.cursor, limit: 0, behind, stores_behind: true, seen })
}

/// Returns the conversation and number of each message that this device sent and that the node skipped when it pushed
/// later changes. A node skips deleted messages, and messages within a range that was already read on another device.
pub(super) fn missed(model: &Model) -> Vec<(u64, u64)> {
    let announced = |id| model.conversations.get(&id).map_or(0, |found| found.announced);
    let stored = model.outbox.values().filter_map(|outgoing| match outgoing.state {
        WriteState::Stored { conversation, number } => Some((conversation, number)),
        _ => None,
    });
    stored.filter(|&(id, number)| number <= announced(id)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Delta, Message, MessageSource, Person, Summary};

    fn at(ms: u64) -> Millis {
        Millis::from_ms(ms)
    }

    /// Model with a message to mark as read.
    fn unread() -> Model {
        let mut model = Model::default();
        let members = [0, 8].map(|user| (Person { user, ..Person::default() }, Receipts::default())).to_vec();
        model.apply(&Delta::Conversation(Summary { conversation: 1, members, last_number: 5, ..Summary::default() }));
        model.apply(&Delta::ReadHere { conversation: 1, upto: 5 });
        assert!(model.receipts_due().next().is_some());
        model
    }

    #[test]
    fn receipts_wait_for_sync_and_for_the_previous_batch() {
        let (model, mut sync) = (unread(), SyncState::default());
        sync.is_open = true;
        assert!(sync.poll_receipts(&model, at(0)).is_none());
        sync.is_open = false;
        assert!(sync.poll_receipts(&model, at(0)).is_some());
        assert!(sync.poll_receipts(&model, at(RECEIPT_BATCH_MS)).is_none(), "the first are not confirmed");
        sync.handle_receipts_reply(None, at(1));
        assert_eq!(sync.receipts_deadline(&model), Some(at(RECEIPT_BATCH_MS)));
        assert!(sync.poll_receipts(&model, at(RECEIPT_BATCH_MS)).is_some());
        sync.handle_receipts_reply(Some(0), at(1000));
        assert_eq!(sync.receipts_deadline(&model), Some(at(1000 + MAJORITY_PROBE_MS)), "refused receipts back off");
    }

    #[test]
    fn sync_reports_the_newest_change_seen_beyond_the_cursor() {
        let seen = |model: &Model, acknowledged| match request_for(model, acknowledged) {
            Request::Sync(sync) => sync.seen,
            other => panic!("{other:?}"),
        };
        let mut model = unread();
        let message = Message { id: 30, number: 5, sender: 8, ..Message::default() };
        model.apply(&Delta::Message { conversation: 1, message, source: MessageSource::History });
        assert_eq!((seen(&model, 0), seen(&model, 31)), (30, 31));
        model.apply(&Delta::Cursor { cursor: 30, synced: true });
        assert_eq!(seen(&model, 0), 0);
        model.apply(&Delta::OrphanHistory);
        assert_eq!(seen(&model, 0), 0);
    }

    #[test]
    fn people_are_watched_again_after_each_login() {
        let mut sync = SyncState::default();
        sync.logged_in();
        assert!(sync.poll_watch(&Model::default()).is_none(), "nobody is watched");
        sync.watch(vec![7]);
        assert!(sync.poll_watch(&Model::default()).is_some());
        sync.watch(vec![7]);
        assert!(sync.poll_watch(&Model::default()).is_none(), "the node knows it");
        sync.logged_in();
        assert!(sync.poll_watch(&Model::default()).is_some());
    }

    #[test]
    fn probes_immediately_on_leader_return_and_later_on_leader_loss() {
        let led = |leader| [Node { leader, ..Node::default() }];
        for (leader, is_stale, expected) in [
            (true, true, Some(at(9))),
            (false, false, Some(at(9 + MAJORITY_PROBE_MS))),
            (true, false, None),
            (false, true, None),
        ] {
            let mut sync = SyncState::default();
            sync.handle_node_list(&led(leader), is_stale, at(9));
            assert_eq!(sync.probe_at, expected, "leader {leader}, stale {is_stale}");
        }
    }

    #[test]
    fn short_election_causes_no_probe_once_a_sync_is_confirmed() {
        for is_confirmed in [true, false] {
            let mut sync = SyncState { is_confirmed, ..SyncState::default() };
            for (leader, ms) in [(false, 0), (true, 50)] {
                sync.handle_node_list(&[Node { leader, ..Node::default() }], false, at(ms));
            }
            assert_eq!(sync.poll_probe(at(MAJORITY_PROBE_MS)), !is_confirmed);
        }
    }

    #[test]
    fn probes_periodically_without_a_majority() {
        let mut sync = SyncState::default();
        sync.set_majority_missing(true, at(0));
        assert!(!sync.poll_probe(at(MAJORITY_PROBE_MS - 1)));
        assert!(sync.poll_probe(at(MAJORITY_PROBE_MS)));
        assert!(!sync.poll_probe(at(MAJORITY_PROBE_MS)));
        sync.is_open = true;
        assert!(!sync.poll_probe(at(2 * MAJORITY_PROBE_MS)), "the open sync shows it too");
        assert_eq!(sync.probe_at, Some(at(3 * MAJORITY_PROBE_MS)));
    }
}
