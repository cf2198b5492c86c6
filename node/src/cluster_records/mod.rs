//! Cluster records: settings and keys that all nodes share, and that apply does not interpret (ADR 64).
//!
//! A record is replaced as a whole, by compare-and-set. Its secret part is encrypted with the key of the cluster CA, so
//! exactly the voters can read it, and logs, snapshots and backups hold no usable key.

use std::sync::Arc;
use std::time::Duration;

use node_base::limits::CALL_TIMEOUT;
use node_consensus::cluster::ca_rotation::{active_pin, pin_of};
use node_consensus::cluster::identity::DataDir;
use node_consensus::raft::Consensus;
use node_consensus::trust::ca::Ca;
use node_consensus::trust::fingerprint::Pin;
use node_storage::fault::FaultLatch;
use node_storage::tables::roster::Roster;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use wire::limits::CLUSTER_RECORD_BYTES_MAX;
use wire::replication::command::{Command, Outcome};
use wire::replication::{decode, encode};
use zeroize::Zeroizing;

/// Delay before a failed write is retried, and between checks whether the key of a cluster CA has arrived.
pub const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Ids of the records in the log.
#[derive(Debug, Clone, Copy)]
pub enum RecordId {
    /// The web CA and its leaf.
    WebCa = 0,
    /// The members' `--web-url`.
    WebUrls = 1,
    /// The certificate from a public CA, and the ACME account.
    PublicCertificate = 2,
    /// Settings and keys for push notifications.
    Push = 3,
    /// The change up to which they were sent.
    PushCursor = 4,
    /// The LDAP directory.
    Directory = 5,
    /// The OpenID Connect provider.
    Provider = 6,
    /// The key for the users' TOTP secrets.
    FactorKey = 7,
}

/// The public part of a record. After a release, another layout needs another cluster version.
pub trait Record: Serialize + DeserializeOwned {
    /// Where it is stored.
    const ID: RecordId;
    /// The part that is encrypted. With `()`, learners can write the record too.
    type Secret: Serialize + DeserializeOwned;
}

/// A record as this node has applied it. Any member may have written it, so what is malformed counts as absent.
pub struct Stored<R: Record> {
    /// Number of writes so far.
    pub revision: u64,
    /// The public part; `None` if there is no record.
    pub value: Option<R>,
    /// `None` also if this node cannot decrypt it.
    pub secret: Option<R::Secret>,
    /// Whether nobody can decrypt it any more, as after a restore without the key of the cluster CA.
    pub is_secret_lost: bool,
}

impl<R: Record> Default for Stored<R> {
    fn default() -> Self {
        Stored { revision: 0, value: None, secret: None, is_secret_lost: false }
    }
}

/// Value of [`Command::SetClusterRecord`].
#[derive(Serialize, Deserialize)]
struct Envelope {
    public: Vec<u8>,
    /// Pin of a cluster CA, and the secret that it has sealed.
    sealed: Option<([u8; 16], Vec<u8>)>,
}

/// The applied records, and the keys for them.
#[derive(Debug, Default)]
struct State {
    roster: Roster,
    /// Pin of the newest active cluster CA.
    active: Option<Pin>,
    /// Every cluster CA whose key this process has had. One may be retired before its records are sealed again.
    cas: Vec<(Pin, Ca)>,
}

impl State {
    fn ca(&self, pin: Pin) -> Option<&Ca> {
        self.cas.iter().find(|known| known.0 == pin).map(|known| &known.1)
    }

    fn open(&self, envelope: &Envelope) -> Option<Zeroizing<Vec<u8>>> {
        envelope.sealed.as_ref().and_then(|(pin, sealed)| self.ca(Pin(*pin))?.open(sealed))
    }

    fn seal(&self, public: Vec<u8>, secret: &[u8]) -> Option<Vec<u8>> {
        let sealed = match secret {
            [] => None,
            _ => Some((self.active?.0, self.ca(self.active?)?.seal(secret).ok()?)),
        };
        Some(encode(&Envelope { public, sealed }))
    }

    /// The records that an older CA has sealed and that are not lost, each with its id and revision.
    fn outdated(&self) -> impl Iterator<Item = (u8, u64, Envelope)> {
        self.roster.cluster_records.iter().filter_map(|(&id, (revision, value))| {
            let envelope: Envelope = decode(value).ok()?;
            let is_outdated = envelope.sealed.as_ref()?.0 != self.active?.0 && !self.is_lost(&envelope);
            is_outdated.then_some((id, *revision, envelope))
        })
    }

    fn is_lost(&self, envelope: &Envelope) -> bool {
        let Some(pin) = envelope.sealed.as_ref().map(|sealed| Pin(sealed.0)) else { return false };
        let known = &self.roster.known_cas;
        let is_retired = !known.is_empty() && known.iter().all(|ca| pin_of(ca) != Some(pin));
        self.open(envelope).is_none() && (is_retired || self.ca(pin).is_some())
    }
}

/// Reads and writes the records. Reads come from memory, so they work while the disk hangs.
#[derive(Debug)]
pub struct Records {
    consensus: Arc<Consensus>,
    data: Arc<DataDir>,
    state: watch::Sender<State>,
}

/// Signals that a record, the membership or this node's keys may have changed.
#[derive(Debug)]
pub struct Changes(watch::Receiver<State>);

impl Changes {
    /// Returns after the next change.
    pub async fn changed(&mut self) {
        if self.0.changed().await.is_err() {
            std::future::pending().await
        }
    }
}

impl Records {
    /// Loads the records, and spawns the tasks that follow them and seal them again for a new cluster CA.
    pub fn start(consensus: Arc<Consensus>, data: Arc<DataDir>, fault_latch: &FaultLatch) -> Arc<Records> {
        let records = Arc::new(Records { consensus, data, state: watch::Sender::default() });
        records.load();
        fault_latch.guard("following the cluster records", records.clone().follow());
        fault_latch.guard("resealing the cluster records", records.clone().reseal());
        records
    }

    /// Subscribes to the changes from now on.
    pub fn changes(&self) -> Changes {
        Changes(self.state.subscribe())
    }

    /// Pin of the cluster CA that seals new secrets; `None` while this node lacks its key.
    pub fn sealing_ca(&self) -> Option<Pin> {
        let state = self.state.borrow();
        state.active.filter(|&pin| state.ca(pin).is_some())
    }

    /// The record as of the last entry that this node has applied.
    pub fn read<R: Record>(&self) -> Stored<R> {
        let state = self.state.borrow();
        let Some(&(revision, ref value)) = state.roster.cluster_records.get(&(R::ID as u8)) else {
            return Stored::default();
        };
        let Ok(envelope) = decode::<Envelope>(value) else { return Stored { revision, ..Stored::default() } };
        Stored {
            revision,
            value: decode(&envelope.public).ok(),
            secret: state.open(&envelope).and_then(|secret| decode(&secret).ok()),
            is_secret_lost: state.is_lost(&envelope),
        }
    }

    /// Waits until [`Records::read`] sees every acknowledged write.
    ///
    /// # Errors
    /// A text for the operator, if there is no majority.
    pub async fn barrier(&self) -> Result<(), String> {
        if !self.consensus.is_current().await {
            return Err(format!("nothing was changed: {}", self.consensus.leadership.missing()));
        }
        self.load();
        Ok(())
    }

    /// Replaces the revision `replaces` of a record, and waits until the result is applied here.
    ///
    /// # Errors
    /// A text for the operator: this node is no voter, the record has changed, or there is no majority.
    pub async fn write<R: Record>(&self, replaces: u64, public: &R, secret: &R::Secret) -> Result<(), String> {
        let secret = Zeroizing::new(if size_of_val(secret) == 0 { Vec::new() } else { encode(secret) });
        let value = self.state.borrow().seal(encode(public), &secret);
        self.set(R::ID as u8, replaces, &value.ok_or("nothing was changed: run this command on a voter")?).await
    }

    /// Deletes the revision `replaces` of a record.
    ///
    /// # Errors
    /// As for [`Records::write`].
    pub async fn delete<R: Record>(&self, replaces: u64) -> Result<(), String> {
        self.set(R::ID as u8, replaces, &[]).await
    }

    /// Waits until all secrets are encrypted for the newest cluster CA, so that the old one can be retired.
    ///
    /// # Errors
    /// A text for the operator, if that takes longer than [`CALL_TIMEOUT`].
    pub async fn wait_until_resealed(&self) -> Result<(), String> {
        self.load();
        let is_done = self.wait_for(|state| state.outdated().next().is_none()).await;
        is_done.then_some(()).ok_or_else(|| "the cluster's other keys still depend on the old CA. Try again".into())
    }

    async fn set(&self, id: u8, replaces: u64, value: &[u8]) -> Result<(), String> {
        const CONFLICT: &str = "nothing was changed: another server was changing the same setting. Try again";
        let revision = |state: &State| state.roster.cluster_records.get(&id).map_or(0, |record| record.0);
        if value.len() > CLUSTER_RECORD_BYTES_MAX {
            return Err(format!("nothing was changed: this needs more than {CLUSTER_RECORD_BYTES_MAX} bytes"));
        }
        // A replica that is behind would only add an entry that is refused.
        self.barrier().await?;
        if revision(&self.state.borrow()) != replaces {
            return Err(CONFLICT.into());
        }
        match self.consensus.proposer.propose(&Command::SetClusterRecord { id, replaces, value }).await {
            Ok(Outcome::Done) => {}
            Ok(_) => return Err(CONFLICT.into()),
            Err(error) => return Err(error.to_string()),
        }
        // The write is committed either way.
        self.wait_for(|state| revision(state) > replaces).await;
        Ok(())
    }

    async fn wait_for(&self, condition: impl Fn(&State) -> bool) -> bool {
        tokio::time::timeout(CALL_TIMEOUT, self.state.subscribe().wait_for(condition)).await.is_ok()
    }

    /// Takes the applied records, and the keys that have arrived. Returns whether a key is still missing.
    fn load(&self) -> bool {
        let roster = self.consensus.roster();
        let mut lacks_key = false;
        self.state.send_if_modified(|state| {
            let keys_before = state.cas.len();
            state.active = active_pin(&roster.known_cas).or(state.active).or_else(|| self.data.pin().ok());
            for pin in roster.known_cas.iter().filter_map(pin_of).chain(state.active) {
                if state.ca(pin).is_none() {
                    state.cas.extend(self.data.ca_with_pin(pin).ok().flatten().map(|ca| (pin, ca)));
                }
                lacks_key |= state.ca(pin).is_none();
            }
            std::mem::replace(&mut state.roster, roster) != state.roster || state.cas.len() > keys_before
        });
        lacks_key
    }

    async fn follow(self: Arc<Self>) {
        let mut roster = self.consensus.watch_roster();
        loop {
            let lacks_key = self.load();
            tokio::select! {
                biased;
                changed = roster.changed() => if changed.is_err() { return },
                () = tokio::time::sleep(RETRY_INTERVAL), if lacks_key => {}
            }
        }
    }

    async fn reseal(self: Arc<Self>) {
        let leadership = &self.consensus.leadership;
        let mut states = self.state.subscribe();
        let resealed = |state: watch::Ref<'_, State>| {
            let (id, revision, envelope) = state.outdated().next()?;
            Some((id, revision, state.open(&envelope).and_then(|secret| state.seal(envelope.public, &secret))?))
        };
        while let Ok(next) = states.wait_for(|state| state.outdated().next().is_some()).await.map(resealed) {
            match next.filter(|_| leadership.leader() == Some(leadership.node())) {
                Some((id, revision, value)) if self.set(id, revision, &value).await.is_ok() => {}
                _ => tokio::time::sleep(RETRY_INTERVAL).await,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use node_consensus::trust::web_ca::{Constraints, WebCa};
    use node_storage::old_backup;

    use super::*;

    #[test]
    fn web_ca_of_a_pre_release_backup_becomes_a_record() {
        let (ca, _) = WebCa::generate("lab", Constraints::new("samira-0123.local", &[], &[]), &[].into(), 0).unwrap();
        let (sealed, urls) = (([7; 16], vec![1, 2, 3]), BTreeMap::from([(1_u64, "https://n1.example")]));
        let converted = old_backup::web_ca(encode(&(Some((&ca, &sealed)), urls)));
        assert_eq!(converted, Some(encode(&Envelope { public: encode(&ca), sealed: Some(sealed) })));
    }
}
