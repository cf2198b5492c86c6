//! Measures delivery latency: from sending a message until it is committed and pushed to the receiver. Both clients run
//! in this process, so they share a clock.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr};
use std::ops::Range;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use harness::cluster::Cluster;
use harness::usage::round;
use harness::v2_client::Client;
use harness::{expect_reply, now};
use hdrhistogram::Histogram;
use serde::Serialize;
use wire::codec::Codec;
use wire::v2::request::{Send, Sync};
use wire::v2::{Event, FromClient, Request};

use super::TEXT_BYTES;

/// Number of pairs in the measurement of throughput.
const PAIRS: usize = 16;

/// Messages that each pair has in flight.
const WINDOW: usize = 32;

/// Time for which an idle pair is observed.
const IDLE: Duration = Duration::from_secs(10);

/// Latency between two clients.
#[derive(Debug, Clone, Serialize)]
pub struct LatencyRow {
    /// `same_node` if both clients are connected to the leader, `other_node` if they are connected to two followers.
    pub path: &'static str,
    /// Median in microseconds.
    pub p50_us: f64,
    /// 99th percentile in microseconds.
    pub p99_us: f64,
    /// Longest time in microseconds.
    pub max_us: f64,
    /// Number of measured messages.
    pub messages: u64,
}

/// Results of [`run`].
#[derive(Debug, Clone, Serialize)]
pub struct Latency {
    /// Latency with one message in flight at a time.
    pub rows: Vec<LatencyRow>,
    /// Delivered messages per second of [`PAIRS`] pairs, each with [`WINDOW`] messages in flight.
    pub pairs16_msgs_per_s: f64,
    /// Bytes that an idle pair received in [`IDLE`], which is shorter than the time between two keep-alives.
    pub idle_bytes: usize,
}

/// Measures on a cluster of three nodes.
///
/// # Errors
/// When a connection fails, or a reply is not the expected one.
pub fn run(cluster: &Cluster, codec: Codec, measure: Duration) -> Result<Latency> {
    let leader = cluster.leader();
    let mut followers = (0..cluster.nodes.len()).filter(|&node| node != leader);
    let address = |node: usize| cluster.nodes[node].address();
    let at_leader = (address(leader), address(leader));
    let (one, other) = (followers.next().context("no follower")?, followers.next().context("one follower only")?);
    let rows = vec![
        one_way("same_node", codec, at_leader, measure)?,
        one_way("other_node", codec, (address(one), address(other)), measure)?,
    ];
    let idle_bytes = idle(codec, (address(one), address(other)))?;
    let pairs16_msgs_per_s = pairs(codec, at_leader, measure)?;
    Ok(Latency { rows, pairs16_msgs_per_s, idle_bytes })
}

/// Makes a pair: the sender, the receiver that gets pushes, and the id of their conversation.
fn pair(codec: Codec, (from, to): (SocketAddr, SocketAddr), name: &str) -> Result<(Client, Client, u64)> {
    let receiver = format!("{name}-receiver");
    let mut listening = Client::logged_in(to, codec, &receiver)?;
    let mut sending = Client::logged_in(from, codec, &format!("{name}-sender"))?;
    let conversation = sending.open(&receiver)?;
    let mut cursor = 0;
    loop {
        let sync = Request::Sync(Sync { cursor, ..Sync::default() });
        let (next, more) = listening.ask(sync, expect_reply!(Changes(changes) => (changes.cursor, changes.more)))?;
        cursor = next;
        if !more {
            return Ok((sending, listening, conversation));
        }
    }
}

fn is_message(event: Event<'_>) -> Option<()> {
    matches!(event, Event::Message(_)).then_some(())
}

fn one_way(path: &'static str, codec: Codec, at: (SocketAddr, SocketAddr), measure: Duration) -> Result<LatencyRow> {
    let (mut sending, mut listening, conversation) = pair(codec, at, path)?;
    let text = "x".repeat(TEXT_BYTES);
    let mut histogram = Histogram::<u64>::new_with_bounds(1_000, 120_000_000_000, 3)?;
    let (warm, begun) = (measure / 4, now());
    while begun.elapsed() < warm + measure {
        let seq = sending.take_seq();
        let sent = now();
        let id = sending.send(Request::Send(Send { conversation, text: &text, seq, ..Send::default() }))?;
        listening.wait_event(is_message)?;
        if begun.elapsed() >= warm {
            histogram.saturating_record(u64::try_from(sent.elapsed().as_nanos()).unwrap_or(u64::MAX));
        }
        sending.answer(id, expect_reply!(Sent(_) => ()))?;
    }
    let us = |nanoseconds: u64| round(nanoseconds as f64 / 1e3, 0);
    Ok(LatencyRow {
        path,
        p50_us: us(histogram.value_at_quantile(0.5)),
        p99_us: us(histogram.value_at_quantile(0.99)),
        max_us: us(histogram.max()),
        messages: histogram.len(),
    })
}

/// Counts the bytes that an idle pair receives.
fn idle(codec: Codec, at: (SocketAddr, SocketAddr)) -> Result<usize> {
    let (sending, listening, _) = pair(codec, at, "idle")?;
    let mut bytes = 0;
    for client in [sending, listening] {
        let (mut stream, ..) = client.into_stream();
        stream.set_read_timeout(Some(IDLE / 2))?;
        let mut chunk = [0; 4096];
        loop {
            match stream.read(&mut chunk) {
                Ok(0) => bail!("the node closed an idle connection"),
                Ok(count) => bytes += count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => return Err(error).context("listening"),
            }
        }
    }
    Ok(bytes)
}

/// Delivered messages per second of all pairs.
fn pairs(codec: Codec, at: (SocketAddr, SocketAddr), measure: Duration) -> Result<f64> {
    let warm = measure / 4;
    let begun = now();
    let workers: Vec<_> = (0..PAIRS)
        .map(|index| {
            let (sending, mut listening, conversation) = pair(codec, at, &format!("pair{index}"))?;
            let (received, receipts) = channel();
            for _ in 0..WINDOW {
                received.send(()).context("nobody sends")?;
            }
            let sender = thread::spawn(move || send_loop(codec, sending, conversation, &receipts));
            Ok(thread::spawn(move || -> Result<u64> {
                let counted = listen(&mut listening, received, begun + warm..begun + warm + measure);
                sender.join().expect("a sender does not panic").and(counted)
            }))
        })
        .collect::<Result<_>>()?;
    let counts = workers.into_iter().map(|worker| worker.join().expect("a listener does not panic"));
    let delivered = counts.sum::<Result<u64>>()?;
    Ok(round(delivered as f64 / measure.as_secs_f64(), 0))
}

/// Receives messages until the end of `measured`, and returns the number of those received within it. Each receipt lets
/// the sender send another message.
fn listen(client: &mut Client, received: Sender<()>, measured: Range<Instant>) -> Result<u64> {
    let mut count = 0;
    while now() < measured.end {
        client.wait_event(is_message)?;
        count += u64::from(now() >= measured.start);
        // The sender has failed, and its thread returns the reason.
        if received.send(()).is_err() {
            break;
        }
    }
    Ok(count)
}

/// Sends one message for each receipt, and ignores the replies.
fn send_loop(codec: Codec, client: Client, conversation: u64, receipts: &Receiver<()>) -> Result<()> {
    let text = "x".repeat(TEXT_BYTES);
    let (mut stream, mut id, mut seq) = client.into_stream();
    let mut answers = stream.try_clone()?;
    let drain = thread::spawn(move || while matches!(answers.read(&mut [0; 16 << 10]), Ok(1..)) {});
    let mut bytes = Vec::new();
    while receipts.recv().is_ok() {
        bytes.clear();
        // All messages that may be sent now go out in one write.
        for _ in 0..=receipts.try_iter().count() {
            let send = Request::Send(Send { conversation, text: &text, seq, ..Send::default() });
            codec.encode_v2(&FromClient { id, request: Some(send) }, &mut bytes)?;
            (id, seq) = (id + 1, seq + 1);
        }
        stream.write_all(&bytes)?;
    }
    stream.shutdown(Shutdown::Both)?;
    drop(drain.join());
    Ok(())
}
