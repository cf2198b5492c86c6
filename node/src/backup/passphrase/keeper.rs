//! Keeps the passphrase of a running server the same as that of its cluster.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use node_base::causes::causes;
use node_base::env::Entropy;
use node_base::program::NODE;
use node_consensus::cluster::identity::{DataDir, IdentityError};
use node_consensus::cluster::passphrase;
use node_consensus::raft::Consensus;
use node_storage::fault::FaultLatch;
use node_storage::query::QueryError;
use tokio::sync::{Mutex, watch};
use tokio::task::{JoinError, spawn_blocking};

use super::file::{Digest, Merged, PassphraseFile};
use super::merge::{Step, Versions};
use super::record::{Origin, Provenance, Shared};
use crate::backup::{sealed, weak_passphrase};
use crate::cluster_records::{RecordError, Records, Stored};

/// Interval at which a server looks whether an operator has changed its file.
const FILE_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Why the passphrase could not be read, shared or changed.
#[derive(Debug, thiserror::Error)]
pub enum PassphraseError {
    /// The cluster has no passphrase.
    #[error("this cluster has no recovery passphrase. `{NODE} passphrase change` creates one")]
    Missing,
    /// The new passphrase is easy to guess.
    #[error("nothing was changed: {}", weak_passphrase::REFUSAL)]
    Weak,
    /// The cluster record cannot be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// A file in the data directory cannot be written, or the random source has failed.
    #[error(transparent)]
    File(#[from] IdentityError),
    /// The state cannot be read.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The thread for the files has ended.
    #[error(transparent)]
    Thread(#[from] JoinError),
}

/// Whether a cluster without a passphrase gets one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Generation {
    /// The server makes no backups. In a restore drill, a new passphrase would be taken for that of the real cluster.
    Never,
    /// Only a new cluster does, or one whose passphrase was lost with its CA. The operator of any other may rely on
    /// backups that need none, and would not learn of the change.
    IfNew,
    /// A person at the terminal is shown it.
    Always,
}

/// What a [`Keeper`] works with.
#[derive(Debug)]
pub struct Parts {
    /// The cluster.
    pub consensus: Arc<Consensus>,
    /// Its records.
    pub records: Arc<Records>,
    /// The data directory.
    pub data: Arc<DataDir>,
    /// The files of this server.
    pub file: PassphraseFile,
    /// Whether a cluster without a passphrase gets one.
    pub generation: Generation,
    /// The source of new passphrases.
    pub entropy: Entropy,
}

/// The passphrases that an operator must keep.
#[derive(Debug)]
pub struct Passphrases {
    /// That of the cluster, or else of this server.
    pub current: String,
    /// That of this server's backups, if it is another one.
    pub here: Option<String>,
}

/// A running server's access to the recovery passphrase.
#[derive(Debug)]
pub struct Keeper {
    parts: Parts,
    /// Held during a merge. It is true once this process has completed one.
    has_merged: Mutex<bool>,
    /// How this server's files differ from the cluster's passphrase, as of the last merge.
    mismatch: watch::Sender<Option<Mismatch>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mismatch {
    /// The backups of this server have another passphrase than those of the others.
    InUse,
    /// The configured file is outdated, and not used.
    Configured,
}

impl Keeper {
    /// Registers the cluster record, and spawns the task that follows it and the file.
    pub fn start(parts: Parts, fault_latch: &FaultLatch) -> Arc<Keeper> {
        parts.records.register::<Provenance>();
        let keeper = Arc::new(Keeper { parts, has_merged: Mutex::new(false), mismatch: watch::Sender::new(None) });
        fault_latch.guard("following the recovery passphrase", keeper.clone().follow());
        keeper
    }

    /// Absolute path of the file with the passphrase for a backup that is made now, if there is one.
    pub async fn file_in_use(&self) -> Option<PathBuf> {
        let file = self.parts.file.clone();
        spawn_blocking(move || std::path::absolute(file.in_use()?).ok()).await.ok()?
    }

    /// What an operator has to do about the passphrase, if anything. It reads no file.
    pub fn warning(&self) -> Option<String> {
        if self.is_unseen() {
            return Some(format!(
                "nobody has been shown the recovery passphrase, without which no backup can be restored. Run `{NODE} \
                 passphrase show`, and write it down"
            ));
        }
        let mismatch = (*self.mismatch.borrow())?;
        Some(match mismatch {
            Mismatch::InUse => format!(
                "the backups of this server have another passphrase than those of the others. `{NODE} passphrase change` \
                 gives all of them the same"
            ),
            Mismatch::Configured => format!(
                "--backup-passphrase-file is ignored, because the cluster's passphrase was changed. Write the one from \
                 `{NODE} passphrase show` into {}, or remove the setting",
                self.parts.file.source().display()
            ),
        })
    }

    /// Whether a server has generated the passphrase, and no person has been shown it.
    pub fn is_unseen(&self) -> bool {
        self.stored().is_ok_and(|stored| stored.value.is_some_and(|provenance| !provenance.is_known))
    }

    /// Returns the passphrases, and records that a person has seen that of the cluster.
    ///
    /// # Errors
    /// There is none, or this server cannot read it.
    pub async fn show(&self) -> Result<Passphrases, PassphraseError> {
        // After a disaster the passphrase is needed without a majority, so a failure only leaves the warning on.
        let has_majority = self.parts.records.barrier().await.is_ok();
        let stored = self.stored()?;
        let file = self.parts.file.clone();
        let here = spawn_blocking(move || Some(sealed::passphrase(&file.in_use()?).ok()?.to_string())).await?;
        let Some((shared, provenance)) = stored.secret.zip(stored.value) else {
            return Ok(Passphrases { current: here.ok_or(PassphraseError::Missing)?, here: None });
        };

        if has_majority && !provenance.is_known {
            let known = Provenance { is_known: true, ..provenance };
            let _ = self.parts.records.write(stored.revision, &known, &shared).await;
        }
        let is_in_use = *self.mismatch.borrow() == Some(Mismatch::InUse);
        Ok(Passphrases {
            here: here.filter(|here| is_in_use && *here != shared.passphrase),
            current: shared.passphrase,
        })
    }

    /// Gives the cluster the `chosen` passphrase, or else a generated one. That counts as unseen until [`Keeper::show`],
    /// so the servers warn if the operator's command is interrupted.
    ///
    /// # Errors
    /// It is weak, or the record cannot be written.
    pub async fn change(&self, chosen: Option<String>) -> Result<(), PassphraseError> {
        let provenance = Provenance { origin: Origin::Changed, is_known: chosen.is_some() };
        let new = chosen.map_or_else(|| self.generate(), Ok)?;
        if weak_passphrase::is_weak(&new) {
            return Err(PassphraseError::Weak);
        }

        let _merging = self.has_merged.lock().await;
        self.parts.records.barrier().await?;
        self.publish(&self.stored()?, provenance, &new).await
    }

    /// Brings this server's files and the cluster's record into agreement.
    ///
    /// # Errors
    /// This server cannot decrypt the record yet, or a change was due and has failed.
    pub async fn merge(&self) -> Result<(), PassphraseError> {
        let mut has_merged = self.has_merged.lock().await;
        if self.parts.records.sealing_ca().is_none() {
            return self.stored().map(drop).map_err(PassphraseError::from);
        }
        // The record may be outdated until there has been a barrier. Later changes arrive in order.
        if !*has_merged {
            self.parts.records.barrier().await?;
        }

        let file = self.parts.file.clone();
        let (own, base) = spawn_blocking(move || (sealed::passphrase(&file.source()).ok(), file.merged())).await?;
        let own = own.as_deref().map(String::as_str);
        let stored = self.stored()?;
        let shared = stored.secret.as_ref().zip(stored.value.map(|provenance| provenance.origin));
        let is_only_server = self.parts.consensus.leadership.members().len() == 1;
        // A deleted file comes back only at a start, because `setup` takes it for the wish to get a new passphrase.
        let base = base.as_ref().filter(|_| *has_merged || own.is_some());
        let step = Versions { own, shared, base, is_only_server }.merge();

        match (step, own, shared) {
            (Step::Publish(origin), Some(own), _) => {
                self.publish(&stored, Provenance { origin, is_known: true }, own).await?;
            }
            (Step::KeepOwn, None, None) if self.should_generate(&stored).await? => {
                let unseen = Provenance { origin: Origin::Generated, is_known: false };
                self.publish(&stored, unseen, &self.generate()?).await?;
            }
            (Step::Adopt | Step::KeepOwn, _, Some((shared, _))) => self.save(&shared.passphrase, step).await?,
            (Step::Nothing, _, Some(_)) => self.note_mismatch(base),
            _ => {}
        }
        // The backups report an unusable file themselves, with its cause.
        if own.is_none_or(weak_passphrase::is_weak) && *self.mismatch.borrow() == Some(Mismatch::InUse) {
            self.mismatch.send_replace(None);
        }
        *has_merged = true;
        Ok(())
    }

    async fn publish(
        &self,
        old: &Stored<Provenance>,
        provenance: Provenance,
        new: &str,
    ) -> Result<(), PassphraseError> {
        self.parts.records.write(old.revision, &provenance, &Shared::replacing(old.secret.as_ref(), new)).await?;
        tracing::info!(origin = ?provenance.origin, "the cluster has a new recovery passphrase");
        self.save(new, Step::Adopt).await
    }

    /// Records a merge with the `shared` passphrase, which [`Step::Adopt`] also stores in the data directory.
    async fn save(&self, shared: &str, step: Step) -> Result<(), PassphraseError> {
        let data = self.parts.data.clone();
        let file = self.parts.file.clone();
        let is_adopted = step == Step::Adopt;
        let passphrase = shared.to_owned();
        let shared = Digest::of(shared);
        let merged = spawn_blocking(move || {
            if is_adopted && data.passphrase().as_ref() != Some(&passphrase) {
                data.save_passphrase(&passphrase)?;
            }
            let own = sealed::passphrase(&file.source()).ok().map(|own| Digest::of(&own));
            let overrides_configured = is_adopted && own.as_ref() != Some(&shared);
            let merged = Merged { own, shared, overrides_configured };
            if file.merged().as_ref() != Some(&merged) {
                merged.save(&data)?;
            }
            Ok::<Merged, IdentityError>(merged)
        });
        self.note_mismatch(Some(&merged.await??));
        Ok(())
    }

    fn note_mismatch(&self, merged: Option<&Merged>) {
        let differing = merged.filter(|merged| merged.own.as_ref() != Some(&merged.shared));
        let kind = |merged: &Merged| if merged.overrides_configured { Mismatch::Configured } else { Mismatch::InUse };
        self.mismatch.send_replace(differing.map(kind));
    }

    async fn should_generate(&self, stored: &Stored<Provenance>) -> Result<bool, PassphraseError> {
        Ok(match self.parts.generation {
            // The operator has chosen a passphrase, and the backups report that its file is unreadable.
            _ if self.parts.file.is_configured() => false,
            Generation::Never => false,
            Generation::IfNew if stored.is_secret_lost => true,
            Generation::IfNew => !self.parts.consensus.queries.run(|reader| reader.has_accounts()).await?,
            Generation::Always => true,
        })
    }

    fn generate(&self) -> Result<String, PassphraseError> {
        Ok(passphrase::generate(self.parts.entropy).map_err(IdentityError::from)?)
    }

    fn stored(&self) -> Result<Stored<Provenance>, RecordError> {
        let stored = self.parts.records.read::<Provenance>()?;
        if stored.awaits_key() { Err(RecordError::AwaitsKey) } else { Ok(stored) }
    }

    async fn follow(self: Arc<Self>) {
        let mut changes = self.parts.records.changes();
        loop {
            if let Err(error) = self.merge().await {
                tracing::debug!(error = causes(&error), "the recovery passphrase is not merged yet");
            }
            let _ = tokio::time::timeout(FILE_CHECK_INTERVAL, changes.changed()).await;
        }
    }
}
