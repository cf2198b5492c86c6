//! Who may do what in a room, and who owns it.

use chat_state::room::RoomState;

use super::*;

const ROLES: [Role; 5] = [Banned, Out, Member, Moderator, Owner];

/// Checks that exactly the roles from `least` on may make a write. It takes the room and the id of a user with the role
/// `target`, who has posted message 2. The actor has posted message 3.
#[track_caller]
fn check(
    m: &mut Fixture,
    (settings, target): (Room<'_>, Role),
    least: Option<Role>,
    write: impl Fn(&Fixture, u64, u64) -> EncodedOp,
    is_done: impl Fn(&Fixture, u64, u64) -> bool,
) {
    let [founder, actor, other] = [1, 2, 3];
    for role in ROLES {
        let room = m.create_room(founder, Room { announce: false, archived: false, ..settings }, &[actor, other]);
        assert_eq!([m.post(other, room, "theirs"), m.post(actor, room, "own")], [2, 3]);
        m.assign(founder, room, &[(actor, role), (other, target)]);
        let configure = m.configure(room, settings);
        m.write(founder, configure);
        let op = write(m, room, other);
        let refusal = m.attempt(actor, op);
        let may = least.is_some_and(|least| role >= least);
        let case = format!("{role:?} with {target:?} in {settings:?}: {refusal:?}");
        assert_eq!((refusal.is_none(), is_done(m, room, other)), (may, may), "{case}");
    }
}

fn fixture() -> Fixture {
    Fixture::with_users(["founder", "actor", "other"]).0
}

#[test]
fn changing_another_users_role_needs_the_right_role() {
    let mut m = fixture();
    // The role before and after, and the lowest role that may make the change in a private and in a public room.
    for (was, new, least) in [
        (Out, Member, [Some(Moderator), Some(Member)]),
        (Banned, Member, [None; 2]),
        (Moderator, Member, [Some(Owner); 2]),
        (Owner, Member, [None; 2]),
        (Banned, Out, [Some(Moderator); 2]),
        (Member, Out, [Some(Moderator); 2]),
        (Moderator, Out, [Some(Owner); 2]),
        (Owner, Out, [None; 2]),
        (Out, Banned, [Some(Moderator); 2]),
        (Member, Banned, [Some(Moderator); 2]),
        (Moderator, Banned, [Some(Owner); 2]),
        (Owner, Banned, [None; 2]),
        (Banned, Moderator, [None; 2]),
        (Out, Moderator, [None; 2]),
        (Member, Moderator, [Some(Owner); 2]),
        (Owner, Moderator, [None; 2]),
        (Out, Owner, [None; 2]),
        (Member, Owner, [Some(Owner); 2]),
        (Moderator, Owner, [Some(Owner); 2]),
    ] {
        let write = |_: &Fixture, room, user| match new {
            Member if was.is_member() => ops::demote(room, &[user]),
            _ => ops::set_role(room, &[user], new),
        };
        for (settings, least) in [PRIVATE, PUBLIC].into_iter().zip(least) {
            check(&mut m, (settings, was), least, write, |m, room, user| m.role(room, user) == new);
        }
    }
}

#[test]
fn users_can_only_join_leave_and_step_down_themselves() {
    let (mut m, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    // The role afterwards, for each role that is asked for in the order of `ROLES`. `Member` does not demote.
    for (settings, was, after) in [
        (PUBLIC, Banned, [Banned; 5]),
        (PUBLIC, Out, [Out, Out, Member, Out, Out]),
        (PRIVATE, Out, [Out; 5]),
        (PUBLIC, Member, [Member, Out, Member, Member, Member]),
        (PUBLIC, Moderator, [Moderator, Out, Moderator, Moderator, Moderator]),
        (PRIVATE, Owner, [Owner, Out, Owner, Moderator, Owner]),
    ] {
        for (asked, after) in ROLES.into_iter().zip(after) {
            for users in [&[][..], &[bob]] {
                let room = m.create_room(ann, settings, &[bob]);
                m.assign(ann, room, &[(bob, was)]);
                m.attempt(bob, ops::set_role(room, users, asked));
                assert_eq!(m.role(room, bob), after, "{was:?} asks for {asked:?}");
            }
        }
    }
}

#[test]
fn settings_need_an_owner_except_for_the_topic() {
    let mut m = fixture();
    let archived = Room { archived: true, ..PRIVATE };
    for (was, new, least) in [
        (PRIVATE, Room { topic: "plans", ..PRIVATE }, Some(Moderator)),
        (PRIVATE, Room { topic: "plans", name: "crew", ..PRIVATE }, Some(Owner)),
        (PRIVATE, Room { public: true, ..PRIVATE }, Some(Owner)),
        (PRIVATE, Room { history: true, ..PRIVATE }, Some(Owner)),
        (PRIVATE, Room { announce: true, ..PRIVATE }, Some(Owner)),
        (PRIVATE, Room { gone: true, ..PRIVATE }, Some(Owner)),
        (PRIVATE, archived, Some(Owner)),
        (archived, Room { topic: "plans", ..archived }, None),
        (archived, PRIVATE, Some(Owner)),
        (archived, Room { gone: true, ..archived }, Some(Owner)),
    ] {
        let is_done = |m: &Fixture, room, _| {
            let now = m.stored(room);
            let (history, archived) = (now.history_from.is_some(), now.state == RoomState::Archived);
            let (name, topic, public, announce) = (&*now.name, &*now.topic, now.public, now.announce);
            match new.gone {
                true => now.state == RoomState::Gone,
                false => new == Room { name, topic, public, history, announce, archived, ..PRIVATE },
            }
        };
        check(&mut m, (was, Member), least, |m, room, _| m.configure(room, new), is_done);
    }
}

#[test]
fn posting_needs_a_member_and_a_live_room() {
    let mut m = fixture();
    for (settings, least) in [
        (PUBLIC, Some(Member)),
        (Room { announce: true, ..PUBLIC }, Some(Moderator)),
        (Room { archived: true, ..PUBLIC }, None),
    ] {
        let is_done = |m: &Fixture, room, _| {
            m.number(&format!("SELECT count(*) FROM messages WHERE conversation = {room} AND text = 'new'")) == 1
        };
        check(&mut m, (settings, Member), least, |_, room, _| ops::send(Chat::Id(room), "new"), is_done);
    }
}

#[test]
fn deleting_needs_the_sender_or_a_higher_moderator() {
    let mut m = fixture();
    // Message 1 is a notice, 2 is from the other user, and 3 is the actor's.
    for (numbers, sender, least) in [
        (vec![3], Member, Some(Member)),
        (vec![1], Member, Some(Moderator)),
        (vec![2, 3], Member, Some(Moderator)),
        (vec![2], Banned, Some(Moderator)),
        (vec![2], Moderator, Some(Owner)),
        (vec![2, 3], Owner, None),
    ] {
        let is_done = |m: &Fixture, room, _| {
            m.number(&format!("SELECT count(*) FROM messages WHERE conversation = {room} AND deleted")) > 0
        };
        check(&mut m, (PUBLIC, sender), least, |_, room, _| ops::delete(Chat::Id(room), numbers.clone()), is_done);
    }
}

#[test]
fn moderator_cannot_delete_or_detect_a_message_below_the_floor() {
    let (mut m, [ann, bob, cai]) = Fixture::with_users(["ann", "bob", "cai"]);
    let room = m.create_room(ann, PRIVATE, &[bob]);
    let numbers = [m.post(ann, room, "owner's"), m.post(bob, room, "member's")];
    m.assign(ann, room, &[(cai, Member), (cai, Moderator)]);
    let missing = m.write(cai, ops::delete(Chat::Id(room), vec![99]));
    for number in numbers {
        assert_eq!(m.write(cai, ops::delete(Chat::Id(room), vec![number])), missing);
    }
}

#[test]
fn role_change_applies_to_all_users_or_none() {
    let (mut m, [ann, bob, cai, dee]) = Fixture::with_users(["ann", "bob", "cai", "dee"]);
    let room = m.create_room(ann, PRIVATE, &[bob, bob, ann]);
    m.assign(ann, room, &[(bob, Moderator), (dee, Banned)]);
    m.refuse(ann, ops::set_role(room, &[cai, dee], Member), RoomRefusal::Banned("dee".into()));
    m.refuse(ann, ops::set_role(room, &[cai, 99], Member), RoomRefusal::UnknownUser(99));
    m.accept(ann, ops::set_role(room, &[ann, bob, cai, cai], Member));
    m.refuse(bob, ops::set_role(room, &[cai, ann], Out), RoomRefusal::NeedsHigherRole);
    assert_eq!([ann, bob, cai, dee].map(|user| m.role(room, user)), [Owner, Moderator, Member, Banned]);
    m.accept(dee, ops::delete_account());
    m.refuse(ann, ops::create(PRIVATE, &[dee]), RoomRefusal::UnknownUser(dee));
}

#[test]
fn last_owner_cannot_step_down() {
    let (mut m, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    let room = m.create_room(ann, PUBLIC, &[bob]);
    m.assign(ann, room, &[(bob, Moderator)]);
    for op in [ops::set_role(room, &[], Moderator), ops::demote(room, &[ann, bob])] {
        m.refuse(ann, op, RoomRefusal::LastOwner);
    }
    m.assign(ann, room, &[(bob, Owner)]);
    m.accept(ann, ops::set_role(room, &[], Out));
    m.refuse(bob, ops::demote(room, &[]), RoomRefusal::LastOwner);
    m.accept(bob, ops::set_role(room, &[], Out));
    assert_eq!(m.stored(room).state, RoomState::Archived);
    m.refuse(ann, ops::set_role(room, &[], Member), RoomRefusal::Archived);
}

#[test]
fn account_deletion_passes_ownership_to_the_longest_standing_of_the_highest_role() {
    let (mut m, [ann, bob, cai, dee]) = Fixture::with_users(["ann", "bob", "cai", "dee"]);
    let cases = [
        (vec![(dee, Member), (cai, Member), (bob, Member)], [Member, Member, Owner]),
        (
            vec![(dee, Member), (cai, Member), (bob, Member), (bob, Moderator), (cai, Moderator)],
            [Moderator, Owner, Member],
        ),
        (vec![(bob, Member), (cai, Member), (bob, Out), (bob, Member), (dee, Banned)], [Member, Owner, Banned]),
        (vec![(bob, Member), (cai, Member), (cai, Owner)], [Member, Owner, Out]),
        (vec![(bob, Banned)], [Banned, Out, Out]),
    ];
    let mut rooms = Vec::new();
    for (steps, _) in &cases {
        let room = m.create_room(ann, PRIVATE, &[]);
        m.assign(ann, room, steps);
        rooms.push(room);
    }
    let messages = m.number("SELECT count(*) FROM messages");
    m.accept(ann, ops::delete_account());
    for (&room, (steps, expected)) in rooms.iter().zip(cases) {
        assert_eq!(([bob, cai, dee].map(|user| m.role(room, user)), m.role(room, ann)), (expected, Out), "{steps:?}");
    }
    assert_eq!(m.stored(rooms[4]).state, RoomState::Archived);
    assert_eq!(m.number("SELECT count(*) FROM messages"), messages, "there are no notices");
}

#[test]
fn settings_are_outdated_by_other_settings_only() {
    let (mut m, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    let room = m.create_room(ann, PUBLIC, &[]);
    let [first, second] = ["first", "second"].map(|topic| m.configure(room, Room { topic, ..PUBLIC }));
    m.accept(bob, ops::set_role(room, &[], Member));
    m.post(bob, room, "hello");
    m.accept(ann, first);
    m.refuse(ann, second, RoomRefusal::Outdated);
}

#[test]
fn making_a_room_public_does_not_reveal_its_private_history() {
    let (mut fixture, [ann, eve]) = Fixture::with_users(["ann", "eve"]);
    let created = fixture.write(ann, ops::create(Room { history: true, ..PRIVATE }, &[]));
    let Outcome::Posted { conversation: room, .. } = created else { panic!("{created:?}") };
    let private = fixture.post(ann, room, "among us");
    let opening = fixture.configure(room, PUBLIC);
    fixture.accept(ann, opening);
    fixture.post(ann, room, "for all");
    fixture.accept(eve, ops::set_role(room, &[], Member));
    assert_eq!(rooms::membership(&fixture.connection, room, eve).unwrap().unwrap().floor, private);
    assert_eq!(fixture.number(&format!("SELECT sender FROM messages WHERE number = {}", private + 1)), 0, "a notice");
}
