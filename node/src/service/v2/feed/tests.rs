//! Tests of the phases of a feed.

use chat_state::message::Message;

use super::*;

const USER: u64 = 2;

fn message(id: u64, conversation: u64) -> Effect {
    let (text, number) = ("x".into(), id);
    let kind = EffectKind::Message(Message { conversation, number, sender: 1, text, ..Message::default() }.into());
    Effect { id, audience: vec![1].into(), scope: Scope::Audience, kind }
}

fn account(id: u64) -> Effect {
    Effect { id, audience: vec![1].into(), scope: Scope::Audience, kind: EffectKind::Account { user: 1 } }
}

fn found(read: ReadNumber, cursor: u64, more: bool, backlogs: &[u64]) -> Found {
    let backlogs = backlogs.iter().copied().collect();
    let next = SyncFrom { first: false, backlogs, ..SyncFrom::cursor(cursor, 3) };
    Found {
        read,
        next,
        more,
        resync: false,
        is_undecided: false,
        floors: Vec::new(),
        summaries: Vec::new(),
        outdates_summaries: false,
    }
}

impl Feed {
    fn asks(&mut self, request: u64, (cursor, limit): (u64, u64), backlogs: &[u64]) -> bool {
        self.ask(request, &request::Sync { cursor, limit, behind: backlogs.to_vec(), ..Default::default() })
    }

    /// Ends the newest read.
    fn finds(&mut self, request: Option<u64>, cursor: u64, more: bool, backlogs: &[u64]) -> Option<Next> {
        self.found(request, found(self.read, cursor, more, backlogs))
    }
}

/// Creates a feed whose client has received all changes up to `cursor`.
fn live(cursor: u64, backlogs: &[u64]) -> Feed {
    let mut feed = Feed::new();
    assert!(feed.asks(1, (0, 0), backlogs));
    assert_eq!(feed.finds(Some(1), cursor, false, backlogs), Some(Next::Replay));
    feed
}

#[test]
fn pushes_start_only_after_a_sync() {
    let mut feed = Feed::new();
    assert_eq!(feed.applied(&message(5, 9), USER), PushAction::Nothing);
    assert_eq!(feed.missed(), PushAction::Nothing);
    let mut feed = live(5, &[]);
    assert_eq!(feed.applied(&message(5, 9), USER), PushAction::Nothing, "already sent");
    assert_eq!(feed.applied(&message(6, 9), USER), PushAction::Event);
    assert_eq!(feed.from().cursor, 6);
}

#[test]
fn multi_part_sync_remembers_the_backlog() {
    let mut feed = Feed::new();
    assert!(feed.asks(1, (0, 0), &[]));
    assert_eq!(feed.finds(Some(1), 4, true, &[9]), Some(Next::Nothing));
    assert!(feed.asks(2, (4, 0), &[8]));
    assert_eq!(feed.from().backlogs, [8, 9].into());
    assert_eq!(feed.finds(Some(2), 5, false, &[8, 9]), Some(Next::Replay));
    assert_eq!(feed.applied(&message(6, 9), USER), PushAction::Read, "its older messages were not handed over");
    // A different cursor starts a new sync, in which the device names its backlogs.
    assert!(feed.asks(3, (0, 0), &[]));
    assert_eq!(feed.from().backlogs, [].into());
}

#[test]
fn changes_during_a_read_are_replayed() {
    let mut feed = Feed::new();
    assert!(feed.asks(1, (0, 0), &[]));
    assert!(!feed.asks(2, (0, 0), &[]), "one at a time");
    assert_eq!(feed.applied(&message(8, 9), USER), PushAction::Nothing);
    assert_eq!(feed.finds(Some(1), 7, false, &[]), Some(Next::Replay));
    assert!(feed.has_skipped_changes());
    assert_eq!(feed.applied(&message(8, 9), USER), PushAction::Event);
    assert_eq!(feed.applied(&message(9, 9), USER), PushAction::Event);
}

#[test]
fn superseded_read_is_not_mistaken_for_a_later_one() {
    let mut feed = live(5, &[]);
    assert_eq!(feed.applied(&account(6), USER), PushAction::Read);
    let overtaken = feed.from().read;
    assert!(feed.asks(2, (5, 0), &[]));
    assert_eq!(feed.applied(&message(7, 9), USER), PushAction::Nothing);
    assert_eq!(feed.missed(), PushAction::Nothing);
    assert_eq!(feed.finds(Some(2), 6, false, &[]), Some(Next::Read));
    assert_eq!(feed.found(None, found(overtaken, 6, false, &[])), None, "it lacks the message");
    assert!(!feed.failed(None, overtaken));
    assert_eq!(feed.finds(None, 7, false, &[]), Some(Next::Replay));
}

#[test]
fn read_of_an_earlier_login_is_discarded() {
    let mut feed = Feed::new();
    assert!(feed.asks(1, (0, 0), &[]));
    let earlier = feed.from().read;
    feed.reset();
    assert!(feed.asks(1, (0, 0), &[]));
    assert_eq!(feed.found(Some(1), found(earlier, 6, false, &[])), None);
}

#[test]
fn partial_sync_waits_for_the_next_request() {
    let mut feed = Feed::new();
    assert!(feed.asks(1, (0, 0), &[]));
    assert_eq!(feed.finds(Some(1), 4, true, &[]), Some(Next::Nothing));
    assert_eq!(feed.applied(&message(9, 9), USER), PushAction::Nothing);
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
    assert_eq!(feed.applied(&account(6), USER), PushAction::Read);
    assert_eq!(feed.finds(None, 6, false, &[9]), Some(Next::Replay));
    assert_eq!(feed.applied(&message(7, 9), USER), PushAction::Read, "it has a backlog");
    assert_eq!(feed.finds(None, 7, false, &[9]), Some(Next::Replay));
    assert_eq!(feed.missed(), PushAction::Read);
    assert_eq!(feed.missed(), PushAction::Nothing);
    assert_eq!(feed.finds(None, 7, false, &[]), Some(Next::Read), "once more, for what was missed meanwhile");
    assert_eq!(feed.finds(None, 7, false, &[]), Some(Next::Replay));
}

#[test]
fn failed_read_is_retried_only_for_a_push() {
    let mut feed = live(5, &[]);
    assert_eq!(feed.applied(&account(6), USER), PushAction::Read);
    assert!(feed.failed(None, feed.read));
    assert!(feed.retry() && !feed.retry());
    let mut feed = Feed::new();
    assert!(feed.asks(1, (0, 0), &[]));
    assert!(!feed.failed(Some(1), feed.read) && !feed.retry());
}

#[test]
fn read_is_repeated_if_a_backlog_was_fetched_meanwhile() {
    let mut feed = live(5, &[9]);
    assert_eq!(feed.applied(&account(6), USER), PushAction::Read);
    assert!(!feed.handed_over(9, 6, 0));
    assert_eq!(feed.finds(None, 6, false, &[9]), Some(Next::Again));
    assert_eq!((feed.from().cursor, feed.from().backlogs.len()), (5, 0));
    assert_eq!(feed.finds(None, 6, false, &[]), Some(Next::Replay));
    assert_eq!(feed.applied(&message(7, 9), USER), PushAction::Event, "its backlog is gone");
    // The same happens when a client requests a sync and unread messages at once.
    let mut feed = Feed::new();
    assert!(feed.asks(1, (5, 7), &[8, 9]));
    assert!(feed.handed_over(8, 6, 1), "this one keeps its backlog");
    assert!(!feed.handed_over(9, 6, 0));
    assert_eq!(feed.finds(Some(1), 6, true, &[8, 9]), Some(Next::Again));
    assert_eq!((feed.limit(Some(1)), feed.from().backlogs), (7, BTreeSet::from([8])));
    assert_eq!(feed.finds(Some(1), 6, false, &[8]), Some(Next::Replay));
    assert_eq!(feed.applied(&message(7, 9), USER), PushAction::Event);
    // Messages that are handed over between two reads make no result void.
    assert!(!feed.handed_over(8, 7, 0));
    assert_eq!(feed.applied(&account(8), USER), PushAction::Read);
    assert_eq!(feed.finds(None, 8, false, &[]), Some(Next::Replay));
}

#[test]
fn reading_on_another_device_clears_the_backlog() {
    let mut feed = live(5, &[8, 9]);
    assert_eq!(feed.applied(&message(6, 9), USER), PushAction::Read);
    assert_eq!(feed.finds(None, 6, false, &[8]), Some(Next::Replay));
    assert_eq!(feed.applied(&message(7, 9), USER), PushAction::Event);
    // A message that arrives during a read has a higher change number than the result.
    assert_eq!(feed.applied(&message(8, 8), USER), PushAction::Read);
    assert_eq!(feed.applied(&message(9, 8), USER), PushAction::Nothing);
    assert_eq!(feed.finds(None, 8, false, &[]), Some(Next::Replay));
    assert_eq!((feed.from().cursor, feed.from().backlogs.len()), (8, 0));
}

#[test]
fn node_lagging_the_cursor_does_not_clear_the_backlog() {
    let mut feed = Feed::new();
    assert!(feed.asks(1, (100, 0), &[9]));
    assert_eq!(feed.finds(Some(1), 100, false, &[9]), Some(Next::Replay));
    assert!(feed.handed_over(9, 90, 0));
    assert!(!feed.handed_over(9, 100, 0));
    // The cursor of another history says nothing about this one.
    assert!(feed.asks(2, (100, 0), &[9]));
    feed.found(Some(2), Found { resync: true, ..found(feed.read, 50, false, &[9]) });
    assert!(!feed.handed_over(9, 50, 0));
}

#[test]
fn backlog_remains_until_all_messages_are_fetched() {
    let mut feed = live(5, &[9]);
    assert!(feed.handed_over(9, 5, 2), "some were left");
    feed.applied(&message(6, 9), USER);
    assert!(feed.handed_over(9, 5, 0), "one came meanwhile");
    assert!(!feed.handed_over(9, 6, 0));
    assert_eq!(feed.from().backlogs.len(), 0);
    assert!(!feed.handed_over(7, 6, 0));
}

#[test]
fn backlog_summary_is_updated_without_a_read() {
    let mut feed = live(5, &[9]);
    assert_eq!(feed.applied(&message(6, 9), USER), PushAction::Read);
    let summaries = vec![Summary { conversation: 9, last_number: 6, unread: 4, ..Summary::default() }];
    feed.found(None, Found { summaries, ..found(feed.read, 6, false, &[9]) });
    assert_eq!(feed.applied(&message(7, 9), USER), PushAction::Summary(9));
    assert_eq!(feed.applied(&message(8, 9), 1), PushAction::Summary(9), "an own message is not unread");
    assert_eq!(feed.backlog_summary(9).map(|summary| (summary.last_number, summary.unread)), Some((8, 5)));
    assert_eq!(feed.applied(&account(9), USER), PushAction::Read);
    feed.found(None, Found { outdates_summaries: true, ..found(feed.read, 9, false, &[9]) });
    assert_eq!(feed.applied(&message(10, 9), USER), PushAction::Read);
}

#[test]
fn room_changes_are_pushed_only_to_members_and_above_their_floor() {
    let deleted = |id, conversation, number| Effect {
        id,
        audience: [].into(),
        scope: Scope::Room(conversation),
        kind: EffectKind::Deleted { conversation, number },
    };
    let mut feed = Feed::new();
    assert!(feed.asks(1, (0, 0), &[]));
    feed.found(Some(1), Found { floors: vec![(7, 3)], ..found(feed.read, 5, false, &[]) });
    assert_eq!(feed.applied(&deleted(6, 8, 4), USER), PushAction::Nothing);
    assert_eq!(feed.applied(&deleted(7, 7, 3), USER), PushAction::Nothing);
    assert_eq!(feed.applied(&deleted(8, 7, 4), USER), PushAction::Event);
    let removed =
        Effect { kind: EffectKind::Membership { conversation: 7, user: USER, is_member: false }, ..account(9) };
    assert_eq!(feed.applied(&removed, USER), PushAction::Read);
    assert_eq!(feed.applied(&deleted(10, 7, 5), USER), PushAction::Nothing);
    assert!(!feed.follows(7));
}
