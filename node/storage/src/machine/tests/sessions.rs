//! Tests of authorization: a session's rights end with its device, and a password's with a password change.

use std::assert_matches;

use chat_state::credential::StoredCredential;
use chat_state::features::accounts::password_digest;
use chat_state::resolve::Chat;
use wire::limits::DEVICE_SEEN_MS;
use wire::replication::command::{Command, Outcome, Refusal};
use wire::replication::op::Auth;

use super::{ALICE, BOB, Machine, PASSWORD_HASH, anonymous, command, ops, two_accounts, with_password};
use crate::query::StateReader;

const HERE: &str = "legacy client at 192.0.2.1";
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

fn enter(machine: &mut Machine, user: u64, device: u64, name: &str) -> Outcome {
    machine.apply(with_password(user, ops::login_legacy(device, name)))
}

fn say(machine: &mut Machine, device: u64) -> Outcome {
    machine.apply(command(Auth::Device { device }, ops::send(Chat::Legacy("alice_bob"), "hello")))
}

#[test]
fn a_session_writes_until_its_device_is_logged_out() {
    let (_directory, mut m, _) = two_accounts();
    let gone = Outcome::Refused(Refusal::DeviceGone);
    assert_eq!(say(&mut m, 7), gone);
    for end in [
        command(Auth::Device { device: 7 }, ops::revoke(7)),
        with_password(ALICE, ops::set_password(&PASSWORD_HASH.encode())),
    ] {
        assert_eq!(enter(&mut m, ALICE, 7, HERE), Outcome::DeviceAdded { device: 7 });
        assert_matches!(say(&mut m, 7), Outcome::Sent { .. });
        m.apply(end);
        assert_eq!(say(&mut m, 7), gone);
        // The id of the device never comes back.
        assert_eq!(enter(&mut m, ALICE, 7, HERE), Outcome::Refused(Refusal::DeviceExists));
        m = two_accounts().1;
    }
    enter(&mut m, ALICE, 7, HERE);
    m.apply(with_password(ALICE, ops::delete_account()));
    assert_eq!(say(&mut m, 7), Outcome::Refused(Refusal::NoSuchUser));
}

#[test]
fn each_op_accepts_only_its_credentials() {
    let sequenced = Auth::Sequenced { device: 7, seq: 1 };
    let (device, operator) = (Auth::Device { device: 7 }, Auth::Operator);
    let password = Auth::Password { user: ALICE, digest: password_digest(&PASSWORD_HASH) };
    let table: [(_, &[Auth]); _] = [
        (ops::signup("carol"), &[Auth::Anonymous]),
        (ops::resume(7, 1, 2, None, 3), &[Auth::Anonymous]),
        (ops::add_device(8, "d", None), &[password]),
        (ops::login_device(7, "d", None), &[password]),
        (ops::login_legacy(8, HERE), &[password]),
        (ops::set_password("new"), &[password]),
        (ops::delete_account(), &[device, password]),
        (ops::bind([1; 16], 1), &[device, password]),
        (ops::revoke(7), &[device]),
        (ops::open("bob"), &[device]),
        (ops::mark(1, 1, 1), &[device]),
        (ops::send_to("bob", "x"), &[sequenced, device]),
        (ops::delete(Chat::Id(1), vec![1]), &[sequenced, device]),
        (ops::view_limit(1), &[sequenced, device]),
        (ops::clear(1, 1), &[sequenced]),
        (ops::nickname("Al"), &[sequenced]),
    ];
    for (op, accepted) in table {
        for auth in [sequenced, device, password, operator, Auth::Anonymous] {
            let mut m = Machine::new();
            assert_eq!((m.add_account("alice"), m.add_account("bob")), (ALICE, BOB));
            m.apply(with_password(ALICE, ops::add_device(7, "d", None)));
            let is_accepted = m.apply(op.command(auth)) != Outcome::Refused(Refusal::Malformed);
            assert_eq!(is_accepted, accepted.contains(&auth), "{op:?} with {auth:?}");
        }
    }
}

#[test]
fn password_change_invalidates_writes_authorized_by_the_old_one() {
    let (_directory, mut m, _) = two_accounts();
    let delete = |user, hash| command(Auth::Password { user, digest: password_digest(&hash) }, ops::delete_account());
    m.apply(with_password(ALICE, ops::set_password("new")));
    assert_eq!(m.apply(delete(ALICE, PASSWORD_HASH)), Outcome::Refused(Refusal::PasswordChanged));
    assert_eq!(m.apply(delete(BOB, StoredCredential::Argon2("new"))), Outcome::Refused(Refusal::PasswordChanged));
    assert_eq!(m.apply(delete(ALICE, StoredCredential::Argon2("new"))), Outcome::Done);
    assert_eq!(m.apply(delete(ALICE, StoredCredential::Argon2("new"))), Outcome::Refused(Refusal::NoSuchUser));
}

#[test]
fn legacy_clients_at_one_address_share_a_device() {
    let (_directory, mut m, reader) = two_accounts();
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
    let add = with_password(BOB, ops::add_device(10, "legacy client at 192.0.2.2", None));
    assert_eq!(m.apply(add), Outcome::DeviceAdded { device: 10 });
    assert_eq!(enter(&mut m, BOB, 11, "legacy client at 192.0.2.2"), Outcome::DeviceAdded { device: 11 });
    let login = with_password(BOB, ops::login_device(9, "phone", None));
    assert_eq!(m.apply(login), Outcome::Refused(Refusal::DeviceGone));
}

#[test]
fn unused_device_expires_by_the_leaders_clock() {
    let (_directory, mut m, reader) = two_accounts();
    let unused_ms = 90 * DAY_MS;
    let token = |byte| Some([byte; 32]);
    for (device, byte) in [(7, 1), (8, 2)] {
        m.apply(with_password(ALICE, ops::add_device(device, "", token(byte))));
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
    let resume = anonymous(ops::resume(7, 1, 3, None, 4));
    assert_eq!(m.apply(resume), Outcome::Refused(Refusal::DeviceGone));
    // Use is recorded once a day, so a shorter limit would log out devices that are in use.
    let hasty = Command::ExpireDevices { devices: vec![8], unused_ms: DAY_MS };
    assert_eq!(m.apply(hasty), Outcome::Refused(Refusal::Malformed));
}
