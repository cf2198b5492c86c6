//! Forwards the signals of calls to the other nodes (docs/adr/0080). It is best effort, because clients repeat them.
//!
//! Each peer has a queue and a task of its own, so a frozen peer delays no signal for the others. [Gossip](super::gossip)
//! would wait for that peer, and a flood of signals would displace the failed logins that it carries.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use node_base::limits::SIGNALS_QUEUED_MAX;
use node_base::task;
use tokio::sync::mpsc;
use tokio::time::Instant;
use wire::limits::{PEER_FRAME_BYTES_MAX, SIGNAL_DATA_BYTES_MAX, SIGNAL_REPEAT_MS};
use wire::replication::rpc::PeerRequest;
use wire::v2::call::OwnedSignal;

use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;

/// Time after which a signal is not worth sending, because its client has repeated it or has changed its mind.
const SIGNAL_AGE_MAX: Duration = Duration::from_millis(SIGNAL_REPEAT_MS);

// A request takes the whole queue, so that a long round trip does not limit the number of signals.
const _: () = assert!(SIGNALS_QUEUED_MAX * (SIGNAL_DATA_BYTES_MAX + 256) <= PEER_FRAME_BYTES_MAX);

/// The queues of signals for the other nodes.
pub struct SignalForwarder {
    leadership: Leadership,
    /// A queue for each member that has been sent a signal, by node id.
    queues: Mutex<BTreeMap<u64, mpsc::Sender<Queued>>>,
}

struct Queued {
    signal: OwnedSignal,
    expires: Instant,
}

impl SignalForwarder {
    pub(in crate::raft) fn new(leadership: Leadership) -> SignalForwarder {
        SignalForwarder { leadership, queues: Mutex::default() }
    }

    /// Queues a signal for every other member. A member whose queue is full does not get it.
    pub fn send(&self, signal: &OwnedSignal) {
        let receivers = self.receivers();
        let expires = self.leadership.clock().now() + SIGNAL_AGE_MAX;
        let mut queues = self.queues.lock().unwrap_or_else(PoisonError::into_inner);
        // Dropping a queue ends its task.
        queues.retain(|node, _| receivers.contains(node));
        for node in receivers {
            let queue = queues.entry(node).or_insert_with(|| self.start_queue(node));
            if let Ok(slot) = queue.try_reserve() {
                slot.send(Queued { signal: signal.clone(), expires });
            }
        }
    }

    /// Ids of the other members.
    fn receivers(&self) -> Vec<u64> {
        let members = self.leadership.members().into_iter().map(|(member, _)| member.id);
        members.filter(|&node| node != self.leadership.node()).collect()
    }

    fn start_queue(&self, node: u64) -> mpsc::Sender<Queued> {
        let (sender, receiver) = mpsc::channel(SIGNALS_QUEUED_MAX);
        task::spawn(forward(self.leadership.clone(), node, receiver));
        sender
    }
}

/// Sends the signals in `queue` to one node, with one request in flight.
async fn forward(leadership: Leadership, node: u64, mut queue: mpsc::Receiver<Queued>) {
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, SIGNALS_QUEUED_MAX).await > 0 {
        let now = leadership.clock().now();
        let fresh = batch.drain(..).filter(|queued| now < queued.expires);
        let signals: Vec<_> = fresh.map(|queued| queued.signal).collect();
        let Some(peer) = leadership.peers().find(node) else { continue };
        if signals.is_empty() || !peer.is_connected() {
            continue;
        }
        let timeout = SIGNAL_AGE_MAX + 2 * peer.round_trip();
        if let Err(error) = peer.call(Lane::Signal, &PeerRequest::Signals { signals }, timeout).await {
            tracing::debug!(peer = format_args!("{node:016x}"), %error, "signals were not delivered");
        }
    }
}
