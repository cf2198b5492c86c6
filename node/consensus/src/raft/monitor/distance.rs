//! Members at another site, such as a server ashore that belongs to the cluster of a ship (docs/adr/0072).
//!
//! Such a member costs traffic while nobody writes, and as the leader it delays every write by its round trip.

use std::ops::Range;
use std::time::Duration;

use futures_util::future::join_all;
use node_base::limits::CALL_TIMEOUT;
use wire::replication::rpc::{PeerReply, PeerRequest};

use crate::quic::link_stats::LinkStats;
use crate::quic::peer::Lane;
use crate::raft::adapter::Raft;
use crate::raft::election::failover::transfer_leadership;
use crate::raft::election::leader::Leadership;

/// Latency from which a member is probably not on the local network. A low-orbit satellite link has about twice as much.
const REMOTE_LATENCY: Duration = Duration::from_millis(20);

/// Latency from which operators are warned about a member. People notice this delay.
const DISTANT_LATENCY: Duration = Duration::from_millis(100);

/// What a member at another site costs, and the remedy. The figure was measured at a round trip of 600 ms.
const DISTANCE_ADVICE: &str = "A server at another site exchanges up to 185 MB a day with the others while nobody writes, and \
    receives every file. If that link is metered or often down, keep all servers at one site, and let only clients use it: \
    see docs/operations/small-sites.md";

/// Interval at which a leader compares its distance from the majority with that of the other voters.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Least time between two attempts to transfer the leadership. Writes wait during each.
const TRANSFER_INTERVAL: Duration = Duration::from_secs(60);

/// The leadership is transferred only to a voter that is this many times nearer to a majority. So it does not circulate
/// among sites that are equally far apart.
const ADVANTAGE_MIN: u32 = 4;

/// One of the estimates of a link's latency.
type Estimate = fn(&LinkStats) -> Option<Duration>;

/// The latency of the link to a member; `None` for this node, without a link, and before it was measured.
fn latency_to(leadership: &Leadership, member: u64, estimate: Estimate) -> Option<Duration> {
    estimate(leadership.peers().find(member).filter(|peer| peer.is_connected())?.stats())
}

/// A warning for the operator if members are so far from this node that people notice it.
pub fn warning(leadership: &Leadership) -> Option<String> {
    describe(leadership, DISTANT_LATENCY..Duration::MAX)
}

/// Like [`warning`], for members that are nearer, but probably at another site.
pub fn advice(leadership: &Leadership) -> Option<String> {
    describe(leadership, REMOTE_LATENCY..DISTANT_LATENCY)
}

fn describe(leadership: &Leadership, latencies: Range<Duration>) -> Option<String> {
    let mut distant = Vec::new();
    for (member, _) in leadership.members() {
        let latency = latency_to(leadership, member.id, LinkStats::latency);
        if let Some(latency) = latency.filter(|latency| latencies.contains(latency)) {
            distant.push(format!("{} ({} ms)", member.name, latency.as_millis()));
        }
    }
    (!distant.is_empty()).then(|| format!("this server is far from {}. {DISTANCE_ADVICE}", distant.join(" and ")))
}

/// The [`quorum_latency`] that this node reports to the leader. It uses the latest probes, because when all links become
/// slow together, an older one would make this node seem nearer than the leader.
pub(in crate::raft) fn reported_quorum_latency(leadership: &Leadership) -> Option<Duration> {
    quorum_latency(leadership, LinkStats::latest_probe)
}

/// The latency to the farthest member of the nearest majority, which is the least that a write takes if this node leads.
/// `None` unless links to a majority are open and measured.
fn quorum_latency(leadership: &Leadership, estimate: Estimate) -> Option<Duration> {
    let voters = leadership.voters();
    let latency =
        |voter| if voter == leadership.node() { Some(Duration::ZERO) } else { latency_to(leadership, voter, estimate) };
    let mut latencies: Vec<Duration> = voters.iter().copied().filter_map(latency).collect();
    latencies.sort_unstable();
    latencies.get(voters.len() / 2).copied()
}

/// Transfers the leadership whenever this node leads from afar, and the other voters have a majority at one site.
pub(in crate::raft) async fn keep_leader_near_majority(raft: Raft, leadership: Leadership) {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        if leadership.leader() != Some(leadership.node()) || !leadership.is_dispensable() {
            continue;
        }
        let own = quorum_latency(&leadership, LinkStats::latency);
        let Some(own) = own.filter(|own| *own >= REMOTE_LATENCY) else { continue };
        let has_nearer_voter = nearest_other(&leadership).await.is_some_and(|other| other * ADVANTAGE_MIN <= own);
        if has_nearer_voter && leadership.leader() == Some(leadership.node()) {
            tracing::info!(latency = ?own, "transferring the leadership to a server that is nearer to the majority");
            transfer_leadership(&raft, &leadership).await;
            tokio::time::sleep(TRANSFER_INTERVAL).await;
        }
    }
}

/// The lowest [`quorum_latency`] that another voter reports.
async fn nearest_other(leadership: &Leadership) -> Option<Duration> {
    let voters = leadership.voters();
    let links = leadership.peers().linked().into_iter().filter(|link| voters.contains(&link.peer.id()));
    let answers = links.map(|link| async move {
        match link.peer.call(Lane::Control, &PeerRequest::QuorumRoundTrip, CALL_TIMEOUT).await {
            Ok(PeerReply::QuorumRoundTrip { ms }) => Some(Duration::from_millis(ms?.into())),
            _ => None,
        }
    });
    join_all(answers).await.into_iter().flatten().min()
}
