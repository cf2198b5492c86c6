//! The result of the one run in this process: its first broken promise, and counts of what has happened.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Verdict {
    /// Seed of the plan; `None` while the cluster is still that of several plans.
    pub(crate) seed: Option<u64>,
    /// The promise that was broken, a colon, and the details.
    pub(crate) failure: Option<String>,
    pub(crate) counts: BTreeMap<String, u64>,
    pub(crate) virtual_ms: u64,
    pub(crate) trace_hash: u64,
    pub(crate) trace: Vec<String>,
}

impl Verdict {
    /// The broken promise without its details, by which two failures are the same.
    pub(crate) fn promise(&self) -> Option<&str> {
        self.failure.as_deref()?.split(':').next()
    }
}

static VERDICT: LazyLock<Mutex<Verdict>> = LazyLock::new(Mutex::default);

/// Locks data that simulated processes share. Nobody may wait with such a lock: a killed process would keep it.
pub(crate) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn begin(seed: u64) {
    lock(&VERDICT).seed = Some(seed);
}

/// Ends the run with a broken promise.
pub(crate) fn fail(failure: impl Display) -> ! {
    lock(&VERDICT).failure = Some(format!("{failure:#}"));
    world::log(format_args!("BROKEN {failure:#}"));
    world::halt()
}

/// Ends the run if a check has failed.
pub(crate) fn uphold<T>(checked: anyhow::Result<T>) -> T {
    checked.unwrap_or_else(|failure| fail(failure))
}

pub(crate) fn count(what: &str, times: usize) {
    *lock(&VERDICT).counts.entry(what.to_owned()).or_default() += times as u64;
}

pub(crate) fn has_counted(what: &str) -> bool {
    lock(&VERDICT).counts.contains_key(what)
}

pub(crate) fn conclude(record: world::Record) -> Verdict {
    Verdict {
        virtual_ms: record.elapsed.as_millis() as u64,
        trace_hash: record.hash,
        trace: record.trace,
        ..lock(&VERDICT).clone()
    }
}
