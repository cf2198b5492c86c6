//! Per-account and per-subnet rate limits, and the other service settings that can be reloaded at runtime.
//!
//! A token bucket's burst covers one person's busy hour, and it refills faster than a person can act. So only a program
//! can empty it. Each refusal includes a retry delay. Reasons and figures are in [ADR
//! 26](../../../docs/adr/0026-rate-limits-disk-reserve-and-quotas.md). Each node counts separately.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use node_base::env::Clock;
use node_base::fairness::expiring_map::ExpiringMap;
use node_base::fairness::network::Network;
use node_base::fairness::rate::{Rate, RateKind, RateLimited, Rates, TokenBuckets};
use node_base::fairness::refusal_counts::{RefusalCounts, ReportTimer};
use node_base::limits::RETRY_AT_RATE_MIN;
use wire::limits::{CALL_RINGING_MS, SIGNAL_TTL_MS};
use wire::replication::command::Reach;

/// Bytes of text that count as a further write. So 100 writes a second are at most 400 KiB.
const TEXT_BYTES_PER_WRITE: usize = 4 << 10;

/// Beginnings and ends of typing by one person in one conversation that others are notified of.
const TYPING_RATE: Rate = Rate::per_second(2, 1);

/// Typing events of one room that a node pushes. Nobody can follow more.
const ROOM_TYPING_RATE: Rate = Rate::per_second(5, 5);

/// Alarms, answers and blanks of one user that bypass the rate limit on writes. The burst lets a client resolve a full
/// pipeline of rate-limited writes, and a moderator answer for a class.
const URGENT_WRITE_RATE: Rate = Rate::per_second(2 * wire::limits::PIPELINE_MAX as u32, 10);

/// Messages of one user to alarm rooms that are stored although a rate limit, the quota or the disk would refuse them.
const POSSIBLE_ALARM_RATE: Rate = Rate::over(3, 1, 60);

/// Signals of one user, in units of [`SIGNAL_BYTES_PER_UNIT`]. The burst covers joining a full call, which takes a few offers
/// for each of five people. The rate covers repeating those, and is at most 40 KiB a second.
const SIGNAL_RATE: Rate = Rate::per_second(200, 20);

/// Bytes of data that count as a further signal.
const SIGNAL_BYTES_PER_UNIT: usize = 2 << 10;

/// Signals of one user in one conversation that are not for a single endpoint. A client sends one every two seconds.
const SIGNAL_TO_ALL_RATE: Rate = Rate::per_second(15, 2);

/// New calls of one user to another.
const NEW_CALL_RATE: Rate = Rate::over(3, 3, 60);

/// Time after which a call that is still ringing counts as a new one.
const RINGING_MAX: Duration = Duration::from_millis(CALL_RINGING_MS + SIGNAL_TTL_MS);

/// Ringing calls that a node remembers, at some 50 bytes each.
const RINGING_COUNT_MAX: usize = 10_000;

/// Members of a room for which a write there counts once more. So 100 writes a second are 9 in the largest room.
const MEMBERS_PER_WRITE: u64 = 500;

/// Time for which a node remembers that it has counted a conversation as new.
const OPENED_KEPT_FOR: Duration = Duration::from_secs(60 * 60);

/// Conversations that it remembers, at some 50 bytes each.
const OPENED_COUNT_MAX: usize = 10_000;

/// All buckets of this node. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct RateLimits {
    clock: Clock,
    state: Arc<Mutex<LimiterState>>,
}

#[derive(Debug)]
struct LimiterState {
    rates: Rates,
    signups: TokenBuckets<Network>,
    conversations: TokenBuckets<u64>,
    writes: TokenBuckets<u64>,
    requests: TokenBuckets<u64>,
    /// Keys are the device, and whether its token was already replaced.
    resumes: TokenBuckets<(u64, bool)>,
    /// Conversations that were already counted as new. Both opening one and its first message look like a creation.
    opened: ExpiringMap<u64, ()>,
    /// Keys are the user, the conversation, and `true` for the beginning or `false` for the end of typing.
    typing: TokenBuckets<(u64, u64, bool)>,
    room_typing: TokenBuckets<u64>,
    urgent_writes: TokenBuckets<u64>,
    possible_alarms: TokenBuckets<u64>,
    signals: TokenBuckets<u64>,
    /// Keys are the user and the conversation, as in `new_calls` and `ringing`.
    signals_to_all: TokenBuckets<(u64, u64)>,
    new_calls: TokenBuckets<(u64, u64)>,
    /// Id of the latest call that was counted as new.
    ringing: ExpiringMap<(u64, u64), u64>,
    refused_users: RefusalCounts<u64>,
    refused_networks: RefusalCounts<Network>,
    report_timer: ReportTimer,
}

/// Accounts and subnets that exceeded a rate limit, for one log line.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Offenders {
    /// Number of refused requests, including those of accounts and networks that are not listed.
    pub(crate) refused: u64,
    /// Accounts with the most refused requests.
    pub(crate) users: Vec<u64>,
    /// Networks with the most refused sign-ups and resumes.
    pub(crate) networks: Vec<Network>,
}

impl RateLimits {
    pub(crate) fn new(rates: Rates, clock: Clock) -> RateLimits {
        let state = LimiterState {
            rates,
            signups: TokenBuckets::new(rates.signups),
            conversations: TokenBuckets::new(rates.conversations),
            writes: TokenBuckets::new(rates.writes),
            requests: TokenBuckets::new(rates.requests),
            resumes: TokenBuckets::new(rates.requests),
            opened: ExpiringMap::new(OPENED_KEPT_FOR, OPENED_COUNT_MAX),
            typing: TokenBuckets::new(TYPING_RATE),
            room_typing: TokenBuckets::new(ROOM_TYPING_RATE),
            urgent_writes: TokenBuckets::new(URGENT_WRITE_RATE),
            possible_alarms: TokenBuckets::new(POSSIBLE_ALARM_RATE),
            signals: TokenBuckets::new(SIGNAL_RATE),
            signals_to_all: TokenBuckets::new(SIGNAL_TO_ALL_RATE),
            new_calls: TokenBuckets::new(NEW_CALL_RATE),
            ringing: ExpiringMap::new(RINGING_MAX, RINGING_COUNT_MAX),
            refused_users: RefusalCounts::default(),
            refused_networks: RefusalCounts::default(),
            report_timer: ReportTimer::default(),
        };
        RateLimits { clock, state: Arc::new(Mutex::new(state)) }
    }

    /// Replaces the rates. If they change, the buckets start full.
    pub(crate) fn set_rates(&self, rates: Rates) {
        let mut state = self.state();
        let Rates { signups, conversations, writes, requests } = rates;
        if rates != state.rates {
            state.signups = TokenBuckets::new(signups);
            state.conversations = TokenBuckets::new(conversations);
            state.writes = TokenBuckets::new(writes);
            state.requests = TokenBuckets::new(requests);
            state.resumes = TokenBuckets::new(requests);
        }
        state.rates = rates;
    }

    /// Checks whether `network` may create another account now. Only [`RateLimits::sign_up`] takes one from the bucket.
    pub(crate) fn may_sign_up(&self, network: Network) -> Result<(), RateLimited> {
        self.with(RateKind::Signups, |state, now| {
            state.signups.check(&network, now).inspect_err(|_| state.refused_networks.note(network))
        })
    }

    /// Takes one sign-up from the bucket of `network`.
    ///
    /// # Errors
    /// [`RateLimited`] when the bucket is empty. The same holds for [`RateLimits::write`] and [`RateLimits::request`].
    pub(crate) fn sign_up(&self, network: Network) -> Result<(), RateLimited> {
        self.with(RateKind::Signups, |state, now| {
            let taken = state.signups.take(network, 1, now);
            taken.inspect_err(|_| state.refused_networks.note(network))
        })
    }

    /// Undoes [`RateLimits::sign_up`], because the client has to retry.
    pub(crate) fn refund_sign_up(&self, network: Network) {
        self.state().signups.refund(&network, 1);
    }

    /// Takes the cost of a log entry that a token of `device` causes. Replaced tokens have a bucket of their own, so
    /// that a thief who resumes all the time cannot keep the reuse from being detected.
    pub(crate) fn resume(&self, network: Network, device: u64, is_replaced: bool) -> Result<(), RateLimited> {
        self.with(RateKind::Requests, |state, now| {
            state.resumes.take((device, is_replaced), 1, now).inspect_err(|_| state.refused_networks.note(network))
        })
    }

    /// Checks whether `user` may begin another conversation now. Only [`RateLimits::opened`] takes one from the bucket.
    pub(crate) fn may_open(&self, user: u64) -> Result<(), RateLimited> {
        self.with(RateKind::Conversations, |state, now| state.conversations.check(&user, now))
    }

    /// Notes that `user` was refused a new conversation.
    pub(crate) fn note_refused(&self, user: u64) {
        self.state().refused_users.note(user);
    }

    /// Takes the cost of a write with this much text from the bucket of `user`.
    pub(crate) fn write(&self, user: u64, text_bytes: usize) -> Result<(), RateLimited> {
        self.with(RateKind::Writes, |state, now| {
            let taken = state.writes.take(user, write_units(text_bytes), now);
            taken.inspect_err(|_| state.refused_users.note(user))
        })
    }

    /// Takes a new conversation from the bucket of `user`, once. The caller does this after the write, because only the
    /// outcome shows whether the conversation is new.
    pub(crate) fn opened(&self, user: u64, conversation: u64) {
        let now = self.clock.monotonic();
        let mut state = self.state();
        if state.opened.get(&conversation, now).is_none() {
            state.opened.touch(conversation, now);
            state.conversations.force_take(user, 1, now);
        }
    }

    /// Takes further units for a write that was admitted. The bucket of `user` may go into debt.
    pub(crate) fn charge_writes(&self, user: u64, units: u32) {
        self.state().writes.force_take(user, units, self.clock.monotonic());
    }

    /// Charges `user` for the people whom a write with this much text has reached. Only its outcome shows how many they
    /// are, so the buckets may go into debt. Each added user counts as a new conversation.
    pub(crate) fn reached(&self, user: u64, text_bytes: usize, Reach { notified, added }: Reach) {
        let now = self.clock.monotonic();
        let mut state = self.state();
        state.writes.force_take(user, write_units(text_bytes) * (notified / MEMBERS_PER_WRITE) as u32, now);
        state.conversations.force_take(user, added as u32, now);
    }

    /// Whether another urgent write of `user` bypasses the rate limit on writes.
    pub(crate) fn allow_urgent_write(&self, user: u64) -> bool {
        self.with(RateKind::Writes, |state, now| state.urgent_writes.take(user, 1, now)).is_ok()
    }

    /// Whether another message of `user` to an alarm room bypasses the limits.
    pub(crate) fn allow_possible_alarm(&self, user: u64) -> bool {
        self.with(RateKind::Writes, |state, now| state.possible_alarms.take(user, 1, now)).is_ok()
    }

    /// Whether this node pushes another typing event of a room.
    pub(crate) fn allow_room_typing(&self, room: u64) -> bool {
        self.with(RateKind::Requests, |state, now| state.room_typing.take(room, 1, now)).is_ok()
    }

    /// Takes the cost of a request from the bucket of `user`; a small request costs one unit.
    pub(crate) fn request(&self, user: u64, units: u32) -> Result<(), RateLimited> {
        self.with(RateKind::Requests, |state, now| {
            let taken = state.requests.take(user, units, now);
            taken.inspect_err(|_| state.refused_users.note(user))
        })
    }

    /// Whether others are notified that `user` begins or ends typing. Typing events beyond [`TYPING_RATE`] are
    /// dropped, because they contain nothing new.
    pub(crate) fn allow_typing(&self, user: u64, conversation: u64, on: bool) -> bool {
        self.with(RateKind::Requests, |state, now| state.typing.take((user, conversation, on), 1, now)).is_ok()
    }

    /// Takes the cost of a signal with this much data from the bucket of `user`. Signals have buckets of their own, so a
    /// flood of them leaves the user's other requests alone.
    pub(crate) fn signal(&self, user: u64, data_bytes: usize) -> Result<(), RateLimited> {
        let units = 1 + u32::try_from(data_bytes / SIGNAL_BYTES_PER_UNIT).expect("a request has a bound");
        self.with(RateKind::Requests, |state, now| {
            state.signals.take(user, units, now).inspect_err(|_| state.refused_users.note(user))
        })
    }

    /// Takes the further cost of a signal that reaches people who are not in the call.
    pub(crate) fn signal_to_all(&self, user: u64, conversation: u64) -> Result<(), RateLimited> {
        self.with(RateKind::Requests, |state, now| {
            state.signals_to_all.take((user, conversation), 1, now).inspect_err(|_| state.refused_users.note(user))
        })
    }

    /// Whether `user` may ring for the call with the id `call`. Only its first `ring` counts towards [`NEW_CALL_RATE`].
    pub(crate) fn allow_ring(&self, user: u64, conversation: u64, call: u64) -> bool {
        let now = self.clock.monotonic();
        let mut state = self.state();
        let key = (user, conversation);
        if state.ringing.get(&key, now).is_some_and(|(_, &ringing)| ringing == call) {
            return true;
        }
        let is_allowed = state.new_calls.take(key, 1, now).is_ok();
        if is_allowed {
            *state.ringing.touch(key, now) = call;
        }
        is_allowed
    }

    /// Returns the refusals since the last report, or `None` if there are none or the last report is too recent.
    pub(crate) fn report(&self, now: Instant) -> Option<Offenders> {
        let mut state = self.state();
        let refused = state.refused_users.count() + state.refused_networks.count();
        if !state.report_timer.poll(refused, now) {
            return None;
        }
        Some(Offenders { refused, users: state.refused_users.take(), networks: state.refused_networks.take() })
    }

    fn with(
        &self,
        kind: RateKind,
        take: impl FnOnce(&mut LimiterState, Instant) -> Result<(), Duration>,
    ) -> Result<(), RateLimited> {
        // A client that retried as soon as one unit is back would be refused again at once, hence the minimum.
        take(&mut self.state(), self.clock.monotonic())
            .map_err(|missing| RateLimited { kind, after: missing.max(RETRY_AT_RATE_MIN) })
    }

    fn state(&self) -> MutexGuard<'_, LimiterState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Units that one write takes from the bucket of writes.
fn write_units(text_bytes: usize) -> u32 {
    1 + u32::try_from(text_bytes / TEXT_BYTES_PER_WRITE).expect("a text has a bound")
}

#[cfg(test)]
mod tests {
    use node_base::fairness::rate::Rate;
    use node_base::limits::REFUSALS_LOG_INTERVAL;

    use super::*;

    fn at(rates: Rates) -> RateLimits {
        RateLimits::new(rates, Clock::system())
    }

    #[test]
    fn a_long_text_counts_as_several_writes() {
        let check = |bytes, expected| assert_eq!(write_units(bytes), expected, "{bytes} bytes");
        check(1, 1);
        check(TEXT_BYTES_PER_WRITE - 1, 1);
        check(TEXT_BYTES_PER_WRITE, 2);
        check(wire::limits::MESSAGE_TEXT_BYTES_MAX, 17);
    }

    #[test]
    fn offenders_are_reported_once_a_minute() {
        let rate_limits = at(Rates { requests: Rate::over(1, 1, 3600), ..Rates::OFF });
        let now = rate_limits.clock.monotonic();
        assert_eq!(rate_limits.report(now), None);
        for user in [1, 2, 2, 2] {
            let _ = rate_limits.request(user, 1);
        }
        assert_eq!(rate_limits.report(now), Some(Offenders { refused: 2, users: vec![2], networks: vec![] }));
        assert!(rate_limits.request(2, 1).is_err());
        assert_eq!(rate_limits.report(now), None);
        assert!(rate_limits.report(now + REFUSALS_LOG_INTERVAL).is_some());
    }

    #[test]
    fn buckets_reset_only_when_rates_change() {
        let rate_limits = at(Rates { requests: Rate::over(1, 1, 3600), ..Rates::OFF });
        assert_eq!(rate_limits.request(1, 1), Ok(()));
        let same = rate_limits.state().rates;
        rate_limits.set_rates(same);
        assert!(rate_limits.request(1, 1).is_err());
        rate_limits.set_rates(Rates::OFF);
        assert_eq!(rate_limits.request(1, 1000), Ok(()));
    }
}
