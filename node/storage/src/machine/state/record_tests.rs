//! Tests of `chat_state::records` on SQLite, independent of any feature. Their sync is tested in `query/sync/tests.rs`.

use std::ops::Deref;

use chat_state::records::Table;
use chat_state::state::{Change, Rows, State};

use super::*;

const COLOURS: Table = Table::new("colours");
const SOUNDS: Table = Table::new("sounds");

/// A transaction that is written without a log entry.
struct Direct<'t, 'c> {
    tx: &'t mut Tx<'c>,
    effects: Effects,
}

impl<'c> Deref for Direct<'_, 'c> {
    type Target = Tx<'c>;

    fn deref(&self) -> &Tx<'c> {
        self.tx
    }
}

impl State for Direct<'_, '_> {
    type Error = rusqlite::Error;

    fn write(&mut self, change: &Change<'_>) -> rusqlite::Result<()> {
        self.tx.store(change)?;
        self.effects.note(&*self.tx, change)
    }
}

impl StateDb {
    /// Runs `rule` in a transaction, and reports its effects.
    fn run_rule(&mut self, rule: impl FnOnce(&mut Direct<'_, '_>) -> rusqlite::Result<()>) {
        self.in_transaction(|open| {
            let listener = open.watchers.listener.as_ref();
            let present = listener.map(|listener| listener.audience.present()).unwrap_or_default();
            let mut state = Direct { tx: &mut *open.tx, effects: Effects::new(present) };
            rule(&mut state)?;
            if let Some(listener) = listener {
                (listener.notify)(Applied::Effects(state.effects.into_vec()));
            }
            Ok(())
        })
        .unwrap();
    }

    /// Sets a record as a rule would.
    pub(crate) fn put_record(&mut self, table: Table, owner: u64, key: u64, value: u64) {
        self.run_rule(|state| table.put(state, owner, key, value));
    }
}

#[test]
fn records_are_separate_by_table_owner_and_key() {
    let mut db = StateDb::in_memory();
    db.put_record(COLOURS, 1, u64::MAX, u64::MAX);
    db.run_rule(|state| {
        assert_eq!(COLOURS.get(state, 1, u64::MAX)?, u64::MAX);
        assert_eq!(SOUNDS.get(state, 1, u64::MAX)?, 0);
        assert_eq!(COLOURS.get(state, 2, u64::MAX)?, 0);
        assert_eq!(COLOURS.get(state, 1, 0)?, 0);
        COLOURS.delete(state, 1, u64::MAX)?;
        assert_eq!(COLOURS.get(state, 1, u64::MAX)?, 0);
        Ok(())
    });
}

#[test]
fn only_a_put_that_changes_the_value_takes_a_change_number() {
    let mut db = StateDb::in_memory();
    for (value, last_change) in [(0, 0), (5, 1), (5, 1), (6, 2), (0, 3), (0, 3)] {
        db.put_record(COLOURS, 1, 7, value);
        assert_eq!(db.progress.next.message - 1, last_change, "{value}");
    }
}

#[test]
fn account_deletion_drops_the_records_of_its_owner() {
    let mut db = StateDb::in_memory();
    for (table, owner, value) in [(COLOURS, 1, 5), (SOUNDS, 1, 5), (SOUNDS, 1, 0), (COLOURS, 2, 5)] {
        db.put_record(table, owner, 7, value);
    }
    db.run_rule(|state| state.write(&Change::UserDeleted { id: 1, time_ms: 0, changed: 5 }));
    assert_eq!(db.connection.find_all("SELECT owner FROM records", [], |row| u64_at(row, 0)).unwrap(), [2]);
}
