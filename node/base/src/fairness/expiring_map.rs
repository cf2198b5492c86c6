//! A bounded map whose entries expire a fixed time after their last use.

use std::collections::HashMap;
use std::hash::Hash;
use std::time::{Duration, Instant};

/// A bounded map with expiring entries. When it is full, the least recently used half is evicted at once.
#[derive(Debug)]
pub struct ExpiringMap<K, V> {
    kept_for: Duration,
    count_max: usize,
    values: HashMap<K, (Instant, V)>,
}

impl<K: Copy + Eq + Hash, V: Default> ExpiringMap<K, V> {
    /// Creates an empty map for at most `count_max` values. A value expires `kept_for` after its last
    /// [`ExpiringMap::touch`].
    pub fn new(kept_for: Duration, count_max: usize) -> Self {
        ExpiringMap { kept_for, count_max, values: HashMap::new() }
    }

    /// Returns the time of the last use of `key`, and its value. Returns `None` if the key is missing or has expired.
    pub fn get(&self, key: &K, now: Instant) -> Option<(Instant, &V)> {
        let (touched, value) = self.values.get(key)?;
        (now < *touched + self.kept_for).then_some((*touched, value))
    }

    /// Returns the value of `key`, inserting a default one if there is none, and restarts its expiry timer.
    pub fn touch(&mut self, key: K, now: Instant) -> &mut V {
        if self.values.len() >= self.count_max && !self.values.contains_key(&key) {
            self.evict(now);
        }
        let (touched, value) = self.values.entry(key).or_insert_with(|| (now, V::default()));
        if now >= *touched + self.kept_for {
            *value = V::default();
        }
        *touched = now;
        value
    }

    /// Removes a value and returns it, even if it has expired.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        self.values.remove(key).map(|(_, value)| value)
    }

    fn evict(&mut self, now: Instant) {
        let kept_for = self.kept_for;
        self.values.retain(|_, (touched, _)| now < *touched + kept_for);
        if self.values.len() > self.count_max / 2 {
            let mut times: Vec<Instant> = self.values.values().map(|(touched, _)| *touched).collect();
            let middle = times.len() / 2;
            let (_, &mut middle, _) = times.select_nth_unstable(middle);
            self.values.retain(|_, (touched, _)| *touched > middle);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Clock;

    const MINUTE: Duration = Duration::from_secs(60);

    #[test]
    fn touch_extends_the_expiry() {
        let start = Clock::system().monotonic();
        let mut recent: ExpiringMap<u8, u32> = ExpiringMap::new(MINUTE, 100);
        *recent.touch(1, start) += 1;
        *recent.touch(1, start + MINUTE / 2) += 1;
        assert_eq!(recent.get(&1, start + MINUTE), Some((start + MINUTE / 2, &2)));
        assert_eq!(recent.get(&1, start + 2 * MINUTE), None);
        assert_eq!(*recent.touch(1, start + 2 * MINUTE), 0, "an expired value is reset");
    }

    #[test]
    fn full_map_evicts_the_older_half() {
        let start = Clock::system().monotonic();
        let mut recent: ExpiringMap<u32, u32> = ExpiringMap::new(MINUTE, 100);
        for key in 0..=100 {
            recent.touch(key, start + Duration::from_millis(key.into()));
        }
        let now = start + Duration::from_secs(1);
        assert_eq!(
            (0..=100).filter(|key| recent.get(key, now).is_some()).collect::<Vec<_>>(),
            (51..=100).collect::<Vec<_>>()
        );
    }
}
