//! Small tables that are synced between the devices of one user, such as a setting per conversation (docs/adr/0047).
//!
//! A feature declares a [`Table`] as a constant, and its rules call [`Table::put`] and [`Table::delete`]. Storage, the
//! state hash, push and sync handle all tables alike, so they need no code for a new one.

use crate::state::{Change, Lookup, Rows, State};

/// Longest name of a table in bytes. With it, one record fits the smallest frame.
pub const NAME_BYTES_MAX: usize = 32;

/// A map from integers to integers for each user. Value 0 means that the key has no row.
///
/// A deleted row stays as a tombstone until the account is deleted. So a rule must bound the keys of one user, for
/// example to the ids of that user's conversations.
///
/// All methods return an error only if storage fails.
#[derive(Debug, Clone, Copy)]
pub struct Table {
    name: &'static str,
}

impl Table {
    /// Declares a table. Its name is stored and sent to clients, so it must be unique and never change.
    ///
    /// # Panics
    /// If the name is empty or longer than [`NAME_BYTES_MAX`]. In a constant, that is a compile error.
    pub const fn new(name: &'static str) -> Table {
        assert!(!name.is_empty() && name.len() <= NAME_BYTES_MAX);
        Table { name }
    }

    /// The value of a user's key, or 0 if it has none.
    pub fn get<S: State>(self, state: &S, owner: u64, key: u64) -> Result<u64, S::Error> {
        state.record(owner, self.name, key)
    }

    /// Number of a user's keys that have a value.
    pub fn len<S: State>(self, state: &S, owner: u64) -> Result<u64, S::Error> {
        state.record_count(owner, self.name)
    }

    /// Sets the value of a user's key. If it has that value already, nothing is written and no change number is used.
    pub fn put<S: State>(self, state: &mut S, owner: u64, key: u64, value: u64) -> Result<(), S::Error> {
        if self.get(state, owner, key)? == value {
            return Ok(());
        }
        let changed = state.next_ids().message;
        state.write(&Change::RecordSet { owner, name: self.name, key, value, changed })
    }

    /// Deletes a user's key, if it has a value.
    pub fn delete<S: State>(self, state: &mut S, owner: u64, key: u64) -> Result<(), S::Error> {
        self.put(state, owner, key, 0)
    }
}
