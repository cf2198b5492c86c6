//! Writes to the table `push_subscriptions`, which holds at most one push subscription for each device.

use chat_state::push::Subscription;
use rusqlite::{Connection, params};

use super::rows::{Prepared as _, sql};

/// Sets the push subscription of a device of `user`. Endpoints are unique, so this also removes the subscription of any
/// other device with the same endpoint.
pub(crate) fn set(
    connection: &Connection,
    device: u64,
    user: u64,
    subscription: &Subscription,
) -> rusqlite::Result<()> {
    let Subscription { endpoint, keys, is_paused, is_silent, hides_text } = subscription;
    connection.write(
        "REPLACE INTO push_subscriptions (device, user, endpoint, keys, paused, silent, hide_text)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
        params![sql(device), sql(user), endpoint, keys, is_paused, is_silent, hides_text],
    )
}

/// Removes the push subscription of a device, if it has one.
pub(crate) fn remove(connection: &Connection, device: u64) -> rusqlite::Result<()> {
    connection.write("DELETE FROM push_subscriptions WHERE device = ?1", [sql(device)])
}

/// Removes the push subscription with this endpoint, whichever device has it.
pub(crate) fn expire(connection: &Connection, endpoint: &str) -> rusqlite::Result<()> {
    connection.write("DELETE FROM push_subscriptions WHERE endpoint = ?1", [endpoint])
}
