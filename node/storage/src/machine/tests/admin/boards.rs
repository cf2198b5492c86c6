//! Boards and their keys.

use chat_state::op::Prepare as _;
use wire::limits::RECENT_PASSWORD_MS;
use wire::replication::command::Command;
use wire::v2::request;

use super::*;

/// The write that gives `user`, or a new bot, the board with this id. The id also determines its token.
fn board(user: u64, device: u64) -> EncodedOp {
    let digest = &format!("{device:064x}");
    request::Board { user, username: "freezer", device, digest, seq: 0 }.prepare().unwrap()
}

fn declare() -> EncodedOp {
    request::Board::default().prepare().unwrap()
}

/// The listed accounts, each with its number of devices and the time at which it was last heard.
fn listed(fixture: &Fixture) -> Vec<(u64, u64, u64)> {
    let (accounts, _) = fixture.reader().boards(0, 10, 0).unwrap();
    accounts.iter().map(|it| (it.person.user, it.devices, it.board_heard_ms.unwrap())).collect()
}

#[test]
fn administrator_adds_a_board_and_replaces_its_key() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let bot = bob + 1;
    assert_eq!(f.write(bob, board(0, 70)), no(AdminRefusal::NeedsAdmin));
    assert_eq!(f.write(ann, board(0, device_of(bob))), refused(Refusal::DeviceExists));
    assert_eq!(f.write(ann, board(0, 70)), Outcome::Done);
    assert_eq!(f.last_audited(), (AdminAct::AddBot, ann, bot));
    assert_eq!(listed(&f), [(bot, 1, 0)]);

    assert_eq!(f.write(ann, board(bob, 71)), no(AdminRefusal::NotBot));
    assert_eq!(f.write(bob, board(bot, 71)), no(AdminRefusal::NeedsAdmin));
    assert_eq!(f.write(ann, board(bot, 70)), refused(Refusal::DeviceExists));
    assert_eq!(f.write(ann, board(bot, 71)), Outcome::Done);
    assert_eq!(f.last_audited(), (AdminAct::ReplaceBotToken, ann, bot));
    let valid_tokens = |device| f.reader().valid_token_hashes(device).unwrap().len();
    assert_eq!([valid_tokens(70), valid_tokens(71)], [0, 1]);
}

#[test]
fn bot_stays_listed_without_a_key_until_it_is_deleted() {
    let (mut f, [ann]) = Fixture::administered(["ann"]);
    let bot = ann + 1;
    f.accept(ann, board(0, 70));
    f.accept(ann, op(Administer::SetSuspended { user: bot, suspended: true }));
    assert_eq!(f.write(ann, board(bot, 71)), no(AdminRefusal::Suspended));
    assert_eq!(listed(&f), [(bot, 0, 0)]);
    f.accept(ann, op(Administer::Delete { user: bot, with_messages: false }));
    assert_eq!(listed(&f), []);
}

#[test]
fn every_report_of_a_board_is_recorded() {
    let (mut f, [ann]) = Fixture::administered(["ann"]);
    f.accept(ann, board(0, 70));
    let seen_ms = |f: &Fixture, device| f.reader().device(device).unwrap().unwrap().seen_ms;
    let added_ms = seen_ms(&f, 70);
    f.later_than(added_ms + 1000);
    f.apply(Command::DevicesSeen { devices: vec![70, device_of(ann)] });
    assert!(seen_ms(&f, 70) > added_ms && seen_ms(&f, device_of(ann)) <= added_ms);
    assert_eq!(listed(&f), [(ann + 1, 1, seen_ms(&f, 70))]);
}

#[test]
fn device_becomes_a_board_only_with_a_recent_password() {
    let (mut f, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    assert_eq!(f.write(ann, declare()), Outcome::Done);
    let logged_in_ms = f.reader().device(device_of(bob)).unwrap().unwrap().created_ms;
    f.later_than(logged_in_ms + RECENT_PASSWORD_MS + 1);
    assert_eq!(f.write(bob, declare()), no(AdminRefusal::NeedsPassword));
    assert_eq!([ann, bob].map(|user| f.reader().is_board(device_of(user)).unwrap()), [true, false]);
}
