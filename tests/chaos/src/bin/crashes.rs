//! `cargo xtask crashes`: simulates power loss after every call that changes a node's disk.

use std::process::ExitCode;

use chaos::crashes::{Settings, record, try_points};
use clap::Parser;

/// Simulate power loss after every disk call of a scripted run, and check that the node starts with all it acknowledged
#[derive(Parser)]
#[command(name = "cargo xtask crashes")]
struct Cli {
    #[command(flatten)]
    settings: Settings,
}

fn main() -> ExitCode {
    let Cli { settings } = Cli::parse();
    let report = try_points(&record(), &settings, &|line| println!("{line}"));
    println!("\n{report}");
    if report.failures.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
