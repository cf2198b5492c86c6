//! Many runs side by side, each in a process of its own: a world is never freed, and nodes have static variables.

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
use crate::story;
use crate::verdict::{Verdict, lock};

/// Log lines in a trace, unless somebody asks for others.
pub(crate) const FILTER: &str = "node=info";

/// Lines from the end of the trace that are shown with a failure.
const TAIL_LINES: usize = 50;

/// Seconds of processor time after which a run counts as an endless loop. A usual one takes less than one.
const PROCESSOR_S_MAX: u64 = 20;

/// Settings of the allocator: one heap in large pages, which never shrinks. A short process otherwise spends much of its
/// time on page faults.
const ALLOCATOR: &str = "glibc.malloc.arena_max=1:glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216:\
                         glibc.malloc.trim_threshold=1073741824:glibc.malloc.mmap_threshold=1048576:\
                         glibc.malloc.tcache_count=1000";

#[derive(Serialize, Deserialize)]
struct Order {
    /// Plans with the same cluster and different seeds, at least one.
    plans: Vec<Plan>,
    /// Filter of the log, if the whole trace is wanted.
    trace: Option<String>,
}

/// Runs a plan in a new process. With a filter for the `trace`, the verdict has all of it.
pub(crate) fn one(plan: &Plan, trace: Option<&str>) -> Result<Verdict> {
    Ok(of_one_cluster(std::slice::from_ref(plan), trace)?.remove(0))
}

fn of_one_cluster(plans: &[Plan], trace: Option<&str>) -> Result<Vec<Verdict>> {
    let order = serde_json::to_string(&Order { plans: plans.to_vec(), trace: trace.map(str::to_owned) })?;
    // This path leads to the same program even after a new build.
    let mut command = Command::new("/proc/self/exe");
    command.args(["--order", &order]).env_clear().env("GLIBC_TUNABLES", ALLOCATOR).stderr(Stdio::inherit());
    // This variable switches a bug of `cargo xtask mutants` on.
    command.envs(std::env::vars_os().filter(|(name, _)| name == "PLANTED"));
    let output = command.output().context("cannot start a run")?;
    ensure!(output.status.success(), "the cluster of seed {} was not formed: {}", plans[0].seed, output.status);
    let verdicts =
        serde_json::Deserializer::from_slice(&output.stdout).into_iter().collect::<Result<Vec<Verdict>, _>>()?;
    let of = |plan: &Plan| verdicts.iter().find(|verdict| verdict.seed.is_none_or(|seed| seed == plan.seed)).cloned();
    plans.iter().map(|plan| of(plan).context("a run has printed no verdict")).collect()
}

/// The other side of [`of_one_cluster`].
pub(crate) fn carry_out(order: &str) -> Result<()> {
    let Order { plans, trace } = serde_json::from_str(order)?;
    setrlimit(Resource::Cpu, Rlimit { current: Some(PROCESSOR_S_MAX), maximum: Some(PROCESSOR_S_MAX) })?;
    let mut verdict = story::run(plans[0].cluster, plans, trace.as_deref().unwrap_or(FILTER).parse()?);
    if trace.is_none() {
        verdict.trace.drain(..verdict.trace.len().saturating_sub(TAIL_LINES));
    }
    Ok(std::io::stdout().write_all(&serde_json::to_vec(&verdict)?)?)
}

/// Runs plans on all processors, and hands their verdicts to `take` in the order of the plans.
pub(crate) fn many(
    plans: impl Iterator<Item = Plan> + Send,
    mut take: impl FnMut(Plan, Verdict) -> ControlFlow<()>,
) -> Result<()> {
    let (total, _) = plans.size_hint();
    let batches = &Mutex::new(by_cluster(plans));
    thread::scope(|scope| {
        let (done, verdicts) = mpsc::channel();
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
        for (first, verdicts, plans) in verdicts {
            early.extend((first..).zip(plans.into_iter().zip(verdicts?)));
            show_progress("");
            while let Some((plan, verdict)) = early.remove(&taken) {
                taken += 1;
                if take(plan, verdict).is_break() || taken == total {
                    return Ok(());
                }
            }
            show_progress(&format!("{taken} of {total} runs"));
        }
        Ok(())
    })
}

/// Groups neighbours with the same cluster. Each group comes with the index of its first plan.
fn by_cluster(plans: impl Iterator<Item = Plan>) -> impl Iterator<Item = (usize, Vec<Plan>)> {
    let mut plans = plans.enumerate().peekable();
    std::iter::from_fn(move || {
        let (first, cluster) = plans.peek().map(|(index, plan)| (*index, plan.cluster))?;
        let alike = std::iter::from_fn(|| plans.next_if(|(_, plan)| plan.cluster == cluster));
        Some((first, alike.take(SEEDS_PER_CLUSTER).map(|(_, plan)| plan).collect()))
    })
}

/// Binds this thread and its children to a processor. A run that starts a thread then need not wait for another one.
fn stay_on(processor: usize) {
    let mut only = CpuSet::new();
    only.set(processor);
    // A refusal only costs speed.
    let _ = sched_setaffinity(None, &only);
}

fn show_progress(line: &str) {
    if std::io::stderr().is_terminal() {
        eprint!("\r\x1b[K{line}");
    }
}
