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
use crate::cluster::identity::{DataDir, Identity, IdentityError};
use crate::quic::peer::Lane;
use crate::raft::election::leader::Leadership;
use crate::raft::io::propose::{ProposeError, Proposer};
use crate::trust::ca::Ca;
use crate::trust::chains::{Chains, TlsError};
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

/// Reasons why a step of a CA rotation failed.
#[derive(Debug, thiserror::Error)]
pub enum RotationError {
    /// A new rotation was requested while two CAs are valid.
    #[error(
        "the cluster has a new CA already, and the old one is still valid: finish that rotation first, with `{NODE} ca \
         rotate --finish`"
    )]
    Unfinished,
    /// The old CA cannot be retired, because the new CA is only offered.
    #[error("the new CA is not active yet: `{NODE} status` says when it is")]
    NotAdopted,
    /// No CA can be retired, because no rotation has begun.
    #[error("there is only one CA: begin with `{NODE} ca rotate`")]
    NotBegun,
    /// The certificate of the new CA in the replicated state cannot be parsed.
    #[error("the certificate of the new CA is damaged")]
    DamagedCertificate,
    /// The state machine refused the step, because the rotation is at another stage by now.
    #[error("another CA rotation is in progress: see `{NODE} status`")]
    Conflict,
    /// A key or certificate in the data directory cannot be read or written.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The new certificates cannot be used for TLS.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The log entry for the step was not committed.
    #[error(transparent)]
    Propose(#[from] ProposeError),
}

impl Rotator {
    /// Generates a new CA, and waits up to [`CA_ROTATION_POLL_TIMEOUT`] for it to become active. Works on any node. A
    /// caller that polls passes the old CA's pin as `replaces`; no further CA is generated then.
    pub(in crate::raft) async fn begin(&self, replaces: Option<Pin>) -> Result<Rotation, RotationError> {
        let known = self.known();
        let old = match replaces.or_else(|| active_pin(&known)) {
            Some(pin) => pin,
            None => self.data.pin()?,
        };
        match known.last().map(|newest| newest.stage) {
            _ if replaces.is_some() => {}
            Some(CaStage::Adopted) => return Err(RotationError::Unfinished),
            // Another call has made a CA, and its rotation continues by itself.
            Some(CaStage::Offered) => {}
            Some(CaStage::Sole) => self.offer().await?,
            None => {
                let first = self.data.credentials(&self.identity)?.ca;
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
    pub(in crate::raft) async fn finish(&self) -> Result<Pin, RotationError> {
        let known = self.known();
        let newest = match known.last() {
            Some(newest) if newest.stage == CaStage::Adopted => newest,
            Some(newest) if newest.stage == CaStage::Offered => {
                return Err(RotationError::NotAdopted);
            }
            _ => return Err(RotationError::NotBegun),
        };
        let pin = pin_of(newest).ok_or(RotationError::DamagedCertificate)?;
        self.set(&newest.certificate, CaStage::Sole).await?;
        // Wait for this node to apply the entry, so that `status` shows the result at once. The old CA is withdrawn
        // even if the wait times out.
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

    async fn offer(&self) -> Result<(), RotationError> {
        let made = self.data.generate_next_ca(&self.identity.cluster_id)?;
        self.set(&made, CaStage::Offered).await
    }

    async fn set(&self, certificate: &[u8], stage: CaStage) -> Result<(), RotationError> {
        match self.proposer.propose(&Command::SetCaStage { certificate, stage }).await? {
            Outcome::Done => Ok(()),
            _ => Err(RotationError::Conflict),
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
                tracing::debug!(%reason, "the CA rotation is waiting");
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

/// Updates this node's CA keys and certificates whenever the rotation advances in the log, and presents the active
/// certificates to clients.
pub(in crate::raft) async fn follow(rotator: Rotator) {
    let Rotator { leadership, data, identity, mut roster, chains, .. } = rotator;
    loop {
        let known = roster.borrow_and_update().known_cas.clone();
        let missing = data.sync_ca_files(&identity, &known).unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot update the CA files");
            Vec::new()
        });
        if let Err(error) = serve_certificates(&data, &identity, &known, &chains) {
            tracing::warn!(%error, "cannot load the new certificates; still serving the previous ones");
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

/// Makes new TLS connections use this node's certificates from the `known` CAs.
fn serve_certificates(
    data: &DataDir,
    identity: &Identity,
    known: &[KnownCa],
    chains: &Chains,
) -> Result<(), RotationError> {
    let credentials = data.all_credentials(identity, known)?;
    Ok(chains.set(&credentials, !known.is_empty())?)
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
