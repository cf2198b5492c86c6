//! `log.db`: the Raft log and its persistent metadata, such as the vote. Only the log thread writes to it.
//!
//! Group commit: all jobs that arrive during an fsync are written in the next transaction, and share its fsync. A job's
//! callback runs only after its transaction is durable (`synchronous=FULL`). Every record and value carries a CRC-32,
//! so corruption is detected on read, before replicas can diverge.
//!
//! [`crate::sqlite::checkpoints`] keeps the write-ahead log (WAL) short.
//!
//! The first storage error anywhere is fatal. The thread raises it on the [`FaultLatch`], and fails every later job
//! with it. After one failed fsync nothing is known to be durable: the kernel may have dropped the dirty pages, and may
//! report success for the next fsync.
//!
//! For the same reason, start-up first checkpoints the whole WAL. That rewrites and fsyncs whatever an earlier process
//! may have left only in the page cache.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use prometheus_client::metrics::histogram::Histogram;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, params};
use wire::replication::entry::LogId;
use wire::replication::rpc::{Incarnation, Vote};
use wire::replication::{decode, encode};

use super::entry::LogEntry;
use super::latency::FsyncLatency;
use super::peer_acks::PeerAcks;
use super::rollback_guard::{EndMarker, FileId};
use crate::fault::{DAMAGED, Damage, FaultLatch, is_invalid_value, is_schema_mismatch};
use crate::schema;
use crate::sqlite::checkpoints::Checkpoints;
use crate::sqlite::secure_erase::SecureErase;
use crate::sqlite::transaction::Transaction;
use crate::sqlite::wal;
use crate::sqlite::wal::wal_path;
use crate::tables::rows::Prepared as _;
use node_base::env::{Clock, Entropy};
use node_base::histogram::times;
use node_base::trace_hooks::{self, Step};

/// Maximum queued jobs of the log thread, and so the most that one fsync covers. Raft has only a few in flight.
const LOG_JOBS_MAX: usize = 256;

/// Persist the commit index once every N fsyncs, at the cost of one more page. A stale index costs only time: entries
/// are applied again if the state was lost with the machine.
const FSYNCS_PER_COMMIT_INDEX: u32 = 64;

/// Maximum interval between writes of the commit index and the other members' acknowledged indexes, while they change.
/// A crash loses at most this much of them.
const HINTS_INTERVAL: Duration = Duration::from_secs(1);

/// Callback of a job. It runs once the effects of the job are on disk, or with the error that prevented that.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// Persistent metadata, by its key in table `value`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Value {
    /// The vote that this node has cast.
    Vote,
    /// Last log id known to be committed. Only a hint for restarts, so it is persisted once every N fsyncs.
    Committed,
    /// The last purged log id.
    Purged,
    /// Epoch of this node as a writer.
    Epoch,
    /// Incarnation of the process that has the log open.
    Incarnation,
    /// Identity of the file `log.db`; see [`super::rollback_guard`].
    File,
    /// The last truncation by a leader: the leader's id, and the last index that was kept.
    Cut,
    /// What the other members have acknowledged; see [`PeerAcks`].
    PeerAcks,
}

impl Value {
    fn key(self) -> &'static str {
        match self {
            Value::Vote => "vote",
            Value::Committed => "committed",
            Value::Purged => "purged",
            Value::Epoch => "epoch",
            Value::Incarnation => "life",
            Value::File => "file",
            Value::Cut => "cut",
            Value::PeerAcks => "promises",
        }
    }
}

/// Errors when `log.db` is opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// SQLite cannot open or change the file.
    #[error("cannot open the log {path}: {source}")]
    Sqlite {
        /// Path of the file.
        path: PathBuf,
        /// Error of SQLite.
        source: rusqlite::Error,
    },
    /// The file system refused an operation.
    #[error("cannot open the log {path}: {source}")]
    File {
        /// Path of the file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The content of the file is damaged.
    #[error("{0}; {DAMAGED}")]
    Damaged(#[from] Damage),
    /// The file is a database of another program.
    #[error("{path} is not a Samira log; {DAMAGED}")]
    Foreign {
        /// Path of the file.
        path: PathBuf,
    },
    /// A newer release wrote the file.
    #[error("the log {path} has format {found}; this release knows up to {known}: start it with a newer release")]
    Newer {
        /// Path of the file.
        path: PathBuf,
        /// Format of the file.
        found: i64,
        /// Newest format that this release knows.
        known: i64,
    },
    /// The log lacks entries that were on disk before.
    #[error(
        "the log {path} ends at {}, though this server had it on disk up to entry {}: a file here was replaced by an \
         older one, or log.db-wal was removed. Acknowledged messages may be missing. Nothing was \
         changed. Put the newest files back; if there are none, {LOST}",
        place(.end), .was.index
    )]
    Older {
        /// Path of the file.
        path: PathBuf,
        /// Last log id in the file.
        end: Option<LogId>,
        /// Last log id that was on disk before.
        was: LogId,
    },
    /// The log thread could not be spawned.
    #[error("cannot start the log thread: {0}")]
    Thread(io::Error),
}

/// Advice for a server whose newest data is gone. The text continues a condition.
pub const LOST: &str = "and a majority of the other servers is running, remove this one there with `members remove`, and join again with \
     an empty data directory. Keep the old directory until the cluster is healthy. `--trust-data` starts from it \
     anyway, which can lose both what it lacks and what only it has, so copy it first";

/// Formats the end of a log for a message.
pub fn place(end: &Option<LogId>) -> String {
    end.map_or_else(|| "its beginning".to_owned(), |end| format!("entry {}", end.index))
}

impl OpenError {
    /// Converts an error of SQLite about `path`. Damage has a variant of its own.
    fn from_sqlite(path: &Path, source: rusqlite::Error) -> Self {
        if is_invalid_value(&source) || is_schema_mismatch(&source) {
            return Damage::new(path, source.to_string()).into();
        }
        match source.sqlite_error_code() {
            Some(ErrorCode::NotADatabase | ErrorCode::DatabaseCorrupt) => Damage::new(path, source.to_string()).into(),
            _ => OpenError::Sqlite { path: path.to_owned(), source },
        }
    }
}

struct LogJob {
    write: Write,
    done: Done,
}

enum Write {
    Append { entries: Vec<LogEntry> },
    Put { value: Value, bytes: Vec<u8> },
    Truncate { from: u64, cut: Option<LogId> },
    Purge { upto: u64, purged: Vec<u8> },
}

/// Handle to the log thread and to a connection for reading.
///
/// Read methods return the SQLite error, or an error of kind `InvalidData` for corrupt content. Either raises a storage
/// fault.
#[derive(Debug, Clone)]
pub struct LogStore {
    jobs: SyncSender<LogJob>,
    committed: Arc<Mutex<Option<Vec<u8>>>>,
    reader: Arc<Mutex<Connection>>,
    peer_acks: PeerAcks,
    incarnation: Incarnation,
    is_copy: bool,
    path: PathBuf,
    fault_latch: FaultLatch,
    fsync_times: Histogram,
    latency: FsyncLatency,
}

const FORMAT: i64 = 2;

const SCHEMA: &str = "CREATE TABLE entry (idx INTEGER PRIMARY KEY, crc INTEGER NOT NULL, record BLOB NOT NULL);
     CREATE TABLE value (key TEXT PRIMARY KEY, crc INTEGER NOT NULL, bytes BLOB NOT NULL) WITHOUT ROWID;";

impl LogStore {
    /// Opens or creates `log.db`, and starts its thread. The thread reports failures to `fault_latch`, and stops
    /// writing once any fault is raised. With `trusted`, a log that lacks entries is accepted as it is.
    ///
    /// # Errors
    /// [`OpenError`] if the file cannot be opened, is damaged, lacks entries that were on disk (unless `trusted`), or
    /// was written by a newer release.
    pub fn open_as(
        path: &Path,
        fault_latch: FaultLatch,
        trusted: bool,
        clock: Clock,
        entropy: Entropy,
    ) -> Result<Self, OpenError> {
        let sqlite = |source| OpenError::from_sqlite(path, source);
        let file = |source| OpenError::File { path: path.to_owned(), source };
        if let Some(detail) = wal::damage(&wal_path(path)).map_err(file)? {
            return Err(Damage::new(path, detail).into());
        }
        schema::make_private(path).map_err(file)?;
        let mut writer = Connection::open(path).map_err(sqlite)?;
        // This check comes before the settings, which would change another program's file.
        let tables = "SELECT count(*), count(*) FILTER (WHERE name IN ('entry', 'value')) FROM sqlite_schema";
        let (tables, ours): (u32, u32) =
            writer.query_row(tables, [], |row| Ok((row.get(0)?, row.get(1)?))).map_err(sqlite)?;
        if tables == 1 && ours == 1 {
            return Err(Damage::new(path, "one of its two tables is missing").into());
        }
        if tables != 0 && ours < 2 {
            return Err(OpenError::Foreign { path: path.to_owned() });
        }
        if tables == 0 {
            enable_incremental_vacuum(&writer).map_err(sqlite)?;
        }
        configure(&writer).map_err(sqlite)?;
        // The module's documentation gives the reason for this checkpoint. No other connection exists yet, so nothing
        // can be busy.
        writer.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(())).map_err(sqlite)?;
        match writer.query_row("PRAGMA user_version", [], |row| row.get::<_, i64>(0)).map_err(sqlite)? {
            0 => {
                let create = format!("BEGIN; {SCHEMA} PRAGMA user_version = {FORMAT}; COMMIT;");
                writer.execute_batch(&create).map_err(sqlite)?;
            }
            FORMAT => check_records(path, &writer)?,
            found => return Err(OpenError::Newer { path: path.to_owned(), found, known: FORMAT }),
        }
        let StartupState { incarnation, is_copy, peer_acks, end } = begin(path, &mut writer, entropy)?;
        let (mut mark, was) = EndMarker::open(path);
        match was.filter(|was| end < Some(*was)) {
            Some(was) if !trusted => return Err(OpenError::Older { path: path.to_owned(), end, was }),
            // The old end marker is no longer valid.
            Some(_) => mark.set(end.unwrap_or(LogId { term: 0, node: 0, index: 0 })),
            None => {}
        }
        let reader = Connection::open(path).map_err(sqlite)?;
        configure(&reader).map_err(sqlite)?;
        let checkpointer = Connection::open(path).map_err(sqlite)?;
        configure(&checkpointer).map_err(sqlite)?;
        // The directory entries of new files must survive a power loss too.
        schema::sync_directory(path).map_err(file)?;
        let committed = Arc::new(Mutex::new(None));
        let (jobs, queue) = sync_channel(LOG_JOBS_MAX);
        let checkpoints =
            Checkpoints::start("log-checkpoint", "log.db", &mut writer, checkpointer, fault_latch.clone());
        let checkpoints = checkpoints.map_err(OpenError::Thread)?;
        let fsync_times = times();
        let latency = FsyncLatency::new(clock);
        // The threads are detached. They exit with the last handle, and every acknowledged job is durable by then.
        let writer = Writer {
            clock,
            connection: writer,
            committed: committed.clone(),
            peer_acks: peer_acks.clone(),
            fsyncs_since_hints: 0,
            hints_written_at: clock.monotonic(),
            mark,
            end,
            checkpoints,
            erase: SecureErase::new(),
            fault_latch: fault_latch.clone(),
            fsync_times: fsync_times.clone(),
            latency: latency.clone(),
        };
        std::thread::Builder::new().name("log".into()).spawn(move || writer.run(&queue)).map_err(OpenError::Thread)?;
        let reader = Arc::new(Mutex::new(reader));
        let path = path.to_owned();
        Ok(LogStore {
            jobs,
            committed,
            reader,
            peer_acks,
            incarnation,
            is_copy,
            path,
            fault_latch,
            fsync_times,
            latency,
        })
    }

    /// Histogram of fsync durations.
    pub fn fsync_times(&self) -> &Histogram {
        &self.fsync_times
    }

    /// Recent fsync latency.
    pub fn latency(&self) -> &FsyncLatency {
        &self.latency
    }

    /// What the other members have acknowledged, as recorded by this node.
    pub fn peer_acks(&self) -> &PeerAcks {
        &self.peer_acks
    }

    /// Incarnation of the process that has this log open.
    pub fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// Whether `log.db` is a copy, and not the file last known to hold all acknowledged entries.
    pub fn is_copy(&self) -> bool {
        self.is_copy
    }

    /// Records that the open file holds all acknowledged entries, so that it no longer counts as a copy.
    pub fn mark_complete(&self, done: Done) {
        match FileId::of(&self.path) {
            Ok(file) => self.put(Value::File, encode(&file), done),
            Err(error) => done(Err(error)),
        }
    }

    /// Appends entries. An entry replaces an older one at the same index.
    pub fn append(&self, entries: Vec<LogEntry>, done: Done) {
        self.send(Write::Append { entries }, done);
    }

    /// Stores a metadata value.
    pub fn put(&self, value: Value, bytes: Vec<u8>, done: Done) {
        self.send(Write::Put { value, bytes }, done);
    }

    /// Sets the committed log id. It is persisted once every N fsyncs, and lost if the process exits before that.
    pub fn remember_committed(&self, bytes: Vec<u8>) {
        *self.committed.lock().expect("nobody panics while holding this lock") = Some(bytes);
    }

    /// Drops the entries from index `from` on. `cut` is the id of the leader that requires this, with the index of the
    /// last entry that stays. With `cut` the recorded end of this log does not go back.
    pub fn truncate(&self, from: u64, cut: Option<LogId>, done: Done) {
        self.send(Write::Truncate { from, cut }, done);
    }

    /// Drops the entries up to and including index `upto`, and stores `purged` as [`Value::Purged`].
    pub fn purge(&self, upto: u64, purged: Vec<u8>, done: Done) {
        self.send(Write::Purge { upto, purged }, done);
    }

    fn send(&self, write: Write, done: Done) {
        if let Err(error) = self.jobs.send(LogJob { write, done }) {
            (error.0.done)(Err(io::Error::other("the log thread has exited")));
        }
    }

    /// Reads the last durable version of a value.
    pub fn get(&self, value: Value) -> io::Result<Option<Vec<u8>>> {
        let checked = self.with_reader(|reader| get(reader, value))?;
        checked.inspect_err(|error| self.fault_latch.raise("log.db", error))
    }

    /// The last durable entry.
    pub fn last(&self) -> io::Result<Option<LogEntry>> {
        self.with_reader(last_entry)?.inspect_err(|error| self.fault_latch.raise("log.db", error))
    }

    /// Index of the oldest durable entry.
    pub fn first_index(&self) -> io::Result<Option<u64>> {
        let first = self.with_reader(|reader| {
            reader.prepare_cached("SELECT min(idx) FROM entry")?.query_row([], |row| row.get::<_, Option<i64>>(0))
        })?;
        // A negative index is damage, and the checks at the start look for that.
        Ok(first.and_then(|first| u64::try_from(first).ok()))
    }

    /// Reads durable entries in order, up to `bytes_max` of weight but at least one. Also returns whether it stopped at
    /// that limit.
    pub fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<(Vec<LogEntry>, bool)> {
        let mut entries = Vec::new();
        let mut damage = None;
        let mut stopped = false;
        self.with_reader(|reader| {
            let mut statement = reader
                .prepare_cached("SELECT idx, crc, record FROM entry WHERE idx >= ?1 AND idx < ?2 ORDER BY idx")?;
            let mut rows = statement.query([sql(range.start), sql(range.end)])?;
            let mut bytes = 0;
            while let Some(row) = rows.next()? {
                match checked(row.get::<_, i64>(0)?, row.get(1)?, row.get_ref(2)?.as_blob().unwrap_or_default()) {
                    Ok(entry) => {
                        bytes += entry.weight();
                        if bytes > bytes_max && !entries.is_empty() {
                            stopped = true;
                            break;
                        }
                        entries.push(entry);
                    }
                    Err(error) => {
                        damage = Some(error);
                        break;
                    }
                }
            }
            Ok(())
        })?;
        match damage {
            None => Ok((entries, stopped)),
            Some(error) => {
                self.fault_latch.raise("log.db", &error);
                Err(error)
            }
        }
    }

    /// Resets the log to start after `applied` if it holds a conflicting entry at that index.
    ///
    /// That happens when a snapshot was installed at start-up. The local entry was then never committed, and openraft
    /// would have dropped it.
    pub fn reset_if_conflicting(&self, applied: Option<LogId>) -> io::Result<()> {
        let Some(applied) = applied else { return Ok(()) };
        let index = applied.index;
        let (here, _) = self.read(index..index.saturating_add(1), usize::MAX)?;
        if here.first().is_none_or(|entry| entry.log_id == applied) {
            return Ok(());
        }
        tracing::warn!(index, "log conflicts with the applied state; resetting the log after this index");
        self.stored(|done| self.purge(u64::MAX, encode(&applied), done))
    }

    /// Resets the log to start after an applied entry, with a vote of its term. Blocks on the disk.
    pub fn reset(&self, after: LogId, vote: Vote) -> io::Result<()> {
        self.stored(|done| self.put(Value::Vote, encode(&vote), done))?;
        self.stored(|done| self.purge(u64::MAX, encode(&after), done))
    }

    /// Submits a job and waits until it is durable.
    fn stored(&self, begin: impl FnOnce(Done)) -> io::Result<()> {
        let (done, answer) = sync_channel(1);
        begin(Box::new(move |result| drop(done.send(result))));
        answer.recv().map_err(io::Error::other)?
    }

    /// Raises a storage fault for a missing entry, and returns the error.
    pub fn entry_missing(&self, index: u64) -> io::Error {
        self.damaged(format!("log entry {index} is missing"))
    }

    /// Raises a storage fault for corrupt content, and returns the error.
    pub fn damaged(&self, detail: String) -> io::Error {
        let damage = Damage::new(&self.path, detail);
        self.fault_latch.raise("log.db", &damage);
        io::Error::new(io::ErrorKind::InvalidData, damage)
    }

    fn with_reader<T>(&self, read: impl FnOnce(&Connection) -> rusqlite::Result<T>) -> io::Result<T> {
        read(&self.reader.lock().expect("nobody panics while holding this lock")).map_err(|error| {
            self.fault_latch.raise("cannot read log.db", &error);
            io::Error::other(error)
        })
    }
}

/// Enables incremental vacuum in a log that has no tables yet.
fn enable_incremental_vacuum(connection: &Connection) -> rusqlite::Result<()> {
    const INCREMENTAL: i64 = 2;
    if connection.pragma_query_value(None, "auto_vacuum", |row| row.get::<_, i64>(0))? != INCREMENTAL {
        // For an empty file the first statement is enough.
        connection.execute_batch("PRAGMA auto_vacuum = INCREMENTAL; VACUUM;")?;
    }
    Ok(())
}

fn configure(connection: &Connection) -> rusqlite::Result<()> {
    connection.pragma_update(None, "journal_mode", "wal")?;
    connection.pragma_update(None, "synchronous", "full")?;
    // On macOS a plain fsync leaves data in the drive's cache. Elsewhere these settings have no effect.
    connection.pragma_update(None, "fullfsync", 1)?;
    connection.pragma_update(None, "checkpoint_fullfsync", 1)?;
    // The log thread runs checkpoints itself, between transactions and never inside one.
    connection.pragma_update(None, "wal_autocheckpoint", 0)?;
    connection.pragma_update(None, "cache_size", -1024)?;
    // Purged content is overwritten in pages that are written anyway. Secure erase removes whole pages.
    connection.pragma_update(None, "secure_delete", "fast")?;
    // No checkpoint on close either, because the last fsync may have failed.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    connection.busy_timeout(std::time::Duration::from_secs(5))
}

/// Converts an index to SQLite's signed integers. Only the open end of a range is too large for them.
fn sql(index: u64) -> i64 {
    i64::try_from(index).unwrap_or(i64::MAX)
}

fn checked(index: i64, crc: u32, record: &[u8]) -> io::Result<LogEntry> {
    let damaged =
        |what: String| io::Error::new(io::ErrorKind::InvalidData, format!("log entry {index} is damaged: {what}"));
    if crc32fast::hash(record) != crc {
        return Err(damaged("its checksum differs".into()));
    }
    let entry = LogEntry::from_record(record).map_err(|error| damaged(error.to_string()))?;
    if sql(entry.log_id.index) != index {
        return Err(damaged(format!("it holds entry {}", entry.log_id.index)));
    }
    Ok(entry)
}

/// What start-up reads from the log, or writes to it, first.
struct StartupState {
    incarnation: Incarnation,
    is_copy: bool,
    peer_acks: PeerAcks,
    end: Option<LogId>,
}

/// Starts a new incarnation, and reads the end of the log. The incarnation is durable when this returns.
fn begin(path: &Path, connection: &mut Connection, entropy: Entropy) -> Result<StartupState, OpenError> {
    let sqlite = |source| OpenError::from_sqlite(path, source);
    let damaged = |error: &dyn std::fmt::Display| OpenError::from(Damage::new(path, error.to_string()));
    let file = FileId::of(path).map_err(|source| OpenError::File { path: path.to_owned(), source })?;
    let transaction = connection.transaction().map_err(sqlite)?;
    let get = |value| get(&transaction, value).map_err(sqlite)?.map_err(|error| damaged(&error));
    let log_id = |value| get(value)?.map(|bytes| decode::<LogId>(&bytes)).transpose().map_err(|error| damaged(&error));
    let last = last_entry(&transaction).map_err(sqlite)?.map_err(|error| damaged(&error))?.map(|entry| entry.log_id);
    let end = last.max(log_id(Value::Purged)?).max(log_id(Value::Cut)?);
    let incarnation = get(Value::Incarnation)?
        .map(|bytes| decode::<Incarnation>(&bytes))
        .transpose()
        .map_err(|error| damaged(&error))?;
    let known = get(Value::File)?.map(|bytes| decode::<FileId>(&bytes)).transpose().map_err(|error| damaged(&error))?;
    let peer_acks = get(Value::PeerAcks)?.map(|bytes| PeerAcks::from_bytes(&bytes)).transpose();
    let peer_acks = peer_acks.map_err(|error| damaged(&error))?.unwrap_or_default();
    let id = entropy.bytes().map_err(|error| OpenError::File { path: path.to_owned(), source: error.into() })?;
    let incarnation =
        Incarnation { number: incarnation.map_or(0, |incarnation| incarnation.number).saturating_add(1), id };
    put(&transaction, Value::Incarnation, &encode(&incarnation)).map_err(sqlite)?;
    if known.is_none() {
        put(&transaction, Value::File, &encode(&file)).map_err(sqlite)?;
    }
    transaction.commit().map_err(sqlite)?;
    Ok(StartupState { incarnation, is_copy: known.is_some_and(|known| !known.is_same(&file)), peer_acks, end })
}

fn checked_value(key: &str, crc: u32, bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    if value_crc(key, &bytes) != crc {
        return Err(io::Error::new(io::ErrorKind::InvalidData, format!("the value `{key}` of the log is damaged")));
    }
    Ok(bytes)
}

/// Checksum of a value and its key, so that no value can take the place of another.
fn value_crc(key: &str, bytes: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(key.as_bytes());
    crc.update(bytes);
    crc.finalize()
}

/// Verifies every checksum, so that corruption is found before this node votes, and not when a follower needs an entry.
/// The log is purged regularly, so this takes milliseconds, or a second after the heaviest load.
fn check_records(path: &Path, connection: &Connection) -> Result<(), OpenError> {
    let sqlite = |source| OpenError::from_sqlite(path, source);
    let mut statement = connection.prepare("SELECT idx, crc, record FROM entry ORDER BY idx").map_err(sqlite)?;
    let mut rows = statement.query([]).map_err(sqlite)?;
    let mut last = None;
    while let Some(row) = rows.next().map_err(sqlite)? {
        let index: i64 = row.get(0).map_err(sqlite)?;
        let crc: u32 = row.get(1).map_err(sqlite)?;
        let record = row.get_ref(2).map_err(sqlite)?.as_blob().unwrap_or_default();
        checked(index, crc, record).map_err(|error| Damage::new(path, error.to_string()))?;
        if let Some(last) = last.filter(|last| last + 1 != index) {
            return Err(Damage::new(path, format!("log entries between {last} and {index} are missing")).into());
        }
        last = Some(index);
    }
    let mut statement = connection.prepare("SELECT key, crc, bytes FROM value").map_err(sqlite)?;
    let mut rows = statement.query([]).map_err(sqlite)?;
    while let Some(row) = rows.next().map_err(sqlite)? {
        let key: String = row.get(0).map_err(sqlite)?;
        let crc: u32 = row.get(1).map_err(sqlite)?;
        checked_value(&key, crc, row.get(2).map_err(sqlite)?).map_err(|error| Damage::new(path, error.to_string()))?;
    }
    Ok(())
}

/// State of the log thread.
struct Writer {
    clock: Clock,
    connection: Connection,
    committed: Arc<Mutex<Option<Vec<u8>>>>,
    peer_acks: PeerAcks,
    /// Number of fsyncs since the hints (the committed log id and the peer acknowledgements) were written.
    fsyncs_since_hints: u32,
    /// Time at which both were last written.
    hints_written_at: Instant,
    mark: EndMarker,
    /// Last log id on disk.
    end: Option<LogId>,
    checkpoints: Checkpoints,
    erase: SecureErase,
    fault_latch: FaultLatch,
    fsync_times: Histogram,
    latency: FsyncLatency,
}

impl Writer {
    fn run(mut self, queue: &Receiver<LogJob>) {
        let mut jobs = Vec::new();
        let latency = self.latency.clone();
        loop {
            let wait = self.erase.wait(self.clock.monotonic());
            match queue.recv_timeout(wait.map_or(HINTS_INTERVAL, |wait| wait.min(HINTS_INTERVAL))) {
                Ok(first) => {
                    self.erase.worked();
                    jobs.push(first);
                }
                Err(RecvTimeoutError::Timeout) => {
                    if self.erase.wait(self.clock.monotonic()).is_some_and(|wait| wait.is_zero()) {
                        latency.while_busy(|| self.erase_step());
                    }
                    // On a slow disk the next entry is likely to come during an extra fsync, and would wait for it.
                    let since_hints = self.clock.monotonic().duration_since(self.hints_written_at);
                    if latency.slow().is_some_and(|fsync| since_hints < HINTS_INTERVAL + 3 * fsync) {
                        continue;
                    }
                    // The thread is idle, so persist the peer acknowledgements now.
                    match self.peer_acks.take_changed() {
                        Some(bytes) => jobs
                            .push(LogJob { write: Write::Put { value: Value::PeerAcks, bytes }, done: Box::new(drop) }),
                        None => continue,
                    }
                }
                Err(RecvTimeoutError::Disconnected) => return,
            }
            jobs.extend(queue.try_iter().take(LOG_JOBS_MAX));
            let began = self.clock.monotonic();
            if self.fault_latch.reason().is_none()
                && let Err(error) = latency.while_busy(|| self.write_batch(&jobs))
            {
                self.fault_latch.raise("cannot write log.db", &error);
            }
            let took = self.clock.monotonic() - began;
            self.fsync_times.observe(took.as_secs_f64());
            latency.record(took);
            self.fault_latch.set_disk_slow(latency.slow().is_some());
            // Check for a fault again after the fsync: nothing may be acknowledged once any part of the storage has
            // failed.
            let failed = self.fault_latch.reason();
            for job in jobs.drain(..) {
                (job.done)(failed.as_deref().map_or(Ok(()), |reason| Err(io::Error::other(reason))));
            }
            if failed.is_none()
                && let Err(error) = latency.while_busy(|| self.checkpoints.checkpoint_if_due(&self.connection))
            {
                self.fault_latch.raise("cannot write log.db", &error);
            }
        }
    }

    fn erase_step(&mut self) {
        if self.fault_latch.reason().is_some() {
            // Nothing is written any more, so no step is due. Jobs are still answered.
            self.erase = SecureErase::idle();
        } else if let Err(error) = self.erase.step(&self.connection, &self.fault_latch) {
            self.fault_latch.raise("cannot write log.db", &error);
        }
    }

    fn write_batch(&mut self, jobs: &[LogJob]) -> rusqlite::Result<()> {
        let transaction = Transaction::begin(&mut self.connection)?;
        let mut end = self.end;
        for job in jobs {
            match &job.write {
                Write::Append { entries } => {
                    let mut insert = transaction
                        .prepare_cached("INSERT OR REPLACE INTO entry (idx, crc, record) VALUES (?1, ?2, ?3)")?;
                    for entry in entries {
                        let record = entry.to_record();
                        trace_hooks::emit(Step::Logged(&record));
                        insert.execute(params![sql(entry.log_id.index), crc32fast::hash(&record), record])?;
                    }
                    end = end.max(entries.last().map(|entry| entry.log_id));
                }
                Write::Put { value, bytes } => {
                    if *value == Value::Vote {
                        trace_hooks::emit(Step::VoteLogged(bytes));
                    }
                    put(&transaction, *value, bytes)?;
                }
                Write::Truncate { from, cut } => {
                    trace_hooks::emit(Step::Truncated);
                    transaction.write("DELETE FROM entry WHERE idx >= ?1", [sql(*from)])?;
                    if let Some(cut) = cut {
                        put(&transaction, Value::Cut, &encode(cut))?;
                        end = end.max(Some(*cut));
                    }
                    self.erase.schedule();
                }
                Write::Purge { upto, purged } => {
                    trace_hooks::emit(Step::Purged);
                    transaction.write("DELETE FROM entry WHERE idx <= ?1", [sql(*upto)])?;
                    put(&transaction, Value::Purged, purged)?;
                    end = end.max(decode(purged).ok());
                    self.erase.schedule();
                }
            }
        }
        self.fsyncs_since_hints += 1;
        let now = self.clock.monotonic();
        if self.fsyncs_since_hints >= FSYNCS_PER_COMMIT_INDEX
            || now.duration_since(self.hints_written_at) >= HINTS_INTERVAL
        {
            let committed = self.committed.lock().expect("nobody panics while holding this lock").take();
            if let Some(bytes) = committed {
                put(&transaction, Value::Committed, &bytes)?;
            }
            if let Some(bytes) = self.peer_acks.take_changed() {
                put(&transaction, Value::PeerAcks, &bytes)?;
            }
            self.fsyncs_since_hints = 0;
            self.hints_written_at = now;
        }
        transaction.commit()?;
        if end != self.end
            && let Some(end) = end
        {
            self.mark.set(end);
        }
        self.end = end;
        Ok(())
    }
}

/// Reads a value. The inner error says that it is damaged.
fn get(connection: &Connection, value: Value) -> rusqlite::Result<io::Result<Option<Vec<u8>>>> {
    let row = connection
        .find_one("SELECT crc, bytes FROM value WHERE key = ?1", [value.key()], |row| Ok((row.get(0)?, row.get(1)?)))?;
    Ok(row.map(|(crc, bytes)| checked_value(value.key(), crc, bytes)).transpose())
}

fn put(connection: &Connection, value: Value, bytes: &[u8]) -> rusqlite::Result<()> {
    connection.write(
        "INSERT OR REPLACE INTO value (key, crc, bytes) VALUES (?1, ?2, ?3)",
        params![value.key(), value_crc(value.key(), bytes), bytes],
    )
}

/// Reads the last entry. The inner error says that it is damaged.
fn last_entry(connection: &Connection) -> rusqlite::Result<io::Result<Option<LogEntry>>> {
    let row = connection.find_one("SELECT idx, crc, record FROM entry ORDER BY idx DESC LIMIT 1", [], |row| {
        Ok((row.get(0)?, row.get(1)?, row.get::<_, Vec<u8>>(2)?))
    })?;
    Ok(row.map(|(index, crc, record)| checked(index, crc, &record)).transpose())
}

#[cfg(test)]
mod tests;
