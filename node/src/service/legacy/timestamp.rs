//! Timestamp formatting for legacy clients.

use std::fmt;

use node_base::env::utc;

/// Milliseconds since 1970, displayed as ISO 8601 in UTC, with microseconds and without a zone:
/// `2026-11-22T12:07:55.726000`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timestamp(pub(crate) u64);

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        utc(self.0).naive_utc().format("%FT%T%.6f").write_to(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_timestamps_in_utc() {
        let table = [
            (0, "1970-01-01T00:00:00.000000"),
            (951_782_399_999, "2000-02-28T23:59:59.999000"),
            (951_782_400_000, "2000-02-29T00:00:00.000000"),
            (1_077_926_400_000, "2004-02-28T00:00:00.000000"),
            (1_795_349_275_726, "2026-11-22T12:07:55.726000"),
            (4_107_542_399_000, "2100-02-28T23:59:59.000000"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000000"),
            (u64::MAX, "9999-12-31T23:59:59.999000"),
        ];
        for (ms, expected) in table {
            assert_eq!(Timestamp(ms).to_string(), expected);
        }
    }
}
