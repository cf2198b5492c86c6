//! Tests of normalized name keys: collisions, reservation and lookup.

use std::assert_matches;

use chat_state::credential::StoredCredential;
use chat_state::features::messages::Recipient;
use chat_state::features::{SendMessage, SetNickname, Signup};
use chat_state::op::EncodedOp;
use chat_state::state::NameKeys;
use wire::limits::{NAME_KEY_BYTES_MAX, NAME_RESERVATION_MS};
use wire::names::collide;
use wire::replication::command::{Outcome, Refusal};

use super::{Machine, anonymous, ops, with_password};

fn register(m: &mut Machine, name: &str) -> Outcome {
    m.apply(anonymous(ops::signup(name)))
}

fn register_with_key(m: &mut Machine, username: &str, key: &str) -> Outcome {
    let keys = NameKeys { fold: key, skeleton: key, search: key };
    m.apply(anonymous(EncodedOp::new(&Signup {
        username,
        keys,
        nickname: "x",
        nickname_search: "x",
        password_hash: StoredCredential::Argon2("h"),
    })))
}

fn unknown(name: &str) -> Outcome {
    Outcome::Refused(Refusal::UnknownName { name: name.into() })
}

fn made(user: u64) -> Outcome {
    Outcome::UserCreated { user }
}

const TAKEN: Outcome = Outcome::Refused(Refusal::NameTaken);

#[test]
fn confusable_name_is_refused() {
    let mut m = Machine::new();
    assert_eq!(register(&mut m, "Ann"), made(1));
    assert_eq!(register(&mut m, "сосо"), made(2));
    for like in ["ann", "ANN", "Ann", "Ａnn", "A\u{200d}nn", "coco", "COCO"] {
        assert_eq!(register(&mut m, like), TAKEN, "{like:?}");
    }
    assert_eq!(register(&mut m, "Anna"), made(3));
    // The exact name is taken even if another build has computed other keys for it.
    assert_eq!(register_with_key(&mut m, "paul", "other"), made(4));
    assert_eq!(register(&mut m, "paul"), TAKEN);
}

#[test]
fn name_of_a_deleted_account_stays_reserved_by_log_time() {
    let (mut m, _) = Machine::with_users(["alice"]);
    register(&mut m, "bob");
    m.write(1, ops::send_to("bob", "to the first bob"));
    m.apply(with_password(2, ops::delete_account()));
    let deleted_at = m.time_ms() - 1000;
    for like in ["bob", "BOB"] {
        assert_eq!(register(&mut m, like), TAKEN);
    }
    m.later_than(deleted_at + NAME_RESERVATION_MS - 1000);
    assert_eq!(register(&mut m, "bob"), TAKEN);
    m.later_than(deleted_at + NAME_RESERVATION_MS);
    assert_eq!(register(&mut m, "bob"), made(3));
    let open = m.write(1, ops::open("bob"));
    assert_eq!(open, Outcome::Conversation { id: 2, legacy_id: "alice_bob~2".into() });
}

#[test]
fn a_message_for_an_account_never_reaches_the_next_owner_of_its_name() {
    let (mut m, _) = Machine::with_users(["alice"]);
    register(&mut m, "bob");
    let to = |id| ops::send_to_account(id, "x");
    assert_eq!(m.write(1, to(2)), Outcome::Sent { conversation: 1, number: 1, id: 2 });
    m.apply(with_password(2, ops::delete_account()));
    m.later_than(m.time_ms() + NAME_RESERVATION_MS);
    assert_eq!(register(&mut m, "bob"), made(3));
    let gone = Outcome::Refused(Refusal::PeerGone { name: "bob".into() });
    assert_eq!(m.write(1, to(2)), gone);
    assert_eq!(m.write(1, to(9)), Outcome::Refused(Refusal::Malformed));
    assert_matches!(m.write(1, to(3)), Outcome::Sent { conversation: 2, number: 1, .. });
}

#[test]
fn name_is_taken_if_and_only_if_it_resolves_to_an_account() {
    let names = [
        "O’Malley",
        "o'malley",
        "Ian",
        "Lan",
        "lan",
        "IAN",
        "coco",
        "сосо",
        "Jean-Luc",
        "jean\u{2011}luc",
        "അവൻ",
        "അവന്\u{200d}",
    ];
    for existing in names {
        for typed in names {
            let mut m = Machine::new();
            assert_eq!((m.signup("sender"), m.signup(existing)), (1, 2));
            let is_found = matches!(m.write(1, ops::send_to(typed, "x")), Outcome::Sent { .. });
            let expected = collide(typed, existing);
            assert_eq!((is_found, register(&mut m, typed) == TAKEN), (expected, expected), "{typed} beside {existing}");
        }
    }
}

#[test]
fn ambiguous_name_resolves_to_no_account() {
    let mut m = Machine::new();
    assert_eq!((m.signup("Ian"), m.signup("Lan")), (1, 2));
    let to = Recipient::Name { name: "1an", fold: "1an", skeleton: "lan" };
    assert_eq!(m.write(1, EncodedOp::new(&SendMessage::plain(to, "x"))), unknown("1an"));
}

#[test]
fn keys_are_bounded() {
    let mut m = Machine::new();
    let long = "x".repeat(NAME_KEY_BYTES_MAX + 1);
    assert_eq!(register_with_key(&mut m, "x", &long), Outcome::Refused(Refusal::Malformed));
    m.signup("alice");
    let set = |search| EncodedOp::new(&SetNickname { nickname: "A", search });
    assert_eq!(m.write(1, set(&long)), Outcome::Refused(Refusal::Malformed));
    assert_eq!(m.write(1, set(&long[1..])), Outcome::Done);
}
