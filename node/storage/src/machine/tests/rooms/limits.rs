//! Limits of rooms, also against a faulty proposer, and reused sequence numbers.

use chat_state::features::rooms::settings::Settings;
use chat_state::features::{ConfigureRoom, CreateRoom, SetRole};
use wire::limits::{
    ITEMS_PER_REQUEST_MAX, NAME_CHARS_MAX, NAME_KEY_BYTES_MAX, ROOM_MEMBERS_MAX, ROOMS_BY_CHOICE_MAX,
    ROOMS_BY_OTHERS_MAX, ROOMS_PER_USER_MAX, TOPIC_BYTES_MAX,
};
use wire::replication::op::Auth;

use super::*;

#[test]
fn room_holds_exactly_the_maximum_of_members() {
    let (mut m, [ann, bob, cai]) = Fixture::with_users(["ann", "bob", "cai"]);
    let room = m.create_room(ann, PUBLIC, &[]);
    let others = m.add_accounts(ROOM_MEMBERS_MAX - 2);
    m.add_members(ann, room, others);
    m.refuse(ann, ops::set_role(room, &[bob, cai], Member), RoomRefusal::Full);
    m.accept(ann, ops::set_role(room, &[bob], Member));
    m.refuse(cai, ops::set_role(room, &[], Member), RoomRefusal::Full);
    m.accept(ann, ops::set_role(room, &[bob], Moderator));
    m.accept(bob, ops::set_role(room, &[], Out));
    m.accept(cai, ops::set_role(room, &[], Member));
}

#[test]
fn user_is_in_exactly_the_maximum_of_rooms() {
    let (mut m, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    let rooms: Vec<_> = (0..ROOMS_BY_CHOICE_MAX).map(|_| m.create_room(ann, PRIVATE, &[])).collect();
    let town = m.create_room(bob, PUBLIC, &[]);
    for (user, op) in [
        (ann, ops::create(PRIVATE, &[])),
        (bob, ops::create(PRIVATE, &[ann])),
        (ann, ops::set_role(town, &[], Member)),
        (bob, ops::set_role(town, &[ann], Member)),
    ] {
        m.refuse(user, op, RoomRefusal::TooManyRooms("ann".into()));
    }
    // Neither a room that the user has left nor a deleted one counts.
    m.accept(ann, ops::set_role(rooms[0], &[], Out));
    m.accept(ann, ops::set_role(town, &[], Member));
    let delete = m.configure(rooms[1], Room { gone: true, ..PRIVATE });
    m.accept(ann, delete);
    m.accept(ann, ops::create(PRIVATE, &[]));
}

#[test]
fn others_cannot_use_up_the_rooms_of_a_user() {
    let (mut m, [victim, bully, head]) = Fixture::with_users(["victim", "bully", "head"]);
    m.apply(as_operator(EncodedOp::new(&chat_state::features::Administer::SetAdmin { user: head, admin: true })));
    let too_many = || RoomRefusal::TooManyRooms("victim".into());
    let town = m.create_room(head, PUBLIC, &[]);
    for _ in 0..ROOMS_BY_OTHERS_MAX {
        let room = m.create_room(bully, PRIVATE, &[victim]);
        m.write(bully, ops::set_role(room, &[], Out));
    }
    m.refuse(bully, ops::create(PRIVATE, &[victim]), too_many());

    m.accept(victim, ops::set_role(town, &[], Member));
    for _ in ROOMS_BY_OTHERS_MAX + 1..ROOMS_BY_CHOICE_MAX {
        m.create_room(victim, PRIVATE, &[]);
    }
    m.refuse(victim, ops::create(PRIVATE, &[]), too_many());

    for _ in ROOMS_BY_CHOICE_MAX..ROOMS_PER_USER_MAX {
        let room = m.create_room(head, PRIVATE, &[]);
        m.accept(head, ops::set_role(room, &[victim], Member));
    }
    m.refuse(head, ops::create(PRIVATE, &[victim]), too_many());
}

#[test]
fn replicas_check_the_bounds_again() {
    let (mut m, [ann]) = Fixture::with_users(["ann"]);
    let room = m.create_room(ann, PRIVATE, &[]);
    let base =
        Settings { name: "a", search: "a", topic: "", public: false, history: false, announce: false, archived: false };
    for (excess, expected) in [(0, None), (1, Some(Refusal::Malformed))] {
        let [name, search, topic] =
            [NAME_CHARS_MAX, NAME_KEY_BYTES_MAX, TOPIC_BYTES_MAX].map(|max| "x".repeat(max + excess));
        for settings in
            [Settings { name: &name, ..base }, Settings { search: &search, ..base }, Settings { topic: &topic, ..base }]
        {
            assert_eq!(m.attempt(ann, EncodedOp::new(&CreateRoom { settings, users: Vec::new() })), expected);
            let configure = ConfigureRoom { room, seen: m.stored(room).changed, settings: Some(settings) };
            assert_eq!(m.attempt(ann, EncodedOp::new(&configure)), expected);
        }
        let users = vec![ann; ITEMS_PER_REQUEST_MAX + excess];
        assert_eq!(m.attempt(ann, EncodedOp::new(&CreateRoom { settings: base, users: users.clone() })), expected);
        assert_eq!(m.attempt(ann, EncodedOp::new(&SetRole { room, users, role: Member, demote: false })), expected);
    }
}

#[test]
fn reused_sequence_number_does_not_acknowledge_another_write() {
    let (mut m, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    let send = |room, text| ops::send(Chat::Id(room), text);
    // The text of the message equals that of the first notice.
    let writes = [
        ops::create(PRIVATE, &[]),
        ops::create(Room { name: "other", ..PRIVATE }, &[]),
        send(1, PRIVATE.name),
        send(1, "other"),
        send(2, "other"),
        ops::send_to("bob", "other"),
        ops::set_role(1, &[bob], Member),
    ];
    let outcomes = writes.clone().map(|op| m.write(ann, op));
    for (seq, first) in (1..).zip(outcomes) {
        for (own_seq, op) in (1..).zip(&writes) {
            let expected = if own_seq == seq { first.clone() } else { refused(Refusal::NumberTaken) };
            let retried = m.apply(op.command(Auth::Sequenced { device: device_of(ann), seq }));
            assert_eq!(retried, expected, "write {own_seq} under number {seq}");
        }
    }
}
