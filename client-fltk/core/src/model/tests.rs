//! Tests of the model, and the fixtures that the other tests of this crate share.

use proptest::prelude::*;

use super::delta::{of_changes, of_event, of_history, of_next};
use super::*;
use wire::limits::TYPING_TTL_MS;
use wire::v2::code::Code;
use wire::v2::{Event, event, item, reply};

pub(crate) const ME: u64 = 1;
pub(crate) const BO: u64 = 2;
const CY: u64 = 3;
/// Id of the conversation in these tests.
pub(crate) const CHAT: u64 = 7;

pub(crate) fn model() -> Model {
    let mut model = Model::default();
    let account =
        Account { user: ME, username: "al".into(), nickname: "al".into(), view_limit: 6, ..Account::default() };
    model.apply(&Delta::Account(account));
    model
}

pub(crate) fn person(user: u64) -> Person {
    Person {
        user,
        username: format!("u{user}"),
        nickname: format!("U{user}"),
        gone: false,
        bot: false,
        creator: 0,
        picture: 0,
        status: Default::default(),
    }
}

pub(crate) fn summary(users: &[u64], last_number: u64, unread: u64) -> Summary {
    let members = users.iter().map(|&user| (person(user), Receipts::default())).collect();
    Summary { conversation: CHAT, members, last_number, unread, ..Summary::default() }
}

pub(crate) fn message(number: u64, sender: u64) -> Message {
    let text = Text(format!("text {number}"));
    Message { number, id: 100 + number, sender, time_ms: 1, text, ..Message::default() }
}

pub(crate) fn streamed(number: u64, sender: u64) -> Delta {
    Delta::Message { conversation: CHAT, message: message(number, sender), source: MessageSource::Stream }
}

pub(crate) fn read(user: u64, number: u64) -> Delta {
    Delta::Receipts { conversation: CHAT, user, receipts: Receipts { delivered: 0, read: number } }
}

fn deleted(number: u64) -> Delta {
    Delta::Deleted { conversation: CHAT, number }
}

/// Reply with messages of Bo.
fn page(numbers: &[u64], more: bool) -> reply::Messages<'static> {
    let message = |&number: &u64| item::Message { number, sender: BO, text: "x", ..Default::default() };
    reply::Messages { messages: numbers.iter().map(message).collect(), more, ..Default::default() }
}

/// Model with a direct conversation that has no messages.
fn with_bo() -> Model {
    let mut model = model();
    model.apply(&Delta::Conversation(summary(&[ME, BO], 0, 0)));
    model
}

/// Queues the message "x".
fn queued(key: u64, seq: u64, to: Target, state: WriteState) -> Delta {
    Delta::Queued(Outgoing { key, seq, write: Write::send(to, "x".into()), created_ms: 1, state })
}

fn stored(key: u64, seq: u64, number: u64) -> Delta {
    Delta::WriteState { key, seq, state: WriteState::Stored { conversation: CHAT, number } }
}

/// Numbers of the messages in memory, without deleted ones.
fn numbers(model: &Model) -> Vec<u64> {
    model.conversations[&CHAT].messages.values().filter(|one| !one.deleted).map(|one| one.number).collect()
}

/// Numbers before and after each range in which messages may be missing.
fn gaps(model: &Model) -> Vec<(u64, u64)> {
    let Conversation { messages, spans, cleared, last_number, .. } = &model.conversations[&CHAT];
    let after = [*cleared].into_iter().chain(messages.keys().copied());
    let before = messages.keys().copied().chain([last_number + 1]);
    after.zip(before).filter(|&(after, before)| !spans.covers(after + 1, before.min(*last_number))).collect()
}

/// Applies the deltas in turn, and returns the number of unread messages after each.
fn unread_after(model: &mut Model, deltas: &[Delta]) -> Vec<u64> {
    let apply = |delta: &Delta| {
        model.apply(delta);
        model.unread(CHAT)
    };
    deltas.iter().map(apply).collect()
}

#[test]
fn unread_counts_others_messages_above_the_read_receipt() {
    let mut model = model();
    let deltas = [
        Delta::Conversation(summary(&[ME, BO], 0, 0)),
        streamed(1, BO),
        streamed(1, BO),
        streamed(2, ME),
        streamed(3, BO),
        deleted(1),
        deleted(1),
        streamed(4, BO),
        read(ME, 3),
        read(ME, 2),
        read(BO, 4),
        deleted(3),
        deleted(4),
        streamed(5, BO),
        Delta::Cleared { conversation: CHAT, upto: 5 },
    ];
    assert_eq!(unread_after(&mut model, &deltas), [0, 1, 1, 1, 2, 1, 1, 2, 1, 1, 1, 1, 0, 1, 0]);
}

#[test]
fn summary_and_messages_are_not_double_counted() {
    // On a new device the summary is up to date, and the messages come in two parts.
    let counted = |last_number, unread| Delta::Conversation(summary(&[ME, BO], last_number, unread));
    let deltas = [streamed(1, BO), streamed(2, BO), counted(4, 4), streamed(3, BO), streamed(4, BO), streamed(5, BO)];
    assert_eq!(unread_after(&mut model(), &deltas), [1, 2, 4, 4, 4, 5]);
    // The summary has counted this deletion already.
    let deltas = [streamed(1, BO), streamed(2, BO), deleted(1), counted(2, 1)];
    assert_eq!(unread_after(&mut model(), &deltas).last(), Some(&1));
    // No message was received.
    let mut model = model();
    model.apply(&counted(9, 9));
    assert_eq!(model.unread(CHAT), 9);
    assert!(model.conversations[&CHAT].has_backlog());
    model.apply(&read(ME, 9));
    assert_eq!(model.unread(CHAT), 0);
}

#[test]
fn backlog_is_fetched_page_by_page() {
    let mut model = model();
    model.apply_all(&[streamed(1, BO), streamed(2, BO)]);
    model.apply(&Delta::Conversation(Summary { backlog: true, ..summary(&[ME, BO], 6, 6) }));
    let state = |model: &Model| {
        let found = &model.conversations[&CHAT];
        (model.unread(CHAT), found.received, found.readable(), found.has_backlog(), found.next_after(ME))
    };
    assert_eq!(state(&model), (6, 2, 2, true, 2));
    // The newest messages are in the backlog. They show as a gap, and only summaries are pushed.
    assert_eq!((numbers(&model), gaps(&model)), (vec![1, 2], vec![(2, 7)]));
    model.apply(&Delta::Conversation(Summary { backlog: true, ..summary(&[ME, BO], 7, 7) }));
    assert_eq!(state(&model), (7, 2, 2, true, 2));
    // The user has read the messages that were received.
    model.apply(&Delta::ReadHere { conversation: CHAT, upto: 2 });
    assert_eq!(state(&model), (5, 2, 2, true, 2));
    model.apply_all(&of_next(CHAT, 2, &page(&[3, 4], true)));
    assert_eq!(state(&model), (5, 4, 4, true, 4));
    model.apply_all(&of_next(CHAT, 4, &page(&[5, 6, 7], false)));
    assert_eq!(state(&model), (5, 7, 7, false, 7));
    assert_eq!((numbers(&model).len(), gaps(&model)), (7, vec![]));
    // From here on messages are pushed again.
    model.apply(&streamed(8, BO));
    assert_eq!(state(&model), (6, 8, 8, false, 8));
}

#[test]
fn viewing_history_does_not_consume_the_backlog() {
    let mut model = model();
    model.apply(&streamed(1, BO));
    model.apply(&Delta::Conversation(Summary { backlog: true, ..summary(&[ME, BO], 9, 9) }));
    model.apply_all(&of_history(CHAT, 0, &page(&[9, 8], true)));
    assert_eq!((model.unread(CHAT), model.conversations[&CHAT].received), (9, 1));
    assert_eq!((numbers(&model), gaps(&model)), (vec![1, 8, 9], vec![(1, 8)]));
    // Messages that were received in order get a delivery receipt. Those viewed in the history do not.
    assert_eq!(model.receipts_due().collect::<Vec<_>>(), [(CHAT, Receipts { delivered: 1, read: 0 })]);
}

#[test]
fn stale_or_unbounded_page_does_not_cover_newer_numbers() {
    for (before, stale) in [(0, false), (0, true), (21, true)] {
        let mut model = model();
        model.apply(&Delta::Conversation(summary(&[ME, BO], 20, 0)));
        model.apply_all(&of_history(CHAT, before, &reply::Messages { stale, ..page(&[10], false) }));
        let spans = &model.conversations[&CHAT].spans;
        assert!(spans.covers(1, 10) && !spans.covers(11, 11), "{spans:?}");
    }
}

#[test]
fn history_closes_gaps_even_where_messages_were_deleted() {
    let mut model = model();
    model.apply(&Delta::Conversation(summary(&[ME, BO], 10, 0)));
    model.apply(&streamed(11, BO));
    assert_eq!(gaps(&model), [(0, 11)]);
    model.apply_all(&of_history(CHAT, 11, &page(&[9, 6], true)));
    assert_eq!(gaps(&model), [(0, 6)]);
    model.apply_all(&of_history(CHAT, 6, &page(&[2], false)));
    assert!(gaps(&model).is_empty());
    model.apply_all(&of_history(CHAT, 6, &page(&[], false)));
    assert!(gaps(&model).is_empty());
}

#[test]
fn delivery_status_requires_all_recipients() {
    let check = |users: &[u64], receipts: &[(u64, u64, u64)], expected| {
        let mut model = model();
        model.apply_all(&[Delta::Conversation(summary(users, 0, 0)), streamed(5, ME)]);
        for &(user, delivered, read) in receipts {
            model.apply(&Delta::Receipts { conversation: CHAT, user, receipts: Receipts { delivered, read } });
        }
        assert_eq!(model.delivery(CHAT, 5), expected, "{users:?} {receipts:?}");
    };
    check(&[ME, BO], &[], Delivery::Stored);
    check(&[ME, BO], &[(BO, 4, 4), (ME, 5, 5)], Delivery::Stored);
    check(&[ME, BO], &[(BO, 5, 4)], Delivery::Delivered);
    check(&[ME, BO], &[(BO, 0, 5)], Delivery::Read);
    check(&[ME, BO, CY], &[(BO, 9, 9)], Delivery::Stored);
    check(&[ME, BO, CY], &[(BO, 9, 9), (CY, 5, 0)], Delivery::Delivered);
    check(&[ME, BO, CY], &[(BO, 9, 9), (CY, 5, 6)], Delivery::Read);
    check(&[ME], &[], Delivery::Read);
    // People with a deleted account are not waited for, unless there is nobody else.
    for (users, expected) in [(&[ME, BO][..], Delivery::Stored), (&[ME, BO, CY], Delivery::Read)] {
        let mut model = model();
        model.apply_all(&[Delta::Conversation(summary(users, 0, 0)), streamed(5, ME), read(CY, 5)]);
        model.apply(&Delta::Person(Person { gone: true, ..person(BO) }));
        if users.len() == 2 {
            model.conversations.get_mut(&CHAT).unwrap().members.remove(&CY);
        }
        assert_eq!(model.delivery(CHAT, 5), expected);
    }
}

#[test]
fn echo_moves_a_message_from_the_outbox_into_the_conversation() {
    let own = |number, seq| Delta::Message {
        conversation: CHAT,
        message: Message { seq, text: "x".into(), ..message(number, ME) },
        source: MessageSource::Stream,
    };
    let rows = |model: &Model| {
        assert!(gaps(model).is_empty());
        let messages = numbers(model).into_iter().map(|number| (number, model.delivery(CHAT, number)));
        let pending = model.outgoing(CHAT).map(|outgoing| (1000 + outgoing.key, model.outgoing_delivery(outgoing)));
        messages.chain(pending).collect::<Vec<_>>()
    };
    let mut model = with_bo();
    model.apply(&queued(1, 0, Target::Username("u2".into()), WriteState::Queued));
    model.apply(&queued(2, 0, Target::Conversation(CHAT), WriteState::Queued));
    model.apply(&queued(3, 0, Target::Conversation(99), WriteState::Queued));
    assert_eq!(rows(&model), [(1001, Delivery::Queued), (1002, Delivery::Queued)]);
    model.apply(&Delta::WriteState { key: 1, seq: 11, state: WriteState::Sent });
    model.apply(&Delta::WriteState { key: 2, seq: 12, state: WriteState::Sent });
    // The reply comes before the message, which the recipient has read meanwhile.
    model.apply(&stored(1, 11, 1));
    model.apply(&read(BO, 1));
    assert_eq!(rows(&model), [(1001, Delivery::Read), (1002, Delivery::Queued)]);
    model.apply(&own(1, 11));
    assert_eq!(rows(&model), [(1, Delivery::Read), (1002, Delivery::Queued)]);
    // The message comes first, and the reply changes nothing.
    model.apply(&own(2, 12));
    assert_eq!(rows(&model), [(1, Delivery::Read), (2, Delivery::Stored)]);
    model.apply(&stored(2, 12, 2));
    assert_eq!(rows(&model).len(), 2);
    // The message is deleted before it has come back.
    model.apply(&stored(3, 13, 3));
    assert_eq!(rows(&model).len(), 3);
    model.apply(&deleted(3));
    assert_eq!(rows(&model).len(), 2);
    assert!(model.outbox.is_empty());
}

#[test]
fn disconnect_clears_typing_and_presence() {
    let mut model = model();
    model.apply(&Delta::Link(Link { state: LinkState::Online, ..Link::default() }));
    let typing = Event::Typing(event::Typing { conversation: CHAT, user: BO, on: true });
    model.apply_all(&of_event(&typing, 1_000));
    model.apply_all(&of_event(&Event::Presence(event::Presence { user: BO, online: true }), 1_000));
    let typing_at = |model: &Model, now| model.typing(CHAT, now).collect::<Vec<_>>();
    assert_eq!(typing_at(&model, 999 + TYPING_TTL_MS), [BO]);
    assert!(typing_at(&model, 1_000 + TYPING_TTL_MS).is_empty());
    assert!(model.is_online(BO));
    // People with a deleted account are not online, although no event reports that they left.
    let mut without = model.clone();
    without.apply(&Delta::Person(Person { gone: true, ..person(BO) }));
    assert!(!without.is_online(BO));
    // Whoever has sent a message has stopped typing it.
    model.apply(&streamed(1, BO));
    assert!(typing_at(&model, 1_001).is_empty());
    model.apply_all(&of_event(&typing, 2_000));
    model.apply(&Delta::Link(Link::default()));
    assert!(typing_at(&model, 2_000).is_empty() && !model.is_online(BO));
}

#[test]
fn events_advance_the_cursor_and_resync_orphans_history() {
    let mut model = model();
    let pushed = item::Message { id: 5, conversation: CHAT, number: 1, sender: BO, text: "x", ..Default::default() };
    model.apply_all(&of_event(&Event::Message(pushed), 0));
    assert_eq!((model.cursor, model.unread(CHAT)), (5, 1));
    model.apply(&Delta::Draft { conversation: CHAT, draft: "begun".into() });
    let summary = item::Conversation { conversation: 8, last_number: 2, ..Default::default() };
    let changes = reply::Changes { conversations: vec![summary], cursor: 3, resync: true, ..Default::default() };
    model.apply_all(&of_changes(&changes));
    assert_eq!(model.conversations.keys().copied().collect::<Vec<_>>(), [8, CHAT | orphaned::ORPHANED_ID_MIN]);
    // Orphaned history has no unread messages or receipts.
    assert_eq!((model.unread_total(), model.receipts_due().count()), (0, 0));
    assert_eq!((model.cursor, model.synced, model.drafts.len()), (3, true, 1));
    assert!(of_event(&Event::Bye(event::Bye { code: Code::Stopping, text: "" }), 0).is_empty());
}

#[test]
fn trim_bounds_memory_but_keeps_unread_messages() {
    let mut model = with_bo();
    let last = crate::limits::MEMORY_MESSAGES_MAX as u64 + 1;
    (1..=last).for_each(|number| model.apply(&streamed(number, BO)));
    model.trim(None);
    assert_eq!((model.conversations[&CHAT].messages.len() as u64, model.unread(CHAT)), (last, last));
    model.apply(&read(ME, last - 300));
    let before = model.hash();
    model.trim(Some(CHAT));
    assert_eq!(model.conversations[&CHAT].messages.len() as u64, last);
    model.trim(None);
    assert_eq!((model.conversations[&CHAT].messages.len(), model.unread(CHAT), model.hash()), (300, 300, before));
}

#[test]
fn hash_covers_only_replicated_state() {
    let mut one = model();
    one.apply_all(&[Delta::Conversation(summary(&[ME, BO], 0, 0)), streamed(1, BO), streamed(2, ME), deleted(1)]);
    // Another device never held the deleted message, and has its own draft and presence.
    let mut other = model();
    other.apply_all(&[streamed(2, ME), Delta::Conversation(summary(&[ME, BO], 2, 0))]);
    other.apply(&Delta::Draft { conversation: CHAT, draft: "begun".into() });
    other.apply(&Delta::Presence { user: BO, online: true });
    assert_eq!(one.hash(), other.hash());
    for delta in
        [read(BO, 1), deleted(2), streamed(3, BO), Delta::Person(Person { nickname: "B".into(), ..person(BO) })]
    {
        let mut changed = one.clone();
        changed.apply(&delta);
        assert_ne!(changed.hash(), one.hash(), "{delta:?}");
    }
}

#[test]
fn formats_display_names_and_conversation_titles() {
    let mut model = model();
    model.apply(&Delta::Conversation(summary(&[ME, BO, CY], 0, 0)));
    assert_eq!((model.title(CHAT), model.title(99)), ("U2, U3".into(), "#99".into()));
    model.apply(&Delta::Person(Person { gone: true, ..person(BO) }));
    assert_eq!((model.name(BO), model.name(44)), ("U2 (deleted)".into(), "user 44".into()));
    assert!(model.person_named("u2").is_none() && model.person_named("u3").is_some());
    // The user's own names in a summary may be older than those of the account.
    assert_eq!(model.name(ME), "al");
    let notes = Summary { conversation: 8, ..summary(&[ME], 0, 0) };
    model.apply(&Delta::Conversation(notes));
    assert_eq!((model.title(8), model.direct("al").map(|found| found.id)), ("Notes to self".into(), Some(8)));
}

#[test]
fn colliding_nickname_is_shown_with_the_user_name() {
    let mut model = model();
    model.apply(&Delta::Conversation(summary(&[ME, BO, CY], 0, 0)));
    let called = |user, nickname: &str| Delta::Person(Person { nickname: nickname.into(), ..person(user) });
    let names = |model: &Model| [ME, BO, CY].map(|user| model.name(user));
    model.apply(&called(BO, "Ann"));
    for (nickname, expected) in [
        ("U3", ["al", "Ann", "U3"]),
        // Names in another case, or with letters that look the same, count as equal.
        ("ann", ["al", "Ann (@u2)", "ann (@u3)"]),
        ("Аnn", ["al", "Ann (@u2)", "Аnn (@u3)"]),
        // A nickname may also be another person's user name, or the user's own.
        ("U2", ["al", "Ann", "U2 (@u3)"]),
        ("AL", ["al (@al)", "Ann", "AL (@u3)"]),
        ("Cy", ["al", "Ann", "Cy"]),
        // No nickname can imitate the brackets or the title that the program itself uses.
        ("Bo (@u2)", ["al", "Ann", "Bo (@u2) (@u3)"]),
        ("notes to self", ["al", "Ann", "notes to self (@u3)"]),
    ] {
        model.apply(&called(CY, nickname));
        assert_eq!(names(&model), expected);
        assert_eq!(model.title(CHAT), expected[1..].join(", "));
    }
    // A deleted account causes no collision, and cannot pass for a live one.
    model.apply(&Delta::Person(Person { gone: true, nickname: "Ann".into(), ..person(CY) }));
    assert_eq!(names(&model), ["al", "Ann", "Ann (@u3) (deleted)"]);
    model.apply(&called(CY, "Ann"));
    model.apply(&Delta::Person(Person { gone: true, ..person(BO) }));
    assert_eq!(names(&model), ["al", "U2 (deleted)", "Ann"]);
    model.apply(&Delta::OrphanHistory);
    assert_eq!(model.name(ME), "al");
}

#[test]
fn name_lookup_folds_case_and_lookalikes() {
    let mut model = model();
    let named = |user, username: &str, nickname: &str| {
        Delta::Person(Person {
            user,
            username: username.into(),
            nickname: nickname.into(),
            gone: false,
            bot: false,
            creator: 0,
            picture: 0,
            status: Default::default(),
        })
    };
    model.apply(&Delta::Conversation(summary(&[ME, BO], 0, 0)));
    model.apply(&named(BO, "Łukasz", "Café"));
    let fits = |text: &str| model.fits(CHAT, &Pattern::parse(text));
    for text in ["lukasz", "ŁUKASZ", "cafe", "CAFÉ", "l*z", ""] {
        assert!(fits(text), "{text}");
    }
    assert!(!fits("cafes") && !fits("al") && !fits("l?z"));
    assert_eq!(model.person_typed("ŁUKASZ").map(|person| person.user), Some(BO));
    assert_eq!(model.person_typed("Łuk\u{251}sz").map(|person| person.user), Some(BO), "a look-alike");
    assert!(model.person_typed("lukasz").is_none(), "an accent tells names apart");
    let mut model = model.clone();
    model.apply(&named(CY, "łukasz", "x"));
    assert_eq!(model.person_typed("łukasz").map(|person| person.user), Some(CY));
    assert!(model.person_typed("ŁUKASZ").is_none(), "two are meant");
}

#[test]
fn debug_output_shows_no_text() {
    let shown = format!("{:?}", streamed(1, BO));
    assert!(!shown.contains("text 1") && shown.contains("Text(6 bytes)"), "{shown}");
}

proptest! {
    /// Changes that come twice, or again from an earlier cursor, change nothing.
    #[test]
    fn applying_deltas_is_idempotent(steps in proptest::collection::vec((0_u8..4, 1_u64..12, any::<bool>()), 0..40), again in 0_usize..40) {
        let deltas: Vec<_> = steps.iter().enumerate().scan(0, |last, (_, &(kind, number, own))| {
            Some(match kind {
                0 | 1 => { *last += 1; streamed(*last, if own { ME } else { BO }) }
                2 => read(if own { ME } else { BO }, number.min(*last)),
                _ => deleted(number.min(*last).max(1)),
            })
        }).collect();
        let mut once = with_bo();
        let mut twice = once.clone();
        once.apply_all(&deltas);
        twice.apply_all(&deltas);
        twice.apply_all(deltas.iter().skip(again.min(deltas.len())));
        prop_assert_eq!(once.hash(), twice.hash());
        prop_assert_eq!(once, twice);
    }
}

#[test]
fn other_message_with_same_sequence_number_leaves_outbox_intact() {
    let mut model = model();
    model.apply(&queued(1, 11, Target::Conversation(CHAT), WriteState::Sent));
    let message = Message { seq: 11, ..message(1, ME) };
    model.apply(&Delta::Message { conversation: CHAT, message, source: MessageSource::Stream });
    assert_eq!(model.outbox.len(), 1);
}

#[test]
fn stored_message_that_was_deleted_leaves_the_outbox() {
    let pending_after = |steps: &[&[Delta]]| {
        let mut model = model();
        model.apply_all(&[streamed(1, BO), queued(1, 0, Target::Conversation(CHAT), WriteState::Queued)]);
        model.apply_all(&steps.concat());
        model.outbox.len()
    };
    let reply = [stored(1, 11, 2)];
    assert_eq!(pending_after(&[&reply]), 1, "the echo may still come");
    assert_eq!(pending_after(&[&[deleted(2)], &reply]), 0);
    // The message is missing on a page of the history, which comes before the reply or after it.
    let history = of_history(CHAT, 3, &page(&[], false));
    assert_eq!(pending_after(&[&history, &reply]), 0);
    assert_eq!(pending_after(&[&reply, &history]), 0);
}
