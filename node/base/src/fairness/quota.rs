//! Per-subnet quotas on shared resources, such as in-flight calls and their bytes.
//!
//! A subnet may hold at most as many units as are still free. One subnet is therefore capped at half of the total, and
//! capacity remains for others. [`reservation`](super::reservation) uses the same rule, but queues requests instead of
//! refusing them.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A fixed number of units of a resource, shared among groups of clients, usually subnets. Clones of this value share
/// the same units.
#[derive(Debug, Clone)]
pub struct FairQuota<G: Copy + Eq + Hash>(Arc<Mutex<QuotaCounts<G>>>);

/// The counters behind a [`FairQuota`]. Code that already holds a lock of its own can use them directly.
#[derive(Debug)]
pub struct QuotaCounts<G> {
    count_max: usize,
    count: usize,
    by_group: HashMap<G, usize>,
}

impl<G: Copy + Eq + Hash> QuotaCounts<G> {
    /// Creates a quota of `count_max` units, all of them free.
    pub fn new(count_max: usize) -> QuotaCounts<G> {
        QuotaCounts { count_max, count: 0, by_group: HashMap::new() }
    }

    /// Resizes one allocation of `group` from `from` units to `to` units. Returns `false` and changes nothing if an
    /// increase would exceed the group's quota.
    pub fn change(&mut self, group: G, from: usize, to: usize) -> bool {
        let by_group = self.by_group.get(&group).copied().unwrap_or_default();
        let group_after = by_group - from + to;
        let all_after = self.count - from + to;
        if to > from && group_after > self.count_max.saturating_sub(self.count) {
            return false;
        }
        self.count = all_after;
        if group_after == 0 {
            self.by_group.remove(&group);
        } else {
            self.by_group.insert(group, group_after);
        }
        true
    }
}

/// Units of a [`FairQuota`] that one group holds. Dropping the permit returns them to the quota.
#[derive(Debug)]
pub struct QuotaPermit<G: Copy + Eq + Hash> {
    quota: FairQuota<G>,
    group: G,
    count: usize,
}

impl<G: Copy + Eq + Hash> FairQuota<G> {
    /// Creates a quota of `count_max` units, all of them free.
    pub fn new(count_max: usize) -> FairQuota<G> {
        FairQuota(Arc::new(Mutex::new(QuotaCounts::new(count_max))))
    }

    /// Takes `count` units for `group`. Returns `None` if the group would then hold more units than are free now.
    pub fn take(&self, group: G, count: usize) -> Option<QuotaPermit<G>> {
        let mut permit = QuotaPermit { quota: self.clone(), group, count: 0 };
        permit.resize(count).then_some(permit)
    }

    fn lock(&self) -> MutexGuard<'_, QuotaCounts<G>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<G: Copy + Eq + Hash> QuotaPermit<G> {
    /// Changes the number of units that this permit holds. Returns `false` and changes nothing if an increase would
    /// exceed the quota.
    pub fn resize(&mut self, count: usize) -> bool {
        let fits = self.quota.lock().change(self.group, self.count, count);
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
