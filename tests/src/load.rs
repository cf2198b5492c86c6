//! Background write load: clients that send continuously, fail over to another node, and record every reply.
//!
//! The clients send at full speed while a test waits for their messages, and shortly afterwards, so that a fault meets
//! writes in flight. At other times they pause between messages, which leaves the CPU to the nodes and to other tests.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use wire::codec::Codec;

use crate::cluster::Cluster;
use crate::legacy_client::Client;
use crate::oracle::{Ledger, WriteOutcome};
use crate::{wait_for, wait_until};

/// Messages that are sent at full speed after the start, and after each [`Load::wait_for_more`].
const BURST: usize = 40;

/// Interval between a client's messages outside of a burst.
const SEND_INTERVAL: Duration = Duration::from_millis(200);

/// Running clients and the replies they received.
pub struct Load {
    /// Every message the clients tried to send, with its outcome.
    pub ledger: Arc<Ledger>,
    stop: Arc<AtomicBool>,
    /// Messages that may still be sent without delay.
    burst: Arc<AtomicUsize>,
    clients: Vec<JoinHandle<()>>,
}

impl Load {
    /// Starts `clients` clients, spread over the nodes and both codecs. Each pair shares a conversation, so that its
    /// messages come from several connections.
    ///
    /// # Panics
    /// When the cluster does not serve clients.
    pub fn start(cluster: &Cluster, clients: usize) -> Self {
        let addresses: Arc<[SocketAddr]> = cluster.addresses().into();
        let mut setup = Client::connect(addresses[0], Codec::Json).expect("a started cluster serves");
        for client in 0..clients {
            setup.signup(&name(client)).expect("a started cluster makes accounts");
        }
        let ledger = Arc::new(Ledger::default());
        let stop = Arc::new(AtomicBool::new(false));
        let burst = Arc::new(AtomicUsize::new(BURST));
        let clients = (0..clients)
            .map(|client| {
                let (addresses, ledger, stop, burst) = (addresses.clone(), ledger.clone(), stop.clone(), burst.clone());
                thread::spawn(move || send_loop(client, &addresses, &ledger, &stop, &burst))
            })
            .collect();
        Self { ledger, stop, burst, clients }
    }

    /// Waits until `messages` more messages are acknowledged than now.
    ///
    /// # Panics
    /// When that does not happen in time.
    pub fn wait_for_more(&self, messages: usize) {
        let goal = self.ledger.count(WriteOutcome::Stored) + messages;
        self.burst.store(usize::MAX, Relaxed);
        wait_until("further messages to be acknowledged", || self.ledger.count(WriteOutcome::Stored) >= goal);
        self.burst.store(BURST, Relaxed);
    }

    /// Stops the clients; each finishes the request it has begun.
    ///
    /// # Panics
    /// When a client has panicked.
    pub fn stop(&mut self) {
        self.stop.store(true, Relaxed);
        for client in self.clients.drain(..) {
            client.join().expect("a client does not panic");
        }
    }

    /// Ends a test: stops the clients, waits until the replicas are equal, stops the nodes and checks their databases.
    ///
    /// # Panics
    /// When an acknowledged message is lost, doubled or out of order, or when the nodes do not settle.
    pub fn end(mut self, cluster: &Cluster) {
        self.stop();
        cluster.finish();
        self.ledger.check(&cluster.nodes);
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        // Otherwise the clients of a failing test would disturb the next one.
        self.stop.store(true, Relaxed);
    }
}

fn name(client: usize) -> String {
    format!("client{client}")
}

fn send_loop(client: usize, addresses: &[SocketAddr], ledger: &Ledger, stop: &AtomicBool, burst: &AtomicUsize) {
    let (me, peer) = (name(client), name(client ^ 1));
    let codec = Codec::LEGACY[client % Codec::LEGACY.len()];
    let mut turn = client;
    let mut connect = || {
        wait_for("a node that serves", || {
            turn += 1;
            if stop.load(Relaxed) {
                return Some(None);
            }
            let mut connection = Client::logged_in(addresses[turn % addresses.len()], codec, &me).ok()?;
            let chat = connection.start_chat(&me, &peer).ok()?;
            Some(Some((connection, chat)))
        })
    };
    let Some(mut at) = connect() else { return };
    for number in 0.. {
        if burst.try_update(Relaxed, Relaxed, |left| left.checked_sub(1)).is_err() {
            thread::park_timeout(SEND_INTERVAL);
        }
        if stop.load(Relaxed) {
            return;
        }
        // Every attempt has a text of its own, because the outcome of one attempt says nothing about another.
        let text = format!("{me} says {number}");
        if ledger.record(&text, || at.0.send(&at.1, &me, &text)).is_err() {
            match connect() {
                Some(next) => at = next,
                None => return,
            }
        }
    }
}
