//! Numbers of used and free pages in a database.

use rusqlite::Connection;

/// Free bytes in `state.db` above which a start rewrites it, if they are over half of the file.
const STATE_FREE_BYTES_MAX: u64 = 16 << 20;

/// Pages of a database file.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pages {
    /// Size of one page.
    bytes: u32,
    count: u32,
    free: u32,
}

impl Pages {
    /// Asks SQLite about the database of a connection.
    pub(crate) fn within(connection: &Connection) -> Option<Pages> {
        let pragma = |name| connection.pragma_query_value(None, name, |row| row.get(0)).ok();
        Some(Pages { bytes: pragma("page_size")?, count: pragma("page_count")?, free: pragma("freelist_count")? })
    }

    /// Bytes that deletions have freed.
    pub(crate) fn free_bytes(self) -> u64 {
        u64::from(self.bytes) * u64::from(self.free)
    }

    /// Bytes of all other pages.
    pub(crate) fn used_bytes(self) -> u64 {
        u64::from(self.bytes) * u64::from(self.count - self.free)
    }

    /// Whether more than half of the file is free, and enough of it that rewriting the file is worth the work.
    pub(crate) fn are_mostly_free(self) -> bool {
        self.free_bytes() > STATE_FREE_BYTES_MAX && self.free > self.count / 2
    }
}
