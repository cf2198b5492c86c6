//! `cargo xtask bench`: measures the codecs, a cluster on this machine or the desktop client, and prints a table of the
//! results.

mod all;
mod compare;

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::{Args, Parser, Subcommand, ValueEnum};
use serde::Serialize;
use tests::bench::backup;
use tests::bench::client;
use tests::bench::closed_loop::{self, LoadRow, Plan};
use tests::bench::codec::{self, Effort};
use tests::bench::connections;
use tests::bench::failover::{self, Fault};
use tests::bench::growth::{self, GrowthRow};
use tests::bench::grpc_loop;
use tests::bench::latency;
use tests::bench::links;
use tests::bench::rolling;
use tests::bench::{Protocol, TEXT_BYTES};
use tests::cluster::Cluster;
use tests::dos::people;
use tests::faults::disk::cluster_on_bad_disks;

#[derive(Parser)]
#[command(
    name = "cargo xtask bench",
    about = "Measure the codecs, a cluster on this machine, the links between its nodes, or the desktop client. TMPDIR chooses the disk.",
    disable_help_subcommand = true
)]
struct Cli {
    #[command(subcommand)]
    bench: Bench,
}

#[derive(Subcommand)]
enum Bench {
    /// Every benchmark, one after the other
    All(all::Args),
    /// Samira beside etcd and RabbitMQ, where they are installed
    Compare(compare::Args),
    /// Encoded size, encode time and decode time of the benchmark messages in every codec
    Codec(CodecArgs),
    /// Write throughput and latency, then write gaps when the leader dies or hangs
    Cluster(ClusterArgs),
    /// Only the write gaps
    Failover(FailoverArgs),
    /// Delivery latency from one v2 client to another
    Latency(LatencyArgs),
    /// Memory of a node per idle connection
    Connections(ConnectionsArgs),
    /// Write latency during a rolling restart
    Rolling(RollingArgs),
    /// Writes while a backup of a large state is made, and the time to restore it
    Backup(BackupArgs),
    /// Request latency, startup time and join time as the state grows
    Growth(GrowthArgs),
    /// Writes and follower catch-up over slow, narrow and lossy links between the nodes
    Links(LinksArgs),
    /// Startup time, memory and scrolling performance of the desktop client
    Client(ClientArgs),
}

#[derive(Args)]
struct ClientArgs {
    /// Length of the idle measurement in seconds
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..))]
    idle: u64,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct ConnectionsArgs {
    /// Protocol of the clients
    #[arg(long, value_enum, default_value_t = ProtocolArg(Protocol::Samira2))]
    protocol: ProtocolArg,
    /// Number of clients
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
    idle: u32,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct RollingArgs {
    /// How often every node is restarted
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct BackupArgs {
    /// Messages in the state
    #[arg(long, default_value_t = 1_000_000)]
    messages: u64,
    /// Length of each measurement in seconds
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct GrowthArgs {
    /// Sizes of the state in rising order; a million messages need 1 GB of disk for the three nodes
    #[arg(long, value_delimiter = ',', default_values_t = [10_000, 1_000_000, 10_000_000])]
    messages: Vec<u64>,
    /// Further accounts, which exist from the second size on
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(..=400_000))]
    accounts: u32,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct LinksArgs {
    /// Length of each measurement in seconds
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct LatencyArgs {
    /// Protocol of the clients
    #[arg(long, value_enum, default_value_t = ProtocolArg(Protocol::Samira2))]
    protocol: ProtocolArg,
    /// Length of each measurement in seconds
    #[arg(long, default_value_t = 8)]
    seconds: u64,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct CodecArgs {
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Plot the results for one message to this file
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
}

#[derive(Args)]
struct Common {
    /// Nodes of the cluster
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: u8,
    /// Protocol of the clients
    #[arg(long, value_enum, default_value_t = ProtocolArg(Protocol::Json1))]
    protocol: ProtocolArg,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct ClusterArgs {
    #[command(flatten)]
    common: Common,
    /// Messages in flight on one connection, one measurement each
    #[arg(long, value_delimiter = ',', default_values_t = [1, 64, 512], value_parser = clap::value_parser!(u16).range(1..))]
    in_flight: Vec<u16>,
    /// Connections with one message in flight each, for one more measurement; 0 leaves it out
    #[arg(long, default_value_t = 64)]
    connections: u16,
    /// Length of each measurement in seconds
    #[arg(long, default_value_t = 8)]
    seconds: u64,
    /// Warm-up time before each measurement in seconds
    #[arg(long, default_value_t = 2)]
    warm: u64,
    /// How often the leader is killed, and how often it is frozen
    #[arg(long, default_value_t = 3)]
    trials: usize,
}

#[derive(Args)]
struct FailoverArgs {
    #[command(flatten)]
    common: Common,
    /// How often the leader is killed, and how often it is frozen
    #[arg(long, default_value_t = 20)]
    trials: usize,
    /// Delay every fsync on all nodes by this many milliseconds
    #[arg(long, value_name = "MS", default_value_t = 0)]
    fsync_ms: u64,
}

#[derive(Clone, Copy)]
struct ProtocolArg(Protocol);

impl ValueEnum for ProtocolArg {
    fn value_variants<'a>() -> &'a [Self] {
        const {
            &[
                Self(Protocol::Json1),
                Self(Protocol::Samira1),
                Self(Protocol::Json2),
                Self(Protocol::Samira2),
                Self(Protocol::Grpc),
            ]
        }
    }

    fn to_possible_value(&self) -> Option<clap::builder::PossibleValue> {
        Some(clap::builder::PossibleValue::new(self.0.name()))
    }
}

/// Content of the file of `--json`. Scripts rely on the names of the fields.
#[derive(Serialize)]
struct Report {
    bench: &'static str,
    nodes: u8,
    protocol: &'static str,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rows: Vec<LoadRow>,
    failover: Gaps,
}

/// Longest times without an acknowledged write, one for each trial.
#[derive(Default, Serialize)]
struct Gaps {
    kill_gap_ms: Vec<f64>,
    freeze_gap_ms: Vec<f64>,
    stop_gap_ms: Vec<f64>,
}

/// Content of the file of `codec --json`. Scripts rely on the names of the fields.
#[derive(Serialize)]
struct CodecReport<'a> {
    bench: &'static str,
    rows: &'a [codec::CodecRow],
}

fn main() -> ExitCode {
    let result = match Cli::parse().bench {
        Bench::All(args) => all::run(&args),
        Bench::Compare(args) => compare::run(&args),
        Bench::Codec(args) => codec(&args),
        Bench::Cluster(args) => cluster(&args),
        Bench::Failover(args) => failover(&args.common, args.trials, Duration::from_millis(args.fsync_ms))
            .and_then(|failover| report("failover", &args.common, Vec::new(), failover)),
        Bench::Latency(args) => latency(&args),
        Bench::Connections(args) => connections(&args),
        Bench::Rolling(args) => rolling(&args),
        Bench::Backup(args) => backup(&args),
        Bench::Growth(args) => growth(&args),
        Bench::Links(args) => links(&args),
        Bench::Client(args) => client(&args),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn latency(args: &LatencyArgs) -> Result<()> {
    let ProtocolArg(protocol) = args.protocol;
    if protocol.is_legacy() {
        bail!("the legacy dialect pushes nothing: choose samira2 or json2");
    }
    println!("3 nodes, {}, {TEXT_BYTES}-byte messages, stored at a majority and then pushed", protocol.name());
    let cluster = Cluster::start(3);
    let found = latency::run(&cluster, protocol.codec(), Duration::from_secs(args.seconds))?;
    println!("path          p50 µs    p99 µs    max µs  messages");
    for row in &found.rows {
        println!(
            "{:<10}  {:>8.0}  {:>8.0}  {:>8.0}  {:>8}",
            row.path, row.p50_us, row.p99_us, row.max_us, row.messages
        );
    }
    println!("16 pairs with 32 messages in flight each: {:.0} messages/s delivered", found.pairs16_msgs_per_s);
    println!("an idle pair was sent {} bytes", found.idle_bytes);
    cluster.stop();
    let Some(path) = &args.json else { return Ok(()) };
    let report = LatencyReport { bench: "latency", protocol: protocol.name(), found };
    write(path, &report)
}

/// Content of the file of `latency --json`. Scripts rely on the names of the fields.
#[derive(Serialize)]
struct LatencyReport {
    bench: &'static str,
    protocol: &'static str,
    #[serde(flatten)]
    found: latency::Latency,
}

fn connections(args: &ConnectionsArgs) -> Result<()> {
    let ProtocolArg(protocol) = args.protocol;
    if protocol == Protocol::Grpc {
        bail!("a gRPC client opens no connection before its first call: choose another protocol");
    }
    let found = connections::run(protocol, args.idle as usize)?;
    println!("{} idle connections, {}: {} bytes each", found.idle, protocol.name(), found.rss_bytes_per_connection);
    let Some(path) = &args.json else { return Ok(()) };
    let report = ConnectionsReport { bench: "connections", protocol: protocol.name(), found };
    write(path, &report)
}

/// Content of the file of `connections --json`. Scripts rely on the names of the fields.
#[derive(Serialize)]
struct ConnectionsReport {
    bench: &'static str,
    protocol: &'static str,
    #[serde(flatten)]
    found: connections::Idle,
}

fn rolling(args: &RollingArgs) -> Result<()> {
    let cluster = Cluster::start(3);
    let found = rolling::run(&cluster, usize::from(args.rounds))?;
    cluster.stop();
    println!(
        "{} restarts: {} messages stored, {} failed; longest wait for one {} ms, longest time without any {} ms, longest \
         stop {} ms",
        found.restarts,
        found.messages,
        found.failed,
        found.longest_wait_ms,
        found.longest_gap_ms,
        found.longest_stop_ms
    );
    let Some(path) = &args.json else { return Ok(()) };
    write(path, &RollingReport { bench: "rolling", found })
}

/// Content of the file of `rolling --json`. Scripts rely on the names of the fields.
#[derive(Serialize)]
struct RollingReport {
    bench: &'static str,
    #[serde(flatten)]
    found: rolling::Rolled,
}

fn backup(args: &BackupArgs) -> Result<()> {
    let found = backup::run(args.messages, Duration::from_secs(args.seconds))?;
    println!("{} messages, a backup has {} MB; 64 messages in flight", found.messages, found.backup_mb);
    for (what, row) in [("without a backup", &found.before), ("while backups are made", &found.during)] {
        println!(
            "{what:<24} {:>7.0} messages/s, p50 {:>6.2} ms, p99 {:>6.2} ms",
            row.ops_per_s, row.p50_ms, row.p99_ms
        );
    }
    println!("a backup takes {} s, a restore {} s", found.backup_s, found.restore_s);
    let Some(path) = &args.json else { return Ok(()) };
    write(path, &BackupReport { bench: "backup", found })
}

/// Content of the file of `backup --json`. Scripts rely on the names of the fields.
#[derive(Serialize)]
struct BackupReport {
    bench: &'static str,
    #[serde(flatten)]
    found: backup::BackedUp,
}

fn growth(args: &GrowthArgs) -> Result<()> {
    println!("3 nodes, {TEXT_BYTES}-byte messages; milliseconds unless noted, medians but for sending");
    println!(
        "messages  send p99  history     list  (unread)    login   search     sync    start  RSS MB  state MB  new server"
    );
    // One account sends everything, and the usual quota ends at eight million messages.
    let cluster = Cluster::start_prepared(3, |node| node.env.push(("SAMIRA_ACCOUNT_QUOTA".into(), "1000G".into())));
    let mut rows = Vec::new();
    for &wanted in &args.messages {
        if rows.len() == 1 {
            people::add(&cluster, args.accounts as usize)?;
            println!("with {} further accounts:", args.accounts);
        }
        let row = growth::run(&cluster, wanted, |stored| {
            if std::io::stderr().is_terminal() {
                eprint!("{stored} of {wanted} messages\r");
            }
        })?;
        let GrowthRow { messages, send_p99_ms, history_ms, list_ms, list_unread_ms, login_ms, .. } = row;
        let GrowthRow { search_ms, sync_ms, start_ms, rss_mb, state_mb, join, .. } = row;
        let join = join.map_or_else(|| "-".into(), |join| format!("{} s, send p99 {}", join.seconds, join.send_p99_ms));
        println!(
            "{messages:>8} {send_p99_ms:>9.2} {history_ms:>8.2} {list_ms:>8.2} {list_unread_ms:>9.2} {login_ms:>8.1} \
             {search_ms:>8.2} {sync_ms:>8.2} {start_ms:>8.0} {rss_mb:>7.1} {state_mb:>9.0}  {join}"
        );
        rows.push(row);
    }
    cluster.stop();
    let Some(path) = &args.json else { return Ok(()) };
    let report = serde_json::json!({ "bench": "growth", "accounts_from_second_row": args.accounts, "rows": rows });
    write(path, &report)
}

fn links(args: &LinksArgs) -> Result<()> {
    println!("3 nodes, links as given between all of them; a message is acknowledged when it is on disk at a majority");
    println!("round trip ms  Mbit/s  loss %  message B  writes/s    p50 ms  4 MiB caught up s  elections");
    let mut rows = Vec::new();
    for case in links::CASES {
        let row = links::run(case, Duration::from_secs(args.seconds))?;
        println!(
            "{:>13}  {:>6}  {:>6}  {:>9}  {:>8.1}  {:>8.1}  {:>17.1}  {:>9}",
            case.round_trip_ms,
            case.megabits.map_or_else(|| "-".into(), |megabits| megabits.to_string()),
            case.loss_percent,
            case.message_bytes,
            row.writes_per_s,
            row.p50_ms,
            row.catch_up_s,
            row.elections,
        );
        rows.push(row);
    }
    let Some(path) = &args.json else { return Ok(()) };
    write(path, &LinksReport { bench: "links", rows })
}

/// Content of the file of `links --json`. Scripts rely on the names of the fields.
#[derive(Serialize)]
struct LinksReport {
    bench: &'static str,
    rows: Vec<links::LinkRow>,
}

fn client(args: &ClientArgs) -> Result<()> {
    println!("on a virtual display, one window, against a cluster of three on the same machine");
    let found = client::run(Duration::from_secs(args.idle))?;
    let row = |what: &str, value: String, goal: &str| println!("{what:<58} {value:>10}   goal {goal}");
    row("from launch to a drawn list, 10 x 1 000 messages", format!("{:.0} ms", found.start_ms), "200 ms");
    row("resident with a conversation open", format!("{:.1} MB", found.rss_mb), "45 MB");
    row("  of which anonymous", format!("{:.1} MB", found.rss_anonymous_mb), "-");
    row("idle CPU, of one core", format!("{:.2} %", found.idle_cpu_percent), "0.0 %");
    row("stripped binary", format!("{:.1} MB", found.binary_mb), "8 MB");
    row("from the key to an open conversation, 1 000 000 messages", format!("{:.0} ms", found.open_ms), "100 ms");
    row("longest frame while scrolling", format!("{:.1} ms", found.longest_frame_ms), "33 ms");
    row("  p99 frame time", format!("{:.1} ms", found.frame_p99_ms), "-");
    row("resident afterwards", format!("{:.1} MB", found.long_rss_mb), "-");
    println!("starts {:.0?} ms, openings {:.0?} ms", found.starts_ms, found.opens_ms);
    println!("frames {}", found.frames);
    let Some(path) = &args.json else { return Ok(()) };
    write(path, &ClientReport { bench: "client", found })
}

/// Content of the file of `client --json`. Scripts rely on the names of the fields.
#[derive(Serialize)]
struct ClientReport {
    bench: &'static str,
    #[serde(flatten)]
    found: client::Measured,
}

fn codec(args: &CodecArgs) -> Result<()> {
    println!(
        "Encoded into a buffer that is used again; decoded into structs whose texts borrow from the bytes, except"
    );
    println!("with prost, which has only owned ones. Median of {} samples. Factors are relative to prost.", {
        Effort::FULL.samples
    });
    println!("samira1 and postcard write every field; the others leave out those with their default.");
    let rows = codec::run(Effort::FULL);
    let mut message = "";
    for row in &rows {
        if row.message != message {
            message = row.message;
            println!(
                "\n{message:<26} {:>6}  {:>5}  {:>9}  {:>6}  {:>9}  {:>6}",
                "bytes", "", "encode ns", "", "decode ns", ""
            );
        }
        let prost = rows.iter().find(|other| other.message == message && other.codec == "prost").unwrap_or(row);
        #[expect(clippy::cast_precision_loss, reason = "sizes of messages are small")]
        let size = row.bytes as f64 / prost.bytes as f64;
        println!(
            "  {:<24} {:>6}  {:>4.2}x  {:>9.0}  {:>5.2}x  {:>9.0}  {:>5.2}x",
            row.codec,
            row.bytes,
            size,
            row.encode_ns,
            row.encode_ns / prost.encode_ns,
            row.decode_ns,
            row.decode_ns / prost.decode_ns,
        );
    }
    if let Some(path) = &args.svg {
        write_text(path, &codec::svg(&rows))?;
    }
    let Some(path) = &args.json else { return Ok(()) };
    write(path, &CodecReport { bench: "codec", rows: &rows })
}

fn cluster(args: &ClusterArgs) -> Result<()> {
    let common = &args.common;
    println!(
        "{} nodes, {}, {TEXT_BYTES}-byte messages; each acknowledged when it is on disk at a majority; --write-rate off",
        common.nodes,
        common.protocol.0.name()
    );
    println!("in flight  conns   msgs/s    p50 ms    p99 ms  p99.9 ms  server cores  client  other  flushes/s");
    let mut shapes: Vec<_> = args.in_flight.iter().map(|&window| (1, usize::from(window))).collect();
    if args.connections > 0 {
        shapes.push((usize::from(args.connections), 1));
    }
    let mut rows = Vec::new();
    for (connections, window) in shapes {
        // Each measurement has a fresh cluster, so that no history or backlog is left from the one before.
        let cluster = Cluster::start(usize::from(common.nodes));
        let plan = Plan {
            connections,
            window,
            warm: Duration::from_secs(args.warm),
            measure: Duration::from_secs(args.seconds),
        };
        // The client is connected to the leader, as with the systems it is compared with. That is the best case for all
        // of them.
        let target = cluster.nodes[cluster.leader()].address();
        let row = match common.protocol.0 {
            Protocol::Grpc => grpc_loop::run(target, &cluster.nodes, plan)?,
            protocol => closed_loop::run(protocol, target, &cluster.nodes, plan)?,
        };
        println!(
            "{:>9}  {:>5}  {:>7.0}  {:>8.2}  {:>8.2}  {:>8.2}  {:>12.2}  {:>6.2}  {:>5.2}  {:>9}",
            row.in_flight,
            row.connections,
            row.ops_per_s,
            row.p50_ms,
            row.p99_ms,
            row.p999_ms,
            row.usage.server_cores,
            row.usage.client_cores,
            row.usage.other_cores + row.usage.stolen_cores,
            row.usage.disk_flushes_per_s.map_or_else(|| "?".into(), |flushes| format!("{flushes:.0}")),
        );
        rows.push(row);
        cluster.stop();
    }
    let gaps = if args.trials > 0 { failover(common, args.trials, Duration::ZERO)? } else { Gaps::default() };
    report("cluster", common, rows, gaps)
}

fn failover(common: &Common, trials: usize, fsync: Duration) -> Result<Gaps> {
    // The length of an election does not depend on the clients' protocol.
    let chosen = common.protocol.0;
    let protocol = if chosen.is_legacy() && chosen != Protocol::Grpc { chosen } else { Protocol::Json1 };
    println!(
        "longest time without an acknowledgement, ms, {} messages in flight over {} nodes, {}:",
        failover::WORKERS,
        common.nodes,
        protocol.name()
    );
    let measure = |name: &str, fault| -> Result<Vec<f64>> {
        let nodes = usize::from(common.nodes);
        let (cluster, disks) =
            if fsync.is_zero() { (Cluster::start(nodes), Vec::new()) } else { cluster_on_bad_disks(nodes) };
        let gaps = failover::run(protocol, &cluster, fault, trials, (&disks, fsync))?;
        let mut sorted = gaps.clone();
        sorted.sort_by(f64::total_cmp);
        if let (Some(median), Some(longest)) = (sorted.get(sorted.len() / 2), sorted.last()) {
            println!("  {name:<28} median {median:>5.0}  longest {longest:>5.0}   {gaps:.0?}");
        }
        Ok(gaps)
    };
    Ok(Gaps {
        kill_gap_ms: measure("leader killed (-9)", Fault::Kill)?,
        freeze_gap_ms: measure("leader frozen (SIGSTOP)", Fault::Freeze)?,
        stop_gap_ms: measure("leader stopped (SIGTERM)", Fault::Stop)?,
    })
}

fn report(bench: &'static str, common: &Common, rows: Vec<LoadRow>, failover: Gaps) -> Result<()> {
    let Some(path) = &common.json else { return Ok(()) };
    let report = Report { bench, nodes: common.nodes, protocol: common.protocol.0.name(), rows, failover };
    write(path, &report)
}

/// Writes a report as one line of JSON.
fn write(path: &Path, report: &impl Serialize) -> Result<()> {
    write_text(path, &(serde_json::to_string(report)? + "\n"))
}

fn write_text(path: &Path, text: &str) -> Result<()> {
    std::fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}
