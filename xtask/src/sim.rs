//! `cargo xtask sim`: builds the simulator with optimisation, and runs it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use anyhow::Result;

use crate::cargo::{Background, ForwardedArgs, built, cargo, files_in, root};
use crate::steps;

/// Seeds that `cargo xtask test --all` tries for the first time on each commit.
const FRESH_SEEDS: &str = "100";

/// Seeds that run twice there, and must give the same trace.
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

/// Runs the regression plans, checks that the simulator is deterministic, and tries new seeds.
pub(crate) fn test() -> Result<()> {
    let sim = build(cargo())?;
    let run = |name: &str, args: &[&str]| {
        let report = steps::output(Command::new(&sim).args(args))?;
        println!("{name}: {}", report.lines().last().unwrap_or_default());
        anyhow::Ok(())
    };
    let run_plans = || {
        let seeds = REGRESSION_SEEDS.to_string();
        let run_plan =
            |plan: &PathBuf| run(&title(plan), &["--regression", "--seeds", &seeds, "--plan", &plan.to_string_lossy()]);
        files_in(&regressions())?.iter().try_for_each(run_plan)
    };
    thread::scope(|scope| {
        // The few seeds of a plan keep only one core busy.
        let plans = scope.spawn(run_plans);
        run("a seed gives one trace", &["--seed", "0", "--seeds", REPEATED_SEEDS, "--twice"])?;
        run("fresh seeds", &["--seed", &fresh_seed().to_string(), "--seeds", FRESH_SEEDS])?;
        plans.join().expect("running a plan does not panic")
    })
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
