//! Tests of the change notifications for live sessions.

use std::assert_matches;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};

use chat_state::effect::{Applied, Audience, Effect, EffectKind, Listener};
use chat_state::message::Message;
use chat_state::resolve::Chat;
use chat_state::state::{Person, Revocation};
use wire::replication::entry::{Member, Membership, Payload};

use super::{ALICE, BOB, Machine, START_MS, as_device, device_of, ops, with_password};
use crate::machine::state::{StateDb, write_snapshot};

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
        .map(|Effect { id, audience, kind, .. }| (id, audience.to_vec(), kind))
        .collect()
}

#[test]
fn every_change_is_reported_to_its_audience() {
    let (mut m, reports, audience) = watched(StateDb::in_memory());
    [ALICE, BOB, CAROL].iter().for_each(|user| audience.enter(*user));
    let both = vec![ALICE, BOB];
    let receipts = |delivered, read| EffectKind::Receipts { conversation: 1, user: BOB, delivered, read };
    let text = |text: &str, number, seq, time_ms| {
        let (id, text, device) = (number + 1, text.into(), device_of(ALICE));
        EffectKind::Message(
            Message { id, conversation: 1, number, sender: ALICE, time_ms, text, device, seq, ..Message::default() }
                .into(),
        )
    };
    m.write(ALICE, ops::send_to("bob", "one"));
    m.write(ALICE, ops::send(Chat::Legacy("alice_bob"), "two"));
    assert_eq!(
        effects(&reports),
        [
            (1, both.clone(), EffectKind::Conversation { conversation: 1 }),
            (2, both.clone(), text("one", 1, 1, START_MS + 6000)),
            (3, both.clone(), text("two", 2, 2, START_MS + 7000)),
        ]
    );
    m.apply(with_password(BOB, ops::add_device(50, "d", None)));
    assert_eq!(effects(&reports), []);
    let revoked =
        |device| (10, vec![BOB], EffectKind::DeviceRevoked { user: BOB, device, why: Revocation::AccountDeleted });
    let person = |live| {
        EffectKind::Person(
            Person {
                user: BOB,
                username: "bob".into(),
                nickname: "Bobby".into(),
                live,
                bot: false,
                creator: 0,
                picture: 0,
                status: Default::default(),
            }
            .into(),
        )
    };
    let cleared = EffectKind::Cleared { conversation: 1, user: BOB, upto: 2 };
    for (user, op, expected) in [
        (
            ALICE,
            ops::delete(Chat::Id(1), vec![1]),
            vec![(4, both.clone(), EffectKind::Deleted { conversation: 1, number: 1 })],
        ),
        (BOB, ops::mark(1, 1, 1), vec![(5, both.clone(), receipts(1, 1))]),
        (BOB, ops::mark(1, 2, 0), vec![(6, both.clone(), receipts(2, 1))]),
        (BOB, ops::clear(1, 2), vec![(7, both.clone(), receipts(2, 2)), (8, vec![BOB], cleared)]),
        (BOB, ops::nickname("Bobby"), vec![(9, both.clone(), person(true))]),
        (BOB, ops::view_limit(3), vec![(10, vec![BOB], EffectKind::Account { user: BOB })]),
        (BOB, ops::delete_account(), vec![revoked(device_of(BOB)), revoked(50), (11, both, person(false))]),
    ] {
        m.write(user, op);
        assert_eq!(effects(&reports), expected);
    }
    m.payload(Payload::Membership(Membership::default())).unwrap();
    assert_eq!(effects(&reports), [(11, vec![], EffectKind::MembersChanged)]);
}

#[test]
fn no_effects_for_users_without_a_session() {
    let (mut m, reports, audience) = watched(StateDb::in_memory());
    let send = || as_device(ALICE, ops::send_to("bob", "x"));
    m.apply(send());
    m.payload(Payload::Membership(Membership::default())).unwrap();
    assert_eq!(effects(&reports), []);
    audience.enter(CAROL);
    m.apply(send());
    assert_eq!(effects(&reports), []);
    audience.enter(BOB);
    m.apply(send());
    assert_matches!(&effects(&reports)[..], [(4, users, EffectKind::Message(it))] if it.number == 3 && *users == [BOB]);
    audience.leave(BOB);
    m.apply(send());
    assert_eq!(effects(&reports), []);
}

/// A session that begins while a transaction is under way may have read the state before the commit.
#[test]
fn session_that_starts_during_apply_is_reported_as_missed() {
    let (mut m, reports, audience) = watched(StateDb::in_memory());
    audience.enter(ALICE);
    let (is_armed, coming) = (Arc::new(AtomicBool::new(false)), audience.clone());
    let armed = Arc::clone(&is_armed);
    // The observer is called after the entries are applied, and before the audience is read again.
    m.db.observe_roster(move |_| {
        if armed.load(SeqCst) {
            coming.enter(ALICE);
            coming.enter(BOB);
        }
    });
    is_armed.store(true, SeqCst);
    let member = Member { id: 7, address: "127.0.0.1:5555".into(), name: "one".into() };
    m.payload(Payload::Membership(Membership { configs: vec![vec![7]], nodes: vec![member] })).unwrap();
    let reports = reports.lock().unwrap();
    assert_matches!(&reports[..], [Applied::Missed(users), Applied::Effects(_)] if *users == [BOB], "{reports:?}");
}

#[test]
fn snapshot_install_is_reported() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    let source = Machine::on(StateDb::open(&path("source.db")).unwrap());
    write_snapshot(&path("source.db"), &path("snapshot.db")).unwrap();
    drop(source);
    let (mut m, reports, _audience) = watched(StateDb::open(&path("state.db")).unwrap());
    m.db.install(&path("snapshot.db")).unwrap();
    assert_eq!(*reports.lock().unwrap(), [Applied::Replaced]);
}
