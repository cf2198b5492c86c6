//! Limits and timeouts of administration, monitoring and backups.

use std::time::Duration;

/// Administrators served at once. Further ones wait.
pub const ADMIN_CONNECTIONS_MAX: usize = 8;

/// Bytes of one administrative request.
pub const ADMIN_REQUEST_BYTES_MAX: u64 = 4096;

/// Bytes of the answer to one. The status of a large cluster takes some 100 KB.
pub const ADMIN_ANSWER_BYTES_MAX: u64 = 4 << 20;

/// Idle timeout of an admin connection, for reads and writes. Requests come from programs, and slots are few.
pub const ADMIN_IDLE_TIMEOUT: Duration = Duration::from_secs(2);

/// Time that an administrator waits for an answer, longer than a write is held.
pub const ADMIN_TIMEOUT: Duration = Duration::from_secs(15);

/// How long an exiting node waits for pending admin replies to be sent.
pub const ADMIN_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout for each step of a remote status request: connecting, and the reply.
pub const REMOTE_TIMEOUT: Duration = Duration::from_secs(5);

/// Bytes of such an answer. The list of servers takes some kilobytes.
pub const REMOTE_BYTES_MAX: usize = 256 << 10;

/// Number of fsyncs that `node doctor` times. Their median is not affected by a single slow one.
pub const FSYNC_SAMPLES: usize = 15;

/// Fsync latency above which `node doctor` reports a slow disk. A message waits for two fsyncs, and people notice 100
/// ms.
pub const DOCTOR_FSYNC_SLOW: Duration = Duration::from_millis(50);

/// Data losses after which a server no longer rejoins automatically. Its disk cannot be trusted by then, and each loss
/// leaves old files on it.
pub const LOSSES_MAX: usize = 3;

/// Connections for monitoring that are served at once. Further ones wait.
pub const MONITORING_CONNECTIONS_MAX: usize = 64;

/// Timeout for the request on a monitoring connection. Local programs send it at once, and a silent connection must not
/// block others.
pub const MONITORING_REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Time for a whole connection for monitoring. Each carries one request, and an answer takes milliseconds.
pub const MONITORING_TIMEOUT: Duration = Duration::from_secs(10);

/// Backoff after accepting a monitoring connection has failed.
pub const MONITORING_ACCEPT_BACKOFF: Duration = Duration::from_secs(1);

/// Default interval between scheduled backups.
pub const BACKUP_EVERY: Duration = Duration::from_secs(24 * 60 * 60);

/// Default number of scheduled backups kept: a mistake is noticed within a week.
pub const BACKUPS_KEPT: usize = 7;

/// Maximum delay before a failed backup is retried.
pub const BACKUP_RETRY: Duration = Duration::from_secs(10 * 60);

/// Interval at which a new server checks whether it has anything to back up yet.
pub const BACKUP_FIRST_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between checks whether this server should restart to compact its database.
pub const COMPACTION_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// How long all voters must have been reachable before such a restart. One that came back has caught up by then.
pub const COMPACTION_STABLE_FOR: Duration = Duration::from_secs(10 * 60);

/// Minimum voters for an automatic restart. With fewer, the restart would interrupt service.
pub const COMPACTION_VOTERS_MIN: usize = 3;
