//! Row lookups shared by the write transaction and the readers, and the SQLite encoding of column values.

use std::sync::LazyLock;

use chat_state::admin::Flags;
use chat_state::credential::StoredCredential;
use chat_state::state::{Conversation, JoinCode, MemberReceipts, Person, User};
use rusqlite::types::Type;
use rusqlite::{Connection, OptionalExtension, Params, Row, params};
use serde::Deserialize;

/// Queries and writes with cached prepared statements.
pub(crate) trait Prepared {
    fn connection(&self) -> &Connection;

    /// Reads the first row that a query finds.
    fn find_one<T>(
        &self,
        query: &str,
        params: impl Params,
        read: impl FnOnce(&Row<'_>) -> rusqlite::Result<T>,
    ) -> rusqlite::Result<Option<T>> {
        self.connection().prepare_cached(query)?.query_row(params, read).optional()
    }

    /// Reads all rows that a query finds.
    fn find_all<T>(
        &self,
        query: &str,
        params: impl Params,
        read: impl FnMut(&Row<'_>) -> rusqlite::Result<T>,
    ) -> rusqlite::Result<Vec<T>> {
        self.connection().prepare_cached(query)?.query_map(params, read)?.collect()
    }

    /// Reads the one number that a query such as `count(*)` returns.
    fn count(&self, query: &str, params: impl Params) -> rusqlite::Result<u64> {
        self.connection().prepare_cached(query)?.query_row(params, |row| u64_at(row, 0))
    }

    /// Executes a statement that changes rows.
    fn write(&self, statement: &str, params: impl Params) -> rusqlite::Result<()> {
        self.connection().prepare_cached(statement)?.execute(params).map(drop)
    }
}

impl Prepared for Connection {
    fn connection(&self) -> &Connection {
        self
    }
}

/// A u64 as SQLite stores it, with the same 64 bits.
pub(crate) fn sql(value: u64) -> i64 {
    value.cast_signed()
}

/// A time or bound in a form that SQL can compare. Values above `i64::MAX` become the maximum, and are never reached.
pub(crate) fn capped(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

/// Reads a u64 column.
pub(crate) fn u64_at(row: &Row<'_>, column: usize) -> rusqlite::Result<u64> {
    row.get::<_, i64>(column).map(i64::cast_unsigned)
}

/// Reads a column with a versioned replication value, or NULL.
pub(crate) fn optional_blob<T: for<'a> Deserialize<'a>>(row: &Row<'_>, column: usize) -> rusqlite::Result<Option<T>> {
    row.get_ref(column)?
        .as_blob_or_null()?
        .map(|bytes| wire::replication::decode(bytes).map_err(|error| damaged(column, error)))
        .transpose()
}

/// Reads a column with plain postcard.
pub(crate) fn postcard_at<T: for<'a> Deserialize<'a>>(row: &Row<'_>, column: usize) -> rusqlite::Result<T> {
    postcard::from_bytes(row.get_ref(column)?.as_blob()?).map_err(|error| damaged(column, error))
}

pub(crate) fn damaged(column: usize, error: impl std::error::Error + Send + Sync + 'static) -> rusqlite::Error {
    rusqlite::Error::FromSqlConversionFailure(column, Type::Blob, Box::new(error))
}

/// Columns of `users` that [`flags_at`] reads.
pub(crate) const FLAGS: &str = "admin, suspended, bot, erasing, reset_ms, promoted_ms, left_directory";

/// Reads the column `users.password_hash`, which is NULL for a deleted account.
pub(crate) fn credential_at(row: &Row<'_>, column: usize) -> rusqlite::Result<Option<StoredCredential>> {
    let text: Option<String> = row.get(column)?;
    Ok(text.map(|text| StoredCredential::parse(&text).into_owned()))
}

/// Reads the columns [`FLAGS`], from column `at` on.
pub(crate) fn flags_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Flags> {
    let admin = row.get(at)?;
    let suspended = row.get(at + 1)?;
    let bot = row.get(at + 2)?;
    let erasing = row.get(at + 3)?;
    Ok(Flags {
        admin,
        suspended,
        bot,
        erasing,
        reset_ms: u64_at(row, at + 4)?,
        promoted_ms: u64_at(row, at + 5)?,
        left_directory: row.get(at + 6)?,
    })
}

pub(crate) fn user(connection: &Connection, id: u64) -> rusqlite::Result<Option<User>> {
    static QUERY: LazyLock<String> =
        LazyLock::new(|| format!("SELECT name, deleted_ms IS NULL, view_limit, {FLAGS} FROM users WHERE id = ?1"));
    connection.find_one(&QUERY, [sql(id)], |row| {
        Ok(User { name: row.get(0)?, live: row.get(1)?, view_limit: row.get(2)?, flags: flags_at(row, 3)? })
    })
}

/// Reads id, user name, nickname, existence and the column `bot`, from column `at` on, and the other fields by name.
pub(crate) fn person_at(row: &Row<'_>, at: usize) -> rusqlite::Result<Person> {
    Ok(Person {
        user: u64_at(row, at)?,
        username: row.get(at + 1)?,
        nickname: row.get(at + 2)?,
        live: row.get(at + 3)?,
        bot: row.get(at + 4)?,
        creator: row.get::<_, i64>("creator")?.cast_unsigned(),
        picture: row.get::<_, i64>("picture")?.cast_unsigned(),
        status: row.get("status")?,
    })
}

pub(crate) fn person(connection: &Connection, id: u64) -> rusqlite::Result<Option<Person>> {
    let query = "SELECT id, name, nickname, deleted_ms IS NULL, bot, creator, picture, status FROM users WHERE id = ?1";
    connection.find_one(query, [sql(id)], |row| person_at(row, 0))
}

pub(crate) fn user_named(connection: &Connection, name: &str) -> rusqlite::Result<Option<u64>> {
    connection.find_one("SELECT id FROM users WHERE name = ?1 AND deleted_ms IS NULL", [name], |row| u64_at(row, 0))
}

/// Id of the only live account with this folded name; `None` if there are several.
pub(crate) fn user_folded(connection: &Connection, fold: &str) -> rusqlite::Result<Option<u64>> {
    let query = "SELECT id FROM users WHERE fold = ?1 AND deleted_ms IS NULL LIMIT 2";
    let found = connection.find_all(query, [fold], |row| u64_at(row, 0))?;
    match found[..] {
        [one] => Ok(Some(one)),
        _ => Ok(None),
    }
}

/// A conversation and the number of its last message.
pub(crate) fn conversation(connection: &Connection, id: u64) -> rusqlite::Result<Option<(Conversation, u64)>> {
    let found =
        connection.find_one("SELECT legacy_id, last_number FROM conversations WHERE id = ?1", [sql(id)], |row| {
            Ok((row.get(0)?, u64_at(row, 1)?))
        })?;
    let Some((legacy_id, last_number)) = found else { return Ok(None) };
    let mut members =
        connection.find_all("SELECT user FROM members WHERE conversation = ?1", [sql(id)], |row| u64_at(row, 0))?;
    members.sort_unstable();
    Ok(Some((Conversation { legacy_id, members }, last_number)))
}

pub(crate) fn direct(connection: &Connection, one: u64, other: u64) -> rusqlite::Result<Option<u64>> {
    connection.find_one(
        "SELECT id FROM conversations WHERE low = ?1 AND high = ?2",
        params![sql(one.min(other)), sql(one.max(other))],
        |row| u64_at(row, 0),
    )
}

pub(crate) fn conversation_by_legacy_id(connection: &Connection, legacy_id: &str) -> rusqlite::Result<Option<u64>> {
    connection.find_one("SELECT id FROM conversations WHERE legacy_id = ?1", [legacy_id], |row| u64_at(row, 0))
}

pub(crate) fn join_code(connection: &Connection, hash: &[u8; 32]) -> rusqlite::Result<Option<JoinCode>> {
    connection.find_one("SELECT expires_ms, used_by FROM join_codes WHERE hash = ?1", [hash], |row| {
        let used_by: Option<i64> = row.get(1)?;
        Ok(JoinCode { expires_ms: u64_at(row, 0)?, used_by: used_by.map(i64::cast_unsigned) })
    })
}

/// Receipts of a member, or `None` if the user is not a member.
pub(crate) fn member_receipts(
    connection: &Connection,
    conversation: u64,
    user: u64,
) -> rusqlite::Result<Option<MemberReceipts>> {
    connection.find_one(
        "SELECT delivered_mark, read_mark, cleared FROM members WHERE conversation = ?1 AND user = ?2",
        params![sql(conversation), sql(user)],
        |row| Ok(MemberReceipts { delivered: u64_at(row, 0)?, read: u64_at(row, 1)?, cleared: u64_at(row, 2)? }),
    )
}

/// Ids of all users who share a conversation with `user`, including `user`, in ascending order.
pub(crate) fn contacts(connection: &Connection, user: u64) -> rusqlite::Result<Vec<u64>> {
    let mut users = connection.find_all(
        "SELECT others.user FROM members AS own JOIN members AS others ON others.conversation = own.conversation
         WHERE own.user = ?1 UNION SELECT ?1",
        [sql(user)],
        |row| u64_at(row, 0),
    )?;
    users.sort_unstable();
    Ok(users)
}
