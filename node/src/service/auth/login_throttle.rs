//! Login throttling ([ADR 44](../../../../docs/adr/0044-login-throttling.md)).
//!
//! Each user name has one token bucket for wrong passwords ([`WRONG_PASSWORD_RATE`]). While it is empty, attempts wait
//! for the next check. Nothing is limited by address, and a name without an account is treated like any other.
//!
//! Waiting attempts compete for the next check through a short extra delay, see [`Table::priority_delay`]. An attacker
//! cannot take every check by being the first to ask.
//!
//! The delay is checked again right before hashing, on the single password thread. Otherwise a thousand concurrent
//! attempts would all pass.
//!
//! Nodes gossip failed logins ([`GossipEvent`]), so the rate limit holds for the whole cluster. Nothing is stored: a
//! node that restarts begins with full buckets.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use node_base::env::{Clock, Entropy};
use node_base::fairness::expiring_map::ExpiringMap;
use node_base::fairness::network::Network;
use node_base::fairness::rate::{Rate, TokenBuckets};
use node_base::fairness::refusal_counts::{RefusalCounts, ReportTimer};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::limits::NAME_CHARS_MAX;
use wire::names::{found_by, plain_punctuation};
use wire::replication::rpc::GossipEvent;

use crate::connection::bridge::{ConnKey, Origin};

/// Maximum accounts, networks and pairs of them tracked for login throttling, at about 50 bytes each.
const LOGIN_THROTTLE_ENTRIES_MAX: usize = 1 << 16;

/// Time for which a node remembers wrong passwords that the owner of the account has not been told of.
const LOGINS_REMEMBERED_FOR: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// Maximum failed and successful logins queued for gossip to other nodes. Far fewer are checked per second.
const GOSSIPED_LOGIN_ATTEMPTS_MAX: usize = 1024;

/// Wrong passwords for one user name: five at once, then one every 1.5 seconds. A lower rate would slow guessing
/// further, but the owner of an attacked account waits for the same checks.
const WRONG_PASSWORD_RATE: Rate = Rate::over(5, 2, 3);

/// Wrong passwords from one network, for any names, above which they are logged. They are not limited.
const UNLOGGED_RATE: Rate = Rate::over(100, 10, 60);

/// Longest lockout between two checks for one user name on one node. Attacks on twenty nodes at once would reach it.
const LOCKOUT_MAX: Duration = Duration::from_secs(30);

/// Time for which a wrong password lowers the priority of its source. It ends, so that nobody starves after a typo.
const PENALTY_TIME: Duration = Duration::from_secs(30);

/// Extra delay for each level of priority. It is well above the jitter of timers.
const PRIORITY_STEP: Duration = Duration::from_millis(100);

/// Account that a password is given for, as a hash of its name. All spellings of a name give the same target, and the
/// account need not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(in crate::service) struct AccountHash(u64);

impl AccountHash {
    pub(in crate::service) fn of(name: &str) -> AccountHash {
        // No account has a longer name, so all of these may share one target.
        let name = if name.len() > 4 * NAME_CHARS_MAX {
            String::new()
        } else {
            found_by(name).chars().map(plain_punctuation).collect()
        };
        let [a, b, c, d, e, f, g, h, ..] = <[u8; 32]>::from(Sha256::digest(name));
        AccountHash(u64::from_be_bytes([a, b, c, d, e, f, g, h]))
    }
}

/// Source of a login attempt, as far as a node can identify it.
#[derive(Debug, Clone, Copy)]
pub(in crate::service) struct AttemptSource {
    pub(in crate::service) origin: Origin,
    /// Device that belongs to the account; 0 if there is none.
    pub(in crate::service) device: u64,
}

/// What is penalized after a wrong password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum PenaltyKey {
    /// Any device of the account. They count as one, because whoever has one of them can list the others.
    Device(AccountHash),
    Network(AccountHash, Network),
    Connection(ConnKey),
}

/// Login throttling state for all accounts. Clones share it.
#[derive(Clone)]
pub(crate) struct LoginThrottle {
    clock: Clock,
    entropy: Entropy,
    table: Arc<Mutex<Table>>,
}

/// Numbers of wrong and refused passwords since the start of this process, as the operator's report names them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Counts {
    /// Passwords that were checked and wrong.
    #[serde(rename = "failed_logins")]
    pub wrong: u64,
    /// Attempts that timed out on a throttled account, and were refused without a password check.
    #[serde(rename = "refused_guesses")]
    pub refused: u64,
}

/// One attempt to give the password of an account.
#[derive(Clone)]
pub(in crate::service) struct LoginAttempt {
    login_throttle: LoginThrottle,
    target: AccountHash,
    source: AttemptSource,
    /// Name of the account; `None` if there is no such account.
    pub(in crate::service) name: Option<Box<str>>,
}

impl LoginAttempt {
    /// Time until this attempt may be checked. A wrong password of somebody else may extend it.
    pub(in crate::service) fn delay(&self) -> Duration {
        self.login_throttle.lock().delay(self.target, self.source, self.login_throttle.clock.monotonic())
    }

    /// Whether the connection gave a wrong password, for any name, within [`PENALTY_TIME`].
    pub(in crate::service) fn connection_has_failed(&self) -> bool {
        let key = PenaltyKey::Connection(self.source.origin.connection);
        self.login_throttle.lock().failed.get(&key, self.login_throttle.clock.monotonic()).is_some()
    }

    /// Counts this attempt as wrong.
    pub(in crate::service) fn was_wrong(&self) {
        // Without randomness the order of waiting attempts is predictable, and the rate still holds.
        let seed = self.login_throttle.entropy.bytes().map_or(0, u64::from_le_bytes);
        self.login_throttle.lock().wrong(
            self.target,
            self.source,
            self.name.as_deref(),
            seed,
            self.login_throttle.clock.monotonic(),
        );
    }

    /// Counts this attempt as refused without a check.
    pub(in crate::service) fn was_refused(&self) {
        self.login_throttle.lock().counts.refused += 1;
    }
}

impl LoginThrottle {
    /// Creates a throttle with no recorded attempts.
    pub(in crate::service) fn new(clock: Clock, entropy: Entropy) -> LoginThrottle {
        LoginThrottle { clock, entropy, table: Arc::default() }
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins an attempt. Nothing is counted yet.
    pub(in crate::service) fn attempt(&self, target: AccountHash, source: AttemptSource) -> LoginAttempt {
        LoginAttempt { login_throttle: self.clone(), target, source, name: None }
    }

    /// Lifts the lockout and refills the bucket of an account whose password was reset at `reset_ms`, once for each reset.
    pub(in crate::service) fn note_reset(&self, target: AccountHash, reset_ms: u64) {
        let now = self.clock.monotonic();
        let mut table = self.lock();
        if std::mem::replace(table.resets.touch(target, now), reset_ms) != reset_ms {
            table.buckets.refill(&target);
            table.lockouts.remove(&target);
        }
    }

    /// Records an invalid token or invitation code for the log.
    pub(in crate::service) fn note_invalid_token(&self, network: Network) {
        self.lock().invalid_tokens.note(network);
    }

    /// Returns how many wrong passwords the owner has not been notified of, and sets the count to 0 on all nodes. The
    /// caller must notify the owner.
    pub(in crate::service) fn take_missed(&self, target: AccountHash) -> u32 {
        self.lock().take_missed(target)
    }

    /// Takes the pending gossip for the other nodes.
    pub(in crate::service) fn take_gossip(&self) -> Vec<GossipEvent> {
        std::mem::take(&mut self.lock().gossip)
    }

    /// Applies gossip from another node; messages about other subjects are ignored.
    pub(in crate::service) fn handle_gossip(&self, gossip: &[GossipEvent]) {
        self.lock().handle_gossip(gossip, self.clock.monotonic());
    }

    /// Returns the numbers since the start of this process.
    pub(in crate::service) fn counts(&self) -> Counts {
        self.lock().counts
    }

    /// Logs suspicious wrong passwords and invalid tokens, each at most once a minute. The service calls this every
    /// second.
    ///
    /// The line never contains passwords, and names only of accounts that exist. People sometimes type a password into
    /// the name field.
    pub(in crate::service) fn report(&self, now: Instant) {
        let passwords = self.lock().report(now);
        if let Some(Report { wrong, accounts, networks }) = passwords {
            tracing::warn!(wrong, ?accounts, ?networks, "many failed logins: possible password guessing");
        }
        let tokens = self.lock().invalid_tokens.poll_report(now);
        if let Some((refused, networks)) = tokens {
            tracing::warn!(refused, ?networks, "invalid tokens were refused");
        }
    }
}

/// Encodes a network as the first address in it, in IPv6 form (IPv4 is mapped).
fn octets(network: Network) -> [u8; 16] {
    match network {
        Network::V4(octets) => std::net::Ipv4Addr::from(octets).to_ipv6_mapped().octets(),
        Network::V6(prefix) => {
            let mut octets = [0; 16];
            octets[..8].copy_from_slice(&prefix);
            octets
        }
    }
}

struct Table {
    /// Wrong passwords on all nodes.
    buckets: TokenBuckets<AccountHash>,
    /// Lockouts after wrong passwords on this node.
    lockouts: ExpiringMap<AccountHash, Option<Lockout>>,
    failed: ExpiringMap<PenaltyKey, ()>,
    unlogged: TokenBuckets<Network>,
    /// Wrong passwords that the owners have not been notified of.
    missed: ExpiringMap<AccountHash, Missed>,
    /// Time of the last password reset that has lifted a lockout.
    resets: ExpiringMap<AccountHash, u64>,
    gossip: Vec<GossipEvent>,
    counts: Counts,
    suspicious_accounts: RefusalCounts<AccountHash>,
    suspicious_networks: NetworkLog,
    invalid_tokens: NetworkLog,
}

/// Time in which this node checks no password for a user name.
#[derive(Clone, Copy)]
struct Lockout {
    until: Instant,
    /// Random number that orders the attempts of the same priority.
    seed: u64,
}

#[derive(Default)]
struct Missed {
    count: u32,
    /// Name of the account; empty if this node has checked no password for it.
    name: Box<str>,
}

impl Default for Table {
    fn default() -> Table {
        Table {
            buckets: TokenBuckets::new(WRONG_PASSWORD_RATE),
            lockouts: ExpiringMap::new(2 * LOCKOUT_MAX, LOGIN_THROTTLE_ENTRIES_MAX),
            failed: ExpiringMap::new(PENALTY_TIME, LOGIN_THROTTLE_ENTRIES_MAX),
            unlogged: TokenBuckets::new(UNLOGGED_RATE),
            missed: ExpiringMap::new(LOGINS_REMEMBERED_FOR, LOGIN_THROTTLE_ENTRIES_MAX),
            resets: ExpiringMap::new(LOGINS_REMEMBERED_FOR, LOGIN_THROTTLE_ENTRIES_MAX),
            gossip: Vec::new(),
            counts: Counts::default(),
            suspicious_accounts: RefusalCounts::default(),
            suspicious_networks: NetworkLog::default(),
            invalid_tokens: NetworkLog::default(),
        }
    }
}

impl Table {
    fn delay(&self, target: AccountHash, source: AttemptSource, now: Instant) -> Duration {
        let Some((_, &Some(Lockout { until, seed }))) = self.lockouts.get(&target, now) else { return Duration::ZERO };
        (until + self.priority_delay(target, source, seed, now)).saturating_duration_since(now)
    }

    /// Extra delay after a lockout. A device of the account comes first, then subnets without a recent wrong password,
    /// then connections without one.
    ///
    /// Ties are broken randomly, with one draw for each connection and lockout. With first come, first served and a
    /// bounded wait, a few attackers could time their requests so that one of them is always the oldest.
    fn priority_delay(&self, target: AccountHash, source: AttemptSource, seed: u64, now: Instant) -> Duration {
        let has_failed = |key| self.failed.get(&key, now).is_some();
        if source.device != 0 && !has_failed(PenaltyKey::Device(target)) {
            return Duration::ZERO;
        }
        let Origin { network, connection } = source.origin;
        let level = 1
            + u32::from(has_failed(PenaltyKey::Network(target, network)))
            + u32::from(has_failed(PenaltyKey::Connection(connection)));
        let mut draw = DefaultHasher::new();
        (seed, connection).hash(&mut draw);
        // Half of each step stays free, so that a late timer does not mix up the levels.
        PRIORITY_STEP * level + PRIORITY_STEP / 2 * u32::from(draw.finish() as u8) / 256
    }

    fn wrong(&mut self, target: AccountHash, source: AttemptSource, name: Option<&str>, seed: u64, now: Instant) {
        let AttemptSource { origin: Origin { network, connection }, device } = source;
        self.counts.wrong += 1;
        self.buckets.force_take(target, 1, now);
        // Only a wrong password on this node starts a lockout here; those on other nodes make it longer. If they
        // started one too, an attacker at a node with slightly earlier checks would starve everybody at this node.
        let lockout = self.buckets.check(&target, now).err();
        if let Some(lockout) = lockout {
            *self.lockouts.touch(target, now) = Some(Lockout { until: now + lockout.min(LOCKOUT_MAX), seed });
        }
        self.failed.touch(PenaltyKey::Network(target, network), now);
        self.failed.touch(PenaltyKey::Connection(connection), now);
        if device != 0 {
            self.failed.touch(PenaltyKey::Device(target), now);
        }
        if self.unlogged.take(network, 1, now).is_err() || lockout.is_some() {
            self.suspicious_accounts.note(target);
            self.suspicious_networks.note(network);
        }
        self.queue_gossip(GossipEvent::LoginFailed { account: target.0, network: octets(network), device });
        if let Some(name) = name {
            let missed = self.missed.touch(target, now);
            missed.count += 1;
            if missed.name.is_empty() {
                missed.name = name.into();
            }
        }
    }

    fn handle_gossip(&mut self, gossip: &[GossipEvent], now: Instant) {
        for item in gossip {
            match *item {
                GossipEvent::LoginFailed { account, .. } => {
                    self.buckets.force_take(AccountHash(account), 1, now);
                    self.missed.touch(AccountHash(account), now).count += 1;
                }
                GossipEvent::Notified { account } => drop(self.missed.remove(&AccountHash(account))),
                _ => {}
            }
        }
    }

    fn take_missed(&mut self, target: AccountHash) -> u32 {
        let missed = self.missed.remove(&target).unwrap_or_default().count;
        if missed > 0 {
            self.queue_gossip(GossipEvent::Notified { account: target.0 });
        }
        missed
    }

    fn queue_gossip(&mut self, item: GossipEvent) {
        // A full queue drops the message, so the other nodes count a little less.
        if self.gossip.len() < GOSSIPED_LOGIN_ATTEMPTS_MAX {
            self.gossip.push(item);
        }
    }

    fn report(&mut self, now: Instant) -> Option<Report> {
        let (wrong, networks) = self.suspicious_networks.poll_report(now)?;
        let name = |target| self.missed.get(&target, now).map(|(_, missed)| missed.name.clone());
        let accounts = self.suspicious_accounts.take().into_iter().filter_map(name).filter(|name| !name.is_empty());
        Some(Report { wrong, accounts: accounts.collect(), networks })
    }
}

/// Events by network since the last line in the log.
#[derive(Default)]
struct NetworkLog {
    report_timer: ReportTimer,
    networks: RefusalCounts<Network>,
}

impl NetworkLog {
    fn note(&mut self, network: Network) {
        self.networks.note(network);
    }

    /// Takes the number of events and their most frequent networks, if a line is due.
    fn poll_report(&mut self, now: Instant) -> Option<(u64, Vec<Network>)> {
        let count = self.networks.count();
        self.report_timer.poll(count, now).then(|| (count, self.networks.take()))
    }
}

/// Content of one line in the log.
#[derive(Debug, PartialEq, Eq)]
struct Report {
    wrong: u64,
    accounts: Vec<Box<str>>,
    networks: Vec<Network>,
}

impl fmt::Debug for LoginThrottle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LoginThrottle(..)")
    }
}

#[cfg(test)]
mod tests;
