//! Cluster records: settings and keys that all nodes share, and that the state machine stores as opaque bytes (ADR 64).
//!
//! A record is replaced as a whole, by compare-and-set on its revision. It has a public part and may have a secret. The
//! secret is *sealed*, that is, encrypted with a key derived from the private key of the cluster CA. Only voters hold
//! that key, so the Raft log, snapshots and backups contain no usable secret.
//!
//! A record that does not decode is reported, and is never taken for an absent one. It stays as it is until an operator
//! discards it.
//!
//! * [`record`]: the list of records, and the trait that defines one.
//! * [`layout`]: the stored bytes, and how a later release can change them.
//! * [`state`]: decoding, encryption and decryption, without I/O.
//! * [`error`]: the errors of reads and writes.

mod error;
mod layout;
mod record;
mod state;

use std::sync::Arc;
use std::time::Duration;

use node_base::limits::CALL_TIMEOUT;
use node_consensus::cluster::ca_rotation::{active_pin, pin_of};
use node_consensus::cluster::identity::DataDir;
use node_consensus::raft::Consensus;
use node_consensus::trust::fingerprint::Pin;
use node_storage::fault::FaultLatch;
use tokio::sync::watch;
use wire::limits::CLUSTER_RECORD_BYTES_MAX;
use wire::replication::command::{Command, Outcome};

pub use self::error::{Defect, RecordError, UnreadableRecord};
pub use self::layout::LayoutError;
pub use self::record::{Record, RecordId, Stored};
use self::state::{State, Write};

/// Delay before a background task retries a failed write, or looks again for a missing private key of a cluster CA.
pub const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Reads and writes the cluster records. Reads are served from memory, so they work even while the disk hangs.
#[derive(Debug)]
pub struct Records {
    consensus: Arc<Consensus>,
    data: Arc<DataDir>,
    state: watch::Sender<State>,
}

/// A subscription to changes of the records, of the membership, and of the cluster CA keys that this node has.
#[derive(Debug)]
pub struct Changes(watch::Receiver<State>);

impl Changes {
    /// Waits for the next change. If the [`Records`] have been dropped, it waits forever.
    pub async fn changed(&mut self) {
        if self.0.changed().await.is_err() {
            std::future::pending().await
        }
    }
}

impl Records {
    /// Loads the records and spawns two tasks. One reloads the records whenever a log entry changes them. The other
    /// re-encrypts the secrets after a rotation of the cluster CA.
    pub fn start(consensus: Arc<Consensus>, data: Arc<DataDir>, fault_latch: &FaultLatch) -> Arc<Records> {
        let records = Arc::new(Records { consensus, data, state: watch::Sender::default() });
        records.load();
        fault_latch.guard("following the cluster records", records.clone().follow());
        fault_latch.guard("resealing the cluster records", records.clone().reseal());
        records
    }

    /// Has the record of type `R` checked now and after every change, so that the log and [`Records::unreadable`]
    /// report a defect even before anybody reads the record. A feature calls this at startup for each of its records.
    pub fn register<R: Record>(&self) {
        self.state.send_modify(|state| {
            state.register::<R>();
            log_newly_unreadable(state);
        });
    }

    /// Subscribes to all changes after this call.
    pub fn changes(&self) -> Changes {
        Changes(self.state.subscribe())
    }

    /// Pin of the cluster CA for which new secrets are encrypted; `None` while this node lacks its private key.
    pub fn sealing_ca(&self) -> Option<Pin> {
        let state = self.state.borrow();
        state.active_pin.filter(|&pin| state.ca(pin).is_some())
    }

    /// Reads a record as of the last log entry that this node has applied. For a linearizable read, call
    /// [`Records::barrier`] first.
    ///
    /// # Errors
    /// The record exists, but does not decode.
    pub fn read<R: Record>(&self) -> Result<Stored<R>, UnreadableRecord> {
        self.state.borrow().read()
    }

    /// The number of writes to a record that this node has applied, whether or not the record is readable.
    pub fn revision(&self, id: RecordId) -> u64 {
        self.state.borrow().revision(id as u8)
    }

    /// The registered records that this node cannot read, in the order of their ids.
    pub fn unreadable(&self) -> Vec<UnreadableRecord> {
        self.state.borrow().unreadable().to_vec()
    }

    /// Waits until [`Records::read`] reflects every write that was acknowledged before this call.
    ///
    /// # Errors
    /// [`RecordError::NoMajority`].
    pub async fn barrier(&self) -> Result<(), RecordError> {
        if !self.consensus.is_current().await {
            return Err(RecordError::NoMajority { missing: self.consensus.leadership.missing() });
        }
        self.load();
        Ok(())
    }

    /// Replaces a record if it still has the revision `replaces`, and waits until this node has applied the write.
    ///
    /// # Errors
    /// The stored record is unreadable or has another revision, the new record is too large, this node has no key to
    /// encrypt the secret with, or there is no majority.
    pub async fn write<R: Record>(&self, replaces: u64, public: &R, secret: &R::Secret) -> Result<(), RecordError> {
        let write = self.state.borrow().write(replaces, public, secret)?;
        self.commit(write).await
    }

    /// Deletes a record if it still has the revision `replaces`, and waits until this node has applied the deletion.
    ///
    /// # Errors
    /// The stored record is unreadable or has another revision, or there is no majority.
    pub async fn delete<R: Record>(&self, replaces: u64) -> Result<(), RecordError> {
        let write = self.state.borrow().delete::<R>(replaces)?;
        self.commit(write).await
    }

    /// Deletes an unreadable record, after an operator has confirmed the loss of this `revision` of it.
    ///
    /// # Errors
    /// The record is readable or has another revision by now, or there is no majority.
    pub async fn discard(&self, id: RecordId, revision: u64) -> Result<(), RecordError> {
        self.barrier().await?;
        if !self.unreadable().iter().any(|record| record.id == id) {
            return Err(RecordError::NotUnreadable(id));
        }
        self.commit(Write { id: id as u8, replaces: revision, value: Vec::new() }).await?;
        tracing::warn!(record = %id, revision, "an operator has discarded an unreadable cluster record");
        Ok(())
    }

    /// Deletes a record whether or not it is readable, because an operator has revoked the key in it. It does nothing if
    /// the record was never written.
    ///
    /// # Errors
    /// Another node has written the record at the same moment, or there is no majority.
    pub async fn revoke(&self, id: RecordId) -> Result<(), RecordError> {
        self.barrier().await?;
        let revision = self.revision(id);
        if revision == 0 {
            return Ok(());
        }
        self.commit(Write { id: id as u8, replaces: revision, value: Vec::new() }).await
    }

    /// Waits until all secrets are encrypted for the newest cluster CA, so that retiring the old CA loses none.
    ///
    /// # Errors
    /// The wait has exceeded [`CALL_TIMEOUT`], or a record is unreadable. Such a record cannot be encrypted again, so an
    /// operator has to decide about it first.
    pub async fn wait_until_resealed(&self) -> Result<(), RecordError> {
        self.load();
        if let Some(&record) = self.unreadable().first() {
            return Err(record.into());
        }
        if self.wait_for(|state| !state.needs_resealing()).await { Ok(()) } else { Err(RecordError::NotResealed) }
    }

    /// Proposes a write to Raft, and waits until this node has applied it.
    async fn commit(&self, Write { id, replaces, value }: Write) -> Result<(), RecordError> {
        if value.len() > CLUSTER_RECORD_BYTES_MAX {
            return Err(RecordError::TooLarge);
        }

        // The state machine compares the revisions too. Comparing them here first keeps a node that lags behind from
        // adding log entries that can only be refused.
        self.barrier().await?;
        if self.state.borrow().revision(id) != replaces {
            return Err(RecordError::Conflict);
        }

        let command = Command::SetClusterRecord { id, replaces, value: &value };
        if self.consensus.proposer.propose(&command).await? != Outcome::Done {
            return Err(RecordError::Conflict);
        }
        // A timeout here is not an error, because the write is already committed.
        self.wait_for(|state| state.revision(id) > replaces).await;
        Ok(())
    }

    /// Waits until `condition` holds. Returns false if that takes longer than [`CALL_TIMEOUT`].
    async fn wait_for(&self, condition: impl Fn(&State) -> bool) -> bool {
        tokio::time::timeout(CALL_TIMEOUT, self.state.subscribe().wait_for(condition)).await.is_ok()
    }

    /// Copies the applied records into memory, and reads any new cluster CA keys from the data directory. Returns
    /// whether this node still lacks the key of a valid cluster CA.
    fn load(&self) -> bool {
        let roster = self.consensus.roster();
        let mut lacks_key = false;
        self.state.send_if_modified(|state| {
            let mut has_changed = state.roster != roster;
            state.active_pin = active_pin(&roster.known_cas).or(state.active_pin).or_else(|| self.data.pin().ok());
            for pin in roster.known_cas.iter().filter_map(pin_of).chain(state.active_pin) {
                if state.ca(pin).is_some() {
                    continue;
                }
                if let Ok(Some(ca)) = self.data.ca_with_pin(pin) {
                    state.cas.push((pin, ca));
                    has_changed = true;
                } else {
                    lacks_key = true;
                }
            }
            state.roster = roster;
            if has_changed {
                log_newly_unreadable(state);
            }
            has_changed
        });
        lacks_key
    }

    /// Reloads the records after each change. While a CA key is missing, it also polls the data directory for the key.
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

    /// Re-encrypts, one record at a time, the secrets that are encrypted for an older cluster CA. The task runs on
    /// every node, but only the leader writes.
    async fn reseal(self: Arc<Self>) {
        let leadership = &self.consensus.leadership;
        let mut states = self.state.subscribe();
        while let Ok(next) = states.wait_for(State::needs_resealing).await.map(|state| state.reseal_next()) {
            let is_leader = leadership.leader() == Some(leadership.node());
            let has_resealed = match next {
                Some(write) if is_leader => self.commit(write).await.is_ok(),
                _ => false,
            };
            if !has_resealed {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }
}

fn log_newly_unreadable(state: &mut State) {
    for record in state.recheck() {
        tracing::error!(revision = record.revision, "{record}");
    }
}
