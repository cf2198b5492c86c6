//! The accounts of this workload. Those of the other clients are never suspended, reset or deleted, so that any logout
//! of theirs remains a violation.

use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use client_core::secret::Secret;
use contract::client::password;
use fastrand::Rng;

use crate::checks::admin::Account;
use crate::watch;

const PREFIX: &str = "user";

pub(in crate::users) fn new_name() -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    format!("{PREFIX}{}", COUNT.fetch_add(1, Relaxed))
}

/// The token of all bots that administrators create.
pub(in crate::users) fn token() -> Secret {
    Secret::from_random([1; 16])
}

/// Name and password of an account. A reset sets the same password again.
pub(super) fn credentials(user: u64) -> (String, String) {
    let Account { name, flags, .. } = &watch::administration().accounts[&user];
    (name.clone(), if flags.bot { token().digest() } else { password(name) })
}

/// Ids of the live accounts that `fits` selects, ascending.
pub(in crate::users) fn ids(fits: fn(&Account) -> bool) -> Vec<u64> {
    let all = &watch::administration().accounts;
    all.iter().filter(|(_, it)| it.name.starts_with(PREFIX) && !it.is_deleted && fits(it)).map(|(&id, _)| id).collect()
}

/// Mostly an account that `fits` selects, and sometimes any other, for which a write must be refused or change nothing.
pub(in crate::users) fn prefer(rng: &mut Rng, fits: fn(&Account) -> bool) -> Option<u64> {
    rng.choice(ids(fits)).filter(|_| rng.u8(..6) != 0).or_else(|| rng.choice(ids(|_| true)))
}
