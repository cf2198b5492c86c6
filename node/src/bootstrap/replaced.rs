//! Rejoin of a server whose own machine has replaced it, because its disk was not mounted at one boot (ADR 73).
//!
//! The directory then holds a removed member. The log does not say why a member was removed, but the membership does: a
//! server that has replaced itself left a successor at its own address, and one that an operator has removed left none.

use std::net::UdpSocket;
use std::path::Path;

use node_base::env::Entropy;
use node_base::program::NODE;
use node_consensus::cluster::identity::{DataDir, Identity, IdentityError};
use node_consensus::quic::discovery;
use wire::replication::entry::Member;
use wire::replication::join::{ClusterView, PeerState};

use super::peers::{Poll, Poller, Retry};
use super::{BootstrapError, JOIN_RETRY_INTERVAL, Progress, rejoin};
use crate::config::resolved::Config;

/// Times that a running node asks its peers about its removal. They may still be completing it.
const POLLS_MAX: usize = 5;

/// What the cluster says about a removed member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum MemberStatus {
    /// No member has answered whose list is known to be up to date.
    Unknown,
    /// The cluster has no place for this machine, or no longer shares a secret with it.
    Removed,
    /// Another member is listed at this machine's address, and does not run.
    Replaced,
}

/// Whether the running node with this `identity`, which has just learnt of its removal, should start again to rejoin.
pub async fn may_rejoin(config: &Config, identity: &Identity) -> bool {
    let Some(secret_file) = secret_file(config) else { return false };
    // This node answers nobody, so its own state does not matter.
    let poller = Poller { config, secret_file, own_state: PeerState::Empty { instance: 0, expected: Vec::new() } };
    for _ in 0..POLLS_MAX {
        match status_of(&poller.poll().await, identity) {
            MemberStatus::Replaced => break,
            MemberStatus::Removed => return false,
            MemberStatus::Unknown => tokio::time::sleep(JOIN_RETRY_INTERVAL).await,
        }
    }
    // If the status is still unknown, the next start waits until the cluster answers.
    true
}

/// Moves the files of a removed member aside if its machine has replaced it, so that it joins as a new server.
/// Does nothing if the directory holds no such member.
///
/// Waits without a timeout until the cluster has a majority, because the operator may need this directory until then.
///
/// # Errors
/// A file cannot be used, or this has happened too often already.
pub async fn set_aside(
    config: &Config,
    data: &DataDir,
    socket: &UdpSocket,
    entropy: Entropy,
    report: impl Fn(Progress),
) -> Result<(), BootstrapError> {
    let Some(secret_file) = secret_file(config) else { return Ok(()) };
    let is_expected = |old: &Identity| config.expect_cluster.as_ref().is_none_or(|id| *id == old.cluster_id);
    let Some(old) = data.node_json()?.filter(|old| old.removed_by.is_some() && is_expected(old)) else {
        return Ok(());
    };

    data.erase_ca_keys()?;

    // This server reports that it is empty, because its data is unusable. Its `expected` list matches that of no peer, so
    // the peers cannot bootstrap a new cluster with it.
    let instance = u64::from_le_bytes(entropy.bytes().map_err(IdentityError::from)?);
    let poller = Poller { config, secret_file, own_state: PeerState::Empty { instance, expected: Vec::new() } };
    let responder = poller.answer_on(socket)?;
    let is_replaced = wait_for_majority(&poller, &old, Retry::new(&report)).await;
    responder.stop().await;

    if is_replaced {
        let lost_dir = rejoin::set_aside(data, &old)?;
        report(Progress::SetAside { lost_dir });
    }
    Ok(())
}

/// The cluster secret, unless the operator has turned the automatic rejoin off.
fn secret_file(config: &Config) -> Option<&Path> {
    config.cluster_secret_file.as_deref().filter(|file| config.auto_rejoin && !config.peers.is_empty() && file.exists())
}

/// Returns true once the cluster has a leader and `old` is known to be replaced, or false once it is known not to be.
async fn wait_for_majority(poller: &Poller<'_>, old: &Identity, mut retry: Retry<impl Fn(Progress)>) -> bool {
    // `node recover` removes the successor too, so a replacement that was seen once is remembered.
    let mut is_replaced = false;
    loop {
        let poll = poller.poll().await;
        if !is_replaced {
            match status_of(&poll, old) {
                MemberStatus::Replaced if is_at_address(poller, &old.address).await => is_replaced = true,
                MemberStatus::Replaced | MemberStatus::Removed => return false,
                MemberStatus::Unknown => {}
            }
        }

        let has_leader = poll.members_of(&old.cluster_id).any(|(_, view)| view.is_some_and(|view| view.has_leader));
        let reason = match (is_replaced, has_leader) {
            (true, true) => return true,
            (true, false) => format!(
                "this data directory is outdated, because the server once started without it and replaced itself. It rejoins \
                 as soon as the other servers have a majority. Start them with the disks that they used last. If that is \
                 impossible, stop a server that still is a member, and run `{NODE} recover` there"
            ),
            (false, _) => format!(
                "this server was removed from its cluster, and no majority answers to tell whether it may rejoin. If it \
                 was removed on purpose, stop it. Otherwise start the other \
                 servers. If none of them is a member any more, use `{NODE} restore` with an empty data directory"
            ),
        };
        retry.after(Progress::Waiting { reason }).await;
    }
}

/// Whether `address` still leads to this process. An operator may have given it to the machine of the successor.
async fn is_at_address(poller: &Poller<'_>, address: &str) -> bool {
    match discovery::ask(address, poller.secret_file, false).await {
        Ok(answer) => answer.state == poller.own_state,
        // From behind NAT, a server may be unable to reach the address that it advertises.
        Err(_) => poller.config.advertise.as_deref() == Some(address),
    }
}

fn status_of(poll: &Poll, old: &Identity) -> MemberStatus {
    let others = poll.members_of(&old.cluster_id).filter(|(address, _)| **address != old.address);
    let views = Vec::from_iter(others.filter_map(|(_, view)| view));
    let is_successor = |member: &Member| member.address == old.address && member.id != old.node;
    if views.iter().any(|view| view.members.iter().any(is_successor)) {
        return MemberStatus::Replaced;
    }
    let knows_of_removal =
        |view: &&ClusterView| view.has_leader && view.members.iter().all(|member| member.id != old.node);
    let is_refused = poll.refusals().next().is_some();
    if is_refused || views.iter().any(knows_of_removal) { MemberStatus::Removed } else { MemberStatus::Unknown }
}

#[cfg(test)]
mod tests {
    use std::io;

    use node_consensus::quic::discovery::Answer;

    use super::*;

    /// The status of node 1 at `a:1`, after this answer from `b:1`.
    fn after(answer: io::Result<Answer>) -> MemberStatus {
        let old = Identity { node: 1, address: "a:1".into(), cluster_id: "lab".into(), ..Identity::default() };
        status_of(&Poll([("b:1".to_owned(), answer)].into()), &old)
    }

    fn listing(cluster_id: &str, id: u64, address: &str) -> io::Result<Answer> {
        let members = vec![Member { id, address: address.into(), name: "n".into() }];
        let view = Some(ClusterView { has_leader: true, members });
        Ok(Answer { state: PeerState::Member { cluster_id: cluster_id.into() }, view })
    }

    #[test]
    fn only_a_successor_at_the_same_address_lets_a_removed_server_rejoin() {
        assert_eq!(after(listing("lab", 7, "a:1")), MemberStatus::Replaced);
        assert_eq!(after(listing("lab", 7, "c:1")), MemberStatus::Removed);
        assert_eq!(
            after(listing("lab", 1, "a:1")),
            MemberStatus::Unknown,
            "a follower may not have applied the removal"
        );
        assert_eq!(
            after(Ok(PeerState::Member { cluster_id: "lab".into() }.into())),
            MemberStatus::Unknown,
            "it is starting"
        );
        assert_eq!(after(Err(io::ErrorKind::PermissionDenied.into())), MemberStatus::Removed, "the secret was rotated");
        assert_eq!(after(listing("other", 7, "a:1")), MemberStatus::Unknown);
        assert_eq!(after(Err(io::ErrorKind::TimedOut.into())), MemberStatus::Unknown);
    }
}
