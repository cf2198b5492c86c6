//! Invitations, reset links, the sign-up policy and the first administrator.

use std::assert_matches;

use chat_state::credential::StoredCredential;
use chat_state::features::rooms::settings::Settings;
use chat_state::features::{Invite, Register, ResetPassword, SetPassword, SetUp, Signup, SubmitReport};
use wire::limits::{INVITATIONS_MAX, RESET_VALID_MS_MAX};
use wire::replication::command::RoomRefusal;
use wire::v2::admin::SignupMode;
use wire::v2::room::Role;

use super::super::rooms::{PRIVATE, PUBLIC};
use super::*;

const HOUR_MS: u64 = 60 * 60 * 1000;

fn invite(code: u8, uses: u64) -> Invite {
    Invite { digest: [code; 32], uses, valid_ms: 24 * HOUR_MS, rooms: vec![], user: 0, label: String::new() }
}

fn set_up(code: u8) -> EncodedOp {
    let (public, history, announce, archived) = (true, true, false, false);
    let room = Settings { name: "General", search: "general", topic: "", public, history, announce, archived };
    op(SetUp { digest: [code; 32], valid_ms: HOUR_MS, room })
}

impl Fixture {
    fn register(&mut self, name: &str, code: u8) -> Outcome {
        let invitation = Some([code; 32]);
        self.apply(anonymous(Signup::with_keys_in(name, name, PASSWORD_HASH, |signup| {
            op(Register { signup, invitation })
        })))
    }

    fn reset(&mut self, code: u8) -> Outcome {
        self.apply(anonymous(op(ResetPassword { digest: [code; 32], password_hash: PASSWORD_HASH })))
    }
}

#[test]
fn invitation_creates_as_many_accounts_as_it_has_uses() {
    let (mut f, [ann]) = Fixture::administered(["ann"]);
    let room = f.create_room(ann, PRIVATE, &[]);
    f.write(ann, op(Invite { rooms: vec![room], ..invite(1, 2) }));
    assert_eq!(f.register("ann", 1), refused(Refusal::NameTaken));
    assert_eq!([f.register("bob", 1), f.register("cat", 1)], [2, 3].map(|user| Outcome::UserCreated { user }));
    assert_eq!(f.register("dee", 1), no(AdminRefusal::BadInvitation));
    assert_eq!((f.role(room, 2), f.stored(room).size), (Role::Member, 3));
}

#[test]
fn invitation_ends_by_time_by_revocation_and_with_its_makers_role() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    f.write(ann, op(Administer::SetAdmin { user: bob, admin: true }));
    f.write(ann, op(Invite { valid_ms: 1000, ..invite(1, 9) }));
    f.write(ann, op(invite(2, 9)));
    f.write(ann, op(invite(2, 0)));
    f.write(bob, op(invite(3, 9)));
    f.operate(op(Administer::SetAdmin { user: bob, admin: false }));
    f.write(ann, op(Invite { user: bob, ..invite(4, 1) }));
    for code in 1..=5 {
        assert_eq!(f.register("cat", code), no(AdminRefusal::BadInvitation), "{code}");
    }
}

#[test]
fn invitations_are_bounded_and_open_no_foreign_private_room() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let (private, public) = (f.create_room(bob, PRIVATE, &[ann]), f.create_room(bob, PUBLIC, &[]));
    f.refuse(ann, op(Invite { rooms: vec![public, private], ..invite(1, 1) }), RoomRefusal::NeedsModerator);
    assert_eq!(f.write(ann, policy(Setting::DefaultRoom, private)), no(AdminRefusal::DefaultRoomPrivate));
    let numbered = |index: u64| {
        let mut one = invite(0, 1);
        one.digest[..8].copy_from_slice(&index.to_le_bytes());
        as_operator(op(one))
    };
    let outcomes = f.apply_all(&(0..=INVITATIONS_MAX).map(numbered).collect::<Vec<_>>());
    assert_eq!(outcomes[INVITATIONS_MAX as usize - 1..], [Outcome::Done, no(AdminRefusal::TooManyInvitations)]);
}

#[test]
fn invitation_admits_to_a_private_room_only_while_its_maker_moderates_it() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    let (moderated, public) = (f.create_room(bob, PRIVATE, &[ann]), f.create_room(bob, PUBLIC, &[]));
    f.assign(bob, moderated, &[(ann, Role::Moderator)]);
    f.accept(ann, op(Invite { rooms: vec![moderated, public], ..invite(1, 9) }));
    f.register("cat", 1);
    f.assign(bob, moderated, &[(ann, Role::Banned)]);
    f.accept(bob, f.configure(public, PRIVATE));
    assert_eq!(f.register("dee", 1), Outcome::UserCreated { user: 4 });
    let roles = [3, 4].map(|user| [moderated, public].map(|room| f.role(room, user)));
    assert_eq!(roles, [[Role::Member; 2], [Role::Out; 2]]);
}

#[test]
fn link_for_the_first_administrator_is_void_once_a_suspended_one_is_back() {
    let (mut f, [ann]) = Fixture::administered(["ann"]);
    f.operate(op(Administer::SetSuspended { user: ann, suspended: true }));
    assert_eq!(f.operate(set_up(1)), Outcome::Done);
    f.operate(op(Administer::SetSuspended { user: ann, suspended: false }));
    assert_eq!(f.register("eve", 1), no(AdminRefusal::BadInvitation));
}

#[test]
fn retry_is_recognised_for_a_first_message_but_not_for_the_creation_of_a_room() {
    let (mut f, []) = Fixture::with_users([]);
    f.operate(set_up(1));
    let ann = f.signup("ann");
    let numbered = |seq, room| {
        let auth = wire::replication::op::Auth::Sequenced { device: device_of(ann), seq };
        command(auth, ops::send(chat_state::resolve::Chat::Id(room), "team"))
    };
    assert_eq!(f.post(ann, 1, "team"), 1);
    assert_matches!(f.apply(numbered(1, 1)), Outcome::Posted { number: 1, .. });
    let room = f.create_room(ann, PRIVATE, &[]);
    let delete = f.configure(room, wire::v2::room::Room { gone: true, ..PRIVATE });
    f.write(ann, delete);
    assert_eq!(f.apply(numbered(2, room)), refused(Refusal::NumberTaken));
}

#[test]
fn policy_decides_who_signs_up() {
    let (mut f, [ann]) = Fixture::administered(["ann"]);
    f.write(ann, op(invite(1, 9)));
    f.write(ann, policy(Setting::Signup, SignupMode::Invitation.number()));
    assert_eq!(f.apply(anonymous(ops::signup("bob"))), no(AdminRefusal::NeedsInvitation));
    assert_eq!(f.register("bob", 1), Outcome::UserCreated { user: 2 });
    f.write(ann, policy(Setting::Signup, SignupMode::Closed.number()));
    assert_eq!(f.apply(anonymous(ops::signup("cat"))), no(AdminRefusal::SignupClosed));
    assert_eq!(f.register("cat", 1), no(AdminRefusal::SignupClosed));
    let add = Signup::with_keys_in("cat", "cat", PASSWORD_HASH, |signup| op(Register { signup, invitation: None }));
    assert_eq!(f.apply(anonymous(add.clone())), refused(Refusal::Malformed));
    assert_eq!((f.operate(add), f.last_audited()), (Outcome::UserCreated { user: 3 }, (AdminAct::AddAccount, 0, 3)));
}

#[test]
fn only_the_newest_reset_link_works_and_only_once() {
    let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
    for code in [1, 2] {
        f.write(ann, op(Invite { user: bob, ..invite(code, 1) }));
    }
    f.write(ann, op(invite(3, 1)));
    let bad = no(AdminRefusal::BadInvitation);
    assert_eq!([1, 3, 2, 2].map(|code| f.reset(code)), [bad.clone(), bad.clone(), Outcome::Resumed { user: bob }, bad]);
    assert_eq!(f.last_audited(), (AdminAct::UseResetLink, ann, bob));
    assert_eq!(f.write(bob, ops::send_to("ann", "hello")), refused(Refusal::DeviceGone));
    assert_ne!(f.number("SELECT max(reset_ms) FROM users"), 0);
    f.apply(with_password(bob, op(SetPassword { password_hash: StoredCredential::Argon2("own") })));
    assert_eq!(f.number("SELECT max(reset_ms) FROM users"), 0);
}

#[test]
fn reset_link_is_void_after_a_new_password_a_promotion_or_four_hours() {
    let events: [fn(&mut Fixture); 3] = [
        |f| drop(f.apply(with_password(BOB, op(SetPassword { password_hash: StoredCredential::Argon2("own") })))),
        |f| drop(f.operate(op(Administer::SetAdmin { user: BOB, admin: true }))),
        |f| {
            let end_ms = f.time_ms() + RESET_VALID_MS_MAX;
            f.later_than(end_ms);
        },
    ];
    for event in events {
        let (mut f, [ann, bob]) = Fixture::administered(["ann", "bob"]);
        assert_eq!(f.write(ann, op(Invite { user: bob, ..invite(1, 1) })), Outcome::Done);
        event(&mut f);
        assert_eq!(f.reset(1), no(AdminRefusal::BadInvitation));
    }
}

#[test]
fn first_administrator_owns_the_default_room_that_everybody_joins() {
    let (mut f, []) = Fixture::with_users([]);
    assert_eq!([set_up(1), set_up(2)].map(|write| f.operate(write)), [Outcome::Done, Outcome::Done]);
    let (room, early) = (1, f.signup("early"));
    assert_eq!((f.number("SELECT count(*) FROM rooms"), f.role(room, early)), (1, Role::Member));
    // It stays open although it is empty again.
    f.write(early, ops::set_role(room, &[], Role::Out));
    assert_eq!(f.register("ann", 1), no(AdminRefusal::BadInvitation));
    assert_eq!(f.register("ann", 2), Outcome::UserCreated { user: 2 });
    assert_eq!((f.number("SELECT sum(id) FROM users WHERE admin"), f.role(room, 2)), (2, Role::Owner));
    assert_eq!(f.operate(set_up(3)), no(AdminRefusal::NeedsAdmin));
}

#[test]
fn dismissed_report_about_a_room_that_nobody_has_named_names_it_in_the_audit_log() {
    let (mut f, []) = Fixture::with_users([]);
    f.operate(set_up(1));
    let cat = f.signup("cat");
    let about_room = SubmitReport { conversation: 1, number: 0, user: 0, reason: "rude", screenshots: Vec::new() };
    assert_eq!(f.write(cat, op(about_room)), Outcome::Done);
    let report = f.number("SELECT id FROM reports");
    assert_eq!(f.operate(op(Administer::Resolve { report, delete: false })), Outcome::Done);
    assert_eq!(f.number("SELECT count(*) FROM audit WHERE room_name = 'General'"), 1);
}

#[test]
fn promotion_voids_the_link_for_the_first_administrator() {
    let (mut f, [ann]) = Fixture::with_users(["ann"]);
    f.operate(set_up(1));
    f.operate(op(Administer::SetAdmin { user: ann, admin: true }));
    assert_eq!((f.register("eve", 1), f.number("SELECT count(*) FROM rooms")), (no(AdminRefusal::BadInvitation), 0));
}
