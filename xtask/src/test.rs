//! `cargo xtask test`: every test, on a machine that has only Rust and a C compiler.

use std::process::Command;

use anyhow::Result;

use crate::cargo::{cargo, in_workspace};
use crate::set_up::{set_up, tool};
use crate::steps::step;
use crate::system::BROWSERS;
use crate::{sim, web};

const CARGO_NEXTEST: &str = "0.9.143";

/// Selects the same targets for building and for running, so that both get the same features and nothing is built twice.
const TARGETS: [&str; 5] = ["--workspace", "--lib", "--bins", "--tests", "--locked"];

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Run only the tests whose names contain one of these texts, and no doctests, browser tests or simulator
    pub(crate) filter: Vec<String>,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    if !args.filter.is_empty() {
        set_up()?;
        return nextest(args, &[]);
    }
    let _early_builds = (sim::build_early(), web::build_early()?);
    set_up()?;
    let missing_for_browsers = BROWSERS.provide()?;
    nextest(args, &[])?;
    step("doctests", cargo().args(["test", "--workspace", "--doc", "--locked"]))?;
    match missing_for_browsers {
        None => web::test(&[])?,
        Some(missing) => println!("\nNOT RUN: {missing}"),
    }
    sim::test()
}

/// Builds the tests and the programs that they start, then runs the tests. `env` is added to the environment of both steps.
pub(crate) fn nextest(args: &Args, env: &[(&str, &str)]) -> Result<()> {
    let mut nextest = in_workspace(Command::new(tool("cargo-nextest", CARGO_NEXTEST, &["nextest", "--version"])?));
    step("build", cargo().arg("build").args(TARGETS).envs(env.iter().copied()))?;
    rig::firmware::build_examples()?;
    nextest.args(["nextest", "run"]).args(TARGETS).args(&args.filter);
    step("tests", nextest.envs(env.iter().copied()).env("INSTA_UPDATE", "no"))
}
