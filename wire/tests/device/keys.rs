//! Tests of keys that are refused, revoked and replaced.

use wire::device::{Device, Event, Key, Loss, Sealed};
use wire::v2::Code;

use crate::flash::Flash;
use crate::node::Node;
use crate::{Board, CHAT, New, on_serial_link};

const WITH_NEXT_KEY: New<Device<'static>> =
    |key, buffers, random| Device::new(&Key { device: key.device + 1, ..*key }, buffers, random);

#[test]
fn refusal_is_only_a_hint() {
    let mut node = on_serial_link();
    node.refuses_calls = true;
    let mut board = Board::start(Sealed::new, &Flash::<512>::new());
    board.endpoint.send(CHAT, "kept").unwrap();
    let events = board.run(&mut node, 60_000).unwrap();
    assert_eq!(events[1..3], [Event::Lost(Loss::KeyRefused), Event::Connect { attempt: 1 }]);
    assert!(events.len() < 50, "the attempts back off");

    node.refuses_calls = false;
    board.run(&mut node, 10_000).unwrap();
    assert_eq!(node.texts_of_device(), ["kept"]);
}

#[test]
fn refusal_cannot_end_an_open_connection() {
    let mut node = on_serial_link();
    let mut board = crate::online(Sealed::new, &mut node);
    node.refuse_last_call();
    board.endpoint.send(CHAT, "still here").unwrap();
    assert_eq!(board.run(&mut node, 1000).unwrap(), [Event::Sent { conversation: 1, number: 1 }]);
}

#[test]
fn new_key_sends_what_was_queued_offline_and_reports_what_may_have_been_sent() {
    let flash = Flash::<1024>::new();
    let mut node = Node::default();
    let mut board = Board::start(Device::new, &flash);
    board.run(&mut node, 1000).unwrap();
    node.refusals.push_back(Code::Revoked);
    board.endpoint.send(CHAT, "in flight").unwrap();
    assert_eq!(board.run(&mut node, 1000).unwrap(), [Event::Revoked]);
    for text in ["one", "two"] {
        board.endpoint.send(CHAT, text).unwrap();
    }
    board.run(&mut node, 1000).unwrap();

    let mut node = Node::default();
    let events = Board::start(WITH_NEXT_KEY, &flash).run(&mut node, 1000).unwrap();
    assert_eq!(events[0], Event::OutcomeUnknown(1));
    assert_eq!(node.texts_of_device(), ["one", "two"]);
}

#[test]
fn power_loss_at_any_word_before_a_key_change_duplicates_nothing() {
    for cut in 0.. {
        let flash = Flash::<512>::new();
        let mut old = Node::default();
        let mut board = Board::start(Device::new, &flash);
        board.endpoint.send(CHAT, "once").unwrap();
        board.journal.store(board.endpoint.record()).unwrap();
        flash.0.borrow_mut().power = Some(cut);
        let was_cut = board.run(&mut old, 1000).is_none();
        flash.0.borrow_mut().power = None;

        let mut new = Node::default();
        let events = Board::start(WITH_NEXT_KEY, &flash).run(&mut new, 1000).unwrap();
        let stored = old.texts_of_device().len() + new.texts_of_device().len();
        assert!(stored == 1 || (stored == 0 && events.contains(&Event::OutcomeUnknown(1))), "cut {cut}: {stored}");
        if !was_cut {
            return;
        }
    }
}

#[test]
fn key_of_another_cluster_sends_nothing_that_was_queued() {
    let flash = Flash::<1024>::new();
    let mut board = Board::start(Device::new, &flash);
    board.endpoint.sleep();
    board.endpoint.send(CHAT, "for conversation 1 of the old cluster").unwrap();
    board.run(&mut Node::default(), 1000).unwrap();

    let elsewhere: New<_> =
        |key, buffers, random| Device::new(&Key { device: 1, cluster: *b"fedcba9876543210", ..*key }, buffers, random);
    let mut node = Node::default();
    node.is_foreign = true;
    let events = Board::start(elsewhere, &flash).run(&mut node, 1000).unwrap();
    assert_eq!(events, [Event::OutcomeUnknown(1), Event::Connect { attempt: 0 }, Event::Online]);
}
