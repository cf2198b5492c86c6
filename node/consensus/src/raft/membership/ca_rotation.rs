//! CA rotation, for example after a key theft, while clients and nodes stay connected.
//!
//! The log holds the stage ([`CaStage`]), so any leader can continue:
//!
//! 1. A node generates a CA and *offers* its certificate. The voters fetch the key from each other.
//! 2. The leader *adopts* the CA once a majority of the voters, and every reachable one, has the key. Each voter then
//!    issues its own certificate. Join codes and client links contain the new pin. Clients receive it over connections
//!    verified with the old pin. Both pins are valid now.
//! 3. An operator finishes the rotation. The new CA is the *sole* one, and the old key is worthless.
//!
//! Links between nodes do not depend on the CA, because each node is known by its own key ([`super::keys`]).

use std::sync::Arc;
use std::time::Duration;

use chat_state::state::KnownCa;
use node_base::limits::{CALL_TIMEOUT, MEMBERSHIP_CHECK_INTERVAL};
use node_base::program::NODE;
use node_storage::tables::roster::Roster;
use tokio::sync::watch;
use wire::replication::command::{CaStage, Command, Outcome};
use wire::replication::rpc::{PeerReply, PeerRequest};

use crate::cluster::ca_rotation::{active_pin, pin_of};
use crate::cluster::identity::{DataDir, Identity};
use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;
use crate::raft::io::propose::Proposer;
use crate::trust::ca::Ca;
use crate::trust::chains::Chains;
use crate::trust::fingerprint::Pin;

/// Time after which a leader generates another CA because no voter has the key of the offered one. Enough for a few
/// requests to each voter, and for a restart of the one with the key.
const CA_OFFER_TIMEOUT: Duration = Duration::from_secs(5);

/// How long one CA rotation request waits before it reports progress. Also the timeout for asking one server for its
/// key.
const CA_ROTATION_POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// Drives a CA rotation: starts and finishes it for an operator, and advances it on the leader.
#[derive(Debug, Clone)]
pub(in crate::raft) struct Rotator {
    pub(in crate::raft) leadership: Leadership,
    pub(in crate::raft) proposer: Proposer,
    pub(in crate::raft) data: Arc<DataDir>,
    pub(in crate::raft) identity: Arc<Identity>,
    pub(in crate::raft) roster: watch::Receiver<Roster>,
    pub(in crate::raft) chains: Arc<Chains>,
}

/// State of a rotation, for the operator who asked for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Rotation {
    /// The new CA is active, and this node has a certificate of it.
    Adopted(Pin),
    /// The new CA is not active yet. The rotation continues without the operator.
    Waits {
        /// Pin of the old CA, which is still the only active one.
        replaces: Pin,
        /// Explanation for the operator: the voters that lack the key, or why there is no leader.
        what: String,
    },
}

impl Rotator {
    /// Makes a new CA, on any node, and waits up to [`CA_ROTATION_POLL_TIMEOUT`] until it is active. With the pin that
    /// it `replaces`, this only waits, because an earlier call has made the CA.
    pub(in crate::raft) async fn begin(&self, replaces: Option<Pin>) -> Result<Rotation, String> {
        let known = self.known();
        let active = || active_pin(&known).map_or_else(|| self.data.pin().map_err(|error| error.to_string()), Ok);
        let old = replaces.map_or_else(active, Ok)?;
        match known.last().map(|newest| newest.stage) {
            _ if replaces.is_some() => {}
            Some(CaStage::Adopted) => {
                return Err(format!(
                    "the cluster has a new CA already, and the old one is still valid: finish that rotation first, \
                            with `{NODE} ca rotate --finish`"
                ));
            }
            // Another call has made a CA, and its rotation continues by itself.
            Some(CaStage::Offered) => {}
            Some(CaStage::Sole) => self.offer().await?,
            None => {
                let first = self.data.credentials(&self.identity).map_err(|error| error.to_string())?.ca;
                self.set(&first, CaStage::Sole).await?;
                self.offer().await?;
            }
        }
        match tokio::time::timeout(CA_ROTATION_POLL_TIMEOUT, self.adopted(old)).await {
            Ok(pin) => Ok(Rotation::Adopted(pin)),
            Err(_) => Ok(Rotation::Waits { replaces: old, what: self.waits_for().await }),
        }
    }

    /// Withdraws the old CA, on any node. Returns the pin of the new one.
    pub(in crate::raft) async fn finish(&self) -> Result<Pin, String> {
        let known = self.known();
        let newest = match known.last() {
            Some(newest) if newest.stage == CaStage::Adopted => newest,
            Some(newest) if newest.stage == CaStage::Offered => {
                return Err(format!("the new CA is not active yet: `{NODE} status` says when it is"));
            }
            _ => return Err(format!("there is only one CA: begin with `{NODE} ca rotate`")),
        };
        let pin = pin_of(newest).ok_or("the certificate of the new CA is damaged")?;
        self.set(&newest.certificate, CaStage::Sole).await?;
        // The status on this node should show the result at once. The CA is withdrawn either way.
        let mut roster = self.roster.clone();
        let _ = tokio::time::timeout(CALL_TIMEOUT, roster.wait_for(|roster| roster.known_cas.len() == 1)).await;
        Ok(pin)
    }

    fn known(&self) -> Vec<KnownCa> {
        self.roster.borrow().known_cas.clone()
    }

    /// Returns once another CA than the `old` one is active, and this node has a certificate of it.
    async fn adopted(&self, old: Pin) -> Pin {
        let mut roster = self.roster.clone();
        let mut announced = self.chains.announced_pin();
        loop {
            let known = roster.borrow_and_update().known_cas.clone();
            announced.mark_unchanged();
            if let Some(pin) = active_pin(&known).filter(|pin| *pin != old && self.chains.pin() == Some(*pin)) {
                return pin;
            }
            // Both channels last as long as this node.
            tokio::select! {
                _ = roster.changed() => {}
                _ = announced.changed() => {}
            }
        }
    }

    /// Explains to an operator why an offered CA is not adopted yet.
    async fn waits_for(&self) -> String {
        let Some(pin) = self.known().last().and_then(pin_of) else { return self.leadership.missing() };
        let mut lacking = Vec::new();
        for (member, _) in self.leadership.members().iter().filter(|(_, voter)| *voter) {
            let asked = holds_key(&self.leadership, &self.data, member.id, Some(pin));
            if !tokio::time::timeout(CA_ROTATION_POLL_TIMEOUT, asked).await.unwrap_or(false) {
                lacking.push(format!("{} ({})", member.name, member.address));
            }
        }
        match (self.leadership.leader(), lacking.is_empty()) {
            (None, _) => self.leadership.missing(),
            (Some(_), true) => "all servers have the new key; the leader is about to activate it".into(),
            (Some(_), false) => format!("not every server has the new key yet: {}", lacking.join(", ")),
        }
    }

    async fn offer(&self) -> Result<(), String> {
        let made = self.data.generate_next_ca(&self.identity.cluster_id).map_err(|error| error.to_string())?;
        self.set(&made, CaStage::Offered).await
    }

    async fn set(&self, certificate: &[u8], stage: CaStage) -> Result<(), String> {
        match self.proposer.propose(&Command::SetCaStage { certificate, stage }).await {
            Ok(Outcome::Done) => Ok(()),
            Ok(_) => Err(format!("another CA rotation is in progress: see `{NODE} status`")),
            Err(error) => Err(error.to_string()),
        }
    }

    /// On the leader, adopts an offered CA. If no running node has its key, the leader makes another one after
    /// [`CA_OFFER_TIMEOUT`].
    pub(in crate::raft) async fn lead(self) {
        let mut leadership = self.leadership.clone();
        let mut roster = self.roster.clone();
        let mut orphaned = None;
        loop {
            let known = roster.borrow_and_update().known_cas.clone();
            let offered = known.last().filter(|newest| newest.stage == CaStage::Offered);
            let Some(offered) = offered.filter(|_| leadership.leader() == Some(leadership.node())) else {
                orphaned = None;
                tokio::select! {
                    () = leadership.changed() => {}
                    changed = roster.changed() => if changed.is_err() { return },
                }
                continue;
            };
            let now = leadership.clock().now();
            let done = match pin_of(offered) {
                Some(pin) if matches!(self.data.ca_with_pin(pin), Ok(Some(_))) => {
                    orphaned = None;
                    match self.is_handed_over(pin).await {
                        true => self.set(&offered.certificate, CaStage::Adopted).await,
                        false => Ok(()),
                    }
                }
                _ if now - *orphaned.get_or_insert(now) >= CA_OFFER_TIMEOUT => {
                    orphaned = None;
                    tracing::warn!("no running server has the key of the offered CA; generating another one");
                    self.offer().await
                }
                _ => Ok(()),
            };
            if let Err(reason) = done {
                tracing::debug!(reason, "the CA rotation is waiting");
            }
            leadership.changed_within(MEMBERSHIP_CHECK_INTERVAL).await;
        }
    }

    /// Whether a majority of the voters has the key, and every voter that is reached.
    async fn is_handed_over(&self, pin: Pin) -> bool {
        let members = self.leadership.members();
        let voters: Vec<u64> = members.iter().filter(|(_, voter)| *voter).map(|(member, _)| member.id).collect();
        let mut having = 0;
        for &voter in &voters {
            if !self.leadership.reaches(voter) {
                continue;
            }
            if !holds_key(&self.leadership, &self.data, voter, Some(pin)).await {
                return false;
            }
            having += 1;
        }
        having > voters.len() / 2
    }
}

/// Whether a voter has the private key of the CA with this pin. Without a pin, the first and only CA is meant.
pub(in crate::raft) async fn holds_key(leadership: &Leadership, data: &DataDir, node: u64, pin: Option<Pin>) -> bool {
    if node == leadership.node() {
        return local_ca(data, pin).is_some();
    }
    key_from(leadership, node, pin).await.is_some()
}

/// The CA with this pin, or the first CA without one. `None` if its key is not here or cannot be read.
pub(super) fn local_ca(data: &DataDir, pin: Option<Pin>) -> Option<Ca> {
    pin.map_or_else(|| data.ca(), |pin| data.ca_with_pin(pin)).ok()?
}

async fn key_from(leadership: &Leadership, node: u64, pin: Option<Pin>) -> Option<String> {
    let peer = leadership.peers().find(node).filter(|peer| peer.is_connected())?;
    let request = PeerRequest::CaKey { pin: pin.map(|pin| pin.0) };
    match peer.call(Lane::Control, &request, CALL_TIMEOUT).await {
        Ok(PeerReply::CaKey { pem }) => Some(pem),
        _ => None,
    }
}

/// Keeps the keys and certificates of this node in step with the log, and shows clients the active certificates.
pub(in crate::raft) async fn follow(rotator: Rotator) {
    let Rotator { leadership, data, identity, mut roster, chains, .. } = rotator;
    loop {
        let known = roster.borrow_and_update().known_cas.clone();
        let missing = data.sync_ca_files(&identity, &known).unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot update the CA files");
            Vec::new()
        });
        let shown = data.all_credentials(&identity, &known).map_err(|error| error.to_string());
        if let Err(error) = shown.and_then(|all| chains.set(&all, !known.is_empty()).map_err(|error| error.to_string()))
        {
            tracing::warn!(error, "cannot load the new certificates; still serving the previous ones");
        }
        if receive(&leadership, &data, &missing).await {
            continue;
        }
        let again = async {
            match missing.is_empty() {
                true => std::future::pending().await,
                false => leadership.changed_within(MEMBERSHIP_CHECK_INTERVAL).await,
            }
        };
        tokio::select! {
            () = again => {}
            changed = roster.changed() => if changed.is_err() { return },
        }
    }
}

/// Fetches missing keys from the other voters. Returns true if one was received.
async fn receive(leadership: &Leadership, data: &DataDir, missing: &[Pin]) -> bool {
    let members = leadership.members();
    if !members.iter().any(|(member, voter)| member.id == leadership.node() && *voter) {
        return false;
    }
    let mut received = false;
    for &pin in missing {
        for (member, _) in members.iter().filter(|(member, voter)| *voter && member.id != leadership.node()) {
            let Some(pem) = key_from(leadership, member.id, Some(pin)).await else { continue };
            match data.save_ca_key(&pem) {
                Ok(true) => {
                    received = true;
                    break;
                }
                Ok(false) => {}
                Err(error) => tracing::warn!(%error, "cannot save the CA key"),
            }
        }
    }
    received
}
