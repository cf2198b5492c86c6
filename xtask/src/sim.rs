//! `cargo xtask sim`: builds the simulator with optimisation, and runs it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use anyhow::Result;

use crate::cargo::{Background, ForwardedArgs, built, cargo, files_in, root};
use crate::steps::{self, timed};

/// Seeds that the suite `fresh-seeds` tries for the first time on each commit.
const FRESH_SEEDS: &str = "100";

/// Seeds that run twice in the suite `simulator`, and must give the same trace.
const REPEATED_SEEDS: &str = "10";

/// Seeds under which a kept plan runs, from its own on. A change of the code may move the times, so one is not enough.
/// `cargo xtask mutants` fails if a plan does not find its mutant within so many.
pub(crate) const REGRESSION_SEEDS: u64 = 4;

const BUILD: [&str; 8] = ["build", "--package", "sim", "--features", "sealed", "--profile", "sim", "--locked"];

pub(crate) fn run(args: &ForwardedArgs) -> Result<()> {
    steps::run("the simulator", Command::new(build(cargo())?).args(&args.args))
}

/// Builds the simulator with this call of cargo, and returns its path.
pub(crate) fn build(mut cargo: Command) -> Result<PathBuf> {
    built(cargo.args(BUILD), "sim")
}

/// Starts to build the simulator in the background.
pub(crate) fn build_early() -> Background {
    Background::start(cargo().args(BUILD))
}

/// Runs the regression plans, and checks that the simulator is deterministic. All seeds are fixed.
pub(crate) fn test() -> Result<()> {
    let sim = build_for_tests()?;
    let plans = files_in(&regressions())?;
    timed("regression plans", || run_plans(&sim, &plans))?;
    timed("determinism", || {
        check(&sim, "a seed gives one trace", &["--seed", "0", "--seeds", REPEATED_SEEDS, "--twice"])
    })
}

/// Tries seeds from [`fresh_seed`] on.
pub(crate) fn test_fresh_seeds() -> Result<()> {
    let sim = build_for_tests()?;
    let first = fresh_seed().to_string();
    timed("fresh seeds in the simulator", || check(&sim, "fresh seeds", &["--seed", &first, "--seeds", FRESH_SEEDS]))
}

fn build_for_tests() -> Result<PathBuf> {
    timed("build of the simulator", || build(cargo()))
}

/// Runs two plans at a time, because the few seeds of one keep only one core busy.
fn run_plans(sim: &Path, plans: &[PathBuf]) -> Result<()> {
    let seeds = REGRESSION_SEEDS.to_string();
    let next = AtomicUsize::new(0);
    let work = || {
        while let Some(plan) = plans.get(next.fetch_add(1, Ordering::Relaxed)) {
            check(sim, &title(plan), &["--regression", "--seeds", &seeds, "--plan", &plan.to_string_lossy()])?;
        }
        anyhow::Ok(())
    };
    thread::scope(|scope| {
        let other = scope.spawn(work);
        work()?;
        other.join().expect("running a plan does not panic")
    })
}

/// Runs the simulator, and prints the last line of its report after `name`.
fn check(sim: &Path, name: &str, args: &[&str]) -> Result<()> {
    let report = steps::output(Command::new(sim).args(args))?;
    println!("{name}: {}", report.lines().last().unwrap_or_default());
    Ok(())
}

/// A seed from the hash of the committed files; 0 outside a repository. So each change meets new seeds, and a second run of
/// the tests cannot make a failure go away.
pub(crate) fn fresh_seed() -> u64 {
    let hash = Command::new("git").current_dir(root()).args(["rev-parse", "HEAD^{tree}"]).output();
    hash.ok().and_then(|hash| u64::from_str_radix(str::from_utf8(hash.stdout.get(..10)?).ok()?, 16).ok()).unwrap_or(0)
}

/// Directory of the plans that have found bugs.
pub(crate) fn regressions() -> PathBuf {
    root().join("tests/sim/regressions")
}

/// The name of a file as a sentence.
pub(crate) fn title(file: &Path) -> String {
    file.file_stem().unwrap_or_default().to_string_lossy().replace('_', " ")
}
