//! Tests of what a block hides of a room's name, topic and picture.

use chat_state::features::{SetBlocked, SetPicture};
use wire::names::Pattern;
use wire::v2::room::{Role, Room};

use super::super::rooms::{PRIVATE, PUBLIC};
use super::*;

impl Fixture {
    fn block(&mut self, user: u64, other: u64, blocked: bool) {
        self.accept(user, op(SetBlocked { user: other, blocked }));
    }

    fn set(&mut self, user: u64, room: u64, settings: Room<'_>) {
        self.accept(user, self.configure(room, settings));
    }

    /// Name and topic of a room in the summary of `user`, and whether it has a picture.
    fn seen(&self, user: u64, room: u64) -> (String, String, bool) {
        let seen = self.reader().summary(user, room).unwrap().unwrap().room.unwrap();
        (seen.name, seen.topic, seen.picture != 0)
    }

    fn listed(&self, user: u64) -> Vec<String> {
        let (rooms, _) = self.reader().directory(user, &Pattern::parse(""), 0, 10).unwrap();
        rooms.into_iter().map(|listed| listed.room.name).collect()
    }
}

#[test]
fn block_hides_a_new_name_topic_and_picture_until_it_is_lifted() {
    for blocks_first in [true, false] {
        let (mut f, [bully, victim, friend]) = Fixture::with_users(["bully", "victim", "friend"]);
        let room = f.create_room(bully, PUBLIC, &[victim, friend]);
        f.block(victim, bully, blocks_first);
        f.set(bully, room, Room { name: "first insult", ..PUBLIC });
        f.set(bully, room, Room { name: "insult", topic: "insult", ..PUBLIC });
        f.accept(bully, op(SetPicture::Room(room, vec![1])));
        f.block(victim, bully, true);

        let whole = ("insult".to_owned(), "insult".to_owned(), true);
        assert_eq!(f.seen(victim, room), ("team".to_owned(), String::new(), false));
        assert_eq!(f.listed(victim), ["team"]);
        assert_eq!(f.seen(friend, room), whole);
        f.block(victim, bully, false);
        assert_eq!(f.seen(victim, room), whole);
    }
}

#[test]
fn only_names_from_before_the_block_stay() {
    let (mut f, [bully, victim, friend]) = Fixture::with_users(["bully", "victim", "friend"]);
    f.create_room(bully, PUBLIC, &[]);
    f.block(victim, bully, true);
    let room = f.create_room(bully, Room { name: "zany insult", ..PUBLIC }, &[friend]);
    assert_eq!(f.listed(victim), ["team".to_owned(), format!("Room {room}")]);
    f.accept(friend, ops::set_role(room, &[victim], Role::Member));
    assert_eq!(f.seen(victim, room).0, format!("Room {room}"));

    f.assign(bully, room, &[(friend, Role::Owner)]);
    f.set(friend, room, Room { name: "polite", ..PUBLIC });
    assert_eq!(f.seen(victim, room).0, "polite");
}

#[test]
fn block_reveals_no_name_from_before_the_membership() {
    let (mut f, [owner, nosy]) = Fixture::with_users(["owner", "nosy"]);
    let room = f.create_room(owner, Room { name: "secret", ..PRIVATE }, &[]);
    f.block(nosy, owner, true);
    f.set(owner, room, PUBLIC);
    assert_eq!(f.listed(nosy), [format!("Room {room}")]);
    f.accept(nosy, ops::set_role(room, &[], Role::Member));
    assert_eq!(f.seen(nosy, room).0, format!("Room {room}"));
}

#[test]
fn settings_that_a_blocker_sends_back_keep_what_is_hidden() {
    let (mut f, [bully, victim]) = Fixture::with_users(["bully", "victim"]);
    let room = f.create_room(bully, PRIVATE, &[victim]);
    f.assign(bully, room, &[(victim, Role::Moderator)]);
    f.block(victim, bully, true);
    f.set(bully, room, Room { name: "renamed", topic: "insult", ..PRIVATE });
    // A moderator may not rename the room, so this would be refused if the name counted as a change.
    f.set(victim, room, Room { topic: "homework", ..PRIVATE });
    assert_eq!(f.seen(bully, room), ("renamed".to_owned(), "homework".to_owned(), false));
    assert_eq!(f.seen(victim, room), ("team".to_owned(), "homework".to_owned(), false));
}
