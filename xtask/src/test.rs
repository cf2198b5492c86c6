//! `cargo xtask test`: runs the chosen [`Suite`]s, and ends with a summary. A failure in one does not stop the others.

mod runner;
mod suite;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};
use clap::ValueEnum;

use self::runner::{Env, Test};
use self::suite::Suite;
use crate::cargo::{cargo, empty_directory, files_in, root};
use crate::steps::{Stopwatch, heading, output, timed};
use crate::web::{self, PageProfile};
use crate::{previous_release, sim};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Run only the Rust tests whose names contain one of these texts
    filter: Vec<String>,
    /// Run every suite, and install what they need
    #[arg(long)]
    all: bool,
    /// Run these suites
    #[arg(long, value_delimiter = ',', default_value = "core", conflicts_with = "all")]
    suite: Vec<Suite>,
    /// Leave these suites out
    #[arg(long, value_name = "SUITE", value_delimiter = ',', requires = "all", hide_possible_values = true)]
    skip: Vec<Suite>,
    /// Only install what the suites need
    #[arg(long, conflicts_with = "filter")]
    prepare: bool,
}

impl Args {
    /// Whether no test is left out.
    pub(crate) fn is_everything(&self) -> bool {
        self.all && self.skip.is_empty() && self.filter.is_empty()
    }

    fn suites(&self) -> impl Iterator<Item = Suite> {
        let chosen = if self.all { Suite::value_variants() } else { &self.suite };
        chosen.iter().copied().filter(|suite| !self.skip.contains(suite))
    }

    fn matches(&self, test: &Test) -> bool {
        self.filter.is_empty() || self.filter.iter().any(|text| test.name.contains(text))
    }
}

/// Result of one suite. A step that another program counts, such as the doctests, is one test here.
#[derive(Default)]
struct Tally {
    passed: usize,
    failures: Vec<String>,
    /// How long the suite has run, as its [`Stopwatch`] displays it.
    time: String,
}

impl Tally {
    fn add(&mut self, result: Result<()>) {
        match result {
            Ok(()) => self.passed += 1,
            Err(error) => self.failures.push(format!("{error:#}")),
        }
    }
}

/// Builds and runs the tests. `env` is added to the environment of the compiler and of the Rust tests. The other
/// tests would not get it, and are then left out.
///
/// # Errors
/// When the build or a test fails, a suite cannot run, or no test matches the filter.
pub(crate) fn run(args: &Args, env: Env<'_>) -> Result<()> {
    ensure!(cfg!(target_os = "linux"), "the tests need Linux");
    if args.prepare {
        return args.suites().try_for_each(Suite::prepare);
    }
    let stopwatch = Stopwatch::start();
    let mut ready = Vec::new();
    let mut tallies = BTreeMap::<Suite, Tally>::new();
    for suite in args.suites() {
        match suite.prepare() {
            Ok(()) => ready.push(suite),
            Err(error) => {
                println!("   {suite} cannot run: {error:#}");
                tallies.entry(suite).or_default().add(Err(error));
            }
        }
    }
    let runs_whole = |suite| args.filter.is_empty() && env.is_empty() && ready.contains(&suite);
    let build = |suites: &[Suite]| timed("build", || runner::build(cargo_for("build", suites, env)));
    let all_tests = if ready.len() > 1 { build(&ready).ok() } else { None };
    // The optimised page takes minutes to build, so other suites use it only if `browser-extended` needs it anyway.
    let has_release_page = runs_whole(Suite::BrowserExtended);
    let page = if has_release_page { PageProfile::Release } else { PageProfile::Quick };
    let has_simulator = runs_whole(Suite::Simulator) || runs_whole(Suite::FreshSeeds);
    let _early_builds = (has_simulator.then(sim::build_early), has_release_page.then(web::build_early));

    empty_directory(&runner::scratch_dir())?;
    for &suite in &ready {
        let tally = tallies.entry(suite).or_default();
        // The crate that does not build may be that of another suite.
        let Some(tests) = all_tests.clone().or_else(|| build(&[suite]).map_err(|error| tally.add(Err(error))).ok())
        else {
            continue;
        };
        let suite_stopwatch = Stopwatch::start();
        let own: Vec<&Test> = tests.iter().filter(|test| test.is_in(suite) && args.matches(test)).collect();
        if !own.is_empty() {
            let results = timed(&format!("{suite}: {} tests", own.len()), || runner::run(&own, suite, env));
            results.into_iter().for_each(|result| tally.add(result));
        }
        match suite {
            _ if !runs_whole(suite) => {}
            Suite::Core => {
                if tally.failures.is_empty() {
                    tally.add(check_goldens_are_used());
                }
                tally.add(timed("doctests", || output(cargo_for("test", &[suite], env).arg("--doc")).map(drop)));
            }
            Suite::Browser => tally.add(web::test_everyday(page)),
            Suite::BrowserExtended => tally.add(web::test_extended()),
            Suite::Simulator => tally.add(sim::test()),
            Suite::FreshSeeds => tally.add(sim::test_fresh_seeds()),
            Suite::Compatibility => tally.add(previous_release::test_upgrade(page)),
            Suite::Exhaustive
            | Suite::Desktop
            | Suite::Wine
            | Suite::Firmware
            | Suite::Namespaces
            | Suite::ThirdParty
            | Suite::Load => {}
        }
        tally.time = suite_stopwatch.to_string();
    }
    fs::remove_dir_all(runner::scratch_dir())?;
    summarize(&tallies, &stopwatch)
}

/// A cargo command for the workspace, without the crates that only other suites need.
fn cargo_for(subcommand: &str, suites: &[Suite], env: Env<'_>) -> Command {
    let mut command = cargo();
    command.args([subcommand, "--workspace", "--locked"]).envs(env.iter().copied());
    let others =
        Suite::value_variants().iter().filter(|other| suites.iter().all(|suite| suite.crates() != other.crates()));
    command.args(others.flat_map(|suite| suite.crates()).map(|name| format!("--exclude={name}")));
    command
}

/// Fails if an optional suite turns on a feature of a dependency of `core`, because CI would then compile the server twice.
pub(crate) fn check_features_are_shared() -> Result<()> {
    let crates = |suites| {
        let tree = output(cargo_for("tree", suites, &[]).args(["--prefix=none", "--format={p} {f}", "--color=never"]))?;
        anyhow::Ok(BTreeSet::from_iter(tree.lines().map(|line| line.replace(" (*)", ""))))
    };
    let changed = &crates(&[Suite::Core])? - &crates(Suite::value_variants())?;
    ensure!(changed.is_empty(), "other suites add features to these; turn them on in tests/Cargo.toml: {changed:?}");
    Ok(())
}

/// Fails if no test has compared some golden, as `cargo insta test` does.
fn check_goldens_are_used() -> Result<()> {
    let compared = fs::read_to_string(runner::compared_goldens())?;
    let mut unused = files_in(&root().join("snapshots/wire"))?;
    unused.retain(|file| !compared.contains(&format!("/{}", file.file_name().unwrap_or_default().display())));
    ensure!(unused.is_empty(), "no test compares these goldens: {unused:?}");
    Ok(())
}

fn summarize(tallies: &BTreeMap<Suite, Tally>, stopwatch: &Stopwatch) -> Result<()> {
    heading("summary");
    for (suite, Tally { passed, failures, time }) in tallies {
        println!("   {suite:<16} {passed:>4} passed, {} failed   {time}", failures.len());
        failures.iter().for_each(|failure| println!("      FAILED {failure}"));
    }
    println!("   {stopwatch}");
    let left_out: Vec<_> = Suite::value_variants().iter().filter(|suite| !tallies.contains_key(suite)).collect();
    if !left_out.is_empty() {
        println!("\nThese suites were not run. Add --all, or --suite NAME:");
        left_out.iter().for_each(|suite| println!("   {suite:<16} {}", suite.description()));
    }
    ensure!(tallies.values().all(|tally| tally.failures.is_empty()), "some tests failed");
    ensure!(tallies.values().any(|tally| tally.passed > 0), "the chosen suites have no test of that name");
    Ok(())
}
