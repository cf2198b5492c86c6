//! Gossip between nodes: presence, typing and failed logins. It is best effort: not logged, not retried, and
//! dropped when a queue is full.

use std::sync::Arc;
use std::time::Duration;

use node_base::limits::GOSSIP_BATCHES_MAX;
use node_base::task;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout_at;
use wire::replication::rpc::{GossipEvent, PeerRequest};

use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;

/// Timeout for sending one gossip batch to a peer.
const GOSSIP_TIMEOUT: Duration = Duration::from_secs(1);

/// Queue of gossip for the other nodes.
#[derive(Debug, Clone)]
pub struct Gossip {
    queue: mpsc::Sender<Vec<GossipEvent>>,
}

/// Shortest interval between two requests, unless [`BATCH_EVENTS`] wait. On a large site somebody types all the time.
const BATCH_INTERVAL: Duration = Duration::from_millis(200);
const BATCH_EVENTS: usize = 256;

/// Id of the sending node, and its events.
pub type Received = (u64, Vec<GossipEvent>);

impl Gossip {
    /// Starts the task that sends gossip to the other nodes.
    pub(in crate::raft) fn start(leadership: Leadership) -> Gossip {
        let (queue, batches) = mpsc::channel(GOSSIP_BATCHES_MAX);
        task::spawn(send_batches(leadership, batches));
        Gossip { queue }
    }

    /// Sends events to every connected node. They are dropped if the queue is full.
    pub fn send(&self, events: Vec<GossipEvent>) {
        // Presence is sent again at the next refresh, and the rest matters only for a moment.
        if self.queue.try_send(events).is_err() {
            tracing::debug!("gossip was dropped");
        }
    }
}

async fn send_batches(leadership: Leadership, mut batches: mpsc::Receiver<Vec<GossipEvent>>) {
    let mut not_before = leadership.clock().now();
    while let Some(mut events) = batches.recv().await {
        while events.len() < BATCH_EVENTS
            && leadership.clock().now() < not_before
            && let Ok(Some(more)) = timeout_at(not_before, batches.recv()).await
        {
            events.extend(more);
        }
        while let Ok(more) = batches.try_recv() {
            events.extend(more);
        }
        not_before = leadership.clock().now() + BATCH_INTERVAL;
        send_to_all(&leadership, events).await;
    }
}

/// Sends one request to all nodes and waits for the answers. So the next batch, which may end what this one begins,
/// arrives later.
async fn send_to_all(leadership: &Leadership, events: Vec<GossipEvent>) {
    if events.is_empty() {
        return;
    }
    let request = Arc::new(PeerRequest::Gossip { events });
    let mut calls = JoinSet::new();
    for (member, _) in leadership.members() {
        let reached = leadership.peers().find(member.id).filter(|peer| peer.is_connected());
        if let Some(peer) = reached {
            let request = request.clone();
            calls.spawn(async move {
                let timeout = GOSSIP_TIMEOUT + 2 * peer.round_trip();
                if let Err(error) = peer.call(Lane::Gossip, &request, timeout).await {
                    tracing::debug!(peer = format_args!("{:016x}", peer.id()), %error, "gossip was not delivered");
                }
            });
        }
    }
    while calls.join_next().await.is_some() {}
}
