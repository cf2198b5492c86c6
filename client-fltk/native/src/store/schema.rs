//! The profile's schema and its migrations.

use client_core::model::Write;
use rusqlite::{Connection, Transaction, params};
use wire::v2::{Request, request};

use super::StoreError;
use super::rows::{integer, number};

type Migration = fn(&Transaction<'_>) -> Result<(), StoreError>;

/// Migrations in order. `user_version` counts those that were applied, so this list is append-only.
const MIGRATIONS: &[Migration] = &[
    |to| Ok(to.execute_batch(BASELINE)?),
    |to| Ok(to.execute_batch("CREATE TABLE former_pins (pin TEXT PRIMARY KEY) STRICT, WITHOUT ROWID")?),
    add_records_and_encode_outbox,
    |to| Ok(to.execute_batch(ROOMS)?),
    |to| Ok(to.execute_batch(ADMINISTRATION)?),
    |to| Ok(to.execute_batch(REVISIONS)?),
    |to| Ok(to.execute_batch("ALTER TABLE identity ADD COLUMN revoked INTEGER NOT NULL DEFAULT 0")?),
];

/// Schema version 1.
pub(super) const BASELINE: &str = "
    CREATE TABLE identity (
        only INTEGER PRIMARY KEY CHECK (only = 1),
        cluster TEXT NOT NULL, pin TEXT, user INTEGER NOT NULL, username TEXT NOT NULL, nickname TEXT NOT NULL,
        view_limit INTEGER NOT NULL, device INTEGER NOT NULL, token BLOB, cursor INTEGER NOT NULL
    ) STRICT;
    INSERT INTO identity VALUES (1, '', NULL, 0, '', '', 0, 0, NULL, 0);
    CREATE TABLE addresses (place INTEGER PRIMARY KEY, address TEXT NOT NULL) STRICT;
    CREATE TABLE people (
        user INTEGER PRIMARY KEY, username TEXT NOT NULL, nickname TEXT NOT NULL, gone INTEGER NOT NULL
    ) STRICT;
    CREATE TABLE conversations (
        conversation INTEGER PRIMARY KEY, last_number INTEGER NOT NULL, cleared INTEGER NOT NULL,
        behind INTEGER NOT NULL, handed INTEGER NOT NULL, read_here INTEGER NOT NULL, unheld INTEGER NOT NULL,
        told INTEGER NOT NULL, preview_number INTEGER, preview_id INTEGER, preview_sender INTEGER,
        preview_time_ms INTEGER, preview_text TEXT
    ) STRICT;
    CREATE TABLE members (
        conversation INTEGER NOT NULL, user INTEGER NOT NULL, delivered INTEGER NOT NULL, read INTEGER NOT NULL,
        PRIMARY KEY (conversation, user)
    ) STRICT, WITHOUT ROWID;
    CREATE TABLE messages (
        conversation INTEGER NOT NULL, number INTEGER NOT NULL, id INTEGER NOT NULL, sender INTEGER NOT NULL,
        time_ms INTEGER NOT NULL, text TEXT NOT NULL, deleted INTEGER NOT NULL, seq INTEGER NOT NULL,
        PRIMARY KEY (conversation, number)
    ) STRICT;
    CREATE TABLE spans (
        conversation INTEGER NOT NULL, first INTEGER NOT NULL, last INTEGER NOT NULL,
        PRIMARY KEY (conversation, first)
    ) STRICT, WITHOUT ROWID;
    CREATE TABLE outbox (
        key INTEGER PRIMARY KEY, seq INTEGER NOT NULL, kind TEXT NOT NULL, conversation INTEGER NOT NULL,
        username TEXT NOT NULL, text TEXT NOT NULL, number INTEGER NOT NULL, created_ms INTEGER NOT NULL,
        state TEXT NOT NULL, stored_conversation INTEGER NOT NULL, stored_number INTEGER NOT NULL,
        code INTEGER NOT NULL, reason TEXT NOT NULL
    ) STRICT;
    CREATE TABLE deletions (
        key INTEGER NOT NULL REFERENCES outbox (key) ON DELETE CASCADE, number INTEGER NOT NULL,
        PRIMARY KEY (key, number)
    ) STRICT, WITHOUT ROWID;
    CREATE TABLE drafts (conversation INTEGER PRIMARY KEY, text TEXT NOT NULL) STRICT;
    CREATE TABLE settings (name TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT, WITHOUT ROWID;
";

/// Adds rooms and their notices. An existing cursor has skipped the user's rooms. No message of a room is cached yet,
/// so there is no `known` to reset.
const ROOMS: &str = "
    CREATE TABLE rooms (
        conversation INTEGER PRIMARY KEY, name TEXT NOT NULL, topic TEXT NOT NULL, public INTEGER NOT NULL,
        history INTEGER NOT NULL, announce INTEGER NOT NULL, archived INTEGER NOT NULL, size INTEGER NOT NULL,
        changed INTEGER NOT NULL, role INTEGER NOT NULL, revised INTEGER NOT NULL, known INTEGER NOT NULL,
        outdated INTEGER NOT NULL
    ) STRICT;
    ALTER TABLE messages ADD COLUMN length INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE messages ADD COLUMN notice_act INTEGER;
    ALTER TABLE messages ADD COLUMN notice_by INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE messages ADD COLUMN notice_user INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE messages ADD COLUMN notice_count INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE identity ADD COLUMN rooms_skipped INTEGER NOT NULL DEFAULT 0;
    UPDATE identity SET rooms_skipped = cursor > 0;
";

/// Adds the flags of administrators and bots, and the retention periods of rooms.
const ADMINISTRATION: &str = "
    ALTER TABLE identity ADD COLUMN admin INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE people ADD COLUMN bot INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE rooms ADD COLUMN days INTEGER NOT NULL DEFAULT 0;
";

/// Adds edits, reactions and mentions, in columns of JSON. An existing cursor may have passed revisions, so all are pulled.
const REVISIONS: &str = "
    ALTER TABLE rooms DROP COLUMN revised;
    ALTER TABLE rooms DROP COLUMN known;
    ALTER TABLE conversations ADD COLUMN revised INTEGER NOT NULL DEFAULT 1;
    ALTER TABLE conversations ADD COLUMN known INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE conversations ADD COLUMN mentions TEXT;
    ALTER TABLE messages ADD COLUMN details TEXT;
";

/// Adds the records, and replaces the outbox's columns for each kind of write with the encoded request.
fn add_records_and_encode_outbox(to: &Transaction<'_>) -> Result<(), StoreError> {
    to.execute_batch(
        "CREATE TABLE records (
            name TEXT NOT NULL, key INTEGER NOT NULL, value INTEGER NOT NULL, PRIMARY KEY (name, key)
        ) STRICT, WITHOUT ROWID;
        ALTER TABLE outbox RENAME TO old_outbox;
        CREATE TABLE outbox (
            key INTEGER PRIMARY KEY, seq INTEGER NOT NULL, created_ms INTEGER NOT NULL, state TEXT NOT NULL,
            stored_conversation INTEGER NOT NULL, stored_number INTEGER NOT NULL, code INTEGER NOT NULL,
            reason TEXT NOT NULL, request BLOB NOT NULL, record_table TEXT, record_key INTEGER, record_value INTEGER
        ) STRICT;",
    )?;
    let mut deletions = to.prepare("SELECT number FROM deletions WHERE key = ?1 ORDER BY number")?;
    let mut insert = to.prepare(
        "INSERT INTO outbox
         SELECT key, seq, created_ms, state, stored_conversation, stored_number, code, reason, ?2, NULL, NULL, NULL
         FROM old_outbox WHERE key = ?1",
    )?;
    let mut old = to.prepare("SELECT key, kind, conversation, username, text, number FROM old_outbox")?;
    let mut rows = old.query([])?;
    while let Some(row) = rows.next()? {
        let (key, conversation, value) = (integer(number(row, 0)?), number(row, 2)?, number(row, 5)?);
        let (username, text): (String, String) = (row.get(3)?, row.get(4)?);
        let send = request::Send { username: &username, text: &text, ..request::Send::default() };
        let request = match &*row.get::<_, String>(1)? {
            "send" => Request::Send(request::Send { conversation, ..send }),
            "send_to" => Request::Send(send),
            "send_to_account" => Request::Send(request::Send { user: conversation, ..send }),
            "delete" => {
                let numbers = deletions.query_map([key], |row| number(row, 0))?.collect::<Result<_, _>>()?;
                Request::Delete(request::Delete { conversation, numbers, seq: 0 })
            }
            "clear" => Request::Clear(request::Clear { conversation, upto: value, seq: 0 }),
            "nickname" => Request::Nickname(request::Nickname { nickname: &text, seq: 0 }),
            "view_limit" => Request::ViewLimit(request::ViewLimit { view_limit: value, seq: 0 }),
            _ => return Err(StoreError::Damaged("unknown entry in the outbox")),
        };
        insert.execute(params![key, Write::new(request, None).to_bytes()])?;
    }
    Ok(to.execute_batch("DROP TABLE deletions; DROP TABLE old_outbox")?)
}

/// Schema version after all migrations.
pub(super) const VERSION: u32 = MIGRATIONS.len() as u32;

/// Applies the missing migrations, each in its own transaction. Returns the version that was found.
pub(super) fn migrate(connection: &mut Connection) -> Result<u32, StoreError> {
    let found: u32 = connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
    for (step, version) in MIGRATIONS.iter().zip(1..).skip(found as usize) {
        let transaction = connection.transaction()?;
        step(&transaction)?;
        transaction.pragma_update(None, "user_version", version)?;
        transaction.commit()?;
    }
    Ok(found)
}
