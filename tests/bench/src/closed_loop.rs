//! Closed-loop load generator: keeps a fixed number of messages in flight, and sends one for each acknowledgement.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use harness::cluster::Node;
use harness::now;
use harness::usage::{Meter, Usage, round};
use hdrhistogram::Histogram;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde::Serialize;

use super::Protocol;
use super::chat_producer::{self, ChatProducer};
use super::producer::Producer;

/// Longest time without any reply before the measurement fails.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// Bytes read at once.
const READ_BYTES: usize = 64 << 10;

/// Size and length of a measurement.
#[derive(Debug, Clone, Copy)]
pub struct Plan {
    /// Number of connections, each with an account of its own.
    pub connections: usize,
    /// Messages in flight on each connection.
    pub window: usize,
    /// Time of full load before the measurement.
    pub warm: Duration,
    /// Time of the measurement.
    pub measure: Duration,
}

/// Results of one measurement.
#[derive(Debug, Clone, Serialize)]
pub struct LoadRow {
    /// Number of connections.
    pub connections: usize,
    /// Messages in flight over all connections.
    pub in_flight: usize,
    /// Acknowledged messages per second.
    pub ops_per_s: f64,
    /// Median latency in milliseconds.
    pub p50_ms: f64,
    /// 99th percentile of the latency in milliseconds.
    pub p99_ms: f64,
    /// 99.9th percentile of the latency in milliseconds.
    pub p999_ms: f64,
    /// Longest latency in milliseconds.
    pub max_ms: f64,
    /// Use of processors and disk.
    #[serde(flatten)]
    pub usage: Usage,
}

/// Measures against `target`. The processor time of `nodes` counts as that of the servers.
///
/// # Errors
/// When a message is refused or a connection fails, because such a figure could not be compared with others.
pub fn run(protocol: Protocol, target: SocketAddr, nodes: &[Node], plan: Plan) -> Result<LoadRow> {
    chat_producer::accounts(target, protocol, plan.connections)?;
    let open = |index| ChatProducer::open(target, protocol, index, plan.connections);
    let producers = (0..plan.connections).map(open).collect::<Result<_>>()?;
    drive(producers, || meter(nodes), plan)
}

/// Measures over connections that are logged in. `meter` is called when the time for warming up is over.
pub(super) fn drive(
    producers: Vec<(impl Producer, TcpStream)>,
    meter: impl Fn() -> Meter,
    plan: Plan,
) -> Result<LoadRow> {
    let mut connections: Vec<_> =
        producers.into_iter().map(|(producer, stream)| Connection::new(producer, stream)).collect::<Result<_>>()?;
    let mut recorder = Recorder::new(plan);
    let mut usage = None;
    for connection in &mut connections {
        connection.fill(plan.window)?;
        connection.write()?;
    }
    let mut scratch = vec![0; READ_BYTES];
    let measured = loop {
        let ready = wait(&connections)?;
        for (connection, _) in connections.iter_mut().zip(ready).filter(|(_, ready)| *ready) {
            let answered = connection.read(&mut scratch, &mut recorder)?;
            connection.fill(answered)?;
            connection.write()?;
        }
        match (&usage, recorder.last) {
            (None, last) if last >= recorder.from => usage = Some(meter()),
            (Some(begun), last) if last >= recorder.to => break begun.read(),
            _ => {}
        }
    };
    Ok(recorder.row(plan, measured))
}

/// Starts to measure the use of processors and disk by the nodes.
pub(super) fn meter(nodes: &[Node]) -> Meter {
    let disk = nodes.first().map_or(Path::new("."), |node| &node.dir);
    Meter::start(nodes.iter().filter_map(Node::running_pid), disk)
}

/// Waits until a socket is ready, and returns for each connection whether it is.
fn wait(connections: &[Connection<impl Producer>]) -> Result<Vec<bool>> {
    let mut sockets: Vec<_> = connections.iter().map(|it| PollFd::new(&it.stream, it.interest())).collect();
    let silence = Timespec::try_from(REPLY_TIMEOUT).expect("a short time");
    let count = loop {
        match poll(&mut sockets, Some(&silence)) {
            Err(rustix::io::Errno::INTR) => {}
            other => break other.context("waiting for replies")?,
        }
    };
    if count == 0 {
        bail!("no reply for {} s", REPLY_TIMEOUT.as_secs());
    }
    Ok(sockets.iter().map(|socket| !socket.revents().is_empty()).collect())
}

/// Latencies of the operations that end within the measured time.
pub(super) struct Recorder {
    histogram: Histogram<u64>,
    pub(super) from: Instant,
    pub(super) to: Instant,
    /// Instant at which the newest reply was read.
    pub(super) last: Instant,
}

impl Recorder {
    pub(super) fn new(plan: Plan) -> Self {
        let last = now();
        let from = last + plan.warm;
        // The range is from a microsecond to two minutes, with three significant digits.
        let histogram = Histogram::new_with_bounds(1_000, 120_000_000_000, 3).expect("fitting bounds");
        Self { histogram, from, to: from + plan.measure, last }
    }

    /// Records the latency of an operation whose reply was read at `last`.
    pub(super) fn done(&mut self, started: Instant) {
        if (self.from..self.to).contains(&self.last) {
            let latency = u64::try_from((self.last - started).as_nanos()).unwrap_or(u64::MAX);
            self.histogram.saturating_record(latency);
        }
    }

    pub(super) fn row(&self, plan: Plan, usage: Usage) -> LoadRow {
        let milliseconds = |nanoseconds: u64| round(nanoseconds as f64 / 1e6, 3);
        let quantile = |q| milliseconds(self.histogram.value_at_quantile(q));
        LoadRow {
            connections: plan.connections,
            in_flight: plan.connections * plan.window,
            ops_per_s: round(self.histogram.len() as f64 / plan.measure.as_secs_f64(), 0),
            p50_ms: quantile(0.5),
            p99_ms: quantile(0.99),
            p999_ms: quantile(0.999),
            max_ms: milliseconds(self.histogram.max()),
            usage,
        }
    }
}

/// A connection that is logged in, with its messages in flight.
struct Connection<W> {
    stream: TcpStream,
    producer: W,
    input: Vec<u8>,
    output: Vec<u8>,
    /// Instants at which the messages in flight were sent. Replies come in the same order.
    outstanding: VecDeque<Instant>,
}

impl<W: Producer> Connection<W> {
    fn new(producer: W, stream: TcpStream) -> Result<Self> {
        stream.set_nonblocking(true)?;
        let input = Vec::with_capacity(READ_BYTES);
        Ok(Self { stream, producer, input, output: Vec::new(), outstanding: VecDeque::new() })
    }

    fn interest(&self) -> PollFlags {
        if self.output.is_empty() { PollFlags::IN } else { PollFlags::IN | PollFlags::OUT }
    }

    /// Queues `messages` further messages.
    fn fill(&mut self, messages: usize) -> Result<()> {
        let started = now();
        for _ in 0..messages {
            self.producer.write(&mut self.output)?;
            self.outstanding.push_back(started);
        }
        Ok(())
    }

    /// Writes as much as the socket accepts.
    fn write(&mut self) -> Result<()> {
        let mut written = 0;
        while written < self.output.len() {
            match self.stream.write(&self.output[written..]) {
                Ok(count) => written += count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error).context("sending"),
            }
        }
        self.output.drain(..written);
        Ok(())
    }

    /// Reads all bytes that have arrived, and returns the number of acknowledged messages.
    fn read(&mut self, scratch: &mut [u8], recorder: &mut Recorder) -> Result<usize> {
        let mut answered = 0;
        loop {
            match self.stream.read(scratch) {
                Ok(0) => bail!("the server closed the connection"),
                Ok(count) => self.input.extend_from_slice(&scratch[..count]),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(answered),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error).context("receiving"),
            }
            recorder.last = now();
            let mut taken = 0;
            while let Some((bytes, acknowledged)) = self.producer.read(&mut self.input[taken..])? {
                taken += bytes;
                answered += acknowledged;
                for _ in 0..acknowledged {
                    recorder.done(self.outstanding.pop_front().context("a reply to nothing")?);
                }
            }
            self.input.drain(..taken);
        }
    }
}
