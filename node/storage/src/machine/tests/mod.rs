//! Tests of the state machine, on an in-memory database unless a test needs a second reader.

mod addresses;
mod admin;
mod devices;
mod effects;
mod exactly_once;
mod files;
mod import;
mod names;
mod pins;
mod profiles;
mod receipts;
mod replicas;
mod revisions;
mod rooms;
mod rules;
mod sessions;
mod webhooks;

use tempfile::TempDir;
use wire::replication::command::{Outcome, Refusal};

use crate::machine::state::StateDb;
use crate::query::StateReader;
use crate::testing::*;

/// Ids of the first two accounts.
const ALICE: u64 = 1;
const BOB: u64 = 2;

fn refused(refusal: Refusal) -> Outcome {
    Outcome::Refused(refusal)
}

/// A machine on disk with the accounts of alice and bob, who have no devices, and a reader of its state.
fn two_accounts() -> (TempDir, Machine, StateReader) {
    let (directory, mut machine, reader) = Machine::on_disk();
    assert_eq!((machine.add_account("alice"), machine.add_account("bob")), (ALICE, BOB));
    (directory, machine, reader)
}

impl Machine {
    /// An empty state in the file `state.db` of a new directory, and a reader of it.
    pub(crate) fn on_disk() -> (TempDir, Machine, StateReader) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        let machine = Machine::on(StateDb::open(&path).unwrap());
        (directory, machine, StateReader::open(&path).unwrap())
    }
}
