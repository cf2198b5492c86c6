//! `cargo xtask test`: all checks and tests, on a machine that has only Rust and a C compiler.

use std::fmt;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};
use rig::wait::now;

use crate::cargo::{cargo, root};
use crate::counters::{self, Coverage};
use crate::set_up::{BARE_METAL, set_up, tool};
use crate::steps::{heading, step};
use crate::{firmware, sim, size, tidy};

/// Version of the program that checks libraries against `deny.toml`.
const CARGO_DENY: &str = "0.22.2";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Leave out clippy, the documentation, the simulator and the coverage
    #[arg(long)]
    quick: bool,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let tools = set_up()?;
    step("format", cargo().args(["fmt", "--all", "--check"]))?;
    heading("tidy");
    tidy::files()?;
    if !args.quick {
        step(
            "clippy",
            cargo().args(["clippy", "--workspace", "--all-targets", "--locked", "--", "--deny", "warnings"]),
        )?;
    }
    if !args.quick {
        libraries()?;
    }
    let bare = ["build", "--package", "wire", "--no-default-features", "--locked", "--target", BARE_METAL];
    step("wire without std or an allocator", cargo().args(bare))?;
    step("wire without std", cargo().args(bare).args(["--features", "alloc"]))?;
    heading("size on microcontrollers");
    size::run(&size::Args::default())?;
    if !args.quick {
        firmware::lint()?;
        let mut doc = cargo();
        doc.args(["doc", "--workspace", "--no-deps", "--document-private-items", "--locked"]);
        doc.env("RUSTDOCFLAGS", "--deny warnings");
        step("documentation", &mut doc)?;
    }
    let mut goldens = cargo();
    goldens.args(["insta", "test", "--package", "snapshots", "--unreferenced=reject", "--check"]).env("PATH", tools);
    step("goldens: none changed, none left over", &mut goldens)?;
    if !args.quick {
        sim::test()?;
    }
    let coverage = if args.quick { None } else { Some(Coverage::begin()?) };
    let counts = tests(coverage.as_ref())?;
    let mut figure = None;
    if let Some(coverage) = coverage {
        coverage.end()?;
        figure = Some(counters::report()?);
    }
    println!("\n{counts}");
    if counts.failed > 0 || !counts.all_ran {
        bail!("not every test passed");
    }
    if let Some(figure) = figure {
        println!("{figure}");
        if figure.percent() < counters::PERCENT_MIN {
            bail!("at least {} % are wanted; cargo xtask coverage --last shows the lines", counters::PERCENT_MIN);
        }
    }
    Ok(())
}

/// Checks the licences and the sources of all libraries, and that none is forbidden or has a known fault.
fn libraries() -> Result<()> {
    let program = tool("cargo-deny", CARGO_DENY, &["--version"])?;
    let deny = |what: &[&str]| {
        let mut command = Command::new(&program);
        command.current_dir(root()).args(["--workspace", "--all-features"]).args(what);
        command
    };
    step(
        "licences and sources of libraries",
        &mut deny(&["check", "--hide-inclusion-graph", "bans", "licenses", "sources"]),
    )?;
    // The list of faults is on GitHub, and a machine may be without the internet.
    match step("list of known faults in libraries", &mut deny(&["fetch", "db"])) {
        Ok(()) => step("known faults in libraries", &mut deny(&["check", "advisories"])),
        Err(error) => {
            println!("   not checked: {error:#}");
            Ok(())
        }
    }
}

/// Number of tests by result.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    passed: u64,
    failed: u64,
    ignored: u64,
    /// Whether everything was built and no test program crashed.
    all_ran: bool,
}

impl Counts {
    /// Adds the counts of a line such as `test result: ok. 3 passed; 0 failed; 1 ignored`. Ignores other lines.
    fn add(&mut self, line: &str) {
        let Some((_, figures)) = line.strip_prefix("test result: ").and_then(|rest| rest.split_once(". ")) else {
            return;
        };
        for figure in figures.split(';') {
            let mut words = figure.split_whitespace();
            let Some(count) = words.next().and_then(|word| word.parse::<u64>().ok()) else { continue };
            match words.next() {
                Some("passed") => self.passed += count,
                Some("failed") => self.failed += count,
                Some("ignored") => self.ignored += count,
                _ => {}
            }
        }
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed, {} ignored", self.passed, self.failed, self.ignored)
    }
}

/// Runs all tests, even after a failure, and adds up the test runner's counts.
pub(crate) fn tests(coverage: Option<&Coverage>) -> Result<Counts> {
    heading("tests");
    let started = now();
    let mut command = cargo();
    command.args(["test", "--workspace", "--locked", "--no-fail-fast"]).env("INSTA_UPDATE", "no");
    if let Some(coverage) = coverage {
        coverage.instrument(&mut command);
    }
    let mut child = command.stdout(Stdio::piped()).spawn().context("cannot run cargo test")?;
    let output = child.stdout.take().expect("stdout was asked for");
    let mut counts = Counts::default();
    let mut out = std::io::stdout().lock();
    for line in BufReader::new(output).split(b'\n') {
        let line = line?;
        out.write_all(&line)?;
        out.write_all(b"\n")?;
        counts.add(&String::from_utf8_lossy(&line));
    }
    counts.all_ran = child.wait()?.success();
    writeln!(out, "   {:.1} s", started.elapsed().as_secs_f32())?;
    Ok(counts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_runners_figures_are_added_up() {
        let mut counts = Counts::default();
        counts.add("running 3 tests");
        counts.add("test result: ok. 3 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out; finished in 0.00s");
        counts.add("test result: FAILED. 5 passed; 2 failed; 0 ignored; 0 measured; 9 filtered out");
        assert_eq!(counts, Counts { passed: 8, failed: 2, ignored: 1, all_ran: false });
    }
}
