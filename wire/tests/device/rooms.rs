//! Tests of the feature `rooms`.

use wire::device::{Device, Event, Sealed, To};
use wire::v2::Code;

use crate::flash::Flash;
use crate::node::Node;
use crate::{Board, CHAT, HOUR_MS, on_serial_link, online};

const ROOM: u64 = 5_000_000_000;
const JOINED: Event = Event::Sent { conversation: 0, number: 0 };

#[test]
fn joins_and_messages_are_sent_in_queue_order() {
    let mut node = on_serial_link();
    let mut board = online(Sealed::new, &mut node);
    board.endpoint.send(CHAT, "before").unwrap();
    board.endpoint.join(ROOM).unwrap();
    board.endpoint.send(To::Conversation(ROOM), "after").unwrap();
    let sent = |number| Event::Sent { conversation: 1, number };
    assert_eq!(board.run(&mut node, 1000).unwrap(), [sent(1), JOINED, sent(3)]);
    assert_eq!((node.texts_of_device(), &node.joined), (vec!["before", "after"], &vec![ROOM]));
}

#[test]
fn power_loss_at_any_word_joins_once() {
    for cut in 0.. {
        let (mut node, flash) = (Node::default(), Flash::<512>::new());
        flash.0.borrow_mut().power = Some(cut);
        let mut boot = || {
            let mut board = Board::start(Device::new, &flash);
            if board.endpoint.state().note == 0 {
                board.endpoint.join(ROOM).unwrap();
                board.endpoint.send(To::Conversation(ROOM), "hello").unwrap();
                board.endpoint.set_note(1);
            }
            board.run(&mut node, 10_000)
        };
        let was_cut = boot().is_none();
        flash.0.borrow_mut().power = None;
        boot().expect("the power stays");
        assert_eq!((node.texts_of_device(), &node.joined), (vec!["hello"], &vec![ROOM]), "cut {cut}");
        if !was_cut {
            return;
        }
    }
}

#[test]
fn join_refused_by_an_older_node_does_not_block_later_messages() {
    let mut node = Node::default();
    let mut board = online(Device::new, &mut node);
    node.refusals.push_back(Code::UnknownRequest);
    board.endpoint.join(ROOM).unwrap();
    board.endpoint.send(CHAT, "next").unwrap();
    let expected = [Event::Refused(201), Event::Sent { conversation: 1, number: 1 }];
    assert_eq!(board.run(&mut node, HOUR_MS).unwrap(), expected);
}

#[test]
fn notices_advance_the_cursor_without_an_event_or_a_flash_write() {
    let (mut node, flash) = (Node::default(), Flash::<512>::new());
    node.add_notice("missed");
    node.add("hello", 0);
    node.add_notice("missed");
    let mut board = Board::start(Device::new, &flash);
    board.run(&mut node, 1000).unwrap();
    assert_eq!(node.texts_of_device(), ["re hello"]);

    // Any write to the flash now fails the run.
    flash.0.borrow_mut().power = Some(0);
    node.add_notice("pushed");
    assert_eq!(board.run(&mut node, 1000), Some(vec![]));
    assert_eq!(board.endpoint.state().cursor, 5);
}
