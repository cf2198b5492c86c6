//! `cargo xtask chaos`: injects random faults into a real cluster under load.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::{Parser, ValueEnum};
use serde_json::Value;
use tests::chaos::campaign::{self, Settings};
use tests::chaos::endurance;
use tests::chaos::schedule::Schedule;

/// Inject random faults into a real cluster under load, and compare every database with the replies that clients
/// received
///
/// TMPDIR chooses the disk. Exits with 0 if all invariants held. Otherwise names the violation, keeps the nodes'
/// directories, and prints the command that repeats the campaign. Add `--release` to test optimised builds.
#[derive(Parser)]
#[command(name = "cargo xtask chaos")]
struct Cli {
    /// Check to run
    #[arg(long, value_enum, default_value_t = Check::Faults)]
    check: Check,
    #[command(flatten)]
    settings: Settings,
    /// Requests in flight, with --check elections or memory
    #[arg(long, default_value_t = 512, value_parser = clap::value_parser!(u16).range(16..=8000))]
    in_flight: u16,
    /// Requests until the second measurement, with --check memory; the first is after a tenth of them
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(1000..))]
    requests: u64,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Check {
    /// No acknowledged write is lost, duplicated or reordered, whatever fails
    Faults,
    /// Full load and two CPU hogs cause no election
    Elections,
    /// Memory does not grow with the number of requests
    Memory,
}

fn main() -> Result<()> {
    let cli = Cli::parse();
    let Settings { nodes, seconds, .. } = cli.settings;
    let in_flight = usize::from(cli.in_flight);
    let (results, violation) = match cli.check {
        Check::Faults => (faults(&cli.settings)?, "an invariant was violated"),
        Check::Elections => {
            let results = endurance::elections(nodes, Duration::from_secs(seconds), in_flight);
            (results, "a leader was replaced that had not failed")
        }
        Check::Memory => (endurance::memory(nodes, cli.requests, in_flight), "a node keeps memory for every request"),
    };
    if let Some(path) = &cli.json {
        fs::write(path, format!("{results}\n")).with_context(|| format!("cannot write {}", path.display()))?;
    }
    ensure!(results["holds"] == true, violation);
    Ok(())
}

fn faults(settings: &Settings) -> Result<Value> {
    let Settings { seed, seconds, nodes, clients, rate, only, log_entries } = settings;
    Schedule::new(*seed, *nodes, true, only.as_deref()).map_err(anyhow::Error::msg)?;
    println!("seed {seed}: {nodes} nodes, {clients} clients, {seconds} s");
    let outcome = campaign::run(settings, &|line| println!("{line}"));
    println!("\nseed {seed}\n{}", outcome.report);
    if let Some(evidence) = outcome.evidence {
        println!("\nthe last events:\n{}", outcome.last_events.join("\n"));
        println!("\ndatabases and logs: {}", evidence.display());
        let only = only.as_ref().map(|only| format!(" --only '{only}'")).unwrap_or_default();
        println!(
            "the same schedule again: cargo xtask chaos --seed {seed} --seconds {seconds} --nodes {nodes} \
             --clients {clients} --rate {rate} --log-entries {log_entries}{only}"
        );
    }
    Ok(outcome.report.json())
}
