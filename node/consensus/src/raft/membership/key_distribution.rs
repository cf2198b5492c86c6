//! Key distribution. The leader records the members' keys in the log, and every node collects cross-signatures of its
//! own key and saves the keys of the others.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use node_base::limits::{CALL_TIMEOUT, MEMBERSHIP_CHECK_INTERVAL};
use node_storage::tables::roster::Roster;
use tokio::sync::watch;
use wire::limits::CROSS_SIGNATURES_MAX;
use wire::replication::command::{Command, Outcome};
use wire::replication::join::CrossSignature;
use wire::replication::rpc::{PeerReply, PeerRequest};

use crate::cluster::identity::DataDir;
use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;
use crate::raft::io::propose::Proposer;
use crate::trust::cross_signature::{Purpose, signer_id};
use crate::trust::fingerprint::Fingerprint;

/// Delay before asking a member for its cross-signature again. The member may not know this node yet.
const CROSS_SIGNATURE_RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Key of a member: the recorded one, or the one that it has proven on an open link. `None` for a non-member.
pub(in crate::raft) fn key_of_member(leadership: &Leadership, node: u64) -> Option<Fingerprint> {
    if !leadership.members().iter().any(|(member, _)| member.id == node) {
        return None;
    }
    let linked = || leadership.peers().find(node).and_then(|peer| peer.key());
    leadership.rollback_guard().keys().of(node).or_else(linked)
}

/// On the leader, records the keys of members that have none in the log yet, such as its own at the first start.
pub(in crate::raft) async fn note(mut leadership: Leadership, proposer: Proposer, mut roster: watch::Receiver<Roster>) {
    let mut links = leadership.peers().links();
    loop {
        let noted: BTreeSet<u64> = roster.borrow_and_update().keys.keys().copied().collect();
        links.mark_unchanged();
        let mut refused = false;
        if leadership.leader() == Some(leadership.node()) {
            for (member, _) in leadership.members().iter().filter(|(member, _)| !noted.contains(&member.id)) {
                let Some(Fingerprint(key)) = key_of_member(&leadership, member.id) else { continue };
                let outcome = proposer.propose(&Command::SetNodeKey { node: member.id, key }).await;
                refused |= !matches!(outcome, Ok(Outcome::Done));
            }
        }
        if refused {
            // This node no longer leads.
            leadership.changed_within(MEMBERSHIP_CHECK_INTERVAL).await;
            continue;
        }
        tokio::select! {
            () = leadership.changed() => {}
            changed = roster.changed() => if changed.is_err() { return },
            changed = links.changed() => if changed.is_err() { return },
        }
    }
}

/// Keeps the keys of the other members in the data directory; see [`crate::cluster::member_keys`].
pub(in crate::raft) async fn remember(leadership: Leadership, data: Arc<DataDir>) {
    let own = leadership.node();
    let mut roster = leadership.rollback_guard().keys().roster();
    let mut saved = data.saved_member_keys().unwrap_or_default();
    loop {
        let current = keys_of_others(&roster.borrow_and_update(), own);
        if let Some(current) = current.filter(|current| *current != saved) {
            saved.clone_from(&current);
            let data = data.clone();
            // On a slow disk the fsync would delay heartbeats.
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || data.save_member_keys(&current)).await {
                tracing::warn!(%error, "cannot save the keys of the other servers");
            }
        }
        if roster.changed().await.is_err() {
            return;
        }
    }
}

/// `None` while the node `own` is joining, and so applies the member lists of the past.
fn keys_of_others(roster: &Roster, own: u64) -> Option<Vec<Fingerprint>> {
    if !roster.members.contains(&own) {
        return None;
    }
    let others = roster.members.iter().filter(|&&node| node != own && !roster.removed.contains_key(&node));
    Some(others.filter_map(|node| roster.keys.get(node).copied().map(Fingerprint)).collect())
}

/// Asks each linked member once for a cross-signature, and stores it. One that names no member list is replaced.
pub(in crate::raft) async fn gather(leadership: Leadership, data: Arc<DataDir>, cluster_id: String) {
    let keys = leadership.rollback_guard().keys();
    let request = match data.certificate_request() {
        Ok(request) => request,
        Err(error) => return tracing::warn!(%error, "cannot request cross-signatures"),
    };
    let mut links = leadership.peers().links();
    let mut roster = keys.roster();
    loop {
        links.mark_unchanged();
        roster.mark_unchanged();
        // A joining node keeps the cross-signature from its join reply, which tells how recent that reply's members are.
        let is_final = |it: &&CrossSignature| keys.is_joining() || Purpose::of(it, &cluster_id).listed_at().is_some();
        let known: BTreeSet<u64> =
            keys.cross_signatures().iter().filter(is_final).filter_map(|it| signer_id(it, &cluster_id)).collect();
        let mut missing = false;
        for linked in leadership.peers().linked() {
            let id = linked.peer.id();
            if known.contains(&id) {
                continue;
            }
            let asked = PeerRequest::CrossSign { request: &request };
            match linked.peer.call(Lane::Control, &asked, CALL_TIMEOUT).await {
                Ok(PeerReply::CrossSigned(cross_signature)) if signer_id(&cross_signature, &cluster_id) == Some(id) => {
                    let kept = {
                        let mut kept = keys.lock();
                        kept.retain(|it| signer_id(it, &cluster_id) != Some(id));
                        if kept.len() >= CROSS_SIGNATURES_MAX {
                            let gone = |it: &CrossSignature| {
                                signer_id(it, &cluster_id).is_none_or(|by| key_of_member(&leadership, by).is_none())
                            };
                            kept.retain(|it| !gone(it));
                        }
                        if kept.len() < CROSS_SIGNATURES_MAX {
                            kept.push(cross_signature);
                        }
                        kept.clone()
                    };
                    if let Err(error) = data.save_cross_signatures(kept) {
                        tracing::warn!(%error, "cannot save the cross-signatures");
                    }
                }
                _ => missing = true,
            }
        }
        let again = async {
            match missing {
                true => tokio::time::sleep(CROSS_SIGNATURE_RETRY_INTERVAL).await,
                false => std::future::pending().await,
            }
        };
        tokio::select! {
            () = again => {}
            changed = roster.changed() => if changed.is_err() { return },
            changed = links.changed() => if changed.is_err() { return },
        }
    }
}
