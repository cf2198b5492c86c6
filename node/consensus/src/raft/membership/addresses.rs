//! Address changes. A node tracks and announces its own address, and members share the addresses at which they reach
//! their peers.
//!
//! The membership holds one address per member, and changing it needs a majority. So a member that has moved is first
//! found by other means: the source address of its links, reports from members that reach it, and `--peers`. The
//! membership is updated once there is a leader.

use std::collections::{BTreeMap, HashMap};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use node_base::host::{is_link_local, literal};
use node_base::limits::{CALL_TIMEOUT, MEMBERSHIP_CHECK_INTERVAL};
use tokio::sync::watch;
use tokio::task::JoinSet;
use wire::limits::ADDRESSES_MAX;
use wire::replication::entry::Member;
use wire::replication::rpc::{KnownAddress, PeerReply, PeerRequest};

use super::changes::update_member;
use crate::cluster::addresses::address_now;
use crate::cluster::identity::DataDir;
use crate::quic::peer::Lane;
use crate::raft::adapter::Raft;
use crate::raft::election::leader::Leadership;

/// Maximum interval between checks that this machine still has the address that its peers know.
const ADDRESS_CHECK: Duration = Duration::from_secs(10);

/// Initial backoff before dialling the `--peers` addresses while a member is unreachable. Most members have not moved.
const SEED_DIAL_BACKOFF_MIN: Duration = Duration::from_millis(500);

/// Maximum backoff between such rounds. Each costs a server a handshake, and a member may be gone for days.
const SEED_DIAL_BACKOFF_MAX: Duration = Duration::from_secs(16);

/// Tracks this machine's address when `--advertise` is not set. If the machine loses the known address, the source
/// address towards the other members replaces it.
pub(in crate::raft) async fn follow(
    own: watch::Sender<Member>,
    listen: SocketAddr,
    leadership: Leadership,
    data: Arc<DataDir>,
) {
    let mut links = leadership.peers().links();
    loop {
        // A lost link is the first sign of a change. Where no link is lost, there is time.
        let _ = tokio::time::timeout(ADDRESS_CHECK, links.changed()).await;
        let before = own.borrow().address.clone();
        let towards: Vec<SocketAddr> = leadership.peers().linked().into_iter().map(|link| link.at).collect();
        let address = address_now(listen, &before, &towards);
        if address == before {
            continue;
        }
        tracing::info!(before, address, "this machine's address has changed");
        if let Err(error) = data.save_address(&address) {
            tracing::warn!(%error, "cannot save the new address");
        }
        own.send_modify(|me| me.address = address);
    }
}

/// Announces this node's address to the leader whenever the list of members shows another one. A linked member passes
/// it on if the leader is not reached.
pub(in crate::raft) async fn announce(raft: Raft, mut leadership: Leadership, mut own: watch::Receiver<Member>) {
    loop {
        let me = own.borrow_and_update().clone();
        let members = leadership.members();
        let listed = members.iter().any(|(member, _)| *member == me);
        if listed || !members.iter().any(|(member, _)| member.id == me.id) {
            tokio::select! {
                () = leadership.changed() => {}
                changed = own.changed() => if changed.is_err() { return },
            }
            continue;
        }
        let done = if leadership.leader() == Some(me.id) {
            update_member(&raft, me).await.is_ok()
        } else {
            announce_to_others(&leadership, &me).await
        };
        if !done {
            let _ = tokio::time::timeout(MEMBERSHIP_CHECK_INTERVAL, leadership.changed()).await;
        } else if leadership.members().iter().all(|(member, _)| *member != *own.borrow()) {
            // The leader has changed the list, and the entry is not applied here yet.
            let _ = tokio::time::timeout(CALL_TIMEOUT, leadership.changed()).await;
        }
    }
}

/// Sends the announcement to linked members until one accepts it, to the leader first.
async fn announce_to_others(leadership: &Leadership, me: &Member) -> bool {
    let mut linked = leadership.peers().linked();
    let leader = leadership.leader();
    linked.sort_by_key(|link| Some(link.peer.id()) != leader);
    for link in linked {
        let announce = PeerRequest::Announce { member: me.clone() };
        if let Ok(PeerReply::Done) = link.peer.call(Lane::Control, &announce, CALL_TIMEOUT).await {
            return true;
        }
    }
    false
}

/// Keeps the addresses of the other members in the data directory. A node that has lost its databases finds them there.
pub(in crate::raft) async fn remember(mut leadership: Leadership, data: Arc<DataDir>) {
    let mut kept = data.peers().unwrap_or_default();
    loop {
        let me = leadership.node();
        let others = leadership.members().into_iter().filter(|(member, _)| member.id != me);
        let others: Vec<String> = others.map(|(member, _)| member.address).collect();
        if others != kept {
            if let Err(error) = data.save_peers(&others) {
                tracing::warn!(%error, "cannot save the addresses of the other servers");
            }
            kept = others;
        }
        leadership.changed().await;
    }
}

/// Persists the IP address at which each member with a host name was last reached, so that a restart does not depend on
/// DNS. A stale entry costs one connection attempt, because the peer has to prove its key.
pub(in crate::raft) async fn remember_reached(mut leadership: Leadership, data: Arc<DataDir>) {
    let mut links = leadership.peers().links();
    let mut kept = data.reached();
    loop {
        let members = leadership.members();
        let named = members.iter().filter(|(member, _)| literal(&member.address).is_none());
        let reached: BTreeMap<u64, SocketAddr> = named
            .filter_map(|(member, _)| {
                let link = leadership.peers().find(member.id).and_then(|peer| peer.link());
                Some((member.id, link.map(|(at, _)| at).or_else(|| kept.get(&member.id).copied())?))
            })
            .collect();
        // The list of members is empty until Raft has loaded it.
        if !members.is_empty() && reached != kept {
            kept.clone_from(&reached);
            let data = data.clone();
            // On a slow disk the fsync would delay heartbeats.
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || data.save_reached(&reached)).await {
                tracing::warn!(%error, "cannot save the IP addresses of the other servers; a restart will need DNS");
            }
        }
        tokio::select! {
            biased;
            changed = links.changed() => if changed.is_err() { return },
            () = leadership.changed() => {}
        }
    }
}

/// Sends every linked member this node's address and the addresses at which it reaches the others, whenever they
/// change. Only open links are reported, so stale addresses do not circulate.
pub(in crate::raft) async fn report(leadership: Leadership, mut own: watch::Receiver<Member>) {
    let mut links = leadership.peers().links();
    let mut sent: HashMap<u64, (usize, Vec<KnownAddress>)> = HashMap::new();
    loop {
        links.borrow_and_update();
        let me = own.borrow_and_update().clone();
        let linked = leadership.peers().linked();
        let mut calls = JoinSet::new();
        for link in &linked {
            let id = link.peer.id();
            let reached = linked.iter().filter(|other| other.peer.id() != id);
            let reached = reached.map(|other| KnownAddress { node: other.peer.id(), address: other.at.to_string() });
            let mine = KnownAddress { node: me.id, address: me.address.clone() };
            let known: Vec<KnownAddress> =
                std::iter::once(mine).chain(reached).filter(|known| helps(&known.address, link.at)).collect();
            let news = (link.link, known);
            if sent.get(&id) != Some(&news) {
                let peer = link.peer.clone();
                calls.spawn(async move {
                    let request =
                        PeerRequest::Addresses { known: news.1.iter().take(ADDRESSES_MAX).cloned().collect() };
                    let answered = peer.call(Lane::Control, &request, CALL_TIMEOUT).await.is_ok();
                    answered.then_some((id, news))
                });
            }
        }
        sent.retain(|id, _| linked.iter().any(|link| link.peer.id() == *id));
        let mut all = true;
        while let Some(answered) = calls.join_next().await {
            match answered.ok().flatten() {
                Some((id, news)) => drop(sent.insert(id, news)),
                None => all = false,
            }
        }
        let changed = async {
            tokio::select! {
                changed = links.changed() => changed.is_ok(),
                changed = own.changed() => changed.is_ok(),
            }
        };
        let open = if all { changed.await } else { tokio::time::timeout(CALL_TIMEOUT, changed).await.unwrap_or(true) };
        if !open {
            return;
        }
    }
}

/// Whether an address means the same to a member that is reached at `at` as it does here.
fn helps(address: &str, at: SocketAddr) -> bool {
    literal(address)
        .is_none_or(|known| !is_link_local(known.ip()) && (!known.ip().is_loopback() || at.ip().is_loopback()))
}

/// Dials the addresses from `--peers` for as long as a member is not reached. Any member may answer there, and both
/// sides then know each other's address.
pub(in crate::raft) async fn visit(leadership: Leadership, given: Vec<String>) {
    let mut logged: HashMap<String, String> = HashMap::new();
    let mut backoff = SEED_DIAL_BACKOFF_MIN;
    let mut links = leadership.peers().links();
    while !given.is_empty() {
        // Most members are at their old addresses, and one that was just found needs a moment to connect.
        tokio::time::sleep(backoff).await;
        if leadership.members().iter().all(|(member, _)| leadership.reaches(member.id)) {
            backoff = SEED_DIAL_BACKOFF_MIN;
            if links.changed().await.is_err() {
                return;
            }
            continue;
        }
        backoff = (backoff * 2).min(SEED_DIAL_BACKOFF_MAX);
        for address in &given {
            let outcome = match leadership.peers().visit(address).await {
                Ok(Some(node)) => format!("server {node:016x} answers there"),
                // A link to this address is open already.
                Ok(None) => continue,
                Err(error) => format!("no member answers there: {error}"),
            };
            if logged.get(address) != Some(&outcome) {
                tracing::info!(address, outcome, "dialled an address from --peers");
                logged.insert(address.clone(), outcome);
            }
        }
    }
}

/// Dials the address under which this node was `listed` at its start. A server that was restored from this node's
/// backup answers there, and refuses this node as superseded; see [`crate::raft::monitor::forks`].
///
/// A node that has moved asks at once, because it may be a majority by itself. Every node asks until it reaches a
/// majority.
pub(in crate::raft) async fn visit_own(leadership: Leadership, listed: String, present: String) {
    // The outcome that matters arrives as a refusal.
    let visit = || async { drop(leadership.peers().visit(&listed).await) };
    if listed != present {
        visit().await;
    }
    let mut backoff = SEED_DIAL_BACKOFF_MIN;
    loop {
        tokio::time::sleep(backoff).await;
        if leadership.reaches_majority() {
            return;
        }
        visit().await;
        backoff = (backoff * 2).min(SEED_DIAL_BACKOFF_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_and_link_local_addresses_are_not_sent_to_remote_peers() {
        let at = |text: &str| text.parse().unwrap();
        let (far, here) = (at("10.0.0.2:5555"), at("127.0.0.1:5556"));
        for (address, expected) in [
            ("10.0.0.1:5555", true),
            ("name:5555", true),
            ("127.0.0.1:5555", false),
            ("[::1]:5555", false),
            ("[fe80::1]:5555", false),
            ("[fd00::1]:5555", true),
        ] {
            assert_eq!(helps(address, far), expected, "{address}");
        }
        assert!(helps("127.0.0.1:5555", here));
    }
}
