//! The tables `webhooks` and `webhook_keys`. [`chat_state::state::Rows`] describes the lookups.

use chat_state::room::{Webhook, WebhookFilter};
use rusqlite::{Connection, params};

use super::rows::{Prepared as _, sql, u64_at};

pub(crate) fn webhook(connection: &Connection, digest: &[u8; 32]) -> rusqlite::Result<Option<Webhook>> {
    connection.find_one("SELECT user, room, by FROM webhooks WHERE digest = ?1", [digest], |row| {
        Ok(Webhook { user: u64_at(row, 0)?, room: u64_at(row, 1)?, by: u64_at(row, 2)? })
    })
}

pub(crate) fn users(connection: &Connection, which: WebhookFilter) -> rusqlite::Result<Vec<u64>> {
    let (query, id) = match which {
        WebhookFilter::User(id) => ("SELECT user FROM webhooks WHERE user = ?1", id),
        WebhookFilter::In(id) => ("SELECT user FROM webhooks WHERE room = ?1 ORDER BY user", id),
        WebhookFilter::MadeBy(id) => ("SELECT user FROM webhooks WHERE by = ?1 ORDER BY user", id),
        WebhookFilter::EverMadeBy(id) => ("SELECT id FROM users WHERE creator = ?1 AND creator > 0 ORDER BY id", id),
    };
    connection.find_all(query, [sql(id)], |row| u64_at(row, 0))
}

pub(crate) fn add(connection: &Connection, digest: &[u8; 32], webhook: Webhook) -> rusqlite::Result<()> {
    set_creator(connection, webhook.user, webhook.by)?;
    let row = params![sql(webhook.user), digest, sql(webhook.room), sql(webhook.by)];
    connection.write("INSERT INTO webhooks (user, digest, room, by) VALUES (?1, ?2, ?3, ?4)", row)
}

pub(crate) fn creator(connection: &Connection, user: u64) -> rusqlite::Result<Option<u64>> {
    connection.find_one("SELECT creator FROM users WHERE id = ?1 AND creator > 0", [sql(user)], |row| u64_at(row, 0))
}

pub(crate) fn set_creator(connection: &Connection, user: u64, by: u64) -> rusqlite::Result<()> {
    super::usage::set_payer(connection, user, by)?;
    connection.write("UPDATE users SET creator = ?2 WHERE id = ?1", [user, by].map(sql))
}

/// Removes the webhook with this account, if it is one.
pub(crate) fn remove(connection: &Connection, user: u64) -> rusqlite::Result<()> {
    connection.write("DELETE FROM webhooks WHERE user = ?1", [sql(user)])
}

pub(crate) fn message(
    connection: &Connection,
    (user, key): (u64, &[u8; 32]),
    since_ms: u64,
) -> rusqlite::Result<Option<u64>> {
    let query = "SELECT message FROM webhook_keys WHERE user = ?1 AND key = ?2 AND time_ms >= ?3";
    connection.find_one(query, params![sql(user), key, sql(since_ms)], |row| u64_at(row, 0))
}

/// Stores a key, and removes a few from before `since_ms`.
pub(crate) fn use_key(
    connection: &Connection,
    (user, key): (u64, &[u8; 32]),
    [message, time_ms, since_ms]: [u64; 3],
) -> rusqlite::Result<()> {
    let prune = "DELETE FROM webhook_keys WHERE (user, key) IN
                 (SELECT user, key FROM webhook_keys WHERE time_ms < ?1 ORDER BY time_ms, user, key LIMIT 16)";
    connection.write(prune, [sql(since_ms)])?;
    let insert = "INSERT OR REPLACE INTO webhook_keys (user, key, message, time_ms) VALUES (?1, ?2, ?3, ?4)";
    connection.write(insert, params![sql(user), key, sql(message), sql(time_ms)])
}
