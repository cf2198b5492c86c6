//! The second factor of an account: TOTP (RFC 6238) with recovery codes (docs/adr/0067).

use std::fmt;

use serde::{Deserialize, Serialize};
use wire::limits::RECENT_PASSWORD_MS;

/// Wrong codes in a row after which the next one has to wait, and the first and longest wait. It doubles each time.
const FAILURES_MAX: u32 = 5;
const DELAY_MS: [u64; 2] = [30_000, 3_600_000];

/// The second factor of an account.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecondFactor {
    /// The TOTP secret, encrypted with a key that only voters have.
    pub sealed: Vec<u8>,
    /// The last time step that was used.
    pub step: u64,
    /// SHA-256 of each unused recovery code.
    pub recovery: Vec<[u8; 32]>,
    /// Wrong codes since the last right one.
    pub failures: u32,
    /// Time of the last of them, in milliseconds since 1970.
    pub failed_ms: u64,
    /// The device that has given a code in order to replace this factor, and the time of that.
    pub released: Option<(u64, u64)>,
}

impl SecondFactor {
    /// Whether one-time codes are refused at this time. Recovery codes never are, because nobody can guess one.
    pub fn is_locked(&self, now_ms: u64) -> bool {
        let [first, longest] = DELAY_MS;
        self.failures.checked_sub(FAILURES_MAX).is_some_and(|excess| {
            now_ms.abs_diff(self.failed_ms) < first.saturating_mul(2_u64.saturating_pow(excess)).min(longest)
        })
    }

    /// Whether this device may enrol another factor now.
    pub fn is_released_to(&self, device: u64, now_ms: u64) -> bool {
        self.released
            .is_some_and(|(to, time_ms)| to == device && to != 0 && now_ms.abs_diff(time_ms) <= RECENT_PASSWORD_MS)
    }

    /// Whether it is within the bounds of what is stored.
    pub fn is_bounded(&self) -> bool {
        self.sealed.len() <= 64 && self.recovery.len() <= 10
    }
}

impl fmt::Debug for SecondFactor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecondFactor").finish_non_exhaustive()
    }
}
