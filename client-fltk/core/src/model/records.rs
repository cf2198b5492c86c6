//! Small tables that are synced between the devices of the user. The client keeps unknown tables too.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Model, Record, WriteState};

/// Tables that are kept. The bounds here are far above what a node sends, and limit what a hostile one can cost.
const TABLES_MAX: usize = 32;

/// Bytes of a table's name.
const TABLE_NAME_BYTES_MAX: usize = 64;

/// Rows that are kept of one table.
const ROWS_MAX: usize = 16_384;

/// Records as the cluster has reported them, by table and key. No value is 0, and no table is empty.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Records(BTreeMap<String, BTreeMap<u64, u64>>);

impl Records {
    /// Value of a row; 0 if there is none. Pending writes are not included, unlike in [`Model::record`].
    #[must_use]
    pub fn get(&self, table: &str, key: u64) -> u64 {
        self.0.get(table).and_then(|rows| rows.get(&key)).copied().unwrap_or(0)
    }

    /// Table, key and value of every row, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, u64, u64)> {
        self.0.iter().flat_map(|(table, rows)| rows.iter().map(move |(&key, &value)| (table.as_str(), key, value)))
    }

    /// Replaces a row, or deletes it if the value is 0. A new row or table beyond the bounds is ignored.
    pub fn set(&mut self, &Record { ref table, key, value }: &Record) {
        if !self.0.contains_key(table) && (self.0.len() >= TABLES_MAX || table.len() > TABLE_NAME_BYTES_MAX) {
            return;
        }
        let rows = self.0.entry(table.clone()).or_default();
        rows.remove(&key);
        if value != 0 && rows.len() < ROWS_MAX {
            rows.insert(key, value);
        }
        if rows.is_empty() {
            self.0.remove(table);
        }
    }
}

impl Model {
    /// Value of a record as the user should see it; 0 if there is none. The newest pending write to it takes
    /// precedence over what the cluster has reported.
    #[must_use]
    pub fn record(&self, table: &str, key: u64) -> u64 {
        let pending = self.outbox.values().rev().filter(|outgoing| !matches!(outgoing.state, WriteState::Refused(_)));
        pending
            .filter_map(|outgoing| outgoing.write.record())
            .find(|record| record.table == table && record.key == key)
            .map_or_else(|| self.records.get(table, key), |record| record.value)
    }
}

#[cfg(test)]
mod tests {
    use wire::v2::{Code, Request, item, reply};

    use super::*;
    use crate::model::delta::of_changes;
    use crate::model::{Delta, Outgoing, Refusal, Write};

    fn record(table: &str, key: u64, value: u64) -> Record {
        Record { table: table.to_owned(), key, value }
    }

    fn synced(model: &mut Model, resync: bool, key: u64, value: u64) {
        let records = vec![item::Record { table: "t", key, value }];
        model.apply_all(&of_changes(&reply::Changes { records, resync, ..Default::default() }));
    }

    #[test]
    fn sync_sets_and_deletes_records() {
        let mut model = Model::default();
        synced(&mut model, false, 3, 9);
        assert_eq!([model.record("t", 3), model.record("t", 4), model.record("u", 3)], [9, 0, 0]);
        assert_ne!(model.hash(), Model::default().hash());
        synced(&mut model, false, 3, 0);
        assert_eq!(model.records, Records::default());
    }

    #[test]
    fn resync_and_wipe_delete_all_records() {
        let mut model = Model::default();
        synced(&mut model, false, 3, 9);
        synced(&mut model, true, 4, 8);
        assert_eq!(model.records.iter().collect::<Vec<_>>(), [("t", 4, 8)]);
        model.apply(&Delta::Wipe);
        assert_eq!(model.records, Records::default());
    }

    #[test]
    fn newest_pending_write_is_shown_unless_it_is_refused() {
        let mut model = Model::default();
        for (key, value) in [(1, 5), (2, 0)] {
            let write = Write::new(Request::ViewLimit(Default::default()), Some(record("t", 3, value)));
            model.apply(&Delta::Queued(Outgoing { key, seq: 0, write, created_ms: 1, state: WriteState::Queued }));
        }
        synced(&mut model, false, 3, 9);
        assert_eq!(model.record("t", 3), 0);
        let state = WriteState::Refused(Refusal { code: Code::Malformed, text: String::new() });
        model.apply(&Delta::WriteState { key: 2, seq: 2, state });
        assert_eq!(model.record("t", 3), 5);
        model.apply(&Delta::Dropped { key: 1 });
        assert_eq!(model.record("t", 3), 9);
    }

    #[test]
    fn tables_names_and_rows_are_bounded() {
        let mut records = Records::default();
        for bytes in [TABLE_NAME_BYTES_MAX, TABLE_NAME_BYTES_MAX + 1] {
            records.set(&record(&"x".repeat(bytes), 0, 1));
        }
        assert_eq!(records.iter().count(), 1);
        (0..=TABLES_MAX).for_each(|table| records.set(&record(&table.to_string(), 0, 1)));
        assert_eq!(records.iter().count(), TABLES_MAX);
        (0..=ROWS_MAX as u64).for_each(|key| records.set(&record("0", key, 1)));
        assert_eq!(records.iter().count(), TABLES_MAX - 1 + ROWS_MAX);
        records.set(&record("0", 7, 2));
        assert_eq!(records.get("0", 7), 2, "the rows of a full table still change");
    }
}
