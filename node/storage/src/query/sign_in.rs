//! Queries for accounts that are linked to an LDAP directory or an OpenID Connect provider (docs/adr/0067).

use chat_state::admin::Flags;
use chat_state::credential::StoredCredential;
use wire::v2::request::Method;

use super::{QueryError, StateReader};
use crate::tables::device_rows;
use crate::tables::rows::{FLAGS, Prepared as _, credential_at, flags_at, sql, u64_at};

/// An account that is linked to an external identity.
#[derive(Debug)]
pub struct Linked {
    /// User name of the account in Samira, which may differ from the name in the directory.
    pub name: String,
    /// The external identity, which is stored in place of a password hash.
    pub identity: StoredCredential,
    /// Flags of the account, such as whether it is suspended.
    pub flags: Flags,
}

impl StateReader {
    /// Returns the accounts that log in by the external `method`, in the order of their ids. The result is empty for
    /// [`Method::Password`] and [`Method::Link`].
    pub fn linked(&self, method: Method) -> Result<Vec<Linked>, QueryError> {
        // An identity with an empty subject encodes to the prefix that all identities of its kind share.
        let prefix = match method {
            Method::Directory => StoredCredential::directory(&[]).encode(),
            Method::Provider => StoredCredential::provider(&[]).encode(),
            Method::Password | Method::Link => return Ok(Vec::new()),
        };
        let query =
            format!("SELECT name, password_hash, {FLAGS} FROM users WHERE instr(password_hash, ?1) = 1 ORDER BY id");
        Ok(self.connection.find_all(&query, [prefix], |row| {
            let identity = credential_at(row, 1)?.unwrap_or_default();
            Ok(Linked { name: row.get(0)?, identity, flags: flags_at(row, 2)? })
        })?)
    }

    /// Returns the ids of the logged-in devices of OpenID Connect accounts whose last login was before `time_ms`, in
    /// milliseconds since 1970.
    pub fn provider_logins_before(&self, time_ms: u64) -> Result<Vec<u64>, QueryError> {
        let prefix = StoredCredential::provider(&[]).encode();
        let query = "SELECT devices.id FROM users JOIN devices ON user = users.id
            WHERE instr(password_hash, ?1) = 1 AND revoked_ms IS NULL AND password_ms < ?2";
        Ok(self.connection.find_all(query, (prefix, sql(time_ms)), |row| u64_at(row, 0))?)
    }

    /// Returns when the user last authenticated on a device, in milliseconds since 1970; `None` for an unknown device.
    pub fn login_ms(&self, device: u64) -> Result<Option<u64>, QueryError> {
        Ok(device_rows::device(&self.connection, device)?.map(|found| found.password_ms))
    }
}
