//! Tunables. Tests shrink them so that log purges, snapshots and pruning happen within seconds. Tests can also lower
//! the supported cluster version.
//!
//! They are process-wide. Operators cannot change them: replicas that keep different numbers of outcomes would diverge.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU16, Ordering};

use serde::{Deserialize, Serialize};
use wire::limits::{IDLE_TIMEOUT_MS_MAX, OUTCOMES_KEPT, RUN_COMMANDS_MAX};
use wire::replication::command::CLUSTER_VERSION;

use crate::limits::DEVICE_EXPIRY_INTERVAL;

/// Bytes of entries at which a job of the apply thread is full. Further ones stay in the log until it is done.
pub const APPLY_BYTES_MAX: usize = 8 << 20;

/// WAL size that triggers a checkpoint: rare enough to cost little, and small enough to take milliseconds.
const CHECKPOINT_BYTES: u32 = 4 << 20;

/// Bytes of the newest log entries that are kept in memory. They are several full batches for followers that keep up,
/// and little beside the 40 MB that a node may occupy.
const LOG_CACHE_BYTES: usize = 6 << 20;

/// Log entries between two durable checkpoints of the state. The log is purged up to a checkpoint, except for
/// [`LOG_KEPT_ENTRIES`].
const SNAPSHOT_ENTRIES: u64 = 4096;

/// Log entries that are kept before a checkpoint, so that a follower that was away for a moment needs no snapshot.
const LOG_KEPT_ENTRIES: u64 = 8192;

/// Cost of Argon2id (RFC 9106): memory in KiB, passes, and lanes.
pub type Argon2Cost = (u32, u32, u32);

/// The lowest cost that Argon2id allows. Only tests use it.
pub const INSECURE_COST: Argon2Cost = (8, 1, 1);

/// Values of the tunables. None may exceed its value in [`Tunables::DEFAULT`], whose constants give the rationale.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tunables {
    /// Entries between two snapshots.
    pub snapshot_entries: u64,
    /// Entries that stay in the log before the newest snapshot.
    pub log_kept_entries: u64,
    /// Fewest entries that are purged at once.
    pub purged_entries_min: u64,
    /// Bytes of the newest entries that stay in memory.
    pub log_cache_bytes: usize,
    /// Bytes of entries in one job of the apply thread.
    pub apply_bytes_max: usize,
    /// Bytes of a write-ahead log at which a checkpoint begins.
    pub checkpoint_bytes: u32,
    /// Writes that this node packs into one run.
    pub run_commands_max: usize,
    /// Outcomes that are kept for each writer, at least those of one run.
    pub outcomes_kept: usize,
    /// Idle timeout of a v2 connection.
    pub silence_ms_max: u64,
    /// Interval at which the background tasks look for a new policy, deleted rooms and accounts, and old log entries.
    pub maintenance_poll_ms: u64,
    /// Interval at which a node looks for idle devices to log out.
    pub device_scan_interval_ms: u64,
    /// Changes that wait before the search index is updated, and the most messages in one of its transactions.
    pub search_batch: u64,
    /// Milliseconds from a commit to its push, in which it may be read elsewhere. The other times of push are multiples of it.
    pub push_delay_ms: u64,
    /// Interval at which the scrub reads one slice of the files.
    pub scrub_interval_ms: u64,
    /// Number of slices into which the scrub divides the files.
    pub scrub_slices: u64,
    /// Cost of a new Argon2id hash.
    pub password_cost: Argon2Cost,
}

static TUNABLES: OnceLock<Tunables> = OnceLock::new();

/// Value of the environment variable `SAMIRA_TEST_{name}`. Always `None` in a release build without the feature
/// `test-switches`, and so in every package.
pub fn test_switch(name: &str) -> Option<String> {
    if cfg!(any(debug_assertions, feature = "test-switches")) {
        std::env::var(format!("SAMIRA_TEST_{name}")).ok()
    } else {
        None
    }
}

/// Whether a test has asked for passwords and passphrases to be hashed at [`INSECURE_COST`].
pub fn has_insecure_passwords() -> bool {
    test_switch("PASSWORDS").is_some_and(|given| given == "insecure")
}

/// The tunables of this process.
pub fn tunables() -> &'static Tunables {
    TUNABLES.get_or_init(|| {
        let mut tunables = Tunables::from_environment().unwrap_or(Tunables::DEFAULT);
        if has_insecure_passwords() {
            tunables.password_cost = INSECURE_COST;
        }
        if let Some(given) = test_switch("PUSH_DELAY_MS").and_then(|given| given.parse().ok()) {
            tunables.push_delay_ms = given;
        }
        if let Some(given) = test_switch("IDLE_TIMEOUT_MS").and_then(|given| given.parse().ok()) {
            tunables.silence_ms_max = given;
        }
        tunables
    })
}

impl Default for Tunables {
    fn default() -> Self {
        Tunables::DEFAULT
    }
}

impl Tunables {
    /// The production values.
    pub const DEFAULT: Tunables = Tunables {
        snapshot_entries: SNAPSHOT_ENTRIES,
        log_kept_entries: LOG_KEPT_ENTRIES,
        // Each purge costs an fsync.
        purged_entries_min: 256,
        log_cache_bytes: LOG_CACHE_BYTES,
        apply_bytes_max: APPLY_BYTES_MAX,
        checkpoint_bytes: CHECKPOINT_BYTES,
        run_commands_max: RUN_COMMANDS_MAX,
        outcomes_kept: OUTCOMES_KEPT,
        silence_ms_max: IDLE_TIMEOUT_MS_MAX,
        // Each time takes three lookups in small indexes.
        maintenance_poll_ms: 5_000,
        device_scan_interval_ms: DEVICE_EXPIRY_INTERVAL.as_millis() as u64,
        // A search scans so many unindexed messages in about a millisecond.
        search_batch: 2048,
        push_delay_ms: 3000,
        scrub_interval_ms: 60 * 60 * 1000,
        // 30 days of hours. With a prime, a machine that is off every night does not always miss the same slices.
        scrub_slices: 719,
        // One of OWASP's settings, with little memory for small machines.
        password_cost: (9 << 10, 4, 1),
    };

    /// Installs these values for the whole process. Only the simulator does that.
    ///
    /// # Panics
    /// If a node has run in this process before, or if a run could not be repeated as a whole.
    pub fn install(self) {
        assert!(self.outcomes_kept >= self.run_commands_max, "a run must be repeatable as a whole");
        TUNABLES.set(self).expect("no bound was read before");
    }

    /// Reads `SAMIRA_TEST_LOG_ENTRIES`, which only tests set. With `256,512` the log is so short that a follower needs
    /// a snapshot after an absence of seconds. Any other text means the usual lengths.
    fn from_environment() -> Option<Self> {
        let given = test_switch("LOG_ENTRIES")?;
        let (between, kept) = given.split_once(',')?;
        let number = |text: &str| text.parse().ok().filter(|&number| number > 0);
        let snapshot_entries = number(between)?;
        let log_kept_entries = number(kept)?;
        let purged_entries_min = Tunables::DEFAULT.purged_entries_min.min(log_kept_entries);
        Some(Tunables { snapshot_entries, log_kept_entries, purged_entries_min, ..Tunables::DEFAULT })
    }
}

/// Cluster version of this process, set before anything is applied. Tests lower it to emulate an older release.
static SUPPORTED_VERSION: AtomicU16 = AtomicU16::new(CLUSTER_VERSION);

/// The cluster version of this process: [`CLUSTER_VERSION`], or a lower one in tests.
pub fn cluster_version() -> u16 {
    SUPPORTED_VERSION.load(Ordering::Relaxed)
}

/// Lowers the cluster version, so that the process acts like an older release. For tests only, before
/// anything is applied.
pub fn set_cluster_version(version: u16) {
    SUPPORTED_VERSION.store(version.min(CLUSTER_VERSION), Ordering::Relaxed);
}
