//! `cargo xtask test`: every test, on a machine that has only Rust and a C compiler.

use std::panic::resume_unwind;
use std::process::Command;
use std::thread;

use anyhow::Result;

use crate::cargo::{cargo, in_workspace};
use crate::set_up::{set_up, tool};
use crate::sim;
use crate::steps::{heading, step};

const CARGO_NEXTEST: &str = "0.9.143";

/// Selects the same targets for building and for running, so that both get the same features and nothing is built twice.
const TARGETS: [&str; 5] = ["--workspace", "--lib", "--bins", "--tests", "--locked"];

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Run only the tests whose names contain one of these texts, and no doctests or simulator
    pub(crate) filter: Vec<String>,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    set_up()?;
    if !args.filter.is_empty() {
        build(&[])?;
        return nextest(args, &[]);
    }
    // Each build has long stretches that use one core, so the two together end sooner than one after the other.
    let (sim, built) = in_parallel(|| sim::build(cargo()), || build(&[]));
    let sim = built.and(sim)?;
    let (simulated, tested) = in_parallel(
        || sim::test(&sim),
        || {
            nextest(args, &[])?;
            step("doctests", cargo().args(["test", "--workspace", "--doc", "--locked"]))?;
            heading("simulator");
            Ok(())
        },
    );
    print!("{}", tested.and(simulated)?);
    Ok(())
}

/// Builds the tests and the programs that they start. `env` is added to cargo's environment.
pub(crate) fn build(env: &[(&str, &str)]) -> Result<()> {
    step("build", cargo().arg("build").args(TARGETS).envs(env.iter().copied()))?;
    rig::firmware::build_examples()
}

/// Runs the tests that [`build`] has built with the same `env`.
pub(crate) fn nextest(args: &Args, env: &[(&str, &str)]) -> Result<()> {
    let mut nextest = in_workspace(Command::new(tool("cargo-nextest", CARGO_NEXTEST, &["nextest", "--version"])?));
    nextest.args(["nextest", "run"]).args(TARGETS).args(&args.filter);
    step("tests", nextest.envs(env.iter().copied()).env("INSTA_UPDATE", "no"))
}

fn in_parallel<A: Send, B>(a: impl FnOnce() -> A + Send, b: impl FnOnce() -> B) -> (A, B) {
    thread::scope(|scope| {
        let (a, b) = (scope.spawn(a), b());
        (a.join().unwrap_or_else(|panic| resume_unwind(panic)), b)
    })
}
