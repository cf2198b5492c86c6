//! Removes the messages of deleted rooms. The deletion itself removes only the first batch, to keep its entry short.

use std::time::Duration;

use wire::replication::command::{Command, Outcome};

use crate::service::backend::{Backend, Cluster};

/// Interval at which a node looks for deleted rooms.
const PURGE_INTERVAL: Duration = Duration::from_secs(60);

/// Delay between batches, so that other writes proceed.
const BATCH_INTERVAL: Duration = Duration::from_millis(500);

/// Purges deleted rooms as long as the node runs. Every node does so, because a command too many changes nothing.
pub(in crate::service) async fn purge_deleted_rooms<C: Cluster>(backend: Backend<C>) {
    loop {
        tokio::time::sleep(PURGE_INTERVAL).await;
        while let Ok(Some(room)) = backend.queries.run(|reader| reader.room_to_purge()).await
            && let Ok(Outcome::Done) = backend.propose(&Command::PurgeRoom { room }).await
        {
            tokio::time::sleep(BATCH_INTERVAL).await;
        }
    }
}
