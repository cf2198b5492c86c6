//! Determinism: the same log leads to the same state, whatever the commands are and however the entries are grouped.

use std::assert_matches;

use chat_state::features::devices::ResumeDevice;
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use proptest::prelude::*;
use wire::replication::command::{Batch, CLUSTER_VERSION, CaStage, Command, Run, Writer};
use wire::replication::entry::{Entry, Member, Membership, Payload};
use wire::replication::op::{Auth, RawOp};
use wire::replication::{decode, encode};
use wire::v2::room::{Role, Room};

use super::{Machine, anonymous, as_device, command, device_of, encode_batch, log_id, ops, with_password};
use crate::machine::state::{AppliedEntry, ApplyError, StateDb};

fn names() -> impl Strategy<Value = String> {
    prop_oneof![
        8 => prop::sample::select(vec!["a", "b", "c", "a_b", "b_c", "a_b_c", "a~2", "é"]).prop_map(String::from),
        1 => ".{0,70}",
    ]
}

fn ids() -> impl Strategy<Value = u64> {
    prop_oneof![12 => 0..8u64, 1 => any::<u64>()]
}

fn chats() -> impl Strategy<Value = Chat<'static>> {
    let legacy = |text: String| Chat::Legacy(text.leak());
    prop_oneof![
        ids().prop_map(Chat::Id),
        (names(), names()).prop_map(move |(one, other)| legacy(format!("{one}_{other}"))),
        ".{0,8}".prop_map(legacy),
    ]
}

fn devices() -> impl Strategy<Value = u64> {
    ids().prop_map(device_of)
}

fn room_ops() -> impl Strategy<Value = EncodedOp> {
    let users = || prop::collection::vec(1..5u64, 0..3);
    let settings = || {
        (any::<[bool; 4]>(), prop::bool::weighted(0.1), 0..12u64).prop_map(|(flags, gone, changed)| {
            let [public, history, announce, archived] = flags;
            Room { name: "team", public, history, announce, archived, gone, changed, ..Room::default() }
        })
    };
    let roles = (1..=5u64).prop_map(|number| Role::from_number(number).unwrap());
    prop_oneof![
        2 => (settings(), users())
            .prop_map(|(room, users)| ops::create(Room { archived: false, gone: false, ..room }, &users)),
        2 => (1..3u64, settings()).prop_map(|(id, room)| ops::configure(id, room)),
        4 => (1..3u64, users(), roles).prop_map(|(id, users, role)| ops::set_role(id, &users, role)),
        1 => (1..3u64, users()).prop_map(|(id, users)| ops::demote(id, &users)),
        3 => (1..3u64).prop_map(|id| ops::send(Chat::Id(id), "hello")),
        2 => (1..3u64, 1..6u64).prop_map(|(id, number)| ops::delete(Chat::Id(id), vec![number])),
        1 => (1..3u64, 1..6u64).prop_map(|(id, upto)| ops::clear(id, upto)),
    ]
}

fn idempotent_ops() -> impl Strategy<Value = EncodedOp> {
    prop_oneof![
        6 => (chats(), ".{0,20}").prop_map(|(chat, text)| ops::send(chat, &text)),
        4 => (names(), ".{0,20}").prop_map(|(name, text)| ops::send_to(&name, &text)),
        2 => (ids(), ".{0,20}").prop_map(|(account, text)| ops::send_to_account(account, &text)),
        2 => (chats(), prop::collection::vec(ids(), 0..5)).prop_map(|(chat, numbers)| ops::delete(chat, numbers)),
        1 => (ids(), ids()).prop_map(|(conversation, upto)| ops::clear(conversation, upto)),
        1 => names().prop_map(|name| ops::nickname(&name)),
        1 => ids().prop_map(|limit| ops::view_limit(limit as u32)),
        1 => Just(ops::void()),
        4 => room_ops(),
    ]
}

fn session_ops() -> impl Strategy<Value = EncodedOp> {
    prop_oneof![
        10 => idempotent_ops(),
        2 => names().prop_map(|name| ops::open(&name)),
        4 => (ids(), ids(), ids()).prop_map(|(conversation, delivered, read)| ops::mark(conversation, delivered, read)),
        1 => devices().prop_map(ops::revoke),
        1 => Just(ops::delete_account()),
    ]
}

fn password_ops() -> impl Strategy<Value = EncodedOp> {
    let token = || prop::option::of((0..9u8).prop_map(|byte| [byte; 32]));
    prop_oneof![
        4 => (devices(), token()).prop_map(|(device, token)| ops::add_device(device, "d", token)),
        2 => (devices(), token()).prop_map(|(device, token)| ops::login_device(device, "d", token)),
        1 => (devices(), names()).prop_map(|(device, name)| ops::login_legacy(device, &name)),
        1 => (0..4u8, ids()).prop_map(|(address, for_ms)| ops::bind([address; 16], for_ms)),
        1 => Just(ops::set_password("new")),
    ]
}

fn cluster_commands() -> impl Strategy<Value = Command<'static>> {
    // The rules do not read the content of a certificate.
    let certificates = prop::sample::select(vec![b"a", b"b", b"c"]);
    let stages = prop::sample::select(vec![CaStage::Offered, CaStage::Adopted, CaStage::Sole]);
    prop_oneof![
        (0..3u8, ids()).prop_map(|(hash, expires_ms)| Command::AddJoinCode { hash: [hash; 32], expires_ms }),
        (0..3u8, ids()).prop_map(|(hash, node)| Command::ConsumeJoinCode { hash: [hash; 32], node }),
        (ids(), names()).prop_map(|(node, name)| Command::RemoveNode { node, name: name.leak(), by: "a" }),
        (ids(), 0..3u8).prop_map(|(node, key)| Command::SetNodeKey { node, key: [key; 32] }),
        (0..3u8).prop_map(|byte| Command::SkipNumbers { gap_id: [byte; 16] }),
        (certificates, stages).prop_map(|(certificate, stage)| Command::SetCaStage { certificate, stage }),
        Just(Command::Void),
        Just(Command::LogOutAll),
        Just(Command::Restored),
        any::<bool>().prop_map(|keep_passwords| Command::RevokeAll { keep_passwords }),
        ids().prop_map(|room| Command::PurgeRoom { room }),
    ]
}

/// Names and ids are drawn from small sets, so that commands often concern the same rows.
fn commands() -> impl Strategy<Value = Command<'static>> {
    let sequenced = || (devices(), 0..4u64).prop_map(|(device, seq)| Auth::Sequenced { device, seq });
    let resumes = (devices(), 0..9u8, 0..9u8, prop::option::of(100..103u8), 200..202u8, 0..6u64);
    let noise = (0..16u16, prop::collection::vec(any::<u8>(), 0..5));
    prop_oneof![
        3 => names().prop_map(|name| anonymous(ops::signup(&name))),
        3 => resumes.prop_map(|(device, old, new, incarnation, family, checked_rank)| {
            let [old_hash, new_hash, family_hash] = [old, new, family].map(|byte| [byte; 32]);
            let incarnation_hash = incarnation.map(|byte| [byte; 32]);
            anonymous(EncodedOp::new(&ResumeDevice { device, old_hash, new_hash, incarnation_hash, family_hash, checked_rank }))
        }),
        4 => (ids(), password_ops()).prop_map(|(user, op)| with_password(user, op)),
        12 => (ids(), session_ops()).prop_map(|(user, op)| as_device(user, op)),
        10 => (sequenced(), idempotent_ops()).prop_map(|(auth, op)| command(auth, op)),
        1 => (sequenced(), noise).prop_map(|(auth, (tag, bytes))| {
            Command::Write { auth, op: RawOp { tag, bytes: bytes.leak() } }
        }),
        4 => cluster_commands(),
    ]
}

/// Signs up the accounts 1, 2 and 3 with a device each, so that many arbitrary writes pass authentication.
fn three_users() -> Vec<Command<'static>> {
    let signup = |(user, name): (u64, &str)| {
        let add = ops::add_device(device_of(user), "d", Some([user as u8; 32]));
        [anonymous(ops::signup(name)), with_password(user, add)]
    };
    (1..).zip(["a", "b", "c"]).flat_map(signup).collect()
}

/// A log. Each entry has its time and its runs, as (device, epoch, first number, commands).
type Log = Vec<(u64, Vec<(u64, u64, u64, Vec<Command<'static>>)>)>;

fn logs() -> impl Strategy<Value = Log> {
    let run = (1..4u64, prop_oneof![6 => Just(1u64), 1 => 0..3u64], 1..12u64, prop::collection::vec(commands(), 0..6));
    let entries = prop::collection::vec((0..10u64, prop::collection::vec(run, 0..4)), 1..12);
    entries.prop_map(|entries| [vec![(0, vec![(9, 1, 1, three_users())])], entries].concat())
}

/// Encodes the entries of a log. Two of three runs continue the numbers of their writer, so that most commands are
/// applied.
fn payloads(log: &Log) -> Vec<Vec<u8>> {
    let mut next = std::collections::BTreeMap::new();
    log.iter()
        .map(|(time_ms, runs)| {
            let runs: Vec<_> = runs
                .iter()
                .map(|(device, epoch, first_seq, commands)| {
                    let writer = Writer { device: *device, epoch: *epoch };
                    let expected = next.entry(writer).or_insert(1);
                    let first_seq = if first_seq % 3 == 0 { *first_seq } else { *expected };
                    if first_seq == *expected {
                        *expected += commands.len() as u64;
                    }
                    (writer, first_seq, &commands[..])
                })
                .collect();
            encode_batch(*time_ms, &runs)
        })
        .collect()
}

fn entries(payloads: &[Vec<u8>]) -> Vec<Entry<'_>> {
    payloads
        .iter()
        .enumerate()
        .map(|(index, bytes)| Entry { log_id: log_id(index as u64), payload: Payload::Batch(bytes) })
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// No sequence of commands stops apply, and the result depends neither on the grouping nor on the row cache.
    #[test]
    fn same_log_same_outcomes_and_hash_however_grouped(log in logs(), cut in 1..5usize) {
        let payloads = payloads(&log);
        let all = entries(&payloads);

        let mut at_once = StateDb::in_memory();
        let outcomes = at_once.apply(all.clone()).unwrap();

        for is_cached in [false, true] {
            let mut in_groups = StateDb::in_memory();
            let mut grouped: Vec<AppliedEntry> = Vec::new();
            for group in all.chunks(cut) {
                grouped.extend(in_groups.apply(group.to_vec()).unwrap());
                if !is_cached {
                    in_groups.clear_cache();
                }
            }
            prop_assert_eq!(&outcomes, &grouped);
            prop_assert_eq!(at_once.state_hash(), in_groups.state_hash());
            prop_assert_eq!(at_once.applied(), in_groups.applied());
        }

        for (entry, applied) in payloads.iter().zip(&outcomes) {
            let batch: Batch<'_> = decode(entry).unwrap();
            let expected: Vec<usize> = batch.runs.iter().map(|run| run.count as usize).collect();
            let got: Vec<usize> = applied.outcomes.iter().map(Vec::len).collect();
            prop_assert_eq!(expected, got, "one outcome per command");
        }
    }

    /// The rows that a transaction caches give the same results as those in the database.
    #[test]
    fn room_writes_have_the_same_result_in_one_transaction_as_in_many(
        writes in prop::collection::vec((1..4u64, room_ops()), 1..60),
        deleted in 1..4u64,
    ) {
        let mut seqs = [0; 4];
        let town = ops::create(Room { name: "town", public: true, ..Room::default() }, &[2]);
        let mut commands = three_users();
        for (user, op) in [(1, town)].into_iter().chain(writes) {
            seqs[user as usize] += 1;
            commands.push(command(Auth::Sequenced { device: device_of(user), seq: seqs[user as usize] }, op));
            commands.push(as_device(user % 3 + 1, ops::mark(1, 0, commands.len() as u64 / 8)));
        }
        commands.push(as_device(deleted, ops::delete_account()));
        let payloads: Vec<_> =
            (1..).zip(commands.chunks(1)).map(|(seq, one)| encode_batch(0, &[(super::WRITER, seq, one)])).collect();
        let (mut at_once, mut singly) = (StateDb::in_memory(), StateDb::in_memory());
        let outcomes = at_once.apply(entries(&payloads)).unwrap();
        for (entry, expected) in entries(&payloads).into_iter().zip(outcomes) {
            prop_assert_eq!(singly.apply([entry]).unwrap(), [expected]);
            singly.clear_cache();
        }
        prop_assert_eq!(at_once.state_hash(), singly.state_hash());
    }

    /// Runs that reach the state a second time under higher indices change nothing, and have the same outcomes.
    #[test]
    fn reapplying_runs_is_idempotent(
        drawn in prop::collection::vec(commands(), 1..20)
    ) {
        let commands = [three_users(), drawn].concat();
        let mut machine = Machine::new();
        let writer = Writer { device: 5, epoch: 5 };
        let first = machine.run(writer, 1, &commands);
        let repeated = machine.run(writer, 1, &commands);
        prop_assert_eq!(first, repeated);
    }

    /// Bytes that a broken peer could put into a run never stop the machine.
    #[test]
    fn arbitrary_bytes_produce_an_outcome(bytes in prop::collection::vec(any::<u8>(), 0..200), count in 0..600u32) {
        let mut machine = Machine::new();
        let run = Run { writer: super::WRITER, first_seq: 1, count, commands: &bytes };
        let batch = encode(&Batch { cluster_version: CLUSTER_VERSION, time_ms: 0, runs: vec![run] });
        let outcomes = machine.payload(Payload::Batch(&batch)).unwrap().outcomes.remove(0);
        prop_assert!(outcomes.len() == count as usize || outcomes.len() == 1);
    }
}

#[test]
fn different_histories_have_different_hashes() {
    let hash = |commands: &[Command<'_>]| {
        let mut machine = Machine::new();
        machine.run(super::WRITER, 1, commands);
        machine.db.state_hash()
    };
    let signup = |username| anonymous(ops::signup(username));
    let hashes = [
        hash(&[]),
        hash(&[signup("a")]),
        hash(&[signup("b")]),
        hash(&[signup("a"), signup("b")]),
        hash(&[signup("b"), signup("a")]),
    ];
    for (i, one) in hashes.iter().enumerate() {
        for other in &hashes[..i] {
            assert_ne!(one, other);
        }
    }
}

#[test]
fn blank_and_membership_entries_advance_the_applied_index() {
    let mut machine = Machine::new();
    let start = machine.db.state_hash();
    assert_eq!(machine.db.applied(), None);
    assert!(machine.payload(Payload::Blank).unwrap().outcomes.is_empty());
    assert_ne!(machine.db.state_hash(), start);
    let member = Member { id: 7, address: "127.0.0.1:5555".into(), name: "one".into() };
    let membership = Membership { configs: vec![vec![7]], nodes: vec![member] };
    assert!(machine.payload(Payload::Membership(membership.clone())).unwrap().outcomes.is_empty());
    assert_eq!(machine.db.membership(), (Some(log_id(1)), membership));
    assert_eq!(machine.db.applied(), Some(log_id(1)));
}

#[test]
fn invalid_entry_fails_and_changes_nothing() {
    let mut machine = Machine::new();
    machine.add_account("alice");
    let (hash, applied) = (machine.db.state_hash(), machine.db.applied());
    let newer = encode(&Batch { cluster_version: CLUSTER_VERSION + 1, time_ms: 0, runs: Vec::new() });
    let mut damaged = encode_batch(0, &[(super::WRITER, 2, &[with_password(1, ops::delete_account())])]);
    damaged.pop();
    let good = encode_batch(0, &[(super::WRITER, 2, &[with_password(1, ops::delete_account())])]);
    let entry = |index, bytes| Entry { log_id: log_id(index), payload: Payload::Batch(bytes) };

    let error = machine.db.apply([entry(1, &good), entry(2, &newer)]).unwrap_err();
    assert_matches!(error, ApplyError::Entry { index: 2, .. }, "{error}");
    let error = machine.db.apply([entry(1, &good), entry(2, &damaged)]).unwrap_err();
    assert_matches!(error, ApplyError::Entry { index: 2, .. }, "{error}");
    let error = machine.db.apply([entry(0, &good)]).unwrap_err();
    assert_matches!(error, ApplyError::OutOfOrder { applied: Some(0), got: 0 }, "{error}");

    assert_eq!((machine.db.state_hash(), machine.db.applied()), (hash, applied));
    assert!(machine.db.apply([entry(1, &good)]).is_ok());
}

/// A replica that applies old entries with a newer release must reach the same hash. So this value never changes: a
/// difference means that a rule or a [`chat_state::state::Change`] was altered without a new cluster version.
#[test]
fn cluster_version_1_entries_keep_their_hash() {
    let mut machine = Machine::new();
    let sequenced = |seq, op| command(Auth::Sequenced { device: device_of(1), seq }, op);
    let commands = [
        as_device(1, ops::open("c")),
        as_device(1, ops::send(Chat::Legacy("a_b"), "one")),
        as_device(2, ops::send(Chat::Id(2), "two")),
        sequenced(1, ops::delete(Chat::Id(2), vec![1])),
        as_device(2, ops::mark(2, 9, 1)),
        sequenced(2, ops::clear(2, 9)),
        sequenced(3, ops::view_limit(9)),
        sequenced(4, ops::nickname("Alice")),
        anonymous(ops::resume(device_of(1), 1, 4, Some(5), 6)),
        as_device(2, ops::bind([1; 16], 10)),
        with_password(2, ops::set_password("new")),
        with_password(3, ops::delete_account()),
        Command::AddJoinCode { hash: [1; 32], expires_ms: 10 },
        Command::ConsumeJoinCode { hash: [1; 32], node: 7 },
        Command::RemoveNode { node: 9, name: "gamma", by: "alpha" },
    ];
    let batch = super::encode_run(1, 5, Writer { device: 77, epoch: 1 }, &[&three_users()[..], &commands].concat());
    machine.payload(Payload::Batch(&batch)).unwrap();
    let hash = data_encoding::HEXLOWER.encode(&machine.db.state_hash());
    assert_eq!(hash, "ac70f0f18e867b3d8425111fe6ccd9f959a42e37c65477e4bc3bff17e50f5a1e");
}
