//! Tests of the pictures of people and rooms.

use chat_state::features::{Administer, SetPicture};
use chat_state::op::EncodedOp;
use wire::replication::command::RoomRefusal;

use super::rooms::PRIVATE;
use super::*;

#[test]
fn picture_goes_when_it_is_replaced_moderated_or_its_account_is_deleted() {
    let (_directory, mut machine, reader) = Machine::on_disk();
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(|name| machine.signup(name));
    machine.apply(as_operator(EncodedOp::new(&Administer::SetAdmin { user: ann, admin: true })));
    let (set, moderate) = (|| EncodedOp::new(&SetPicture::Own(vec![7])), || EncodedOp::new(&SetPicture::Moderate(bob)));
    for (user, op, stays) in
        [(bob, set(), false), (cat, moderate(), true), (ann, moderate(), false), (bob, ops::delete_account(), false)]
    {
        machine.write(bob, set());
        let id = reader.person(bob).unwrap().unwrap().picture;
        machine.write(user, op);
        assert_eq!(reader.picture(cat, id).unwrap(), stays.then(|| vec![7]));
    }
}

#[test]
fn picture_of_a_private_room_is_set_by_moderators_and_seen_by_members() {
    let (_directory, mut machine, reader) = Machine::on_disk();
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(|name| machine.signup(name));
    let room = machine.create_room(ann, PRIVATE, &[bob]);
    let set = || EncodedOp::new(&SetPicture::Room(room, vec![7]));
    assert_eq!(machine.write(bob, set()), refused(RoomRefusal::NeedsModerator.into()));
    machine.write(ann, set());
    let id = reader.summary(bob, room).unwrap().unwrap().room.unwrap().picture;
    assert_eq!([bob, cat].map(|user| reader.picture(user, id).unwrap()), [Some(vec![7]), None]);
}
