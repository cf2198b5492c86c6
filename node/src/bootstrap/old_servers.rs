//! Holds back a restored or recovered server for as long as servers in `--peers` may still have the old history (ADR 73).
//!
//! `node restore` and `node recover` refuse to run beside a live majority. But an orchestrator stops all servers for
//! them, and then starts all of them again with whatever their volumes hold.

use std::net::UdpSocket;

use futures_util::future::join_all;
use node_base::env::Entropy;
use node_base::names;
use node_base::program::NODE;
use node_consensus::cluster::identity::{Identity, IdentityError};
use wire::replication::join::PeerState;

use super::peers::{Poll, Poller, Retry};
use super::{BootstrapError, Progress};
use crate::config::resolved::Config;
use crate::network::remote;

/// Reasons why a restored or recovered server may not serve yet. The text is shown to the operator.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum Obstacle {
    #[error(
        "this server was restored or recovered, but the old cluster's data is still at {}. It takes no writes until that is \
         gone, because there would be two histories. To go on with this server's data, stop the others, move their data \
         directories or volumes away, and start them empty. To keep their data, which may be newer, empty this server's \
         directory instead, and run `{NODE} recover` on one of them if they have no majority",
        names::joined(.0)
    )]
    OldHistory(Vec<String>),
    #[error(
        "this server was restored or recovered, and takes no writes until it knows that the old cluster has no majority. No \
         answer from {}. Start them with empty data directories. If those machines are gone, start this server once \
         without --bootstrap-expect",
        names::joined(.0)
    )]
    NoAnswer(Vec<String>),
}

/// Waits until no server in `--peers` has the history that `identity` has replaced. Returns this server's own entry in
/// that list, if it has found one.
pub(super) async fn wait_until_gone(
    config: &Config,
    identity: &Identity,
    socket: &UdpSocket,
    entropy: Entropy,
    report: impl Fn(Progress),
) -> Result<Option<String>, BootstrapError> {
    let mut retry = Retry::new(report);
    let Some(secret_file) = &config.cluster_secret_file else {
        while let Some(obstacle) = greet(&config.peers, &identity.cluster_id).await {
            retry.after(Progress::Waiting { reason: obstacle.to_string() }).await;
        }
        return Ok(None);
    };

    let instance = u64::from_le_bytes(entropy.bytes().map_err(IdentityError::from)?);
    let poller = Poller { config, secret_file, own_state: PeerState::Waiting { instance } };
    let responder = poller.answer_on(socket)?;
    loop {
        let poll = poller.poll().await;
        // A server with another secret may be an old one all the same.
        let with_other_secret = Vec::from_iter(poll.refusals().cloned());
        let greeted = greet(&with_other_secret, &identity.cluster_id).await;
        match greeted.or_else(|| obstacle(&poll, &poller.own_state, &identity.cluster_id, config.bootstrap_with_peers))
        {
            Some(obstacle) => retry.after(Progress::Waiting { reason: obstacle.to_string() }).await,
            None => {
                responder.stop().await;
                return Ok(poll.own_address(&poller.own_state).cloned());
            }
        }
    }
}

/// Judges a poll. `is_list_complete` says that `--peers` names all servers, so that a silent one is expected to start.
fn obstacle(poll: &Poll, own_state: &PeerState, cluster_id: &str, is_list_complete: bool) -> Option<Obstacle> {
    let mut with_data: Vec<String> = poll.members_of(cluster_id).map(|(address, _)| address.clone()).collect();
    // Another server that waits was restored or recovered too.
    let is_rival = |state: &PeerState| matches!(state, PeerState::Waiting { .. }) && state != own_state;
    with_data.extend(poll.answers().filter(|(_, answer)| is_rival(&answer.state)).map(|(address, _)| address.clone()));
    if !with_data.is_empty() {
        return Some(Obstacle::OldHistory(with_data));
    }

    let silent: Vec<String> = poll.0.iter().filter(|(_, answer)| answer.is_err()).map(|(at, _)| at.clone()).collect();
    let may_be_majority = silent.len() > poll.0.len() / 2;
    (is_list_complete && may_be_majority).then_some(Obstacle::NoAnswer(silent))
}

/// Looks for the old history without a cluster secret, with the greeting that every client gets. A server without data
/// does not answer that, so silence is no obstacle.
async fn greet(peers: &[String], cluster_id: &str) -> Option<Obstacle> {
    let greetings = peers.iter().cloned().map(|peer| {
        tokio::task::spawn_blocking(move || remote::ask(&peer).ok().map(|status| (peer, status.cluster_id)))
    });
    let answers = join_all(greetings).await.into_iter().flatten().flatten();
    let with_data: Vec<String> = answers.filter(|(_, id)| id == cluster_id).map(|(peer, _)| peer).collect();
    (!with_data.is_empty()).then_some(Obstacle::OldHistory(with_data))
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    /// Judges a poll of the peers a, b, c and so on. `0` is this server, `1` another restored one, `e` an empty one, `m` a
    /// member, `x` a member of another cluster, and `-` does not answer.
    fn judge(states: &str, is_list_complete: bool) -> Option<Obstacle> {
        let answer = |state| match state {
            '-' => Err(io::ErrorKind::TimedOut.into()),
            'e' => Ok(PeerState::Empty { instance: 9, expected: Vec::new() }.into()),
            'm' | 'x' => Ok(PeerState::Member { cluster_id: state.into() }.into()),
            _ => Ok(PeerState::Waiting { instance: state.into() }.into()),
        };
        let poll = Poll(('a'..).map(String::from).zip(states.chars().map(answer)).collect());
        obstacle(&poll, &PeerState::Waiting { instance: '0'.into() }, "m", is_list_complete)
    }

    #[test]
    fn waits_while_a_peer_has_data_or_a_silent_majority_may_have() {
        let peers = |names: &str| names.chars().map(String::from).collect();
        assert_eq!(judge("0em", false), Some(Obstacle::OldHistory(peers("c"))));
        assert_eq!(judge("01e", true), Some(Obstacle::OldHistory(peers("b"))));
        assert_eq!(judge("0--", true), Some(Obstacle::NoAnswer(peers("bc"))));
        assert_eq!(judge("0e---", true), Some(Obstacle::NoAnswer(peers("cde"))));
        for (states, is_list_complete) in [("0ee", true), ("0e-", true), ("0xx", true), ("0--", false)] {
            assert_eq!(judge(states, is_list_complete), None, "{states}");
        }
    }
}
