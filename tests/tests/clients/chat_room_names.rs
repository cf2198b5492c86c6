//! What the name of a room means in `chat` once someone else has added the user to another room of that name.

use harness::cluster::Cluster;
use serde_json::Value;

use crate::chat_binary::{REFUSED, Ran, Terminal, signed_up};
use crate::chat_rooms::column;

fn run(person: &Terminal, command: &str) -> Ran {
    person.chat(&Vec::from_iter(command.split(' ')))
}

/// Runs `room create` with these arguments, and returns the id of the room.
fn create(person: &Terminal, arguments: &str) -> Value {
    column(person, &format!("room create {arguments}"), "room", "conversation").remove(0)
}

/// Id of the room in which a command stores a message.
fn stored_in(person: &Terminal, command: &str) -> Value {
    column(person, command, "stored", "conversation").remove(0)
}

/// Starts a cluster with the administrator ann, her room "lab" with bob in it, and eve. Returns the room's id too.
fn lab() -> (Cluster, [Terminal; 3], Value) {
    let (cluster, people) = signed_up(1, ["ann", "bob", "eve"]);
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    let lab = create(&people[0], "lab bob");
    (cluster, people, lab)
}

#[test]
fn name_keeps_meaning_the_first_room_in_every_command() {
    let (_cluster, [ann, bob, eve], lab) = lab();
    run(&bob, "room list").done();
    create(&eve, "LAB ann bob --public");

    assert_eq!(stored_in(&bob, "send room:lab hello"), lab);
    assert_eq!(column(&bob, "history #lab", "message", "text"), ["hello"]);
    assert_eq!(column(&bob, "search hello in:lab", "message", "text"), ["hello"]);
    for command in ["room show lab", "room join lab"] {
        assert_eq!(column(&bob, command, "room", "conversation")[0], lab, "{command}");
    }
    assert_eq!(column(&ann, "room set lab --topic mice", "room", "conversation")[0], lab);
    run(&ann, "admin invite create --room lab").done();
    assert_eq!(column(&ann, "admin invite list", "invitation", "rooms")[0][0], lab);
    run(&ann, "admin policy set message-days 30 --room lab --yes").done();
    run(&ann, "admin owner lab bob").done();
    assert_eq!(column(&bob, "room show lab", "room", "days"), [30]);
    assert_eq!(column(&bob, "room show lab", "room", "role"), ["owner"]);
}

#[test]
fn older_room_that_is_renamed_does_not_take_the_name() {
    let (_cluster, [ann, bob, eve]) = signed_up(1, ["ann", "bob", "eve"]);
    create(&eve, "chess bob");
    let lab = create(&ann, "lab bob");
    run(&bob, "room list").done();
    run(&eve, "room set chess --name lab").done();
    assert_eq!(stored_in(&bob, "send room:lab hello"), lab);
}

#[test]
fn alarm_reaches_the_alarm_room_even_if_the_other_room_came_first() {
    let (_cluster, [ann, bob, eve], _) = lab();
    create(&eve, "freezer bob");
    run(&bob, "room list").done();
    let freezer = create(&ann, "freezer bob");
    run(&ann, "alarm set freezer first-answer").done();
    assert_eq!(stored_in(&bob, "alarm raise freezer warm"), freezer);

    let new_profile = bob.with_profile("bob2");
    run(&new_profile, "login bob").done();
    assert_eq!(column(&new_profile, "alarm end freezer", "done", "conversation"), [freezer]);
}

#[test]
fn name_passes_to_another_room_only_by_the_users_choice() {
    let (_cluster, [ann, bob, eve], lab) = lab();
    assert_eq!(stored_in(&bob, "send room:lab hello"), lab);
    let other = create(&eve, "lab bob");
    for command in ["room set lab --name old".to_owned(), format!("room delete {lab} --yes")] {
        run(&ann, &command).done();
        run(&bob, "send room:lab secret").failed(REFUSED, "room prefer");
    }
    run(&bob, &format!("room prefer {other}")).done();
    assert_eq!(stored_in(&bob, "send room:lab hello"), other);
}

#[test]
fn room_that_the_user_creates_wins_over_one_that_they_were_added_to() {
    let (_cluster, [_, bob, eve], _) = lab();
    create(&eve, "ops bob");
    run(&bob, "room list").done();
    let own = create(&bob, "ops");
    assert_eq!(stored_in(&bob, "send room:ops hello"), own);
}

#[test]
fn room_cannot_take_the_place_of_an_id_or_a_person() {
    let (_cluster, [_, bob, eve], lab) = lab();
    create(&eve, &format!("{lab} bob"));
    assert_eq!(stored_in(&bob, &format!("send room:{lab} hello")), lab);

    run(&bob, "send ann private").done();
    create(&eve, "ann bob");
    assert_eq!(column(&bob, "search private in:ann", "message", "text"), ["private"]);
}

#[test]
fn administrator_is_not_led_to_the_only_room_of_that_name_that_they_are_in() {
    let (_cluster, [ann, bob, eve], _) = lab();
    create(&bob, "freezer");
    create(&eve, "freezer ann");
    run(&ann, "alarm set freezer first-answer").failed(REFUSED, "several rooms");
}

#[test]
fn logout_leaves_no_name_of_a_room_in_the_profile() {
    let (cluster, [_, bob, _], _) = lab();
    create(&bob, "redundancies");
    run(&bob, "logout").done();
    for entry in std::fs::read_dir(cluster.profile("bob")).unwrap() {
        let path = entry.unwrap().path();
        let bytes = std::fs::read(&path).unwrap_or_default();
        assert!(!String::from_utf8_lossy(&bytes).contains("redundancies"), "{}", path.display());
    }
}
