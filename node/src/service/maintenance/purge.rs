//! Removes the messages of deleted rooms, and of accounts that were deleted with their messages. The deletion itself
//! removes at most one batch, to keep its entry short.
//!
//! Every node does this work, because a command too many changes nothing.

use std::time::Duration;

use node_base::tunables::tunables;
use wire::limits::EXPIRED_MESSAGES_PER_COMMAND_MAX;
use wire::replication::command::{Command, Outcome};

use crate::service::backend::{Backend, Cluster};

/// Delay between batches, so that other writes proceed.
const BATCH_INTERVAL: Duration = Duration::from_millis(500);

/// Messages that one query examines, which takes a few milliseconds.
const SCANNED_AT_ONCE: u32 = 16_384;

/// Purges as long as the node runs.
pub(in crate::service) async fn purge_deleted<C: Cluster>(backend: Backend<C>) {
    loop {
        tokio::time::sleep(Duration::from_millis(tunables().maintenance_poll_ms)).await;
        purge_rooms(&backend).await;
        while erase_account(&backend).await.is_some() {}
    }
}

pub(in crate::service) async fn purge_rooms<C: Cluster>(backend: &Backend<C>) {
    while let Ok(Some(room)) = backend.queries.run(|reader| reader.room_to_purge()).await
        && let Ok(Outcome::Done) = backend.propose(&Command::PurgeRoom { room }).await
    {
        tokio::time::sleep(BATCH_INTERVAL).await;
    }
}

/// Deletes all messages of one account. `None` if there is no such account, or if a step fails.
///
/// In the state that is scanned, the account is deleted and its import has ended, so no later message can be missed.
pub(in crate::service) async fn erase_account<C: Cluster>(backend: &Backend<C>) -> Option<()> {
    let user = backend.queries.run(|reader| reader.account_to_erase()).await.ok()??;
    let erase = |messages: Vec<u64>, is_last| async move {
        let outcome = backend.propose(&Command::EraseMessages { user, messages, is_last }).await;
        matches!(outcome, Ok(Outcome::Done)).then_some(())
    };
    let mut next = Some(0);
    let mut found = Vec::new();
    while let Some(after) = next {
        let scan = backend.queries.run(move |reader| reader.sent_by(user, after, SCANNED_AT_ONCE)).await.ok()?;
        next = scan.next;
        found.extend(scan.found);
        while found.len() > EXPIRED_MESSAGES_PER_COMMAND_MAX {
            let batch = found.drain(..EXPIRED_MESSAGES_PER_COMMAND_MAX).collect();
            erase(batch, false).await?;
            tokio::time::sleep(BATCH_INTERVAL).await;
        }
    }
    erase(found, true).await
}
