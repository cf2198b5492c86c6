//! Set-up that the tests of the import share.

use chat_state::credential::StoredCredential;
use chat_state::features::accounts::password_digest;
use node_storage::machine::state::StateDb;
use node_storage::query::StateReader;
use node_storage::testing::{Machine, command, device_of, ops};
use tempfile::TempDir;
use wire::replication::op::Auth;

/// An empty state in a new directory, and a reader of it. The directory also has room for the files of an export.
pub(super) fn empty_state() -> (TempDir, Machine, StateReader) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("state.db");
    let machine = Machine::on(StateDb::open(&path).unwrap());
    (directory, machine, StateReader::open(&path).unwrap())
}

/// Lets the first imported person write.
pub(super) fn log_in(machine: &mut Machine) {
    let login = Auth::Password { user: 1, digest: password_digest(&StoredCredential::<&str>::Unset) };
    machine.apply(command(login, ops::add_device(device_of(1), "desk", None)));
}
