//! The clients' clocks, as a second opinion on those of the servers (docs/adr/0071).
//!
//! Without NTP the servers drift together, and only one-time codes show it, by being refused. Phones and laptops usually
//! know the time. But anybody can send any time, so it serves for the diagnosis and for nothing else.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use node_base::env::rough_duration;

/// Difference from which a one-time code can be refused, in milliseconds: one step of RFC 6238.
const SKEW_MS_MAX: u64 = 30_000;

/// Most users whose clocks are remembered.
const USERS_MAX: usize = 64;

/// Time after which a reading is forgotten, because this machine's drift since then is unknown.
const READING_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// First sentence of a [`Skew::warning`].
pub(super) const TITLE: &str = "The servers' clocks may be wrong";

/// A reading of a client's clock.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClientClock {
    time_ms: u64,
    read_at: Instant,
}

impl ClientClock {
    /// The clock of a client whose hello has just arrived with `time_ms`; `None` if that is 0.
    pub(super) fn new(time_ms: u64, now: Instant) -> Option<ClientClock> {
        (time_ms != 0).then_some(ClientClock { time_ms, read_at: now })
    }

    /// How the servers' time differs from this clock; `None` if one-time codes tolerate the difference.
    pub(super) fn skew(self, server_ms: u64, now: Instant) -> Option<Skew> {
        Skew::of(self.servers_ahead_ms(server_ms, now))
    }

    fn servers_ahead_ms(self, server_ms: u64, now: Instant) -> i128 {
        let passed_ms = now.saturating_duration_since(self.read_at).as_millis() as i128;
        i128::from(server_ms) - (i128::from(self.time_ms) + passed_ms)
    }
}

/// A difference of the servers' time from the clients'. It displays like `90 s behind`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Skew {
    ms: u64,
    is_ahead: bool,
}

impl Skew {
    fn of(servers_ahead_ms: i128) -> Option<Skew> {
        let ms = u64::try_from(servers_ahead_ms.unsigned_abs()).unwrap_or(u64::MAX);
        (ms > SKEW_MS_MAX).then_some(Skew { ms, is_ahead: servers_ahead_ms > 0 })
    }

    /// Warning for administrators and operators. `compared_with` names the devices whose clocks differ.
    pub(super) fn warning(self, compared_with: &str) -> String {
        format!(
            "{TITLE}. They are {self} {compared_with}, so right one-time codes can be refused. \
             Set the clocks, and give the servers a time source such as NTP"
        )
    }
}

impl fmt::Display for Skew {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", rough_duration(self.ms), if self.is_ahead { "ahead of" } else { "behind" })
    }
}

/// What the clients' clocks say about the servers' time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Opinion {
    /// Fewer than two users have sent their time.
    TooFew,
    /// No majority of the users differs in one direction.
    Agrees,
    /// Most users differ by at least this much.
    Differs(Skew),
}

/// The latest reading for each of the users who have logged in last. Clones share them.
#[derive(Debug, Clone, Default)]
pub(super) struct ClientClocks(Arc<Mutex<BTreeMap<u64, ClientClock>>>);

impl ClientClocks {
    /// Records the clock of a device on which `user` has logged in. A user has one vote, however many devices.
    pub(super) fn note(&self, user: u64, clock: ClientClock) {
        let mut readings = self.lock();
        readings.insert(user, clock);
        if readings.len() > USERS_MAX
            && let Some((&oldest, _)) = readings.iter().min_by_key(|(_, reading)| reading.read_at)
        {
            readings.remove(&oldest);
        }
    }

    /// Compares the readings with the servers' present time, so that the opinion changes as soon as that is corrected.
    pub(super) fn opinion(&self, server_ms: u64, now: Instant) -> Opinion {
        let mut readings = self.lock();
        readings.retain(|_, reading| now.saturating_duration_since(reading.read_at) < READING_LIFETIME);
        if readings.len() < 2 {
            return Opinion::TooFew;
        }
        let mut ahead_ms = Vec::from_iter(readings.values().map(|reading| reading.servers_ahead_ms(server_ms, now)));
        ahead_ms.sort_unstable();
        // Of two medians the one nearer to zero counts, so that a tie is no majority.
        let median = 0.clamp(ahead_ms[(ahead_ms.len() - 1) / 2], ahead_ms[ahead_ms.len() / 2]);
        Skew::of(median).map_or(Opinion::Agrees, Opinion::Differs)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, ClientClock>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::{Clock, WRITTEN_MS};

    use super::*;

    /// The opinion of users whose clocks are so many seconds ahead of the servers', after some time.
    fn opinion(ahead_s: &[i64], after: Duration) -> Opinion {
        let start = Clock::system().monotonic();
        let clocks = ClientClocks::default();
        for (user, ahead_s) in (1..).zip(ahead_s) {
            let time_ms = WRITTEN_MS.saturating_add_signed(ahead_s.saturating_mul(1000));
            clocks.note(user, ClientClock::new(time_ms, start).unwrap());
        }
        assert!(clocks.lock().len() <= USERS_MAX);
        clocks.opinion(WRITTEN_MS + after.as_millis() as u64, start + after)
    }

    #[test]
    fn only_a_majority_of_users_casts_doubt_on_the_servers() {
        let hour = Duration::from_secs(3600);
        let behind_90_s = Opinion::Differs(Skew { ms: 90_000, is_ahead: false });
        assert_eq!(opinion(&[90], hour), Opinion::TooFew);
        assert_eq!(opinion(&[90, 95], hour), behind_90_s);
        assert_eq!(opinion(&[0, 90, i64::MAX], hour), behind_90_s);
        assert_eq!(opinion(&[90; 100], hour), behind_90_s);
        assert_eq!(opinion(&[90, 95], READING_LIFETIME), Opinion::TooFew);
        for ahead_s in [&[0, 900][..], &[-900, 900], &[25, 30], &[0, 1, 900]] {
            assert_eq!(opinion(ahead_s, hour), Opinion::Agrees, "{ahead_s:?}");
        }
    }
}
