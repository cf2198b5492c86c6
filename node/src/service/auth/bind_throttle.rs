//! The limit on wrong directory passwords of release 0.1.0, which applies only while a voter runs that release. After
//! that, [`chat_state::features::guesses`] replaces it.
//!
//! Each node counts the binds since the last successful one in memory, and tells the other nodes about them by gossip.

use std::time::{Duration, Instant};

use node_base::fairness::expiring_map::ExpiringMap;
use sha2::{Digest as _, Sha256};
use wire::replication::rpc::GossipEvent;

/// Time after the last counted bind at which a counter is reset. Active Directory commonly uses the same 30 minutes for
/// its own lockout counter.
const WINDOW: Duration = Duration::from_mins(30);

/// Maximum number of counters in each of the two tables of a [`BindThrottle`].
const COUNTERS_MAX: usize = 1 << 16;

/// Identifies a counter of failed binds. Nodes exchange these ids in [`GossipEvent::Bound`], so all releases must compute
/// them in the same way.
///
/// The lowest bit is 0 for the counter of a name, and 1 for the counter of a directory entry. The other 63 bits
/// come from a SHA-256 digest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct CounterId(u64);

impl CounterId {
    /// The counter for a typed name in lower case, whether or not the directory has such an entry.
    pub(super) fn of_name(name: &str) -> CounterId {
        CounterId(short_digest(format!("name(\"{name}\")").as_bytes()) << 1)
    }

    /// The counter for the directory entry with this subject. All names that find the entry share it.
    pub(super) fn of_entry(subject: &[u8]) -> CounterId {
        CounterId(short_digest(subject) << 1 | 1)
    }

    fn is_of_entry(self) -> bool {
        self.0 & 1 == 1
    }

    /// The gossip that makes other nodes increment this counter.
    pub(super) fn attempt_event(self) -> GossipEvent {
        GossipEvent::Bound { entry: self.0, is_right: false }
    }

    /// The gossip that makes other nodes reset this counter.
    pub(super) fn success_event(self) -> GossipEvent {
        GossipEvent::Bound { entry: self.0, is_right: true }
    }
}

/// The first eight bytes of the SHA-256 digest of `bytes`, as a little-endian number.
fn short_digest(bytes: &[u8]) -> u64 {
    let digest = Sha256::digest(bytes);
    u64::from_le_bytes(std::array::from_fn(|index| digest[index]))
}

/// A counter has reached its limit, so the password must not be sent to the directory.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Throttled {
    /// Time until the counter is reset.
    pub(super) retry_after: Duration,
}

/// Counts the binds on all nodes since the last successful one, for each name and for each directory entry.
///
/// The two kinds of counter have separate tables. Otherwise an attacker could try many made-up names in order to evict the
/// counter of a real entry.
#[derive(Debug)]
pub(super) struct BindThrottle {
    by_name: ExpiringMap<CounterId, u8>,
    by_entry: ExpiringMap<CounterId, u8>,
}

impl BindThrottle {
    pub(super) fn new() -> BindThrottle {
        BindThrottle {
            by_name: ExpiringMap::new(WINDOW, COUNTERS_MAX),
            by_entry: ExpiringMap::new(WINDOW, COUNTERS_MAX),
        }
    }

    /// Increments a counter, unless it has reached `failures_max`.
    ///
    /// An attempt counts as failed before its result is known, so that concurrent attempts cannot exceed the limit.
    pub(super) fn count_attempt(&mut self, id: CounterId, failures_max: u8, now: Instant) -> Result<(), Throttled> {
        let table = self.table_of(id);
        if let Some((last_attempt, &failures)) = table.get(&id, now)
            && failures >= failures_max
        {
            return Err(Throttled { retry_after: WINDOW.saturating_sub(now - last_attempt) });
        }

        *table.touch(id, now) += 1;
        Ok(())
    }

    /// Increments or resets the counter that a [`GossipEvent::Bound`] names. Other events are ignored.
    pub(super) fn handle_event(&mut self, event: &GossipEvent, now: Instant) {
        let GossipEvent::Bound { entry, is_right } = *event else { return };
        let id = CounterId(entry);
        let failures = self.table_of(id).touch(id, now);
        *failures = if is_right { 0 } else { failures.saturating_add(1) };
    }

    fn table_of(&mut self, id: CounterId) -> &mut ExpiringMap<CounterId, u8> {
        if id.is_of_entry() { &mut self.by_entry } else { &mut self.by_name }
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;

    use super::*;

    #[test]
    fn counter_ids_are_those_of_release_0_1_0() {
        assert_eq!(CounterId::of_name("øyvind berg"), CounterId(0x88c5cf08aaa45a36));
        assert_eq!(CounterId::of_entry(&[1, 200]), CounterId(0x519884b59ba991f9));
    }

    #[test]
    fn attempts_on_all_nodes_count_until_one_succeeds() {
        let now = Clock::system().monotonic();
        let id = CounterId::of_entry(b"ann");
        let mut throttle = BindThrottle::new();

        assert_eq!(throttle.count_attempt(id, 2, now), Ok(()));
        throttle.handle_event(&id.attempt_event(), now);
        assert_eq!(throttle.count_attempt(id, 2, now), Err(Throttled { retry_after: WINDOW }));

        throttle.handle_event(&id.success_event(), now);
        assert_eq!(throttle.count_attempt(id, 2, now), Ok(()));
    }
}
