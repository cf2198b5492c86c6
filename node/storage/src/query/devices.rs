//! Queries of devices, tokens and address-bound logins.

use chat_state::state::TokenRole;
use rusqlite::{Row, params};

use wire::replication::command::Writer;

use super::{QueryError, StateReader};
use crate::tables::rows::{Prepared as _, sql, u64_at};
use crate::tables::{device_rows, writers};

/// A device on which somebody is, or was, logged in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeviceInfo {
    /// Id of the device.
    pub device: u64,
    /// User id of the owner.
    pub user: u64,
    /// Name that the client gave to the device.
    pub name: String,
    /// Whether the device was logged out, which is final.
    pub revoked: bool,
    /// Time of the first login in milliseconds since 1970, UTC.
    pub created_ms: u64,
    /// Time of the last recorded use in milliseconds since 1970, UTC.
    pub seen_ms: u64,
}

const COLUMNS: &str = "id, user, name, revoked_ms IS NOT NULL, created_ms, seen_ms";

impl StateReader {
    /// The device with this id, logged out or not.
    pub fn device(&self, device: u64) -> Result<Option<DeviceInfo>, QueryError> {
        Ok(self.find_one(&format!("SELECT {COLUMNS} FROM devices WHERE id = ?1"), [sql(device)], device_at)?)
    }

    /// The devices on which a user is logged in, oldest first.
    pub fn devices(&self, user: u64) -> Result<Vec<DeviceInfo>, QueryError> {
        Ok(self.find_all(
            &format!("SELECT {COLUMNS} FROM devices WHERE user = ?1 AND revoked_ms IS NULL ORDER BY created_ms, id"),
            [sql(user)],
            device_at,
        )?)
    }

    /// The devices of a user that are logged out and still remembered.
    pub fn revoked_devices(&self, user: u64) -> Result<Vec<DeviceInfo>, QueryError> {
        let query = format!("SELECT {COLUMNS} FROM devices WHERE user = ?1 AND revoked_ms IS NOT NULL");
        Ok(self.find_all(&query, [sql(user)], device_at)?)
    }

    /// Whether a device is a [board](chat_state::features::admin::boards), logged out or not.
    pub fn is_board(&self, device: u64) -> Result<bool, QueryError> {
        Ok(device_rows::device(&self.connection, device)?.is_some_and(|known| known.board))
    }

    /// Number of devices that are logged in, over all accounts.
    pub fn logged_in_devices(&self) -> Result<u64, QueryError> {
        let count = self.find_one("SELECT count(*) FROM devices WHERE revoked_ms IS NULL", [], |row| u64_at(row, 0))?;
        Ok(count.unwrap_or(0))
    }

    /// The device that represents a user's legacy clients at one address, if it is not logged out. The address is in
    /// its name.
    pub fn legacy_device(&self, user: u64, name: &str) -> Result<Option<DeviceInfo>, QueryError> {
        match device_rows::legacy_device(&self.connection, user, name)? {
            Some(device) => self.device(device),
            None => Ok(None),
        }
    }

    /// Up to `count` logged-in devices unused since `before_ms` (milliseconds since 1970), least recently used first.
    pub fn unused_devices(&self, before_ms: u64, count: usize) -> Result<Vec<u64>, QueryError> {
        Ok(self.find_all(
            "SELECT id FROM devices WHERE revoked_ms IS NULL AND seen_ms < ?1 ORDER BY seen_ms LIMIT ?2",
            params![sql(before_ms), count as i64],
            |row| u64_at(row, 0),
        )?)
    }

    /// Role of a device's token, found by its SHA-256, or `None` if the device has no such token. Used by sessions
    /// without a quorum, which cannot rotate a token.
    pub fn token_role(&self, device: u64, hash: &[u8; 32]) -> Result<Option<TokenRole>, QueryError> {
        Ok(self.find_one(
            "SELECT role FROM device_tokens WHERE hash = ?2 AND device = ?1",
            params![sql(device), hash],
            |row| device_rows::role_from_sql(0, row.get(0)?),
        )?)
    }

    /// Highest rank among a device's tokens, or 0 if it has none. Every rotation raises it.
    pub fn newest_token_rank(&self, device: u64) -> Result<u64, QueryError> {
        Ok(device_rows::tokens(&self.connection, device)?.last().map_or(0, |newest| newest.rank))
    }

    /// SHA-256 of each token with which a device may resume now.
    pub fn valid_token_hashes(&self, device: u64) -> Result<Vec<[u8; 32]>, QueryError> {
        if self.device(device)?.is_none_or(|known| known.revoked) {
            return Ok(Vec::new());
        }
        let tokens = device_rows::tokens(&self.connection, device)?.into_iter();
        Ok(tokens
            .filter(|token| matches!(token.role, TokenRole::Current | TokenRole::Pending))
            .map(|token| token.hash)
            .collect())
    }

    /// Expiry of a user's login bound to `address`, in milliseconds since 1970, UTC. `None` if there is none.
    pub fn bound_until(&self, user: u64, address: &[u8; 16]) -> Result<Option<u64>, QueryError> {
        Ok(self.find_one(
            "SELECT until_ms FROM bound_addresses WHERE user = ?1 AND address = ?2",
            params![sql(user), address],
            |row| u64_at(row, 0),
        )?)
    }

    /// The process that accepted the user's login bound to `address`, if that is still valid at `now_ms`.
    pub fn bound_by(&self, user: u64, address: &[u8; 16], now_ms: u64) -> Result<Option<Writer>, QueryError> {
        Ok(self.find_one(
            "SELECT node, epoch FROM bound_addresses WHERE user = ?1 AND address = ?2 AND until_ms > ?3",
            params![sql(user), address, sql(now_ms)],
            |row| Ok(Writer { device: u64_at(row, 0)?, epoch: u64_at(row, 1)? }),
        )?)
    }

    /// An account with a login bound to `address` at `now_ms`: its id, its name, and the process that accepted the
    /// login.
    pub fn bound_at(&self, address: &[u8; 16], now_ms: u64) -> Result<Option<(u64, String, Writer)>, QueryError> {
        Ok(self.find_one(
            "SELECT users.id, users.name, node, epoch
             FROM bound_addresses JOIN users ON users.id = bound_addresses.user
             WHERE address = ?1 AND until_ms > ?2 LIMIT 1",
            params![address, sql(now_ms)],
            |row| Ok((u64_at(row, 0)?, row.get(1)?, Writer { device: u64_at(row, 2)?, epoch: u64_at(row, 3)? })),
        )?)
    }

    /// Number of the last applied write of a device, 0 before the first.
    pub fn last_seq(&self, device: u64) -> Result<u64, QueryError> {
        Ok(writers::position(&self.connection, device)?.map_or(0, |position| position.last_seq))
    }
}

fn device_at(row: &Row<'_>) -> rusqlite::Result<DeviceInfo> {
    Ok(DeviceInfo {
        device: u64_at(row, 0)?,
        user: u64_at(row, 1)?,
        name: row.get(2)?,
        revoked: row.get(3)?,
        created_ms: u64_at(row, 4)?,
        seen_ms: u64_at(row, 5)?,
    })
}
