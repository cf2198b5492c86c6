//! The queue of pushes that wait to be sent, with at most one push for each device, conversation and [`Subject`].
//!
//! The queue decides when each push is sent: it merges messages that follow each other closely, orders pushes by
//! priority, limits concurrent requests, and backs off after failures. It stores no message text, and does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use chat_state::alarm::Alarm;
use node_base::tunables::tunables;
use node_storage::query::push::Mention;
use tokio::time::Instant;

use super::backlog::Backlog;

/// Most pushes in the queue, which then takes about 30 MB. Once the queue is half full, it accepts only alarms, direct
/// messages and mentions. The last quarter is for alarms.
const ENTRIES_MAX: usize = 100_000;

/// Most requests in flight to one push service.
const REQUESTS_PER_SERVICE_MAX: usize = 8;

/// Most requests in flight to all push services together. Each needs a socket, so this number must stay below the
/// number of file descriptors that client connections leave free.
const REQUESTS_MAX: usize = 64;

/// Most requests in flight for one user, so that one user's backlog cannot occupy all request slots of a push service.
const REQUESTS_PER_USER_MAX: usize = 2;

/// Most mentions that a queued push remembers. Only one is announced, but the latest may turn out to be deleted or to
/// come from a blocked sender.
pub(super) const MENTIONS_MAX: usize = 8;

/// A push service counts as down, and is paused, when pushes to this many different users have failed in a row. A single
/// user with a broken subscription therefore cannot delay everybody else.
const FAILING_USERS_MIN: usize = 3;

/// Shortest interval between two pushes to a device about the same conversation, in seconds. Messages that arrive during
/// the interval are merged into one push at its end.
const MERGE_S: u32 = 30;

/// The value that replaces [`MERGE_S`] for a call.
const CALL_MERGE_S: u32 = 3;

/// The value that replaces [`MERGE_S`] for messages in a large room that do not mention the user.
const LARGE_ROOM_MERGE_S: u32 = 600;

/// Upper limit of the exponential backoff after a failed push, in seconds.
const BACKOFF_S_MAX: u32 = 60;

/// A push is given up this many seconds after its first failure, or after it became due without being sent.
const RETRY_S_MAX: u32 = 3600;

/// Converts seconds to a duration. All delays of push notifications pass through this function, so that tests can
/// shorten them together by lowering the tunable `push_delay_ms`, whose normal value is 3000.
pub(super) fn seconds(count: u32) -> Duration {
    Duration::from_millis(tunables().push_delay_ms) * count / 3
}

/// Identifies a queued push by the ids of the device that receives it and of the conversation that it is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) device: u64,
    pub(super) conversation: u64,
    pub(super) subject: Subject,
}

/// What a push tells about its conversation. An alarm is identified by the `number` of its message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    Messages,
    Alarm {
        number: u64,
    },
    AlarmEnd {
        number: u64,
    },
    /// Tells those in charge of the room's alarm who needs help.
    Help,
    /// Stops the [siren](super::sirens) of the ntfy app, and shows nothing.
    SirenStop,
}

impl Subject {
    /// The subject of a push about the present state of an alarm.
    pub(super) fn of(&Alarm { number, end, .. }: &Alarm) -> Subject {
        if end.is_some() { Subject::AlarmEnd { number } } else { Subject::Alarm { number } }
    }

    /// Whether two pushes to one device must not be in flight together. If they overtook each other, a siren would go on
    /// after its stop, or the stop would silence a new alarm.
    fn conflicts_with(self, other: Subject) -> bool {
        let affects_siren = |subject| matches!(subject, Subject::Alarm { .. } | Subject::SirenStop);
        (self == Subject::SirenStop && affects_siren(other)) || (other == Subject::SirenStop && affects_siren(self))
    }
}

/// The urgency of a push. A smaller value is more urgent, and is sent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    /// The push is for an alarm, its end, or a call for help. It is also sent while its push service is paused.
    Alarm,
    /// The push stops a siren. It is treated like an alarm, but never delays one.
    SirenStop,
    /// The push is for a call, which is over long before a merge interval.
    Call,
    /// The push is for a direct message, or for a message that mentions the user.
    Personal,
    Room,
    LargeRoom,
}

impl Priority {
    const COUNT: usize = Priority::LargeRoom as usize + 1;

    /// The shortest interval between a push and the next one to the same device about the same conversation.
    fn merge_interval(self) -> Duration {
        match self {
            Priority::Alarm | Priority::SirenStop => Duration::ZERO,
            Priority::Call => seconds(CALL_MERGE_S),
            Priority::Personal | Priority::Room => seconds(MERGE_S),
            Priority::LargeRoom => seconds(LARGE_ROOM_MERGE_S),
        }
    }

    /// The length of the queue at which new pushes of this priority are dropped.
    fn queue_len_max(self) -> usize {
        match self {
            Priority::Alarm | Priority::SirenStop => ENTRIES_MAX,
            Priority::Call | Priority::Personal => ENTRIES_MAX * 3 / 4,
            Priority::Room | Priority::LargeRoom => ENTRIES_MAX / 2,
        }
    }
}

/// The messages in one conversation about which a device has not been notified yet.
#[derive(Debug, Clone)]
pub(super) struct Pending {
    /// Id of the user who owns the device.
    pub(super) user: u64,
    pub(super) priority: Priority,
    /// Numbers of the new messages within the conversation; `None` if the push is only for mentions that edits added.
    pub(super) numbers: Option<RangeInclusive<u64>>,
    /// The latest messages that mention the user.
    pub(super) mentions: Vec<Mention>,
    /// The change number after which a new leader has to scan to find these messages again. It is `None` for alarms,
    /// which that leader finds by itself.
    pub(super) cursor: Option<u64>,
    /// Whether the push may wait for long, because it has been attempted once or is being held back for merging. It then
    /// belongs to the [`Backlog`].
    pub(super) is_deferred: bool,
    /// When the first attempt to send this push failed; `None` if none has failed.
    pub(super) failed_at: Option<Instant>,
}

impl Pending {
    /// The push about an alarm or its end to one of the devices of `user`.
    pub(super) fn alarm(user: u64) -> Pending {
        Pending {
            user,
            priority: Priority::Alarm,
            numbers: None,
            mentions: Vec::new(),
            cursor: None,
            is_deferred: false,
            failed_at: None,
        }
    }

    /// The push that stops the siren on one of the devices of `user`.
    pub(super) fn siren_stop(user: u64) -> Pending {
        Pending { priority: Priority::SirenStop, ..Pending::alarm(user) }
    }

    /// Extends this push to cover the messages of a `later` one. The more urgent of the two priorities applies.
    fn merge(&mut self, later: Pending) {
        self.numbers = match (self.numbers.take(), later.numbers) {
            (Some(own), Some(other)) => Some(*own.start().min(other.start())..=*own.end().max(other.end())),
            (own, other) => own.or(other),
        };
        self.mentions.extend(later.mentions);
        let excess = self.mentions.len().saturating_sub(MENTIONS_MAX);
        self.mentions.drain(..excess);
        self.priority = self.priority.min(later.priority);
        self.cursor = self.cursor.into_iter().chain(later.cursor).min();
    }
}

/// A push in the queue, or one that has been taken from the queue to be sent.
pub(super) struct Entry {
    pub(super) key: Key,
    /// Origin of the push service that serves the device, such as `https://web.push.apple.com`.
    pub(super) service: Arc<str>,
    pub(super) pending: Pending,
    /// The earliest time at which the push may be sent.
    due: Instant,
}

/// A reference to a queued push. References sort by the time at which their pushes may be sent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Scheduled {
    due: Instant,
    key: Key,
}

/// The queue's state for one push service.
#[derive(Default)]
struct Service {
    /// The queued pushes to this service, in one set for each [`Priority`].
    waiting: [BTreeSet<Scheduled>; Priority::COUNT],
    requests_in_flight: usize,
    /// The temporary failures since the service last gave a final answer; `None` if there were none.
    failures: Option<FailureStreak>,
    /// No request to this service starts before this time, because the service seems to be down.
    paused_until: Option<Instant>,
}

/// Consecutive temporary failures of pushes to one service.
struct FailureStreak {
    /// When the first of the failures happened.
    since: Instant,
    /// Ids of the users whose pushes have failed.
    users: BTreeSet<u64>,
}

impl Service {
    /// The earliest push of each priority, with a due time that respects a pause of the service. There are none while
    /// the service has [`REQUESTS_PER_SERVICE_MAX`] requests in flight.
    fn candidates(&self) -> impl Iterator<Item = Scheduled> {
        let has_free_slot = self.requests_in_flight < REQUESTS_PER_SERVICE_MAX;
        let waiting = if has_free_slot { &self.waiting[..] } else { &[] };
        waiting.iter().filter_map(BTreeSet::first).map(|&Scheduled { due, key }| {
            // The service may have recovered, and an alarm must not wait for the end of a long pause.
            let paused_until = self.paused_until.filter(|_| key.subject == Subject::Messages);
            Scheduled { due: paused_until.map_or(due, |until| until.max(due)), key }
        })
    }

    fn is_down(&self) -> bool {
        self.failures.as_ref().is_some_and(|streak| streak.users.len() >= FAILING_USERS_MIN)
    }

    /// Records a temporary failure of a push to `user`, and pauses the service if it now counts as down.
    fn handle_failure(&mut self, user: u64, retry_after: Option<Duration>, now: Instant) {
        let streak = self.failures.get_or_insert(FailureStreak { since: now, users: BTreeSet::new() });
        streak.users.insert(user);
        let pause = backoff(now - streak.since, retry_after).min(seconds(BACKOFF_S_MAX));
        if self.is_down() {
            self.paused_until = Some(now + pause);
        }
    }
}

/// The delay before the next attempt, after attempts have been failing for the time `failing_for`.
///
/// Waiting for as long as the failures have lasted doubles the delay with each attempt, up to [`BACKOFF_S_MAX`]. A longer
/// `retry_after` from the push service takes precedence, up to [`RETRY_S_MAX`].
fn backoff(failing_for: Duration, retry_after: Option<Duration>) -> Duration {
    let exponential = failing_for.clamp(seconds(1), seconds(BACKOFF_S_MAX));
    let requested = retry_after.unwrap_or_default().min(seconds(RETRY_S_MAX));
    exponential.max(requested)
}

/// A push without its messages, as the queue remembers it while its HTTP request is in flight.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Summary {
    key: Key,
    user: u64,
    /// The push's [`Pending::cursor`].
    cursor: Option<u64>,
    is_deferred: bool,
}

impl Summary {
    fn of(entry: &Entry) -> Summary {
        let Pending { user, cursor, is_deferred, .. } = entry.pending;
        Summary { key: entry.key, user, cursor, is_deferred }
    }
}

/// The pushes that wait to be sent. The caller takes one with [`Queue::pop`], and may drop it. If the caller sends it, it
/// calls [`Queue::handle_started`], and later either [`Queue::handle_finished`] or [`Queue::handle_failed`].
#[derive(Default)]
pub(super) struct Queue {
    entries: BTreeMap<Key, Entry>,
    /// The state of each push service, by its origin.
    services: BTreeMap<Arc<str>, Service>,
    in_flight: Vec<Summary>,
    /// When the last request for each key was started. The merge interval of the next push counts from this time.
    last_attempts: BTreeMap<Key, Instant>,
    /// Number of pushes that were given up since the last call of [`Queue::take_dropped`].
    dropped: u64,
}

impl Queue {
    /// Number of waiting pushes, not counting those in flight.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the number of pushes that were given up since the last call.
    pub(super) fn take_dropped(&mut self) -> u64 {
        std::mem::take(&mut self.dropped)
    }

    /// Adds a push, or merges it into the waiting push with the same key.
    ///
    /// `find_service` looks up the origin of the device's push service. It is called only for a new entry, and if it
    /// returns `None`, the push is ignored.
    pub(super) fn add(
        &mut self,
        key: Key,
        mut pending: Pending,
        now: Instant,
        find_service: impl FnOnce() -> Option<String>,
    ) {
        if let Some(waiting) = self.entries.get_mut(&key)
            && waiting.pending.priority <= pending.priority
        {
            return waiting.pending.merge(pending);
        }

        let due = match self.last_attempts.get(&key) {
            Some(&last_attempt) => now.max(last_attempt + pending.priority.merge_interval()),
            None => now,
        };
        pending.is_deferred |= due > now;

        if let Some(mut waiting) = self.remove(key) {
            // The new push is more urgent than the waiting one, which is rescheduled unless it is backing off.
            waiting.pending.merge(pending);
            if waiting.pending.failed_at.is_none() {
                waiting.due = due;
            }
            self.insert(waiting);
        } else if self.len() >= pending.priority.queue_len_max() {
            self.dropped += 1;
        } else if let Some(service) = find_service() {
            self.insert(Entry { key, service: service.into(), pending, due });
        }
    }

    /// When to call [`Queue::pop`] next. Returns `None` if the queue is empty, or if no push can start until a request in
    /// flight has ended.
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.candidates().map(|candidate| candidate.due).min()
    }

    /// Removes and returns the most urgent push that may be sent now. A push that has to wait for a request in flight
    /// is postponed by a second instead.
    pub(super) fn pop(&mut self, now: Instant) -> Option<Entry> {
        loop {
            let most_urgent = self
                .candidates()
                .filter(|candidate| candidate.due <= now)
                .min_by_key(|candidate| (self.entries[&candidate.key].pending.priority, candidate.due))?;
            let entry = self.remove(most_urgent.key)?;
            if !self.must_wait(&entry) {
                return Some(entry);
            }
            self.insert(Entry { due: now + seconds(1), ..entry });
        }
    }

    /// Whether the user has [`REQUESTS_PER_USER_MAX`] requests in flight, or the device has one that must arrive first.
    fn must_wait(&self, entry: &Entry) -> bool {
        let Key { device, subject, .. } = entry.key;
        let conflicts = |request: &Summary| request.key.device == device && request.key.subject.conflicts_with(subject);
        let requests_of_user = self.in_flight.iter().filter(|request| request.user == entry.pending.user).count();
        requests_of_user >= REQUESTS_PER_USER_MAX || self.in_flight.iter().any(conflicts)
    }

    /// Records that the HTTP request for a push has started.
    pub(super) fn handle_started(&mut self, entry: &Entry, now: Instant) {
        self.service_mut(entry).requests_in_flight += 1;
        self.in_flight.push(Summary::of(entry));
        self.last_attempts.insert(entry.key, now);
    }

    /// Records that the push service has given a final answer to a request, whether it accepted or refused the push.
    /// Either answer shows that the service is up.
    pub(super) fn handle_finished(&mut self, entry: Entry) {
        self.end_request(&entry);
        let service = self.service_mut(&entry);
        service.failures = None;
        service.paused_until = None;
    }

    /// Records that a request has failed temporarily, and queues the push again unless it has been failing for
    /// [`RETRY_S_MAX`]. `retry_after` is the delay that the push service has asked for.
    pub(super) fn handle_failed(&mut self, mut entry: Entry, retry_after: Option<Duration>, now: Instant) {
        self.end_request(&entry);
        self.service_mut(&entry).handle_failure(entry.pending.user, retry_after, now);

        entry.pending.is_deferred = true;
        let failing_for = now - *entry.pending.failed_at.get_or_insert(now);
        if failing_for >= seconds(RETRY_S_MAX) {
            self.dropped += 1;
            return;
        }
        // More messages may have been queued under the same key while the request was in flight.
        if let Some(later) = self.remove(entry.key) {
            entry.pending.merge(later.pending);
        }
        let mut delay = backoff(failing_for, retry_after);
        if entry.pending.priority <= Priority::SirenStop {
            // The alarm's later rounds are merged into this entry, so a long `Retry-After` would cancel them all.
            delay = delay.min(seconds(BACKOFF_S_MAX));
        }
        self.insert(Entry { due: now + delay, ..entry });
    }

    /// The change number from which a new leader would find all pushes that are not in the [`Queue::backlog`]; `None` if
    /// there are no such pushes.
    pub(super) fn cursor(&self) -> Option<u64> {
        self.unfinished().filter(|push| !push.is_deferred).filter_map(|push| push.cursor).min()
    }

    /// The pushes that may wait for long, and must therefore not hold the cursor back.
    pub(super) fn backlog(&self) -> Backlog {
        let deferred = self.unfinished().filter(|push| push.is_deferred);
        Backlog::of(deferred.filter_map(|push| Some(((push.key.device, push.key.conversation), push.cursor?))))
    }

    /// The pushes that wait or are in flight. One that waits for a service that is down counts as deferred.
    fn unfinished(&self) -> impl Iterator<Item = Summary> {
        let waiting = self.entries.values().map(|entry| {
            let is_deferred = entry.pending.is_deferred || self.services[&entry.service].is_down();
            Summary { is_deferred, ..Summary::of(entry) }
        });
        waiting.chain(self.in_flight.iter().copied())
    }

    /// Gives up the pushes that have been due for more than [`RETRY_S_MAX`]. It also frees the memory of idle services,
    /// and of attempts that are too old to delay another push.
    pub(super) fn prune(&mut self, now: Instant) {
        let is_overdue = |entry: &&Entry| entry.due + seconds(RETRY_S_MAX) < now;
        let overdue: Vec<Key> = self.entries.values().filter(is_overdue).map(|entry| entry.key).collect();
        for key in overdue {
            self.remove(key);
            self.dropped += 1;
        }
        self.last_attempts.retain(|_, last_attempt| now - *last_attempt < seconds(LARGE_ROOM_MERGE_S));
        self.services.retain(|_, service| service.requests_in_flight > 0 || service.candidates().next().is_some());
    }

    /// The pushes that could be sent next, from all services. There are none while [`REQUESTS_MAX`] requests are in
    /// flight.
    fn candidates(&self) -> impl Iterator<Item = Scheduled> {
        let has_free_slot = self.in_flight.len() < REQUESTS_MAX;
        self.services.values().filter(move |_| has_free_slot).flat_map(Service::candidates)
    }

    fn end_request(&mut self, entry: &Entry) {
        self.service_mut(entry).requests_in_flight -= 1;
        let ended = Summary::of(entry);
        if let Some(index) = self.in_flight.iter().position(|request| *request == ended) {
            self.in_flight.swap_remove(index);
        }
    }

    fn service_mut(&mut self, entry: &Entry) -> &mut Service {
        self.services.entry(entry.service.clone()).or_default()
    }

    fn insert(&mut self, entry: Entry) {
        let scheduled = Scheduled { due: entry.due, key: entry.key };
        self.service_mut(&entry).waiting[entry.pending.priority as usize].insert(scheduled);
        self.entries.insert(entry.key, entry);
    }

    fn remove(&mut self, key: Key) -> Option<Entry> {
        let entry = self.entries.remove(&key)?;
        let service = self.services.get_mut(&entry.service)?;
        service.waiting[entry.pending.priority as usize].remove(&Scheduled { due: entry.due, key });
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;

    use super::Priority::{LargeRoom, Personal, Room};
    use super::*;

    /// A queue and a simulated current time. Each user has one device, and all pushes are about one conversation.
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
                is_deferred: false,
                failed_at: None,
            };
            self.0.add(Key { device: user, conversation: 1, subject: Subject::Messages }, pending, self.1, || {
                Some(service.into())
            });
        }

        fn add_alarm(&mut self, user: u64) {
            let key = Key { device: user, conversation: 1, subject: Subject::Alarm { number: 1 } };
            self.0.add(key, Pending::alarm(user), self.1, || Some("a".into()));
        }

        fn start(&mut self) -> Vec<Entry> {
            Vec::from_iter(std::iter::from_fn(|| {
                self.0.pop(self.1).inspect(|entry| self.0.handle_started(entry, self.1))
            }))
        }

        /// Simulates `time_s` seconds in which every request succeeds, or else fails with a `Retry-After` of `retry_s`.
        /// Returns for each request the second in which it was sent, its user, and its message numbers.
        fn run(&mut self, time_s: u32, retry_s: Option<u32>) -> Vec<(u32, u64, RangeInclusive<u64>)> {
            let mut requests = Vec::new();
            for second in 0..time_s {
                for entry in self.start() {
                    requests.push((second, entry.pending.user, entry.pending.numbers.clone().unwrap()));
                    match retry_s {
                        Some(retry_s) => self.0.handle_failed(entry, Some(seconds(retry_s)), self.1),
                        None => self.0.handle_finished(entry),
                    }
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
            assert!(queue.0.last_attempts.is_empty() && queue.0.services.is_empty());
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
    fn alarm_overtakes_everything_and_waits_for_no_earlier_push() {
        let mut queue = Fixture::new();
        queue.add(100, Personal, 1, "a");
        queue.run(1, None);
        (0..100).for_each(|user| queue.add(user, Personal, 2, "a"));
        queue.add_alarm(100);
        assert_eq!(queue.start()[0].pending.priority, Priority::Alarm);
    }

    #[test]
    fn alarm_is_sent_while_its_service_is_paused() {
        let mut queue = Fixture::new();
        (0..10).for_each(|user| queue.add(user, Personal, 1, "a"));
        queue.run(1, Some(50));
        queue.add(10, Personal, 2, "a");
        queue.add_alarm(11);
        assert_eq!(Vec::from_iter(queue.start().iter().map(|entry| entry.pending.user)), [11]);
    }

    #[test]
    fn alarm_is_retried_within_a_minute_whatever_its_service_asks_for() {
        let mut queue = Fixture::new();
        queue.add_alarm(1);
        let entry = queue.start().remove(0);
        queue.0.handle_failed(entry, Some(seconds(3600)), queue.1);
        assert_eq!(queue.0.next_due(), Some(queue.1 + seconds(60)));
    }

    #[test]
    fn alarm_and_the_stop_of_a_siren_are_never_in_flight_together() {
        let mut queue = Fixture::new();
        let stop = Key { device: 1, conversation: 1, subject: Subject::SirenStop };
        queue.0.add(stop, Pending::siren_stop(1), queue.1, || Some("a".into()));
        queue.add_alarm(1);
        let [alarm] = queue.start().try_into().ok().unwrap();
        assert_eq!(alarm.pending.priority, Priority::Alarm);

        queue.0.handle_finished(alarm);
        queue.1 += seconds(1);
        assert_eq!(queue.start()[0].key, stop);
        queue.add_alarm(1);
        assert!(queue.start().is_empty());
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
    fn backlog_names_retries_and_follow_ups_until_they_are_delivered() {
        let mut queue = Fixture::new();
        queue.add(1, Personal, 4, "a");
        queue.run(1, Some(50));
        queue.add(2, Personal, 5, "a");
        queue.add(3, Personal, 5, "a");
        queue.run(1, None);
        queue.add(2, Personal, 6, "a");
        let backlog = queue.0.backlog();
        assert_eq!((queue.0.cursor(), backlog.after), (None, Some(4)));
        assert_eq!([1, 2, 3].map(|device| backlog.includes(device, 1)), [true, true, false]);

        queue.run(60, None);
        assert_eq!(queue.0.backlog(), Backlog::default());
    }

    #[test]
    fn full_queue_keeps_space_for_direct_messages() {
        let mut queue = Fixture::new();
        (0..=ENTRIES_MAX as u64 / 2).for_each(|user| queue.add(user, Room, 1, "a"));
        queue.add(u64::MAX, Personal, 1, "a");
        assert_eq!((queue.0.len(), queue.0.dropped), (ENTRIES_MAX / 2 + 1, 1));
    }
}
