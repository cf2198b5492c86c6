//! `cargo xtask coverage`: line coverage by cargo-llvm-cov, including the programs that the end-to-end tests start.

use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::cargo::in_workspace;
use crate::set_up::{add_component, tool};
use crate::steps::step;
use crate::test;

const CARGO_LLVM_COV: &str = "0.9.4";

/// Smallest percentage of lines with which a run of all tests succeeds.
const PERCENT_MIN: &str = "80";

/// Files that are no part of the product.
const IGNORED: &str = "(^|/)(tests|xtask|snapshots)/|/tests.rs$";

pub(crate) fn run(args: &test::Args) -> Result<()> {
    add_component("llvm-tools")?;
    let program = tool("cargo-llvm-cov", CARGO_LLVM_COV, &["llvm-cov", "--version"])?;
    let llvm_cov = |args: &[&str]| {
        let mut command = in_workspace(Command::new(&program));
        // The default of one profile per process would take tens of gigabytes.
        command.arg("llvm-cov").args(args).env("LLVM_PROFILE_FILE_NAME", "samira-%4m.profraw");
        command
    };
    let shown = llvm_cov(&["show-env"]).output().context("cannot run cargo-llvm-cov")?;
    ensure!(shown.status.success(), "cargo llvm-cov show-env: {}", String::from_utf8_lossy(&shown.stderr));
    let lines = str::from_utf8(&shown.stdout)?.lines().filter_map(|line| line.split_once('='));
    let env: Vec<_> = lines.map(|(name, value)| (name, value.trim_matches('\''))).collect();

    step("remove old results", llvm_cov(&["clean", "--workspace"]).envs(env.iter().copied()))?;
    test::run(args, &env)?;
    // A process that a test kills while it writes its profile damages that file.
    let report = ["report", "--failure-mode", "all", "--ignore-filename-regex", IGNORED];
    step("coverage by line", llvm_cov(&report).arg("--html").envs(env.iter().copied()))?;
    let floor = if args.is_everything() { PERCENT_MIN } else { "0" };
    step("coverage", llvm_cov(&report).args(["--fail-under-lines", floor]).envs(env.iter().copied()))
}
