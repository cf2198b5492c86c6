//! Tests of address-bound logins.

use wire::limits::ADDRESSES_PER_USER_MAX;
use wire::replication::command::{Outcome, Refusal};

use super::{ALICE, BOB, Machine, ops, two_accounts, with_password};

const HERE: [u8; 16] = [1; 16];
const THERE: [u8; 16] = [2; 16];

fn bind(machine: &mut Machine, user: u64, address: [u8; 16], for_ms: u64) -> Outcome {
    machine.apply(with_password(user, ops::bind(address, for_ms)))
}

#[test]
fn address_binding_lasts_until_it_expires() {
    let (_directory, mut m, reader) = two_accounts();
    let until = m.time_ms() + 5000;
    assert_eq!(bind(&mut m, ALICE, HERE, 5000), Outcome::Done);
    assert_eq!(bind(&mut m, BOB, HERE, 1_000_000), Outcome::Done);
    assert_eq!(reader.bound_until(ALICE, &HERE).unwrap(), Some(until));
    assert_eq!(bind(&mut m, ALICE, THERE, u64::MAX), Outcome::Refused(Refusal::Malformed), "its end overflows");
    assert_eq!(reader.bound_until(ALICE, &THERE).unwrap(), None);

    // A later login extends the permission, but one with an earlier end does not shorten it.
    let longer = m.time_ms() + 9000;
    bind(&mut m, ALICE, HERE, 9000);
    bind(&mut m, ALICE, HERE, 10);
    assert_eq!(reader.bound_until(ALICE, &HERE).unwrap(), Some(longer));

    // A time of zero ends it, for this user and address alone.
    assert_eq!(bind(&mut m, BOB, HERE, 0), Outcome::Done);
    assert_eq!(reader.bound_until(BOB, &HERE).unwrap(), None);
    assert_eq!(reader.bound_until(ALICE, &HERE).unwrap(), Some(longer));
    bind(&mut m, BOB, HERE, 1_000_000);

    // Permissions that have ended are removed with the next login from anywhere.
    m.next_index += 20;
    bind(&mut m, BOB, THERE, 1000);
    assert_eq!(reader.bound_until(ALICE, &HERE).unwrap(), None);
    assert!(reader.bound_until(BOB, &HERE).unwrap().is_some());
}

#[test]
fn password_change_and_account_deletion_unbind_addresses() {
    let (_directory, mut m, reader) = two_accounts();
    bind(&mut m, ALICE, HERE, 9000);
    bind(&mut m, BOB, HERE, 9000);
    m.apply(with_password(ALICE, ops::set_password("new")));
    m.apply(with_password(BOB, ops::delete_account()));
    assert_eq!(reader.bound_until(ALICE, &HERE).unwrap(), None);
    assert_eq!(reader.bound_until(BOB, &HERE).unwrap(), None);
    assert_eq!(bind(&mut m, BOB, HERE, 9000), Outcome::Refused(Refusal::NoSuchUser));
}

#[test]
fn binding_that_expires_first_is_evicted() {
    let (_directory, mut m, reader) = two_accounts();
    let address = |number: usize| [number as u8; 16];
    for number in 0..=ADDRESSES_PER_USER_MAX {
        // The permission of the second address ends first.
        let for_ms = if number == 1 { 500_000 } else { 1_000_000 };
        assert_eq!(bind(&mut m, ALICE, address(number), for_ms), Outcome::Done);
    }
    let bound =
        (0..=ADDRESSES_PER_USER_MAX).filter(|&number| reader.bound_until(ALICE, &address(number)).unwrap().is_some());
    let expected: Vec<usize> = (0..=ADDRESSES_PER_USER_MAX).filter(|&number| number != 1).collect();
    assert_eq!(bound.collect::<Vec<_>>(), expected);
    // Renewing an existing binding evicts nothing.
    bind(&mut m, ALICE, address(0), 2_000_000);
    assert!(reader.bound_until(ALICE, &address(2)).unwrap().is_some());
}
