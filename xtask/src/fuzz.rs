//! `cargo xtask fuzz`: runs libFuzzer on all code that parses untrusted input, and mutates HTTP input for a real node.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::cargo::{Profile, cargo, empty_directory, root, run_tool, target_dir};
use crate::set_up::tool;
use crate::steps::{output, step};

/// Version of cargo-fuzz, which builds and runs the targets.
const CARGO_FUZZ: &str = "0.13.2";

/// Largest allocation in megabytes that is no finding. No target has a reason for a larger one.
const ALLOCATION_MAX_MB: u32 = 64;

/// Most bytes of one input. The bounds in the targets are smaller, or are reached by a single announced length.
const INPUT_BYTES_MAX: u32 = 4096;

/// Most bytes of one input with `--slow`.
const SLOW_INPUT_BYTES_MAX: u32 = 64 << 10;

/// Name of the target that runs against a node, without libFuzzer.
const HTTP: &str = "http";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Target to run; all if none is named
    target: Option<String>,
    /// How long to run each, in seconds
    #[arg(long, value_name = "N", default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// Look for slow input: mutate long, repetitive inputs, and fail if one takes more than two seconds
    #[arg(long)]
    slow: bool,
    /// Only list the targets
    #[arg(long)]
    list: bool,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let seeds = target_dir().join("fuzz-seeds");
    empty_directory(&seeds)?;
    let list = output(cargo().args(["run", "--package", "fuzz-targets", "--example", "write_seeds"]).arg(&seeds))?;
    println!("{list}{HTTP:<12} mutated HTTP requests and WebSocket frames, against a running node");
    if args.list {
        return Ok(());
    }
    if args.target.as_deref().map_or(!args.slow, |name| name == HTTP) {
        run_tool("http-fuzz", Profile::Test, [args.seconds.to_string()])?;
        if args.target.is_some() {
            return Ok(());
        }
    }
    let targets = list.lines().filter_map(|line| line.split_whitespace().next());
    let chosen: Vec<_> = targets.filter(|target| args.target.as_deref().is_none_or(|name| name == *target)).collect();
    ensure!(!chosen.is_empty(), "no such target; the list is above");
    let cargo_fuzz = tool("cargo-fuzz", CARGO_FUZZ, &["fuzz", "--version"])?;
    let mut failed = Vec::new();
    for target in chosen {
        if let Err(error) = fuzz(&cargo_fuzz, target, &seeds, args) {
            failed.push(format!("{error:#}"));
        }
    }
    ensure!(
        failed.is_empty(),
        "{}\nAbove, cargo-fuzz shows each failing input and how to repeat it, which needs RUSTC_BOOTSTRAP=1. \
         After the fix, keep the input as tests/fuzz/regressions/TARGET/WHAT-WAS-WRONG.",
        failed.join("\n")
    );
    Ok(())
}

/// Runs one target. libFuzzer prints its coverage as it goes, and its statistics at the end.
fn fuzz(cargo_fuzz: &Path, target: &str, seeds: &Path, args: &Args) -> Result<()> {
    let kind = if args.slow { "slow" } else { "" };
    let fuzz_dir = root().join("tests").join("fuzz");
    let corpus = fuzz_dir.join("corpus").join(kind).join(target);
    fs::create_dir_all(&corpus).with_context(|| format!("cannot create {}", corpus.display()))?;
    let mut command = Command::new(cargo_fuzz);
    command.args(["fuzz", "run", "--fuzz-dir"]).arg(&fuzz_dir);
    if args.slow {
        // The address sanitizer would take most of the time.
        command.arg("--sanitizer=none");
    }
    command.arg(target).arg(&corpus).arg(seeds.join(kind).join(target));
    command.args(["--", "-print_final_stats=1", if args.slow { "-timeout=2" } else { "-timeout=10" }]);
    command.arg(format!("-max_total_time={}", args.seconds));
    command.arg(format!("-max_len={}", if args.slow { SLOW_INPUT_BYTES_MAX } else { INPUT_BYTES_MAX }));
    command.arg(format!("-malloc_limit_mb={ALLOCATION_MAX_MB}"));
    // The compiler is a stable one, and this variable unlocks its unstable flags for sanitizers and coverage.
    command.env("RUSTC_BOOTSTRAP", "1").current_dir(root());
    step(target, &mut command)
}
