//! The table `push_subscriptions`.

use chat_state::push::Subscription;
use rusqlite::{Connection, params};

use super::rows::{Prepared as _, sql};

/// Sets the subscription of a device together with its user, or removes it.
pub(crate) fn set(connection: &Connection, device: u64, new: Option<(u64, &Subscription)>) -> rusqlite::Result<()> {
    let Some((user, Subscription { endpoint, keys, is_paused, is_silent, hides_text })) = new else {
        return connection.write("DELETE FROM push_subscriptions WHERE device = ?1", [sql(device)]);
    };
    connection.write(
        "REPLACE INTO push_subscriptions (device, user, endpoint, keys, paused, silent, hide_text)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
        params![sql(device), sql(user), endpoint, keys, is_paused, is_silent, hides_text],
    )
}

pub(crate) fn expire(connection: &Connection, endpoint: &str) -> rusqlite::Result<()> {
    connection.write("DELETE FROM push_subscriptions WHERE endpoint = ?1", [endpoint])
}
