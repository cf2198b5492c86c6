//! Time-based log compaction, which bounds how long a deleted text stays in `log.db` (docs/adr/0049).
//!
//! openraft purges by the number of entries, which takes months on a quiet cluster. So each round also purges what was
//! applied before the previous round. An entry stays for one to two rounds, and a follower that is away for longer gets
//! a snapshot.

use std::time::Duration;

use node_base::env::Clock;
use node_base::tunables::tunables;
use openraft::async_runtime::WatchReceiver as _;

use crate::raft::adapter::Raft;

/// Length of a round. Deleted text must be erased within 24 hours, and two rounds with a restart in between take much
/// less than that.
const ROUND: Duration = Duration::from_secs(4 * 60 * 60);

/// The first round after a start is shorter, so that a server that never runs for a whole round still purges its log.
const FIRST_ROUND: Duration = Duration::from_secs(30 * 60);

/// Purges old entries as long as the node runs.
pub(in crate::raft) async fn purge_old_entries(raft: Raft, clock: Clock) {
    let metrics = raft.metrics();
    let poll_interval = Duration::from_millis(tunables().maintenance_poll_ms);
    let mut round = FIRST_ROUND;
    let mut began_ms = clock.unix_ms();
    let mut applied = metrics.borrow_watched().last_applied;
    loop {
        // This uses the wall clock, because the monotonic clock stops while a laptop sleeps. With `abs_diff`, setting
        // the clock back by any amount makes a round at most three times as long.
        while u128::from(clock.unix_ms().abs_diff(began_ms)) < round.as_millis() {
            tokio::time::sleep(poll_interval).await;
        }
        let upto = std::mem::replace(&mut applied, metrics.borrow_watched().last_applied);
        round = ROUND;
        began_ms = clock.unix_ms();
        tracing::info!(purged_upto = upto.map(|id| id.index), "starting log compaction");
        let Some(upto) = upto.filter(|upto| Some(*upto) > metrics.borrow_watched().purged) else { continue };
        // openraft ignores the request while it builds an earlier snapshot, so it is repeated.
        while metrics.borrow_watched().snapshot < Some(upto) {
            if raft.trigger().snapshot().await.is_err() {
                return;
            }
            tokio::time::sleep(poll_interval).await;
        }
        if raft.trigger().purge_log(upto.index).await.is_err() {
            return;
        }
    }
}
