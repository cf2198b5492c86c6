//! Fast failover: leader transfer, and a failure detector for dead processes.
//!
//! A leader that is about to stop lets its last entries commit, and then tells the voters that it has resigned. So
//! nobody has to detect its exit.
//!
//! Election timeouts must be long enough for a busy machine, so they alone give a slow failover. But when a process
//! dies, its kernel closes its connections. So every node holds one idle TCP connection to every other
//! ([`wire::limits::WATCH_PREFACE`]). If the connection breaks and the port refuses a new one, the process is certainly
//! gone.
//!
//! If that process was the leader, the survivors elect another at once ([`super::timer`]). Its QUIC link is closed too,
//! before the idle timeout, so that the status does not show it as reachable. A machine that loses power or network
//! closes nothing; the timeouts cover that case.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use node_base::limits::LEADER_TRANSFER_TIMEOUT;
use node_base::task;
use openraft::async_runtime::WatchReceiver as _;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::{AbortHandle, JoinSet};
use wire::limits::WATCH_PREFACE;
use wire::replication::rpc::PeerRequest;

use super::leader::Leadership;
use super::timer::Candidate;
use crate::quic::peer::{Lane, Peer};
use crate::raft::adapter::Raft;

/// Connect timeout of the failure detector, both to watch a peer and to confirm that it is gone.
const WATCH_CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// Time after which a connect is tried a second time. The kernel can drop a SYN that arrives while the listener of a
/// dying process closes, and TCP would retransmit it only after a second.
const FIRST_CONNECT_TIMEOUT: Duration = Duration::from_millis(20);

/// Backoff before redialling a port that has closed a new connection. A dying process does that for a millisecond or
/// two. A node at its connection limit goes on doing it, so the backoff doubles up to [`REDIAL_BACKOFF_MAX`].
const REDIAL_BACKOFF_MIN: Duration = Duration::from_millis(1);
const REDIAL_BACKOFF_MAX: Duration = Duration::from_millis(25);

/// Interval at which the failure detector redials a peer. A node that has just come back may soon be leader, and until
/// it is watched only timeouts detect its failure.
const WATCH_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Monitors all other members, with one task each.
pub(in crate::raft) struct FailureDetector {
    candidate: Candidate,
    watched: HashMap<u64, AbortHandle>,
}

impl Drop for FailureDetector {
    fn drop(&mut self) {
        self.watched.values().for_each(AbortHandle::abort);
    }
}

impl FailureDetector {
    /// Starts without members to watch.
    pub(in crate::raft) fn new(candidate: Candidate) -> Self {
        FailureDetector { candidate, watched: HashMap::new() }
    }

    /// Stops watching all members but those to `keep`.
    pub(in crate::raft) fn retain(&mut self, keep: impl Fn(u64) -> bool) {
        self.watched.retain(|&peer, task| {
            let kept = keep(peer);
            if !kept {
                task.abort();
            }
            kept
        });
    }

    /// Watches a member from now on, at the address of its link.
    pub(in crate::raft) fn keep(&mut self, peer: u64) {
        let candidate = &self.candidate;
        self.watched.entry(peer).or_insert_with(|| task::spawn(watch(candidate.clone(), peer)).abort_handle());
    }
}

async fn watch(candidate: Candidate, peer: u64) {
    let leadership = &candidate.leadership;
    // Address at which the connection has broken, and the number of the link to the same process. Both stay set until
    // the reason is known.
    let mut broken = None;
    let mut link = None;
    let mut backoff = REDIAL_BACKOFF_MIN;
    'watch: loop {
        // Only the port that accepted the connection can show whether its process is gone. The member may also be at
        // another address by now.
        let known = known_addresses(leadership, peer).into_iter().filter(|address| broken != Some(*address));
        let targets: Vec<SocketAddr> = broken.into_iter().chain(known).collect();
        for address in targets {
            match connect(address, leadership.peers().find(peer)).await {
                Ok(held) => {
                    let since = leadership.clock().now();
                    tokio::select! {
                        () = end_of(held) => {
                            broken = Some(address);
                            link = leadership.peers().find(peer).and_then(|peer| peer.link()).map(|(_, link)| link);
                        }
                        // The member has left this address, so a broken connection to it would prove nothing.
                        () = moved(leadership, peer, address) => {
                            broken = None;
                            continue 'watch;
                        }
                    }
                    if leadership.clock().now() - since < WATCH_RETRY_INTERVAL {
                        back_off(&mut backoff).await;
                    } else {
                        backoff = REDIAL_BACKOFF_MIN;
                    }
                    continue 'watch;
                }
                // A refusal counts only where a connection stood before. Elsewhere a firewall may refuse TCP.
                Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                    if broken == Some(address) {
                        broken = None;
                        if let (Some(dead), Some(link)) = (leadership.peers().find(peer), link.take()) {
                            task::spawn(async move { dead.end_unless_answered(link).await });
                        }
                        if !leadership.has_leader_role() && candidate.contact.mark_gone(peer) {
                            tracing::info!(peer = format_args!("{peer:016x}"), %address, "the leader is gone");
                        }
                    }
                }
                // The process died during the attempt, and the next one shows it.
                Err(error) if matches!(error.kind(), io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe) => {
                    back_off(&mut backoff).await;
                    continue 'watch;
                }
                Err(_) => {}
            }
        }
        wait_before_redial(leadership, peer).await;
    }
}

async fn back_off(backoff: &mut Duration) {
    tokio::time::sleep(*backoff).await;
    *backoff = (2 * *backoff).min(REDIAL_BACKOFF_MAX);
}

fn known_addresses(leadership: &Leadership, peer: u64) -> Vec<SocketAddr> {
    leadership.peers().find(peer).map(|link| link.known_addresses()).unwrap_or_default()
}

/// Returns once a member is known to be at another address.
async fn moved(leadership: &Leadership, peer: u64, address: SocketAddr) {
    let mut links = leadership.peers().links();
    while links.changed().await.is_ok() {
        let known = known_addresses(leadership, peer);
        if !known.is_empty() && !known.contains(&address) {
            return;
        }
    }
    std::future::pending().await
}

/// Waits before a member is tried again: until it is linked again, or for [`WATCH_RETRY_INTERVAL`].
async fn wait_before_redial(leadership: &Leadership, peer: u64) {
    let away = leadership.peers().find(peer).filter(|link| !link.is_connected());
    let back = async {
        match &away {
            Some(link) => link.wait_connected().await,
            None => std::future::pending().await,
        }
    };
    // The next attempt follows in both cases.
    let _ = tokio::time::timeout(WATCH_RETRY_INTERVAL, back).await;
}

/// Returns when the connection has ended.
async fn end_of(mut held: TcpStream) {
    let mut nothing = [0; 16];
    // A peer sends nothing here. If it does send bytes, they are ignored.
    while held.read(&mut nothing).await.is_ok_and(|count| count > 0) {}
}

async fn connect(address: SocketAddr, link: Option<Arc<Peer>>) -> io::Result<TcpStream> {
    let open = || async {
        let mut connection = reject_self_connect(TcpStream::connect(address).await?)?;
        connection.write_all(&[WATCH_PREFACE]).await?;
        Ok(connection)
    };
    let round_trip = link.map(|link| link.round_trip()).unwrap_or_default();
    match tokio::time::timeout(FIRST_CONNECT_TIMEOUT + 2 * round_trip, open()).await {
        Ok(result) => result,
        Err(_) => tokio::time::timeout(WATCH_CONNECT_TIMEOUT + 2 * round_trip, open()).await?,
    }
}

/// A connect to a closed local port succeeds if the kernel picks that port as the source too (simultaneous open, RFC 9293
/// section 3.5). The connection would keep the peer from restarting, so it is reset, which skips `TIME_WAIT`.
fn reject_self_connect(connection: TcpStream) -> io::Result<TcpStream> {
    if connection.peer_addr().ok() == Some(connection.local_addr()?) {
        connection.set_zero_linger()?;
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    Ok(connection)
}

/// Transfers leadership before this node stops. Returns once another node leads, or after a timeout. Does nothing
/// unless this node leads and the others have a majority without it.
pub(in crate::raft) async fn resign(raft: &Raft, leadership: &Leadership) {
    if leadership.leader() == Some(leadership.node()) && leadership.is_dispensable() {
        leadership.resign().make_final();
        hand_over(raft, leadership, LEADER_TRANSFER_TIMEOUT).await;
    }
}

/// Transfers the leadership of a node that keeps running: its disk is nearly full, or it is being removed.
///
/// A removal is left to the successor, or the entry that takes this node's vote could be in its log alone. After a
/// crash it could not campaign any more, and would refuse its vote to all shorter logs.
pub(in crate::raft) async fn transfer_leadership(raft: &Raft, leadership: &Leadership) {
    let _resignation = leadership.resign();
    // The last entries, the request, the pre-votes, the votes and the first append each take a round trip.
    hand_over(raft, leadership, LEADER_TRANSFER_TIMEOUT + 5 * leadership.round_trip()).await;
}

async fn hand_over(raft: &Raft, leadership: &Leadership, timeout: Duration) {
    let me = leadership.node();
    let handing_over = async {
        // Writes that are in the log already are answered from here, so that nobody has to repeat them.
        let _ = raft.data_metrics().wait_until(|log| log.last_log == log.last_applied).await;
        // A heartbeat would cancel the others' pre-votes.
        raft.runtime_config().heartbeat(false);
        let voters = leadership.members().into_iter().filter(|(member, voter)| *voter && member.id != me);
        let peers = voters.filter_map(|(member, _)| leadership.peers().find(member.id));
        let mut asked: JoinSet<_> = peers
            .map(|peer| async move { peer.call(Lane::Vote, &PeerRequest::Resign, timeout).await.is_ok() })
            .collect();
        while asked.join_next().await.is_some() {}
        leadership.led_by_another(me).await;
    };
    match tokio::time::timeout(timeout, handing_over).await {
        Ok(()) => tracing::info!("another server leads now"),
        Err(_) => tracing::warn!("leader transfer timed out"),
    }
    raft.runtime_config().heartbeat(true);
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt as _;
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn self_connect_counts_as_refused_and_frees_the_port() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap();
        let connection = socket.connect(address).await.unwrap();
        assert_eq!(reject_self_connect(connection).unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        std::net::TcpListener::bind(address).unwrap();
    }

    #[tokio::test]
    async fn closed_port_is_detected_although_the_first_syn_is_lost() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let (address, listener) = (socket.local_addr().unwrap(), socket.listen(0).unwrap());
        // Linux drops SYNs while the accept queue is full.
        let _queued = TcpStream::connect(address).await.unwrap();
        let mut connecting = pin!(connect(address, None));
        assert!(connecting.as_mut().now_or_never().is_none());
        drop(listener);
        assert_eq!(connecting.await.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
    }
}
