//! Samira's developer commands. `cargo xtask` without arguments lists them.
//!
//! Each subcommand has a file. The commands run the real programs from outside, as a user does, and none of them links
//! `node`.

mod bench;
mod blocklist;
mod cargo;
mod chaos;
mod client;
mod cluster;
mod coverage;
mod dist;
mod docs;
mod firmware;
mod fuzz;
mod image;
mod lint;
mod mutants;
mod notices;
mod po;
mod previous_release;
mod processor;
mod release;
mod set_up;
mod sim;
mod size;
mod steps;
mod system;
mod test;
mod tidy;
mod web;
mod windows;

use std::process::ExitCode;

use anyhow::Result;
use clap::{CommandFactory, Parser, Subcommand};

#[derive(Parser)]
#[command(name = "cargo xtask", about = "Samira's developer commands", disable_help_subcommand = true)]
struct Cli {
    #[command(subcommand)]
    command: Option<Task>,
}

#[derive(Subcommand)]
enum Task {
    /// Run a local cluster with a live table; Ctrl-C stops all of it
    Cluster(cluster::Args),
    /// Start the desktop client, by default against that cluster
    Client(client::Args),
    /// Build the browser client into target/web, and optionally test it
    Web(web::Args),
    /// Benchmark the codecs, a local cluster, the links between its nodes, or the clients
    Bench(cargo::ForwardedArgs),
    /// Fuzz every parser of untrusted input
    Fuzz(fuzz::Args),
    /// Run the deterministic simulator: whole clusters under random faults, checking every invariant
    Sim(cargo::ForwardedArgs),
    /// Plant known bugs one at a time, and show that the simulator finds each
    Mutants(mutants::Args),
    /// Inject random faults into a local cluster under load, and check every invariant
    Chaos(cargo::ForwardedArgs),
    /// Inject power loss after every disk operation of a node, and check that it restarts without data loss
    Crashes(cargo::ForwardedArgs),
    /// Run DoS attacks on a local cluster, and measure the impact on other clients
    #[command(alias = "siege")]
    Dos(cargo::ForwardedArgs),
    /// Build the sensor for every board, run it in QEMU against a cluster, or make a .hex file for the micro:bit
    Firmware(firmware::Args),
    /// Measure flash, RAM and stack on microcontrollers, and look for panics there
    Size(size::Args),
    /// Run the tests of codec and sessions in Miri, with nightly Rust
    Miri,
    /// Make packages with static programs, a systemd unit, man pages and completions
    Dist(dist::Args),
    /// Build the files of the container image
    Image(image::Args),
    /// Build every file of a release: packages, container images, the Python wheel, firmware and the documentation
    Release(release::Args),
    /// Check the links of the documentation, and build it as a searchable site in target/book/html
    Docs,
    /// Run the tests that need only Rust and a C compiler, or with --all every test
    Test(test::Args),
    /// Run rustfmt, tidy, clippy, Biome, ruff and the other static checks
    Lint(lint::Args),
    /// Run the tests and report which lines they reach
    Coverage(test::Args),
    /// Check dependency directions, import cycles and repository conventions
    Tidy,
    /// Update the catalogues of translations from the source
    Po(cargo::ForwardedArgs),
    /// Update the list of common passwords that servers refuse
    Blocklist,
}

fn main() -> ExitCode {
    match command() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn command() -> Result<()> {
    match Cli::parse().command {
        None => {
            list();
            Ok(())
        }
        Some(Task::Cluster(args)) => cluster::run(&args),
        Some(Task::Client(args)) => client::run(&args),
        Some(Task::Web(args)) => web::run(&args),
        Some(Task::Bench(args)) => bench::run(&args),
        Some(Task::Fuzz(args)) => fuzz::run(&args),
        Some(Task::Sim(args)) => sim::run(&args),
        Some(Task::Mutants(args)) => mutants::run(&args),
        Some(Task::Chaos(args)) => chaos::run(&args),
        Some(Task::Crashes(args)) => cargo::run_tool("crashes", cargo::Profile::Test, &args.args),
        Some(Task::Dos(args)) => cargo::run_tool("dos", cargo::Profile::Release, &args.args),
        Some(Task::Firmware(args)) => firmware::run(&args),
        Some(Task::Size(args)) => size::run(&args),
        Some(Task::Miri) => firmware::miri(),
        Some(Task::Dist(args)) => dist::run_dist(&args),
        Some(Task::Image(args)) => image::run(&args),
        Some(Task::Release(args)) => release::run(&args),
        Some(Task::Test(args)) => test::run(&args, &[]),
        Some(Task::Docs) => docs::run(),
        Some(Task::Lint(args)) => lint::run(&args),
        Some(Task::Coverage(args)) => coverage::run(&args),
        Some(Task::Tidy) => tidy::run(),
        Some(Task::Po(args)) => po::run(&args.args),
        Some(Task::Blocklist) => blocklist::run(),
    }
}

fn list() {
    println!("Commands (each has --help):");
    for command in Cli::command().get_subcommands() {
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        println!("  cargo xtask {:<10} {about}", command.get_name());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_a_help_summary() {
        Cli::command().debug_assert();
        for command in Cli::command().get_subcommands() {
            assert!(command.get_about().is_some(), "{}", command.get_name());
        }
    }
}
