//! Rollback detection: skips a random range of change numbers and ids, so that a cursor is valid in one history only.

use wire::replication::command::Outcome;

use crate::rule::RuleResult;
use crate::state::{Change, NextIds, Rows, State};

/// Minimum change numbers skipped at once, as every new leader does; the maximum is twice this. A cluster assigns fewer
/// in half a day of continuous writes. Tied to the cluster version.
const CHANGES_SKIPPED: u64 = 1 << 32;

/// Minimum account and conversation ids skipped in the same case. Nobody creates this many between two backups, and the
/// ids stay short. Tied to the cluster version.
const IDS_SKIPPED: u64 = 1 << 20;

pub(crate) fn skip_numbers<S: State>(state: &mut S, gap_id: &[u8; 16]) -> RuleResult<S> {
    if !state.has_skipped(gap_id)? {
        let next = state.next_ids();
        let after = next.message - 1;
        // The length of the gap is random, because the same copy may be restored twice. Numbers issued after the first
        // gap are then lost too.
        let random = u64::from(u32::from_le_bytes([gap_id[0], gap_id[1], gap_id[2], gap_id[3]]));
        let ids = IDS_SKIPPED + random % IDS_SKIPPED;
        let next = NextIds {
            user: next.user + ids,
            conversation: next.conversation + ids,
            message: next.message + CHANGES_SKIPPED + random,
        };
        state.write(&Change::NumbersSkipped { gap_id, after, next })?;
    }
    Ok(Outcome::Done)
}
