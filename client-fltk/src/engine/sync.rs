//! Agreement with the node: synchronisation, marks, watched people, and the look for a majority.

use wire::limits::{ITEMS_PER_REQUEST_MAX, RETRY_MS_MAX, WATCHED_MAX};
use wire::time::Millis;
use wire::v2::item::{Mark, Node};
use wire::v2::{Request, request};

use super::asked::Purpose;
use crate::limits::{MARKS_MS, STALE_MS};
use crate::model::{Model, WriteState, is_aside};

/// State of the agreement with the node.
#[derive(Debug, Default)]
pub(super) struct Syncing {
    /// A `sync` was sent, and its last reply has not come.
    pub(super) is_open: bool,
    /// A majority has confirmed a `sync` of this login, so the model and the node have the same history.
    pub(super) is_confirmed: bool,
    /// Marks were sent, and the node has not confirmed them.
    marks_asked: bool,
    /// Time from which marks may be sent again.
    marks_from: Millis,
    /// Time of the next check whether a majority has returned.
    pub(super) probe_at: Option<Millis>,
    watched: Vec<u64>,
    watch_due: bool,
}

impl Syncing {
    /// Handles a new login, after which the node knows nobody to watch.
    pub(super) fn logged_in(&mut self) {
        self.watch_due = !self.watched.is_empty();
    }

    /// Handles the end of the login.
    pub(super) fn logged_out(&mut self) {
        self.is_open = false;
        self.is_confirmed = false;
        self.marks_asked = false;
    }

    /// Handles the end of the connection.
    pub(super) fn lost(&mut self) {
        self.logged_out();
        self.probe_at = None;
    }

    // ---- synchronisation ---------------------------------------------------------------------------------------

    // ---- marks -------------------------------------------------------------------------------------------------

    /// Time at which marks are to be sent; `None` if there are none, or if a request has to be answered first.
    pub(super) fn marks_deadline(&self, model: &Model) -> Option<Millis> {
        let may_mark = !self.marks_asked && !self.is_open;
        (may_mark && model.marks_due().next().is_some()).then_some(self.marks_from)
    }

    /// Whether the node has all marks.
    pub(super) fn is_marked(&self, model: &Model) -> bool {
        !self.marks_asked && model.marks_due().next().is_none()
    }

    /// Returns the marks that are due. The caller has room for the request.
    pub(super) fn poll_marks(&mut self, model: &Model, now: Millis) -> Option<(Request<'static>, Purpose)> {
        self.marks_deadline(model).filter(|&from| now >= from)?;
        let due: Vec<_> = model.marks_due().take(ITEMS_PER_REQUEST_MAX).collect();
        let marks = due
            .iter()
            .map(|&(conversation, marks)| Mark { conversation, user: 0, delivered: marks.delivered, read: marks.read })
            .collect();
        self.marks_asked = true;
        self.marks_from = now.after(MARKS_MS);
        Some((Request::Mark(request::Marks { marks }), Purpose::Marks(due)))
    }

    /// Handles the reply to marks. Refused ones, which have a `retry_ms`, stay due and are sent later.
    pub(super) fn marked(&mut self, retry_ms: Option<u64>, now: Millis) {
        self.marks_asked = false;
        if let Some(retry_ms) = retry_ms {
            self.marks_from = now.after(retry_ms.clamp(STALE_MS, RETRY_MS_MAX));
        }
    }

    // ---- watched people ----------------------------------------------------------------------------------------

    pub(super) fn watch(&mut self, mut users: Vec<u64>) {
        users.truncate(WATCHED_MAX);
        self.watch_due |= self.watched != users;
        self.watched = users;
    }

    /// Returns the request for the watched people, if they have changed. The caller has room for it.
    pub(super) fn poll_watch(&mut self) -> Option<Request<'static>> {
        let is_due = std::mem::take(&mut self.watch_due);
        is_due.then(|| Request::Watch(request::Watch { users: self.watched.clone() }))
    }

    // ---- the look for a majority -------------------------------------------------------------------------------

    /// Whether a `sync` has to show now if a majority has returned.
    pub(super) fn poll_probe(&mut self, now: Millis) -> bool {
        let is_due = self.probe_at.is_some_and(|at| now >= at);
        if is_due {
            self.probe_at = Some(now.after(STALE_MS));
        }
        is_due && !self.is_open
    }

    /// Notes whether a majority is missing, and plans the next check if it is.
    pub(super) fn set_missing(&mut self, is_missing: bool, now: Millis) {
        self.probe_at = is_missing.then(|| now.after(STALE_MS));
    }

    /// Plans a check when the list of nodes shows that the leader is gone or back. Only a request shows what that means
    /// for this node, and a program that only reads must learn that its data may be old. A leader's return is checked
    /// at once.
    pub(super) fn look_for_a_majority(&mut self, nodes: &[Node<'_>], is_stale: bool, now: Millis) {
        let is_led = nodes.iter().any(|node| node.leader);
        if is_led == is_stale {
            self.probe_at = Some(if is_led { now } else { now.after(STALE_MS) });
        }
    }
}

/// Builds the request for all that has happened since the model's cursor. `acknowledged` is the change number of the
/// last message that this device has sent.
pub(super) fn request_for(model: &Model, acknowledged: u64) -> Request<'static> {
    let conversations = || model.conversations.values().filter(|found| !is_aside(found.id));
    let behind = conversations().filter(|found| found.is_behind()).map(|found| found.id).take(WATCHED_MAX).collect();
    let newest =
        conversations().filter_map(|found| found.newest()).map(|message| message.id).fold(acknowledged, u64::max);
    let seen = if newest > model.cursor { newest } else { 0 };
    Request::Sync(request::Sync { cursor: model.cursor, limit: 0, behind, stores_behind: true, seen })
}

/// Own messages that are stored, but were passed over by the node, by conversation and number. This happens to deleted
/// messages, and to those among unread messages that were read on another device.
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
    use crate::model::{Delta, Marks, Message, Person, Summary, Way};

    fn at(ms: u64) -> Millis {
        Millis::from_ms(ms)
    }

    /// Model with a message to mark as read.
    fn unread() -> Model {
        let mut model = Model::default();
        let members = [0, 8].map(|user| (Person { user, ..Person::default() }, Marks::default())).to_vec();
        model.apply(&Delta::Conversation(Summary { conversation: 1, members, last_number: 5, ..Summary::default() }));
        model.apply(&Delta::ReadHere { conversation: 1, upto: 5 });
        assert!(model.marks_due().next().is_some());
        model
    }

    #[test]
    fn marks_wait_for_the_sync_and_for_one_another() {
        let (model, mut sync) = (unread(), Syncing::default());
        sync.is_open = true;
        assert!(sync.poll_marks(&model, at(0)).is_none());
        sync.is_open = false;
        assert!(sync.poll_marks(&model, at(0)).is_some());
        assert!(sync.poll_marks(&model, at(MARKS_MS)).is_none(), "the first are not confirmed");
        sync.marked(None, at(1));
        assert_eq!(sync.marks_deadline(&model), Some(at(MARKS_MS)));
        assert!(sync.poll_marks(&model, at(MARKS_MS)).is_some());
        sync.marked(Some(0), at(1000));
        assert_eq!(sync.marks_deadline(&model), Some(at(1000 + STALE_MS)), "refused marks wait longer");
    }

    #[test]
    fn sync_names_the_newest_change_above_the_cursor_of_this_history() {
        let seen = |model: &Model, acknowledged| match request_for(model, acknowledged) {
            Request::Sync(sync) => sync.seen,
            other => panic!("{other:?}"),
        };
        let mut model = unread();
        let message = Message { id: 30, number: 5, sender: 8, ..Message::default() };
        model.apply(&Delta::Message { conversation: 1, message, way: Way::History });
        assert_eq!((seen(&model, 0), seen(&model, 31)), (30, 31));
        model.apply(&Delta::Cursor { cursor: 30, synced: true });
        assert_eq!(seen(&model, 0), 0);
        model.apply(&Delta::SetAside);
        assert_eq!(seen(&model, 0), 0);
    }

    #[test]
    fn people_are_watched_again_after_each_login() {
        let mut sync = Syncing::default();
        sync.logged_in();
        assert!(sync.poll_watch().is_none(), "nobody is watched");
        sync.watch(vec![7]);
        assert!(sync.poll_watch().is_some());
        sync.watch(vec![7]);
        assert!(sync.poll_watch().is_none(), "the node knows it");
        sync.logged_in();
        assert!(sync.poll_watch().is_some());
    }

    #[test]
    fn a_leaders_return_is_checked_at_once_and_its_loss_later() {
        let led = |leader| [Node { leader, ..Node::default() }];
        for (leader, is_stale, expected) in [
            (true, true, Some(at(9))),
            (false, false, Some(at(9 + STALE_MS))),
            (true, false, None),
            (false, true, None),
        ] {
            let mut sync = Syncing::default();
            sync.look_for_a_majority(&led(leader), is_stale, at(9));
            assert_eq!(sync.probe_at, expected, "leader {leader}, stale {is_stale}");
        }
    }

    #[test]
    fn a_missing_majority_is_looked_for_again_and_again() {
        let mut sync = Syncing::default();
        sync.set_missing(true, at(0));
        assert!(!sync.poll_probe(at(STALE_MS - 1)));
        assert!(sync.poll_probe(at(STALE_MS)));
        assert!(!sync.poll_probe(at(STALE_MS)));
        sync.is_open = true;
        assert!(!sync.poll_probe(at(2 * STALE_MS)), "the open sync shows it too");
        assert_eq!(sync.probe_at, Some(at(3 * STALE_MS)));
    }
}
