//! Storage: two SQLite databases, each written by its own thread.
//!
//! | file       | thread  | durability                                                                            |
//! |------------|---------|---------------------------------------------------------------------------------------|
//! | `log.db`   | `log`   | `synchronous=FULL`: a job that [`LogStore`] has answered is on disk                   |
//! | `state.db` | `apply` | `synchronous=NORMAL`: changes and applied index together, on disk after a checkpoint  |
//!
//! After a power loss the state may lag behind the log, but it is never inconsistent. Its applied index is committed in
//! the same transaction as the changes, and the log keeps everything after the last checkpoint.
//!
//! The two databases share no connection, because the log would then be no more durable than the state. They share no
//! file, because appends would then wait for the apply thread's lock.
//!
//! Disk errors and corruption are fatal. Every thread reports them to the same
//! [`FaultLatch`](fault::FaultLatch), which adds advice for the operator, and the process exits.
//!
//! Readers have their own connections, and see the last committed transaction. The apply thread commits early when a
//! reader is waiting.
//!
//! * [`raft_log`]: the Raft log in `log.db`.
//! * [`machine`], [`tables`], [`schema`]: the apply thread, and the rows and schema of `state.db`.
//! * [`files`]: the bytes of attachments, each in a plain file.
//! * [`no_follow`]: file access that does not follow symbolic links.
//! * [`original`]: reader of a database of the original system.
//! * [`query`], [`inspect`], [`query_pool`]: read-only queries, and the threads that run them.
//! * [`search`]: message search, with its index in a third, disposable file.
//! * [`machine::snapshot`]: Raft snapshot files.
//! * `sqlite`: helpers for both databases.
//! * `time_zones`: the time zones of quiet hours.
//! * [`fault`], [`free_space`]: storage faults and free disk space.
//! * [`testing`]: helpers for tests.
//!
//! [`LogStore`]: raft_log::log_store::LogStore

pub mod fault;
pub mod files;
pub mod free_space;
pub mod inspect;
pub mod machine;
pub mod no_follow;
pub mod original;
pub mod query;
pub mod query_pool;
pub mod raft_log;
#[cfg(test)]
mod released;
mod schema;
pub mod search;
mod sqlite;
pub mod tables;
pub mod testing;
mod time_zones;

pub use schema::{find_damage, refuse_unknown_format};

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::{fs, io};

use wire::replication::entry::LogId;

use fault::Damage;

/// Lowers the priority of the calling thread. With fewer cores than threads, work on one entry would otherwise delay
/// the fsync and the replies of the next.
pub fn lower_thread_priority(nice: i32) {
    // On Linux this affects the thread, elsewhere the whole process. A failure only costs performance.
    if cfg!(target_os = "linux") {
        let _ = rustix::process::nice(nice);
    }
}

/// Advises the kernel to drop a file from the page cache, so that the next read tests the disk. macOS takes no such advice.
pub fn uncache(file: &std::fs::File) {
    let _ = cfg_select! {
        target_os = "linux" => rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed),
        _ => file,
    };
}

/// Checks that neither database is missing, before either is opened.
///
/// # Errors
/// [`Damage`] if only the state has content. A new log would lack this node's votes and acknowledged entries.
pub fn check_files(log: &Path, state: &Path) -> Result<(), Damage> {
    let has_content = |path: &Path| std::fs::metadata(path).is_ok_and(|file| file.len() > 0);
    // The log is always created first.
    if has_content(state) && !has_content(log) {
        return Err(Damage::new(log, "it is missing or empty, although state.db exists"));
    }
    Ok(())
}

/// Inodes of the open databases and their write-ahead logs, by file name.
///
/// A process keeps a deleted file open and sees no error, but everything that it writes there is gone when it ends.
#[derive(Debug)]
pub struct OpenFiles(Vec<(&'static str, u64)>);

impl OpenFiles {
    /// Records the files in the data `directory`. Both databases must be open.
    pub fn record(directory: &Path) -> OpenFiles {
        let inode = |name| Some((name, fs::metadata(directory.join(name)).ok()?.ino()));
        OpenFiles(["log.db", "log.db-wal", "state.db", "state.db-wal"].into_iter().filter_map(inode).collect())
    }

    /// A warning for each file that is no longer in `directory`.
    pub fn warnings(&self, directory: &Path) -> Vec<String> {
        let is_gone = |&&(name, inode): &&(&str, u64)| match fs::metadata(directory.join(name)) {
            Ok(file) => file.ino() != inode,
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        };
        let warnings = self.0.iter().filter(is_gone).map(|(name, _)| {
            format!(
                "{name} was deleted or replaced while this server ran, so what it stores is lost when it stops. If the \
                 file was moved, put it back. Otherwise replace this server, or restore a backup if it is the only one"
            )
        });
        warnings.collect()
    }
}

/// Checks the two open databases against each other.
///
/// # Errors
/// [`Damage`] if the state lacks entries that the log has purged.
pub fn check_positions(state: &Path, applied: Option<LogId>, purged: Option<u64>) -> Result<(), Damage> {
    let applied = applied.map(|id| id.index);
    if applied < purged {
        let place =
            |index: Option<u64>| index.map_or_else(|| "the beginning".to_owned(), |index| format!("entry {index}"));
        let detail = format!(
            "it is applied up to {}, but the log starts after {}: it was probably replaced by an older copy. The other \
             servers of the cluster have what is missing",
            place(applied),
            place(purged)
        );
        return Err(Damage::new(state, detail));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_log_is_not_recreated() {
        let directory = tempfile::tempdir().unwrap();
        let (log, state) = (directory.path().join("log.db"), directory.path().join("state.db"));
        check_files(&log, &state).unwrap();
        std::fs::write(&state, "x").unwrap();
        assert!(check_files(&log, &state).unwrap_err().to_string().contains("log.db is damaged: it is missing"));
        std::fs::write(&log, "").unwrap();
        check_files(&log, &state).unwrap_err();
        std::fs::write(&log, "x").unwrap();
        check_files(&log, &state).unwrap();
    }

    #[test]
    fn state_older_than_the_purged_log_is_reported_as_corrupt() {
        let state = Path::new("state.db");
        let at = |index| Some(LogId { term: 1, node: 1, index });
        check_positions(state, None, None).unwrap();
        check_positions(state, at(7), None).unwrap();
        check_positions(state, at(7), Some(7)).unwrap();
        let error = check_positions(state, at(6), Some(7)).unwrap_err().to_string();
        assert!(error.contains("applied up to entry 6") && error.contains("starts after entry 7"), "{error}");
        check_positions(state, None, Some(0)).unwrap_err();
    }
}
