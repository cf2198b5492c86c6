//! Blocks, reports, and administrators in rooms.

use chat_state::features::{DeleteMessages, SetBlocked, SubmitReport};
use chat_state::resolve::Chat;
use wire::limits::{AUDIT_ROWS_MAX, REPORTS_PER_USER_MAX, SMALL_ROOM_MEMBERS_MAX};
use wire::v2::room::{Role, Room};

use super::super::rooms::{PRIVATE, PUBLIC};
use super::*;

fn report(conversation: u64, number: u64) -> EncodedOp {
    op(SubmitReport { conversation, number, user: 0, reason: "rude", screenshots: Vec::new() })
}

#[test]
fn block_refuses_direct_messages_both_ways_and_being_added() {
    let (mut f, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    let Outcome::Sent { conversation, .. } = f.write(bob, ops::send_to("ann", "hello")) else { panic!() };
    let room = f.create_room(bob, PUBLIC, &[]);
    f.write(ann, op(SetBlocked { user: bob, blocked: true }));
    let by_ann = [ops::send(Chat::Id(conversation), "x"), ops::send(Chat::Legacy("ann_bob"), "x")];
    for write in by_ann.iter().cloned().chain([ops::send_to("bob", "x")]) {
        assert_eq!(f.write(ann, write), no(AdminRefusal::Blocking("bob".into())));
    }
    let adding = [ops::send_to("ann", "x"), ops::set_role(room, &[ann], Role::Member), ops::create(PRIVATE, &[ann])];
    for write in by_ann.into_iter().chain(adding) {
        assert_eq!(f.write(bob, write), no(AdminRefusal::BlockedBy("ann".into())));
    }
    f.accept(ann, ops::set_role(room, &[], Role::Member));
    f.write(ann, op(SetBlocked { user: bob, blocked: false }));
    f.accept(bob, ops::send_to("ann", "x"));
}

#[test]
fn block_takes_effect_within_one_transaction() {
    let (mut f, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    let send = as_device(bob, ops::send_to("ann", "x"));
    let block = command(
        wire::replication::op::Auth::Sequenced { device: device_of(ann), seq: 1 },
        op(SetBlocked { user: bob, blocked: true }),
    );
    assert_eq!(f.apply_all(&[send.clone(), block, send])[2], no(AdminRefusal::BlockedBy("ann".into())));
}

#[test]
fn report_copies_one_visible_message_of_somebody_else() {
    let (mut f, [ann, bob, cat]) = Fixture::administered(["ann", "bob", "cat"]);
    let room = f.create_room(bob, PRIVATE, &[]);
    let hidden = f.post(bob, room, "before");
    f.assign(bob, room, &[(cat, Role::Member)]);
    let (own, rude) = (f.post(cat, room, "own"), f.post(bob, room, &"é".repeat(3000)));
    for number in [hidden, hidden + 1, own, rude + 1] {
        assert_eq!(f.write(cat, report(room, number)), no(AdminRefusal::NoSuchMessage), "{number}");
    }
    assert_eq!(f.write(ann, report(room, rude)), refused(Refusal::NoSuchConversation));
    assert_eq!([(); 2].map(|()| f.write(cat, report(room, rude))), [Outcome::Done, Outcome::Done]);
    assert_eq!(f.number("SELECT sum(length(text)) FROM reports"), 3000);

    let resolve = op(Administer::Resolve { report: 1, delete: true });
    assert_eq!([(); 2].map(|()| f.write(ann, resolve.clone())), [Outcome::Done, no(AdminRefusal::NoSuchReport)]);
    assert_eq!(f.number("SELECT sum(number) FROM messages WHERE deleted"), rude);
    assert_eq!(f.last_audited(), (AdminAct::DeleteReported, ann, bob));
}

#[test]
fn open_reports_of_one_user_are_bounded() {
    let (mut f, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    for number in 1..=REPORTS_PER_USER_MAX + 1 {
        f.write(bob, ops::send_to("ann", "x"));
        let expected = if number <= REPORTS_PER_USER_MAX { Outcome::Done } else { no(AdminRefusal::TooManyReports) };
        assert_eq!(f.write(ann, report(1, number)), expected);
    }
}

#[test]
fn administrator_enters_a_room_only_with_a_notice_and_an_audit_row() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let (room, crowd) = (f.create_room(bob, PRIVATE, &[]), f.add_accounts(SMALL_ROOM_MEMBERS_MAX + 1));
    f.add_members(bob, room, crowd);
    let last = f.post(bob, room, "secret");
    f.accept(ann, ops::set_role(room, &[], Role::Owner));
    assert_eq!((f.role(room, ann), f.last_audited()), (Role::Owner, (AdminAct::SetRole, ann, ann)));
    assert_eq!(f.number("SELECT max(number) FROM messages WHERE sender = 0"), last + 1);
    assert_eq!(f.number("SELECT floor FROM room_members WHERE user = 1"), last);
    let delete_notice = op(DeleteMessages { chat: Chat::Id(room), numbers: vec![last + 1] });
    assert_eq!(f.write(ann, delete_notice), refused(Refusal::NotYours));
    // What her own role permits is no administrative action.
    let rows = f.number("SELECT count(*) FROM audit");
    f.accept(ann, f.configure(room, Room { topic: "new", ..PRIVATE }));
    assert_eq!(f.number("SELECT count(*) FROM audit"), rows);
    f.accept(ann, ops::set_role(room, &[bob], Role::Banned));
    assert_eq!(f.last_audited(), (AdminAct::SetRole, ann, bob));
}

#[test]
fn moderation_and_deletion_of_a_foreign_room_are_audited() {
    let (mut f, [ann, bob, cat]) = Fixture::administered(["ann", "bob", "cat"]);
    let room = f.create_room(bob, PRIVATE, &[cat]);
    let numbers = vec![f.post(bob, room, "own"), f.post(cat, room, "spam"), f.post(cat, room, "spam")];
    f.accept(bob, op(DeleteMessages { chat: Chat::Id(room), numbers }));
    assert_eq!(f.number("SELECT max(number) FROM messages WHERE sender = 0"), 5, "the room is told");
    assert_eq!((f.last_audited(), f.number("SELECT max(value) FROM audit")), ((AdminAct::DeleteMessages, bob, cat), 2));
    f.accept(ann, f.configure(room, Room { gone: true, ..PRIVATE }));
    assert_eq!(f.last_audited(), (AdminAct::DeleteRoom, ann, 0));
    assert_eq!(f.number("SELECT count(*) FROM audit WHERE room_name = 'team'"), 2);
}

#[test]
fn deletions_of_an_own_room_or_account_are_audited() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let room = f.create_room(ann, PRIVATE, &[]);
    f.accept(ann, f.configure(room, Room { gone: true, ..PRIVATE }));
    assert_eq!(f.last_audited(), (AdminAct::DeleteRoom, ann, 0));
    f.accept(bob, ops::delete_account());
    assert_eq!(f.last_audited(), (AdminAct::DeleteAccount, bob, bob));
}

#[test]
fn default_room_stays_public_and_open() {
    let (mut f, [ann]) = Fixture::administered(["ann"]);
    let public = Room { public: true, ..PRIVATE };
    let room = f.create_room(ann, public, &[]);
    f.accept(ann, policy(Setting::DefaultRoom, room));
    for closed in [PRIVATE, Room { archived: true, ..public }, Room { gone: true, ..public }] {
        f.refuse(ann, f.configure(room, closed), wire::replication::command::RoomRefusal::IsDefault);
    }
    f.accept(ann, policy(Setting::DefaultRoom, 0));
    f.accept(ann, f.configure(room, Room { archived: true, ..public }));
}

#[test]
fn moderation_pushes_only_its_own_class_out_of_the_audit_log() {
    let (mut f, [_, bob]) = Fixture::administered(["ann", "bob"]);
    let room = f.create_room(bob, PRIVATE, &[]);
    let set_days = |value| op(SetPolicy { setting: Setting::MessageDays, value, room });
    f.accept(bob, set_days(1));
    f.accept(bob, set_days(2));
    let skip_ahead = format!("UPDATE audit SET position = {AUDIT_ROWS_MAX} WHERE value = 2");
    tamper(&f.directory.path().join("state.db"), &skip_ahead);
    f.accept(bob, set_days(4));
    assert_eq!([f.number("SELECT sum(value) FROM audit"), f.number("SELECT min(id) FROM audit")], [6, 1]);
}

#[test]
fn administrator_cannot_add_somebody_who_has_blocked_them() {
    let (mut f, [ann, bob, cat]) = Fixture::administered(["ann", "bob", "cat"]);
    let room = f.create_room(cat, PRIVATE, &[]);
    f.write(bob, op(SetBlocked { user: ann, blocked: true }));
    assert_eq!(f.write(ann, ops::set_role(room, &[bob], Role::Member)), no(AdminRefusal::BlockedBy("bob".into())));
}

#[test]
fn policy_can_reserve_room_creation_for_administrators() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    f.write(ann, policy(Setting::RoomCreation, 1));
    assert_eq!(f.write(bob, ops::create(PRIVATE, &[])), no(AdminRefusal::RoomCreation));
    f.create_room(ann, PRIVATE, &[]);
}

#[test]
fn only_owner_can_leave_and_an_active_person_takes_over() {
    let (mut f, [ann, bob, cat, dee]) = Fixture::administered(["ann", "bob", "cat", "dee"]);
    let room = f.create_room(bob, PRIVATE, &[cat, dee]);
    f.assign(bob, room, &[(cat, Role::Moderator)]);
    f.accept(ann, op(Administer::SetSuspended { user: cat, suspended: true }));
    f.accept(bob, ops::set_role(room, &[], Role::Out));
    assert_eq!([bob, cat, dee].map(|user| f.role(room, user)), [Role::Out, Role::Moderator, Role::Owner]);
}

#[test]
fn administrator_gives_an_abandoned_room_an_owner() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let room = f.create_room(bob, PRIVATE, &[]);
    f.accept(bob, ops::set_role(room, &[], Role::Out));
    f.accept(ann, f.configure(room, PRIVATE));
    f.accept(ann, ops::set_role(room, &[bob], Role::Owner));
    f.post(bob, room, "back");
}

#[test]
fn policy_can_limit_direct_messages_to_those_with_an_administrator() {
    let (mut f, [ann, bob, ..]) = Fixture::administered(["ann", "bob", "cat", "dee"]);
    f.accept(bob, ops::send_to("cat", "before"));
    f.accept(ann, policy(Setting::DirectMessages, 1));
    for write in [ops::send_to("dee", "x"), ops::send(Chat::Id(1), "x"), ops::send(Chat::Legacy("bob_dee"), "x")] {
        assert_eq!(f.write(bob, write), no(AdminRefusal::DirectMessages));
    }
    for (from, to) in [(bob, "ann"), (ann, "cat"), (bob, "bob")] {
        f.accept(from, ops::send_to(to, "x"));
    }
}

#[test]
fn removed_member_reports_what_she_was_sent_and_nothing_else() {
    let (mut f, [bob, cat]) = Fixture::with_users(["bob", "cat"]);
    let room = f.create_room(bob, PRIVATE, &[cat]);
    let insults = ["one", "two"].map(|text| f.post(bob, room, text));
    f.assign(bob, room, &[(cat, Role::Out)]);
    let unseen = f.post(bob, room, "later");
    for insult in insults {
        f.accept(cat, report(room, insult));
        assert_eq!(f.write(cat, report(room, unseen)), no(AdminRefusal::NoSuchMessage));
        // Adding her again raises her floor.
        f.assign(bob, room, &[(cat, Role::Member)]);
    }
    assert_eq!(f.number("SELECT count(*) FROM reports"), 2);
}

#[test]
fn administrator_cannot_dismiss_a_report_about_herself() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    f.accept(bob, op(SubmitReport { conversation: 0, number: 0, user: ann, reason: "", screenshots: Vec::new() }));
    assert_eq!(f.write(ann, op(Administer::Resolve { report: 1, delete: false })), no(AdminRefusal::NoSuchReport));
}
