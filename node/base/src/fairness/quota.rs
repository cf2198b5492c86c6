//! Per-subnet quotas on shared resources, such as in-flight calls and their bytes.
//!
//! The rule is that of [`reservation`](super::reservation), without a queue: a subnet may hold as much as is still
//! free. One subnet is therefore capped at half, and capacity remains for others.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A fixed number of units that groups share. Clones share the same units.
#[derive(Debug, Clone)]
pub struct FairQuota<G: Copy + Eq + Hash>(Arc<Mutex<QuotaCounts<G>>>);

/// The accounting of a [`FairQuota`], for an owner that has its own lock.
#[derive(Debug)]
pub struct QuotaCounts<G> {
    count_max: usize,
    count: usize,
    by_group: HashMap<G, usize>,
}

impl<G: Copy + Eq + Hash> QuotaCounts<G> {
    /// Creates `count_max` free units.
    pub fn new(count_max: usize) -> QuotaCounts<G> {
        QuotaCounts { count_max, count: 0, by_group: HashMap::new() }
    }

    /// Changes a part of what `group` holds from one number to another. Returns `false` and changes nothing if the
    /// increase would exceed the quota.
    pub fn change(&mut self, group: G, from: usize, to: usize) -> bool {
        let by_group = self.by_group.get(&group).copied().unwrap_or_default();
        let group_after = by_group - from + to;
        let all_after = self.count - from + to;
        if to > from && group_after > self.count_max.saturating_sub(self.count) {
            return false;
        }
        self.count = all_after;
        match group_after {
            0 => drop(self.by_group.remove(&group)),
            _ => drop(self.by_group.insert(group, group_after)),
        }
        true
    }
}

/// Units of one group, returned when this value is dropped.
#[derive(Debug)]
pub struct QuotaPermit<G: Copy + Eq + Hash> {
    of: FairQuota<G>,
    group: G,
    count: usize,
}

impl<G: Copy + Eq + Hash> FairQuota<G> {
    /// Creates `count_max` free units.
    pub fn new(count_max: usize) -> FairQuota<G> {
        FairQuota(Arc::new(Mutex::new(QuotaCounts::new(count_max))))
    }

    /// Takes `count` units for `group`; `None` when it holds too many already.
    pub fn take(&self, group: G, count: usize) -> Option<QuotaPermit<G>> {
        let mut share = QuotaPermit { of: self.clone(), group, count: 0 };
        share.resize(count).then_some(share)
    }

    fn lock(&self) -> MutexGuard<'_, QuotaCounts<G>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<G: Copy + Eq + Hash> QuotaPermit<G> {
    /// Changes the number of units. Returns `false` and changes nothing if the increase would exceed the quota.
    pub fn resize(&mut self, count: usize) -> bool {
        let fits = self.of.lock().change(self.group, self.count, count);
        if fits {
            self.count = count;
        }
        fits
    }
}

impl<G: Copy + Eq + Hash> Drop for QuotaPermit<G> {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_subnet_leaves_capacity_for_others() {
        let quota = FairQuota::new(100);
        let first: Vec<_> = std::iter::from_fn(|| quota.take(1, 1)).collect();
        assert_eq!(first.len(), 50);
        let other: Vec<_> = std::iter::from_fn(|| quota.take(2, 1)).collect();
        assert_eq!(other.len(), 25);
        assert!(quota.take(3, 1).is_some());
        drop((first, other));
        let mut share = quota.take(1, 40).unwrap();
        assert!(!share.resize(70) && share.resize(50) && share.resize(1));
        assert!(quota.take(1, 98).is_some(), "what was given back is free");
        drop(share);
        assert!(quota.lock().by_group.is_empty() && quota.lock().count == 0);
    }
}
