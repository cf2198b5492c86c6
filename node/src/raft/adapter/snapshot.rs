//! Snapshots: the state database *is* the snapshot.
//!
//! Building a snapshot copies nothing. It checkpoints `state.db`, after which everything that was published
//! survives a power loss, and returns its last index. openraft may then purge the log below it.
//!
//! A snapshot file is made only when a follower needs the content. By then it may contain newer entries than openraft
//! asked for, so it is sent with a header of its own. The follower is then further ahead than openraft expects. Raft
//! allows that, because everything in that file is committed.

use std::sync::{Arc, Mutex};

use openraft::{ErrorSubject, ErrorVerb, RaftSnapshotBuilder, Snapshot, SnapshotMeta, StorageError};

use super::snapshot_content::SnapshotContent;
use super::types::{
    LogId, StoredMembership, TypeConfig, failed, log_id_in, log_id_out, membership_out, stored_membership_in,
};
use crate::storage::machine::snapshot::{StateFileError, StateFiles};
use wire::replication::rpc::SnapshotHeader;

/// Description of a snapshot: its last entry, its members and its name.
pub type Meta = SnapshotMeta<u64, super::types::Peer>;

/// Describes a snapshot that ends at `last_log_id`.
pub fn meta(last_log_id: Option<LogId>, last_membership: StoredMembership) -> Meta {
    let snapshot_id = last_log_id.map_or_else(
        || "empty".to_owned(),
        |id| format!("{}-{:016x}-{}", id.leader_id.term, id.leader_id.node_id, id.index),
    );
    SnapshotMeta { last_log_id, last_membership, snapshot_id }
}

/// Converts the header of a received snapshot to openraft's metadata.
pub fn meta_in(header: SnapshotHeader) -> Meta {
    SnapshotMeta {
        last_log_id: header.last_log_id.map(log_id_in),
        last_membership: stored_membership_in((header.membership_log_id, header.membership)),
        snapshot_id: header.id,
    }
}

/// Builds the header for a snapshot with this metadata.
pub fn header_out(meta: &Meta, bytes: u64, sha256: [u8; 32]) -> SnapshotHeader {
    SnapshotHeader {
        id: meta.snapshot_id.clone(),
        last_log_id: meta.last_log_id.as_ref().map(log_id_out),
        membership_log_id: meta.last_membership.log_id().as_ref().map(log_id_out),
        membership: membership_out(meta.last_membership.membership()),
        bytes,
        sha256,
    }
}

/// Builds snapshots for openraft, on another thread. Clones share everything.
#[derive(Debug, Clone)]
pub struct SnapshotBuilder {
    files: Arc<StateFiles>,
    durable: Arc<Mutex<Option<Meta>>>,
}

impl SnapshotBuilder {
    /// Starts for the state database of `files`. Nothing is known to be durable yet.
    pub fn new(files: Arc<StateFiles>) -> Self {
        SnapshotBuilder { files, durable: Arc::default() }
    }

    /// Files of the state database.
    pub fn files(&self) -> &Arc<StateFiles> {
        &self.files
    }

    /// The newest snapshot that this process has made durable.
    pub fn current(&self) -> Option<Snapshot<TypeConfig>> {
        let meta = self.durable.lock().expect("nobody panics while holding this lock").clone()?;
        Some(Snapshot { meta, snapshot: Box::new(SnapshotContent::Live(self.files.clone())) })
    }

    /// Makes the state durable and describes it. Blocks on the disk.
    ///
    /// # Errors
    /// The checkpoint failed.
    pub fn establish(&self) -> Result<Meta, StateFileError> {
        let (applied, membership) = self.files.checkpoint()?;
        let meta = meta(applied.map(log_id_in), stored_membership_in(membership));
        Ok(self.remember(meta))
    }

    /// Records a snapshot and returns the newest one. Two calls may end in another order than they began.
    fn remember(&self, meta: Meta) -> Meta {
        let mut durable = self.durable.lock().expect("nobody panics while holding this lock");
        match &*durable {
            Some(newest) if newest.last_log_id >= meta.last_log_id => newest.clone(),
            _ => {
                *durable = meta.last_log_id.is_some().then(|| meta.clone());
                meta
            }
        }
    }
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    async fn build_snapshot(&mut self) -> Result<Snapshot<TypeConfig>, StorageError<u64>> {
        let builder = self.clone();
        let meta = tokio::task::spawn_blocking(move || builder.establish())
            .await
            .map_err(failed(ErrorVerb::Write, ErrorSubject::Snapshot(None)))?
            .map_err(failed(ErrorVerb::Write, ErrorSubject::Snapshot(None)))?;
        Ok(Snapshot { meta, snapshot: Box::new(SnapshotContent::Live(self.files.clone())) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::fault::FaultLatch;
    use crate::storage::machine::state::StateDb;

    #[test]
    fn durable_snapshot_is_monotonic() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        drop(StateDb::open(&path).unwrap());
        let builder = SnapshotBuilder::new(Arc::new(StateFiles::open(&path, FaultLatch::default()).unwrap()));
        let at = |index| {
            meta(Some(log_id_in(wire::replication::entry::LogId { term: 1, node: 1, index })), Default::default())
        };
        let newest = || builder.current().and_then(|snapshot| snapshot.meta.last_log_id).map(|id| id.index);
        assert_eq!(builder.establish().unwrap().last_log_id, None);
        assert_eq!(newest(), None);
        builder.remember(at(20));
        // This call began before the other one and ended after it.
        assert_eq!(builder.remember(at(10)).last_log_id.map(|id| id.index), Some(20));
        assert_eq!(newest(), Some(20));
        // The database here is empty, so its checkpoint describes nothing newer.
        assert_eq!(builder.establish().unwrap().last_log_id.map(|id| id.index), Some(20));
        builder.remember(at(30));
        assert_eq!(newest(), Some(30));
    }
}
