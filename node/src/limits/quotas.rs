//! Per-account and per-subnet rate limits and quotas, and the disk reserve that they protect (ADR 26).

use std::time::Duration;

use crate::fairness::rate::Rate;

/// New accounts from one network: a school that signs up in one lesson behind one address, and some latecomers.
pub const SIGNUP_RATE: Rate = Rate::over(500, 10, 60);

/// New conversations of one account: one with everybody in a small school, and then one every two seconds.
pub const CONVERSATION_RATE: Rate = Rate::over(300, 30, 60);

/// Writes of one account. The burst holds what a device has gathered offline in a day, and the rate is more than people
/// read. Others wait behind such a burst: at three servers with two cores for 30 ms, and for 150 ms if it were 1000.
pub const WRITE_RATE: Rate = Rate::per_second(150, 100);

/// Bytes of text that count as a further write. So 100 writes a second are at most 400 KiB.
pub const TEXT_BYTES_PER_WRITE: usize = 4 << 10;

/// Small requests of one account that every node carries out, such as typing or a choice of people to watch. This is a
/// hundred times what people cause.
pub const REQUEST_RATE: Rate = Rate::per_second(1000, 100);

/// People in a `watch` request that cost as much as one small request.
pub const WATCHED_PER_REQUEST: usize = 16;

/// Beginnings and ends of typing by one person in one conversation that others are notified of.
pub const TYPING_RATE: Rate = Rate::per_second(2, 1);

/// Minimum retry-after for a rate-limited account, so that more than a single request is allowed afterwards.
pub const RETRY_AT_RATE_MIN: Duration = Duration::from_millis(250);

/// Time for which a node remembers that it has counted a conversation as new.
pub const OPENED_KEPT_FOR: Duration = Duration::from_secs(60 * 60);

/// Conversations that it remembers, at some 50 bytes each.
pub const OPENED_COUNT_MAX: usize = 10_000;

/// Default quota of stored text per account: a lifetime of typing. One account alone does not fill a disk.
pub const ACCOUNT_QUOTA_BYTES: u64 = 1 << 30;

/// Bytes of text of one account that are counted in memory before their sum is written to the database.
pub const STORED_TEXT_UNWRITTEN_MAX: i64 = 64 << 10;

/// Accounts whose sums are kept in memory, at some 50 bytes each.
pub const STORED_TEXT_USERS_KNOWN_MAX: usize = 4096;

/// Default disk reserve of the data directory. It holds writes that were already accepted, both WALs, and hours of
/// receipts, logins and deletions.
pub const DISK_RESERVE_BYTES: u64 = 256 << 20;

/// Assumed maximum rate at which a disk fills, in bytes per second. It determines the time of the next disk check.
pub const DISK_FILLED_PER_S_MAX: u64 = 1 << 30;

/// Minimum interval between free space checks.
pub const DISK_CHECK_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// Maximum interval between free space checks.
pub const DISK_CHECK_INTERVAL_MAX: Duration = Duration::from_secs(5);

/// Interval at which a node repeats that its disk is low or slow.
pub const DISK_REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// Interval at which a node repeats a change of its disk state, for [`DISK_REPORT_VALIDITY`].
pub const DISK_CHANGE_REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Time after which a report of a low or slow disk is void if it was not repeated.
pub const DISK_REPORT_VALIDITY: Duration = DISK_REPORT_INTERVAL.saturating_mul(3);

/// Log entries kept for followers that lag while the disk is low: some seconds of a quiet cluster.
pub const LOG_KEPT_ENTRIES_LOW: u64 = 128;
