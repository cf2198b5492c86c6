//! The effect of each command, one behaviour per test.

use chat_state::credential::StoredCredential;
use chat_state::features::Signup;
use chat_state::resolve::Chat;
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, NAME_RESERVATION_MS, VIEW_LIMIT_MAX};
use wire::replication::command::{CaStage, Command, Outcome, Refusal};

use super::{Machine, anonymous, as_device, ops, refused, with_password};

fn gone(name: &str) -> Outcome {
    refused(Refusal::PeerGone { name: name.into() })
}

fn open(machine: &mut Machine, user: u64, other: &str) -> (u64, String) {
    match machine.write(user, ops::open(other)) {
        Outcome::Conversation { id, legacy_id } => (id, legacy_id),
        other => panic!("{other:?}"),
    }
}

fn send(machine: &mut Machine, user: u64, chat: &str, text: &str) -> Outcome {
    machine.apply(as_device(user, ops::send(Chat::Legacy(chat), text)))
}

fn sent(conversation: u64, number: u64, id: u64) -> Outcome {
    Outcome::Sent { conversation, number, id }
}

#[test]
fn message_numbers_are_per_conversation_and_ids_are_global() {
    let (mut m, [alice, bob, carol]) = Machine::with_users(["alice", "bob", "carol"]);
    // A new conversation takes a number from the same counter.
    assert_eq!(send(&mut m, alice, "alice_bob", "1"), sent(1, 1, 2));
    assert_eq!(send(&mut m, carol, "alice_carol", "2"), sent(2, 1, 4));
    assert_eq!(send(&mut m, bob, "alice_bob", "3"), sent(1, 2, 5));
    assert_eq!(send(&mut m, bob, "bob_alice", "an unsorted id is understood"), sent(1, 3, 6));
    assert_eq!(send(&mut m, carol, "alice_bob", "not hers"), refused(Refusal::NoSuchConversation));
    assert_eq!(m.write(bob, ops::send(Chat::Id(1), "5")), sent(1, 4, 7));
    assert_eq!(m.write(carol, ops::send(Chat::Id(1), "no")), refused(Refusal::NoSuchConversation));
    assert_eq!(m.write(carol, ops::send(Chat::Id(u64::MAX), "no")), refused(Refusal::NoSuchConversation));
}

#[test]
fn numbers_of_deleted_messages_are_not_reused() {
    let (mut m, [alice, bob]) = Machine::with_users(["alice", "bob"]);
    for text in ["1", "2", "3"] {
        send(&mut m, alice, "alice_bob", text);
    }
    send(&mut m, bob, "alice_bob", "4");
    let delete = |m: &mut Machine, user, numbers: &[u64]| {
        m.write(user, ops::delete(Chat::Legacy("alice_bob"), numbers.to_vec()))
    };
    assert_eq!(delete(&mut m, alice, &[1, 4]), refused(Refusal::NotYours));
    assert_eq!(delete(&mut m, bob, &[1]), refused(Refusal::NotYours));
    assert_eq!(delete(&mut m, alice, &[3, 1, 3, 99, 0, u64::MAX]), Outcome::Deleted { count: 2 });
    assert_eq!(delete(&mut m, alice, &[3]), Outcome::Deleted { count: 0 });
    assert_eq!(send(&mut m, alice, "alice_bob", "5"), sent(1, 5, 8));
    assert_eq!(delete(&mut m, alice, &vec![1; 513]), refused(Refusal::Malformed));
}

#[test]
fn stored_legacy_id_wins_and_a_collision_gets_a_suffix() {
    let (mut m, [a_b, c, a, b_c]) = Machine::with_users(["a_b", "c", "a", "b_c"]);
    assert_eq!(open(&mut m, a_b, "c"), (1, "a_b_c".into()));
    assert_eq!(open(&mut m, a, "b_c"), (2, "a_b_c~2".into()));
    assert_eq!(open(&mut m, c, "a_b"), (1, "a_b_c".into()));
    // The text is the same, but for each user it means the conversation with the user's own name.
    assert_eq!(send(&mut m, a_b, "a_b_c", "x"), sent(1, 1, 3));
    assert_eq!(send(&mut m, a, "a_b_c", "x"), sent(2, 1, 4));
    assert_eq!(send(&mut m, b_c, "a_b_c", "x"), sent(2, 2, 5));
    assert_eq!(send(&mut m, b_c, "a_b_c~2", "x"), sent(2, 3, 6));
    assert_eq!(send(&mut m, c, "a_b_c~2", "x"), refused(Refusal::NoSuchConversation));
}

#[test]
fn ambiguous_legacy_id_prefers_canonical_order() {
    let (mut m, [x, _, _]) = Machine::with_users(["x", "x_y", "y_x"]);
    // The text can be read as x + y_x or as x_y + x, and only the first is in order.
    assert_eq!(send(&mut m, x, "x_y_x", "1"), sent(1, 1, 2));
    assert_eq!(open(&mut m, x, "y_x"), (1, "x_y_x".into()));
    assert_eq!(open(&mut m, x, "x_y"), (2, "x_x_y".into()));
}

#[test]
fn send_to_a_missing_account_is_refused() {
    let (mut m, [alice, bob]) = Machine::with_users(["alice", "bob"]);
    assert_eq!(send(&mut m, alice, "alice_nobody", "x"), gone("nobody"));
    assert_eq!(m.write(alice, ops::open("nobody")), gone("nobody"));
    assert_eq!(send(&mut m, alice, "bob", "x"), refused(Refusal::NoSuchConversation));
    assert_eq!(send(&mut m, alice, "", "x"), refused(Refusal::NoSuchConversation));
    assert_eq!(send(&mut m, alice, "alice_", "x"), refused(Refusal::NoSuchConversation));
    let long = format!("alice_{}", "x".repeat(500));
    assert_eq!(send(&mut m, alice, &long, "x"), refused(Refusal::Malformed));

    send(&mut m, alice, "alice_bob", "x");
    m.apply(with_password(bob, ops::delete_account()));
    assert_eq!(send(&mut m, alice, "alice_bob", "x"), gone("bob"));
    assert_eq!(send(&mut m, bob, "alice_bob", "x"), refused(Refusal::NoSuchUser));
}

#[test]
fn reused_name_is_a_different_account() {
    let (mut m, [alice, bob]) = Machine::with_users(["alice", "bob"]);
    send(&mut m, alice, "alice_bob", "to the first bob");
    m.apply(with_password(bob, ops::delete_account()));
    m.later_than(m.time_ms() + NAME_RESERVATION_MS);
    let second = m.signup("bob");
    // Alice has the old id, and for her it stays that of the old conversation. The new bob has never had that id.
    assert_eq!(send(&mut m, alice, "alice_bob", "x"), gone("bob"));
    assert_eq!(send(&mut m, second, "alice_bob", "x"), sent(2, 1, 5));
    assert_eq!(open(&mut m, alice, "bob"), (2, "alice_bob~2".into()));
}

#[test]
fn bounds_are_checked_again_at_apply() {
    let (mut m, [alice, _]) = Machine::with_users(["alice", "bob"]);
    let signup = |username: &str, password_hash: &str| {
        anonymous(Signup::with_keys(username, "n", StoredCredential::parse(password_hash)))
    };
    assert_eq!(m.apply(signup("", "h")), refused(Refusal::Malformed));
    assert_eq!(m.apply(signup(&"x".repeat(65), "h")), refused(Refusal::Malformed));
    assert_eq!(m.apply(signup("carol", &"h".repeat(257))), refused(Refusal::Malformed));
    let longest = "x".repeat(MESSAGE_TEXT_BYTES_MAX);
    assert_eq!(send(&mut m, alice, "alice_bob", ""), refused(Refusal::Malformed));
    assert_eq!(send(&mut m, alice, "alice_bob", &longest), sent(1, 1, 2));
    assert_eq!(send(&mut m, alice, "alice_bob", &(longest + "x")), refused(Refusal::Malformed));
    for (limit, expected) in [
        (0, refused(Refusal::Malformed)),
        (1, Outcome::Done),
        (VIEW_LIMIT_MAX, Outcome::Done),
        (VIEW_LIMIT_MAX + 1, refused(Refusal::Malformed)),
    ] {
        assert_eq!(m.write(alice, ops::view_limit(limit)), expected);
    }
}

#[test]
fn join_codes_are_single_use_and_expire() {
    let mut m = Machine::new();
    let (hash, late) = ([1; 32], [2; 32]);
    let expires_ms = m.time_ms() + 60_000;
    let consume = |hash, node| Command::ConsumeJoinCode { hash, node };
    assert_eq!(m.apply(consume(hash, 7)), refused(Refusal::CodeUnknown));
    assert_eq!(m.apply(Command::AddJoinCode { hash, expires_ms }), Outcome::Done);
    assert_eq!(m.apply(consume(hash, 7)), Outcome::Done);
    assert_eq!(m.apply(consume(hash, 7)), Outcome::Done);
    assert_eq!(m.apply(consume(hash, 8)), refused(Refusal::CodeUsed));
    assert_eq!(m.apply(Command::AddJoinCode { hash: late, expires_ms: m.time_ms() }), Outcome::Done);
    assert_eq!(m.apply(consume(late, 7)), refused(Refusal::CodeExpired));
    // The expired code is forgotten after a day.
    let later = super::encode_batch(
        m.time_ms() + 25 * 60 * 60 * 1000,
        &[(
            wire::replication::command::Writer { device: 9, epoch: 1 },
            1,
            &[Command::AddJoinCode { hash: [3; 32], expires_ms: u64::MAX }, consume(late, 7)],
        )],
    );
    let applied = m.payload(wire::replication::entry::Payload::Batch(&later)).unwrap();
    assert_eq!(applied.outcomes[0][1], refused(Refusal::CodeUnknown));
}

#[test]
fn removed_node_is_recorded_and_cannot_rejoin() {
    let mut m = Machine::new();
    let (hash, expires_ms) = ([1; 32], m.time_ms() + 60_000);
    m.apply(Command::AddJoinCode { hash, expires_ms });
    fn remove<'a>(name: &'a str, by: &'a str) -> Command<'a> {
        Command::RemoveNode { node: 7, name, by }
    }
    assert_eq!(m.apply(remove(&"n".repeat(65), "alpha")), refused(Refusal::Malformed));
    let removed_at = m.time_ms();
    assert_eq!(m.apply(remove("gamma", "alpha")), Outcome::Done);
    // The first name and the first time stay when a removal is repeated.
    let before = m.db.state_hash();
    assert_eq!(m.apply(remove("delta", "beta")), Outcome::Done);
    assert_ne!(m.db.state_hash(), before, "outcomes are in the hash");
    let removed = m.db.roster().removed[&7].clone();
    assert_eq!((removed.name.as_str(), removed.by.as_str(), removed.time_ms), ("gamma", "alpha", removed_at));
    // The refusal does not use the code up.
    assert_eq!(m.apply(Command::ConsumeJoinCode { hash, node: 7 }), refused(Refusal::NodeRemoved));
    assert_eq!(m.apply(Command::ConsumeJoinCode { hash, node: 8 }), Outcome::Done);
    assert_eq!(m.apply(Command::SetNodeKey { node: 7, key: [7; 32] }), refused(Refusal::NodeRemoved));
}

#[test]
fn ca_rotation_follows_its_stages_and_an_offer_can_be_replaced() {
    let mut m = Machine::new();
    let set = |certificate, stage| Command::SetCaStage { certificate, stage };
    let known = |m: &Machine| -> Vec<(Vec<u8>, CaStage)> {
        m.db.roster().known_cas.iter().map(|known| (known.certificate.clone(), known.stage)).collect()
    };
    let conflict = refused(Refusal::CaStageConflict);
    assert_eq!(m.apply(set(b"b", CaStage::Offered)), conflict, "before the first CA is recorded");
    assert_eq!(m.apply(set(b"a", CaStage::Sole)), Outcome::Done);
    assert_eq!(m.apply(set(b"b", CaStage::Sole)), conflict);
    assert_eq!(m.apply(set(b"b", CaStage::Adopted)), conflict);
    assert_eq!(m.apply(set(b"b", CaStage::Offered)), Outcome::Done);
    // The node with the key of the first offer is gone.
    assert_eq!(m.apply(set(b"c", CaStage::Offered)), Outcome::Done);
    assert_eq!(m.apply(set(b"b", CaStage::Adopted)), conflict);
    assert_eq!(m.apply(set(b"c", CaStage::Adopted)), Outcome::Done);
    assert_eq!(m.apply(set(b"c", CaStage::Adopted)), Outcome::Done, "idempotent");
    assert_eq!(m.apply(set(b"d", CaStage::Offered)), conflict);
    assert_eq!(known(&m), [(b"a".to_vec(), CaStage::Sole), (b"c".to_vec(), CaStage::Adopted)]);
    assert_eq!(m.apply(set(b"c", CaStage::Sole)), Outcome::Done);
    assert_eq!(known(&m), [(b"c".to_vec(), CaStage::Sole)]);
    assert_eq!(m.apply(set(b"a", CaStage::Offered)), Outcome::Done, "it is as unknown as any other");
    assert_eq!(m.apply(set(&[0; 5000], CaStage::Offered)), refused(Refusal::Malformed));
}

#[test]
fn cluster_record_is_set_only_from_its_current_revision() {
    let mut m = Machine::new();
    let set = |replaces, value| Command::SetClusterRecord { id: 1, replaces, value };
    assert_eq!(m.apply(set(1, b"early")), refused(Refusal::Superseded));
    assert_eq!(m.apply(set(0, b"first")), Outcome::Done);
    assert_eq!(m.apply(set(0, b"concurrent")), refused(Refusal::Superseded));
    assert_eq!(m.apply(Command::SetClusterRecord { id: 2, replaces: 0, value: b"other" }), Outcome::Done);
    assert_eq!(m.db.roster().cluster_records[&1], (1, b"first".to_vec()));
    let long = vec![7; wire::limits::CLUSTER_RECORD_BYTES_MAX + 1];
    assert_eq!(m.apply(set(1, &long)), refused(Refusal::Malformed));
    assert_eq!(m.apply(set(1, &long[1..])), Outcome::Done);
    assert_eq!(m.db.roster().cluster_records[&1], (2, long[1..].to_vec()));
}

#[test]
fn finished_ca_rotation_deletes_all_join_codes_and_keys_without_a_member() {
    use wire::replication::entry::{Member, Membership, Payload};

    let mut m = Machine::new();
    let member = Member { id: 1, name: "a".into(), address: "a:1".into() };
    m.payload(Payload::Membership(Membership { configs: vec![vec![1]], nodes: vec![member] })).unwrap();
    for node in [1, 2, 7] {
        m.apply(Command::SetNodeKey { node, key: [1; 32] });
    }
    m.apply(Command::RemoveNode { node: 2, name: "b", by: "a" });
    let codes = [([1; 32], u64::MAX), ([2; 32], u64::MAX >> 1)];
    for (hash, expires_ms) in codes {
        m.apply(Command::AddJoinCode { hash, expires_ms });
    }
    use CaStage::{Adopted, Offered, Sole};
    for (certificate, stage) in [(b"a", Sole), (b"b", Offered), (b"b", Adopted), (b"b", Sole)] {
        assert_eq!(m.apply(Command::SetCaStage { certificate, stage }), Outcome::Done);
    }
    assert_eq!(Vec::from_iter(m.db.roster().keys.keys().copied()), [1, 2]);
    for (hash, _) in codes {
        assert_eq!(m.apply(Command::ConsumeJoinCode { hash, node: 8 }), refused(Refusal::CodeUnknown));
    }
}

#[test]
fn first_recorded_node_key_cannot_be_changed() {
    let mut m = Machine::new();
    let set = |node, key| Command::SetNodeKey { node, key: [key; 32] };
    assert_eq!(m.apply(set(7, 1)), Outcome::Done);
    assert_eq!(m.apply(set(7, 1)), Outcome::Done);
    assert_eq!(m.apply(set(7, 2)), refused(Refusal::OtherKey));
    assert_eq!(m.apply(set(8, 2)), Outcome::Done);
    assert_eq!(m.db.roster().keys, [(7, [1; 32]), (8, [2; 32])].into());
}

#[test]
fn skip_numbers_is_idempotent_per_gap_id() {
    let (mut m, [alice, bob]) = Machine::with_users(["alice", "bob"]);
    assert_eq!(send(&mut m, alice, "alice_bob", "1"), sent(1, 1, 2));
    for _ in 0..2 {
        assert_eq!(m.apply(Command::SkipNumbers { gap_id: [0; 16] }), Outcome::Done);
    }
    assert_eq!(send(&mut m, bob, "alice_bob", "2"), sent(1, 2, 3 + (1 << 32)));
    assert_eq!(m.signup("carol"), 3 + (1 << 20));
    assert_eq!(m.apply(Command::SkipNumbers { gap_id: [1; 16] }), Outcome::Done);
    let random = 0x0101_0101;
    assert_eq!(send(&mut m, bob, "alice_bob", "3"), sent(1, 3, 4 + (2 << 32) + random));
    assert_eq!(m.signup("dave"), 4 + (2 << 20) + random % (1 << 20));
}
