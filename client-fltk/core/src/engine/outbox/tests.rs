//! The outbox by itself, without a connection.

use std::assert_matches;

use wire::v2::request;

use super::*;
use crate::model::orphaned::ORPHANED_ID_MIN;
use crate::model::{Account, Message, MessageSource, Record};
use crate::store::Identity;

/// Profile of a device that is logged in, with a message in its outbox under the key 1.
fn queued() -> (Local, Outbox) {
    let mut local = Local::default();
    local.set_identity(Identity { device: 70, ..Identity::default() });
    local.change(Delta::Account(Account { user: 7, ..Account::default() }));
    let mut outbox = Outbox::restored(&mut local);
    outbox.logged_in(&mut local, &Session { user: 7, device: 70, ..Session::default() }, true);
    let write = Write::send(Target::Conversation(1), "hello".into());
    outbox.queue(&mut local, Ticket(1), write);
    (local, outbox)
}

/// Sends two messages, and refuses the first for lack of disk space.
fn refused_for_a_full_disk() -> (Local, Outbox) {
    let (mut local, mut outbox) = queued();
    outbox.queue(&mut local, Ticket(2), Write::send(Target::Conversation(1), "later".into()));
    outbox.number(&mut local);
    answer(&mut local, &mut outbox, &disk_full());
    (local, outbox)
}

fn delete(conversation: u64, numbers: Vec<u64>) -> Write {
    Write::new(Request::Delete(request::Delete { conversation, numbers, seq: 0 }), None)
}

/// Profile whose only unanswered write sets the record 3 of the table `t` to 5, under the key 2.
fn with_record() -> (Local, Outbox) {
    let (mut local, mut outbox) = queued();
    outbox.discard(&mut local, Ticket(9), 1);
    local.take_answers();
    let request = Request::ViewLimit(request::ViewLimit { view_limit: 4, seq: 99 });
    outbox.queue(&mut local, Ticket(2), Write::new(request, Some(Record { table: "t".into(), key: 3, value: 5 })));
    assert_eq!(local.model.record("t", 3), 5);
    outbox.number(&mut local);
    (local, outbox)
}

fn disk_full() -> Reply<'static> {
    Reply::Error(wire::v2::reply::Error { code: Code::DiskFull, ..Default::default() })
}

/// Answers the oldest unanswered write.
fn answer(local: &mut Local, outbox: &mut Outbox, reply: &Reply<'_>) {
    while outbox.poll_send(&local.model, local.now()).is_some() {}
    let seq = *outbox.numbers.keys().min().unwrap();
    outbox.answered(local, seq, false, Some(reply));
    outbox.number(local);
}

fn states(local: &Local) -> Vec<WriteState> {
    local.model.outbox.values().map(|outgoing| outgoing.state.clone()).collect()
}

#[test]
fn disk_full_retries_messages_in_order_without_blocking_other_writes() {
    use WriteState::{Queued, Sent};
    let (mut local, mut outbox) = refused_for_a_full_disk();
    answer(&mut local, &mut outbox, &disk_full());
    outbox.queue(&mut local, Ticket(3), delete(1, vec![1]));
    outbox.number(&mut local);
    assert_eq!(states(&local), [Queued, Queued, Sent]);
    outbox.handle_timeout(outbox.retry_at().unwrap());
    outbox.number(&mut local);
    assert_eq!(states(&local), [Sent, Queued, Sent]);
}

#[test]
fn a_refused_message_is_not_retried_after_a_later_one_was_stored() {
    let (mut local, mut outbox) = refused_for_a_full_disk();
    answer(&mut local, &mut outbox, &Reply::Sent(Default::default()));
    assert_matches!(states(&local)[0], WriteState::Refused(_));
    assert_eq!(outbox.retry_at(), None);
}

#[test]
fn write_can_be_cancelled_only_before_it_has_a_sequence_number() {
    let (mut local, mut outbox) = queued();
    outbox.discard(&mut local, Ticket(2), 1);
    let cancelled = Err(Failure::Cancelled);
    assert_eq!(local.take_answers(), [(1, cancelled), (2, Ok(Answer::Done))]);

    let (mut local, mut outbox) = queued();
    outbox.number(&mut local);
    outbox.discard(&mut local, Ticket(2), 1);
    assert_eq!(local.take_answers(), [(2, Err(Failure::TooLate))]);
}

#[test]
fn history_change_refuses_pending_deletions() {
    let (mut local, mut outbox) = queued();
    outbox.queue(&mut local, Ticket(2), delete(1, vec![4]));
    outbox.number(&mut local);
    let clear = Request::Clear(request::Clear { conversation: 1, upto: 4, seq: 0 });
    outbox.queue(&mut local, Ticket(3), Write::new(clear, None));
    outbox.history_changed(&mut local);
    outbox.number(&mut local);
    let refused = Err(Failure::Refused(Refusal { code: Code::NoSuchConversation, text: GONE.to_owned() }));
    assert_eq!(local.take_answers(), [(2, refused.clone()), (3, refused)]);
    let sent: Vec<_> = std::iter::from_fn(|| outbox.poll_send(&local.model, local.now())).map(|due| due.1).collect();
    assert_eq!(sent, [Purpose::Write { seq: 1, blank: false }, Purpose::Write { seq: 2, blank: true }]);
}

#[test]
fn encoded_write_is_sent_with_the_assigned_sequence_number() {
    let (mut local, mut outbox) = with_record();
    // This request refers to no id, so it stays valid in any history.
    outbox.history_changed(&mut local);
    let (request, _) = outbox.poll_send(&local.model, local.now()).unwrap();
    assert_eq!(request, Request::ViewLimit(request::ViewLimit { view_limit: 4, seq: 1 }));
}

#[test]
fn invalid_requests_are_not_queued() {
    let long = "x".repeat(REQUEST_BYTES_MAX);
    for write in [
        delete(ORPHANED_ID_MIN, vec![1]),
        delete(1, Vec::new()),
        delete(1, vec![1; ITEMS_PER_REQUEST_MAX + 1]),
        Write::new(Request::Nickname(request::Nickname { nickname: &long, seq: 0 }), None),
        Write::new(Request::Logout(request::Nothing {}), None),
    ] {
        let (mut local, mut outbox) = queued();
        outbox.queue(&mut local, Ticket(2), write.clone());
        assert_matches!(local.take_answers()[..], [(2, Err(Failure::NotNow(_)))], "{write:?}");
    }
}

#[test]
fn unknown_queued_request_is_sent_as_a_no_op() {
    let (mut local, mut outbox) = with_record();
    // The key `df` is beyond the table of keys, and `90` is an empty dictionary.
    local.model.outbox.get_mut(&2).unwrap().write =
        Write::Request { request: EncodedRequest(vec![0xdf, 0xff, 0x90]), record: None };
    let sent = outbox.poll_send(&local.model, local.now());
    assert_eq!(sent, Some((blank(1), Purpose::Write { seq: 1, blank: true })));
    outbox.answered(&mut local, 1, true, Some(&Reply::Done(Default::default())));
    assert!(local.model.outbox.is_empty());
}

#[test]
fn record_of_an_applied_write_is_shown_until_a_later_sync_ends() {
    let (mut local, mut outbox) = with_record();
    outbox.sync_requested();
    answer(&mut local, &mut outbox, &Reply::Done(Default::default()));
    assert_eq!(local.take_answers(), [(2, Ok(Answer::Done))]);
    outbox.synced(&mut local, &Changes::default());
    assert!(outbox.needs_sync(), "that sync began before the write was applied");

    let mut outbox = Outbox::restored(&mut local);
    outbox.sync_requested();
    outbox.synced(&mut local, &Changes { more: true, ..Changes::default() });
    outbox.synced(&mut local, &Changes { stale: true, ..Changes::default() });
    // Another device has changed the record again.
    local.change(Delta::Record(Record { table: "t".into(), key: 3, value: 6 }));
    assert_eq!(local.model.record("t", 3), 5);
    outbox.synced(&mut local, &Changes::default());
    assert_eq!((local.model.record("t", 3), outbox.is_busy()), (6, false));
}

#[test]
fn record_of_a_refused_write_is_dropped() {
    let (mut local, mut outbox) = with_record();
    answer(&mut local, &mut outbox, &disk_full());
    assert_matches!(local.take_answers()[..], [(2, Err(Failure::Refused(_)))]);
    assert_eq!((local.model.record("t", 3), outbox.needs_sync()), (0, false));
}

#[test]
fn write_is_retried_with_the_same_sequence_number() {
    let (mut local, mut outbox) = queued();
    outbox.number(&mut local);
    let (now, model) = (local.now(), local.model.clone());
    let first = outbox.poll_send(&model, now);
    assert!(first.is_some() && outbox.poll_send(&model, now).is_none());
    outbox.writes.handle_lost();
    outbox.logged_in(&mut local, &Session { user: 7, device: 70, ..Session::default() }, true);
    assert_eq!(outbox.poll_send(&model, now), first);
}

fn queue_alarm(local: &mut Local, outbox: &mut Outbox) {
    let crate::command::Command::Write(alarm) = crate::command::Command::raise_alarm(5, "Fire", false) else {
        unreachable!()
    };
    outbox.queue(local, Ticket(99), alarm);
}

fn error(code: Code, retry_ms: u64) -> Reply<'static> {
    Reply::Error(wire::v2::reply::Error { code, retry_ms, text: "" })
}

/// Sends what is due, and answers each write with `reply`. Returns the names of the requests.
fn exchange(local: &mut Local, outbox: &mut Outbox, reply: impl Fn(&str) -> Reply<'static>) -> Vec<&'static str> {
    outbox.give_up_late_alarms(local);
    outbox.number(local);
    let mut sent = Vec::new();
    while let Some((request, Purpose::Write { seq, blank })) = outbox.poll_send(&local.model, local.now()) {
        sent.push((request.name(), seq, blank));
    }
    for &(name, seq, blank) in &sent {
        outbox.answered(local, seq, blank, Some(&reply(name)));
    }
    sent.into_iter().map(|(name, ..)| name).collect()
}

/// The reply of a node that accepts everything, and whose blanks find their numbers unused.
fn accepting(name: &str) -> Reply<'static> {
    if name == "clear" { error(Code::NoSuchConversation, 0) } else { Reply::Sent(wire::v2::reply::Sent::default()) }
}

#[test]
fn alarm_is_sent_before_queued_messages() {
    let (mut local, mut outbox) = queued();
    queue_alarm(&mut local, &mut outbox);
    assert_eq!(exchange(&mut local, &mut outbox, accepting), ["alarm", "send"]);
}

#[test]
fn alarm_overtakes_a_full_pipeline_of_rate_limited_messages_which_keep_their_order() {
    let (mut local, mut outbox) = queued();
    for ticket in 2..=WRITES_MAX as u64 + 10 {
        outbox.queue(&mut local, Ticket(ticket), Write::send(Target::Conversation(1), "later".into()));
    }
    exchange(&mut local, &mut outbox, |_| error(Code::Busy, 60_000));
    assert!(exchange(&mut local, &mut outbox, accepting).is_empty());

    queue_alarm(&mut local, &mut outbox);
    assert_eq!(exchange(&mut local, &mut outbox, accepting), ["clear"; WRITES_MAX]);
    outbox.number(&mut local);
    let keys = Vec::from_iter(outbox.numbers.values().copied());
    assert!(local.model.outbox[&keys[0]].write.is_urgent());
    assert_eq!(keys[1..], Vec::from_iter(1..WRITES_MAX as u64));
}

#[test]
fn overtaken_message_that_was_stored_after_all_is_not_sent_again() {
    let (mut local, mut outbox) = queued();
    exchange(&mut local, &mut outbox, |_| error(Code::Busy, 60_000));
    queue_alarm(&mut local, &mut outbox);
    let stored = |_: &str| Reply::Sent(wire::v2::reply::Sent { conversation: 1, number: 4, id: 9 });
    assert_eq!(exchange(&mut local, &mut outbox, stored), ["clear", "alarm"]);
    assert_eq!(states(&local), [WriteState::Stored { conversation: 1, number: 4 }]);
}

#[test]
fn overtaken_message_is_sent_again_after_a_restart_that_has_lost_the_reply_to_its_blank() {
    let (mut local, mut outbox) = queued();
    exchange(&mut local, &mut outbox, |_| error(Code::Busy, 60_000));
    queue_alarm(&mut local, &mut outbox);
    outbox.number(&mut local);

    let mut outbox = Outbox::restored(&mut local);
    outbox.logged_in(&mut local, &Session { user: 7, device: 70, last_seq: 1, ..Session::default() }, true);
    assert_eq!(exchange(&mut local, &mut outbox, accepting), ["clear", "alarm"]);
    assert_eq!(exchange(&mut local, &mut outbox, accepting), ["send"]);
}

#[test]
fn overtaken_message_is_sent_again_after_a_restart_although_the_alarm_was_withdrawn() {
    let (mut local, mut outbox) = queued();
    exchange(&mut local, &mut outbox, |_| error(Code::Busy, 60_000));
    queue_alarm(&mut local, &mut outbox);
    outbox.number(&mut local);
    outbox.discard(&mut local, Ticket(10), 2);

    let mut outbox = Outbox::restored(&mut local);
    outbox.logged_in(&mut local, &Session { user: 7, device: 70, last_seq: 1, ..Session::default() }, true);
    // The node repeats its reply to the blank for any request with that number.
    exchange(&mut local, &mut outbox, |_| error(Code::NoSuchConversation, 0));
    assert_eq!(states(&local), [WriteState::Queued]);
}

#[test]
fn overtaken_messages_keep_their_order_after_a_restart_although_the_alarm_has_left_the_outbox() {
    let (mut local, mut outbox) = queued();
    outbox.number(&mut local);
    queue_alarm(&mut local, &mut outbox);
    outbox.queue(&mut local, Ticket(3), Write::send(Target::Conversation(1), "later".into()));
    exchange(&mut local, &mut outbox, |_| error(Code::Busy, 60_000));

    // The first message is queued again and the alarm is stored, but the blank for the second message is lost.
    outbox.number(&mut local);
    while outbox.poll_send(&local.model, local.now()).is_some() {}
    outbox.answered(&mut local, 1, true, Some(&accepting("clear")));
    outbox.answered(&mut local, 2, false, Some(&accepting("alarm")));

    let mut outbox = Outbox::restored(&mut local);
    outbox.logged_in(&mut local, &Session { user: 7, device: 70, last_seq: 2, ..Session::default() }, true);
    assert_eq!(exchange(&mut local, &mut outbox, accepting), ["clear"]);
    outbox.number(&mut local);
    assert_eq!(Vec::from_iter(outbox.numbers.values().copied()), [1, 3]);
}

/// Restarts while the write with the number 1 is unanswered, and the stored copy of the message with the number 2 has
/// arrived. The cluster then reports `last_seq`.
fn restarted_after_an_echo(last_seq: u64) -> (Local, Outbox) {
    let (mut local, mut outbox) = queued();
    outbox.discard(&mut local, Ticket(9), 1);
    outbox.queue(&mut local, Ticket(2), delete(1, vec![4]));
    outbox.queue(&mut local, Ticket(3), Write::send(Target::Conversation(1), "later".into()));
    outbox.number(&mut local);
    let message = Message { number: 5, sender: 7, seq: 2, text: "later".into(), ..Message::default() };
    local.change(Delta::Message { conversation: 1, message, source: MessageSource::Stream });
    assert_eq!(states(&local), [WriteState::Sent]);

    let mut outbox = Outbox::restored(&mut local);
    outbox.logged_in(&mut local, &Session { user: 7, device: 70, last_seq, ..Session::default() }, true);
    (local, outbox)
}

#[test]
fn unanswered_write_gets_its_reply_after_a_restart_although_later_messages_were_echoed() {
    let (mut local, mut outbox) = restarted_after_an_echo(2);
    assert_eq!(states(&local), [WriteState::Sent]);
    exchange(&mut local, &mut outbox, |_| Reply::Done(Default::default()));
    assert!(local.model.outbox.is_empty());
    assert_eq!(outbox.writes.assign(), Some(3));
}

#[test]
fn unanswered_write_is_given_up_if_a_copy_of_the_profile_has_used_further_numbers() {
    let (local, outbox) = restarted_after_an_echo(3);
    assert!(local.model.outbox.is_empty());
    assert_eq!(outbox.writes.first_unanswered(), 4);
}

#[test]
fn alarm_is_given_up_after_two_minutes_even_across_a_restart() {
    for was_sent in [false, true] {
        let (mut local, mut outbox) = queued();
        outbox.discard(&mut local, Ticket(9), 1);
        queue_alarm(&mut local, &mut outbox);
        if was_sent {
            exchange(&mut local, &mut outbox, |_| error(Code::Undecided, 0));
        }
        assert_eq!(outbox.alarm_deadline(&local), Some(local.now().after(wire::limits::ALARM_DELAY_MS_MAX)));

        local.time.unix_ms += wire::limits::ALARM_DELAY_MS_MAX;
        let mut outbox = Outbox::restored(&mut local);
        outbox.logged_in(&mut local, &Session { user: 7, device: 70, ..Session::default() }, true);
        let expected: &[&str] = if was_sent { &["clear"] } else { &[] };
        assert_eq!(exchange(&mut local, &mut outbox, accepting), expected);
        assert!(local.model.outbox.is_empty());
    }
}

#[test]
fn discarded_alarm_is_not_sent_again_even_if_it_holds_a_number() {
    let (mut local, mut outbox) = queued();
    outbox.discard(&mut local, Ticket(9), 1);
    queue_alarm(&mut local, &mut outbox);
    exchange(&mut local, &mut outbox, |_| error(Code::Undecided, 0));
    outbox.discard(&mut local, Ticket(10), 2);

    let mut outbox = Outbox::restored(&mut local);
    outbox.logged_in(&mut local, &Session { user: 7, device: 70, ..Session::default() }, true);
    assert_eq!(exchange(&mut local, &mut outbox, accepting), ["clear"]);
}
