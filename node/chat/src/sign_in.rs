//! The rows of sign-in: the second factor of an account, which is TOTP (RFC 6238) with recovery codes, failed directory
//! logins, and a person's names at a source (docs/adr/0067 and 0070).

use std::fmt;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::limits::RECENT_PASSWORD_MS;

use crate::credential::StoredCredential;

/// Number of consecutive wrong codes after which TOTP logins are locked for a while.
const FAILURES_MAX: u32 = 5;

/// Duration of the first lockout. Each further wrong code doubles the duration, up to [`LOCKOUT_MS_MAX`].
const LOCKOUT_MS_MIN: u64 = 30_000;

/// Duration of the longest lockout after wrong codes: one hour.
const LOCKOUT_MS_MAX: u64 = 3_600_000;

/// Maximum length of an encrypted TOTP secret in bytes.
const SEALED_BYTES_MAX: usize = 64;

/// Maximum number of recovery codes of one account.
const RECOVERY_CODES_MAX: usize = 10;

/// Most wrong codes that count as the owner's own typos, if a right code follows within [`TYPO_MS`].
const TYPOS_MAX: u32 = 2;

/// Time within which somebody who has mistyped a code enters the right one.
const TYPO_MS: u64 = 2 * 60 * 1000;

/// Time after the last failed directory login for a person at which their count is reset. Active Directory commonly uses
/// the same 30 minutes for its own lockout counter.
pub const WINDOW_MS: u64 = 30 * 60 * 1000;

/// Number of networks that are remembered for each person in the directory.
pub const KNOWN_NETWORKS_MAX: u32 = 8;

/// Whose directory password an attempt tries. Attempts count together if they have the same name or the same person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target<'a> {
    /// The first 20 bits of the SHA-256 of the typed name. So few bits bound the number of rows, and reveal little if
    /// somebody has typed their password in place of their name.
    pub name: u32,
    /// The person whom the name has found in the directory, if any. They need not have an account yet.
    #[serde(borrow)]
    pub person: Option<StoredCredential<&'a str>>,
}

impl<'a> Target<'a> {
    /// Makes the target for a typed `name`, which must be free of the differences that a directory ignores.
    pub fn new(name: &str, person: Option<StoredCredential<&'a str>>) -> Target<'a> {
        let digest = Sha256::digest(name);
        Target { name: u32::from_be_bytes([digest[0], digest[1], digest[2], digest[3]]) >> 12, person }
    }

    pub(crate) fn is_bounded(self) -> bool {
        self.person.is_none_or(|identity| identity.is_external() && identity.is_bounded())
    }
}

/// Selects failed directory logins.
///
/// A filter for one person never selects the failures of another, even under the same name. Otherwise a guesser whose own
/// name has the same digest could reset a victim's count by logging in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum FailureFilter<'a> {
    /// Those for the person of this target, and those under its name that have found nobody.
    Target(Target<'a>),
    /// Those for this person, and those that have found nobody under a name by which the person was tried.
    Person(StoredCredential<&'a str>),
    /// All of them.
    All,
}

/// An attempt at a directory password that has failed, or whose result is not known yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FailedLogin {
    /// The client's IPv4 address or IPv6 prefix.
    pub network: String,
    /// Id of the logged-in device on which the password was to be confirmed; `None` for a login.
    pub session: Option<u64>,
    /// Time of the attempt in milliseconds since 1970.
    pub time_ms: u64,
}

/// The failed directory logins from one network that were not the first for their name.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RepeatedFailures {
    /// Their number.
    pub count: u64,
    /// Time of the newest one in milliseconds since 1970; 0 if there is none.
    pub newest_ms: u64,
}

/// A person's names at the directory or provider. Each has at most [`wire::limits::NAME_CHARS_MAX`] characters, is safe
/// to display, and may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceNames {
    /// The name with which they log in there, such as `ann` or `ann@example.org`. Administrators see it.
    pub login: String,
    /// The user name that `login` suggests, such as `ann`; empty if our rules refuse it.
    pub username: String,
    /// Their display name.
    pub nickname: String,
}

/// The TOTP secret and the recovery codes of an account, with the state that prevents replay and guessing.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecondFactor {
    /// The TOTP secret, encrypted with a key that only the voters of the cluster have.
    pub sealed: Vec<u8>,
    /// The TOTP time step of the last accepted code. Codes of this step and of earlier steps are refused.
    pub step: u64,
    /// The SHA-256 of each unused recovery code.
    pub recovery: Vec<[u8; 32]>,
    /// Number of wrong codes since the last correct code.
    pub failures: u32,
    /// Time of the last wrong code, in milliseconds since 1970; 0 while `failures` is 0.
    pub failed_ms: u64,
    /// The device, if any, that has asked to replace this second factor and has given a correct code.
    pub released: Option<Release>,
}

/// Permission for one device to replace a second factor that the policy does not allow to be turned off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    /// Id of the device on which the user has entered a correct code for the old second factor.
    pub device: u64,
    /// When the code was entered, in milliseconds since 1970. The permission lasts for [`RECENT_PASSWORD_MS`].
    pub time_ms: u64,
}

impl SecondFactor {
    /// Whether TOTP codes are refused at `now_ms` because of too many wrong codes. Recovery codes are never locked,
    /// because they are too long to guess.
    pub fn is_locked(&self, now_ms: u64) -> bool {
        let Some(doublings) = self.failures.checked_sub(FAILURES_MAX) else { return false };
        let lockout_ms = LOCKOUT_MS_MIN.saturating_mul(2_u64.saturating_pow(doublings)).min(LOCKOUT_MS_MAX);
        now_ms.abs_diff(self.failed_ms) < lockout_ms
    }

    /// Whether the wrong codes since the last right one are so few and so new that they are probably typos of whoever
    /// logs in at `now_ms`.
    pub(crate) fn has_only_typos(&self, now_ms: u64) -> bool {
        (1..=TYPOS_MAX).contains(&self.failures) && now_ms.abs_diff(self.failed_ms) <= TYPO_MS
    }

    /// Whether `device` may replace this second factor with a new one at `now_ms`. See [`Release`].
    pub fn is_released_to(&self, device: u64, now_ms: u64) -> bool {
        let Some(release) = self.released else { return false };
        device != 0 && release.device == device && now_ms.abs_diff(release.time_ms) <= RECENT_PASSWORD_MS
    }

    /// Whether the encrypted secret and the list of recovery codes are small enough to be stored.
    pub fn is_bounded(&self) -> bool {
        self.sealed.len() <= SEALED_BYTES_MAX && self.recovery.len() <= RECOVERY_CODES_MAX
    }

    /// Marks a TOTP time step as used. Returns false if this step or a later one was used before.
    pub(crate) fn consume_step(&mut self, step: u64) -> bool {
        if step <= self.step {
            return false;
        }
        self.step = step;
        true
    }

    /// Removes the recovery code with this SHA-256. Returns false if the account has no such unused code.
    pub(crate) fn consume_recovery_code(&mut self, digest: [u8; 32]) -> bool {
        let is_unused = self.recovery.contains(&digest);
        self.recovery.retain(|unused| *unused != digest);
        is_unused
    }
}

/// Leaves out all fields, because the secret and the recovery codes must not be logged.
impl fmt::Debug for SecondFactor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecondFactor").finish_non_exhaustive()
    }
}
