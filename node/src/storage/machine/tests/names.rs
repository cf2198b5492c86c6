//! Names with keys, as nodes propose them.

use wire::limits::{NAME_KEY_BYTES_MAX, NAME_RESERVATION_MS};
use wire::names::{Keys, collide, found_by, search_key};
use wire::replication::command::{
    Addressee, Command, NameKeys, Outcome, Refusal, VERSION_NAME_COLLISIONS, VERSION_NAME_KEYS, Writer,
};
use wire::replication::entry::Payload;

use super::{Machine, encode_run};

/// Signs somebody up, with the keys that a node computes for the name.
fn register(m: &mut Machine, name: &str) -> Outcome {
    let Keys { fold, skeleton, search } = Keys::of(name);
    let keys = NameKeys { fold: &fold, skeleton: &skeleton, search: &search };
    let nickname_search = &search_key(name);
    m.apply(Command::Register { username: name, nickname: name, password_hash: "hash", keys, nickname_search })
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
    // A name without keys is only compared letter by letter.
    assert_eq!(m.signup("paul"), 4);
    assert_eq!(register(&mut m, "paul"), TAKEN);
}

#[test]
fn name_of_a_deleted_account_stays_reserved_by_log_time() {
    let mut m = Machine::new();
    register(&mut m, "alice");
    register(&mut m, "bob");
    m.apply(Command::SendTo { user: 1, username: "bob", text: "to the first bob" });
    m.apply(Command::DeleteAccount { user: 2 });
    let deleted_at = m.time_ms() - 1000;
    for like in ["bob", "BOB"] {
        assert_eq!(register(&mut m, like), TAKEN);
    }
    m.later_than(deleted_at + NAME_RESERVATION_MS - 1000);
    assert_eq!(register(&mut m, "bob"), TAKEN);
    m.later_than(deleted_at + NAME_RESERVATION_MS);
    assert_eq!(register(&mut m, "bob"), made(3));
    let open = m.apply(Command::OpenConversation { user: 1, other: "bob" });
    assert_eq!(open, Outcome::Conversation { id: 2, legacy_id: "alice_bob~2".into() });
}

#[test]
fn a_message_for_an_account_never_reaches_the_next_owner_of_its_name() {
    let mut m = Machine::new();
    register(&mut m, "alice");
    register(&mut m, "bob");
    let to = |id| Command::SendToAccount { user: 1, to: Addressee::Account(id), text: "x" };
    assert_eq!(m.apply(to(2)), Outcome::Sent { conversation: 1, number: 1, id: 2 });
    m.apply(Command::DeleteAccount { user: 2 });
    m.later_than(m.time_ms() + NAME_RESERVATION_MS);
    assert_eq!(register(&mut m, "bob"), made(3));
    let gone = Outcome::Refused(Refusal::PeerGone { name: "bob".into() });
    assert_eq!(m.apply(to(2)), gone);
    assert_eq!(m.apply(to(9)), Outcome::Refused(Refusal::Malformed));
    assert!(matches!(m.apply(to(3)), Outcome::Sent { conversation: 2, number: 1, .. }));
}

#[test]
fn recipient_is_found_by_exact_name_or_unique_key() {
    let mut m = Machine::new();
    register(&mut m, "alice");
    register(&mut m, "Bob");
    let mut to = |name| {
        let to = Addressee::Named { name, fold: &found_by(name) };
        m.apply(Command::SendToAccount { user: 1, to, text: "x" })
    };
    assert!(matches!(to("BOB"), Outcome::Sent { conversation: 1, .. }));
    assert!(matches!(to("Bob"), Outcome::Sent { conversation: 1, .. }));
    assert_eq!(to("bo"), Outcome::Refused(Refusal::PeerGone { name: "bo".into() }));
}

#[test]
fn a_name_is_taken_exactly_if_it_finds_the_owner() {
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
            assert_eq!((register(&mut m, "sender"), register(&mut m, existing)), (made(1), made(2)));
            let Keys { fold, skeleton, .. } = Keys::of(typed);
            let to = Addressee::Typed { name: typed, fold: &fold, skeleton: &skeleton };
            let is_found = matches!(m.apply(Command::SendToAccount { user: 1, to, text: "x" }), Outcome::Sent { .. });
            let expected = collide(typed, existing);
            assert_eq!((is_found, register(&mut m, typed) == TAKEN), (expected, expected), "{typed} beside {existing}");
        }
    }
}

#[test]
fn an_ambiguous_name_finds_nobody() {
    let mut m = Machine::new();
    assert_eq!((register(&mut m, "Ian"), register(&mut m, "Lan")), (made(1), made(2)));
    let to = Addressee::Typed { name: "1an", fold: "1an", skeleton: "lan" };
    let refused = Outcome::Refused(Refusal::PeerGone { name: "1an".into() });
    assert_eq!(m.apply(Command::SendToAccount { user: 1, to, text: "x" }), refused);
}

#[test]
fn older_cluster_version_keeps_its_collision_rules() {
    let mut m = Machine::new();
    register(&mut m, "Ian");
    let keys = NameKeys { fold: "lan", skeleton: "lan", search: "lan" };
    let lan = Command::Register { username: "Lan", nickname: "Lan", password_hash: "h", keys, nickname_search: "lan" };
    let old = encode_run(VERSION_NAME_COLLISIONS - 1, m.time_ms(), Writer { device: 99, epoch: 1 }, &[lan]);
    assert_eq!(m.payload(Payload::Batch(&old)).unwrap().outcomes, [[TAKEN]]);
}

#[test]
fn keys_are_bounded_and_need_their_cluster_version() {
    let mut m = Machine::new();
    let long = "x".repeat(NAME_KEY_BYTES_MAX + 1);
    let keys = NameKeys { fold: &long, skeleton: "x", search: "x" };
    let command = Command::Register { username: "x", nickname: "x", password_hash: "h", keys, nickname_search: "x" };
    assert_eq!(m.apply(command), Outcome::Refused(Refusal::Malformed));
    register(&mut m, "alice");
    let set = Command::SetNicknameKeyed { user: 1, nickname: "A", search: &long };
    assert_eq!(m.apply(set), Outcome::Refused(Refusal::Malformed));
    m.apply(Command::AddDevice { user: 1, device: 7, name: "", token_hash: None });
    let inner = postcard::to_allocvec(&Command::SetNicknameKeyed { user: 1, nickname: "A", search: "a" }).unwrap();
    let write = Command::ByDevice { device: 7, seq: 1, command: &inner };
    // Builds of that cluster version cannot read the inner command.
    let old = encode_run(VERSION_NAME_KEYS - 1, m.time_ms(), Writer { device: 99, epoch: 1 }, &[write]);
    let applied = m.payload(Payload::Batch(&old)).unwrap();
    assert_eq!(applied.outcomes, [[Outcome::Refused(Refusal::Malformed)]]);
    let write = Command::ByDevice { device: 7, seq: 2, command: &inner };
    assert_eq!(m.apply(write), Outcome::Done);
}
