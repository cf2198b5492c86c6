//! Linearizability checks for one setting (a register) and for sign-ups.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

/// A setting to which every value is written once.
///
/// The write of a value and its reads then form a group. The history is linearizable unless two groups must each come
/// before the other (Gibbons and Korach, "Testing shared memories", 1997).
#[derive(Debug, Default)]
pub(crate) struct Setting(Vec<Group>);

#[derive(Debug, Clone, Copy)]
struct Group {
    /// An unanswered write never ends, because it may take effect at any later time.
    first_end: Duration,
    last_beginning: Duration,
    is_refused: bool,
}

impl Setting {
    /// Returns the value for a write that begins now.
    pub(crate) fn begin_write(&mut self, now: Duration) -> usize {
        self.0.push(Group { first_end: Duration::MAX, last_beginning: now, is_refused: false });
        self.0.len() - 1
    }

    /// Records that a write was definitely not stored.
    pub(crate) fn refused(&mut self, value: usize) -> Result<()> {
        self.0[value].is_refused = true;
        ensure!(self.0[value].first_end == Duration::MAX, "a refused write is not stored: setting {value}");
        Ok(())
    }

    /// Records an acknowledged write or a read. A stale read counts as starting at zero, so any earlier value is valid.
    pub(crate) fn observed(&mut self, value: usize, began: Duration, ended: Duration) -> Result<()> {
        let group = self.0.get_mut(value).context("settings are linearizable: nobody has written this value")?;
        ensure!(!group.is_refused, "a refused write is not stored: setting {value}");
        (group.first_end, group.last_beginning) = (group.first_end.min(ended), group.last_beginning.max(began));
        let group = *group;
        for (other_value, other) in self.0.iter().enumerate().filter(|(other_value, _)| *other_value != value) {
            let is_cycle = group.first_end < other.last_beginning && other.first_end < group.last_beginning;
            ensure!(!is_cycle, "settings are linearizable: {value} was seen both before and after {other_value}");
        }
        Ok(())
    }
}

/// User names that several clients race to register.
#[derive(Debug, Default)]
pub(crate) struct Names(BTreeMap<String, Race>);

#[derive(Debug, Default)]
struct Race {
    /// Sign-ups started, minus those that found the name taken.
    contenders: u32,
    is_won: bool,
}

impl Names {
    pub(crate) fn begin_sign_up(&mut self, name: &str) {
        self.0.entry(name.to_owned()).or_default().contenders += 1;
    }

    /// Records that a sign-up created the account or found the name taken.
    pub(crate) fn answered(&mut self, name: &str, is_made: bool) -> Result<()> {
        let race = self.0.entry(name.to_owned()).or_default();
        ensure!(!(is_made && race.is_won), "accounts are linearizable: {name} was made twice");
        race.is_won |= is_made;
        race.contenders -= u32::from(!is_made);
        ensure!(race.contenders > 0, "accounts are linearizable: {name} is taken, and nobody has it");
        Ok(())
    }

    /// Number of accounts that a search must find if it begins now.
    pub(crate) fn made(&self) -> u64 {
        self.0.values().filter(|race| race.is_won).count() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn old_value_is_allowed_only_until_the_new_one_is_observed() {
        let mut setting = Setting::default();
        let (old, new) = (setting.begin_write(at(1)), setting.begin_write(at(3)));
        setting.observed(old, at(1), at(2)).unwrap();
        setting.observed(old, at(4), at(5)).unwrap();
        setting.observed(new, at(6), at(7)).unwrap();
        setting.observed(old, Duration::ZERO, at(9)).unwrap();
        setting.observed(old, at(8), at(9)).unwrap_err();
        setting.refused(new).unwrap_err();
    }

    #[test]
    fn exactly_one_signup_per_name_succeeds() {
        for (answers, is_right) in
            [([true, false], true), ([false, true], true), ([true; 2], false), ([false; 2], false)]
        {
            let mut names = Names::default();
            (0..2).for_each(|_| names.begin_sign_up("ann"));
            assert_eq!(answers.iter().all(|&is_made| names.answered("ann", is_made).is_ok()), is_right, "{answers:?}");
        }
    }
}
