//! The outcome of this process's run: the first violated invariant, event counters, and the states reached.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use crate::coverage::State;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct RunOutcome {
    /// Seed of the plan; `None` while several plans still share the cluster.
    pub(crate) seed: Option<u64>,
    /// The violated invariant, a colon, and the details.
    pub(crate) failure: Option<String>,
    pub(crate) counts: BTreeMap<String, u64>,
    /// Rare states that the run has reached since its cluster was set up.
    pub(crate) reached: BTreeSet<State>,
    pub(crate) virtual_ms: u64,
    pub(crate) trace_hash: u64,
    pub(crate) trace: Vec<String>,
}

impl RunOutcome {
    /// The violated invariant without its details, used to tell whether two failures are the same.
    pub(crate) fn invariant(&self) -> Option<&str> {
        self.failure.as_deref()?.split(':').next()
    }
}

static OUTCOME: LazyLock<Mutex<RunOutcome>> = LazyLock::new(Mutex::default);

/// Locks data that simulated processes share. Never block while holding it: a killed process would keep the lock.
pub(crate) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn begin(seed: u64) {
    let mut outcome = lock(&OUTCOME);
    outcome.seed = Some(seed);
    outcome.reached.clear();
}

/// Ends the run with an invariant violation.
pub(crate) fn fail(failure: impl Display) -> ! {
    lock(&OUTCOME).failure = Some(format!("{failure:#}"));
    sim_os::log(format_args!("BROKEN {failure:#}"));
    sim_os::halt()
}

/// Ends the run if a check has failed.
pub(crate) fn require<T>(checked: anyhow::Result<T>) -> T {
    checked.unwrap_or_else(|failure| fail(failure))
}

pub(crate) fn count(what: &str, times: usize) {
    *lock(&OUTCOME).counts.entry(what.to_owned()).or_default() += times as u64;
}

/// Records that the run has reached a rare state, and marks the first time in the trace.
pub(crate) fn reach(state: impl Into<State>) {
    let state = state.into();
    if lock(&OUTCOME).reached.insert(state) {
        sim_os::log(format_args!("REACHED {state}"));
    }
}

pub(crate) fn has_counted(what: &str) -> bool {
    lock(&OUTCOME).counts.contains_key(what)
}

pub(crate) fn conclude(record: sim_os::Record) -> RunOutcome {
    RunOutcome {
        virtual_ms: record.elapsed.as_millis() as u64,
        trace_hash: record.hash,
        trace: record.trace,
        ..lock(&OUTCOME).clone()
    }
}
