//! Retention: deletion of old messages, as far as the settings of all voters allow it ([`Settings`]).
//!
//! The log entry carries the leader's time, and a message is deleted only if it has expired by that time too. Followers
//! do the scanning, so two clocks must agree and one wrong clock deletes nothing. A single-node cluster has only its
//! own clock.

use std::time::Duration;

use wire::limits::EXPIRED_MESSAGES_PER_COMMAND_MAX;
use wire::replication::command::{Command, Outcome};

use crate::raft::monitor::settings::Settings;
use crate::service::backend::{Backend, Cluster};

/// Interval of the message retention job. The retention period is given in days.
const RETENTION_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// Delay between batches of retention deletes, so that other writes proceed: about 1000 messages a second.
const RETENTION_BATCH_INTERVAL: Duration = Duration::from_millis(500);

/// Deletes messages that are older than [`Settings::message_age_max`], as long as the node runs. The first scan comes
/// after [`RETENTION_INTERVAL`], when the clocks have had time to be set, or when an operator has changed the settings.
pub(in crate::service) async fn enforce_retention<C: Cluster>(backend: Backend<C>, settings: Settings) {
    let mut ticks = tokio::time::interval_at(backend.clock.now() + RETENTION_INTERVAL, RETENTION_INTERVAL);
    let mut after = 0;
    loop {
        tokio::select! {
            _ = ticks.tick() => {}
            () = settings.changed() => {}
        }
        while let Some(max_age) = settings.message_age_max().await
            && delete_batch(&backend, max_age, &mut after).await
        {
            tokio::time::sleep(RETENTION_BATCH_INTERVAL).await;
        }
    }
}

/// Deletes one batch of old messages, and moves `after` to the last message that is done. Returns whether to go on.
pub(in crate::service) async fn delete_batch<C: Cluster>(
    backend: &Backend<C>,
    max_age: Duration,
    after: &mut u64,
) -> bool {
    if !backend.cluster.is_second_clock() {
        return false;
    }
    let (age_ms, from) = (max_age.as_millis() as u64, *after);
    let before = backend.clock.unix_ms().saturating_sub(age_ms);
    let found =
        backend.queries.run(move |reader| reader.old_messages(from, before, EXPIRED_MESSAGES_PER_COMMAND_MAX)).await;
    let Ok(found) = found else { return false };
    if !found.messages.is_empty() {
        let wanted = found.messages.len();
        match backend.propose(&Command::ExpireMessages { messages: found.messages, age_ms }).await {
            Ok(Outcome::Deleted { count }) => {
                tracing::info!(count, days = max_age.as_secs() / (24 * 60 * 60), "retention: deleted expired messages");
                // By the leader's clock some of them have not expired yet.
                if (count as usize) < wanted {
                    return false;
                }
            }
            _ => return false,
        }
    }
    *after = found.upto;
    found.more
}
