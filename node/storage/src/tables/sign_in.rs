//! The tables `failed_logins`, `known_networks`, `source_names` and `directory_reservations`.
//! [`chat_state::state::Lookup`] describes the lookups.

use chat_state::sign_in::{
    FailedLogin, FailureFilter, KNOWN_NETWORKS_MAX, RepeatedFailures, SourceNames, Target, WINDOW_MS,
};
use rusqlite::{Connection, params};

use super::rows::{Prepared as _, capped, sql, u64_at};

/// Condition for a row of `failed_logins` that counts. The first two parameters must be those of [`window`].
pub(crate) const IN_WINDOW: &str = "last_ms > ?1 AND last_ms < ?2";

/// Expired rows that each new failure removes. More than one, so that the table shrinks after an attack.
const PRUNED_AT_ONCE: u32 = 32;

/// The exclusive bounds for [`IN_WINDOW`] at `now_ms`. The upper one ends a pause after the clocks were set back.
pub(crate) fn window(now_ms: u64) -> (i64, i64) {
    (capped(now_ms.saturating_sub(WINDOW_MS)), capped(now_ms.saturating_add(WINDOW_MS)))
}

/// Condition for the rows that count against a target, with the parameters of [`window`] and then those of [`columns`].
/// The unary plus keeps SQLite from scanning the whole window by its index.
const OF_TARGET: &str = "+last_ms > ?1 AND +last_ms < ?2 AND (name = ?3 OR person = ?4)";

fn columns(target: Target<'_>) -> (u32, Option<String>) {
    (target.name, target.person.map(|identity| identity.encode()))
}

pub(crate) fn failed_logins(
    connection: &Connection,
    target: Target<'_>,
    now_ms: u64,
) -> rusqlite::Result<Vec<FailedLogin>> {
    let (after, before) = window(now_ms);
    let (name, person) = columns(target);
    let query = format!("SELECT network, session, time_ms FROM failed_logins WHERE {OF_TARGET} ORDER BY +id");
    connection.find_all(&query, (after, before, name, person), |row| {
        let session: Option<i64> = row.get(1)?;
        Ok(FailedLogin { network: row.get(0)?, session: session.map(i64::cast_unsigned), time_ms: u64_at(row, 2)? })
    })
}

pub(crate) fn repeated_failures(
    connection: &Connection,
    network: &str,
    now_ms: u64,
) -> rusqlite::Result<RepeatedFailures> {
    let (after, before) = window(now_ms);
    let query = format!(
        "SELECT count(*), ifnull(max(time_ms), 0) FROM failed_logins WHERE {IN_WINDOW} AND network = ?3 AND is_repeat = 1"
    );
    let found = connection.find_one(&query, (after, before, network), |row| {
        Ok(RepeatedFailures { count: u64_at(row, 0)?, newest_ms: u64_at(row, 1)? })
    })?;
    Ok(found.unwrap_or_default())
}

/// Stores [`chat_state::state::Change::LoginFailed`].
pub(crate) fn add_failure(
    connection: &Connection,
    target: Target<'_>,
    failure: &FailedLogin,
    is_repeat: bool,
    pauses: bool,
) -> rusqlite::Result<()> {
    let (after, before) = window(failure.time_ms);
    let (name, person) = columns(target);
    let time_ms = capped(failure.time_ms);

    let prune = "DELETE FROM failed_logins WHERE id IN
                 (SELECT id FROM failed_logins WHERE last_ms <= ?1 ORDER BY last_ms, id LIMIT ?2)";
    connection.write(prune, (after, PRUNED_AT_ONCE))?;

    let extend = format!("UPDATE failed_logins SET last_ms = ?5 WHERE {OF_TARGET}");
    connection.write(&extend, (after, before, name, &person, time_ms))?;
    let row = params![name, person, failure.network, failure.session.map(sql), time_ms, is_repeat, pauses];
    connection.write("INSERT INTO failed_logins VALUES (NULL, ?1, ?2, ?3, ?4, ?5, ?5, ?6, ?7)", row)
}

pub(crate) fn clear_failures(connection: &Connection, which: FailureFilter<'_>) -> rusqlite::Result<()> {
    match which {
        FailureFilter::Target(target) => {
            let delete = "DELETE FROM failed_logins WHERE person = ?2 OR (name = ?1 AND person IS NULL)";
            connection.write(delete, columns(target))
        }
        FailureFilter::Person(identity) => {
            let delete = "DELETE FROM failed_logins WHERE person = ?1
                          OR (name IN (SELECT name FROM failed_logins WHERE person = ?1) AND person IS NULL)";
            connection.write(delete, [identity.encode()])
        }
        FailureFilter::All => connection.write("DELETE FROM failed_logins", []),
    }
}

/// Stores [`chat_state::state::Change::NetworkUsed`].
pub(crate) fn use_network(
    connection: &Connection,
    identity: &str,
    network: &str,
    time_ms: u64,
) -> rusqlite::Result<()> {
    connection
        .write("INSERT OR REPLACE INTO known_networks VALUES (?1, ?2, ?3)", (identity, network, capped(time_ms)))?;
    let prune = "DELETE FROM known_networks WHERE identity = ?1 AND network NOT IN
                 (SELECT network FROM known_networks WHERE identity = ?1 ORDER BY time_ms DESC, network LIMIT ?2)";
    connection.write(prune, (identity, KNOWN_NETWORKS_MAX))
}

pub(crate) fn source_names(connection: &Connection, user: u64) -> rusqlite::Result<Option<SourceNames>> {
    connection.find_one("SELECT login, username, nickname FROM source_names WHERE user = ?1", [sql(user)], |row| {
        Ok(SourceNames { login: row.get(0)?, username: row.get(1)?, nickname: row.get(2)? })
    })
}

pub(crate) fn set_source_names(connection: &Connection, user: u64, names: &SourceNames) -> rusqlite::Result<()> {
    let row = params![sql(user), names.login, names.username, names.nickname];
    connection.write("INSERT OR REPLACE INTO source_names VALUES (?1, ?2, ?3, ?4)", row)
}

pub(crate) fn user_reserved(connection: &Connection, key: &str) -> rusqlite::Result<Option<u64>> {
    connection.find_one("SELECT user FROM directory_reservations WHERE key = ?1", [key], |row| u64_at(row, 0))
}

pub(crate) fn reserve(connection: &Connection, user: u64, key: &str) -> rusqlite::Result<()> {
    connection.write("INSERT OR REPLACE INTO directory_reservations VALUES (?1, ?2)", (key, sql(user)))
}

/// Removes what is known about the owner of an account at its source. Call it before the account loses its credential.
pub(crate) fn forget_source(connection: &Connection, user: u64) -> rusqlite::Result<()> {
    let user = [sql(user)];
    connection
        .write("DELETE FROM known_networks WHERE identity = (SELECT password_hash FROM users WHERE id = ?1)", user)?;
    connection.write("DELETE FROM source_names WHERE user = ?1", user)?;
    connection.write("DELETE FROM directory_reservations WHERE user = ?1", user)
}
