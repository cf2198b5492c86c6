//! Soak tests for spurious elections and memory leaks.

use std::fmt;
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};
use wire::codec::Codec;
use wire::legacy::Request;
use wire::legacy::reply::{ListedMessage, MessagesReply, Outcome};

use super::{Hogs, pass};
use crate::bench::usage::resident_bytes;
use crate::cluster::{Cluster, Node, Status};
use crate::legacy_client::{Call, CallError, Client};
use crate::{WAIT_TIMEOUT, now, wait_until};

/// Number of connections that share the requests in flight.
const CONNECTIONS: usize = 8;

/// [`memory`] sends one read per this many requests. A read waits for the writes before it, so [`elections`], which
/// needs full load, sends none.
const READ_EVERY: u64 = 64;

/// Text of every message.
const TEXT: &str = "The quick brown fox jumps over the lazy dog, and the dog lets it.";

/// Threads that compete with the nodes for processors.
const HOGS: usize = 2;

/// Growth of a node between the two measurements, in bytes, that still counts as none.
const GROWTH_MAX: u64 = 5 << 20;

/// Continuous load. Each of [`CONNECTIONS`] clients keeps its share of the requests in flight.
struct Flood<'a> {
    addresses: &'a [SocketAddr],
    /// Requests that each connection has in flight.
    window: usize,
    /// Every how many requests a read is sent.
    read_every: u64,
    answered: AtomicU64,
    stop: AtomicBool,
}

impl<'a> Flood<'a> {
    fn new(addresses: &'a [SocketAddr], in_flight: usize, read_every: u64) -> Self {
        let window = (in_flight / CONNECTIONS).max(2);
        Self { addresses, window, read_every, answered: AtomicU64::new(0), stop: AtomicBool::new(false) }
    }

    fn name(connection: usize) -> String {
        format!("flood{connection}")
    }

    fn sign_up(address: SocketAddr) {
        let mut setup = Client::connect(address, Codec::Json).expect("a started cluster serves");
        for connection in 0..CONNECTIONS {
            setup.signup(&Self::name(connection)).expect("a started cluster makes accounts");
        }
    }

    /// Sends requests on one connection until `stop` is set, or all connections together have `goal` answers.
    fn run(&self, connection: usize, goal: u64) -> Call<()> {
        let (me, peer) = (Self::name(connection), Self::name(connection ^ 1));
        let codec = Codec::LEGACY[connection % Codec::LEGACY.len()];
        let address = self.addresses[connection % self.addresses.len()];
        let mut client = Client::connect_within(address, codec, WAIT_TIMEOUT)?;
        client.login(&me)?;
        let chat = client.start_chat(&me, &peer)?;
        let send = client.encode(&Request::SendChatMessage {
            chat_id: chat.as_str().into(),
            sender: me.as_str().into(),
            content: TEXT.into(),
        });
        let read =
            client.encode(&Request::GetMessages { chat_id: chat.as_str().into(), current_user: me.as_str().into() });
        let is_read = |number: u64| number % self.read_every == self.read_every - 1;
        let (mut asked, mut answered) = (0, 0);
        while !self.stop.load(Relaxed) && self.answered.load(Relaxed) < goal {
            // New requests are sent by half a window, so that the nodes always have the other half to work on.
            let mut bytes = Vec::new();
            while asked < answered + self.window as u64 {
                bytes.extend_from_slice(if is_read(asked) { &read } else { &send });
                asked += 1;
            }
            client.send_bytes(&bytes)?;
            self.take(&mut client, &mut answered, asked - self.window as u64 / 2, &is_read)?;
        }
        self.take(&mut client, &mut answered, asked, &is_read)
    }

    fn take(&self, client: &mut Client, answered: &mut u64, upto: u64, is_read: &impl Fn(u64) -> bool) -> Call<()> {
        while *answered < upto {
            let (success, message) = if is_read(*answered) {
                let reply: MessagesReply<Vec<ListedMessage<String>>, String> = client.receive()?;
                (reply.success == Some(true), reply.error_message)
            } else {
                let outcome: Outcome<String> = client.receive()?;
                (outcome.success, outcome.error_message)
            };
            if !success {
                return Err(CallError::Refused(message));
            }
            *answered += 1;
            self.answered.fetch_add(1, Relaxed);
        }
        Ok(())
    }

    /// Runs all connections until they have `goal` answers, or until `meanwhile` sets `stop`.
    fn pour(&self, goal: u64, meanwhile: impl FnOnce()) {
        self.stop.store(false, Relaxed);
        thread::scope(|scope| {
            let connections: Vec<_> = (0..CONNECTIONS).map(|it| scope.spawn(move || self.run(it, goal))).collect();
            meanwhile();
            for connection in connections {
                match connection.join() {
                    Ok(Ok(())) => {}
                    Ok(Err(error)) => panic!("without any fault, a request failed: {error}"),
                    Err(panic) => std::panic::resume_unwind(panic),
                }
            }
        });
    }
}

/// Result of [`elections`].
#[derive(Debug, Clone)]
pub struct Steady {
    /// Number of nodes in the cluster.
    pub nodes: usize,
    /// Time from the first request to the last.
    pub ran: Duration,
    /// Number of requests answered.
    pub answered: u64,
    /// Raft term before and after. They are equal if there was no election.
    pub terms: (u64, u64),
}

impl Steady {
    /// Whether there was no election.
    pub fn holds(&self) -> bool {
        self.terms.0 == self.terms.1
    }

    /// The result as JSON, for scripts.
    pub fn json(&self) -> Value {
        json!({
            "chaos": "elections", "nodes": self.nodes, "seconds": self.ran.as_secs(), "requests": self.answered,
            "term_before": self.terms.0, "term_after": self.terms.1, "holds": self.holds(),
        })
    }
}

impl fmt::Display for Steady {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (seconds, (before, after)) = (self.ran.as_secs_f64(), self.terms);
        let summary = if self.holds() { "no spurious election" } else { "SPURIOUS ELECTION" };
        #[expect(clippy::cast_precision_loss, reason = "a rate to be read by people")]
        let rate = self.answered as f64 / seconds;
        write!(f, "{} requests in {seconds:.0} s ({rate:.0}/s); term {before}, then {after}\n{summary}", self.answered)
    }
}

/// Puts a cluster under full load for `length`, with programs that compete for the processors. No election may happen.
///
/// # Panics
/// When a request fails.
pub fn elections(nodes: usize, length: Duration, in_flight: usize, progress: &dyn Fn(&str)) -> Steady {
    let cluster = Cluster::start(nodes);
    let addresses: Vec<_> = cluster.nodes.iter().map(Node::address).collect();
    Flood::sign_up(addresses[0]);
    let flood = Flood::new(&addresses, in_flight, u64::MAX);
    let term = || cluster.running().filter_map(Node::status).map(|status: Status| status.term).max().unwrap_or(0);
    let before = term();
    let hogs = Hogs::start(HOGS);
    let began = now();
    flood.pour(u64::MAX, || {
        let mut reported = 0;
        while began.elapsed() < length && term() == before {
            let seconds = began.elapsed().as_secs();
            if seconds >= reported + 5 {
                reported = seconds;
                progress(&format!("{seconds:>5} s  {} requests, term {before}", flood.answered.load(Relaxed)));
            }
            pass(Duration::from_millis(250));
        }
        flood.stop.store(true, Relaxed);
    });
    drop(hogs);
    let steady =
        Steady { nodes, ran: began.elapsed(), answered: flood.answered.load(Relaxed), terms: (before, term()) };
    cluster.settle();
    cluster.stop();
    steady
}

/// Result of [`memory`].
#[derive(Debug, Clone)]
pub struct Memory {
    /// Number of requests before the first and before the second measurement.
    pub requests: (u64, u64),
    /// Name of each node, with its resident memory in bytes at both measurements.
    pub resident: Vec<(String, u64, u64)>,
}

impl Memory {
    /// Whether no node has grown by more than the allowed amount.
    pub fn holds(&self) -> bool {
        self.resident.iter().all(|(_, first, second)| *second <= first + GROWTH_MAX)
    }

    /// The result as JSON, for scripts.
    pub fn json(&self) -> Value {
        let nodes: Vec<_> = self
            .resident
            .iter()
            .map(|(name, first, second)| json!({ "name": name, "first_bytes": first, "second_bytes": second }))
            .collect();
        json!({
            "chaos": "memory", "first_requests": self.requests.0, "second_requests": self.requests.1, "nodes": nodes,
            "holds": self.holds(),
        })
    }
}

impl fmt::Display for Memory {
    #[expect(clippy::cast_precision_loss, reason = "megabytes to be read by people")]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let megabytes = |bytes: u64| bytes as f64 / f64::from(1 << 20);
        let (first, second) = self.requests;
        writeln!(f, "resident memory in MB, after {first} and after {second} requests:")?;
        for (name, first, second) in &self.resident {
            let (first, second) = (megabytes(*first), megabytes(*second));
            writeln!(f, "  {name:<6} {first:>7.1} {second:>7.1}  {:+.1}", second - first)?;
        }
        let summary = if self.holds() { "it does not grow" } else { "IT GROWS" };
        write!(f, "{summary} (allowed: {:.0} MB)", megabytes(GROWTH_MAX))
    }
}

/// Measures the resident memory of every node after `requests.0` requests, and again after `requests.1`.
///
/// # Panics
/// When a request fails.
pub fn memory(nodes: usize, requests: (u64, u64), in_flight: usize, progress: &dyn Fn(&str)) -> Memory {
    let cluster = Cluster::start(nodes);
    let addresses: Vec<_> = cluster.nodes.iter().map(Node::address).collect();
    Flood::sign_up(addresses[0]);
    let flood = Flood::new(&addresses, in_flight, READ_EVERY);
    let measure = |goal: u64| -> Vec<u64> {
        flood.pour(goal, || {
            let mut reported = 0;
            wait_until_answered(&flood, goal, &mut |answered| {
                if answered >= reported + goal / 10 {
                    reported = answered;
                    progress(&format!("{answered} requests"));
                }
            });
        });
        // No request is in flight and no client is connected, so the memory resident now is kept for good.
        cluster.settle();
        wait_until("the nodes to see that the clients have left", || {
            cluster.nodes.iter().all(|node| node.status().is_some_and(|status| status.clients == 0))
        });
        cluster.nodes.iter().map(|node| resident_bytes(node.pid())).collect()
    };
    let first = measure(requests.0);
    let second = measure(requests.1);
    let names = cluster.nodes.iter().map(|node| node.name.clone());
    let resident = names.zip(first).zip(second).map(|((name, first), second)| (name, first, second)).collect();
    cluster.stop();
    Memory { requests, resident }
}

/// Waits until `goal` requests are answered. A million requests may take long, so only a time without progress ends the
/// wait.
fn wait_until_answered(flood: &Flood<'_>, goal: u64, report: &mut dyn FnMut(u64)) {
    let (mut last, mut since) = (0, now());
    loop {
        let answered = flood.answered.load(Relaxed);
        report(answered);
        if answered >= goal {
            return;
        }
        if answered > last {
            (last, since) = (answered, now());
        }
        if since.elapsed() > WAIT_TIMEOUT {
            // The connections have failed, and report the reason when they are joined.
            flood.stop.store(true, Relaxed);
            return;
        }
        pass(Duration::from_millis(100));
    }
}
