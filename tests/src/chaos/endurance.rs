//! Soak tests for spurious elections and memory leaks.

use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};
use wire::codec::Codec;
use wire::legacy::Request;

use super::{Hogs, pass};
use crate::bench::usage::resident_bytes;
use crate::cluster::Cluster;
use crate::legacy_client::{Call, CallError, Client, Messages};
use crate::{SetOnDrop, WAIT_TIMEOUT, now, wait_until};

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
struct Flood {
    addresses: Vec<SocketAddr>,
    /// Requests that each connection has in flight.
    window: usize,
    /// Every how many requests a read is sent.
    read_every: u64,
    answered: AtomicU64,
    stop: AtomicBool,
}

impl Flood {
    /// Creates the accounts.
    fn new(cluster: &Cluster, in_flight: usize, read_every: u64) -> Self {
        let (addresses, window) = (cluster.addresses(), (in_flight / CONNECTIONS).max(2));
        let mut setup = Client::connect(addresses[0], Codec::Json).expect("a started cluster serves");
        for connection in 0..CONNECTIONS {
            setup.signup(&Self::name(connection)).expect("a started cluster makes accounts");
        }
        Self { addresses, window, read_every, answered: AtomicU64::new(0), stop: AtomicBool::new(false) }
    }

    fn name(connection: usize) -> String {
        format!("flood{connection}")
    }

    /// Sends requests on one connection until `stop` is set, or all connections together have `goal` answers.
    fn run(&self, connection: usize, goal: u64) -> Call<()> {
        let (me, peer) = (Self::name(connection), Self::name(connection ^ 1));
        let codec = Codec::LEGACY[connection % Codec::LEGACY.len()];
        let address = self.addresses[connection % self.addresses.len()];
        let mut client = Client::connect_within(address, codec, WAIT_TIMEOUT)?;
        client.login(&me)?;
        let chat = client.start_chat(&me, &peer)?;
        let send = client.encode_send(&chat, &me, TEXT);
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
            if is_read(*answered) {
                let reply: Messages = client.receive()?;
                if reply.success != Some(true) {
                    return Err(CallError::Refused(reply.error_message));
                }
            } else {
                client.receive_outcome()?;
            }
            *answered += 1;
            self.answered.fetch_add(1, Relaxed);
        }
        Ok(())
    }

    /// Runs all connections until they have `goal` answers, or until `is_over`. Prints the progress every 5 s.
    fn run_until(&self, goal: u64, is_over: impl Fn() -> bool) {
        self.stop.store(false, Relaxed);
        thread::scope(|scope| {
            let connections: Vec<_> = (0..CONNECTIONS).map(|it| scope.spawn(move || self.run(it, goal))).collect();
            let stop = SetOnDrop(&self.stop);
            for tick in 1_u64.. {
                if is_over() || connections.iter().any(|connection| connection.is_finished()) {
                    break;
                }
                if tick.is_multiple_of(20) {
                    println!("{} requests", self.answered.load(Relaxed));
                }
                pass(Duration::from_millis(250));
            }
            drop(stop);
            for connection in connections {
                connection.join().expect("a connection does not panic").expect("no request fails without a fault");
            }
        });
    }
}

/// Puts a cluster under full load for `length`, with threads that compete for the processors. Prints its progress and
/// returns the results, in which `holds` is false if there was an election.
///
/// # Panics
/// When a request fails.
pub fn elections(nodes: usize, length: Duration, in_flight: usize) -> Value {
    let cluster = Cluster::start(nodes);
    let flood = Flood::new(&cluster, in_flight, u64::MAX);
    let before = cluster.term();
    let (hogs, began) = (Hogs::start(HOGS), now());
    flood.run_until(u64::MAX, || began.elapsed() >= length || cluster.term() != before);
    drop(hogs);
    let (ran, requests, after) = (began.elapsed(), flood.answered.load(Relaxed), cluster.term());
    cluster.finish();
    let seconds = ran.as_secs_f64();
    println!("{requests} requests in {seconds:.0} s ({:.0}/s); term {before}, then {after}", requests as f64 / seconds);
    json!({
        "chaos": "elections", "nodes": nodes, "seconds": ran.as_secs(), "requests": requests,
        "term_before": before, "term_after": after, "holds": before == after,
    })
}

/// Measures the resident memory of every node after a tenth of `requests`, and again after all of them. Prints its
/// progress and returns the results, in which `holds` is false if a node has grown by more than [`GROWTH_MAX`].
///
/// # Panics
/// When a request fails.
pub fn memory(nodes: usize, requests: u64, in_flight: usize) -> Value {
    let cluster = Cluster::start(nodes);
    let flood = Flood::new(&cluster, in_flight, READ_EVERY);
    let [first, second] = [requests / 10, requests].map(|goal| {
        flood.run_until(goal, || false);
        // No request is in flight and no client is connected, so the memory resident now is kept for good.
        cluster.settle();
        wait_until("the nodes to see that the clients have left", || {
            cluster.nodes.iter().all(|node| node.status().is_some_and(|status| status.clients == 0))
        });
        cluster.nodes.iter().map(|node| resident_bytes(node.pid())).collect::<Vec<_>>()
    });
    cluster.stop();
    let megabytes = |bytes: u64| bytes as f64 / f64::from(1 << 20);
    println!("resident MB after {} and after {requests} requests (may grow by {})", requests / 10, GROWTH_MAX >> 20);
    let (mut rows, mut holds) = (Vec::new(), true);
    for ((node, first), second) in cluster.nodes.iter().zip(first).zip(second) {
        println!("  {:<6} {:>7.1} {:>7.1}", node.name, megabytes(first), megabytes(second));
        rows.push(json!({ "name": node.name, "first_bytes": first, "second_bytes": second }));
        holds &= second <= first + GROWTH_MAX;
    }
    json!({
        "chaos": "memory", "first_requests": requests / 10, "second_requests": requests, "nodes": rows, "holds": holds,
    })
}
