//! Runs plans in parallel, each in its own process: the simulated OS is never freed, and nodes have static variables.

use std::io::{IsTerminal, Write};
use std::ops::ControlFlow;
use std::process::{Command, Stdio};
use std::sync::{Mutex, mpsc};
use std::thread;

use anyhow::{Context, Result, ensure};
use rustix::process::{Resource, Rlimit, setrlimit};
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use serde::{Deserialize, Serialize};

use crate::plan::{Plan, SEEDS_PER_CLUSTER};
use crate::run_outcome::{RunOutcome, lock};
use crate::scenario;

/// Default log filter for traces.
pub(crate) const FILTER: &str = "node=info";

/// Lines from the end of the trace that are shown with a failure.
const TAIL_LINES: usize = 50;

/// CPU seconds after which a run counts as an infinite loop. Five nodes with rooms, alarms and a rollback can take 25.
const PROCESSOR_S_MAX: u64 = 90;

/// Allocator settings: one heap in huge pages that never shrinks. Otherwise a short-lived process spends much of its
/// time on page faults.
const ALLOCATOR: &str = "glibc.malloc.arena_max=1:glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216:\
                         glibc.malloc.trim_threshold=1073741824:glibc.malloc.mmap_threshold=1048576:\
                         glibc.malloc.tcache_count=1000";

#[derive(Serialize, Deserialize)]
struct Job {
    /// Plans with the same cluster and different seeds, at least one.
    plans: Vec<Plan>,
    /// Log filter, if the full trace is wanted.
    trace: Option<String>,
}

/// Runs a plan in a new process. If `trace` is a filter, the outcome includes the full trace.
pub(crate) fn one(plan: &Plan, trace: Option<&str>) -> Result<RunOutcome> {
    Ok(of_one_cluster(std::slice::from_ref(plan), trace)?.remove(0))
}

fn of_one_cluster(plans: &[Plan], trace: Option<&str>) -> Result<Vec<RunOutcome>> {
    let order = serde_json::to_string(&Job { plans: plans.to_vec(), trace: trace.map(str::to_owned) })?;
    // This path refers to the running binary even after a rebuild.
    let mut command = Command::new("/proc/self/exe");
    command.args(["--order", &order]).env_clear().env("GLIBC_TUNABLES", ALLOCATOR).stderr(Stdio::inherit());
    // This variable enables one bug of `cargo xtask mutants`.
    command.envs(std::env::vars_os().filter(|(name, _)| name == "PLANTED"));
    let output = command.output().context("cannot start a run")?;
    ensure!(output.status.success(), "the cluster of seed {} was not formed: {}", plans[0].seed, output.status);
    let outcomes =
        serde_json::Deserializer::from_slice(&output.stdout).into_iter().collect::<Result<Vec<RunOutcome>, _>>()?;
    let of = |plan: &Plan| outcomes.iter().find(|outcome| outcome.seed.is_none_or(|seed| seed == plan.seed)).cloned();
    plans.iter().map(|plan| of(plan).context("a run has printed no outcome")).collect()
}

/// Entry point of the worker process that [`of_one_cluster`] starts.
pub(crate) fn run_worker(order: &str) -> Result<()> {
    let Job { plans, trace } = serde_json::from_str(order)?;
    setrlimit(Resource::Cpu, Rlimit { current: Some(PROCESSOR_S_MAX), maximum: Some(PROCESSOR_S_MAX) })?;
    let mut outcome = scenario::run(plans[0].cluster, plans, trace.as_deref().unwrap_or(FILTER).parse()?);
    if trace.is_none() {
        outcome.trace.drain(..outcome.trace.len().saturating_sub(TAIL_LINES));
    }
    Ok(std::io::stdout().write_all(&serde_json::to_vec(&outcome)?)?)
}

/// Runs plans on all CPUs, and passes their outcomes to `take` in plan order.
pub(crate) fn many(
    plans: impl Iterator<Item = Plan> + Send,
    mut take: impl FnMut(Plan, RunOutcome) -> ControlFlow<()>,
) -> Result<()> {
    let (total, _) = plans.size_hint();
    let batches = &Mutex::new(by_cluster(plans));
    thread::scope(|scope| {
        let (done, outcomes) = mpsc::channel();
        let allowed = sched_getaffinity(None)?;
        let processors = (0..CpuSet::MAX_CPU).filter(|&processor| allowed.is_set(processor));
        for (done, processor) in vec![done; thread::available_parallelism()?.get()].into_iter().zip(processors) {
            scope.spawn(move || {
                stay_on(processor);
                std::iter::from_fn(|| lock(batches).next())
                    .all(|(first, plans)| done.send((first, of_one_cluster(&plans, None), plans)).is_ok())
            });
        }
        let (mut early, mut taken) = (std::collections::BTreeMap::new(), 0);
        for (first, outcomes, plans) in outcomes {
            early.extend((first..).zip(plans.into_iter().zip(outcomes?)));
            show_progress("");
            while let Some((plan, outcome)) = early.remove(&taken) {
                taken += 1;
                if take(plan, outcome).is_break() || taken == total {
                    return Ok(());
                }
            }
            show_progress(&format!("{taken} of {total} runs"));
        }
        Ok(())
    })
}

/// Groups consecutive plans with the same cluster. Each group comes with the index of its first plan.
fn by_cluster(plans: impl Iterator<Item = Plan>) -> impl Iterator<Item = (usize, Vec<Plan>)> {
    let mut plans = plans.enumerate().peekable();
    std::iter::from_fn(move || {
        let (first, cluster) = plans.peek().map(|(index, plan)| (*index, plan.cluster))?;
        let alike = std::iter::from_fn(|| plans.next_if(|(_, plan)| plan.cluster == cluster));
        Some((first, alike.take(SEEDS_PER_CLUSTER).map(|(_, plan)| plan).collect()))
    })
}

/// Pins this thread and its children to one CPU, so that a run that starts a thread need not wait for another CPU.
fn stay_on(processor: usize) {
    let mut only = CpuSet::new();
    only.set(processor);
    // A failure only costs speed.
    let _ = sched_setaffinity(None, &only);
}

fn show_progress(line: &str) {
    if std::io::stderr().is_terminal() {
        eprint!("\r\x1b[K{line}");
    }
}
