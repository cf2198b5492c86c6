//! Tests of the change notifications for live sessions.

use std::sync::{Arc, Mutex};

use chat_state::effect::{Applied, Audience, Effect, EffectKind, Listener};
use chat_state::state::Revocation;
use wire::replication::command::{Chat, Command, ReceiptUpdate, VERSION_CHANGE_NUMBERS, Writer};
use wire::replication::entry::{Membership, Payload};

use super::{Machine, START_MS, encode_run};
use crate::storage::machine::state::{StateDb, copy_to};

const ALICE: u64 = 1;
const BOB: u64 = 2;
const CAROL: u64 = 3;

/// A machine with three people, the reports that it sends, and the audience of the reports.
fn watched(mut db: StateDb) -> (Machine, Arc<Mutex<Vec<Applied>>>, Audience) {
    let reports: Arc<Mutex<Vec<Applied>>> = Arc::default();
    let sink = Arc::clone(&reports);
    let audience = Audience::default();
    let notify = Box::new(move |applied| sink.lock().unwrap().push(applied));
    db.set_listener(Listener { audience: audience.clone(), notify });
    let mut machine = Machine::on(db);
    for name in ["alice", "bob", "carol"] {
        machine.signup(name);
    }
    (machine, reports, audience)
}

/// Id, audience and content of all effects that were reported since the last call.
fn effects(reports: &Mutex<Vec<Applied>>) -> Vec<(u64, Vec<u64>, EffectKind)> {
    let reports = std::mem::take(&mut *reports.lock().unwrap());
    reports
        .into_iter()
        .flat_map(|applied| match applied {
            Applied::Effects(effects) => effects,
            other => panic!("{other:?}"),
        })
        .map(|Effect { id, audience, kind }| (id, audience.to_vec(), kind))
        .collect()
}

#[test]
fn every_change_is_reported_to_its_audience() {
    let (mut m, reports, audience) = watched(StateDb::in_memory());
    [ALICE, BOB, CAROL].iter().for_each(|user| audience.enter(*user));
    let both = vec![ALICE, BOB];
    let marks = |delivered, read| EffectKind::Receipts { conversation: 1, user: BOB, delivered, read };
    let text = |text: &str, number, seq, time_ms| EffectKind::Message {
        conversation: 1,
        number,
        sender: ALICE,
        time_ms,
        text: text.into(),
        device: super::WRITER.device,
        seq,
    };
    m.apply(Command::SendTo { user: ALICE, username: "bob", text: "one" });
    m.apply(Command::Send { user: ALICE, chat: Chat::Legacy("alice_bob"), text: "two" });
    assert_eq!(
        effects(&reports),
        [
            (1, both.clone(), EffectKind::Conversation { conversation: 1 }),
            (2, both.clone(), text("one", 1, 4, START_MS + 3000)),
            (3, both.clone(), text("two", 2, 5, START_MS + 4000)),
        ]
    );
    m.apply(Command::AddDevice { user: BOB, device: 50, name: "d", token_hash: None });
    assert_eq!(effects(&reports), []);
    for (command, expected) in [
        (
            Command::DeleteMessages { user: ALICE, chat: Chat::Id(1), numbers: vec![1] },
            vec![(4, both.clone(), EffectKind::Deleted { conversation: 1, number: 1 })],
        ),
        (Command::MarkRead { user: BOB, conversation: 1, upto: 1 }, vec![(5, both.clone(), marks(1, 1))]),
        (
            Command::Mark { user: BOB, marks: vec![ReceiptUpdate { conversation: 1, delivered: 2, read: 0 }] },
            vec![(6, both.clone(), marks(2, 1))],
        ),
        (
            Command::ClearView { user: BOB, conversation: 1, upto: 2 },
            vec![
                (7, both.clone(), marks(2, 2)),
                (8, vec![BOB], EffectKind::Cleared { conversation: 1, user: BOB, upto: 2 }),
            ],
        ),
        (
            Command::SetNickname { user: BOB, nickname: "Bobby" },
            vec![(9, both.clone(), EffectKind::Person { user: BOB })],
        ),
        (Command::SetViewLimit { user: BOB, limit: 3 }, vec![(10, vec![BOB], EffectKind::Account { user: BOB })]),
        (
            Command::DeleteAccount { user: BOB },
            vec![
                (10, vec![BOB], EffectKind::DeviceRevoked { user: BOB, device: 50, why: Revocation::AccountDeleted }),
                (11, both, EffectKind::Person { user: BOB }),
            ],
        ),
    ] {
        m.apply(command.clone());
        assert_eq!(effects(&reports), expected, "{command:?}");
    }
    m.payload(Payload::Membership(Membership::default())).unwrap();
    assert_eq!(effects(&reports), [(11, vec![], EffectKind::MembersChanged)]);
}

#[test]
fn no_effects_for_users_without_a_session() {
    let (mut m, reports, audience) = watched(StateDb::in_memory());
    let send = || Command::SendTo { user: ALICE, username: "bob", text: "x" };
    m.apply(send());
    m.payload(Payload::Membership(Membership::default())).unwrap();
    assert_eq!(effects(&reports), []);
    audience.enter(CAROL);
    m.apply(send());
    assert_eq!(effects(&reports), []);
    audience.enter(BOB);
    m.apply(send());
    assert!(matches!(&effects(&reports)[..], [(4, users, EffectKind::Message { number: 3, .. })] if *users == [BOB]));
    audience.leave(BOB);
    m.apply(send());
    assert_eq!(effects(&reports), []);
}

/// A session that begins while a transaction is under way may have read the state before the commit.
#[test]
fn session_that_starts_during_apply_is_reported_as_missed() {
    let mut db = StateDb::in_memory();
    let reports: Arc<Mutex<Vec<Applied>>> = Arc::default();
    let audience = Audience::default();
    audience.enter(ALICE);
    let (sink, coming) = (Arc::clone(&reports), audience.clone());
    // The listener is called after the commit, and before the audience is read again.
    let notify = Box::new(move |applied: Applied| {
        if matches!(applied, Applied::Effects(_)) {
            coming.enter(ALICE);
            coming.enter(BOB);
        }
        sink.lock().unwrap().push(applied);
    });
    db.set_listener(Listener { audience, notify });
    let mut m = Machine::on(db);
    m.signup("alice");
    m.signup("bob");
    m.apply(Command::SetViewLimit { user: ALICE, limit: 9 });
    let reports = reports.lock().unwrap();
    assert!(matches!(&reports[..], [Applied::Effects(_), Applied::Missed(users)] if *users == [BOB]), "{reports:?}");
}

#[test]
fn snapshot_install_is_reported() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    let source = Machine::on(StateDb::open(&path("source.db")).unwrap());
    copy_to(&path("source.db"), &path("copy.db")).unwrap();
    drop(source);
    let (mut m, reports, _audience) = watched(StateDb::open(&path("state.db")).unwrap());
    m.db.install(&path("copy.db")).unwrap();
    assert_eq!(*reports.lock().unwrap(), [Applied::Replaced]);
}

/// A conversation from before changes were numbered is reported together with its first message.
#[test]
fn unnumbered_conversation_is_reported_with_its_first_message() {
    let (mut m, reports, audience) = watched(StateDb::in_memory());
    audience.enter(BOB);
    let open = Command::OpenConversation { user: ALICE, other: "bob" };
    let old = encode_run(VERSION_CHANGE_NUMBERS - 1, START_MS, Writer { device: 77, epoch: 1 }, &[open]);
    m.payload(Payload::Batch(&old)).unwrap();
    assert_eq!(effects(&reports), []);
    m.apply(Command::SendTo { user: ALICE, username: "bob", text: "x" });
    m.apply(Command::SendTo { user: ALICE, username: "bob", text: "y" });
    let effects = effects(&reports);
    assert!(
        matches!(
            &effects[..],
            [
                (1, _, EffectKind::Conversation { conversation: 1 }),
                (1, _, EffectKind::Message { number: 1, .. }),
                (2, _, EffectKind::Message { number: 2, .. })
            ]
        ),
        "{effects:?}"
    );
}
