//! Measures failover: the write gap when the leader is killed, frozen or stopped, and the wait of a frozen node's client.
//!
//! Workers are spread over all nodes. Each has one message in flight and a connection to every node, like a
//! cluster-aware client. A worker moves to another node after an error or after [`ATTEMPT_TIMEOUT`], with a delay of
//! [`RETRY_BACKOFF`].
//!
//! Half of the workers rotate through the nodes in the opposite order. Otherwise all of them would gather at one node
//! after a few faults, and then move together to the frozen one. The result would then depend on the workers, not on
//! the cluster.

use std::net::SocketAddr;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use client_core::command::{Answer, Command};
use client_core::model::Target;
use harness::acks::AckTracker;
use harness::cluster::Cluster;
use harness::device::Device;
use harness::faults::disk::BadDisk;
use harness::legacy_client::{Call, Client};
use harness::usage::milliseconds;
use harness::{SetOnDrop, now};

use super::{CONVERSATIONS, Protocol, TEXT_BYTES, receiver, sender};

/// Number of workers, each with one message in flight.
pub const WORKERS: usize = 64;

/// Longest time that a worker waits for one answer.
pub const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(500);

/// Backoff before a worker tries the next node.
pub const RETRY_BACKOFF: Duration = Duration::from_millis(50);

/// Time of load before and after a fault.
const AROUND: Duration = Duration::from_secs(2);

/// Ways in which the leader fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// `kill -9`, and a start after the measurement.
    Kill,
    /// SIGSTOP, as if the machine hung, and SIGCONT after the measurement.
    Freeze,
    /// SIGTERM, as for a new release, and a start after the measurement.
    Stop,
}

/// Causes `trials` faults in a row, and returns the longest time without a write for each, in milliseconds. Between two
/// trials all nodes are back and vote.
///
/// Unless `fsync` is zero, every fsync on `disks` takes that much longer from before the fault until writes have resumed.
///
/// # Errors
/// When the cluster does not serve clients.
pub fn run(
    protocol: Protocol,
    cluster: &Cluster,
    fault: Fault,
    trials: usize,
    (disks, fsync): (&[BadDisk], Duration),
) -> Result<Vec<f64>> {
    // A worker that times out before the fsyncs can finish would never see an acknowledgement.
    let attempt = ATTEMPT_TIMEOUT + 8 * fsync;
    let addresses = cluster.addresses();
    let mut setup = Client::connect(addresses[0], protocol.codec())?;
    for name in (0..WORKERS).map(sender).chain((0..CONVERSATIONS).map(receiver)) {
        // After the first run the names are taken, which is no fault.
        let _ = setup.signup(&name);
    }
    let voters = cluster.nodes.len();
    let (acks, stop) = (&AckTracker::default(), &AtomicBool::new(false));
    thread::scope(|scope| {
        for index in 0..WORKERS {
            let addresses = &addresses;
            scope.spawn(move || Worker::new(protocol, index, addresses, attempt).work(acks, stop));
        }
        // The workers end whenever this scope is left, even by a panic.
        let _stop = SetOnDrop(stop);
        (0..trials)
            .map(|_| {
                acks.run_for(AROUND);
                if !fsync.is_zero() {
                    disks.iter().for_each(|disk| disk.set(&format!("* fsync 1+ slow:{}", fsync.as_millis())));
                    acks.run_for(AROUND);
                }
                let leader = &cluster.nodes[cluster.leader()];
                // Gaps that ended before the fault do not count.
                acks.take_longest_gap();
                match fault {
                    Fault::Kill => leader.kill(),
                    Fault::Freeze => leader.freeze(),
                    Fault::Stop => leader.stop(),
                }
                acks.run_for(Duration::ZERO);
                acks.run_for(AROUND);
                let gap = acks.take_longest_gap();
                disks.iter().for_each(BadDisk::clear_faults);
                match fault {
                    Fault::Kill | Fault::Stop => drop(leader.start(None)),
                    Fault::Freeze => leader.thaw(),
                }
                cluster.wait_voters(voters);
                Ok(milliseconds(gap, 0))
            })
            .collect()
    })
}

/// Freezes the node of a client `trials` times, alternately the leader and a follower. The client runs the desktop
/// client's library, and then sends a message. Returns the time until each was stored, in milliseconds.
///
/// # Errors
/// When a message is not stored.
pub fn frozen_node_waits(cluster: &Cluster, trials: usize) -> Result<Vec<f64>> {
    (0..trials)
        .map(|trial| {
            let node = &cluster.nodes[if trial.is_multiple_of(2) { cluster.leader() } else { cluster.follower() }];
            let name = sender(trial);
            let mut device = Device::new_user(node, &name);
            ensure!(device.model.link.node == node.name, "the client has connected to another node");
            node.freeze();
            let sent = now();
            let answer = device.ask(Command::Send { to: Target::Username(name), text: "are you there?".into() });
            let wait = sent.elapsed();
            node.thaw();
            cluster.wait_voters(cluster.nodes.len());
            ensure!(matches!(answer, Ok(Answer::Stored { .. })), "the message was not stored: {answer:?}");
            Ok(milliseconds(wait, 0))
        })
        .collect()
}

/// A client that sends one message after the other.
struct Worker<'a> {
    protocol: Protocol,
    index: usize,
    addresses: &'a [SocketAddr],
    /// Longest wait for one answer.
    attempt: Duration,
    /// Connection to each node, with the id of the conversation.
    conns: Vec<Option<(Client, String)>>,
}

impl<'a> Worker<'a> {
    fn new(protocol: Protocol, index: usize, addresses: &'a [SocketAddr], attempt: Duration) -> Self {
        let mut worker = Self { protocol, index, addresses, attempt, conns: Vec::new() };
        // Hashing passwords takes long when all workers log in at once, so a connection may be made only later.
        worker.conns = (0..addresses.len()).map(|node| worker.connect(node).ok()).collect();
        worker
    }

    fn connect(&self, node: usize) -> Call<(Client, String)> {
        let me = sender(self.index);
        let mut client = Client::connect_within(self.addresses[node], self.protocol.codec(), self.attempt)?;
        client.login(&me)?;
        let chat = client.start_chat(&me, &receiver(self.index % CONVERSATIONS))?;
        Ok((client, chat))
    }

    fn work(&mut self, acks: &AckTracker, stop: &AtomicBool) {
        let (me, text) = (sender(self.index), "x".repeat(TEXT_BYTES));
        let nodes = self.addresses.len();
        let mut node = self.index % nodes;
        let step = if (self.index / nodes).is_multiple_of(2) { 1 } else { nodes - 1 };
        while !stop.load(Relaxed) {
            let conn = self.conns[node].take().map_or_else(|| self.connect(node), Ok);
            let sent = conn.and_then(|(mut client, chat)| {
                client.send(&chat, &me, &text)?;
                Ok((client, chat))
            });
            match sent {
                Ok(conn) => {
                    acks.record_ack();
                    self.conns[node] = Some(conn);
                }
                Err(_) => {
                    thread::park_timeout(RETRY_BACKOFF);
                    node = (node + step) % nodes;
                }
            }
        }
    }
}
