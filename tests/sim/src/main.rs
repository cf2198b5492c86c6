//! `cargo xtask sim`: deterministic simulation of a cluster and its clients, with fault injection and invariant checks.
//!
//! Nodes and clients run their real code, down to sockets and files, on a simulated OS. docs/faults.md lists the faults
//! and the invariants, and ADR 34 gives the rationale. Reading order:
//!
//! * [`plan`]: derives a cluster, its tunables and its faults from a seed.
//! * [`scenario`]: the stages of one run, which use [`servers`], [`users`], [`faults`], [`persistent`] and
//!   [`clock_jumps`].
//! * [`watch`], [`checks`], [`run_outcome`]: the nodes' trace hooks, the invariants, and the result.
//! * [`coverage`]: the rare states that a regression plan must reach.
//! * [`runs`], [`failure`]: parallel runs, failure reports and shrinking.

#![forbid(unsafe_code)]

mod checks;
mod clock_jumps;
mod copies;
mod coverage;
mod declarative;
mod disks;
mod failure;
mod faults;
mod persistent;
mod plan;
mod recovery;
mod rollback;
mod run_outcome;
mod runs;
mod scenario;
mod servers;
mod time;
mod upgrade;
mod users;
mod watch;

use std::collections::BTreeMap;
use std::fs;
use std::ops::ControlFlow::{self, Break, Continue};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use clap::{Parser, value_parser};
use serde::Serialize;
use wire::replication::op::OPS;

use crate::coverage::{Observed, State};
use crate::plan::Plan;
use crate::run_outcome::RunOutcome;

/// Default number of seeds when no seed is given.
const FRESH_SEEDS: u64 = 100;

/// Seeds after which a regression plan that has not reached its states fails.
const REGRESSION_SEEDS_MAX: u64 = 200;

/// Latest end of a fault in a plan file. The rest of a run is for recovery and the final checks.
const FAULTS_MS_MAX: u64 = 30_000;

/// Run whole clusters in virtual time under random faults, and check every invariant
#[derive(Parser)]
#[command(name = "cargo xtask sim", bin_name = "cargo xtask sim")]
struct Args {
    /// First seed [default: a random one]
    #[arg(long, value_name = "S")]
    seed: Option<u64>,
    /// Number of seeds [default: 1 with --seed, --plan or --trace, otherwise 100]
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    seeds: Option<u64>,
    /// Initial number of nodes, 1 to 5 [default: chosen by the seed]
    #[arg(long, value_name = "N", value_parser = value_parser!(u8).range(1..=5))]
    nodes: Option<u8>,
    /// Print the plan and the full trace; a filter such as node=debug,sim=debug,openraft=info shows more
    #[arg(long, value_name = "FILTER", num_args = 0..=1, require_equals = true, default_missing_value = runs::FILTER, conflicts_with_all = ["seeds", "json", "twice", "shrink"])]
    trace: Option<String>,
    /// Read the cluster and its faults from a file; the seeds choose the rest
    #[arg(long, value_name = "FILE", conflicts_with = "nodes")]
    plan: Option<PathBuf>,
    /// Continue with further seeds until one reaches the states in the plan's `reaches`, and fail if none of 200 does
    #[arg(long, requires = "plan", conflicts_with = "trace")]
    regression: bool,
    /// After a failure, remove the faults that it does not need, and write that plan to a file
    #[arg(long, value_name = "FILE", conflicts_with = "json")]
    shrink: Option<PathBuf>,
    /// Run every seed twice, and fail if the two traces differ
    #[arg(long)]
    twice: bool,
    /// Continue after a failure, and list all failing seeds
    #[arg(long)]
    keep_going: bool,
    /// Print the summary as JSON, and nothing else
    #[arg(long)]
    json: bool,
    #[arg(long, hide = true)]
    order: Option<String>,
}

#[derive(Default, Serialize)]
struct Summary {
    first_seed: u64,
    seeds: u64,
    seconds: f64,
    virtual_ms: u64,
    counts: BTreeMap<String, u64>,
    failures: BTreeMap<u64, String>,
    /// Number of runs that have reached each rare state.
    reached: BTreeMap<String, u64>,
    /// Seeds that have reached all states in the plan's `reaches`.
    reaching_seeds: Vec<u64>,
}

fn main() -> ExitCode {
    match command(&Args::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(2)
        }
    }
}

/// Returns whether every invariant held.
fn command(args: &Args) -> Result<bool> {
    ensure!(cfg!(feature = "sealed"), "this build would use real sockets and clocks: run `cargo xtask sim`");
    if let Some(order) = &args.order {
        return runs::run_worker(order).map(|()| true);
    }
    let kept = args
        .plan
        .as_deref()
        .map(|file| read_plan(file).with_context(|| format!("no plan in {}", file.display())))
        .transpose()?;
    let chosen = args.seed.or(kept.as_ref().map(|plan| plan.seed));
    let first = chosen.unwrap_or_else(|| client_native::env::random() >> 24);
    let plan =
        |seed| kept.clone().map_or_else(|| Plan::draw(seed, args.nodes.map(usize::from)), |kept| Plan { seed, ..kept });
    if let Some(filter) = &args.trace {
        return trace(&plan(first), filter);
    }
    let seeds = args.seeds.unwrap_or(if chosen.is_some() { 1 } else { FRESH_SEEDS });
    let last = first.checked_add(seeds - 1).context("the last seed would not fit 64 bits")?;
    if !args.json {
        println!("seeds {first} to {last}");
    }
    let began = rig::wait::now();
    let mut summary = Summary { first_seed: first, ..Summary::default() };
    let mut failed = None;
    runs::many((first..=last).map(plan), |plan, outcome| take(args, plan, outcome, &mut summary, &mut failed))?;
    if args.regression && failed.is_none() && summary.reaching_seeds.is_empty() {
        let further = (seeds..REGRESSION_SEEDS_MAX).map(|step| plan(first.wrapping_add(step)));
        runs::many(further, |plan, outcome| {
            take(args, plan, outcome, &mut summary, &mut failed)?;
            if summary.reaching_seeds.is_empty() { Continue(()) } else { Break(()) }
        })?;
    }
    summary.seconds = began.elapsed().as_secs_f64();
    match failed {
        _ if args.json => println!("{}", serde_json::to_string(&summary)?),
        Some((plan, outcome)) => explain(args, plan, &outcome)?,
        None => summary.print(),
    }
    if kept.is_none() && summary.seeds >= FRESH_SEEDS {
        summary.check_write_coverage()?;
        summary.check_jump_coverage()?;
    }
    if let (Some(plan), Some(file)) = (&kept, &args.plan)
        && args.regression
        && summary.failures.is_empty()
    {
        summary.check_reached(plan, file)?;
    }
    Ok(summary.failures.is_empty())
}

/// Adds a run to the summary, and keeps it in `failed` if it is the first to fail. Returns whether to run more seeds.
fn take(
    args: &Args,
    plan: Plan,
    mut outcome: RunOutcome,
    summary: &mut Summary,
    failed: &mut Option<(Plan, RunOutcome)>,
) -> ControlFlow<()> {
    if args.twice && outcome.failure.is_none() {
        outcome.failure = repeat(&plan, &outcome).err().map(|error| format!("{error:#}"));
    }
    summary.add(&plan, &outcome);
    let Some(failure) = &outcome.failure else { return Continue(()) };
    if args.keep_going && !args.json {
        println!("seed {}: {failure}", plan.seed);
    }
    failed.get_or_insert((plan, outcome));
    if args.keep_going { Continue(()) } else { Break(()) }
}

fn read_plan(file: &Path) -> Result<Plan> {
    let plan: Plan = serde_json::from_slice(&fs::read(file)?)?;
    ensure!((1..=5).contains(&plan.cluster.nodes), "a cluster has 1 to 5 nodes");
    ensure!(plan.cluster.rooms || !plan.cluster.admin, "a cluster with admin needs rooms");
    ensure!(plan.cluster.rooms || !plan.cluster.alarms, "a cluster with alarms needs rooms");
    ensure!(
        plan.final_jump.is_none() || plan.cluster.scans_devices() && plan.recovery.is_none(),
        "a plan with a final jump needs a short device_scan_interval_ms, and can have no recovery"
    );
    let is_short = plan.faults.iter().all(|fault| fault.at_ms.saturating_add(fault.lasts_ms) <= FAULTS_MS_MAX);
    ensure!(is_short, "every fault must end within {FAULTS_MS_MAX} ms");
    ensure!(plan.persistent.is_none() || plan.faults.is_empty(), "a plan with persistent faults can have no others");
    Ok(plan)
}

fn repeat(plan: &Plan, first: &RunOutcome) -> Result<()> {
    ensure!(runs::one(plan, None)?.trace_hash == first.trace_hash, "a seed gives one trace: a second run has another");
    Ok(())
}

fn trace(plan: &Plan, filter: &str) -> Result<bool> {
    filter.parse::<tracing_subscriber::filter::Targets>().context("write the filter like node=debug,sim=debug")?;
    let outcome = runs::one(plan, Some(filter))?;
    let result = outcome.failure.as_deref().unwrap_or("all invariants held");
    // The output may go to a pager that has already exited.
    let _ = node::os::terminal::answer(&format!(
        "{plan}\n{}\ntrace hash {:016x}: {result}",
        outcome.trace.join("\n"),
        outcome.trace_hash
    ));
    Ok(outcome.failure.is_none())
}

fn explain(args: &Args, plan: Plan, outcome: &RunOutcome) -> Result<()> {
    let nodes = args.nodes.map(|nodes| format!(" --nodes {nodes}"));
    let source = args.plan.as_ref().map(|file| format!(" --plan {}", file.display())).or(nodes);
    failure::report(&plan, outcome, &format!("--seed {}{}", plan.seed, source.unwrap_or_default()));
    let Some(file) = &args.shrink else { return Ok(()) };
    let plan = failure::shrink(plan, outcome)?;
    fs::write(file, serde_json::to_string(&plan)? + "\n")
        .with_context(|| format!("cannot write {}", file.display()))?;
    println!("\n{plan}\nrun it: cargo xtask sim --plan {}", file.display());
    Ok(())
}

impl Summary {
    fn add(&mut self, plan: &Plan, outcome: &RunOutcome) {
        (self.seeds, self.virtual_ms) = (self.seeds + 1, self.virtual_ms + outcome.virtual_ms);
        self.failures.extend(outcome.failure.clone().map(|failure| (plan.seed, failure)));
        for (what, times) in &outcome.counts {
            *self.counts.entry(what.clone()).or_default() += times;
        }
        for state in &outcome.reached {
            *self.reached.entry(state.to_string()).or_default() += 1;
        }
        if !plan.reaches.is_empty() && plan.reaches.iter().all(|state| outcome.reached.contains(state)) {
            self.reaching_seeds.push(plan.seed);
        }
    }

    /// Fails unless some run has reached all states that the regression plan in `file` is about.
    fn check_reached(&self, plan: &Plan, file: &Path) -> Result<()> {
        let file = file.display();
        ensure!(
            !plan.reaches.is_empty(),
            "{file} does not say what it tests: list the states in which its bug occurs in `reaches`; see docs/faults.md"
        );
        let states: Vec<String> = plan.reaches.iter().map(ToString::to_string).collect();
        ensure!(
            !self.reaching_seeds.is_empty(),
            "{file} no longer tests its bug: none of {} seeds reaches {}. Look for a seed that does with `cargo xtask \
             sim --plan {file} --seeds 5000`, and put it into the plan. If there is none, adjust the plan's faults",
            self.seeds,
            states.join(" and ")
        );
        Ok(())
    }

    /// Fails if there is a kind of write that no run has logged, so that a new one cannot bypass the simulator.
    fn check_write_coverage(&self) -> Result<()> {
        // Only a legacy gRPC login causes `bind_address`, and the simulator has no HTTP/2 client. `reset_second_factor`
        // exists only in stored logs: servers now propose `restore_access` for that.
        let is_sent = |op: &&str| !["bind_address", "reset_second_factor"].contains(op);
        let ops = OPS.iter().flatten().copied().chain(watch::REMOVALS).filter(is_sent);
        let missing: Vec<_> = ops.filter(|op| !self.counts.contains_key(&watch::write_counter(op))).collect();
        ensure!(missing.is_empty(), "no client sends {missing:?}: add each to tests/sim/src/users, with an invariant");
        Ok(())
    }

    /// Fails unless a jump of all clocks has put data at stake. The invariants of dates would hold trivially otherwise.
    fn check_jump_coverage(&self) -> Result<()> {
        for state in [Observed::JumpPausesExpiry, Observed::ConfirmationResumesExpiry].map(State::from) {
            ensure!(self.reached.contains_key(&state.to_string()), "no run reaches {state}: see clock_jumps.rs");
        }
        Ok(())
    }

    fn print(&self) {
        self.counts.iter().for_each(|(what, times)| println!("{times:>10} {what}"));
        self.reached.iter().for_each(|(state, runs)| println!("{runs:>10} runs reach {state}"));
        if let Some(first) = self.reaching_seeds.first() {
            println!("{:>10} runs reach all states of the plan, first with seed {first}", self.reaching_seeds.len());
        }
        let Summary { seeds, seconds, virtual_ms, .. } = *self;
        let (rate, hours) = (seeds as f64 / seconds, virtual_ms as f64 / 3_600_000.0);
        println!(
            "all invariants held; seeds: {seeds} in {seconds:.1} s, {rate:.1} a second; virtual hours: {hours:.2}"
        );
    }
}
