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

use futures_util::future::join_all;
use node_base::env::Entropy;
use node_base::host::literal;
use node_consensus::cluster::identity::{DataDir, Identity, IdentityError, Names};
use node_consensus::quic::discovery;
use node_consensus::quic::join_client::JoinError;
use node_consensus::quic::responder::Responder;
use node_consensus::trust::ca;
use node_consensus::trust::join_code::{CodeError, JoinCode};
use wire::replication::join::{JoinRefusal, PeerState};

use super::{BootstrapError, JOIN_RETRY_INTERVAL, JoiningNode, Progress, about, bootstrapped, explain, join};
use crate::config::resolved::Config;

/// For each address in `--peers`, the state that the server there has reported, or the error of the request.
type Poll<'a> = BTreeMap<&'a String, io::Result<PeerState>>;

/// What a node without data does next.
#[derive(Debug, PartialEq)]
enum Action {
    /// Create a new cluster. `address` is this node's entry in `--peers`.
    Bootstrap { address: String },
    /// Join the cluster of the servers at the addresses in `members`. `listed_address` is this node's entry in `--peers`,
    /// if it has found one.
    Join { members: Vec<String>, listed_address: Option<String> },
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
    #[error("{reason}")]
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
        let mut code = None;

        // A reason for waiting is reported only when it differs from the previous reason.
        let mut last_reason = String::new();
        let mut report_and_wait = |reason: String| {
            if reason != last_reason {
                last_reason.clone_from(&reason);
                report(Progress::Joining { missing: reason });
            }
            tokio::time::sleep(JOIN_RETRY_INTERVAL)
        };

        loop {
            let responder = self.answer_peers(&own_state)?;
            let action = loop {
                let poll = self.poll(&own_state).await;
                let reason = match decide(self.config, &poll, &own_state) {
                    Ok(action) => break action,
                    Err(undecided) => undecided.to_string(),
                };
                report_and_wait(reason).await;
            };
            // The next step may make this node a member, so it must stop telling its peers that it has no data.
            responder.stop().await;

            let joined = match action {
                Action::Bootstrap { address } => {
                    let identity = self.bootstrap(address)?;
                    report(bootstrapped(&identity, self.data));
                    return Ok(identity);
                }
                Action::Join { members, listed_address } => {
                    self.join(&members, listed_address, &mut code, &report).await
                }
            };

            use JoinRefusal::{Busy, CodeExpired, CodeUnknown, OneWay, Unreached};
            let reason = match joined {
                Err(BootstrapError::Refused(why @ (Busy { .. } | Unreached { .. } | OneWay { .. }))) => explain(&why),
                Err(
                    BootstrapError::Refused(CodeExpired | CodeUnknown)
                    | BootstrapError::Join(JoinError::WrongCluster(_)),
                ) => {
                    code = None;
                    "the join code is no longer valid, so a new one is requested".into()
                }
                result => return result,
            };
            report_and_wait(reason).await;
        }
    }

    /// Starts answering the peers' requests with `own_state`.
    fn answer_peers(&self, own_state: &PeerState) -> Result<Responder, BootstrapError> {
        // The TLS key stays in memory. A waiting node writes no files, so that a backup can still be restored into its
        // data directory.
        let key = ca::new_key().map_err(IdentityError::from)?;
        let certificate = ca::self_signed(&key).map_err(IdentityError::from)?;
        Ok(discovery::respond(self.socket, (certificate, key.into()), self.secret_file.into(), own_state.clone())?)
    }

    /// Asks all servers in `--peers` for their state, concurrently.
    async fn poll(&self, own_state: &PeerState) -> Poll<'_> {
        let states = self.config.peers.iter().map(|peer| async move {
            // This node does not dial its own advertised address, which may be unreachable from behind NAT.
            if self.config.advertise.as_ref() == Some(peer) {
                return Ok(own_state.clone());
            }
            discovery::ask(peer, self.secret_file, false).await
        });
        self.config.peers.iter().zip(join_all(states).await).collect()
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
        listed_address: Option<String>,
        cached_code: &mut Option<JoinCode>,
        report: &impl Fn(Progress),
    ) -> Result<Identity, BootstrapError> {
        let code = match cached_code {
            Some(code) => code,
            None => cached_code.insert(self.code_from_any(members).await?),
        };
        let config = self.config;
        let advertise = config.advertise.clone().or(listed_address);
        let joiner = JoiningNode {
            name: &config.name,
            named: config.named,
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
        match discovery::ask(member, self.secret_file, true).await? {
            PeerState::Code(Ok(code)) => Ok(code.parse()?),
            PeerState::Code(Err(reason)) => Err(CodeRequestError::Refused { reason }),
            PeerState::Empty { .. } | PeerState::Member { .. } => Err(CodeRequestError::NotAMember),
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
    fn of(config: &'a Config, poll: &'a Poll<'_>) -> Result<Survey<'a>, Undecided<'a>> {
        let own_list = expected_peers(config);
        // Without `--expect-cluster`, the first member that is found determines the cluster.
        let mut wanted_cluster = config.expect_cluster.as_ref();
        let mut peers_by_instance = BTreeMap::new();
        let mut survey = Survey::default();

        for (&peer, state) in poll {
            match state {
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
                Ok(PeerState::Code(_)) => survey.obstacles.push(Obstacle::UnexpectedReply { peer }),
                Err(error) => survey.obstacles.push(Obstacle::NoAnswer { peer, error }),
            }
        }
        Ok(survey)
    }
}

/// Chooses this node's next action from the answers of its peers, or returns the reason to wait and poll again.
fn decide<'a>(config: &'a Config, poll: &'a Poll<'_>, own_state: &PeerState) -> Result<Action, Undecided<'a>> {
    let Survey { members, obstacles } = Survey::of(config, poll)?;

    // This node recognises its own entry in `--peers` by the random instance id in the answer.
    let own_entry = poll.iter().find(|(_, state)| state.as_ref().is_ok_and(|state| state == own_state));
    let listed_address = own_entry.map(|(&peer, _)| peer.clone());

    // A node that has lost its data must join under its address in `--peers`, so that it replaces the member that it was
    // before. If it has not found that address, a peer that does not answer may be this node under a name that does not
    // resolve yet, so it waits.
    let may_be_unanswered_peer = config.bootstrap_with_peers
        && listed_address.is_none()
        && config.advertise.is_none()
        && poll.values().any(Result::is_err);
    if !members.is_empty() && !may_be_unanswered_peer {
        return Ok(Action::Join { members, listed_address });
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
            '-' => Err(io::ErrorKind::TimedOut.into()),
            'm' | 'n' => Ok(PeerState::Member { cluster_id: state.into() }),
            'x' => Ok(PeerState::Empty { instance: 0, expected: peers[1..].into() }),
            _ => Ok(PeerState::Empty { instance: state.into(), expected: expected_peers(&config) }),
        };
        let poll = peers.iter().zip(states.chars().map(state)).collect();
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
            let listed_address = states.starts_with('0').then(|| "a".into());
            let expected = Action::Join { members: vec!["c".into()], listed_address };
            assert_eq!(decision(states, may_bootstrap), Some(expected), "{states}");
        }
        assert_eq!((decision("-mm", true), decision("0mn", true)), (None, None));
    }
}
