//! Schedules automatic restarts that compact `state.db`.
//!
//! SQLite reuses the space of deleted messages, but the file is only rewritten at start-up, so a long-running server
//! would stay at its peak size. Each voter has its own half-hour maintenance window per day, and restarts only if all
//! other voters have been reachable for a while, so the cluster keeps its majority.

use std::sync::Arc;
use std::time::Duration;

use node_storage::free_space;

use super::running::RunningNode;

/// Interval between checks whether this server should restart to compact its database.
const COMPACTION_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// How long all voters must have been reachable before such a restart. One that came back has caught up by then.
const COMPACTION_STABLE_FOR: Duration = Duration::from_secs(10 * 60);

/// Minimum voters for an automatic restart. With fewer, the restart would interrupt service.
const COMPACTION_VOTERS_MIN: usize = 3;

const HOUR_MS: u64 = 60 * 60 * 1000;

impl RunningNode {
    /// Returns when this server should restart.
    pub async fn wait_for_compaction(self: Arc<Self>) {
        let began_ms = self.clock.unix_ms();
        let mut stable_since_ms = began_ms;
        loop {
            tokio::time::sleep(COMPACTION_CHECK_INTERVAL).await;
            let leadership = &self.consensus.leadership;
            let members = leadership.members().into_iter();
            let mut voters: Vec<u64> = members.filter(|(_, votes)| *votes).map(|(member, _)| member.id).collect();
            voters.sort_unstable();
            let now_ms = self.clock.unix_ms();
            if !voters.iter().all(|&voter| leadership.reaches(voter)) {
                stable_since_ms = now_ms;
            }
            let is_stable = u128::from(now_ms.saturating_sub(stable_since_ms)) >= COMPACTION_STABLE_FOR.as_millis();
            if !is_stable || !in_window(&voters, self.identity.node, began_ms, now_ms) {
                continue;
            }
            let state = self.data.file("state.db");
            // On an error, try again at the next check.
            if let Ok(true) = tokio::task::spawn_blocking(move || free_space::is_worth_vacuuming(&state)).await {
                return;
            }
        }
    }
}

/// Whether `now_ms` lies in the maintenance window of `node`. A server that started in this hour waits for the next
/// day. The second half of the hour is slack for a restart that began at the last moment.
fn in_window(voters: &[u64], node: u64, began_ms: u64, now_ms: u64) -> bool {
    let began = began_ms / HOUR_MS;
    let now = now_ms / HOUR_MS;
    let place = voters.iter().position(|&voter| voter == node);
    let is_first_half = now_ms % HOUR_MS < HOUR_MS / 2;
    voters.len() >= COMPACTION_VOTERS_MIN
        && is_first_half
        && began != now
        && place.is_some_and(|place| now % 24 == place as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_voter_has_its_own_daily_maintenance_window() {
        const DAY_MS: u64 = 24 * HOUR_MS;
        let hours = |voters: &[u64], node| -> Vec<u64> {
            (0..48).filter(|hour| in_window(voters, node, 0, DAY_MS + hour * HOUR_MS + 1)).collect()
        };
        assert_eq!(hours(&[5, 7, 9], 5), [0, 24]);
        assert_eq!(hours(&[5, 7, 9], 9), [2, 26]);
        // One that does not vote, or is needed for the majority, keeps serving.
        assert_eq!((hours(&[5, 7, 9], 8), hours(&[5, 7], 5)), (vec![], vec![]));
        assert!(!in_window(&[5, 7, 9], 7, HOUR_MS, HOUR_MS + 1), "it has just started");
        assert!(!in_window(&[5, 7, 9], 5, 0, DAY_MS + HOUR_MS - 1), "the next server may begin in a moment");
    }
}
