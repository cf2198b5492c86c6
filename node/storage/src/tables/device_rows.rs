//! The tables `devices` and `device_tokens`.

use chat_state::credential::StoredCredential;
use chat_state::sign_in::SecondFactor;
use chat_state::state::{Device, Token, TokenRole};
use rusqlite::types::Type;
use rusqlite::{Connection, params};

use super::rows::postcard_at;
use super::rows::{Prepared as _, credential_at, sql, u64_at};

/// Encodes a role for the `role` column.
pub(crate) const fn role_to_sql(role: TokenRole) -> i64 {
    match role {
        TokenRole::Current => 0,
        TokenRole::Pending => 1,
        TokenRole::Retired => 2,
        TokenRole::Incarnation => 3,
        TokenRole::Family => 4,
        TokenRole::RestoredFamily => 5,
    }
}

pub(crate) fn role_from_sql(column: usize, role: i64) -> rusqlite::Result<TokenRole> {
    match role {
        0 => Ok(TokenRole::Current),
        1 => Ok(TokenRole::Pending),
        2 => Ok(TokenRole::Retired),
        3 => Ok(TokenRole::Incarnation),
        4 => Ok(TokenRole::Family),
        5 => Ok(TokenRole::RestoredFamily),
        other => {
            let error = format!("{other} is not a valid token role");
            Err(rusqlite::Error::FromSqlConversionFailure(column, Type::Integer, error.into()))
        }
    }
}

pub(crate) fn device(connection: &Connection, id: u64) -> rusqlite::Result<Option<Device>> {
    connection.find_one(
        "SELECT user, revoked_ms IS NULL, legacy, seen_ms, password_ms, id IN boards FROM devices WHERE id = ?1",
        [sql(id)],
        |row| {
            Ok(Device {
                user: u64_at(row, 0)?,
                live: row.get(1)?,
                legacy: row.get(2)?,
                seen_ms: u64_at(row, 3)?,
                password_ms: u64_at(row, 4)?,
                board: row.get(5)?,
            })
        },
    )
}

/// Id of the user's legacy-client device with this name, if it is not logged out.
pub(crate) fn legacy_device(connection: &Connection, user: u64, name: &str) -> rusqlite::Result<Option<u64>> {
    connection.find_one(
        "SELECT id FROM devices WHERE user = ?1 AND revoked_ms IS NULL AND legacy = 1 AND name = ?2",
        params![sql(user), name],
        |row| u64_at(row, 0),
    )
}

/// Stored credential of a live account. The column is NULL once the account is deleted.
pub(crate) fn password_hash(connection: &Connection, user: u64) -> rusqlite::Result<Option<StoredCredential>> {
    connection
        .find_one("SELECT password_hash FROM users WHERE id = ?1", [sql(user)], |row| credential_at(row, 0))
        .map(Option::flatten)
}

/// Ids of the devices on which a user is logged in, least recently used first.
pub(crate) fn live_devices(connection: &Connection, user: u64) -> rusqlite::Result<Vec<u64>> {
    connection.find_all(
        "SELECT id FROM devices WHERE user = ?1 AND revoked_ms IS NULL ORDER BY seen_ms, id",
        [sql(user)],
        |row| u64_at(row, 0),
    )
}

/// Ids of the users with a logged-in device or an address-bound login, in ascending order.
pub(crate) fn logged_in_users(connection: &Connection) -> rusqlite::Result<Vec<u64>> {
    connection.find_all(
        "SELECT user FROM devices WHERE revoked_ms IS NULL UNION SELECT user FROM bound_addresses ORDER BY user",
        [],
        |row| u64_at(row, 0),
    )
}

/// Ids of a user's devices that are logged out, except the newest `kept`. The oldest logout comes first, and there are
/// `at_once` at most.
pub(crate) fn long_revoked_devices(
    connection: &Connection,
    user: u64,
    kept: usize,
    at_once: usize,
) -> rusqlite::Result<Vec<u64>> {
    let revoked: i64 = connection
        .prepare_cached("SELECT count(*) FROM devices WHERE user = ?1 AND revoked_ms IS NOT NULL")?
        .query_row([sql(user)], |row| row.get(0))?;
    let too_many = revoked.saturating_sub(kept as i64).clamp(0, at_once as i64);
    connection.find_all(
        "SELECT id FROM devices WHERE user = ?1 AND revoked_ms IS NOT NULL ORDER BY revoked_ms, id LIMIT ?2",
        params![sql(user), too_many],
        |row| u64_at(row, 0),
    )
}

/// Tokens of a device by ascending rank.
pub(crate) fn tokens(connection: &Connection, device: u64) -> rusqlite::Result<Vec<Token>> {
    connection.find_all(
        "SELECT hash, role, rank FROM device_tokens WHERE device = ?1 ORDER BY rank",
        [sql(device)],
        |row| Ok(Token { hash: row.get(0)?, role: role_from_sql(1, row.get(1)?)?, rank: u64_at(row, 2)? }),
    )
}

pub(crate) fn is_token(connection: &Connection, hash: &[u8; 32]) -> rusqlite::Result<bool> {
    connection.prepare_cached("SELECT 1 FROM device_tokens WHERE hash = ?1")?.exists([hash])
}

pub(crate) fn set_token(
    connection: &Connection,
    device: u64,
    hash: &[u8; 32],
    role: TokenRole,
    rank: u64,
) -> rusqlite::Result<()> {
    connection.write(
        "INSERT INTO device_tokens (hash, device, role, rank) VALUES (?1, ?2, ?3, ?4)
         ON CONFLICT (hash) DO UPDATE SET role = ?3, rank = ?4",
        params![hash, sql(device), role_to_sql(role), sql(rank)],
    )
}

pub(crate) fn user_linked(connection: &Connection, identity: StoredCredential<&str>) -> rusqlite::Result<Option<u64>> {
    let query = "SELECT id FROM users INDEXED BY users_linked WHERE substr(password_hash, 2, 8) = 'external' AND password_hash = ?1";
    connection.find_one(query, [identity.encode()], |row| u64_at(row, 0))
}

pub(crate) fn second_factor(connection: &Connection, user: u64) -> rusqlite::Result<Option<SecondFactor>> {
    connection.find_one(
        "SELECT second_factor FROM users WHERE id = ?1 AND second_factor IS NOT NULL",
        [sql(user)],
        |row| postcard_at(row, 0),
    )
}

pub(crate) fn set_second_factor(
    connection: &Connection,
    user: u64,
    new: Option<&SecondFactor>,
) -> rusqlite::Result<()> {
    let new = new.map(|new| postcard::to_vec(new).expect("plain structs always encode"));
    connection.write("UPDATE users SET second_factor = ?2 WHERE id = ?1", (sql(user), new))
}
