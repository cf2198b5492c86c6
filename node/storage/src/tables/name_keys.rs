//! Normalized name keys (fold, skeleton and search) in table `users`.
//!
//! Commands carry the keys, so that replicas need not have the same Unicode tables
//! (`docs/adr/0023-unicode-name-keys.md`).

use rusqlite::Connection;
use sha2::{Digest as _, Sha256};
use wire::limits::NAME_RESERVATION_MS;
use wire::names::{differ_by_capital_i_and_l, punctuation_variants};

use super::rows::{self, Prepared as _, capped, sql};

/// Ids of the accounts whose names collide with `name`, in ascending order: the live ones, and those deleted after
/// `since_ms`. This is [`wire::names::collide`] on stored keys.
pub(crate) fn colliding(
    connection: &Connection,
    name: &str,
    (fold, skeleton): (&str, &str),
    since_ms: u64,
) -> rusqlite::Result<Vec<u64>> {
    let holders = |column: &str, key: &str| {
        let query = format!(
            "SELECT id, name, deleted_ms FROM users WHERE {column} = ?1
             UNION ALL SELECT user, name, until_ms FROM former_names WHERE {column} = ?1
             UNION ALL SELECT user, '', until_ms FROM erased_names WHERE digest = ?2"
        );
        let mut found = connection.find_all(&query, (key, digest(column, key)), |row| {
            Ok((rows::u64_at(row, 0)?, row.get::<_, String>(1)?, row.get::<_, Option<i64>>(2)?))
        })?;
        found.retain(|(_, _, deleted_ms)| deleted_ms.is_none_or(|ms| ms.cast_unsigned() > since_ms));
        Ok::<_, rusqlite::Error>(found.into_iter().map(|(id, name, _)| (id, name)))
    };
    let look_alikes = holders("skeleton", skeleton)?.filter(|(_, other)| !differ_by_capital_i_and_l(name, other));
    let mut ids: Vec<u64> = look_alikes.map(|(id, _)| id).collect();
    for variant in punctuation_variants(fold) {
        ids.extend(holders("fold", &variant)?.map(|(id, _)| id));
    }
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}

/// Keeps the present and the former user names of a deleted account reserved, without keeping the names.
pub(crate) fn reserve_as_digests(connection: &Connection, user: u64) -> rusqlite::Result<()> {
    for column in ["fold", "skeleton"] {
        let query = format!(
            "SELECT {column}, ifnull(deleted_ms, 0) FROM users WHERE id = ?1
             UNION ALL SELECT {column}, until_ms FROM former_names WHERE user = ?1 ORDER BY 2"
        );
        let keys: Vec<(String, i64)> =
            connection.find_all(&query, [sql(user)], |row| Ok((row.get(0)?, row.get(1)?)))?;
        for (key, until_ms) in keys {
            let row = (digest(column, &key), sql(user), until_ms);
            connection.write("INSERT OR REPLACE INTO erased_names VALUES (?1, ?2, ?3)", row)?;
        }
    }
    connection.write("DELETE FROM former_names WHERE user = ?1", [sql(user)])
}

/// Removes the digests of erased names that are no longer reserved at `time_ms`.
pub(crate) fn prune_digests(connection: &Connection, time_ms: u64) -> rusqlite::Result<()> {
    let reserved_since_ms = capped(time_ms.saturating_sub(NAME_RESERVATION_MS));
    connection.write("DELETE FROM erased_names WHERE until_ms <= ?1", [reserved_since_ms])
}

/// The form in which `erased_names` holds a key from this column of `users`.
fn digest(column: &str, key: &str) -> [u8; 32] {
    Sha256::new().chain_update(column).chain_update(key).finalize().into()
}
