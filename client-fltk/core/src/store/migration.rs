//! Format versions of a profile, and the migration of its rows from every released one.
//!
//! A new field with a serde default needs no new format. Append a [`Migration`] to [`FORMATS`] when an older build would
//! misread a row or lose a part of it. The format also covers the files of the outbox, so append one without tables
//! when their layout changes.

use super::kv::{Damaged, Transaction};

/// The format of releases 0.1.0 and 0.2.0. Lower ones are of pre-release builds.
const FIRST_RELEASED: u32 = 9;

/// The formats that this build opens. Never edit a migration that has been released.
pub const FORMATS: Formats = Formats { migrations: &[] };

/// Rows that are in memory at a time during a migration.
const ROWS_AT_ONCE: u32 = 1024;

/// Converts the rows of one format to the next.
#[derive(Debug)]
pub struct Migration {
    /// The rows to convert, such as `data/draft` for all drafts, or `identity` for that one row.
    pub tables: &'static [&'static str],
    /// Returns the new value for a key and its old value, or `None` to delete the row. It must not use the model's
    /// types, which follow the newest format.
    pub rewrite: fn(key: &str, value: &str) -> Result<Option<String>, Damaged>,
}

/// The first released format, and one more for each migration.
#[derive(Debug, Clone, Copy)]
pub struct Formats {
    /// The migrations, oldest first.
    pub migrations: &'static [Migration],
}

/// Why a profile's format cannot be opened. The store must leave such a profile untouched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unsupported {
    /// No release has written it.
    PreRelease,
    /// A newer build has written it.
    Newer,
}

impl Formats {
    /// The format that a profile has after its migration.
    #[must_use]
    pub const fn current(self) -> u32 {
        FIRST_RELEASED + self.migrations.len() as u32
    }

    /// The migrations that a profile of the format `found` needs. 0 stands for a new profile, which needs none.
    ///
    /// # Errors
    /// If that format cannot be opened.
    pub fn pending(self, found: u32) -> Result<&'static [Migration], Unsupported> {
        match found {
            0 => Ok(&[]),
            1..FIRST_RELEASED => Err(Unsupported::PreRelease),
            _ => self.migrations.get((found - FIRST_RELEASED) as usize..).ok_or(Unsupported::Newer),
        }
    }
}

/// Applies migrations in order. The store must write its new format in the same transaction, so that a crash can neither
/// skip nor repeat one.
///
/// # Errors
/// Those of the transaction, and [`Damaged`].
pub async fn apply<T: Transaction>(migrations: &[Migration], rows: &T) -> Result<(), T::Error> {
    for migration in migrations {
        for table in migration.tables {
            rewrite_table(migration, table, rows).await?;
        }
    }
    Ok(())
}

async fn rewrite_table<T: Transaction>(migration: &Migration, table: &str, rows: &T) -> Result<(), T::Error> {
    // `0` is the character after the slash.
    let mut remaining = table.to_owned()..format!("{table}0");
    loop {
        let keys = rows.keys(remaining.clone(), ROWS_AT_ONCE).await?;
        if keys.is_empty() {
            return Ok(());
        }
        let values = rows.scan(remaining.clone(), ROWS_AT_ONCE).await?;
        for (key, value) in keys.into_iter().zip(values) {
            remaining.start = format!("{key}\0");
            match (migration.rewrite)(&key, &value)? {
                Some(new_value) => rows.put(key, new_value)?,
                None => rows.delete(key..remaining.start.clone())?,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_format_from_the_first_release_on_is_opened() {
        const UNCHANGED: Migration = Migration { tables: &[], rewrite: |_, value| Ok(Some(value.to_owned())) };
        let formats = Formats { migrations: &[UNCHANGED, UNCHANGED] };
        let steps = |found| formats.pending(found).map(<[Migration]>::len);
        assert_eq!(formats.current(), 11);
        assert_eq!([0, 9, 10, 11].map(steps), [Ok(0), Ok(2), Ok(1), Ok(0)]);
        assert_eq!([1, 8].map(steps), [Err(Unsupported::PreRelease); 2]);
        assert_eq!([12, u32::MAX].map(steps), [Err(Unsupported::Newer); 2]);
    }
}
