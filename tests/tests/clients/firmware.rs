//! Programs for a Cortex-M3 with 64 KiB of RAM, in QEMU, against real nodes.

use client_core::command::Command;
use client_core::model::Target;
use harness::board::emulated::{self, Board};
use harness::device::Device;
use harness::v2_client::Client;
use harness::{expect_reply, rooms, wait_until};
use rig::firmware;
use wire::codec::Codec;
use wire::v2::{Request, request};

#[test]
#[ignore = "firmware"]
fn sensor_readings_arrive_once_through_failover_resets_and_load() {
    harness::board::scenario::play();
}

/// Waits until alice has `count` messages with this text, her own included.
fn wait_text(alice: &mut Device, text: &str, count: usize) {
    wait_until(text, || {
        alice.turn();
        alice.received.iter().filter(|(.., received)| received == text).count() == count
    });
}

fn say(alice: &mut Device, text: &str) {
    alice.send(Command::Send { to: Target::Username("sensor".into()), text: text.into() });
}

#[test]
#[ignore = "firmware"]
fn c_firmware_chats_across_a_reset() {
    let (program, cluster) = (firmware::example("echo"), emulated::cluster(1));
    let mut board = Board::provisioned(&cluster.nodes[0]);
    let mut alice = Device::signed_up(&board.directory.path().join("alice"), &cluster.nodes[0], "alice");
    for text in ["grüß dich", "once more"] {
        board.switch_on(&program, &cluster.nodes);
        say(&mut alice, text);
        wait_text(&mut alice, text, 2);
    }
    wait_text(&mut alice, "hello from C", 1);
    assert_eq!(alice.received.len(), 5);
}

/// Runs the program that is built from the code blocks of docs/embedded.md. It lacks the feature `rooms`.
#[test]
#[ignore = "firmware"]
fn embedded_guide_builds_a_working_sensor() {
    let (program, cluster) = (firmware::example("thermometer"), emulated::cluster(1));
    let mut board = Board::provisioned(&cluster.nodes[0]);
    let mut alice = Device::signed_up(&board.directory.path().join("alice"), &cluster.nodes[0], "alice");
    board.switch_on(&program, &cluster.nodes);
    wait_text(&mut alice, "reading 1: 21 degrees", 1);

    let mut bob = Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "bob").unwrap();
    let room = board.create_room(&mut bob);
    let find = Request::Users(request::Users { pattern: "sensor", ..Default::default() });
    let sensor = bob.ask(find, expect_reply!(Users(found) => found.people[0].user)).unwrap();
    rooms::add(&mut bob, room, &[sensor]).unwrap();
    bob.send_text(room, "in the room").unwrap();

    say(&mut alice, "ping");
    wait_text(&mut alice, "pong", 1);
    board.wait_printed("says ping");
    assert_eq!(board.printed().matches(" says ").count(), 1, "nothing of the room is delivered");
}
