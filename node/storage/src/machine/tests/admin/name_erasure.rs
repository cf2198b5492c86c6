//! Tests that an account which is deleted with its messages leaves no name behind.

use chat_state::features::SetBlocked;
use chat_state::op::Prepare as _;
use wire::limits::NAME_RESERVATION_MS;
use wire::replication::op::{CLUSTER_VERSION, VERSION_0_2};
use wire::v2::request;
use wire::v2::room::{Role, Room};

use super::super::rooms::PRIVATE;
use super::*;

/// Every name of the erased person contains one of these.
const TRACES: [&str; 3] = ["quentin", "zebulon", "qzeb"];

/// A state in which the names of the second user have got everywhere. Returns that user, and a group with them.
fn with_traces(cluster_version: u16) -> (Fixture, u64, u64) {
    let (mut f, [ann, user, cy]) = Fixture::at_version(cluster_version, ["ann", "qzeb", "cy"]);
    f.operate(op(Administer::SetAdmin { user: ann, admin: true }));
    f.accept(ann, ops::open("qzeb"));
    f.accept(user, ops::open("qzeb"));
    f.accept(ann, request::Rename { user, username: "qzebulon", name: "Quentin Zebulon", seq: 0 }.prepare().unwrap());
    f.apply(with_password(user, ops::add_device(77, "Quentin's phone", None)));

    let group = f.create_room(ann, Room { name: "Ann, Cy, Quentin", ..PRIVATE }, &[user, cy]);
    f.accept(ann, f.configure(group, Room { name: "Ann, Cy, Quentin", topic: "Bye, Quentin Zebulon", ..PRIVATE }));
    let own = f.create_room(user, Room { name: "qzebulon's notes", ..PRIVATE }, &[cy]);
    let digest = &"ab".repeat(32);
    f.accept(user, request::Webhook { conversation: own, nickname: "qzebulon CI", digest, seq: 0 }.prepare().unwrap());
    f.accept(user, f.configure(own, Room { name: "notes", ..PRIVATE }));

    f.accept(user, op(SetBlocked { user: cy, blocked: true }));
    assert_eq!(f.write(cy, ops::send_to("qzebulon", "hello")), no(AdminRefusal::BlockedBy("qzebulon".into())));
    assert_eq!(traces(&mut f), TRACES);
    (f, user, group)
}

/// Those of the [`TRACES`] that the bytes of the database contain.
fn traces(f: &mut Fixture) -> Vec<&'static str> {
    f.db.checkpoint().unwrap();
    let mut bytes = std::fs::read(f.directory.path().join("state.db")).unwrap();
    bytes.make_ascii_lowercase();
    TRACES.into_iter().filter(|trace| memchr::memmem::find(&bytes, trace.as_bytes()).is_some()).collect()
}

#[test]
fn erased_account_leaves_no_name_in_the_database() {
    let (mut f, user, group) = with_traces(CLUSTER_VERSION);
    f.operate(op(Administer::Delete { user, with_messages: true }));
    assert_eq!(traces(&mut f), [""; 0]);
    assert_eq!((&*f.stored(group).name, &*f.stored(group).topic), ("Ann, Cy", "Bye, …"));
    assert_eq!(f.role(group, user), Role::Out);
}

#[test]
fn upgrade_erases_the_names_that_release_0_2_has_kept() {
    let (mut f, user, _) = with_traces(VERSION_0_2);
    f.operate(op(Administer::Delete { user, with_messages: true }));
    assert_eq!(traces(&mut f), TRACES);
    f.cluster_version = CLUSTER_VERSION;
    f.add_account("new");
    assert_eq!(traces(&mut f), [""; 0]);
}

#[test]
fn account_that_is_deleted_without_its_messages_keeps_its_names() {
    let (mut f, user, group) = with_traces(CLUSTER_VERSION);
    f.operate(op(Administer::Delete { user, with_messages: false }));
    assert_eq!(f.reader().person(user).unwrap().unwrap().nickname, "Quentin Zebulon");
    assert_eq!(f.stored(group).name, "Ann, Cy, Quentin");
}

#[test]
fn deleted_account_can_be_erased_later() {
    let (mut f, user, _) = with_traces(CLUSTER_VERSION);
    f.operate(op(Administer::Delete { user, with_messages: false }));
    f.operate(op(Administer::Delete { user, with_messages: true }));
    assert_eq!(traces(&mut f), [""; 0]);
    assert_eq!(f.reader().account_to_erase().unwrap(), Some(user));
}

#[test]
fn erased_names_stay_reserved_like_deleted_ones() {
    let (mut f, user, _) = with_traces(CLUSTER_VERSION);
    f.operate(op(Administer::Delete { user, with_messages: true }));
    for name in ["qzebulon", "QZEB", "qzebuIon"] {
        assert_eq!(f.apply(anonymous(ops::signup(name))), refused(Refusal::NameTaken), "{name}");
    }
    let end_ms = f.time_ms() + NAME_RESERVATION_MS;
    f.later_than(end_ms);
    f.add_account("qzebulon");
    assert_eq!(f.number("SELECT count(*) FROM erased_names"), 0);
}
