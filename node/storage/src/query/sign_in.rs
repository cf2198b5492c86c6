//! Accounts that are linked to a directory or provider (docs/adr/0067).

use chat_state::admin::Flags;
use chat_state::sign_in::external_hash;
use wire::v2::request::Method;

use super::{QueryError, StateReader};
use crate::tables::device_rows;
use crate::tables::rows::{FLAGS, Prepared as _, flags_at, sql, u64_at};

/// A linked account.
#[derive(Debug)]
pub struct Linked {
    /// Its user name.
    pub name: String,
    /// Its [`external_hash`].
    pub hash: String,
    /// Its flags.
    pub flags: Flags,
}

impl StateReader {
    /// All accounts with this method.
    pub fn linked(&self, method: Method) -> Result<Vec<Linked>, QueryError> {
        let query =
            format!("SELECT name, password_hash, {FLAGS} FROM users WHERE instr(password_hash, ?1) = 1 ORDER BY id");
        Ok(self.connection.find_all(&query, [external_hash(method, &[])], |row| {
            Ok(Linked { name: row.get(0)?, hash: row.get(1)?, flags: flags_at(row, 2)? })
        })?)
    }

    /// Ids of the devices whose last login at the provider was before this time, in milliseconds since 1970.
    pub fn provider_logins_before(&self, time_ms: u64) -> Result<Vec<u64>, QueryError> {
        let query = "SELECT devices.id FROM users JOIN devices ON user = users.id
            WHERE instr(password_hash, ?1) = 1 AND revoked_ms IS NULL AND password_ms < ?2";
        Ok(self
            .connection
            .find_all(query, (external_hash(Method::Provider, &[]), sql(time_ms)), |row| u64_at(row, 0))?)
    }

    /// Time of the last login on a device, in milliseconds since 1970.
    pub fn login_ms(&self, device: u64) -> Result<Option<u64>, QueryError> {
        Ok(device_rows::device(&self.connection, device)?.map(|found| found.password_ms))
    }
}
