//! `cargo xtask bench rooms`: Samira's rooms, beside ejabberd and ngIRCd.

use std::time::Duration;

use anyhow::{Context, Result};
use bench::TEXT_BYTES;
use bench::fan_out::{FanOut, Load};
use bench::rooms::{BACKLOG_SESSIONS, Baseline, IDLE_ROOMS, Samira, Size};
use clap::ValueEnum;
use serde_json::{Value, json};

use crate::Table;

/// Most sessions during the nickname change.
const NICKNAME_SESSIONS: usize = 300;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Rooms to measure, each as MEMBERS/CONNECTED
    #[arg(long, value_delimiter = ',', default_value = "10/10,200/200,5000/1000", value_parser = parse_size)]
    sizes: Vec<Size>,
    /// Messages that have not reached all members yet, one measurement each
    #[arg(long, value_delimiter = ',', default_values_t = [1, 32], value_parser = clap::value_parser!(u16).range(1..=512))]
    in_flight: Vec<u16>,
    /// Length of each measurement in seconds
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Baselines to leave out, although they are installed
    #[arg(long, value_enum, value_delimiter = ',')]
    skip: Vec<Baseline>,
}

fn parse_size(text: &str) -> Result<Size> {
    let (members, connected) = text.split_once('/').context("expected MEMBERS/CONNECTED")?;
    let size = Size { members: members.parse()?, connected: connected.parse()? };
    anyhow::ensure!((2..=size.members).contains(&size.connected), "from 2 to all members can be connected");
    Ok(size)
}

pub(crate) fn run(args: &Args) -> Result<Value> {
    let measure = Duration::from_secs(args.seconds);
    let loads: Vec<_> = args.in_flight.iter().map(|&count| Load { in_flight: count.into(), measure }).collect();
    let most = |of: fn(&Size) -> usize| args.sizes.iter().map(of).max().unwrap_or_default();
    let largest = Size { members: most(|size| size.members), connected: most(|size| size.connected) };
    println!(
        "{TEXT_BYTES}-byte messages from one member; times are from sending to the last delivery; --write-rate off"
    );
    let table = Table::start(
        "system members connected in_flight messages_per_s deliveries_per_s p50_ms p99_ms idle_mb busy_mb server_cores \
         client_cores other_cores",
    );
    let mut rows = Vec::new();
    let mut report = |system: Value, size: Size, load: Load, found: FanOut| {
        let mut row = json!(found);
        (row["system"], row["in_flight"]) = (system, load.in_flight.into());
        (row["members"], row["connected"]) = (size.members.into(), size.connected.into());
        table.row(&row);
        rows.push(row);
    };

    let mut samira = Samira::start(largest)?;
    for &size in &args.sizes {
        for &load in &loads {
            report("samira".into(), size, load, samira.fan_out(size, load)?);
        }
    }
    let sessions = largest.connected.min(NICKNAME_SESSIONS);
    let nickname = samira.nickname_change(Size { members: sessions, connected: sessions }, measure)?;
    let (backlog_ms, idle_sync) = (samira.backlog_ms()?, samira.idle_sync()?);
    let reconnect_ms = samira.reconnect_ms(largest)?;

    for &baseline in Baseline::value_variants().iter().filter(|baseline| !args.skip.contains(baseline)) {
        if !baseline.is_installed() {
            println!("{} is not installed, and is left out", json!(baseline));
            continue;
        }
        for &Size { connected, .. } in &args.sizes {
            for &load in &loads {
                let found = baseline.fan_out(connected, load).with_context(|| format!("{baseline:?}"))?;
                report(json!(baseline), Size { members: connected, connected }, load, found);
            }
        }
    }

    println!("{} clients of a killed leader are back and in sync after {reconnect_ms} ms", largest.connected);
    println!(
        "an idle sync takes {} ms in {IDLE_ROOMS} rooms, and {} ms in none",
        idle_sync.with_rooms_ms, idle_sync.without_rooms_ms
    );
    println!("a message reaches {BACKLOG_SESSIONS} sessions with a backlog in {backlog_ms} ms");
    println!(
        "during a nickname change with {sessions} sessions the slowest message took {} ms (p50 {} ms)",
        nickname.max_ms, nickname.p50_ms
    );
    Ok(json!({
        "rows": rows,
        "reconnect": { "clients": largest.connected, "ms": reconnect_ms },
        "idle_sync": idle_sync,
        "backlog_ms": backlog_ms,
        "nickname_change": { "sessions": sessions, "p50_ms": nickname.p50_ms, "max_ms": nickname.max_ms },
    }))
}
