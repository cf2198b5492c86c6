//! Normalized name keys (fold, skeleton and search) in table `users`.
//!
//! Commands carry the keys, so that replicas need not have the same Unicode tables
//! (`docs/adr/0023-unicode-name-keys.md`).

use rusqlite::Connection;
use wire::names::{differ_by_capital_i_and_l, punctuation_variants};

use super::rows::{self, Prepared as _};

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
             UNION ALL SELECT user, name, until_ms FROM former_names WHERE {column} = ?1"
        );
        let mut found = connection.find_all(&query, [key], |row| {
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
