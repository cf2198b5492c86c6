//! Invariants of logins at a directory or provider, checked on the rows of every applied entry.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use chat_state::features::ProviderSignIn;
use wire::limits::RECENT_PASSWORD_MS;

use super::rows::{Commands, SignInRow};

/// The budget of wrong passwords that the simulated directory has for each person.
pub(crate) const BUDGET: u8 = 5;

/// The directory forgets wrong passwords after this long without one.
const RESET_MS: u64 = 30 * 60 * 1000;

/// The state of external logins, as of the newest applied entry.
#[derive(Debug, Clone, Default)]
pub(crate) struct SignIns {
    /// The times of each person's wrong passwords that the directory still counts.
    attempts: BTreeMap<String, Vec<u64>>,
    /// Ids of the accounts that wait for their owner's first login.
    reserved: BTreeSet<u64>,
}

impl SignIns {
    pub(crate) fn record(&mut self, row: &SignInRow, commands: &Commands<'_>) -> Result<()> {
        let now_ms = commands.time_ms;
        match *row {
            SignInRow::Attempt { ref person } => {
                // Any attempt prunes the expired counts of others. They stay lost if that was during a jump of the clocks.
                self.attempts.retain(|_, times_ms| times_ms.last().is_some_and(|last_ms| last_ms + RESET_MS > now_ms));
                let attempts = self.attempts.entry(person.clone()).or_default();
                if attempts.last().is_some_and(|last_ms| last_ms.abs_diff(now_ms) >= RESET_MS) {
                    attempts.clear();
                }
                attempts.push(now_ms);
                ensure!(attempts.len() <= BUDGET.into(), "guesses stay within the budget: {person} has {attempts:?}");
            }
            SignInRow::Accepted { ref person } => _ = self.attempts.remove(person),
            SignInRow::Resumed => self.attempts.clear(),
            SignInRow::Reserved { user } => _ = self.reserved.insert(user),
            SignInRow::PasswordEntered { device, time_ms } => {
                let mut logins = commands.writes::<ProviderSignIn<'_>>().map(|(_, login)| login);
                let is_unproven = logins.any(|it| it.sign_in.new.device == device && it.authenticated_ms.is_none());
                let is_recent = now_ms.abs_diff(time_ms) <= RECENT_PASSWORD_MS;
                ensure!(!(is_unproven && is_recent), "a login without auth_time is not recent: device {device}");
            }
        }
        Ok(())
    }

    /// Checks that the account `user` may be linked to whoever claims it, and ends its reservation.
    pub(crate) fn claim(&mut self, user: u64) -> Result<()> {
        ensure!(self.reserved.remove(&user), "a reservation is claimed once: user {user}");
        Ok(())
    }
}
