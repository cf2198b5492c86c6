//! `cargo xtask chaos`: injects random faults into a real cluster under load.

use anyhow::{Result, ensure};
use chaos::campaign::{self, Settings};
use chaos::schedule::Schedule;
use clap::Parser;

/// Inject random faults into a real cluster under load, and compare every database with the replies that clients
/// received
///
/// TMPDIR chooses the disk. Exits with 0 if all invariants held. Otherwise names the violation, keeps the nodes'
/// directories, and prints the command that repeats the campaign. Add `--release` to test optimised builds.
#[derive(Parser)]
#[command(name = "cargo xtask chaos")]
struct Cli {
    #[command(flatten)]
    settings: Settings,
}

fn main() -> Result<()> {
    let Cli { settings } = &Cli::parse();
    let Settings { seed, seconds, nodes, clients, rate, only, log_entries } = settings;
    Schedule::new(*seed, *nodes, true, only.as_deref()).map_err(anyhow::Error::msg)?;
    println!("seed {seed}: {nodes} nodes, {clients} clients, {seconds} s");
    let outcome = campaign::run(settings, &|line| println!("{line}"));
    println!("\nseed {seed}\n{}", outcome.report);
    if let Some(evidence) = outcome.evidence {
        println!("\ndatabases and logs: {}", evidence.display());
        let only = only.as_ref().map(|only| format!(" --only '{only}'")).unwrap_or_default();
        println!(
            "the same schedule again: cargo xtask chaos --seed {seed} --seconds {seconds} --nodes {nodes} \
             --clients {clients} --rate {rate} --log-entries {log_entries}{only}"
        );
    }
    ensure!(outcome.report.violations.is_empty(), "an invariant was violated");
    Ok(())
}
