//! Tests of devices: idempotent writes, token rotation and logout.

use chat_state::features::Administer;
use chat_state::features::devices::{PENDING_TOKENS_MAX, RETIRED_TOKENS_MAX, REVOKED_DEVICES_KEPT};
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use chat_state::state::TokenRole;
use wire::limits::{DEVICE_NAME_BYTES_MAX, DEVICES_PER_USER_MAX, OUTCOMES_KEPT};
use wire::replication::command::{Command, Outcome, Refusal, Writer};
use wire::replication::entry::Payload;
use wire::replication::op::{Auth, RawOp};

use super::{ALICE, BOB, Machine, anonymous, command, encode_batch, ops, refused, two_accounts, with_password};
use crate::machine::state::StateDb;
use crate::query::StateReader;
use crate::testing::as_operator;

const PHONE: u64 = u64::MAX - 5;

fn hash(number: u8) -> [u8; 32] {
    [number; 32]
}

/// Signs up alice, with a phone whose token is 0, and bob.
fn with_phone() -> (tempfile::TempDir, Machine, StateReader) {
    let (directory, mut m, reader) = two_accounts();
    let add = with_password(ALICE, ops::add_device(PHONE, "phone", Some(hash(0))));
    assert_eq!(m.apply(add), Outcome::DeviceAdded { device: PHONE });
    (directory, m, reader)
}

fn by(m: &mut Machine, device: u64, seq: u64, op: &EncodedOp) -> Outcome {
    m.apply(op.command(Auth::Sequenced { device, seq }))
}

fn to_bob(text: &str) -> EncodedOp {
    ops::send_to("bob", text)
}

fn sent(number: u64) -> Outcome {
    // The conversation takes the first change number.
    Outcome::Sent { conversation: 1, number, id: number + 1 }
}

#[test]
fn different_write_with_a_used_number_is_refused() {
    let (_directory, mut m, _reader) = with_phone();
    let (delete, to) = (|number| ops::delete(Chat::Id(1), vec![number]), ops::send_to);
    let writes = [to("bob", "a"), to("bob", "b"), to("alice", "a"), delete(9), ops::view_limit(3)];
    let outcomes: Vec<_> = (1..).zip(&writes).map(|(seq, write)| by(&mut m, PHONE, seq, write)).collect();
    for ((seq, first), kept) in (1..).zip(&writes).zip(outcomes) {
        for write in writes.iter().chain([&delete(1), &to("nobody", "a")]) {
            let expected = if write == first { kept.clone() } else { refused(Refusal::NumberTaken) };
            assert_eq!(by(&mut m, PHONE, seq, write), expected, "{write:?} after {first:?}");
        }
        for blank in [ops::void(), ops::clear(0, 0)] {
            assert_eq!(by(&mut m, PHONE, seq, &blank), kept);
        }
    }
    by(&mut m, PHONE, 6, &delete(1));
    m.apply(with_password(BOB, ops::delete_account()));
    assert_eq!([by(&mut m, PHONE, 1, &writes[0]), by(&mut m, PHONE, 2, &writes[1])], [sent(1), sent(2)]);
}

#[test]
fn retries_are_answered_within_an_entry_across_entries_and_after_a_restart() {
    let (directory, mut m, _reader) = with_phone();
    let a = to_bob("a");
    let write = |seq| a.command(Auth::Sequenced { device: PHONE, seq });
    let outcomes = m.run(Writer { device: 77, epoch: 1 }, 1, &[write(1), write(1), write(2), write(2), write(4)]);
    assert_eq!(outcomes, [sent(1), sent(1), sent(2), sent(2), refused(Refusal::DeviceSequenceGap)]);
    assert_eq!(by(&mut m, PHONE, 1, &to_bob("a")), sent(1));
    assert_eq!(by(&mut m, PHONE, 3, &to_bob("a")), sent(3));
    let index = m.next_index;
    drop(m);
    let mut m = Machine::on(StateDb::open(&directory.path().join("state.db")).unwrap());
    m.next_index = index;
    let other_node = Writer { device: 78, epoch: 1 };
    let outcomes = m.run(other_node, 1, &[write(3), write(2), write(1), write(4)]);
    assert_eq!(outcomes, [sent(3), sent(2), sent(1), sent(4)]);
}

#[test]
fn only_recent_outcomes_of_a_long_entry_are_cached() {
    let (_directory, mut m, reader) = with_phone();
    let a = to_bob("a");
    let node = Writer { device: 77, epoch: 1 };
    let runs: Vec<Vec<Command<'_>>> = (0..3u64)
        .map(|run| {
            let seqs = run * 500 + 1..run * 500 + 501;
            seqs.map(|seq| a.command(Auth::Sequenced { device: PHONE, seq })).collect()
        })
        .collect();
    let batch: Vec<_> = runs.iter().enumerate().map(|(at, run)| (node, at as u64 * 500 + 1, &run[..])).collect();
    let batch = encode_batch(m.time_ms(), &batch);
    m.payload(Payload::Batch(&batch)).unwrap();
    assert_eq!(reader.last_seq(PHONE).unwrap(), 1500);
    let kept = 1500 - OUTCOMES_KEPT as u64;
    assert_eq!(by(&mut m, PHONE, kept, &to_bob("a")), refused(Refusal::AlreadyApplied));
    for seq in [kept + 1, kept + 2, 1200, 1499, 1500] {
        assert_eq!(by(&mut m, PHONE, seq, &to_bob("a")), sent(seq), "{seq}");
    }
}

#[test]
fn forbidden_write_consumes_its_sequence_number() {
    let (_directory, mut m, _reader) = with_phone();
    let forbidden = [
        ops::void(),
        ops::delete_account(),
        ops::mark(1, 1, 1),
        ops::set_password("x"),
        ops::revoke(PHONE),
        ops::signup("eve"),
        to_bob(""),
    ];
    for (seq, op) in (1..).zip(&forbidden) {
        assert_eq!(by(&mut m, PHONE, seq, op), refused(Refusal::Malformed), "{op:?}");
        assert_eq!(by(&mut m, PHONE, seq, &to_bob("x")), refused(Refusal::Malformed), "{op:?} again");
    }
    let mut next = forbidden.len() as u64;
    let good = to_bob("x");
    let RawOp { tag, bytes } = good.raw();
    let longer = [bytes, &[0]].concat();
    for (tag, bytes) in [(tag, &b""[..]), (tag, b"\xff\xff"), (tag, &longer), (0, bytes), (u16::MAX, bytes)] {
        next += 1;
        let write = Command::Write { auth: Auth::Sequenced { device: PHONE, seq: next }, op: RawOp { tag, bytes } };
        assert_eq!(m.apply(write), refused(Refusal::Malformed));
    }
    assert_eq!(m.apply(Command::Void), refused(Refusal::Malformed));
    let allowed = [
        (to_bob("1"), sent(1)),
        (ops::send(Chat::Id(1), "2"), sent(2)),
        (ops::delete(Chat::Id(1), vec![1]), Outcome::Deleted { count: 1 }),
        (ops::clear(1, 1), Outcome::Done),
        (ops::nickname("Al"), Outcome::Done),
        (ops::view_limit(9), Outcome::Done),
    ];
    for (op, expected) in allowed {
        next += 1;
        assert_eq!(by(&mut m, PHONE, next, &op), expected);
    }
}

#[test]
fn device_limit_is_enforced_and_ids_are_not_reused() {
    let (_directory, mut m, reader) = with_phone();
    fn add(user: u64, device: u64, name: &str, token: Option<u8>) -> Command<'static> {
        with_password(user, ops::add_device(device, name, token.map(hash)))
    }
    let longest = "x".repeat(DEVICE_NAME_BYTES_MAX);
    let table = [
        (add(9, 10, "d", None), refused(Refusal::NoSuchUser)),
        (add(ALICE, 0, "d", None), refused(Refusal::Malformed)),
        (add(ALICE, PHONE, "d", None), refused(Refusal::DeviceExists)),
        (add(BOB, PHONE, "d", None), refused(Refusal::DeviceExists)),
        // This is the id of the node that writes here.
        (add(ALICE, super::WRITER.device, "d", None), refused(Refusal::DeviceExists)),
        (add(ALICE, 10, "d", Some(0)), refused(Refusal::Malformed)),
        (add(ALICE, 10, &longest, Some(1)), Outcome::DeviceAdded { device: 10 }),
    ];
    for (command, expected) in table {
        assert_eq!(m.apply(command.clone()), expected, "{command:?}");
    }
    assert_eq!(m.apply(add(ALICE, 11, &format!("{longest}x"), None)), refused(Refusal::Malformed));

    // The phone was used last, so device 10 is the least recently used.
    let seen = with_password(ALICE, ops::login_device(PHONE, "new name", Some(hash(2))));
    assert_eq!(m.apply(seen), Outcome::DeviceAdded { device: PHONE });
    for device in 100..98 + DEVICES_PER_USER_MAX as u64 {
        m.apply(add(ALICE, device, "d", None));
    }
    assert_eq!(reader.devices(ALICE).unwrap().len(), DEVICES_PER_USER_MAX);
    m.apply(add(ALICE, 200, "d", None));
    let live: Vec<u64> = reader.devices(ALICE).unwrap().iter().map(|device| device.device).collect();
    assert_eq!(live.len(), DEVICES_PER_USER_MAX);
    assert!(!live.contains(&10) && live.contains(&PHONE) && live.contains(&200));
    assert!(reader.device(10).unwrap().unwrap().revoked);
    assert_eq!(m.apply(add(ALICE, 10, "d", None)), refused(Refusal::DeviceExists));
    assert_eq!(reader.device(PHONE).unwrap().unwrap().name, "new name");
}

#[test]
fn login_as_existing_device_keeps_its_sequence_and_drops_its_tokens() {
    let (_directory, mut m, reader) = with_phone();
    assert_eq!(by(&mut m, PHONE, 1, &to_bob("a")), sent(1));
    fn login(user: u64, device: u64, token: u8) -> Command<'static> {
        with_password(user, ops::login_device(device, "phone", Some(hash(token))))
    }
    assert_eq!(m.apply(login(BOB, PHONE, 1)), refused(Refusal::DeviceGone));
    assert_eq!(m.apply(login(ALICE, 7, 1)), refused(Refusal::DeviceGone));
    assert_eq!(m.apply(login(9, PHONE, 1)), refused(Refusal::NoSuchUser));
    assert_eq!(m.apply(login(ALICE, PHONE, 0)), refused(Refusal::Malformed));
    assert_eq!(m.apply(login(ALICE, PHONE, 1)), Outcome::DeviceAdded { device: PHONE });
    assert_eq!(reader.token_role(PHONE, &hash(0)).unwrap(), None);
    assert_eq!(reader.token_role(PHONE, &hash(1)).unwrap(), Some(TokenRole::Current));
    assert_eq!(by(&mut m, PHONE, 2, &to_bob("b")), sent(2));
    let without = with_password(ALICE, ops::login_device(PHONE, "phone", None));
    assert_eq!(m.apply(without), Outcome::DeviceAdded { device: PHONE });
    assert_eq!(reader.token_role(PHONE, &hash(1)).unwrap(), None);
}

/// Resumes with a family that is unique to this step, like a token that predates families.
fn resume_in(m: &mut Machine, old: u8, new: u8, incarnation: Option<u8>) -> Outcome {
    m.apply(anonymous(ops::resume(PHONE, old, new, incarnation, u8::MAX - new)))
}

fn resume(m: &mut Machine, old: u8, new: u8) -> Outcome {
    resume_in(m, old, new, None)
}

const RESUMED: Outcome = Outcome::Resumed { user: ALICE };

#[test]
fn token_is_valid_until_its_successor_is_used() {
    let (_directory, mut m, reader) = with_phone();
    let seen = reader.device(PHONE).unwrap().unwrap().seen_ms;
    assert_eq!(resume(&mut m, 0, 1), RESUMED);
    assert!(reader.device(PHONE).unwrap().unwrap().seen_ms > seen);
    // The reply was lost twice.
    assert_eq!(resume(&mut m, 0, 2), RESUMED);
    assert_eq!(resume(&mut m, 0, 3), RESUMED);
    // An earlier reply arrived after all.
    assert_eq!(resume(&mut m, 2, 4), RESUMED);
    let roles: Vec<_> = (0..5).map(|token| reader.token_role(PHONE, &hash(token)).unwrap().unwrap()).collect();
    use TokenRole::{Current, Pending, Retired};
    assert_eq!(roles, [Retired, Retired, Current, Retired, Pending]);
    assert_eq!(resume(&mut m, 9, 10), refused(Refusal::TokenUnknown));
    assert_eq!(resume(&mut m, 2, 4), refused(Refusal::Malformed), "a successor that is known already");
    assert_eq!(resume(&mut m, 4, 5), RESUMED);
    let other = anonymous(ops::resume(7, 5, 6, None, 200));
    assert_eq!(m.apply(other), refused(Refusal::TokenUnknown));
}

#[test]
fn token_reuse_logs_the_device_out() {
    for reused in [0, 1] {
        let (_directory, mut m, reader) = with_phone();
        assert_eq!(by(&mut m, PHONE, 1, &to_bob("a")), sent(1));
        resume(&mut m, 0, 1);
        resume(&mut m, 0, 2);
        assert_eq!(resume(&mut m, 2, 3), RESUMED);
        assert_eq!(resume(&mut m, reused, 4), refused(Refusal::TokenReused));
        assert!(reader.device(PHONE).unwrap().unwrap().revoked);
        assert_eq!(resume(&mut m, 2, 5), refused(Refusal::DeviceGone));
        assert_eq!(by(&mut m, PHONE, 2, &to_bob("b")), refused(Refusal::DeviceGone));
        assert_eq!(reader.last_seq(PHONE).unwrap(), 0, "its writer position is deleted");
    }
}

/// A known token of a logged-out device makes that device erase its history.
#[test]
fn device_whose_login_has_lapsed_is_told_of_a_later_deliberate_logout() {
    let (_directory, mut m, reader) = with_phone();
    resume(&mut m, 0, 1);
    resume(&mut m, 1, 2);
    assert_eq!(resume(&mut m, 0, 3), refused(Refusal::TokenReused));
    assert_eq!(reader.token_role(PHONE, &hash(1)).unwrap(), None);

    let suspend = |user| as_operator(EncodedOp::new(&Administer::SetSuspended { user, suspended: true }));
    assert_eq!(m.apply(suspend(BOB)), Outcome::Done);
    assert_eq!(reader.token_role(PHONE, &hash(1)).unwrap(), None);
    assert_eq!(m.apply(suspend(ALICE)), Outcome::Done);
    assert_eq!(reader.token_role(PHONE, &hash(1)).unwrap(), Some(TokenRole::Current));
    assert_eq!(resume(&mut m, 1, 4), refused(Refusal::DeviceGone));
}

/// The request was delayed in transit while its sender moved on.
#[test]
fn delayed_resume_is_not_treated_as_token_theft() {
    let (_directory, mut m, reader) = with_phone();
    let resume_as = |m: &mut Machine, old, new, incarnation: u8| resume_in(m, old, new, Some(100 + incarnation));
    assert_eq!(resume_as(&mut m, 0, 1, 1), RESUMED);
    assert_eq!(resume_as(&mut m, 1, 2, 1), RESUMED);
    assert_eq!(resume_as(&mut m, 0, 3, 1), refused(Refusal::Superseded));
    assert_eq!(reader.token_role(PHONE, &hash(3)).unwrap(), None);
    assert_eq!(resume_as(&mut m, 2, 4, 1), RESUMED, "the device is unaffected");
    // An incarnation is not accepted as a token.
    assert_eq!(resume_as(&mut m, 101, 5, 1), refused(Refusal::TokenUnknown));
    // A thief with a copy of the token has a different incarnation, or sends none.
    for thief in [2, 1] {
        let (_directory, mut m, reader) = with_phone();
        assert_eq!(resume_as(&mut m, 0, 1, 1), RESUMED);
        assert_eq!(resume_as(&mut m, 1, 2, 1), RESUMED);
        let stolen = if thief == 1 { resume(&mut m, 0, 3) } else { resume_as(&mut m, 0, 3, thief) };
        assert_eq!(stolen, refused(Refusal::TokenReused));
        assert!(reader.device(PHONE).unwrap().unwrap().revoked);
    }
    // A client restart begins a new incarnation, and the previous one is forgotten.
    let (_directory, mut m, _reader) = with_phone();
    for (old, incarnation) in [(0, 1), (1, 2), (2, 2)] {
        assert_eq!(resume_as(&mut m, old, old + 1, incarnation), RESUMED);
    }
    assert_eq!(resume_as(&mut m, 0, 9, 1), refused(Refusal::TokenReused));
}

#[test]
fn stored_tokens_are_bounded() {
    let (_directory, mut m, reader) = with_phone();
    let role = |token: usize| reader.token_role(PHONE, &hash(token as u8)).unwrap();
    for lost in 1..=PENDING_TOKENS_MAX + 1 {
        assert_eq!(resume(&mut m, 0, lost as u8), RESUMED);
    }
    assert_eq!(role(1), Some(TokenRole::Retired));
    assert_eq!(role(2), Some(TokenRole::Pending));
    // Each token is used. So the one before it retires, and the oldest retired ones are forgotten.
    let first = PENDING_TOKENS_MAX + 1;
    for token in first..first + 20 {
        assert_eq!(resume(&mut m, token as u8, token as u8 + 1), RESUMED);
    }
    let last = first + 19;
    assert_eq!((role(last + 1), role(last)), (Some(TokenRole::Pending), Some(TokenRole::Current)));
    let retired: Vec<usize> = (0..last).filter(|token| role(*token) == Some(TokenRole::Retired)).collect();
    assert_eq!(retired, (last - RETIRED_TOKENS_MAX..last).collect::<Vec<_>>());
    assert_eq!(resume(&mut m, 0, 99), refused(Refusal::TokenUnknown), "too old to be detected without a family");
}

#[test]
fn reuse_of_a_forgotten_token_is_detected_by_its_family() {
    let (_directory, mut m, reader) = with_phone();
    let in_family = |m: &mut Machine, old: u8, new: u8, incarnation: u8, family: u8| {
        m.apply(anonymous(ops::resume(PHONE, old, new, Some(incarnation), family)))
    };
    let (thief, owner, family) = (100, 101, 200);
    for token in 0..50 {
        assert_eq!(in_family(&mut m, token, token + 1, thief, family), RESUMED);
    }
    assert_eq!(reader.token_role(PHONE, &hash(0)).unwrap(), None);
    assert_eq!(in_family(&mut m, 99, 98, owner, 201), refused(Refusal::TokenUnknown), "an invented token");
    assert_eq!(resume(&mut m, family, 98), refused(Refusal::TokenUnknown), "a family is no token");
    assert_eq!(in_family(&mut m, 0, 98, thief, family), refused(Refusal::TokenUnknown), "late, or after a rollback");
    assert_eq!(in_family(&mut m, 0, 98, owner, family), refused(Refusal::TokenReused));
    assert!(reader.device(PHONE).unwrap().unwrap().revoked);
}

#[test]
fn token_from_after_a_backup_is_accepted_once_after_the_restore() {
    let (_directory, mut m, _reader) = with_phone();
    let resume = |m: &mut Machine, old, new, family| m.apply(anonymous(ops::resume(PHONE, old, new, None, family)));
    assert_eq!(resume(&mut m, 0, 1, 200), RESUMED);
    m.apply(Command::Restored);
    assert_eq!(resume(&mut m, 7, 8, 201), refused(Refusal::TokenUnknown));
    assert_eq!([resume(&mut m, 7, 8, 200), resume(&mut m, 8, 9, 200)], [RESUMED; 2]);
    assert_eq!(resume(&mut m, 5, 6, 200), refused(Refusal::TokenReused));
}

#[test]
fn log_out_all_ends_every_device_token_and_bound_address() {
    let (_directory, mut m, reader) = with_phone();
    m.apply(with_password(ALICE, ops::login_legacy(10, "legacy")));
    // Bob has no device.
    m.apply(with_password(BOB, ops::bind([1; 16], 1 << 40)));
    assert_eq!(reader.logged_in_devices().unwrap(), 2);
    assert_eq!(m.apply(Command::LogOutAll), Outcome::Done);
    assert_eq!(reader.logged_in_devices().unwrap(), 0);
    assert_eq!(reader.bound_until(BOB, &[1; 16]).unwrap(), None);
    assert_eq!(resume(&mut m, 0, 1), refused(Refusal::DeviceGone));
    assert_eq!(by(&mut m, PHONE, 1, &to_bob("x")), refused(Refusal::DeviceGone));
}

#[test]
fn devices_are_logged_out_by_their_owner_and_by_a_new_password() {
    let (_directory, mut m, reader) = with_phone();
    for device in [10, 11, 12] {
        m.apply(with_password(ALICE, ops::add_device(device, "d", None)));
    }
    m.apply(with_password(BOB, ops::add_device(20, "d", None)));
    let revoke = |by, device| command(Auth::Device { device: by }, ops::revoke(device));
    assert_eq!(m.apply(revoke(20, 10)), refused(Refusal::DeviceGone));
    assert_eq!(m.apply(revoke(PHONE, 99)), refused(Refusal::DeviceGone));
    assert_eq!(m.apply(revoke(PHONE, 10)), Outcome::Done);
    assert_eq!(m.apply(revoke(PHONE, 10)), refused(Refusal::DeviceGone));
    let live = |reader: &StateReader| -> Vec<u64> {
        reader.devices(ALICE).unwrap().iter().map(|device| device.device).collect()
    };
    let set = |user, password_hash| with_password(user, ops::set_password(password_hash));
    assert_eq!(m.apply(set(9, "x")), refused(Refusal::NoSuchUser));
    let long = "x".repeat(257);
    assert_eq!(m.apply(with_password(ALICE, ops::set_password(&long))), refused(Refusal::Malformed));
    assert_eq!(live(&reader), [PHONE, 11, 12]);
    assert_eq!(m.apply(set(ALICE, "new")), Outcome::Done);
    assert_eq!(reader.account("alice").unwrap().unwrap().password_hash.encode(), "new");
    assert!(live(&reader).is_empty());
    assert!(reader.valid_token_hashes(PHONE).unwrap().is_empty());
    assert_eq!(by(&mut m, 11, 1, &to_bob("x")), refused(Refusal::DeviceGone));
    m.apply(with_password(BOB, ops::delete_account()));
    assert!(reader.devices(BOB).unwrap().is_empty());
    assert_eq!(by(&mut m, 20, 1, &to_bob("x")), refused(Refusal::DeviceGone));
}

#[test]
fn logged_out_devices_are_pruned() {
    let (_directory, mut m, reader) = with_phone();
    let rows = || (0..1000).filter(|&id| reader.device(id).unwrap().is_some_and(|device| device.revoked)).count();
    // They are pruned oldest first, until only the newest are left.
    for device in 100..200 {
        m.apply(with_password(ALICE, ops::add_device(device, "phone", None)));
        m.apply(command(Auth::Device { device }, ops::revoke(device)));
    }
    assert_eq!(rows(), REVOKED_DEVICES_KEPT);
    let newest = 200 - REVOKED_DEVICES_KEPT as u64;
    assert!(reader.device(newest).unwrap().is_some_and(|device| device.revoked));
    assert_eq!(reader.device(newest - 1).unwrap(), None);
    // A device that is forgotten is refused like one that is logged out.
    for device in [newest, newest - 1] {
        assert_eq!(by(&mut m, device, 1, &to_bob("x")), refused(Refusal::DeviceGone));
    }
    assert_eq!(by(&mut m, PHONE, 1, &to_bob("x")), sent(1));
}
