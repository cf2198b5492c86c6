//! The pushes that wait: at most one for each device and conversation. It holds ids and no text, and does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use node_base::tunables::tunables;
use node_storage::query::push::Mention;
use tokio::time::Instant;

/// Entries, which take about 30 MB. The last half is kept for direct messages and mentions.
const ENTRIES_MAX: usize = 100_000;

/// Requests in flight to one service, and to all. The latter must stay below the file descriptors that clients leave.
const REQUESTS_PER_SERVICE_MAX: usize = 8;
const REQUESTS_MAX: usize = 64;

/// Requests in flight for one user, so that nobody's backlog takes all those of a service.
const REQUESTS_PER_USER_MAX: usize = 2;

/// Mentions that an entry remembers, in case the last ones are deleted or from a blocked sender.
pub(super) const MENTIONS_MAX: usize = 8;

/// Users whose pushes must fail in a row before their service is backed off, so that one cannot delay the others.
const FAILING_USERS_MIN: usize = 3;

/// Seconds after a push in which further messages are merged, and the same in a large room.
const MERGE_S: u32 = 30;
const LARGE_ROOM_MERGE_S: u32 = 600;

/// Longest backoff, and the time after its first failure at which a push is given up.
const BACKOFF_S_MAX: u32 = 60;
const RETRY_S_MAX: u32 = 3600;

/// So many seconds, unless a test shortens the times of push.
pub(super) fn seconds(count: u32) -> Duration {
    Duration::from_millis(tunables().push_delay_ms) * count / 3
}

/// Ids of a device and a conversation.
pub(super) type Key = (u64, u64);

/// The most urgent comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    /// A direct message or a mention.
    Personal,
    Room,
    LargeRoom,
}

/// What a device has not been told about a conversation.
#[derive(Debug, Clone)]
pub(super) struct Pending {
    pub(super) user: u64,
    pub(super) priority: Priority,
    pub(super) numbers: Option<RangeInclusive<u64>>,
    pub(super) mentions: Vec<Mention>,
    /// The cursor from which a new leader would find it again. `None` after the first attempt, or if it is merged.
    pub(super) cursor: Option<u64>,
    /// Time of the first failure.
    pub(super) failed_at: Option<Instant>,
}

impl Pending {
    fn merge(&mut self, later: Pending) {
        let ends = self.numbers.take().into_iter().chain(later.numbers);
        self.numbers = ends.reduce(|first, last| *first.start().min(last.start())..=*first.end().max(last.end()));
        self.mentions.extend(later.mentions);
        self.mentions.drain(..self.mentions.len().saturating_sub(MENTIONS_MAX));
        self.priority = self.priority.min(later.priority);
    }
}

/// A push, with the origin of its service.
pub(super) struct Entry {
    pub(super) key: Key,
    pub(super) service: Arc<str>,
    pub(super) pending: Pending,
    due: Instant,
}

#[derive(Default)]
struct Service {
    /// The entries by priority.
    waiting: [BTreeSet<(Instant, Key)>; 3],
    requests: usize,
    /// Users whose pushes have failed since the last success, and when the first did.
    failing: Option<(Instant, BTreeSet<u64>)>,
    paused_until: Option<Instant>,
}

impl Service {
    /// The next entry of each priority, with the time from which it may be sent.
    fn next(&self) -> impl Iterator<Item = (Instant, Key)> {
        let firsts =
            self.waiting.iter().filter(|_| self.requests < REQUESTS_PER_SERVICE_MAX).filter_map(BTreeSet::first);
        firsts.map(|&(due, key)| (self.paused_until.map_or(due, |until| until.max(due)), key))
    }
}

#[derive(Default)]
pub(super) struct Queue {
    entries: BTreeMap<Key, Entry>,
    services: BTreeMap<Arc<str>, Service>,
    /// The user and the cursor of each request in flight.
    in_flight: Vec<(u64, Option<u64>)>,
    /// Time of the last attempt, while it delays the next push.
    attempted: BTreeMap<Key, Instant>,
    /// Pushes that were given up. The caller resets it.
    pub(super) dropped: u64,
}

impl Queue {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Adds a push, or merges it into the one that waits. Only a new one needs its `service`, and is ignored without one.
    pub(super) fn add(
        &mut self,
        key: Key,
        mut pending: Pending,
        now: Instant,
        service: impl FnOnce() -> Option<String>,
    ) {
        if let Some(entry) = self.entries.get_mut(&key).filter(|entry| entry.pending.priority <= pending.priority) {
            return entry.pending.merge(pending);
        }
        let interval = seconds(if pending.priority == Priority::LargeRoom { LARGE_ROOM_MERGE_S } else { MERGE_S });
        let due = self.attempted.get(&key).map_or(now, |&last| now.max(last + interval));
        pending.cursor.take_if(|_| due > now);
        if let Some(mut entry) = self.remove(key) {
            entry.pending.cursor = entry.pending.cursor.or(pending.cursor);
            entry.pending.merge(pending);
            self.insert(Entry { due: if entry.pending.failed_at.is_some() { entry.due } else { due }, ..entry });
        } else if self.len() >= if pending.priority == Priority::Personal { ENTRIES_MAX } else { ENTRIES_MAX / 2 } {
            self.dropped += 1;
        } else if let Some(service) = service() {
            self.insert(Entry { key, service: service.into(), pending, due });
        }
    }

    /// Time at which [`Queue::pop`] has an entry, unless a request has to end first.
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.next().map(|(due, _)| due).min()
    }

    /// Takes the most urgent entry that may be sent now.
    pub(super) fn pop(&mut self, now: Instant) -> Option<Entry> {
        loop {
            let (_, key) = self
                .next()
                .filter(|&(due, _)| due <= now)
                .min_by_key(|(due, key)| (self.entries[key].pending.priority, *due))?;
            let entry = self.remove(key)?;
            if self.in_flight.iter().filter(|request| request.0 == entry.pending.user).count() < REQUESTS_PER_USER_MAX {
                return Some(entry);
            }
            self.insert(Entry { due: now + seconds(1), ..entry });
        }
    }

    /// Records that the request for an entry has begun.
    pub(super) fn handle_started(&mut self, entry: &Entry, now: Instant) {
        self.services.entry(entry.service.clone()).or_default().requests += 1;
        self.in_flight.push((entry.pending.user, entry.pending.cursor));
        self.attempted.insert(entry.key, now);
    }

    /// Records that it has ended. With `retry_after`, it has failed, and is repeated after at least that time.
    pub(super) fn handle_ended(&mut self, mut entry: Entry, retry_after: Option<Duration>, now: Instant) {
        let service = self.services.entry(entry.service.clone()).or_default();
        let cursor = entry.pending.cursor.take();
        service.requests -= 1;
        self.in_flight.extract_if(.., |other| *other == (entry.pending.user, cursor)).next();
        let Some(asked) = retry_after else { return (service.failing, service.paused_until) = (None, None) };
        // Waiting for as long as it has failed doubles the interval.
        let backoff = |since: Instant| {
            (now - since).clamp(seconds(1), seconds(BACKOFF_S_MAX)).max(asked.min(seconds(RETRY_S_MAX)))
        };
        let (since, users) = service.failing.get_or_insert((now, BTreeSet::new()));
        users.insert(entry.pending.user);
        if users.len() >= FAILING_USERS_MIN {
            service.paused_until = Some(now + backoff(*since).min(seconds(BACKOFF_S_MAX)));
        }
        let failed_at = *entry.pending.failed_at.get_or_insert(now);
        if now - failed_at >= seconds(RETRY_S_MAX) {
            self.dropped += 1;
            return;
        }
        if let Some(later) = self.remove(entry.key) {
            entry.pending.merge(later.pending);
        }
        self.insert(Entry { due: now + backoff(failed_at), ..entry });
    }

    /// The lowest cursor of the pushes without a first attempt. One to a service that is down counts as attempted.
    pub(super) fn cursor(&self) -> Option<u64> {
        let is_up = |entry: &&Entry| {
            self.services[&entry.service].failing.as_ref().is_none_or(|(_, users)| users.len() < FAILING_USERS_MIN)
        };
        let first_attempts = self.entries.values().filter(|entry| entry.pending.cursor.is_some());
        first_attempts
            .filter(is_up)
            .map(|entry| entry.pending.cursor)
            .chain(self.in_flight.iter().map(|request| request.1))
            .flatten()
            .min()
    }

    /// Forgets what no longer matters, and gives up the entries that have been due for an hour.
    pub(super) fn prune(&mut self, now: Instant) {
        let overdue = Vec::from_iter(
            self.entries.values().filter(|entry| entry.due + seconds(RETRY_S_MAX) < now).map(|entry| entry.key),
        );
        self.dropped += overdue.into_iter().filter_map(|key| self.remove(key)).count() as u64;
        self.attempted.retain(|_, last| now - *last < seconds(LARGE_ROOM_MERGE_S));
        self.services.retain(|_, service| service.requests > 0 || service.next().next().is_some());
    }

    fn next(&self) -> impl Iterator<Item = (Instant, Key)> {
        self.services.values().filter(|_| self.in_flight.len() < REQUESTS_MAX).flat_map(Service::next)
    }

    fn insert(&mut self, entry: Entry) {
        self.services.entry(entry.service.clone()).or_default().waiting[entry.pending.priority as usize]
            .insert((entry.due, entry.key));
        self.entries.insert(entry.key, entry);
    }

    fn remove(&mut self, key: Key) -> Option<Entry> {
        let entry = self.entries.remove(&key)?;
        self.services.get_mut(&entry.service)?.waiting[entry.pending.priority as usize].remove(&(entry.due, key));
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;

    use super::Priority::{LargeRoom, Personal, Room};
    use super::*;

    /// A queue with its own time. Each user has one device and one conversation.
    struct Fixture(Queue, Instant);

    impl Fixture {
        fn new() -> Fixture {
            Fixture(Queue::default(), Clock::system().now())
        }

        fn add(&mut self, user: u64, priority: Priority, number: u64, service: &str) {
            let pending = Pending {
                user,
                priority,
                numbers: Some(number..=number),
                mentions: Vec::new(),
                cursor: Some(number),
                failed_at: None,
            };
            self.0.add((user, 1), pending, self.1, || Some(service.into()));
        }

        fn start(&mut self) -> Vec<Entry> {
            Vec::from_iter(std::iter::from_fn(|| {
                self.0.pop(self.1).inspect(|entry| self.0.handle_started(entry, self.1))
            }))
        }

        /// Answers all requests alike for some time. Returns the second, the user and the messages of each.
        fn run(&mut self, time_s: u32, retry_s: Option<u32>) -> Vec<(u32, u64, RangeInclusive<u64>)> {
            let mut requests = Vec::new();
            for second in 0..time_s {
                for entry in self.start() {
                    requests.push((second, entry.pending.user, entry.pending.numbers.clone().unwrap()));
                    self.0.handle_ended(entry, retry_s.map(seconds), self.1);
                }
                self.1 += seconds(1);
                self.0.prune(self.1);
            }
            requests
        }
    }

    #[test]
    fn further_messages_are_merged_for_longer_in_a_large_room_unless_they_mention() {
        for (first, later, second) in
            [(Personal, Personal, 29), (Room, Room, 29), (LargeRoom, LargeRoom, 599), (LargeRoom, Personal, 29)]
        {
            let mut queue = Fixture::new();
            queue.add(1, first, 1, "a");
            assert_eq!((queue.0.cursor(), queue.run(1, None)), (Some(1), vec![(0, 1, 1..=1)]));
            queue.add(1, first, 2, "a");
            queue.add(1, later, 3, "a");
            assert_eq!((queue.0.cursor(), queue.run(2000, None)), (None, vec![(second, 1, 2..=3)]));
            assert!(queue.0.attempted.is_empty() && queue.0.services.is_empty());
        }
    }

    #[test]
    fn direct_message_overtakes_a_room_and_a_service_that_hangs() {
        let mut queue = Fixture::new();
        (0..100).for_each(|user| queue.add(user, Room, 1, "hangs"));
        assert_eq!((queue.start().len(), queue.0.next_due()), (REQUESTS_PER_SERVICE_MAX, None));
        (100..200).for_each(|user| queue.add(user, Room, 1, "works"));
        queue.add(200, Personal, 2, "works");
        assert_eq!(queue.start()[0].pending.user, 200);
    }

    #[test]
    fn backlog_of_one_user_delays_nobody_else() {
        let mut queue = Fixture::new();
        (0..=100).for_each(|device| queue.add(device, Room, 1, "a"));
        queue.0.entries.values_mut().take(100).for_each(|entry| entry.pending.user = 0);
        assert_eq!(Vec::from_iter(queue.start().iter().map(|entry| entry.pending.user)), [0, 0, 100]);
    }

    #[test]
    fn outage_of_ten_minutes_is_backed_off_and_ends_with_one_push_each() {
        let (mut queue, mut attempts) = (Fixture::new(), 0);
        for minute in 1..=10 {
            (0..100).for_each(|user| queue.add(user, Personal, minute, "a"));
            attempts += queue.run(60, Some(0)).len();
        }
        assert!(attempts < 200 && queue.0.cursor().is_none(), "{attempts}");
        assert_eq!(Vec::from_iter(queue.run(120, None).into_iter().map(|request| request.2)), vec![1..=10; 100]);
    }

    #[test]
    fn retry_after_delays_only_its_user_and_retries_end_after_an_hour() {
        let mut queue = Fixture::new();
        queue.add(1, Personal, 1, "a");
        queue.run(1, Some(1000));
        queue.add(2, Personal, 1, "a");
        assert_eq!(queue.run(1, None), [(0, 2, 1..=1)]);
        assert_eq!(queue.run(4000, Some(0))[0].0, 998);
        assert_eq!((queue.0.len(), queue.0.dropped), (0, 1));
    }

    #[test]
    fn full_queue_keeps_space_for_direct_messages() {
        let mut queue = Fixture::new();
        (0..=ENTRIES_MAX as u64 / 2).for_each(|user| queue.add(user, Room, 1, "a"));
        queue.add(u64::MAX, Personal, 1, "a");
        assert_eq!((queue.0.len(), queue.0.dropped), (ENTRIES_MAX / 2 + 1, 1));
    }
}
