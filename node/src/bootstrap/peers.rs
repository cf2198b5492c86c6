//! Polls the servers in `--peers` with the cluster secret, on behalf of a node that does not serve yet (ADR 63).

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;

use futures_util::future::join_all;
use node_base::host::literal;
use node_consensus::cluster::addresses::interfaces;
use node_consensus::cluster::identity::IdentityError;
use node_consensus::quic::discovery::{self, Answer};
use node_consensus::quic::responder::Responder;
use node_consensus::trust::ca;
use wire::replication::join::{ClusterView, PeerState};

use super::{BootstrapError, JOIN_RETRY_INTERVAL, Progress};
use crate::config::resolved::Config;

/// For each address that was asked, the answer of the server there, or the error of the request.
#[derive(Debug, Default)]
pub(super) struct Poll(pub(super) BTreeMap<String, io::Result<Answer>>);

impl Poll {
    /// The servers that have answered, each with its address.
    pub(super) fn answers(&self) -> impl Iterator<Item = (&String, &Answer)> {
        self.0.iter().filter_map(|(address, answer)| Some((address, answer.as_ref().ok()?)))
    }

    /// The addresses of the servers that have another cluster secret, or none.
    pub(super) fn refusals(&self) -> impl Iterator<Item = &String> {
        let is_refusal = |error: &io::Error| error.kind() == io::ErrorKind::PermissionDenied;
        self.0.iter().filter(move |(_, answer)| answer.as_ref().is_err_and(is_refusal)).map(|(address, _)| address)
    }

    /// The address at which this node has reached itself. It recognises its own answer by the random instance id.
    pub(super) fn own_address(&self, own_state: &PeerState) -> Option<&String> {
        self.answers().find(|(_, answer)| answer.state == *own_state).map(|(address, _)| address)
    }

    /// The members of the cluster with this id that have answered, each with its address and its view.
    pub(super) fn members_of(&self, cluster: &str) -> impl Iterator<Item = (&String, Option<&ClusterView>)> {
        let is_member =
            move |state: &PeerState| matches!(state, PeerState::Member { cluster_id } if cluster_id == cluster);
        let members = self.answers().filter(move |(_, answer)| is_member(&answer.state));
        members.map(|(address, answer)| (address, answer.view.as_ref()))
    }

    fn has_member(&self) -> bool {
        self.answers().any(|(_, answer)| matches!(answer.state, PeerState::Member { .. }))
    }
}

/// Asks other servers for their state, and tells them that of this node.
pub(super) struct Poller<'a> {
    pub(super) config: &'a Config,
    pub(super) secret_file: &'a Path,
    /// What this node says about itself.
    pub(super) own_state: PeerState,
}

impl Poller<'_> {
    /// Starts answering the requests of other servers on `socket`.
    pub(super) fn answer_on(&self, socket: &UdpSocket) -> Result<Responder, BootstrapError> {
        // The TLS key stays in memory. A waiting node writes no files, so that a backup can still be restored into its
        // data directory.
        let key = ca::new_key().map_err(IdentityError::from)?;
        let certificate = ca::self_signed(&key).map_err(IdentityError::from)?;
        Ok(discovery::respond(socket, (certificate, key.into()), self.secret_file.into(), self.own_state.clone())?)
    }

    /// Asks the servers in `--peers` for their state. If the list seems outdated, as after a new router, it also
    /// searches the local network for members.
    pub(super) async fn poll(&self) -> Poll {
        let mut poll = self.ask_all(self.config.peers.clone()).await;
        if !poll.has_member() && poll.own_address(&self.own_state).is_none() && may_be_outdated(&self.config.peers) {
            let servers = tokio::task::spawn_blocking(lan_discovery::browse).await.ok().and_then(Result::ok);
            let addresses = servers.into_iter().flatten().map(|server| server.address.to_string());
            let Poll(mut found) = self.ask_all(addresses.collect()).await;
            // Other clusters on the network have another secret, and are of no interest to the operator.
            found.retain(|_, answer| answer.is_ok());
            poll.0.append(&mut found);
        }
        poll
    }

    /// Asks the servers at these addresses for their state, concurrently.
    async fn ask_all(&self, addresses: Vec<String>) -> Poll {
        let answers = addresses.iter().map(|address| async move {
            // This node does not dial its own advertised address, which may be unreachable from behind NAT.
            if self.config.advertise.as_ref() == Some(address) {
                return Ok(self.own_state.clone().into());
            }
            discovery::ask(address, self.secret_file, false).await
        });
        let answers = join_all(answers).await;
        Poll(addresses.into_iter().zip(answers).collect())
    }
}

/// Whether these are all IP addresses on a network, which a new router can change. Host names follow their machines.
pub(super) fn may_be_outdated(addresses: &[String]) -> bool {
    addresses.iter().all(|address| literal(address).is_some_and(|address| !address.ip().is_loopback()))
}

/// Whether `address` is an IP address of this machine with the port of `listen`. A node follows such an address when it
/// changes, unless an operator has chosen it.
pub(super) fn is_own_address(address: &str, listen: SocketAddr) -> bool {
    address.parse().is_ok_and(|at: SocketAddr| at.port() == listen.port() && interfaces().contains(&at.ip()))
}

/// Waits between two attempts, and tells the operator why.
pub(super) struct Retry<R> {
    report: R,
    last: Option<Progress>,
}

impl<R: Fn(Progress)> Retry<R> {
    pub(super) fn new(report: R) -> Self {
        Retry { report, last: None }
    }

    /// Reports `reason` unless it is the same as last time, and waits until the next attempt is due.
    pub(super) async fn after(&mut self, reason: Progress) {
        if self.last.as_ref() != Some(&reason) {
            (self.report)(reason.clone());
            self.last = Some(reason);
        }
        tokio::time::sleep(JOIN_RETRY_INTERVAL).await;
    }
}
