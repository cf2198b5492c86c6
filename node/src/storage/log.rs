//! `log.db`: Raft's log and the few values that must survive beside it. Only the log thread writes to it.
//!
//! All jobs that arrive during a flush are written in the next transaction, so one flush serves all of them. The
//! callback of a job runs only after its transaction is on disk (`synchronous=FULL`). Every record and value carries a
//! CRC-32 of its content. So damage is found when it is read, and not when replicas disagree.
//!
//! [`super::checkpoints`] keeps the write-ahead log short.
//!
//! The first error is final, wherever in the storage it occurs. The thread raises the [`Alarm`], and answers every
//! later job with that error. A log that failed to flush once cannot promise anything any more. The kernel may have
//! dropped unwritten pages, and may call the next flush a success.
//!
//! For the same reason each start first moves the whole write-ahead log into the database. That writes and flushes
//! again what an earlier process may have left in the kernel's memory only.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use prometheus_client::metrics::histogram::Histogram;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, params};
use wire::replication::entry::LogId;
use wire::replication::rpc::{Life, Vote};
use wire::replication::{decode, encode};

use super::checkpoints::Checkpoints;
use super::disk_trouble::{Alarm, DAMAGED, Damage, is_foreign_content, is_other_shape};
use super::entry::LogEntry;
use super::latency::FsyncLatency;
use super::mark::{FileId, Mark};
use super::peer_promises::Promises;
use super::rows::Prepared as _;
use super::schema;
use super::sweep::Sweep;
use super::transaction::Transaction;
use super::wal;
use super::wal::wal_path;
use crate::env::{Clock, Entropy};
use crate::limits::{FLUSHES_PER_COMMITTED, HINTS_PAUSE, LOG_JOBS_MAX};
use crate::times::times;
use crate::witness::{self, Step};

/// Callback of a job. It runs once the effects of the job are on disk, or with the error that prevented that.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// Values beside the entries, by their key in table `value`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Value {
    /// Vote that this node has given.
    Vote,
    /// Last log id known to be committed. It is a hint for restarts, and written with one flush in many.
    Committed,
    /// The last purged log id.
    Purged,
    /// Epoch of this node as a writer.
    Epoch,
    /// Identity of the process that has the log open.
    Life,
    /// Identity of the file `log.db`; see [`super::mark`].
    File,
    /// Place at which a leader's log has replaced this one: the leader's id, and the last index before the cut.
    Cut,
    /// Promises of the other members; see [`super::peer_promises`].
    Promises,
}

impl Value {
    fn key(self) -> &'static str {
        match self {
            Value::Vote => "vote",
            Value::Committed => "committed",
            Value::Purged => "purged",
            Value::Epoch => "epoch",
            Value::Life => "life",
            Value::File => "file",
            Value::Cut => "cut",
            Value::Promises => "promises",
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
    #[error(transparent)]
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
         older one, or log.db-wal was removed. Messages may be missing that people were told are stored. Nothing was \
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
    /// The system refused a thread.
    #[error("cannot start the log thread: {0}")]
    Thread(io::Error),
}

/// Advice for a server whose newest data is gone. The text continues a condition.
pub const LOST: &str = "and a majority of the other servers runs, remove this one there with `node members remove` and let \
                        this machine join as a new one with an empty data directory. Keep the old directory until the \
                        cluster serves again. `--trust-data` starts from it all the same. It gives up what this directory lacks, and what only \
                        this directory has, so copy it before";

/// The end of a log in words.
pub fn place(end: &Option<LogId>) -> String {
    end.map_or_else(|| "its beginning".to_owned(), |end| format!("entry {}", end.index))
}

impl OpenError {
    /// Converts an error of SQLite about `path`. Damage has a variant of its own.
    fn from_sqlite(path: &Path, source: rusqlite::Error) -> Self {
        if is_foreign_content(&source) || is_other_shape(&source) {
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
/// Methods that read return the error of SQLite, or an error of kind `InvalidData` for damaged content. Either raises
/// the alarm.
#[derive(Debug, Clone)]
pub struct LogStore {
    jobs: SyncSender<LogJob>,
    committed: Arc<Mutex<Option<Vec<u8>>>>,
    reader: Arc<Mutex<Connection>>,
    promises: Promises,
    life: Life,
    is_copy: bool,
    path: PathBuf,
    alarm: Alarm,
    flushes: Histogram,
    latency: FsyncLatency,
}

const FORMAT: i64 = 2;

const ENTRIES: &str = "CREATE TABLE entry (idx INTEGER PRIMARY KEY, crc INTEGER NOT NULL, record BLOB NOT NULL);";

const VALUES: &str =
    "CREATE TABLE value (key TEXT PRIMARY KEY, crc INTEGER NOT NULL, bytes BLOB NOT NULL) WITHOUT ROWID;
     PRAGMA user_version = 2;";

impl LogStore {
    /// Opens or creates `log.db`, and starts its thread. The thread reports failures to `alarm`, and stops writing when
    /// anybody has raised it. With `trusted`, a log that lacks entries is accepted as it is.
    ///
    /// # Errors
    /// [`OpenError`] if the file cannot be opened, is damaged, lacks entries that were on disk (unless `trusted`), or
    /// was written by a newer release.
    pub fn open_as(
        path: &Path,
        alarm: Alarm,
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
        if tables != 0 && ours < 2 {
            return Err(OpenError::Foreign { path: path.to_owned() });
        }
        if tables == 0 {
            give_back_free_pages(&writer).map_err(sqlite)?;
        }
        configure(&writer).map_err(sqlite)?;
        // The module's documentation gives the reason for this checkpoint. No other connection exists yet, so nothing
        // can be busy.
        writer.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(())).map_err(sqlite)?;
        match writer.query_row("PRAGMA user_version", [], |row| row.get::<_, i64>(0)).map_err(sqlite)? {
            0 => writer.execute_batch(&format!("BEGIN; {ENTRIES} {VALUES} COMMIT;")).map_err(sqlite)?,
            1 => add_checksums(&mut writer).map_err(sqlite)?,
            FORMAT => check_records(path, &writer)?,
            found => return Err(OpenError::Newer { path: path.to_owned(), found, known: FORMAT }),
        }
        give_back_free_pages(&writer).map_err(sqlite)?;
        let Begun { life, is_copy, promises, end } = begin(path, &mut writer, entropy)?;
        let (mut mark, was) = Mark::open(path);
        match was.filter(|was| end < Some(*was)) {
            Some(was) if !trusted => return Err(OpenError::Older { path: path.to_owned(), end, was }),
            // The old mark is not true any more.
            Some(_) => mark.set(end.unwrap_or(LogId { term: 0, node: 0, index: 0 })),
            None => {}
        }
        let reader = Connection::open(path).map_err(sqlite)?;
        configure(&reader).map_err(sqlite)?;
        let checkpointer = Connection::open(path).map_err(sqlite)?;
        configure(&checkpointer).map_err(sqlite)?;
        // The names of new files must survive a loss of power, too.
        schema::sync_directory(path).map_err(file)?;
        let committed = Arc::new(Mutex::new(None));
        let (jobs, queue) = sync_channel(LOG_JOBS_MAX);
        let checkpoints = Checkpoints::start("log-checkpoint", "log.db", &mut writer, checkpointer, alarm.clone());
        let checkpoints = checkpoints.map_err(OpenError::Thread)?;
        let (flushes, latency) = (times(), FsyncLatency::new(clock));
        // The threads are detached. They end with the last handle, and everything that was answered by then is on disk.
        let writer = Writer {
            clock,
            connection: writer,
            committed: committed.clone(),
            promises: promises.clone(),
            unhinted: 0,
            hinted: clock.monotonic(),
            mark,
            end,
            checkpoints,
            sweep: Sweep::new(),
            alarm: alarm.clone(),
            flushes: flushes.clone(),
            latency: latency.clone(),
        };
        std::thread::Builder::new().name("log".into()).spawn(move || writer.run(&queue)).map_err(OpenError::Thread)?;
        let (reader, path) = (Arc::new(Mutex::new(reader)), path.to_owned());
        Ok(LogStore { jobs, committed, reader, promises, life, is_copy, path, alarm, flushes, latency })
    }

    /// Times of the flushes to disk.
    pub fn flushes(&self) -> &Histogram {
        &self.flushes
    }

    /// Recent fsync latency.
    pub fn latency(&self) -> &FsyncLatency {
        &self.latency
    }

    /// The promises of the other members, as this node remembers them.
    pub fn promises(&self) -> &Promises {
        &self.promises
    }

    /// Identity of the process that has this log open.
    pub fn life(&self) -> Life {
        self.life
    }

    /// Whether `log.db` is another file than the one that last held all promises. That is so after a copy.
    pub fn is_copy(&self) -> bool {
        self.is_copy
    }

    /// Notes that the open file holds all promises.
    pub fn settle(&self, done: Done) {
        match FileId::of(&self.path) {
            Ok(file) => self.put(Value::File, encode(&file), done),
            Err(error) => done(Err(error)),
        }
    }

    /// Appends entries. An entry replaces an older one at the same index.
    pub fn append(&self, entries: Vec<LogEntry>, done: Done) {
        self.send(Write::Append { entries }, done);
    }

    /// Stores a value beside the entries.
    pub fn put(&self, value: Value, bytes: Vec<u8>, done: Done) {
        self.send(Write::Put { value, bytes }, done);
    }

    /// Notes the committed log id. It is written with one flush in [`FLUSHES_PER_COMMITTED`], and lost if the process
    /// ends before that.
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
            (error.0.done)(Err(io::Error::other("the log thread is gone")));
        }
    }

    /// Reads a value as it was last flushed.
    pub fn get(&self, value: Value) -> io::Result<Option<Vec<u8>>> {
        let checked = self.with_reader(|reader| get(reader, value))?;
        checked.inspect_err(|error| self.alarm.raise("log.db", error))
    }

    /// The last flushed entry.
    pub fn last(&self) -> io::Result<Option<LogEntry>> {
        self.with_reader(last_entry)?.inspect_err(|error| self.alarm.raise("log.db", error))
    }

    /// Index of the oldest flushed entry.
    pub fn first_index(&self) -> io::Result<Option<u64>> {
        let first = self.with_reader(|reader| {
            reader.prepare_cached("SELECT min(idx) FROM entry")?.query_row([], |row| row.get::<_, Option<i64>>(0))
        })?;
        // A negative index is damage, and the checks at the start look for that.
        Ok(first.and_then(|first| u64::try_from(first).ok()))
    }

    /// Reads flushed entries in order, up to `bytes_max` of weight but at least one. Returns whether it stopped at that
    /// bound.
    pub fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<(Vec<LogEntry>, bool)> {
        let mut entries = Vec::new();
        let (mut damage, mut stopped) = (None, false);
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
                self.alarm.raise("log.db", &error);
                Err(error)
            }
        }
    }

    /// Starts the log anew after `applied` if it holds another entry at that index.
    ///
    /// That is so when a copy of the state was installed at the start. The entry here was then never committed, and
    /// openraft would have dropped it.
    pub fn agree_with(&self, applied: Option<LogId>) -> io::Result<()> {
        let Some(applied) = applied else { return Ok(()) };
        let index = applied.index;
        let (here, _) = self.read(index..index.saturating_add(1), usize::MAX)?;
        if here.first().is_none_or(|entry| entry.log_id == applied) {
            return Ok(());
        }
        tracing::warn!(index, "the log held another entry than the state: it begins anew after it");
        self.stored(|done| self.purge(u64::MAX, encode(&applied), done))
    }

    /// Starts the log anew after an entry that the state contains, with a vote of its term. Blocks on the disk.
    pub fn begin_anew(&self, after: LogId, vote: Vote) -> io::Result<()> {
        self.stored(|done| self.put(Value::Vote, encode(&vote), done))?;
        self.stored(|done| self.purge(u64::MAX, encode(&after), done))
    }

    /// Begins a job and waits until its effects are on disk.
    fn stored(&self, begin: impl FnOnce(Done)) -> io::Result<()> {
        let (done, answer) = sync_channel(1);
        begin(Box::new(move |result| drop(done.send(result))));
        answer.recv().map_err(io::Error::other)?
    }

    /// Raises the alarm because the log lacks an entry that it must hold, and returns the error.
    pub fn entry_missing(&self, index: u64) -> io::Error {
        self.damaged(format!("log entry {index} is missing"))
    }

    /// Raises the alarm because the content is not what was written, and returns the error.
    pub fn damaged(&self, detail: String) -> io::Error {
        let damage = Damage::new(&self.path, detail);
        self.alarm.raise("log.db", &damage);
        io::Error::new(io::ErrorKind::InvalidData, damage)
    }

    fn with_reader<T>(&self, read: impl FnOnce(&Connection) -> rusqlite::Result<T>) -> io::Result<T> {
        read(&self.reader.lock().expect("nobody panics while holding this lock")).map_err(|error| {
            self.alarm.raise("cannot read log.db", &error);
            io::Error::other(error)
        })
    }
}

/// Makes SQLite give free pages back in steps. The log of an earlier release is rewritten once for that, which is fast
/// because it is short.
fn give_back_free_pages(connection: &Connection) -> rusqlite::Result<()> {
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
    // On macOS an ordinary flush leaves data in the drive's memory. Elsewhere these settings have no effect.
    connection.pragma_update(None, "fullfsync", 1)?;
    connection.pragma_update(None, "checkpoint_fullfsync", 1)?;
    // The log thread runs checkpoints itself, between flushes and never inside one.
    connection.pragma_update(None, "wal_autocheckpoint", 0)?;
    connection.pragma_update(None, "cache_size", -1024)?;
    // Purged content is overwritten in pages that are written anyway. [`super::sweep`] removes whole pages.
    connection.pragma_update(None, "secure_delete", "fast")?;
    // There is no checkpoint at the end either, because the last flush may have failed.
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

/// Facts that a start reads, and writes, before anything else.
struct Begun {
    life: Life,
    is_copy: bool,
    promises: Promises,
    end: Option<LogId>,
}

/// Begins a new life of this log, and reads its end. The life is on disk when this returns.
fn begin(path: &Path, connection: &mut Connection, entropy: Entropy) -> Result<Begun, OpenError> {
    let sqlite = |source| OpenError::from_sqlite(path, source);
    let damaged = |error: &dyn std::fmt::Display| OpenError::from(Damage::new(path, error.to_string()));
    let file = FileId::of(path).map_err(|source| OpenError::File { path: path.to_owned(), source })?;
    let transaction = connection.transaction().map_err(sqlite)?;
    let get = |value| get(&transaction, value).map_err(sqlite)?.map_err(|error| damaged(&error));
    let log_id = |value| get(value)?.map(|bytes| decode::<LogId>(&bytes)).transpose().map_err(|error| damaged(&error));
    let last = last_entry(&transaction).map_err(sqlite)?.map_err(|error| damaged(&error))?.map(|entry| entry.log_id);
    let end = last.max(log_id(Value::Purged)?).max(log_id(Value::Cut)?);
    let life = get(Value::Life)?.map(|bytes| decode::<Life>(&bytes)).transpose().map_err(|error| damaged(&error))?;
    let known = get(Value::File)?.map(|bytes| decode::<FileId>(&bytes)).transpose().map_err(|error| damaged(&error))?;
    let promises = get(Value::Promises)?.map(|bytes| Promises::from_bytes(&bytes)).transpose();
    let promises = promises.map_err(|error| damaged(&error))?.unwrap_or_default();
    let id = entropy.bytes().map_err(|error| OpenError::File { path: path.to_owned(), source: error.into() })?;
    let life = Life { incarnation: life.map_or(0, |life| life.incarnation).saturating_add(1), id };
    put(&transaction, Value::Life, &encode(&life)).map_err(sqlite)?;
    if known.is_none() {
        put(&transaction, Value::File, &encode(&file)).map_err(sqlite)?;
    }
    transaction.commit().map_err(sqlite)?;
    Ok(Begun { life, is_copy: known.is_some_and(|known| !known.is_same(&file)), promises, end })
}

/// Upgrades format 1, whose values had no checksums.
fn add_checksums(connection: &mut Connection) -> rusqlite::Result<()> {
    let transaction = connection.transaction()?;
    let values = transaction
        .prepare("SELECT key, bytes FROM value")?
        .query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?
        .collect::<rusqlite::Result<Vec<(String, Vec<u8>)>>>()?;
    transaction.execute_batch(&format!("DROP TABLE value; {VALUES}"))?;
    for (key, bytes) in values {
        let crc = value_crc(&key, &bytes);
        transaction.execute("INSERT INTO value (key, crc, bytes) VALUES (?1, ?2, ?3)", params![key, crc, bytes])?;
    }
    transaction.commit()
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

/// Reads everything once, so that damage is found before this node votes, and not when a follower needs an entry. The
/// log is purged, so this takes milliseconds, or a second after the heaviest load.
fn check_records(path: &Path, connection: &Connection) -> Result<(), OpenError> {
    let sqlite = |source| OpenError::from_sqlite(path, source);
    let mut statement = connection.prepare("SELECT idx, crc, record FROM entry ORDER BY idx").map_err(sqlite)?;
    let mut rows = statement.query([]).map_err(sqlite)?;
    let mut last = None;
    while let Some(row) = rows.next().map_err(sqlite)? {
        let (index, crc): (i64, u32) = (row.get(0).map_err(sqlite)?, row.get(1).map_err(sqlite)?);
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
        let (key, crc): (String, u32) = (row.get(0).map_err(sqlite)?, row.get(1).map_err(sqlite)?);
        checked_value(&key, crc, row.get(2).map_err(sqlite)?).map_err(|error| Damage::new(path, error.to_string()))?;
    }
    Ok(())
}

/// State of the log thread.
struct Writer {
    clock: Clock,
    connection: Connection,
    committed: Arc<Mutex<Option<Vec<u8>>>>,
    promises: Promises,
    /// Flushes since the committed log id and the promises were written.
    unhinted: u32,
    /// Time at which both were last written.
    hinted: Instant,
    mark: Mark,
    /// Last log id on disk.
    end: Option<LogId>,
    checkpoints: Checkpoints,
    sweep: Sweep,
    alarm: Alarm,
    flushes: Histogram,
    latency: FsyncLatency,
}

impl Writer {
    fn run(mut self, queue: &Receiver<LogJob>) {
        let (mut jobs, latency) = (Vec::new(), self.latency.clone());
        loop {
            let wait = self.sweep.wait(self.clock.monotonic());
            match queue.recv_timeout(wait.map_or(HINTS_PAUSE, |wait| wait.min(HINTS_PAUSE))) {
                Ok(first) => {
                    self.sweep.worked();
                    jobs.push(first);
                }
                Err(RecvTimeoutError::Timeout) => {
                    if self.sweep.wait(self.clock.monotonic()).is_some_and(|wait| wait.is_zero()) {
                        latency.while_busy(|| self.sweep_up());
                    }
                    // On a slow disk the next entry is likely to come during an extra fsync, and would wait for it.
                    let since_hints = self.clock.monotonic().duration_since(self.hinted);
                    if latency.slow().is_some_and(|fsync| since_hints < HINTS_PAUSE + 3 * fsync) {
                        continue;
                    }
                    // No job is under way, so the promises of the others can be written now.
                    match self.promises.take_changed() {
                        Some(bytes) => jobs
                            .push(LogJob { write: Write::Put { value: Value::Promises, bytes }, done: Box::new(drop) }),
                        None => continue,
                    }
                }
                Err(RecvTimeoutError::Disconnected) => return,
            }
            jobs.extend(queue.try_iter().take(LOG_JOBS_MAX));
            let began = self.clock.monotonic();
            if self.alarm.reason().is_none()
                && let Err(error) = latency.while_busy(|| self.flush(&jobs))
            {
                self.alarm.raise("cannot write log.db", &error);
            }
            let took = self.clock.monotonic() - began;
            self.flushes.observe(took.as_secs_f64());
            latency.record(took);
            self.alarm.set_disk_slow(latency.slow().is_some());
            // The alarm is checked again after the flush, because nothing may be promised once any part of the storage
            // has failed.
            let failed = self.alarm.reason();
            for job in jobs.drain(..) {
                (job.done)(failed.as_deref().map_or(Ok(()), |reason| Err(io::Error::other(reason))));
            }
            if failed.is_none()
                && let Err(error) = latency.while_busy(|| self.checkpoints.tend(&self.connection))
            {
                self.alarm.raise("cannot write log.db", &error);
            }
        }
    }

    fn sweep_up(&mut self) {
        if self.alarm.reason().is_some() {
            // Nothing is written any more, so no step is due. Jobs are still answered.
            self.sweep = Sweep::idle();
        } else if let Err(error) = self.sweep.step(&self.connection, &self.alarm) {
            self.alarm.raise("cannot write log.db", &error);
        }
    }

    fn flush(&mut self, jobs: &[LogJob]) -> rusqlite::Result<()> {
        let transaction = Transaction::begin(&mut self.connection)?;
        let mut end = self.end;
        for job in jobs {
            match &job.write {
                Write::Append { entries } => {
                    let mut insert = transaction
                        .prepare_cached("INSERT OR REPLACE INTO entry (idx, crc, record) VALUES (?1, ?2, ?3)")?;
                    for entry in entries {
                        let record = entry.to_record();
                        witness::show(Step::Logged(&record));
                        insert.execute(params![sql(entry.log_id.index), crc32fast::hash(&record), record])?;
                    }
                    end = end.max(entries.last().map(|entry| entry.log_id));
                }
                Write::Put { value, bytes } => {
                    if *value == Value::Vote {
                        witness::show(Step::VoteLogged(bytes));
                    }
                    put(&transaction, *value, bytes)?;
                }
                Write::Truncate { from, cut } => {
                    witness::show(Step::Truncated);
                    transaction.write("DELETE FROM entry WHERE idx >= ?1", [sql(*from)])?;
                    if let Some(cut) = cut {
                        put(&transaction, Value::Cut, &encode(cut))?;
                        end = end.max(Some(*cut));
                    }
                    self.sweep.stir();
                }
                Write::Purge { upto, purged } => {
                    witness::show(Step::Purged);
                    transaction.write("DELETE FROM entry WHERE idx <= ?1", [sql(*upto)])?;
                    put(&transaction, Value::Purged, purged)?;
                    end = end.max(decode(purged).ok());
                    self.sweep.stir();
                }
            }
        }
        self.unhinted += 1;
        let now = self.clock.monotonic();
        if self.unhinted >= FLUSHES_PER_COMMITTED || now.duration_since(self.hinted) >= HINTS_PAUSE {
            let committed = self.committed.lock().expect("nobody panics while holding this lock").take();
            if let Some(bytes) = committed {
                put(&transaction, Value::Committed, &bytes)?;
            }
            if let Some(bytes) = self.promises.take_changed() {
                put(&transaction, Value::Promises, &bytes)?;
            }
            (self.unhinted, self.hinted) = (0, now);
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

/// Changes a log over another connection.
#[cfg(test)]
pub(crate) fn tamper(path: &Path, sql: &str) {
    Connection::open(path).unwrap().execute_batch(sql).unwrap();
}

#[cfg(test)]
mod tests;
