//! Declarative bootstrap: servers with the same `--peers` and cluster secret form one cluster (ADR 63).
//!
//! A node without data polls all its peers. If one is a member, the node gets a join code there and joins as usual. If
//! all are empty, the one at the lowest address bootstraps.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;

use futures_util::future::join_all;
use node_base::env::Entropy;
use node_base::host::literal;
use node_consensus::cluster::identity::{DataDir, Identity, IdentityError, Names};
use node_consensus::quic::discovery;
use node_consensus::quic::join_client::JoinError;
use node_consensus::trust::ca;
use node_consensus::trust::join_code::JoinCode;
use wire::replication::join::{JoinRefusal, PeerState};

use super::{BootstrapError, JOIN_RETRY_INTERVAL, JoiningNode, Progress, about, bootstrapped, explain, join};
use crate::config::resolved::Config;

/// The state of each listed peer, or the reason why it is unknown.
type Poll<'a> = BTreeMap<&'a String, Result<PeerState, String>>;

/// What an empty node does next.
#[derive(Debug, PartialEq)]
enum Action {
    Bootstrap,
    /// Join through the members at these addresses.
    Join(Vec<String>),
}

/// A node without data that has a cluster secret.
pub(super) struct EmptyNode<'a> {
    pub(super) config: &'a Config,
    pub(super) secret_file: &'a Path,
    pub(super) data: &'a DataDir,
    pub(super) listen: SocketAddr,
    pub(super) socket: &'a UdpSocket,
}

impl EmptyNode<'_> {
    /// Joins or bootstraps the cluster. No operator may be watching, so it retries whatever can succeed later.
    pub(super) async fn start(&self, entropy: Entropy, report: impl Fn(Progress)) -> Result<Identity, BootstrapError> {
        let &EmptyNode { config, data, listen, socket, .. } = self;
        let instance = u64::from_le_bytes(entropy.bytes().map_err(IdentityError::from)?);
        let own = PeerState::Empty { instance, expected: expected_peers(config) };
        let mut code = None;
        let mut reported = String::new();
        let mut wait = |missing: String| {
            if missing != reported {
                reported.clone_from(&missing);
                report(Progress::Joining { missing });
            }
            tokio::time::sleep(JOIN_RETRY_INTERVAL)
        };
        loop {
            // Nothing is written while the node waits, so that a backup can still be restored into its directory.
            let credentials =
                ca::new_key().and_then(|key| Ok((ca::self_signed(&key)?, key.into()))).map_err(IdentityError::from)?;
            let responder = discovery::respond(socket, credentials, self.secret_file.into(), own.clone())?;
            let (action, listed) = loop {
                match decide(config, &self.poll(&own).await, &own) {
                    Ok(decided) => break decided,
                    Err(missing) => wait(missing).await,
                }
            };
            // From here on the node may become a member, so it must not say that it is empty.
            responder.stop().await;
            let advertise = config.advertise.clone().or(listed);
            let Action::Join(members) = action else {
                let address = advertise.clone().expect("only a listed node bootstraps");
                let names = Names { node: &config.name, cluster: &config.cluster_name, address, advertise };
                return Ok(data.bootstrap(names).inspect(|identity| report(bootstrapped(identity, data)))?);
            };
            let attempt = async {
                // Each code is a write, so it is kept for the next attempt.
                let code = match &code {
                    Some(code) => code,
                    None => code.insert(self.code_from(&members).await?),
                };
                let joiner = JoiningNode {
                    name: &config.name,
                    named: config.named,
                    advertise: advertise.as_ref(),
                    peers: &members,
                    expect_cluster: config.expect_cluster.as_deref(),
                    code,
                    retries: false,
                };
                join(&joiner, data, listen, socket, &report).await
            };
            use JoinRefusal::{Busy, CodeExpired, CodeUnknown, OneWay, Unreached};
            let missing = match attempt.await {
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
            wait(missing).await;
        }
    }

    async fn poll(&self, own: &PeerState) -> Poll<'_> {
        let states = self.config.peers.iter().map(|peer| async move {
            // Behind NAT a server may not reach its own address.
            if self.config.advertise.as_ref() == Some(peer) {
                return Ok(own.clone());
            }
            discovery::ask(peer, self.secret_file, false).await.map_err(|error| about(peer, &error))
        });
        self.config.peers.iter().zip(join_all(states).await).collect()
    }

    async fn code_from(&self, members: &[String]) -> Result<JoinCode, BootstrapError> {
        let mut failures = Vec::new();
        for member in members {
            let text = match discovery::ask(member, self.secret_file, true).await {
                Ok(PeerState::Code(code)) => code,
                Ok(_) => Err("it is no longer a member".to_owned()),
                Err(error) => Err(error.to_string()),
            };
            match text.and_then(|text| text.parse::<JoinCode>().map_err(|error| error.to_string())) {
                Ok(code) => return Ok(code),
                Err(error) => failures.push(about(member, &error)),
            }
        }
        Err(BootstrapError::Refused(JoinRefusal::Busy { reason: failures.join("; ") }))
    }
}

/// The `NAME:PORT` in `--peers` that means this server, for one that a restore has created. Only a member with its
/// listed address is replaced when it loses its data. This may block on DNS.
pub(super) fn listed_name(config: &Config, listen: SocketAddr) -> Option<String> {
    config.cluster_secret_file.as_ref()?;
    let port = format!(":{}", listen.port());
    let names = config.peers.iter().filter(|peer| literal(peer).is_none()).filter_map(|peer| peer.strip_suffix(&port));
    let the_only = |is_own: &dyn Fn(&str) -> bool| match Vec::from_iter(names.clone().filter(|name| is_own(name)))[..] {
        [name] => Some(format!("{name}{port}")),
        _ => None,
    };
    // The name of a new pod does not resolve yet.
    the_only(&|name| name.split('.').next() == Some(&config.name))
        .or_else(|| the_only(&|name| UdpSocket::bind((name, 0)).is_ok()))
}

/// The sorted addresses with which this node may bootstrap; none if it may only join.
fn expected_peers(config: &Config) -> Vec<String> {
    let may_bootstrap = config.bootstrap_with_peers && config.expect_cluster.is_none();
    Vec::from_iter(BTreeSet::from_iter(config.peers.iter().filter(|_| may_bootstrap).cloned()))
}

/// The next action of the node whose state is `own`, with its address if that is listed. Otherwise the reason to wait.
fn decide(config: &Config, poll: &Poll<'_>, own: &PeerState) -> Result<(Action, Option<String>), String> {
    let own_list = &expected_peers(config);
    let mut cluster = config.expect_cluster.as_ref();
    let listed = poll.iter().find(|(_, state)| state.as_ref() == Ok(own)).map(|(&peer, _)| peer.clone());
    let mut members = Vec::new();
    let mut obstacles = Vec::new();
    let mut seen = BTreeMap::new();
    for (&peer, state) in poll {
        match state {
            Ok(PeerState::Member { cluster_id }) => match *cluster.get_or_insert(cluster_id) {
                same if same == cluster_id => members.push(peer.clone()),
                other if config.expect_cluster.is_none() => {
                    return Err(format!(
                        "--peers has clusters {other} and {cluster_id}; choose one with --expect-cluster"
                    ));
                }
                _ => obstacles.push(format!("{peer}: it is in cluster {cluster_id}, which is not --expect-cluster")),
            },
            Ok(PeerState::Code(_)) => obstacles.push(format!("{peer}: unexpected reply")),
            Ok(PeerState::Empty { instance, expected }) => {
                if let Some(other) = seen.insert(instance, peer) {
                    return Err(format!("{other} and {peer} are the same server; check --peers and --advertise"));
                }
                if expected != own_list {
                    obstacles.push(format!("{peer}: its --peers, --bootstrap-expect or --expect-cluster differs"));
                }
            }
            Err(error) => obstacles.push(error.clone()),
        }
    }
    // Only under its listed address does a node replace the member that it was, and that name may not resolve yet.
    let may_miss_itself = config.bootstrap_with_peers
        && listed.is_none()
        && config.advertise.is_none()
        && poll.values().any(Result::is_err);
    if !members.is_empty() && !may_miss_itself {
        return Ok((Action::Join(members), listed));
    }
    if !obstacles.is_empty() {
        return Err(obstacles.join("; "));
    }
    match own_list.first() {
        Some(first) if listed.as_ref() == Some(first) => Ok((Action::Bootstrap, listed)),
        Some(first) => Err(format!("all servers are new, and {first} creates the cluster")),
        None => Err(
            "none has data; restore a backup on one, or to create a cluster, start all with --bootstrap-expect and \
             no --expect-cluster"
                .into(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decides for instance 0. `states` has a character for each of the peers a, b and c: the instance of an empty one,
    /// `x` for one with another list, `m` or `n` for members of two clusters, or `-` for no answer.
    fn decision(states: &str, may_bootstrap: bool) -> Option<Action> {
        let peers = ["a", "b", "c"].map(String::from);
        let config = Config {
            peers: peers.to_vec(),
            bootstrap_with_peers: may_bootstrap,
            ..Config::resolve(Default::default()).unwrap()
        };
        let state = |state| match state {
            '-' => Err(String::new()),
            'm' | 'n' => Ok(PeerState::Member { cluster_id: state.into() }),
            'x' => Ok(PeerState::Empty { instance: 0, expected: peers[1..].into() }),
            _ => Ok(PeerState::Empty { instance: state.into(), expected: expected_peers(&config) }),
        };
        decide(&config, &peers.iter().zip(states.chars().map(state)).collect(), &state('0').unwrap())
            .ok()
            .map(|it| it.0)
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
        assert_eq!(decision("012", true), Some(Action::Bootstrap));
        assert_eq!(decision("012", false), None);
        for states in ["102", "123", "01-", "011", "010", "01x"] {
            assert_eq!(decision(states, true), None, "{states}");
        }
    }

    #[test]
    fn node_joins_any_member_once_it_knows_its_own_address() {
        for (states, may_bootstrap) in [("01m", true), ("0-m", true), ("12m", true), ("--m", false)] {
            assert_eq!(decision(states, may_bootstrap), Some(Action::Join(vec!["c".into()])), "{states}");
        }
        assert_eq!((decision("-mm", true), decision("0mn", true)), (None, None));
    }
}
