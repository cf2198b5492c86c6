//! Tests of deduplication: commands that reach the log twice are applied once.

use chat_state::resolve::Chat;
use wire::limits::{OUTCOMES_KEPT, RUN_COMMANDS_MAX};
use wire::replication::command::{Batch, CLUSTER_VERSION, Command, Outcome, Refusal, Run, Writer};
use wire::replication::encode;
use wire::replication::entry::Payload;

use super::{Machine, WRITER, as_device, encode_commands, ops, with_password};

const PHONE: Writer = Writer { device: u64::MAX, epoch: 3 };

fn texts(texts: &[&'static str]) -> Vec<Command<'static>> {
    texts.iter().map(|text| as_device(1, ops::send(Chat::Legacy("alice_bob"), text))).collect()
}

fn numbers(outcomes: &[Outcome]) -> Vec<u64> {
    outcomes
        .iter()
        .map(|outcome| match outcome {
            Outcome::Sent { number, .. } => *number,
            other => panic!("{other:?}"),
        })
        .collect()
}

fn all_refused(outcomes: &[Outcome], refusal: Refusal) -> bool {
    outcomes.iter().all(|outcome| *outcome == Outcome::Refused(refusal.clone()))
}

#[test]
fn retried_run_is_answered_but_not_applied_again() {
    let (mut m, _) = Machine::with_users(["alice", "bob"]);
    let run = texts(&["a", "b", "c"]);
    let first = m.run(PHONE, 1, &run);
    assert_eq!(numbers(&first), [1, 2, 3]);
    assert_eq!(m.run(PHONE, 1, &run), first);
    // A part of the run may be repeated, and new commands may follow it.
    assert_eq!(m.run(PHONE, 2, &run[1..2]), first[1..2]);
    assert_eq!(numbers(&m.run(PHONE, 2, &texts(&["b", "c", "d", "e"]))), [2, 3, 4, 5]);
    // The outcomes come from several rows here.
    assert_eq!(numbers(&m.run(PHONE, 1, &texts(&["a", "b", "c", "d", "e"]))), [1, 2, 3, 4, 5]);
}

#[test]
fn retry_returns_the_cached_refusal() {
    let (mut m, _) = Machine::with_users(["alice", "bob"]);
    let run = [with_password(99, ops::delete_account()), with_password(2, ops::delete_account())];
    let first = m.run(PHONE, 1, &run);
    assert_eq!(first, [Outcome::Refused(Refusal::NoSuchUser), Outcome::Done]);
    assert_eq!(m.run(PHONE, 1, &run), first);
}

#[test]
fn gaps_are_refused_and_change_nothing() {
    let (mut m, _) = Machine::with_users(["alice", "bob"]);
    assert!(all_refused(&m.run(PHONE, 2, &texts(&["b", "c"])), Refusal::SequenceGap));
    assert_eq!(numbers(&m.run(PHONE, 1, &texts(&["a"]))), [1]);
    assert!(all_refused(&m.run(PHONE, 3, &texts(&["c"])), Refusal::SequenceGap));
    assert!(all_refused(&m.run(PHONE, u64::MAX, &texts(&["x", "y"])), Refusal::SequenceGap));
    assert!(all_refused(&m.run(PHONE, 0, &texts(&["x"])), Refusal::SequenceGap));
    assert_eq!(numbers(&m.run(PHONE, 2, &texts(&["b"]))), [2]);
}

#[test]
fn higher_epoch_resets_the_sequence_and_fences_the_lower() {
    let (mut m, _) = Machine::with_users(["alice", "bob"]);
    let next = Writer { epoch: PHONE.epoch + 1, ..PHONE };
    assert_eq!(numbers(&m.run(PHONE, 1, &texts(&["a"]))), [1]);
    assert_eq!(numbers(&m.run(next, 1, &texts(&["b"]))), [2]);
    assert!(all_refused(&m.run(PHONE, 1, &texts(&["a"])), Refusal::StaleEpoch));
    assert!(all_refused(&m.run(PHONE, 2, &texts(&["a"])), Refusal::StaleEpoch));
    assert_eq!(numbers(&m.run(next, 1, &texts(&["b"]))), [2]);
    // Even a run that is refused for its number begins the epoch.
    let after = Writer { epoch: next.epoch + 1, ..next };
    assert!(all_refused(&m.run(after, 5, &texts(&["c"])), Refusal::SequenceGap));
    assert!(all_refused(&m.run(next, 2, &texts(&["c"])), Refusal::StaleEpoch));
    assert_eq!(numbers(&m.run(after, 1, &texts(&["c"]))), [3]);
}

#[test]
fn outcome_cache_is_bounded() {
    let (mut m, _) = Machine::with_users(["alice", "bob"]);
    assert_eq!(numbers(&m.run(PHONE, 1, &texts(&["first"; 3]))), [1, 2, 3]);
    let many = texts(&["more"; OUTCOMES_KEPT]);
    assert_eq!(m.run(PHONE, 4, &many).len(), OUTCOMES_KEPT);
    assert!(all_refused(&m.run(PHONE, 1, &texts(&["first"; 3])), Refusal::AlreadyApplied));
    assert_eq!(numbers(&m.run(PHONE, 4, &many))[..2], [4, 5]);
    // One more outcome moves the oldest out of the deduplication window, although its row is still there.
    assert_eq!(numbers(&m.run(PHONE, 4 + OUTCOMES_KEPT as u64, &texts(&["z"]))), [4 + OUTCOMES_KEPT as u64]);
    assert!(all_refused(&m.run(PHONE, 4, &texts(&["more"])), Refusal::AlreadyApplied));
    assert_eq!(numbers(&m.run(PHONE, 5, &texts(&["more"]))), [5]);
}

#[test]
fn undecodable_command_is_refused_with_the_rest_of_its_run() {
    let (mut m, _) = Machine::with_users(["alice", "bob"]);
    let mut commands = encode_commands(&texts(&["good"]));
    commands.extend([0xff; 3]);
    commands.extend(encode_commands(&texts(&["behind"])));
    let run = Run { writer: PHONE, first_seq: 1, count: 3, commands: &commands };
    let batch = encode(&Batch { cluster_version: CLUSTER_VERSION, time_ms: 1, runs: vec![run] });
    let first = m.payload(Payload::Batch(&batch)).unwrap().outcomes.remove(0);
    assert_eq!(numbers(&first[..1]), [1]);
    assert!(all_refused(&first[1..], Refusal::Malformed));
    assert_eq!(m.payload(Payload::Batch(&batch)).unwrap().outcomes.remove(0), first);
    assert_eq!(numbers(&m.run(PHONE, 4, &texts(&["next"]))), [2]);
}

#[test]
fn oversized_run_is_refused_whole() {
    let (mut m, _) = Machine::with_users(["alice", "bob"]);
    let before = m.run(WRITER, 99, &[]);
    assert!(before.is_empty());
    let run = Run { writer: PHONE, first_seq: 1, count: u32::MAX, commands: &[] };
    let batch = encode(&Batch { cluster_version: CLUSTER_VERSION, time_ms: 1, runs: vec![run] });
    let outcomes = m.payload(Payload::Batch(&batch)).unwrap().outcomes.remove(0);
    assert_eq!(outcomes, [Outcome::Refused(Refusal::Malformed)]);
    assert_eq!(m.run(PHONE, 1, &texts(&["x"; RUN_COMMANDS_MAX])).len(), RUN_COMMANDS_MAX);
}
