//! Queries for accounts that are linked to an LDAP directory or an OpenID Connect provider (docs/adr/0067).

use chat_state::admin::Flags;
use chat_state::credential::StoredCredential;
use chat_state::features::guesses::Familiarity;
use chat_state::sign_in::SourceNames;
use chat_state::state::{Lookup as _, Revocation};
use wire::v2::request::{Method, SecurityEvent};

use super::{QueryError, StateReader};
use crate::tables::rows::{FLAGS, Prepared as _, credential_at, flags_at, sql, u64_at};
use crate::tables::sign_in::{IN_WINDOW, source_names, window};
use crate::tables::{device_rows, records};

/// An account that is linked to an external identity.
#[derive(Debug)]
pub struct Linked {
    /// User name of the account in Samira, which may differ from the name in the directory.
    pub name: String,
    /// The external identity, which is stored in place of a password hash.
    pub identity: StoredCredential,
    /// Flags of the account, such as whether it is suspended.
    pub flags: Flags,
    /// The names that the source last gave for the owner.
    pub source_names: Option<SourceNames>,
}

/// How an account logs in, for administrators.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LoginStatus {
    /// Who checks the first factor.
    pub method: Method,
    /// The owner's name at the directory or provider; empty for a local account, and until it is known.
    pub source_name: String,
    /// Whether the account has a second factor.
    pub has_second_factor: bool,
    /// Whether wrong directory passwords have paused the logins from unknown devices and networks.
    pub is_paused: bool,
}

/// A network from which directory passwords are being tried for many names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GuessingNetwork {
    /// Its IPv4 address or IPv6 prefix.
    pub network: String,
    /// Number of names with a failed attempt from there.
    pub names: u64,
}

/// Number of names with failed logins from which a network counts as guessing. Typos rarely reach it, because the right
/// password that follows one removes it.
const GUESSED_NAMES_MIN: u32 = 10;

/// Most guessing networks that are reported at once.
const GUESSING_NETWORKS_MAX: u32 = 3;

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
        let query = format!(
            "SELECT id, name, password_hash, {FLAGS} FROM users WHERE instr(password_hash, ?1) = 1 ORDER BY id"
        );
        Ok(self.connection.find_all(&query, [prefix], |row| {
            Ok(Linked {
                name: row.get(1)?,
                identity: credential_at(row, 2)?.unwrap_or_default(),
                flags: flags_at(row, 3)?,
                source_names: source_names(&self.connection, u64_at(row, 0)?)?,
            })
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

    /// Describes how the account `user` logs in, as of `now_ms` in milliseconds since 1970.
    pub fn login_status(&self, user: u64, now_ms: u64) -> Result<LoginStatus, QueryError> {
        let credential = self.password_hash(user)?.unwrap_or_default();
        let (after, before) = window(now_ms);
        let pausing = format!("SELECT count(*) FROM failed_logins WHERE {IN_WINDOW} AND person = ?3 AND pauses");
        Ok(LoginStatus {
            method: credential.method(),
            source_name: self.source_names(user)?.map(|names| names.login).unwrap_or_default(),
            has_second_factor: self.second_factor(user)?.is_some(),
            is_paused: self.count(&pausing, (after, before, credential.encode()))? > 0,
        })
    }

    /// Says what connects a login with earlier ones of the person `identity`. `device` is the device id that the client
    /// has sent, or 0, and `network` is its IPv4 address or IPv6 prefix.
    pub fn familiarity(
        &self,
        identity: StoredCredential<&str>,
        device: u64,
        network: &str,
    ) -> Result<Familiarity, QueryError> {
        if let Some(user) = self.user_linked(identity)?
            && self.device(device)?.is_some_and(|known| known.user == user)
        {
            return Ok(Familiarity::Device);
        }
        let query = "SELECT count(*) FROM known_networks WHERE identity = ?1 AND network = ?2";
        let is_known = self.count(query, (identity.encode(), network))? > 0;
        Ok(if is_known { Familiarity::Network } else { Familiarity::Unknown })
    }

    /// Whether the logins for any name are paused at `now_ms`.
    pub fn has_paused_logins(&self, now_ms: u64) -> Result<bool, QueryError> {
        let query = format!("SELECT EXISTS (SELECT 1 FROM failed_logins WHERE {IN_WINDOW} AND pauses)");
        Ok(self.count(&query, window(now_ms))? > 0)
    }

    /// Whether `network` is guessing at `now_ms`. Unlike [`StateReader::guessing_networks`], this reads only a few rows.
    pub fn is_guessing(&self, network: &str, now_ms: u64) -> Result<bool, QueryError> {
        let (after, before) = window(now_ms);
        let query = format!(
            "SELECT count(*) FROM (SELECT DISTINCT name FROM failed_logins INDEXED BY failed_logins_by_network
                                   WHERE {IN_WINDOW} AND network = ?3 AND is_repeat IN (0, 1) LIMIT ?4)"
        );
        Ok(self.count(&query, (after, before, network, GUESSED_NAMES_MIN))? >= GUESSED_NAMES_MIN.into())
    }

    /// The networks that are guessing at `now_ms`, the worst first.
    pub fn guessing_networks(&self, now_ms: u64) -> Result<Vec<GuessingNetwork>, QueryError> {
        let (after, before) = window(now_ms);
        let query = format!(
            "SELECT network, count(DISTINCT name) AS names FROM failed_logins WHERE {IN_WINDOW}
             GROUP BY network HAVING names >= ?3 ORDER BY names DESC, network LIMIT ?4"
        );
        Ok(self.find_all(&query, (after, before, GUESSED_NAMES_MIN, GUESSING_NETWORKS_MAX), |row| {
            Ok(GuessingNetwork { network: row.get(0)?, names: u64_at(row, 1)? })
        })?)
    }

    /// If a change of the second factor has logged `device` out, says which one. The state keeps no reason for a logout,
    /// but it happens in the same log entry as the change, and so at the same time.
    pub fn factor_revocation(&self, device: u64) -> Result<Option<Revocation>, QueryError> {
        let query = "SELECT user, revoked_ms FROM devices WHERE id = ?1 AND revoked_ms IS NOT NULL";
        let found = self.find_one(query, [sql(device)], |row| Ok((u64_at(row, 0)?, u64_at(row, 1)?)))?;
        let Some((user, revoked_ms)) = found else { return Ok(None) };
        for (event, revocation) in [
            (SecurityEvent::FactorEnrolled, Revocation::FactorEnrolled),
            (SecurityEvent::FactorReset, Revocation::FactorReset),
        ] {
            if records::value(&self.connection, user, SecurityEvent::TIMES, event.number())? == revoked_ms {
                return Ok(Some(revocation));
            }
        }
        Ok(None)
    }
}
