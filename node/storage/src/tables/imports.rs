//! The table `imports`.

use chat_state::admin::ImportProgress;
use rusqlite::{Connection, params};

use super::rows::{Prepared as _, sql, u64_at};

const COLUMNS: &str = "first_user, people, first_conversation, conversations, had_accounts, items, position";

pub(crate) fn progress(connection: &Connection, digest: &[u8; 32]) -> rusqlite::Result<Option<ImportProgress>> {
    connection.find_one(&format!("SELECT {COLUMNS} FROM imports WHERE digest = ?1"), [digest], |row| {
        Ok(ImportProgress {
            first_user: u64_at(row, 0)?,
            people: u64_at(row, 1)?,
            first_conversation: u64_at(row, 2)?,
            conversations: u64_at(row, 3)?,
            had_accounts: row.get(4)?,
            items: u64_at(row, 5)?,
            position: u64_at(row, 6)?,
        })
    })
}

pub(crate) fn set_progress(connection: &Connection, digest: &[u8; 32], new: ImportProgress) -> rusqlite::Result<()> {
    let ImportProgress { first_user, people, first_conversation, conversations, had_accounts, items, position } = new;
    connection.write(
        &format!("INSERT OR REPLACE INTO imports (digest, {COLUMNS}) VALUES (?, ?, ?, ?, ?, ?, ?, ?)"),
        params![
            digest,
            sql(first_user),
            sql(people),
            sql(first_conversation),
            sql(conversations),
            had_accounts,
            sql(items),
            sql(position)
        ],
    )
}
