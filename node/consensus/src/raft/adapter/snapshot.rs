//! Snapshots: the state database *is* the snapshot.
//!
//! Building a snapshot copies nothing. It checkpoints `state.db`, after which everything that was published
//! survives a power loss, and returns its last index. openraft may then purge the log below it.
//!
//! A snapshot file is made only when a follower needs the content. By then it may contain newer entries than openraft
//! asked for, so it is sent with a header of its own. The follower is then further ahead than openraft expects. Raft
//! allows that, because everything in that file is committed.

use std::io;
use std::sync::{Arc, Mutex};

use node_storage::machine::snapshot::{SnapshotFile, StateFileError, StateFiles};
use openraft::RaftSnapshotBuilder;
use openraft::alias::{SnapshotMetaOf, SnapshotOf};
use wire::replication::entry::{LogId, Membership};
use wire::replication::rpc::SnapshotHeader;

use super::types::{TypeConfig, log_id_in, stored_membership_in};

/// Description of a snapshot: its last entry and its members.
pub type Meta = SnapshotMetaOf<TypeConfig>;
/// A description with its content.
pub type Snapshot = SnapshotOf<TypeConfig, SnapshotContent>;

/// The state database, on its way from or to another node.
#[derive(Debug)]
pub enum SnapshotContent {
    /// The state database of this node. It is copied only when the content is needed.
    Live(Arc<StateFiles>),
    /// A received snapshot; see [`node_storage::machine::snapshot`] for how long its file is kept.
    File(SnapshotFile),
}

impl SnapshotContent {
    /// Returns a file with the content. Blocks; [`SnapshotContent::Live`] takes as long as copying the database.
    ///
    /// # Errors
    /// The snapshot could not be created.
    pub fn into_file(self) -> Result<SnapshotFile, StateFileError> {
        match self {
            SnapshotContent::Live(files) => files.create(),
            SnapshotContent::File(file) => Ok(file),
        }
    }
}

/// Describes a snapshot that ends at `last`.
pub fn meta(last: Option<LogId>, membership: (Option<LogId>, Membership)) -> Meta {
    Meta { last_log_id: last.map(log_id_in), last_membership: stored_membership_in(membership) }
}

/// Builds the header with which a file is sent.
pub fn header_of(file: &SnapshotFile) -> SnapshotHeader {
    let last_log_id = file.applied();
    let (membership_log_id, membership) = file.membership();
    let bytes = file.bytes();
    let sha256 = file.sha256();
    SnapshotHeader { last_log_id, membership_log_id, membership, bytes, sha256 }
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
    pub fn current(&self) -> Option<Snapshot> {
        let meta = self.durable.lock().expect("nobody panics while holding this lock").clone()?;
        Some(Snapshot { meta, snapshot: SnapshotContent::Live(self.files.clone()) })
    }

    /// Makes the state durable and describes it. Blocks on the disk.
    ///
    /// # Errors
    /// The checkpoint failed.
    pub fn establish(&self) -> Result<Meta, StateFileError> {
        let (applied, membership) = self.files.checkpoint()?;
        Ok(self.remember(meta(applied, membership)))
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
    type SnapshotData = SnapshotContent;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let builder = self.clone();
        let meta = tokio::task::spawn_blocking(move || builder.establish()).await?.map_err(io::Error::other)?;
        Ok(Snapshot { meta, snapshot: SnapshotContent::Live(self.files.clone()) })
    }
}

#[cfg(test)]
mod tests {
    use node_storage::fault::FaultLatch;
    use node_storage::machine::state::StateDb;

    use super::*;

    #[test]
    fn durable_snapshot_is_monotonic() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db");
        drop(StateDb::open(&path).unwrap());
        let builder = SnapshotBuilder::new(Arc::new(StateFiles::open(&path, FaultLatch::default()).unwrap()));
        let at = |index| meta(Some(LogId { term: 1, node: 1, index }), Default::default());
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
