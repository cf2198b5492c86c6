//! Measures uploads beside Garage, what they do to text, and the memory of slow transfers.
//!
//! Both systems get their bytes over HTTP without TLS, from a client that does not hash them meanwhile.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use harness::cluster::{Cluster, Node};
use harness::faults::proxy;
use harness::faults::shaping::Shape;
use harness::files::{Stalled, Upload, put};
use harness::usage::{milliseconds, resident_bytes, round};
use harness::v2_client::Client;
use harness::{median, now};
use serde::Serialize;
use wire::codec::Codec;

use super::TEXT_BYTES;
use super::baselines::garage::{self, Garage};

const SMALL_BYTES: usize = 100_000;

/// Uploads of which the median is reported.
const LARGE_ROUNDS: u64 = 3;
const SMALL_ROUNDS: u64 = 41;

/// Messages that are timed over the slow links, and without an upload on loopback.
const SLOW_MESSAGES: usize = 21;
const QUIET_MESSAGES: usize = 300;

/// Pause between two messages, which keeps their sender below the rate limit.
const THINK_TIME: Duration = Duration::from_millis(5);

/// Median times from the first request to the acknowledgement.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Uploads {
    /// For a large file, in seconds.
    pub large_s: f64,
    /// For 100 kB, in milliseconds.
    pub small_ms: f64,
}

/// Results of the benchmark. Scripts rely on the names of the fields.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Figures {
    /// Uploads to Samira, including the message.
    pub samira: Uploads,
    /// Uploads to Garage, if it is installed.
    pub garage: Option<Uploads>,
    /// 99th percentile of a message without and during an upload, in milliseconds.
    pub text_p99_ms: [f64; 2],
    /// Median of a message at 1 Mbit/s and 300 ms between the nodes, without and during an upload, in milliseconds.
    pub slow_text_p50_ms: [f64; 2],
    /// Terms that began during all of this.
    pub elections: u64,
    /// Resident megabytes of a node for 200 transfers that have stalled.
    pub transfers_mb: f64,
}

fn user(node: &Node, name: &str) -> Result<Client> {
    Client::logged_in(node.address(), Codec::Samira2, name)
}

fn time_uploads(large_bytes: usize, mut upload: impl FnMut(&Upload) -> Result<Duration>) -> Result<Uploads> {
    let mut time = |keys: std::ops::Range<u64>, bytes| -> Result<Duration> {
        Ok(median(keys.map(|key| upload(&Upload::random(key, bytes))).collect::<Result<Vec<_>>>()?))
    };
    let small_ms = milliseconds(time(100..100 + SMALL_ROUNDS, SMALL_BYTES)?, 1);
    Ok(Uploads { small_ms, large_s: round(time(1..1 + LARGE_ROUNDS, large_bytes)?.as_secs_f64(), 2) })
}

/// Sends messages one at a time while `goes_on` holds for their number. Returns their times in ascending order.
fn time_text(client: &mut Client, goes_on: impl Fn(usize) -> bool) -> Result<Vec<Duration>> {
    let (conversation, text, mut times) = (client.open("bob")?, "x".repeat(TEXT_BYTES), Vec::new());
    while times.is_empty() || goes_on(times.len()) {
        let begin = now();
        client.send_text(conversation, &text)?;
        times.push(begin.elapsed());
        thread::sleep(THINK_TIME);
    }
    times.sort();
    Ok(times)
}

fn percentiles(times: [Vec<Duration>; 2], percent: usize) -> [f64; 2] {
    times.map(|times| milliseconds(times[times.len() * percent / 100], 1))
}

/// Runs the benchmark with large files of `large_bytes`.
///
/// # Errors
/// When a client is refused or loses its connection.
pub fn run(large_bytes: usize) -> Result<Figures> {
    let cluster = Cluster::start(3);
    let (node, term) = (&cluster.nodes[cluster.leader()], cluster.term());
    let (mut ann, mut bob) = (user(node, "ann")?, user(node, "bob")?);
    let mut send = |upload: &Upload| {
        let begin = now();
        upload.send(&mut ann, node.address(), "ann", "a.bin", "").map(|_| begin.elapsed())
    };
    let quiet = time_text(&mut bob, |count| count < QUIET_MESSAGES)?;
    let (large, is_done) = (Upload::random(99, large_bytes), AtomicBool::new(false));
    let busy = thread::scope(|scope| {
        let text = scope.spawn(|| time_text(&mut bob, |_| !is_done.load(Relaxed)));
        let sent = send(&large);
        is_done.store(true, Relaxed);
        sent.and(text.join().expect("errors are returned"))
    })?;
    let samira = time_uploads(large_bytes, send)?;
    let elections = cluster.term() - term;
    cluster.stop();
    drop(cluster);

    let measure_garage =
        |_| Garage::start().and_then(|it| time_uploads(large_bytes, |file| it.put(file.key, &file.bytes)));
    let garage = garage::program().ok().map(measure_garage).transpose()?;
    let (slow_text_p50_ms, slow_elections) = over_slow_links()?;
    let (text_p99_ms, elections) = (percentiles([quiet, busy], 99), elections + slow_elections);
    Ok(Figures { samira, garage, text_p99_ms, slow_text_p50_ms, elections, transfers_mb: stalled_transfers_mb()? })
}

fn over_slow_links() -> Result<([f64; 2], u64)> {
    let (cluster, network) = proxy::start(3);
    let (node, term) = (&cluster.nodes[cluster.leader()], cluster.term());
    // It takes minutes to replicate.
    let (upload, mut bob) = (Upload::random(1, 16 << 20), user(node, "bob")?);
    let url = upload.ask(&mut bob)?.map_err(|code| anyhow::anyhow!("{code:?}"))?.url;
    network.shape(Shape::round_trip(Duration::from_millis(300)).with_rate(1));
    let quiet = time_text(&mut bob, |count| count < SLOW_MESSAGES)?;
    put(node.address(), &url, 0, &upload.bytes)?;
    let busy = time_text(&mut bob, |count| count < 3 * SLOW_MESSAGES)?;
    let elections = cluster.term() - term;
    network.shape(Shape::default());
    cluster.stop();
    Ok((percentiles([quiet, busy], 50), elections))
}

fn stalled_transfers_mb() -> Result<f64> {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let prepare = |name: String| Stalled::prepare(&mut user(node, &name)?, node.address(), &name);
    let all = (0..20).map(|index| prepare(format!("user{index}"))).collect::<Result<Vec<_>>>()?;
    let (mut bob, before) = (user(node, "bob")?, resident_bytes(node.pid()));
    let sockets = all.iter().map(|stalled| stalled.open(node.address())).collect::<Result<Vec<_>>>()?;
    // Meanwhile the downloads fill their buffers.
    time_text(&mut bob, |count| count < QUIET_MESSAGES)?;
    let bytes = resident_bytes(node.pid()).saturating_sub(before);
    drop(sockets);
    cluster.stop();
    Ok(round(bytes as f64 / 1e6, 1))
}
