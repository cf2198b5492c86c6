//! Bounds that tests make small, so that purges, snapshots and forgetting happen within seconds.
//!
//! They are the same for a whole process. Operators cannot change them: replicas that keep different numbers of outcomes
//! would come to different states.

use std::sync::OnceLock;

use serde::{Deserialize, Serialize};
use wire::limits::{BATCH_BYTES_MAX, OUTCOMES_KEPT, RUN_COMMANDS_MAX, SILENCE_MS_MAX};

use crate::limits::{APPLY_BYTES_MAX, CHECKPOINT_BYTES, LOG_CACHE_BYTES, LOG_KEPT_ENTRIES, SNAPSHOT_ENTRIES};

/// One value for each of these bounds. None may be above the one in [`Scale::USUAL`], whose constants have the reasons.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scale {
    /// Entries between two snapshots.
    pub snapshot_entries: u64,
    /// Entries that stay in the log before the newest snapshot.
    pub log_kept_entries: u64,
    /// Fewest entries that are purged at once.
    pub purged_entries_min: u64,
    /// Bytes of the newest entries that stay in memory.
    pub log_cache_bytes: usize,
    /// Bytes of entries that wait in memory to be applied.
    pub apply_bytes_max: usize,
    /// Bytes of a write-ahead log at which a checkpoint begins.
    pub checkpoint_bytes: u32,
    /// Writes that this node packs into one run.
    pub run_commands_max: usize,
    /// Bytes of runs that a leader packs into one entry.
    pub batch_bytes_max: usize,
    /// Outcomes that are kept for each writer, at least those of one run.
    pub outcomes_kept: usize,
    /// Silence after which a v2 connection is closed.
    pub silence_ms_max: u64,
    /// Cost of a new Argon2id hash: memory in KiB, passes, and lanes.
    pub password_cost: (u32, u32, u32),
}

static SCALE: OnceLock<Scale> = OnceLock::new();

/// The bounds of this process.
pub fn scale() -> &'static Scale {
    SCALE.get_or_init(|| Scale::from_environment().unwrap_or(Scale::USUAL))
}

impl Scale {
    /// The bounds of a server that serves people.
    pub const USUAL: Scale = Scale {
        snapshot_entries: SNAPSHOT_ENTRIES,
        log_kept_entries: LOG_KEPT_ENTRIES,
        // Each purge costs a flush.
        purged_entries_min: 256,
        log_cache_bytes: LOG_CACHE_BYTES,
        apply_bytes_max: APPLY_BYTES_MAX,
        checkpoint_bytes: CHECKPOINT_BYTES,
        run_commands_max: RUN_COMMANDS_MAX,
        batch_bytes_max: BATCH_BYTES_MAX,
        outcomes_kept: OUTCOMES_KEPT,
        silence_ms_max: SILENCE_MS_MAX,
        // One of OWASP's settings, with little memory for small machines.
        password_cost: (9 << 10, 4, 1),
    };

    /// Makes these the bounds of this process. Only the simulator does that.
    ///
    /// # Panics
    /// If a node has run in this process before, or if a run could not be repeated as a whole.
    pub fn put_in_force(self) {
        assert!(self.outcomes_kept >= self.run_commands_max, "a run must be repeatable as a whole");
        SCALE.set(self).expect("no bound was read before");
    }

    /// Reads `SAMIRA_TEST_LOG_ENTRIES`, which only tests set. With `256,512` the log is so short that a follower needs
    /// a snapshot after an absence of seconds. Any other text means the usual lengths.
    fn from_environment() -> Option<Self> {
        let given = std::env::var("SAMIRA_TEST_LOG_ENTRIES").ok()?;
        let (between, kept) = given.split_once(',')?;
        let number = |text: &str| text.parse().ok().filter(|&number| number > 0);
        let (snapshot_entries, log_kept_entries) = (number(between)?, number(kept)?);
        let purged_entries_min = Scale::USUAL.purged_entries_min.min(log_kept_entries);
        Some(Scale { snapshot_entries, log_kept_entries, purged_entries_min, ..Scale::USUAL })
    }
}
