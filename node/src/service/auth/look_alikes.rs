//! Rate limit for logins under look-alike spellings of a user name.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use node_base::fairness::expiring_map::ExpiringMap;

/// Logins to one account under look-alike spellings that a node checks before [`LOOK_ALIKE_WINDOW`] has to pass. That
/// is enough for a user who mistypes the password, and keeps five nodes together below one attempt a second.
const LOOK_ALIKE_LOGINS_MAX: u32 = 5;

/// Time after the last counted attempt at which the count starts again.
const LOOK_ALIKE_WINDOW: Duration = Duration::from_secs(90);

/// Accounts that are counted at once; more than a node can hash passwords for in [`LOOK_ALIKE_WINDOW`].
const LOOK_ALIKE_ACCOUNTS_MAX: usize = 65_536;

/// Recent login attempts under look-alike spellings, by account id. Clones share the counts.
///
/// Login throttling counts by the typed name, so that it does not reveal which accounts exist. But a name has countless
/// look-alikes, and each would get its own rate limit.
#[derive(Debug, Clone)]
pub(in crate::service) struct LookAlikeLogins(Arc<Mutex<ExpiringMap<u64, u32>>>);

impl Default for LookAlikeLogins {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(ExpiringMap::new(LOOK_ALIKE_WINDOW, LOOK_ALIKE_ACCOUNTS_MAX))))
    }
}

impl LookAlikeLogins {
    /// Counts an attempt, or returns false if the account has had too many.
    pub(in crate::service) fn admit(&self, user: u64, now: Instant) -> bool {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_admitted = counts.get(&user, now).is_none_or(|(_, count)| *count < LOOK_ALIKE_LOGINS_MAX);
        if is_admitted {
            *counts.touch(user, now) += 1;
        }
        is_admitted
    }
}
