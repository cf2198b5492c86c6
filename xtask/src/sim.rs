//! `cargo xtask sim`: builds the simulator with optimisation, and runs it.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use crate::cargo::{ForwardedArgs, built, cargo, files_in, root};
use crate::steps;

/// Seeds that `cargo xtask test` tries for the first time on each commit.
const FRESH_SEEDS: &str = "400";

/// Seeds that run twice there, and must give the same trace.
const REPEATED_SEEDS: &str = "20";

/// Seeds under which a kept plan runs, from its own on. A change of the code may move the times, so one is not enough.
/// `cargo xtask mutants` moves the seed of a plan that no longer finds its bug within so many.
pub(crate) const REGRESSION_SEEDS: u64 = 4;

pub(crate) fn run(args: &ForwardedArgs) -> Result<()> {
    steps::run("the simulator", Command::new(build(cargo())?).args(&args.args))
}

/// Builds the simulator with this call of cargo, and returns its path.
pub(crate) fn build(mut cargo: Command) -> Result<PathBuf> {
    built(cargo.args(["build", "--package", "sim", "--features", "sealed", "--profile", "sim", "--locked"]), "sim")
}

/// Runs the regression plans, checks that the simulator is deterministic, and tries new seeds. Returns the last line of
/// each run's report.
///
/// The runs have the lowest priority and print nothing, so they can use the CPU time that waiting tests leave idle.
///
/// # Errors
/// When a run fails. The error contains its report.
pub(crate) fn test(sim: &Path) -> Result<String> {
    let mut summary = String::new();
    let mut run = |name: &str, args: &[&str]| {
        let report = steps::output(Command::new("nice").args(["-n", "19"]).arg(sim).args(args))?;
        Ok::<_, anyhow::Error>(writeln!(summary, "{name}: {}", report.lines().last().unwrap_or_default())?)
    };
    for plan in files_in(&regressions())? {
        run(&title(&plan), &["--seeds", &REGRESSION_SEEDS.to_string(), "--plan", &plan.to_string_lossy()])?;
    }
    run("a seed gives one trace", &["--seed", "0", "--seeds", REPEATED_SEEDS, "--twice"])?;
    run("fresh seeds", &["--seed", &first_seed().to_string(), "--seeds", FRESH_SEEDS])?;
    Ok(summary)
}

/// A seed from the hash of the committed files; 0 outside a repository. So each change meets new seeds, and a second run of
/// the tests cannot make a failure go away.
fn first_seed() -> u64 {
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
