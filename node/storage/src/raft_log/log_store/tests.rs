//! Tests of the log on a real file: durability, corruption, and space reclamation.

use std::assert_matches;
use std::sync::mpsc::channel;

use super::*;
use crate::raft_log::entry::LogPayload;
use crate::testing::open_log;

/// Runs one job and returns its result.
fn wait(start: impl FnOnce(Done)) -> io::Result<()> {
    let (done, answer) = channel();
    start(Box::new(move |result| done.send(result).unwrap()));
    answer.recv().unwrap()
}

#[test]
fn log_is_reset_if_it_conflicts_with_the_state() {
    let directory = tempfile::tempdir().unwrap();
    let log = open_log(&directory.path().join("log.db"), FaultLatch::default());
    let id = |term, index| LogId { term, node: 1, index };
    let entry = |index| LogEntry { log_id: id(1, index), payload: LogPayload::Blank };
    wait(|done| log.append((3..9).map(entry).collect(), done)).unwrap();
    let indexes = || -> Vec<u64> {
        log.read(0..u64::MAX, usize::MAX).unwrap().0.iter().map(|entry| entry.log_id.index).collect()
    };
    // Nothing is applied, or the applied entry is in the log, was purged, or has not arrived yet.
    for applied in [None, Some(id(1, 5)), Some(id(1, 2)), Some(id(2, 9))] {
        log.reset_if_conflicting(applied).unwrap();
        assert_eq!(indexes(), [3, 4, 5, 6, 7, 8], "{applied:?}");
    }
    log.reset_if_conflicting(Some(id(2, 6))).unwrap();
    assert_eq!(indexes(), [0; 0]);
    let purged = log.get(Value::Purged).unwrap().unwrap();
    assert_eq!(wire::replication::decode::<LogId>(&purged).unwrap(), id(2, 6));
}

#[test]
fn no_write_is_acked_after_a_storage_fault() {
    let directory = tempfile::tempdir().unwrap();
    let fault_latch = FaultLatch::default();
    let log = open_log(&directory.path().join("log.db"), fault_latch.clone());
    wait(|done| log.put(Value::Vote, vec![1], done)).unwrap();
    fault_latch.raise("cannot write state.db", &io::Error::from_raw_os_error(5));
    let error = wait(|done| log.put(Value::Vote, vec![2], done)).unwrap_err().to_string();
    assert!(error.contains("cannot write state.db"), "{error}");
    assert_eq!(log.get(Value::Vote).unwrap(), Some(vec![1]));
}

#[test]
fn corruption_is_detected_on_read_and_at_startup() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("log.db");
    let fault_latch = FaultLatch::default();
    let log = open_log(&path, fault_latch.clone());
    wait(|done| log.put(Value::Vote, vec![1, 2, 3], done)).unwrap();
    let other = Connection::open(&path).unwrap();
    other.execute("UPDATE value SET bytes = x'010203FF' WHERE key = 'vote'", []).unwrap();
    assert!(log.get(Value::Vote).unwrap_err().to_string().contains("`vote`"));
    assert!(fault_latch.reason().is_some_and(|reason| reason.contains("damaged")));
    drop((log, other));
    let reopened = LogStore::open_as(&path, FaultLatch::default(), false, Clock::system(), Entropy::system());
    assert_matches!(reopened, Err(OpenError::Damaged(_)));
}

#[test]
fn purged_entries_are_securely_erased_and_their_space_reclaimed() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("log.db");
    let log = open_log(&path, FaultLatch::default());
    let secret = b"a text that shall be gone";
    let entry = |index| LogEntry {
        log_id: LogId { term: 1, node: 1, index },
        payload: LogPayload::Batch(secret.repeat(400).into()),
    };
    for step in 0..3 {
        wait(|done| log.append((step * 50..step * 50 + 50).map(entry).collect(), done)).unwrap();
    }
    let blank = LogEntry { log_id: LogId { term: 1, node: 1, index: 150 }, payload: LogPayload::Blank };
    wait(|done| log.append(vec![blank], done)).unwrap();
    let files = || -> Vec<Vec<u8>> {
        [path.clone(), wal_path(&path)].iter().map(|path| std::fs::read(path).unwrap()).collect()
    };
    let bytes = || files().iter().map(Vec::len).sum::<usize>();
    let readable = || files().iter().any(|file| file.windows(secret.len()).any(|window| window == secret));
    assert!(readable() && bytes() > 1_400_000);
    wait(|done| log.purge(149, vec![0], done)).unwrap();
    let deadline = node_base::env::Clock::system().monotonic() + std::time::Duration::from_secs(60);
    while bytes() > 100_000 || readable() {
        assert!(node_base::env::Clock::system().monotonic() < deadline, "{} bytes are left", bytes());
        std::thread::park_timeout(std::time::Duration::from_millis(100));
    }
    assert_eq!(log.last().unwrap().map(|entry| entry.log_id.index), Some(150));
}
