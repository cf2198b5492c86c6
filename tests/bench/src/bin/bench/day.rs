//! `cargo xtask bench day`: a working day, as tables, a plot and JSON.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use bench::day::{self, Day, Plan};
use harness::usage::round;
use serde_json::{Value, json};

use crate::{Table, goal_row, write_text};

/// Highest p99 of delivery at which a site counts as served.
const DELIVERY_P99_MS_MAX: f64 = 500.0;

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Part {
    /// Three nodes, for each number of users
    Samira,
    /// Synapse on PostgreSQL, up to the first number of users that it does not serve
    Synapse,
    /// 1,000 users while every fsync takes 20 ms longer
    SlowDisk,
    /// Disk writes for one message, and the traffic of an idle browser
    Quiet,
    /// Log entries, packets, wake-ups and system calls for each kind of action
    Actions,
}

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Sizes of the site
    #[arg(long, value_delimiter = ',', default_values_t = [100, 1000, 10_000], value_parser = clap::value_parser!(u16).range(8..=60_000))]
    users: Vec<u16>,
    /// Sizes of the site for Synapse, in rising order
    #[arg(long, value_delimiter = ',', default_values_t = [50, 100, 200, 400, 1000], value_parser = clap::value_parser!(u16).range(8..=60_000))]
    synapse_users: Vec<u16>,
    /// Messages of history for each user; a million need about 1 GB of disk
    #[arg(long, default_value_t = 1000)]
    history: usize,
    /// Length of each measurement in seconds
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Measure only these parts
    #[arg(long, value_enum, value_delimiter = ',', value_name = "PART")]
    only: Vec<Part>,
    /// Plot the latencies to this file
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<Value> {
    let wants = |part| args.only.is_empty() || args.only.contains(&part);
    let plan =
        Plan { users: 1000, history: args.history, length: Duration::from_secs(args.seconds), fsync: Duration::ZERO };
    let (mut days, mut results) = (Vec::new(), json!({}));
    for &users in args.users.iter().filter(|_| wants(Part::Samira)) {
        println!("\nSamira, {users} users, {} messages of history", usize::from(users) * args.history);
        days.push(day::samira(Plan { users: users.into(), ..plan }).inspect(print)?);
    }
    if wants(Part::Synapse) && day::find_synapse().inspect_err(|why| println!("\nSynapse is left out: {why}")).is_ok() {
        for &users in &args.synapse_users {
            println!("\nSynapse, {users} users, no history");
            days.push(day::synapse(users.into(), plan.length).inspect(print)?);
            if !days.last().is_some_and(is_served) {
                break;
            }
        }
        results["users_served"] = compare(&days);
    }
    if wants(Part::SlowDisk) {
        println!("\nSamira, {} users, every fsync delayed by 20 ms", plan.users);
        results["slow_disk"] = json!(day::samira(Plan { fsync: Duration::from_millis(20), ..plan }).inspect(print)?);
    }
    if wants(Part::Quiet) {
        println!("\nSamira, a quiet site");
        let quiet = day::quiet()?;
        goal_row(
            "disk writes of a node for a message that 100 people read",
            format!("{} kB", quiet.disk_kb_per_message),
            "200 kB",
        );
        goal_row("traffic of an idle browser in an hour", format!("{} kB", quiet.idle_kb_per_hour), "50 kB");
        results["quiet"] = json!(quiet);
    }
    if wants(Part::Actions) {
        println!("\nSamira, the work of all nodes for one action; system calls need perf");
        let costs = day::action_costs()?;
        let table = Table::start("action cpu_us entries packets wake_ups system_calls");
        costs.iter().for_each(|cost| table.row(cost));
        results["actions"] = json!(costs);
    }
    if let Some(path) = &args.svg {
        write_text(path, &day::svg(&days))?;
    }
    results["days"] = json!(days);
    Ok(results)
}

fn is_served(day: &Day) -> bool {
    day.failures.is_empty() && day.delivery_p99_ms() <= DELIVERY_P99_MS_MAX
}

/// Prints and returns the largest of the measured sizes that each system has served.
fn compare(days: &[Day]) -> Value {
    let largest = |system| days.iter().filter(|day| day.system == system && is_served(day)).map(|day| day.users).max();
    let (samira, synapse) = (largest("Samira"), largest("Synapse"));
    let ratio = samira.zip(synapse).map(|(ours, theirs)| round(ours as f64 / theirs as f64, 1));
    let served = json!({"samira": samira, "synapse": synapse, "ratio": ratio});
    println!("\nMost users served without failures within a p99 of {DELIVERY_P99_MS_MAX} ms");
    Table::start("samira synapse ratio").row(&served);
    served
}

fn print(day: &Day) {
    let table = Table::start("operation count p50_ms p99_ms max_ms");
    day.operations.iter().for_each(|row| table.row(row));
    day.failures.iter().for_each(|(reason, count)| println!("{count} failed: {reason}"));
    day.failover_failures.iter().for_each(|(reason, count)| println!("{count} failed in the failover: {reason}"));
    Table::start("memory_mb server_cores client_cores other_cores failover_s").row(day);
    if day.per_second.is_some() {
        Table::start("per_second/entries per_second/packets per_second/wake_ups").row(day);
    }
}
