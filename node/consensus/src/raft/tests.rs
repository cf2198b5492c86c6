//! openraft's own conformance suite on this project's storage.

use std::sync::Arc;

use node_base::env::{Clock, LogTime};
use node_storage::fault::FaultLatch;
use node_storage::machine::apply::ApplyThread;
use node_storage::machine::snapshot::StateFiles;
use node_storage::machine::state::StateDb;
use node_storage::testing::open_log;
use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
use tokio::sync::watch;

use super::adapter::log_storage::RaftLog;
use super::adapter::snapshot::SnapshotBuilder;
use super::adapter::state_machine::ChatStateMachine;
use super::adapter::types::TypeConfig;

struct Builder;

impl StoreBuilder<TypeConfig, RaftLog, ChatStateMachine, tempfile::TempDir> for Builder {
    async fn build(&self) -> Result<(tempfile::TempDir, RaftLog, ChatStateMachine), StorageError<TypeConfig>> {
        let (directory, fault_latch, clock) = (tempfile::tempdir().unwrap(), FaultLatch::default(), Clock::system());
        let log = RaftLog::open(open_log(&directory.path().join("log.db"), fault_latch.clone()), clock).unwrap();
        let path = directory.path().join("state.db");
        let machine = ChatStateMachine {
            transfers: Arc::new(super::adapter::transfers::Transfers::new(clock, fault_latch.clone())),
            apply: ApplyThread::start(StateDb::open(&path).unwrap(), fault_latch.clone(), clock).unwrap(),
            builder: SnapshotBuilder::new(Arc::new(StateFiles::open(&path, fault_latch).unwrap())),
            applied: Arc::default(),
            // The suite applies entries that it never appended.
            durable_end: watch::channel(u64::MAX).1,
            log: log.clone(),
            time: LogTime::new(clock),
        };
        Ok((directory, log, machine))
    }
}

#[tokio::test]
async fn storage_passes_the_conformance_suite_of_openraft() {
    Suite::test_all(Builder).await.unwrap();
}
