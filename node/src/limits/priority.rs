//! Thread niceness. With fewer CPUs than busy threads, priority goes to the threads that most others wait for: those
//! that receive, order and fsync messages.

/// Niceness of the apply thread. It is low: clients wait for this thread too, and on a machine with other work it must
/// go on.
pub const APPLY_NICE: i32 = 2;

/// Niceness of the threads that read for clients. Long pages for a few would otherwise hold up the messages of all.
pub const QUERY_NICE: i32 = 7;

/// Niceness of the thread that hashes passwords. Somebody who logs in waits a tenth of a second in any case.
pub const PASSWORD_NICE: i32 = 7;

/// Niceness of the thread that makes backups in a server. Nobody waits for them.
pub const BACKUP_NICE: i32 = 15;

/// Niceness of the WAL checkpoint threads. Nobody waits for them.
pub const CHECKPOINT_NICE: i32 = 10;
