//! Driver tests of rooms. The mock node is one of a release without them.

use client_core::command::{Command, Failure};
use client_core::model::RoomSettings;
use wire::v2::Code;

use super::mock_node::Node;
use super::{Program, at};

#[test]
fn old_node_does_not_block_the_outbox_with_a_room_write() {
    let node = Node::start();
    let mut al = Program::signed_up(at(&node), "al");
    let created = al.ask(Command::create_room(&RoomSettings { name: "Lab".into(), ..Default::default() }, Vec::new()));
    assert!(matches!(created, Err(Failure::Refused(refusal)) if refusal.code == Code::NotYet));
    assert!(matches!(al.ask(Command::Rooms { pattern: String::new(), skip: 0, limit: 0 }), Err(Failure::NotNow(_))));
    assert!(al.model.link.lacks_rooms);
    al.stores("al", "a note", 1);
}
