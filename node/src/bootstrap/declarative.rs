//! Declarative bootstrap: servers that are started with the same `--peers` and the same cluster secret form one cluster
//! without further commands (ADR 63).
//!
//! A node without data asks all its peers for their state. If a peer is already a member of a cluster, the node requests
//! a join code from that peer and joins as usual. If no peer has data, the node whose address sorts first creates the
//! cluster, and the others join it in a later round.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;

use node_base::env::Entropy;
use node_base::host::literal;
use node_base::program::NODE;
use node_consensus::cluster::identity::{DataDir, Identity, IdentityError, Names};
use node_consensus::quic::discovery;
use node_consensus::quic::join_client::JoinError;
use node_consensus::trust::join_code::{CodeError, JoinCode};
use wire::replication::join::{JoinRefusal, PeerState};

use super::peers::{Poll, Poller, Retry, is_own_address, may_be_outdated};
use super::{BootstrapError, JoiningNode, Progress, about, bootstrapped, explain, join};
use crate::config::resolved::Config;

/// Times that a node tries again if a running member has its name or address. Such a conflict can be brief: a restored
/// server is listed under the name in its backup for a moment. But a node with a copied `--name` must give up, or it would
/// replace the other server at that one's next restart.
const CONFLICTS_MAX: usize = 5;

/// What a node without data does next.
#[derive(Debug, PartialEq)]
enum Action {
    /// Create a new cluster. `address` is this node's entry in `--peers`.
    Bootstrap { address: String },
    /// Join the cluster of the servers at the addresses in `members`.
    Join { members: Vec<String>, place: Place },
}

/// How a joining node finds the member that it was before it lost its data, if it was one.
#[derive(Debug, PartialEq)]
enum Place {
    /// By this address, which is the node's entry in `--peers`.
    Listed(String),
    /// By its name, because the addresses in `--peers` are outdated, and no member has the node's present one.
    Named,
    /// By its present address.
    Unlisted,
}

/// Reasons why a node can neither create a cluster nor join one yet. The text is shown to the operator.
#[derive(Debug, thiserror::Error)]
enum Undecided<'a> {
    #[error("--peers has clusters {first} and {second}; choose one with --expect-cluster")]
    TwoClusters { first: &'a str, second: &'a str },
    #[error("{first} and {second} are the same server; check --peers and --advertise")]
    ListedTwice { first: &'a str, second: &'a str },
    #[error("{}", Vec::from_iter(.0.iter().map(ToString::to_string)).join("; "))]
    Obstacles(Vec<Obstacle<'a>>),
    #[error("all servers are new, and {peer} creates the cluster")]
    AnotherBootstraps { peer: String },
    #[error(
        "none has data; restore a backup on one, or to create a cluster, start all with --bootstrap-expect and no \
         --expect-cluster"
    )]
    MayOnlyJoin,
}

/// A problem with one peer that prevents the creation of a cluster. The node may still join through another peer.
#[derive(Debug, thiserror::Error)]
enum Obstacle<'a> {
    #[error("{}", about(.peer, .error))]
    NoAnswer { peer: &'a str, error: &'a io::Error },
    #[error("{peer}: it is in cluster {cluster_id}, which is not --expect-cluster")]
    OtherCluster { peer: &'a str, cluster_id: &'a str },
    #[error("{peer}: it was restored or recovered, and waits for the others; see its output")]
    Waiting { peer: &'a str },
    #[error("{peer}: unexpected reply")]
    UnexpectedReply { peer: &'a str },
    #[error("{peer}: its --peers, --bootstrap-expect or --expect-cluster differs")]
    OtherSettings { peer: &'a str },
}

/// Reasons why a member did not provide a join code.
#[derive(Debug, thiserror::Error)]
enum CodeRequestError {
    #[error(transparent)]
    NoAnswer(#[from] io::Error),
    #[error("it is no longer a member")]
    NotAMember,
    /// The member replied that it cannot issue a code, for this reason.
    #[error(
        "{reason}. If half of the servers or more have started without their disks, bring those back. Only if they \
         are lost for good, stop a server that has data, and run `{NODE} recover` there"
    )]
    Refused { reason: String },
    #[error(transparent)]
    Malformed(#[from] CodeError),
}

/// A node that has no data yet, and was started with a cluster secret.
pub(super) struct EmptyNode<'a> {
    pub(super) config: &'a Config,
    pub(super) secret_file: &'a Path,
    pub(super) data: &'a DataDir,
    /// The listening address, with the port that was actually bound.
    pub(super) listen: SocketAddr,
    /// The UDP socket at `listen`, on which this node answers its peers.
    pub(super) socket: &'a UdpSocket,
}

impl EmptyNode<'_> {
    /// Joins or creates the cluster, and returns this node's new identity. Such servers often start unattended, so every
    /// failure that may be temporary is retried. `report` receives the progress for the operator.
    pub(super) async fn start(&self, entropy: Entropy, report: impl Fn(Progress)) -> Result<Identity, BootstrapError> {
        let instance = u64::from_le_bytes(entropy.bytes().map_err(IdentityError::from)?);
        let own_state = PeerState::Empty { instance, expected: expected_peers(self.config) };
        let poller = Poller { config: self.config, secret_file: self.secret_file, own_state };
        let mut retry = Retry::new(&report);
        let mut code = None;
        let mut conflicts = 0;

        loop {
            let responder = poller.answer_on(self.socket)?;
            let action = loop {
                let poll = poller.poll().await;
                let missing = match decide(self.config, &poll, &poller.own_state) {
                    Ok(action) => break action,
                    Err(undecided) => undecided.to_string(),
                };
                retry.after(Progress::Joining { missing }).await;
            };
            // The next step may make this node a member, so it must stop telling its peers that it has no data.
            responder.stop().await;

            let joined = match action {
                Action::Bootstrap { address } => {
                    let identity = self.bootstrap(address)?;
                    report(bootstrapped(&identity, self.data));
                    return Ok(identity);
                }
                Action::Join { members, place } => self.join(&members, place, &mut code, &report).await,
            };

            use JoinRefusal::{Busy, CodeExpired, CodeUnknown, OneWay, Taken, Unreached};
            let missing = match joined {
                Err(BootstrapError::Refused(why @ (Busy { .. } | Unreached { .. } | OneWay { .. }))) => explain(&why),
                Err(BootstrapError::Refused(why @ Taken { .. })) if conflicts < CONFLICTS_MAX => {
                    conflicts += 1;
                    explain(&why)
                }
                Err(
                    BootstrapError::Refused(CodeExpired | CodeUnknown)
                    | BootstrapError::Join(JoinError::WrongCluster(_)),
                ) => {
                    code = None;
                    "the join code is no longer valid, so a new one is requested".into()
                }
                result => return result,
            };
            retry.after(Progress::Joining { missing }).await;
        }
    }

    /// Creates a cluster with this node as its only member. `--advertise` takes precedence over `listed_address`.
    fn bootstrap(&self, listed_address: String) -> Result<Identity, IdentityError> {
        let config = self.config;
        let address = config.advertise.clone().unwrap_or(listed_address);
        let advertise = Some(address.clone());
        self.data.bootstrap(Names { node: &config.name, cluster: &config.cluster_name, address, advertise })
    }

    /// Makes one attempt to join through the servers at the addresses in `members`.
    ///
    /// Issuing a join code costs the cluster a log entry, so the code is kept in `cached_code` for the next attempt.
    async fn join(
        &self,
        members: &[String],
        place: Place,
        cached_code: &mut Option<JoinCode>,
        report: &impl Fn(Progress),
    ) -> Result<Identity, BootstrapError> {
        let code = match cached_code {
            Some(code) => code,
            None => cached_code.insert(self.code_from_any(members).await?),
        };
        let config = self.config;
        let named = config.named || place == Place::Named;
        let advertise = match place {
            Place::Listed(address) => Some(config.advertise.clone().unwrap_or(address)),
            Place::Named | Place::Unlisted => config.advertise.clone(),
        };
        let joiner = JoiningNode {
            name: &config.name,
            named,
            advertise: advertise.as_ref(),
            peers: members,
            expect_cluster: config.expect_cluster.as_deref(),
            code,
            retries: false,
        };
        join(&joiner, self.data, self.listen, self.socket, report).await
    }

    /// Requests a join code from each of the `members` in turn, until one provides it.
    async fn code_from_any(&self, members: &[String]) -> Result<JoinCode, BootstrapError> {
        let mut failures = Vec::new();
        for member in members {
            match self.code_from(member).await {
                Ok(code) => return Ok(code),
                Err(error) => failures.push(about(member, &error)),
            }
        }
        Err(BootstrapError::Refused(JoinRefusal::Busy { reason: failures.join("; ") }))
    }

    async fn code_from(&self, member: &str) -> Result<JoinCode, CodeRequestError> {
        match discovery::ask(member, self.secret_file, true).await?.state {
            PeerState::Code(Ok(code)) => Ok(code.parse()?),
            PeerState::Code(Err(reason)) => Err(CodeRequestError::Refused { reason }),
            PeerState::Empty { .. } | PeerState::Member { .. } | PeerState::Waiting { .. } => {
                Err(CodeRequestError::NotAMember)
            }
        }
    }
}

/// Finds this server's own `HOST:PORT` in `--peers`, after the server was restored from a backup. Returns `None` without a
/// cluster secret, or unless exactly one host name matches. This may block on DNS.
///
/// The server should advertise that address. If it loses its data later, it joins under its address in `--peers`, and
/// replaces the old member only if that member had the same address.
pub(super) fn listed_name(config: &Config, listen: SocketAddr) -> Option<String> {
    config.cluster_secret_file.as_ref()?;
    let port_suffix = format!(":{}", listen.port());
    let named_peers = config.peers.iter().filter(|peer| literal(peer).is_none());
    let hosts: Vec<&str> = named_peers.filter_map(|peer| peer.strip_suffix(&port_suffix)).collect();

    // The server's name is compared first, because the DNS name of a new Kubernetes pod does not resolve yet.
    let has_own_name = |host: &str| host.split('.').next() == Some(&config.name);
    let resolves_to_this_machine = |host: &str| UdpSocket::bind((host, 0)).is_ok();
    let host = only_match(&hosts, has_own_name).or_else(|| only_match(&hosts, resolves_to_this_machine))?;
    Some(format!("{host}{port_suffix}"))
}

/// The host for which `is_match` is true, or `None` if there is no such host or more than one.
fn only_match<'h>(hosts: &[&'h str], is_match: impl Fn(&str) -> bool) -> Option<&'h str> {
    let mut matches = hosts.iter().copied().filter(|host| is_match(host));
    let first = matches.next()?;
    matches.next().is_none().then_some(first)
}

/// The addresses in `--peers`, sorted and without duplicates. The list is empty if this node may only join a cluster. A
/// cluster is created only if all peers report the same list.
fn expected_peers(config: &Config) -> Vec<String> {
    if !config.bootstrap_with_peers || config.expect_cluster.is_some() {
        return Vec::new();
    }
    let sorted: BTreeSet<String> = config.peers.iter().cloned().collect();
    sorted.into_iter().collect()
}

/// The answers of one poll, sorted into the peers that can admit this node and the peers that are a problem.
#[derive(Default)]
struct Survey<'a> {
    /// Addresses of the peers that are members of the cluster that this node should join.
    members: Vec<String>,
    obstacles: Vec<Obstacle<'a>>,
}

impl<'a> Survey<'a> {
    /// Sorts the answers. Fails if they show that `--peers` names two clusters, or one server twice.
    fn of(config: &'a Config, poll: &'a Poll) -> Result<Survey<'a>, Undecided<'a>> {
        let own_list = expected_peers(config);
        // Without `--expect-cluster`, the first member that is found determines the cluster.
        let mut wanted_cluster = config.expect_cluster.as_ref();
        let mut peers_by_instance = BTreeMap::new();
        let mut survey = Survey::default();

        for (peer, answer) in &poll.0 {
            match answer.as_ref().map(|answer| &answer.state) {
                Ok(PeerState::Member { cluster_id }) => {
                    let wanted = *wanted_cluster.get_or_insert(cluster_id);
                    if wanted == cluster_id {
                        survey.members.push(peer.clone());
                    } else if config.expect_cluster.is_some() {
                        survey.obstacles.push(Obstacle::OtherCluster { peer, cluster_id });
                    } else {
                        return Err(Undecided::TwoClusters { first: wanted, second: cluster_id });
                    }
                }
                Ok(PeerState::Empty { instance, expected }) => {
                    if let Some(first) = peers_by_instance.insert(instance, peer) {
                        return Err(Undecided::ListedTwice { first, second: peer });
                    }
                    if *expected != own_list {
                        survey.obstacles.push(Obstacle::OtherSettings { peer });
                    }
                }
                Ok(PeerState::Waiting { .. }) => survey.obstacles.push(Obstacle::Waiting { peer }),
                Ok(PeerState::Code(_)) => survey.obstacles.push(Obstacle::UnexpectedReply { peer }),
                Err(error) => survey.obstacles.push(Obstacle::NoAnswer { peer, error }),
            }
        }
        Ok(survey)
    }
}

/// Chooses this node's next action from the answers of its peers, or returns the reason to wait and poll again.
fn decide<'a>(config: &'a Config, poll: &'a Poll, own_state: &PeerState) -> Result<Action, Undecided<'a>> {
    let Survey { members, obstacles } = Survey::of(config, poll)?;

    let listed_address = poll.own_address(own_state).cloned();

    // A node that has lost its data must join under its address in `--peers`, so that it replaces the member that it was
    // before. If it has not found that address, a peer that does not answer may be this node under a name that does not
    // resolve yet, so it waits.
    let is_listed = config.bootstrap_with_peers && config.advertise.is_none();
    let is_list_outdated = is_listed && listed_address.is_none() && may_be_outdated(&config.peers);
    let may_be_unanswered_peer =
        is_listed && listed_address.is_none() && !is_list_outdated && poll.0.values().any(Result::is_err);
    if !members.is_empty() && !may_be_unanswered_peer {
        // If the members are still where the list says, this machine is an additional one that may share a name with them.
        let has_moved = members.iter().all(|member| !config.peers.contains(member));
        let place = match listed_address {
            Some(address) => Place::Listed(address),
            None if is_list_outdated && has_moved && !lists_this_machine(poll, config.listen) => Place::Named,
            None => Place::Unlisted,
        };
        return Ok(Action::Join { members, place });
    }
    if !obstacles.is_empty() {
        return Err(Undecided::Obstacles(obstacles));
    }

    let first = expected_peers(config).into_iter().next().ok_or(Undecided::MayOnlyJoin)?;
    if listed_address.as_ref() == Some(&first) {
        Ok(Action::Bootstrap { address: first })
    } else {
        Err(Undecided::AnotherBootstraps { peer: first })
    }
}

/// Whether the cluster has a member at one of this machine's addresses.
fn lists_this_machine(poll: &Poll, listen: SocketAddr) -> bool {
    let mut members = poll.answers().filter_map(|(_, answer)| answer.view.as_ref()).flat_map(|view| &view.members);
    members.any(|member| is_own_address(&member.address, listen))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs [`decide`] for the node with instance id `0`. `states` has one character for each of the peers a, b and c.
    /// A digit is the instance id of a peer without data, `x` is such a peer with other `--peers`, `m` and `n` are
    /// members of two different clusters, and `-` is a peer that does not answer.
    fn decision(states: &str, may_bootstrap: bool) -> Option<Action> {
        let peers = ["a", "b", "c"].map(String::from);
        let config = Config {
            peers: peers.to_vec(),
            bootstrap_with_peers: may_bootstrap,
            ..Config::resolve(Default::default()).unwrap()
        };
        let state = |state| match state {
            '-' => Err(io::Error::from(io::ErrorKind::TimedOut)),
            'm' | 'n' => Ok(PeerState::Member { cluster_id: state.into() }),
            'x' => Ok(PeerState::Empty { instance: 0, expected: peers[1..].into() }),
            _ => Ok(PeerState::Empty { instance: state.into(), expected: expected_peers(&config) }),
        };
        let answers = states.chars().map(|peer| state(peer).map(PeerState::into));
        let poll = Poll(peers.iter().cloned().zip(answers).collect());
        decide(&config, &poll, &state('0').unwrap()).ok()
    }

    #[test]
    fn restored_node_takes_the_only_listed_name_that_is_its_own() {
        for (peers, expected) in [
            (["a.invalid:7", "b.invalid:7"], Some("b.invalid:7")),
            (["localhost:6", "localhost:7"], Some("localhost:7")),
            (["localhost:7", "LOCALHOST:7"], None),
            (["127.0.0.1:7", "b.invalid:8"], None),
        ] {
            let config = Config {
                name: "b".into(),
                peers: peers.map(String::from).into(),
                cluster_secret_file: Some("secret".into()),
                ..Config::resolve(Default::default()).unwrap()
            };
            assert_eq!(listed_name(&config, ([0, 0, 0, 0], 7).into()).as_deref(), expected, "{peers:?}");
        }
    }

    #[test]
    fn only_the_first_of_all_empty_peers_bootstraps() {
        assert_eq!(decision("012", true), Some(Action::Bootstrap { address: "a".into() }));
        assert_eq!(decision("012", false), None);
        for states in ["102", "123", "01-", "011", "010", "01x"] {
            assert_eq!(decision(states, true), None, "{states}");
        }
    }

    #[test]
    fn node_joins_any_member_once_it_knows_its_own_address() {
        for (states, may_bootstrap) in [("01m", true), ("0-m", true), ("12m", true), ("--m", false)] {
            let place = if states.starts_with('0') { Place::Listed("a".into()) } else { Place::Unlisted };
            let expected = Action::Join { members: vec!["c".into()], place };
            assert_eq!(decision(states, may_bootstrap), Some(expected), "{states}");
        }
        assert_eq!((decision("-mm", true), decision("0mn", true)), (None, None));
    }
}
