//! Tests of the rules of webhooks.

use std::assert_matches;

use chat_state::credential::StoredCredential;
use chat_state::features::SetPolicy;
use chat_state::features::admin::SetBot;
use chat_state::features::admin::invitations::code_digest;
use chat_state::features::{Administer, PostWebhook};
use chat_state::op::{EncodedOp, Prepare as _};
use wire::limits::WEBHOOKS_PER_USER_MAX;
use wire::replication::command::{AdminRefusal, RoomRefusal};
use wire::v2::admin::Setting;
use wire::v2::request;
use wire::v2::room::{Role, Room};

use super::rooms::{Fixture, PRIVATE};
use super::*;

fn add(conversation: u64, code: &str) -> EncodedOp {
    let digest = &data_encoding::HEXLOWER.encode(&code_digest(code));
    request::Webhook { conversation, nickname: "Alerts", digest, seq: 0 }.prepare().unwrap()
}

fn post(m: &mut Fixture, code: &str, key: Option<u8>, text: &str) -> Outcome {
    let op = PostWebhook { digest: code_digest(code), key: key.map(|key| [key; 32]), text, mentions_all: true };
    m.apply(anonymous(EncodedOp::new(&op)))
}

/// A room of ann and bob with the webhook "code". Returns the ids of ann, bob, the room and the webhook.
fn with_webhook(settings: Room<'_>) -> (Fixture, [u64; 4]) {
    let (mut m, [ann, bob]) = Fixture::with_users(["ann", "bob"]);
    let room = m.create_room(ann, settings, &[bob]);
    m.accept(ann, add(room, "code"));
    let webhook = m.number("SELECT user FROM webhooks");
    (m, [ann, bob, room, webhook])
}

#[test]
fn only_owners_add_webhooks_and_only_so_many() {
    let (mut m, [ann, bob, room, _]) = with_webhook(PRIVATE);
    m.assign(ann, room, &[(bob, Role::Moderator)]);
    m.refuse(bob, add(room, "other"), RoomRefusal::NeedsOwner);
    (1..WEBHOOKS_PER_USER_MAX).for_each(|code| m.accept(ann, add(room, &code.to_string())));
    m.refuse(ann, add(room, "other"), RoomRefusal::TooManyWebhooks);
    let delete = m.configure(room, Room { gone: true, ..PRIVATE });
    m.accept(ann, delete);
    assert_eq!(m.number("SELECT count(*) FROM webhooks"), 0);
}

#[test]
fn idempotency_key_holds_for_a_day() {
    let (mut m, _) = with_webhook(Room { announce: true, ..PRIVATE });
    let is_posted = |outcome| matches!(outcome, Outcome::Posted { .. });
    assert!(is_posted(post(&mut m, "code", Some(1), "a")) && is_posted(post(&mut m, "code", Some(2), "a")));
    assert_eq!(post(&mut m, "code", Some(1), "a"), Outcome::Done);
    assert_eq!(post(&mut m, "code", Some(1), "b"), refused(Refusal::NumberTaken));
    let next_day = m.time_ms() + 24 * 60 * 60 * 1000;
    m.later_than(next_day);
    assert!(is_posted(post(&mut m, "code", Some(1), "b")));
    assert_eq!(m.number("SELECT count(*) FROM webhook_keys"), 1);
}

#[test]
fn webhook_gets_no_other_room_and_no_token() {
    let (mut m, [ann, _, _, webhook]) = with_webhook(PRIVATE);
    let is_webhook = |outcome| matches!(outcome, Outcome::Refused(Refusal::Room(RoomRefusal::IsWebhook(_))));
    let other = m.create_room(ann, PRIVATE, &[]);
    assert!(is_webhook(m.write(ann, ops::set_role(other, &[webhook], Role::Member))));
    assert!(is_webhook(m.write(ann, ops::create(PRIVATE, &[webhook]))));
    let token = EncodedOp::new(&SetBot::SetToken { user: webhook, password_hash: StoredCredential::Token("00") });
    assert!(is_webhook(m.apply(as_operator(token))));
}

#[test]
fn suspension_pauses_a_webhook_and_removal_revokes_it_for_good() {
    let (mut m, [ann, _, room, user]) = with_webhook(PRIVATE);
    m.apply(as_operator(EncodedOp::new(&Administer::SetSuspended { user, suspended: true })));
    assert_eq!(post(&mut m, "code", None, "a"), refused(AdminRefusal::Suspended.into()));
    m.accept(ann, ops::set_role(room, &[user], Role::Out));
    m.refuse(ann, ops::set_role(room, &[user], Role::Member), RoomRefusal::UnknownUser(user));
    assert_eq!(post(&mut m, "code", None, "a"), refused(Refusal::NoSuchUser));
}

#[test]
fn webhook_depends_on_its_creator() {
    let (mut m, [ann, bob, room, _]) = with_webhook(PRIVATE);
    m.assign(ann, room, &[(bob, Role::Owner)]);
    let suspend = |suspended| as_operator(EncodedOp::new(&Administer::SetSuspended { user: bob, suspended }));
    m.accept(bob, add(room, "bob's"));
    m.accept(ann, ops::set_role(room, &[], Role::Out));
    assert_eq!(post(&mut m, "code", None, "a"), refused(Refusal::NoSuchUser));
    assert_matches!(post(&mut m, "bob's", None, "a"), Outcome::Posted { .. });
    m.apply(suspend(true));
    assert_eq!(post(&mut m, "bob's", None, "a"), refused(AdminRefusal::Suspended.into()));
}

#[test]
fn webhook_never_owns_a_room_or_keeps_it_open() {
    let (mut m, [ann, bob, room, webhook]) = with_webhook(Room { announce: true, ..PRIVATE });
    let promoted = m.write(ann, ops::set_role(room, &[webhook], Role::Owner));
    assert_matches!(promoted, Outcome::Refused(Refusal::Room(RoomRefusal::IsWebhook(_))));
    m.accept(ann, ops::set_role(room, &[bob], Role::Out));
    m.accept(ann, ops::set_role(room, &[], Role::Out));
    assert_eq!(m.number(&format!("SELECT size FROM rooms WHERE id = {room}")), 0);
}

#[test]
fn policy_can_reserve_webhooks_for_administrators() {
    let (mut m, [ann, _, room, _]) = with_webhook(PRIVATE);
    m.apply(as_operator(EncodedOp::new(&SetPolicy { setting: Setting::Webhooks, value: 1, room: 0 })));
    assert_eq!(m.write(ann, add(room, "other")), refused(AdminRefusal::Webhooks.into()));
    m.apply(as_operator(EncodedOp::new(&Administer::SetAdmin { user: ann, admin: true })));
    m.accept(ann, add(room, "other"));
}

#[test]
fn erasing_the_creator_tells_the_room_and_includes_revoked_webhooks() {
    let (mut m, [ann, _, room, revoked]) = with_webhook(PRIVATE);
    m.accept(ann, ops::set_role(room, &[revoked], Role::Out));
    m.accept(ann, add(room, "other"));
    let last = m.number("SELECT max(number) FROM messages");
    m.apply(as_operator(EncodedOp::new(&Administer::Delete { user: ann, with_messages: true })));
    assert_eq!(m.number("SELECT count(*) FROM users WHERE erasing"), 3);
    assert_eq!(m.number("SELECT max(number) FROM messages WHERE sender = 0"), last + 1);
    assert_eq!(m.number("SELECT room FROM audit WHERE act = 26"), room);
}

#[test]
fn room_is_told_when_a_webhook_ends_because_its_creator_leaves() {
    let (mut m, [ann, _, room, webhook]) = with_webhook(PRIVATE);
    m.accept(ann, ops::set_role(room, &[], Role::Out));
    let notice = chat_state::room::Notice { act: wire::v2::room::Act::Removed, by: ann, user: webhook, count: 1 };
    let notice = data_encoding::HEXLOWER.encode(&postcard::to_vec(&notice).unwrap());
    assert_eq!(m.number(&format!("SELECT count(*) FROM messages WHERE notice = x'{notice}'")), 1);
    let act = wire::v2::admin::AdminAct::RemoveWebhook.number();
    assert_eq!(m.number(&format!("SELECT user FROM audit WHERE act = {act}")), webhook);
}
