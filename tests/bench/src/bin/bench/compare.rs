//! `cargo xtask bench compare`: Samira beside etcd and RabbitMQ, as a table, a plot and JSON.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use bench::comparison::{self, Compared, System};
use bench::{Protocol, TEXT_BYTES};
use serde_json::{Value, json};

use crate::write_text;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Protocol of Samira's clients
    #[arg(long, value_enum, default_value_t = Protocol::Samira2)]
    protocol: Protocol,
    /// How often each system is started and measured; the medians count
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u8).range(1..))]
    runs: u8,
    /// Length of each measurement in seconds
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Draw the medians to this file
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<Value> {
    let protocol = args.protocol;
    ensure!(protocol != Protocol::Grpc, "`bench cluster --protocol grpc` measures gRPC: choose another protocol here");
    println!("3 servers, {TEXT_BYTES}-byte messages on disk at a majority; Samira with {}", protocol.name());
    let mut systems = vec![System::Samira(protocol)];
    for baseline in [System::Etcd, System::RabbitMq] {
        match baseline.missing_package() {
            Some(package) => {
                println!("{} is not installed and left out; Debian's package is {package}", baseline.name())
            }
            None => systems.push(baseline),
        }
    }
    let begins = |run, system: System| eprintln!("run {run} of {}: {}", args.runs, system.name());
    let results =
        comparison::run(&systems, &comparison::LOADS, args.runs.into(), Duration::from_secs(args.seconds), begins)?;
    results.iter().for_each(print);
    println!(
        "\nMedians. The factor is Samira's rate over that of the row.\n\"other\" is the most cores that other work took in any run. Well above 0.1, it was disturbed."
    );
    if let Some(path) = &args.svg {
        write_text(path, &comparison::svg(&results))?;
    }
    Ok(json!({ "protocol": protocol.name(), "loads": results }))
}

fn print(Compared { load, systems }: &Compared) {
    println!("\n{load}\n              msgs/s     factor    p50 ms    p99 ms  server cores  client  other");
    let samira = systems[0].median(|row| row.ops_per_s);
    for runs in systems {
        let rate = runs.median(|row| row.ops_per_s);
        println!(
            "  {:<9} {rate:>8.0}  {:>8.2}x  {:>8.2}  {:>8.2}  {:>12.2}  {:>6.2}  {:>5.2}",
            runs.system,
            samira / rate,
            runs.median(|row| row.p50_ms),
            runs.median(|row| row.p99_ms),
            runs.median(|row| row.usage.server_cores),
            runs.median(|row| row.usage.client_cores),
            runs.runs.iter().map(|row| row.usage.other_cores + row.usage.stolen_cores).fold(0.0, f64::max),
        );
    }
}
