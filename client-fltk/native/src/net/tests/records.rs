//! Driver tests of synced records and the writes that change them.

use client_core::command::Command;
use client_core::model::Record;
use wire::v2::{Request, request};

use super::mock_node::{Node, TABLE};
use super::{Program, on_disk};

#[test]
fn pending_record_survives_a_restart_and_is_replaced_by_the_synced_one() {
    let (node, directory) = (Node::start(), tempfile::tempdir().unwrap());
    let mut al = Program::signed_up(on_disk(&node, &directory), "al");
    al.stores("al", "a note", 1);
    node.set_record(al.model.me(), 1, 7);
    al.until("the push", |al| al.model.record(TABLE, 1) == 7);

    node.state().stale = true;
    node.cut();
    al.until("no majority", |al| al.model.link.stale);
    let request = Request::ViewLimit(request::ViewLimit { view_limit: 3, seq: 0 });
    al.driver.send(Command::write(request, Some(Record { table: TABLE.into(), key: 1, value: 8 }))).unwrap();
    al.until("the pending record", |al| al.model.record(TABLE, 1) == 8);
    drop(al);
    let mut al = Program::start(on_disk(&node, &directory));
    al.until("the pending record", |al| al.model.record(TABLE, 1) == 8);

    // The write changes no record in the mock, so no push ends it.
    node.state().stale = false;
    node.cut();
    al.until("the write to end", |al| al.model.outbox.is_empty());
    assert_eq!(al.model.record(TABLE, 1), 7);
    al.stores("al", "the next sequence number", 2);
}
