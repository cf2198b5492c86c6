//! Tests of receipts, cleared views, nicknames, and sending by user name.

use chat_state::features::AdvanceReceipts;
use chat_state::features::receipts::ReceiptUpdate;
use chat_state::op::EncodedOp;
use wire::limits::{ITEMS_PER_REQUEST_MAX, NAME_CHARS_MAX, NAME_RESERVATION_MS};
use wire::replication::command::{Outcome, Refusal};

use super::{ALICE, BOB, Machine, as_device, ops, with_password};
use crate::query::StateReader;

/// Alice has sent bob three messages. Carol is in no conversation.
fn with_messages() -> (tempfile::TempDir, Machine, StateReader) {
    let (directory, mut m, reader) = Machine::on_disk();
    for name in ["alice", "bob", "carol"] {
        m.signup(name);
    }
    for number in 1..=3 {
        let sent = m.write(ALICE, ops::send_to("bob", "x"));
        assert_eq!(sent, Outcome::Sent { conversation: 1, number, id: number + 1 });
    }
    (directory, m, reader)
}

/// Bob's delivery and read receipts, and the last change number.
fn member_receipts(reader: &StateReader) -> (u64, u64, u64) {
    let summary = reader.summary(BOB, 1).unwrap().unwrap();
    let bob = summary.members.iter().find(|member| member.person.user == BOB).unwrap();
    (bob.delivered, bob.read, reader.last_change().unwrap())
}

#[test]
fn receipts_are_monotonic_and_capped_at_the_last_message() {
    let (_directory, mut m, reader) = with_messages();
    for (user, conversation, (delivered, read), expected) in [
        (BOB, 1, (1, 0), (1, 0, 5)),
        (BOB, 1, (1, 0), (1, 0, 5)),
        (BOB, 1, (0, 0), (1, 0, 5)),
        (BOB, 1, (0, 2), (2, 2, 6)),
        (BOB, 1, (1, 1), (2, 2, 6)),
        (BOB, 1, (u64::MAX, 0), (3, 2, 7)),
        // Carol is no member of the conversation, and conversation 9 does not exist.
        (3, 1, (3, 3), (3, 2, 7)),
        (BOB, 9, (3, 3), (3, 2, 7)),
        (BOB, 1, (u64::MAX, u64::MAX), (3, 3, 8)),
        (BOB, 1, (u64::MAX, u64::MAX), (3, 3, 8)),
    ] {
        assert_eq!(m.write(user, ops::mark(conversation, delivered, read)), Outcome::Done);
        assert_eq!(member_receipts(&reader), expected, "{user} marks {delivered}, {read} in {conversation}");
    }
    let updates = vec![ReceiptUpdate { conversation: 1, delivered: 1, read: 1 }; ITEMS_PER_REQUEST_MAX + 1];
    assert_eq!(m.write(BOB, EncodedOp::new(&AdvanceReceipts { updates })), Outcome::Refused(Refusal::Malformed));
}

#[test]
fn clearing_a_view_affects_only_its_owner() {
    let (_directory, mut m, reader) = with_messages();
    assert_eq!(m.write(BOB, ops::clear(1, 2)), Outcome::Done);
    // The receipt and the view are two changes.
    assert_eq!(member_receipts(&reader), (2, 2, 6));
    let summary = reader.summary(BOB, 1).unwrap().unwrap();
    assert_eq!((summary.cleared, summary.unread, summary.newest.unwrap().number), (2, 1, 3));
    assert_eq!(reader.summary(ALICE, 1).unwrap().unwrap().cleared, 0);
    for unchanged in [2, 1, 0] {
        assert_eq!(m.write(BOB, ops::clear(1, unchanged)), Outcome::Done);
        assert_eq!(member_receipts(&reader), (2, 2, 6));
    }
    assert_eq!(m.write(BOB, ops::clear(1, u64::MAX)), Outcome::Done);
    assert_eq!(member_receipts(&reader), (3, 3, 8));
    assert_eq!(reader.summary(BOB, 1).unwrap().unwrap().newest, None);
    assert_eq!(m.write(3, ops::clear(1, 1)), Outcome::Refused(Refusal::NoSuchConversation));
}

#[test]
fn a_nickname_is_bounded_and_shown() {
    let (_directory, mut m, reader) = with_messages();
    let longest = "n".repeat(NAME_CHARS_MAX);
    for (user, nickname, expected) in [
        (ALICE, longest.as_str(), Outcome::Done),
        (ALICE, "", Outcome::Refused(Refusal::Malformed)),
        (ALICE, &format!("{longest}n"), Outcome::Refused(Refusal::Malformed)),
        (9, "n", Outcome::Refused(Refusal::DeviceGone)),
    ] {
        assert_eq!(m.write(user, ops::nickname(nickname)), expected);
    }
    assert_eq!(reader.person(ALICE).unwrap().unwrap().nickname, longest);
    assert_eq!(reader.last_change().unwrap(), 5);
}

#[test]
fn send_to_creates_the_conversation_if_the_recipient_exists() {
    let (_directory, mut m, _reader) = with_messages();
    let to = |user, username| as_device(user, ops::send_to(username, "x"));
    assert_eq!(m.apply(to(3, "alice")), Outcome::Sent { conversation: 2, number: 1, id: 6 });
    assert_eq!(m.apply(to(3, "carol")), Outcome::Sent { conversation: 3, number: 1, id: 8 });
    assert_eq!(m.apply(to(BOB, "alice")), Outcome::Sent { conversation: 1, number: 4, id: 9 });
    let unknown = |name: &str| Outcome::Refused(Refusal::UnknownName { name: name.into() });
    assert_eq!(m.apply(to(ALICE, "nobody")), unknown("nobody"));
    let long = "x".repeat(500);
    assert_eq!(m.apply(to(ALICE, &long)), Outcome::Refused(Refusal::Malformed));
    m.apply(with_password(BOB, ops::delete_account()));
    assert_eq!(m.apply(to(ALICE, "bob")), unknown("bob"));
    // A new account with that name is another person.
    m.later_than(m.time_ms() + NAME_RESERVATION_MS);
    m.signup("bob");
    assert_eq!(m.apply(to(ALICE, "bob")), Outcome::Sent { conversation: 4, number: 1, id: 12 });
}
