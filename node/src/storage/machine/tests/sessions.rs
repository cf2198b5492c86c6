//! Tests of authorization: a session's rights end with its device, and a password's with a password change.

use chat_state::features::accounts::password_digest;
use wire::limits::DEVICE_SEEN_MS;
use wire::replication::command::{Chat, Command, Outcome, Refusal, VERSION_NAME_KEYS, Writer};
use wire::replication::entry::Payload;

use super::{Machine, START_MS, encode_run};
use crate::storage::machine::state::StateDb;
use crate::storage::query::StateReader;

const ALICE: u64 = 1;
const BOB: u64 = 2;
const HERE: &str = "legacy client at 192.0.2.1";
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

fn encoded(command: &Command<'_>) -> Vec<u8> {
    postcard::to_allocvec(command).unwrap()
}

/// A machine with alice and bob, and a reader of its state.
fn on_disk() -> (tempfile::TempDir, Machine, StateReader) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("state.db");
    let mut machine = Machine::on(StateDb::open(&path).unwrap());
    assert_eq!((machine.signup("alice"), machine.signup("bob")), (ALICE, BOB));
    let reader = StateReader::open(&path).unwrap();
    (directory, machine, reader)
}

fn enter(machine: &mut Machine, user: u64, device: u64, name: &str) -> Outcome {
    machine.apply(Command::LoginLegacy { user, device, name })
}

fn say(machine: &mut Machine, device: u64, user: u64) -> Outcome {
    let command = encoded(&Command::Send { user, chat: Chat::Legacy("alice_bob"), text: "hello" });
    machine.apply(Command::AsDevice { device, command: &command })
}

#[test]
fn a_session_writes_until_its_device_is_logged_out() {
    let (_directory, mut m, _) = on_disk();
    let gone = Outcome::Refused(Refusal::DeviceGone);
    assert_eq!(say(&mut m, 7, ALICE), gone);
    for end in [
        Command::RevokeDevice { user: ALICE, device: 7 },
        Command::SetPassword { user: ALICE, password_hash: "new", keep_device: 0 },
    ] {
        assert_eq!(enter(&mut m, ALICE, 7, HERE), Outcome::DeviceAdded { device: 7 });
        assert!(matches!(say(&mut m, 7, ALICE), Outcome::Sent { .. }));
        m.apply(end);
        assert_eq!(say(&mut m, 7, ALICE), gone);
        // The id of the device never comes back.
        assert_eq!(enter(&mut m, ALICE, 7, HERE), Outcome::Refused(Refusal::DeviceExists));
        m = on_disk().1;
    }
    enter(&mut m, ALICE, 7, HERE);
    m.apply(Command::DeleteAccount { user: ALICE });
    assert_eq!(say(&mut m, 7, ALICE), Outcome::Refused(Refusal::NoSuchUser));
}

#[test]
fn a_session_writes_for_its_own_user_alone() {
    let (_directory, mut m, _) = on_disk();
    enter(&mut m, ALICE, 7, HERE);
    let malformed = Outcome::Refused(Refusal::Malformed);
    assert_eq!(say(&mut m, 7, BOB), malformed);
    let nested = encoded(&Command::AsDevice { device: 7, command: &encoded(&Command::DeleteAccount { user: ALICE }) });
    for command in [&nested[..], &encoded(&Command::AddJoinCode { hash: [0; 32], expires_ms: 1 }), b"", b"\xff\xff"] {
        assert_eq!(m.apply(Command::AsDevice { device: 7, command }), malformed);
    }
}

#[test]
fn password_change_invalidates_writes_authorized_by_the_old_one() {
    let (_directory, mut m, reader) = on_disk();
    let old = password_digest(&reader.password_hash(ALICE).unwrap().unwrap());
    let delete = encoded(&Command::DeleteAccount { user: ALICE });
    let with = |password| Command::WithPassword { user: ALICE, password, command: &delete };
    m.apply(Command::SetPassword { user: ALICE, password_hash: "new", keep_device: 0 });
    assert_eq!(m.apply(with(old)), Outcome::Refused(Refusal::PasswordChanged));
    let of_bob = encoded(&Command::DeleteAccount { user: BOB });
    let new = password_digest("new");
    let foreign = Command::WithPassword { user: ALICE, password: new, command: &of_bob };
    assert_eq!(m.apply(foreign), Outcome::Refused(Refusal::Malformed));
    assert_eq!(m.apply(with(new)), Outcome::Done);
    assert_eq!(m.apply(with(new)), Outcome::Refused(Refusal::NoSuchUser));
}

#[test]
fn legacy_clients_at_one_address_share_a_device() {
    let (_directory, mut m, reader) = on_disk();
    assert_eq!(enter(&mut m, ALICE, 7, HERE), Outcome::DeviceAdded { device: 7 });
    let first = reader.device(7).unwrap().unwrap().seen_ms;
    assert_eq!(enter(&mut m, ALICE, 8, HERE), Outcome::DeviceAdded { device: 7 });
    assert_eq!(reader.device(7).unwrap().unwrap().seen_ms, first, "use is recorded once a day");
    m.later_than(first + DEVICE_SEEN_MS);
    assert_eq!(enter(&mut m, ALICE, 8, HERE), Outcome::DeviceAdded { device: 7 });
    assert!(reader.device(7).unwrap().unwrap().seen_ms >= first + DEVICE_SEEN_MS);

    assert_eq!(enter(&mut m, ALICE, 8, "legacy client at 192.0.2.2"), Outcome::DeviceAdded { device: 8 });
    assert_eq!(enter(&mut m, BOB, 9, HERE), Outcome::DeviceAdded { device: 9 });
    // A device of the v2 dialect stays apart, even if it has the same name.
    let add = Command::AddDevice { user: BOB, device: 10, name: "legacy client at 192.0.2.2", token_hash: None };
    assert_eq!(m.apply(add), Outcome::DeviceAdded { device: 10 });
    assert_eq!(enter(&mut m, BOB, 11, "legacy client at 192.0.2.2"), Outcome::DeviceAdded { device: 11 });
    let login = Command::LoginDevice { user: BOB, device: 9, name: "phone", token_hash: None };
    assert_eq!(m.apply(login), Outcome::Refused(Refusal::DeviceGone));
}

#[test]
fn unused_device_expires_by_the_leaders_clock() {
    let (_directory, mut m, reader) = on_disk();
    let unused_ms = 90 * DAY_MS;
    let token = |byte| Some([byte; 32]);
    for (device, byte) in [(7, 1), (8, 2)] {
        m.apply(Command::AddDevice { user: ALICE, device, name: "", token_hash: token(byte) });
    }
    let began = reader.device(8).unwrap().unwrap().seen_ms;
    let end = || Command::ExpireDevices { devices: vec![7, 8, 99], unused_ms };
    let live = |reader: &StateReader| -> Vec<u64> {
        reader.devices(ALICE).unwrap().into_iter().map(|device| device.device).collect()
    };
    m.later_than(began + 60 * DAY_MS);
    m.apply(Command::DevicesSeen { devices: vec![8, 99] });
    assert_eq!(m.apply(end()), Outcome::Done);
    assert_eq!(live(&reader), [7, 8]);
    m.later_than(began + unused_ms);
    assert_eq!(reader.unused_devices(began + 1, 9).unwrap(), [7]);
    assert_eq!(m.apply(end()), Outcome::Done);
    assert_eq!(live(&reader), [8]);
    let resume = Command::ResumeDevice { device: 7, old_hash: [1; 32], new_hash: [3; 32] };
    assert_eq!(m.apply(resume), Outcome::Refused(Refusal::DeviceGone));
    // Use is recorded once a day, so a shorter limit would log out devices that are in use.
    let hasty = Command::ExpireDevices { devices: vec![8], unused_ms: DAY_MS };
    assert_eq!(m.apply(hasty), Outcome::Refused(Refusal::Malformed));
}

#[test]
fn older_cluster_version_refuses_session_commands() {
    let (_directory, mut m, _) = on_disk();
    let delete = encoded(&Command::DeleteAccount { user: ALICE });
    let commands = [
        Command::LoginLegacy { user: ALICE, device: 7, name: HERE },
        Command::WithPassword { user: ALICE, password: password_digest("hash"), command: &delete },
        Command::ExpireDevices { devices: vec![], unused_ms: 90 * DAY_MS },
    ];
    for (command, epoch) in commands.into_iter().zip(1..) {
        let run = encode_run(VERSION_NAME_KEYS, START_MS, Writer { device: 77, epoch }, &[command]);
        let outcomes = m.payload(Payload::Batch(&run)).unwrap().outcomes.remove(0);
        assert_eq!(outcomes, [Outcome::Refused(Refusal::Malformed)]);
    }
}
