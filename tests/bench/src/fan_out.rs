//! Closed loop for a room of any protocol: one member posts, and each message that has reached all members releases
//! the next.
//!
//! Receivers parse nothing, so that the client costs the same for every protocol. They count runs of [`TEXT_BYTES`]
//! equal letters. With one sender, a receiver's n-th run is the n-th message.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::net::TcpStream;
use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use harness::usage::{Meter, Usage, milliseconds, resident_bytes, round};
use harness::{WAIT_TIMEOUT, now};
use hdrhistogram::Histogram;
use rustix::net::sockopt::set_tcp_quickack;
use serde::Serialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Notify;
use tokio::task::{JoinSet, LocalSet};
use tokio::time::timeout;

use super::TEXT_BYTES;

const LETTER: u8 = b'x';

/// Interval between two readings of the server's memory.
const MEMORY_INTERVAL: Duration = Duration::from_millis(50);

/// Load on a room.
#[derive(Debug, Clone, Copy)]
pub struct Load {
    /// Messages that have not reached all members yet.
    pub in_flight: usize,
    /// Length of the measurement. A warm-up of a quarter of that precedes it.
    pub measure: Duration,
}

/// Result of one load. Scripts rely on the names of the fields.
#[derive(Debug, Clone, Serialize)]
pub struct FanOut {
    /// Messages per second that reached all connected members.
    pub messages_per_s: f64,
    /// Messages per second, times the members that received each.
    pub deliveries_per_s: f64,
    /// Median time from sending a message to its last delivery, in milliseconds.
    pub p50_ms: f64,
    /// 99th percentile of that time.
    pub p99_ms: f64,
    /// Longest such time.
    pub max_ms: f64,
    /// Resident memory of the members' server before the load, in megabytes.
    pub idle_mb: f64,
    /// Its highest resident memory during the load.
    pub busy_mb: f64,
    /// CPU and disk use.
    #[serde(flatten)]
    pub usage: Usage,
}

/// Connections to a room.
pub(super) struct Members<P> {
    /// Connection that posts. If the protocol returns a message to its sender, `receivers` has it too.
    pub(super) sender: TcpStream,
    pub(super) receivers: Vec<TcpStream>,
    /// Appends the request that posts a text.
    pub(super) post: P,
    /// Process id of the server.
    pub(super) server: u32,
    /// Whether the server uses Nagle's algorithm. Receivers then acknowledge at once, or it would wait 40 ms for them.
    pub(super) nagle: bool,
}

/// Messages in flight.
#[derive(Default)]
struct InFlight {
    /// Send time of each message, and the number of receivers that lack it; the oldest first.
    messages: VecDeque<(Instant, usize)>,
    /// Number of earlier messages.
    completed: usize,
    /// Time to the last delivery of the messages that the sender has not seen complete yet.
    latencies: Vec<Duration>,
}

impl InFlight {
    fn note_delivery(&mut self, number: usize) -> Result<()> {
        let message = self.messages.get_mut(number - self.completed);
        let (sent, lacking) = message.context("a member has received a message twice")?;
        *lacking -= 1;
        if *lacking == 0 {
            self.latencies.push(sent.elapsed());
            self.messages.pop_front();
            self.completed += 1;
        }
        Ok(())
    }
}

/// Runs a load. `meter` is called when the warm-up ends.
///
/// # Errors
/// When a member is disconnected, or a message does not reach all of them.
pub(super) fn drive(
    members: Members<impl FnMut(&str, &mut Vec<u8>)>,
    meter: impl FnOnce() -> Meter,
    load: Load,
) -> Result<FanOut> {
    LocalSet::new().block_on(&harness::runtime(), run(members, meter, load))
}

async fn run(
    members: Members<impl FnMut(&str, &mut Vec<u8>)>,
    meter: impl FnOnce() -> Meter,
    load: Load,
) -> Result<FanOut> {
    let Members { sender, receivers, mut post, server, nagle } = members;
    let (mut sender, count) = (nonblocking(sender)?, receivers.len());
    let (state, completed) = (Rc::new(RefCell::new(InFlight::default())), Rc::new(Notify::new()));
    let mut tasks = JoinSet::new();
    for receiver in receivers {
        tasks.spawn_local(receive(nonblocking(receiver)?, nagle, state.clone(), completed.clone()));
    }
    let text = String::from(char::from(LETTER)).repeat(TEXT_BYTES);
    let idle_bytes = resident_bytes(server);
    let (mut busy_bytes, mut memory_read) = (idle_bytes, now());
    let mut histogram = Histogram::<u64>::new(3)?;
    // Both ends of a phase are moments of completion, so that a server that delivers in large batches is measured fairly.
    let mut phase = async |length: Duration, histogram: &mut Histogram<u64>| {
        let began = now();
        while began.elapsed() < length {
            let mut bytes = Vec::new();
            let free = load.in_flight - state.borrow().messages.len();
            for _ in 0..free {
                post(&text, &mut bytes);
                state.borrow_mut().messages.push_back((now(), count));
            }
            sender.write_all(&bytes).await.context("posting")?;
            tokio::select! {
                woken = timeout(WAIT_TIMEOUT, completed.notified()) => woken.context("a message has not reached all members")?,
                Some(ended) = tasks.join_next() => ended??,
            }
            for latency in state.borrow_mut().latencies.drain(..) {
                histogram.record(u64::try_from(latency.as_micros())?)?;
            }
            if memory_read.elapsed() >= MEMORY_INTERVAL {
                (busy_bytes, memory_read) = (busy_bytes.max(resident_bytes(server)), now());
            }
        }
        anyhow::Ok(began.elapsed())
    };
    phase(load.measure / 4, &mut histogram).await?;
    histogram.reset();
    let meter = meter();
    let seconds = phase(load.measure, &mut histogram).await?.as_secs_f64();
    let usage = meter.read();
    let messages_per_s = histogram.len() as f64 / seconds;
    let ms = |quantile| milliseconds(Duration::from_micros(histogram.value_at_quantile(quantile)), 1);
    Ok(FanOut {
        messages_per_s: round(messages_per_s, 1),
        deliveries_per_s: round(messages_per_s * count as f64, 0),
        p50_ms: ms(0.5),
        p99_ms: ms(0.99),
        max_ms: ms(1.0),
        idle_mb: round(idle_bytes as f64 / 1e6, 1),
        busy_mb: round(busy_bytes as f64 / 1e6, 1),
        usage,
    })
}

fn nonblocking(stream: TcpStream) -> Result<tokio::net::TcpStream> {
    stream.set_nonblocking(true)?;
    stream.set_nodelay(true)?;
    Ok(tokio::net::TcpStream::from_std(stream)?)
}

/// Counts the messages that one member receives. Returns only with an error.
async fn receive(
    mut stream: tokio::net::TcpStream,
    nagle: bool,
    state: Rc<RefCell<InFlight>>,
    completed: Rc<Notify>,
) -> Result<()> {
    let (mut chunk, mut run, mut number) = (vec![0; 16 << 10], 0, 0);
    loop {
        let count = stream.read(&mut chunk).await.context("receiving")?;
        if count == 0 {
            bail!("the server has disconnected a member");
        }
        if nagle {
            set_tcp_quickack(&stream, true)?;
        }
        let mut state = state.borrow_mut();
        for &byte in &chunk[..count] {
            run = if byte == LETTER { run + 1 } else { 0 };
            if run == TEXT_BYTES {
                state.note_delivery(number)?;
                number += 1;
            }
        }
        if !state.latencies.is_empty() {
            completed.notify_one();
        }
    }
}
