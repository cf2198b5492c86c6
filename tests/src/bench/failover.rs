//! Time without an acknowledged write when the leader dies, hangs or is stopped.
//!
//! Workers are spread over all nodes. Each has one message under way and a connection to every node, like a program
//! that knows the cluster. A worker moves to another node after an error or after [`ATTEMPT`] without an answer, and
//! waits for [`PAUSE`] before.
//!
//! Half of the workers go through the nodes in the opposite order. Otherwise all of them would gather at one node after
//! a few faults, and then move together to the one that hangs. The result would depend on the workers, not on the
//! cluster.

use std::net::SocketAddr;
use std::sync::Mutex;
use std::sync::PoisonError;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};

use super::{CONVERSATIONS, Protocol, TEXT_BYTES, receiver, sender};
use crate::cluster::Cluster;
use crate::disk::BadDisk;
use crate::legacy_client::{Call, Client};
use crate::{now, wait_until};

/// Number of workers, each with one message under way.
pub const WORKERS: usize = 64;

/// Longest time that a worker waits for one answer.
pub const ATTEMPT: Duration = Duration::from_millis(500);

/// Pause before a worker uses the next node.
pub const PAUSE: Duration = Duration::from_millis(50);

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
    // A worker that gives up before a write can be flushed would never see an acknowledgement.
    let attempt = ATTEMPT + 8 * fsync;
    let addresses: Vec<_> = cluster.nodes.iter().map(|node| node.address()).collect();
    let mut founder = Client::connect(addresses[0], protocol.codec()).map_err(|error| anyhow!("{error}"))?;
    for name in (0..WORKERS).map(sender).chain((0..CONVERSATIONS).map(receiver)) {
        // After the first run the names are taken, which is no fault.
        let _ = founder.signup(&name);
    }
    let voters = cluster.nodes.len();
    let load = Load::default();
    thread::scope(|scope| {
        for place in 0..WORKERS {
            let (load, addresses) = (&load, &addresses);
            scope.spawn(move || Worker::new(protocol, place, addresses, attempt).work(load));
        }
        // The workers end whenever this scope is left, even by a panic.
        let _stop = Stop(&load.stop);
        (0..trials)
            .map(|_| {
                load.run_for(AROUND);
                if !fsync.is_zero() {
                    disks.iter().for_each(|disk| disk.set(&format!("* flush 1+ slow:{}", fsync.as_millis())));
                    load.run_for(AROUND);
                }
                let leader = &cluster.nodes[cluster.leader()];
                let began = now();
                match fault {
                    Fault::Kill => leader.kill(),
                    Fault::Freeze => leader.freeze(),
                    Fault::Stop => leader.stop(),
                }
                load.wait_for_more(began);
                load.run_for(AROUND);
                let gap = load.longest_gap(began);
                disks.iter().for_each(BadDisk::mend);
                match fault {
                    Fault::Kill | Fault::Stop => drop(leader.start(None)),
                    Fault::Freeze => leader.thaw(),
                }
                cluster.wait_voters(voters);
                Ok(super::usage::round(gap.as_secs_f64() * 1e3, 0))
            })
            .collect()
    })
}

/// State that the workers share.
#[derive(Default)]
struct Load {
    stop: AtomicBool,
    /// Instants at which messages were acknowledged.
    stored: Mutex<Vec<Instant>>,
}

struct Stop<'a>(&'a AtomicBool);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Relaxed);
    }
}

impl Load {
    fn stored(&self) -> std::sync::MutexGuard<'_, Vec<Instant>> {
        self.stored.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets the load run for `time`, and until a write is acknowledged after that.
    fn run_for(&self, time: Duration) {
        let from = now() + time;
        self.wait_for_more(from);
    }

    /// Waits until a write is acknowledged after `from`.
    fn wait_for_more(&self, from: Instant) {
        wait_until("writes to be acknowledged", || self.stored().last().is_some_and(|&last| last > from));
    }

    /// Longest time without an acknowledged write that ended after `fault`.
    fn longest_gap(&self, fault: Instant) -> Duration {
        let mut stored = self.stored();
        stored.sort_unstable();
        let first = stored.partition_point(|&time| time < fault).saturating_sub(1);
        stored[first..].windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
    }
}

/// A client that sends one message after the other.
struct Worker<'a> {
    protocol: Protocol,
    place: usize,
    addresses: &'a [SocketAddr],
    /// Longest wait for one answer.
    attempt: Duration,
    /// Connection to each node, with the id of the conversation.
    seats: Vec<Option<(Client, String)>>,
}

impl<'a> Worker<'a> {
    fn new(protocol: Protocol, place: usize, addresses: &'a [SocketAddr], attempt: Duration) -> Self {
        let mut worker = Self { protocol, place, addresses, attempt, seats: Vec::new() };
        // Hashing passwords takes long when all workers log in at once, so a connection may be made only later.
        worker.seats = (0..addresses.len()).map(|node| worker.sit_down(node).ok()).collect();
        worker
    }

    fn sit_down(&self, node: usize) -> Call<(Client, String)> {
        let me = sender(self.place);
        let mut client = Client::connect_within(self.addresses[node], self.protocol.codec(), self.attempt)?;
        client.login(&me)?;
        let chat = client.start_chat(&me, &receiver(self.place % CONVERSATIONS))?;
        Ok((client, chat))
    }

    fn work(&mut self, load: &Load) {
        let (me, text) = (sender(self.place), "x".repeat(TEXT_BYTES));
        let nodes = self.addresses.len();
        let mut node = self.place % nodes;
        let step = if (self.place / nodes).is_multiple_of(2) { 1 } else { nodes - 1 };
        while !load.stop.load(Relaxed) {
            let seat = self.seats[node].take().map_or_else(|| self.sit_down(node), Ok);
            let sent = seat.and_then(|(mut client, chat)| {
                client.send(&chat, &me, &text)?;
                Ok((client, chat))
            });
            match sent {
                Ok(seat) => {
                    load.stored().push(now());
                    self.seats[node] = Some(seat);
                }
                Err(_) => {
                    thread::park_timeout(PAUSE);
                    node = (node + step) % nodes;
                }
            }
        }
    }
}
