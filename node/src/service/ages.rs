//! Retention: deletion of old messages, as far as the settings of all voters allow it ([`Settings`]).
//!
//! The entry has the leader's time, and a message is deleted only if it is old by that time too. So the other nodes look
//! for old messages, and not the leader: one clock that is wrong deletes nothing. A server that is alone
//! has only its own clock.

use std::time::Duration;

use wire::limits::OLD_MESSAGES_PER_COMMAND_MAX;
use wire::replication::command::{Command, Outcome, RULE_LEVEL_AGES};

use super::backend::{Backend, Cluster};
use crate::limits::{AGES_LOOK, AGES_LOOK_PAUSE};
use crate::raft::settings::Settings;

/// Deletes messages that are older than [`Settings::message_age_max`], as long as the node runs. The first look comes
/// after [`AGES_LOOK`], when the clocks have had time to be set, or when an operator has changed the settings.
pub(super) async fn keep_deleting<C: Cluster>(backend: Backend<C>, settings: Settings) {
    let mut looks = tokio::time::interval_at(backend.clock.now() + AGES_LOOK, AGES_LOOK);
    let mut after = 0;
    loop {
        tokio::select! {
            _ = looks.tick() => {}
            () = settings.changed() => {}
        }
        while let Some(kept) = settings.message_age_max().await
            && look(&backend, kept, &mut after).await
        {
            tokio::time::sleep(AGES_LOOK_PAUSE).await;
        }
    }
}

/// Deletes one batch of old messages, and moves `after` to the last message that is done. Returns whether to go on.
pub(super) async fn look<C: Cluster>(backend: &Backend<C>, kept: Duration, after: &mut u64) -> bool {
    if backend.cluster.rules() < RULE_LEVEL_AGES || !backend.cluster.is_second_clock() {
        return false;
    }
    let (age_ms, from) = (kept.as_millis() as u64, *after);
    let before = backend.clock.unix_ms().saturating_sub(age_ms);
    let found =
        backend.queries.run(move |reader| reader.old_messages(from, before, OLD_MESSAGES_PER_COMMAND_MAX)).await;
    let Ok(found) = found else { return false };
    if !found.messages.is_empty() {
        let wanted = found.messages.len();
        match backend.write(&Command::DeleteOld { messages: found.messages, age_ms }).await {
            Ok(Outcome::Deleted { count }) => {
                tracing::info!(count, days = kept.as_secs() / (24 * 60 * 60), "old messages were deleted");
                // By the leader's clock some of them are still young.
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
