//! Tests of the feature `network`.

use wire::device::{Endpoint, Event, Refusal, Sealed};
use wire::time::Millis;

use crate::flash::Flash;
use crate::node::Node;
use crate::{Board, CHAT, on_serial_link};

type Networked = Board<Sealed<'static>, 1024>;

fn start(flash: &Flash<1024>) -> Networked {
    let mut board = Board::start(Sealed::new, flash);
    board.endpoint.set_servers("first.lan, 10.0.0.2:6000").expect("the addresses are valid");
    board
}

fn cluster_of(members: impl IntoIterator<Item = impl Into<String>>) -> Node {
    let mut node = on_serial_link();
    node.members = members.into_iter().map(Into::into).collect();
    node
}

/// Addresses of the next `count` connection attempts, none of which succeeds.
fn attempts(board: &mut Networked, count: usize) -> Vec<String> {
    let device = &mut board.endpoint;
    let mut now = Millis::default();
    let mut addresses = Vec::new();
    while addresses.len() < count {
        match device.poll(now) {
            Some(Event::Store) => device.stored(),
            Some(Event::Connect { .. }) => {
                addresses.push(device.server().expect("servers are set").to_string());
                device.handle_closed();
            }
            Some(_) => {}
            None => now = device.poll_timeout().expect("the device is awake"),
        }
    }
    addresses
}

#[test]
fn learned_servers_survive_a_reset_and_come_after_the_configured_ones() {
    let flash = Flash::new();
    assert_eq!(attempts(&mut start(&flash), 3), ["first.lan:5555", "10.0.0.2:6000", "first.lan:5555"]);

    let mut node = cluster_of(["10.0.0.2:6000", "not an address", "[fd00::3]:5555"]);
    start(&flash).run(&mut node, 1000).unwrap();
    assert_eq!(
        attempts(&mut start(&flash), 4),
        ["first.lan:5555", "10.0.0.2:6000", "[fd00::3]:5555", "first.lan:5555"]
    );
}

#[test]
fn full_queue_leaves_space_for_the_longest_list() {
    let flash = Flash::new();
    let mut board = start(&flash);
    let mut queued = 0;
    while board.endpoint.send(CHAT, "21.5") != Err(Refusal::Full) {
        queued += 1;
    }
    let mut node = cluster_of((10..30).map(|number| format!("192.168.100.1{number}:5555")));
    board.run(&mut node, 10_000).unwrap();
    assert_eq!(node.texts_of_device().len(), queued);
    assert_eq!(attempts(&mut start(&flash), 12)[10..], ["192.168.100.118:5555", "first.lan:5555"]);
}

#[test]
fn unchanged_list_costs_no_flash_write() {
    let flash = Flash::new();
    let mut node = cluster_of(["10.0.0.7:5555"]);
    let mut board = start(&flash);
    board.run(&mut node, 1000).unwrap();
    flash.0.borrow_mut().power = Some(0);
    board.endpoint.device().handle_closed();
    assert!(board.run(&mut node, 10_000).is_some() && node.resumes == 2);
}

#[test]
fn malformed_list_is_refused() {
    let mut board = start(&Flash::new());
    for list in ["", " , ", "host:", "host:0", "host:65536", ":5555", "fd00::1", "samira://host:5555", "[]:1", "a b/c"]
    {
        assert!(board.endpoint.set_servers(list).is_err(), "{list}");
    }
}
