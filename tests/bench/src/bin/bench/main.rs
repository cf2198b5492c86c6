//! `cargo xtask bench`: measures the codecs, a cluster on this machine or the clients, and prints a table of the
//! results.

mod all;
mod compare;
mod day;
mod rooms;
mod web;

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use bench::closed_loop::{self, Plan};
use bench::codec::{self, Effort};
use bench::failover::{self, Fault};
use bench::{
    Protocol, TEXT_BYTES, backup, client, connections, deliveries, files, growth, grpc_loop, latency, links, rolling,
    search,
};
use clap::{Args, Parser, Subcommand, ValueEnum as _};
use harness::cluster::Cluster;
use harness::faults::disk::cluster_on_bad_disks;
use harness::people;
use harness::usage::round;
use serde::Serialize;
use serde_json::{Value, json};

#[derive(Parser)]
#[command(
    name = "cargo xtask bench",
    about = "Measure the codecs, a cluster on this machine, the links between its nodes, or the clients. TMPDIR chooses the disk.",
    disable_help_subcommand = true
)]
struct Cli {
    #[command(subcommand)]
    bench: Bench,
    /// Write the results to this file as well. With `all`, a directory that receives NAME.json and NAME.svg
    #[arg(long, global = true, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Subcommand)]
enum Bench {
    /// Every benchmark, one after the other
    All(all::Args),
    /// Samira beside etcd and RabbitMQ, where they are installed
    Compare(compare::Args),
    /// A working day of up to 10,000 people in browsers
    Day(day::Args),
    /// Encoded size, encode time and decode time of the benchmark messages in every codec
    Codec {
        /// Take the median of this many samples [default: 1001]
        #[arg(long)]
        samples: Option<std::num::NonZeroUsize>,
        /// Plot the results for one message to this file
        #[arg(long, value_name = "FILE")]
        svg: Option<PathBuf>,
    },
    /// Write throughput and latency, then write gaps when the leader dies or hangs
    Cluster(ClusterArgs),
    /// Only the write gaps, and the wait of a client whose node hangs
    Failover {
        #[command(flatten)]
        common: Common,
        /// How often the leader is killed, and how often it is frozen
        #[arg(long, default_value_t = 20)]
        trials: usize,
        /// Delay every fsync on all nodes by this many milliseconds
        #[arg(long, value_name = "MS", default_value_t = 0)]
        fsync_ms: u64,
    },
    /// Delivery latency from one v2 client to another
    Latency {
        /// Protocol of the clients
        #[arg(long, value_enum, default_value_t = Protocol::Samira2)]
        protocol: Protocol,
        /// Length of each measurement in seconds
        #[arg(long, default_value_t = 8)]
        seconds: u64,
    },
    /// Fan-out in rooms, beside ejabberd and ngIRCd where they are installed; reconnection and idle syncs
    Rooms(rooms::Args),
    /// CPU time for one delivery in a large room, beside bare sockets and NATS where it is installed
    Deliveries {
        /// Connected members of the room besides the writer
        #[arg(long, default_value_t = 4000, value_parser = clap::value_parser!(u16).range(1..5000))]
        members: u16,
        /// Length of each measurement in seconds
        #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=60))]
        seconds: u64,
    },
    /// CPU time and bandwidth of one participant in calls of up to six
    Calls {
        /// Length of each measurement in seconds
        #[arg(long, default_value_t = 20)]
        seconds: u64,
    },
    /// 300 first logins at once through OpenLDAP
    SignIn,
    /// Push notifications for a busy room, while one push service hangs
    Push {
        /// Members of the room besides the writer
        #[arg(long, default_value_t = 4999, value_parser = clap::value_parser!(u16).range(1..5000))]
        subscribers: u16,
        /// Measurements with and without push
        #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
        rounds: u16,
    },
    /// The time until an alarm reaches all members and their phones, and the cost of their answers
    Alarm {
        /// Members who get the alarm, all online and with a phone
        #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u16).range(1..5000))]
        members: u16,
        /// Members who answer at once, in another room
        #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u16).range(1..4997))]
        answers: u16,
    },
    /// Memory of a node per idle connection
    Connections {
        /// Protocol of the clients
        #[arg(long, value_enum, default_value_t = Protocol::Samira2)]
        protocol: Protocol,
        /// Number of clients
        #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
        idle: u32,
    },
    /// Write latency during a rolling restart
    Rolling {
        /// How often every node is restarted
        #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..))]
        rounds: u16,
        /// Start with this older `node`, so that the first round is an upgrade, and use a room at the end
        #[arg(long, value_name = "PROGRAM")]
        from: Option<PathBuf>,
    },
    /// Writes while a backup of a large state is made, and the time to restore it
    Backup {
        /// Messages in the state
        #[arg(long, default_value_t = 1_000_000)]
        messages: u64,
        /// Length of each measurement in seconds
        #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
        seconds: u64,
    },
    /// Request latency, startup time and join time as the state grows
    Growth {
        /// Sizes of the state in rising order; a million messages need 1 GB of disk for the three nodes
        #[arg(long, value_delimiter = ',', default_values_t = [10_000, 1_000_000, 10_000_000])]
        messages: Vec<u64>,
        /// Further accounts, which exist from the second size on
        #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(..=400_000))]
        accounts: u32,
    },
    /// Latency of searches for messages and people, and the size and cost of the index
    Search {
        /// Messages in the state
        #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(5000..))]
        messages: u32,
        /// Accounts in the state
        #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(..=400_000))]
        accounts: u32,
        /// Length of each throughput measurement in seconds
        #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..))]
        seconds: u64,
    },
    /// Uploads beside Garage where it is installed, their effect on text, and the memory of slow transfers
    Files {
        /// Size of the large file in MiB
        #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u16).range(1..=512))]
        mib: u16,
    },
    /// Writes and follower catch-up over slow, narrow and lossy links between the nodes
    Links {
        /// Length of each measurement in seconds
        #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..))]
        seconds: u64,
    },
    /// Startup time, memory and scrolling performance of the desktop client
    Client {
        /// Length of the idle measurement in seconds
        #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..))]
        idle: u64,
    },
    /// Download size, startup time and scrolling of the browser client, and a node's memory per WebSocket
    Web(web::Args),
}

#[derive(Args)]
struct Common {
    /// Nodes of the cluster
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: u8,
    /// Protocol of the clients
    #[arg(long, value_enum, default_value_t = Protocol::Json1)]
    protocol: Protocol,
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

/// Runs a benchmark. Each prints a table and returns its results as a JSON object, on whose keys scripts rely.
fn main() -> Result<()> {
    let Cli { bench, json } = Cli::parse();
    let secs = Duration::from_secs;
    let (name, mut results) = match bench {
        Bench::All(args) => return all::run(&args, json.as_deref()),
        Bench::Compare(args) => ("compare", compare::run(&args)?),
        Bench::Codec { samples, svg } => {
            ("codec", codec(samples.map_or(Effort::FULL.samples, usize::from), svg.as_deref())?)
        }
        Bench::Day(args) => ("day", day::run(&args)?),
        Bench::Cluster(args) => ("cluster", cluster(&args)?),
        Bench::Failover { common, trials, fsync_ms } => {
            ("failover", failover(&common, trials, Duration::from_millis(fsync_ms))?)
        }
        Bench::Latency { protocol, seconds } => ("latency", latency(protocol, secs(seconds))?),
        Bench::Connections { protocol, idle } => ("connections", connections(protocol, idle as usize)?),
        Bench::Rooms(args) => ("rooms", rooms::run(&args)?),
        Bench::Deliveries { members, seconds } => ("deliveries", deliveries(members.into(), secs(seconds))?),
        Bench::Calls { seconds } => ("calls", calls(seconds)?),
        Bench::SignIn => {
            ("sign-in", web::run_script("bench_sign_in.js", &[]).inspect(|found| Table::start("people ms").row(found))?)
        }
        Bench::Push { subscribers, rounds } => {
            let found = json!(bench::push::run(subscribers.into(), rounds.into())?);
            Table::start("messages_per_s while_pushing while_merging direct_ms idle_entries").row(&found);
            ("push", found)
        }
        Bench::Alarm { members, answers } => ("alarm", alarm(members.into(), answers.into())?),
        Bench::Rolling { rounds, from } => ("rolling", rolling(rounds.into(), from.as_deref())?),
        Bench::Backup { messages, seconds } => ("backup", backup(messages, secs(seconds))?),
        Bench::Growth { messages, accounts } => ("growth", growth(&messages, accounts as usize)?),
        Bench::Search { messages, accounts, seconds } => ("search", search(messages, accounts, secs(seconds))?),
        Bench::Files { mib } => ("files", files(mib)?),
        Bench::Links { seconds } => ("links", links(secs(seconds))?),
        Bench::Client { idle } => ("client", client(secs(idle))?),
        Bench::Web(args) => ("web", web::run(&args)?),
    };
    results["bench"] = name.into();
    json.map_or(Ok(()), |path| write_text(&path, &format!("{results}\n")))
}

/// A printed table. Its columns are keys of the JSON results, separated by spaces; `a/b` is the key `b` within `a`.
struct Table(&'static str);

impl Table {
    /// Prints the heading.
    fn start(columns: &'static str) -> Self {
        let table = Self(columns);
        table.line(str::to_owned);
        table
    }

    fn row(&self, row: &impl Serialize) {
        let row = json!(row);
        self.line(|key| match row.pointer(&format!("/{key}")) {
            None | Some(Value::Null) => "-".into(),
            Some(value) => value.as_str().map_or_else(|| value.to_string(), str::to_owned),
        });
    }

    fn line(&self, cell: impl Fn(&str) -> String) {
        let cells: Vec<_> = self.0.split(' ').map(|key| format!("{:>1$}", cell(key), key.len().max(10))).collect();
        println!("{}", cells.join(" "));
    }
}

/// Prints a measurement beside its goal.
fn goal_row(what: &str, value: String, goal: &str) {
    println!("{what:<58} {value:>10}   goal {goal}");
}

fn with_protocol(mut results: Value, protocol: Protocol) -> Value {
    results["protocol"] = protocol.name().into();
    results
}

fn latency(protocol: Protocol, measure: Duration) -> Result<Value> {
    if protocol.is_legacy() {
        bail!("the legacy dialect pushes nothing: choose samira2 or json2");
    }
    println!("3 nodes, {}, {TEXT_BYTES}-byte messages, stored at a majority and then pushed", protocol.name());
    let cluster = Cluster::start(3);
    let found = latency::run(&cluster, protocol.codec(), measure)?;
    let table = Table::start("path p50_us p99_us max_us messages");
    found.rows.iter().for_each(|row| table.row(row));
    println!("16 pairs with 32 messages in flight each: {:.0} messages/s delivered", found.pairs16_msgs_per_s);
    println!("an idle pair was sent {} bytes", found.idle_bytes);
    cluster.stop();
    Ok(with_protocol(json!(found), protocol))
}

fn calls(seconds: u64) -> Result<Value> {
    let found = web::run_script("bench_calls.js", &[seconds.to_string()])?;
    let table = Table::start("call people cpu_percent up_kbit_s down_kbit_s machine_busy_percent");
    found.as_array().into_iter().flatten().for_each(|row| table.row(row));
    Ok(json!({ "calls": found }))
}

fn deliveries(members: usize, length: Duration) -> Result<Value> {
    println!(
        "1 server, a room of {members}, one {TEXT_BYTES}-byte message at a time; the goal for browsers is 1.7 times bare"
    );
    let table = Table::start("path messages cpu_us times_bare");
    let mut bare_us = None;
    let mut rows = Vec::new();
    for path in deliveries::Path::value_variants().iter().filter(|path| path.is_available()) {
        let cost = path.measure(members, length)?;
        let mut row = json!(cost);
        // The first path is the bare one.
        row["times_bare"] = round(cost.cpu_us / *bare_us.get_or_insert(cost.cpu_us), 2).into();
        table.row(&row);
        rows.push(row);
    }
    Ok(json!({ "members": members, "rows": rows }))
}

fn alarm(members: usize, answers: usize) -> Result<Value> {
    let found = bench::alarm::run(members, answers)?;
    let bench::alarm::Figures { real_ntfy, raising, answering } = &found;
    let service = if *real_ntfy { "ntfy" } else { "a stand-in, because ntfy is not installed" };
    println!("3 nodes, {members} members who are online and in quiet hours; pushes go to {service}");
    goal_row("all members have the alarm", format!("{} ms", raising.all_online_ms), "1000 ms");
    goal_row("first push", format!("{} ms", raising.first_push_ms), "1000 ms");
    goal_row("last push", format!("{} ms", raising.last_push_ms), "-");
    goal_row(&format!("{answers} answers at once are stored"), format!("{} ms", answering.all_stored_ms), "10000 ms");
    goal_row("answers in the roll call", answering.counted.to_string(), &answers.to_string());
    goal_row("frames to other members", answering.frames_to_others.to_string(), "0");
    goal_row("reading the whole roll call", format!("{} ms", answering.roll_call_ms), "-");
    Ok(json!(found))
}

fn connections(protocol: Protocol, idle: usize) -> Result<Value> {
    if protocol == Protocol::Grpc {
        bail!("a gRPC client opens no connection before its first call: choose another protocol");
    }
    let found = connections::run(protocol, idle)?;
    println!("{} idle connections, {}: {} bytes each", found.idle, protocol.name(), found.rss_bytes_per_connection);
    Ok(with_protocol(json!(found), protocol))
}

fn rolling(rounds: usize, from: Option<&Path>) -> Result<Value> {
    let older = from.map(Path::canonicalize).transpose().context("cannot find the older program")?;
    let mut cluster = Cluster::start_prepared(3, |node| node.program.clone_from(&older));
    cluster.nodes.iter_mut().for_each(|node| node.program = None);
    let found = rolling::run(&cluster, rounds);
    Table::start("restarts messages failed longest_wait_ms longest_gap_ms longest_stop_ms").row(&found);
    if older.is_some() {
        rolling::use_room(&cluster)?;
        println!("after the upgrade, a message in a new room has reached members on all nodes");
    }
    cluster.finish();
    Ok(json!(found))
}

fn backup(messages: u64, measure: Duration) -> Result<Value> {
    let found = backup::run(messages, measure)?;
    println!("64 messages in flight, before and during backups");
    Table::start("messages backup_mb backup_s restore_s").row(&found);
    Table::start("before/ops_per_s before/p50_ms before/p99_ms during/ops_per_s during/p50_ms during/p99_ms")
        .row(&found);
    Ok(json!(found))
}

fn growth(sizes: &[u64], accounts: usize) -> Result<Value> {
    println!("3 nodes, {TEXT_BYTES}-byte messages; times are medians unless noted");
    let table = Table::start(
        "messages send_p99_ms history_ms list_ms list_unread_ms login_ms search_ms sync_ms start_ms rss_mb state_mb \
         join/seconds join/send_p99_ms",
    );
    // One account sends everything, and the usual quota ends at eight million messages.
    let cluster = Cluster::start_prepared(3, |node| node.env.push(("SAMIRA_ACCOUNT_QUOTA".into(), "1000G".into())));
    let mut rows = Vec::new();
    for &wanted in sizes {
        if rows.len() == 1 {
            people::add(&cluster, accounts)?;
            println!("with {accounts} further accounts:");
        }
        let row = growth::run(&cluster, wanted, |stored| {
            if std::io::stderr().is_terminal() {
                eprint!("{stored} of {wanted} messages\r");
            }
        })?;
        table.row(&row);
        rows.push(row);
    }
    cluster.stop();
    Ok(json!({ "accounts_from_second_row": accounts, "rows": rows }))
}

fn search(messages: u32, accounts: u32, measure: Duration) -> Result<Value> {
    println!("1 node, {messages} messages in 16 rooms, {accounts} accounts");
    let found = search::run(messages as usize, accounts as usize, measure)?;
    for (kind, ms) in &found.p99_ms {
        goal_row(&format!("p99 for {kind}"), format!("{ms:.1} ms"), "50 ms");
    }
    goal_row("search for people, slowest pattern", format!("{:.1} ms", found.people_ms), "5 ms");
    goal_row(
        &format!("index for a message of {:.0} bytes", found.text_bytes),
        format!("{:.0} bytes", found.index_bytes),
        "70 bytes",
    );
    goal_row("index complete after the last message", format!("{:.0} s", found.catch_up_s), "-");
    goal_row("throughput during a rebuild, 64 in flight", format!("{:.0} %", 100.0 * found.throughput_ratio), "90 %");
    Ok(json!(found))
}

fn files(mib: u16) -> Result<Value> {
    println!("3 nodes; a file is acknowledged when a majority has it and its message on disk");
    let found = files::run(usize::from(mib) << 20)?;
    let garage = found
        .garage
        .map_or_else(|| "that of Garage, which is not installed".into(), |it| format!("{} s (Garage)", it.large_s));
    goal_row(&format!("upload of {mib} MiB"), format!("{} s", found.samira.large_s), &garage);
    let garage = found.garage.map(|it| format!("; Garage takes {} ms", it.small_ms)).unwrap_or_default();
    goal_row("upload of 100 kB", format!("{} ms", found.samira.small_ms), &format!("25 ms{garage}"));
    for (what, [quiet, busy], rise) in
        [("p99", found.text_p99_ms, 25), ("median at 1 Mbit/s, 300 ms,", found.slow_text_p50_ms, 100)]
    {
        goal_row(&format!("text {what} during an upload"), format!("{busy} ms"), &format!("{quiet} + {rise} ms"));
    }
    goal_row("elections", found.elections.to_string(), "0");
    goal_row("memory for 200 stalled transfers", format!("{} MB", found.transfers_mb), "16 MB");
    Ok(json!(found))
}

fn links(measure: Duration) -> Result<Value> {
    println!("3 nodes, links as given between all of them; a message is acknowledged when it is on disk at a majority");
    let table =
        Table::start("round_trip_ms megabits loss_percent message_bytes writes_per_s p50_ms catch_up_s elections");
    let mut rows = Vec::new();
    for case in links::CASES {
        let row = links::run(case, measure)?;
        table.row(&row);
        rows.push(row);
    }
    Ok(json!({ "rows": rows }))
}

fn client(idle: Duration) -> Result<Value> {
    println!("on a virtual display, one window, against a cluster of three on the same machine");
    let found = client::run(idle)?;
    goal_row("from launch to a drawn list, 10 x 1 000 messages", format!("{:.0} ms", found.start_ms), "150 ms");
    goal_row("resident with a conversation open", format!("{:.1} MB", found.rss_mb), "48 MB");
    goal_row("  of which anonymous", format!("{:.1} MB", found.rss_anonymous_mb), "-");
    goal_row("idle CPU, of one core", format!("{:.2} %", found.idle_cpu_percent), "0.0 %");
    goal_row("stripped binary", format!("{:.1} MB", found.binary_mb), "-");
    goal_row("from the key to an open conversation, 1 000 000 messages", format!("{:.0} ms", found.open_ms), "100 ms");
    goal_row("longest frame while scrolling", format!("{:.1} ms", found.longest_frame_ms), "16 ms");
    goal_row("  p99 frame time", format!("{:.1} ms", found.frame_p99_ms), "-");
    goal_row("resident afterwards", format!("{:.1} MB", found.long_rss_mb), "48 MB");
    goal_row("resident after 200 photos with 200 avatars", format!("{:.1} MB", found.photos_rss_mb), "48 MB");
    goal_row("peak while attaching ten 12-megapixel photos", format!("{:.1} MB", found.attaching_peak_mb), "200 MB");
    goal_row("  afterwards", format!("{:.1} MB", found.attached_rss_mb), "80 MB");
    println!("starts {:.0?} ms, openings {:.0?} ms", found.starts_ms, found.opens_ms);
    println!("frames {}", found.frames);
    Ok(json!(found))
}

fn codec(samples: usize, svg: Option<&Path>) -> Result<Value> {
    println!(
        "Encoded into a buffer that is used again; decoded into structs whose texts borrow from the bytes, except"
    );
    println!("with prost, which has only owned ones. Median of {samples} samples. Factors are relative to prost.");
    println!("samira1 and postcard write every field; the others leave out those with their default.");
    let rows = codec::run(Effort { samples, ..Effort::FULL });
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
    if let Some(path) = svg {
        write_text(path, &codec::svg(&rows))?;
    }
    Ok(json!({ "rows": rows }))
}

fn cluster(args: &ClusterArgs) -> Result<Value> {
    let common = &args.common;
    println!(
        "{} nodes, {}, {TEXT_BYTES}-byte messages; each acknowledged when it is on disk at a majority; --write-rate off",
        common.nodes,
        common.protocol.name()
    );
    let table = Table::start(
        "in_flight connections ops_per_s p50_ms p99_ms p999_ms max_ms server_cores client_cores other_cores \
         stolen_cores disk_flushes_per_s",
    );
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
        let term = cluster.term();
        let row = match common.protocol {
            Protocol::Grpc => grpc_loop::run(target, &cluster.nodes, plan)?,
            protocol => closed_loop::run(protocol, target, &cluster.nodes, plan)?,
        };
        table.row(&row);
        if cluster.term() != term {
            println!("  there was an election during this load, although no node had failed");
        }
        rows.push(row);
        cluster.stop();
    }
    let mut results = failover(common, args.trials, Duration::ZERO)?;
    results["rows"] = json!(rows);
    Ok(results)
}

fn failover(common: &Common, trials: usize, fsync: Duration) -> Result<Value> {
    // The length of an election does not depend on the clients' protocol.
    let chosen = common.protocol;
    let protocol = if chosen.is_legacy() && chosen != Protocol::Grpc { chosen } else { Protocol::Json1 };
    if trials > 0 {
        println!(
            "longest time without an acknowledgement, ms, {} messages in flight over {} nodes, {}:",
            failover::WORKERS,
            common.nodes,
            protocol.name()
        );
    }
    let measure = |name: &str, fault| -> Result<Vec<f64>> {
        if trials == 0 {
            return Ok(Vec::new());
        }
        let nodes = usize::from(common.nodes);
        let (cluster, disks) =
            if fsync.is_zero() { (Cluster::start(nodes), Vec::new()) } else { cluster_on_bad_disks(nodes) };
        let gaps = failover::run(protocol, &cluster, fault, trials, (&disks, fsync))?;
        print_trials(name, &gaps);
        Ok(gaps)
    };
    let mut gaps = json!({
        "kill_gap_ms": measure("leader killed (-9)", Fault::Kill)?,
        "freeze_gap_ms": measure("leader frozen (SIGSTOP)", Fault::Freeze)?,
        "stop_gap_ms": measure("leader stopped (SIGTERM)", Fault::Stop)?,
    });
    if trials > 0 {
        println!("time until a message is stored, ms, for one client with the desktop client's library:");
        let waits = failover::frozen_node_waits(&Cluster::start(usize::from(common.nodes)), trials)?;
        print_trials("its node frozen (SIGSTOP)", &waits);
        gaps["frozen_node_wait_ms"] = json!(waits);
    }
    Ok(json!({ "nodes": common.nodes, "protocol": chosen.name(), "failover": gaps }))
}

fn print_trials(name: &str, trials: &[f64]) {
    let (median, longest) = (harness::median(trials.iter().copied()), trials.iter().copied().fold(0.0, f64::max));
    println!("  {name:<28} median {median:>5.0}  longest {longest:>5.0}   {trials:.0?}");
}

fn write_text(path: &Path, text: &str) -> Result<()> {
    std::fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}
