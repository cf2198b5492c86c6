//! Retention: expiry of old messages by the policy.

use std::time::Duration;

use chat_state::state::Lookup;
use node_base::tunables::tunables;
use wire::replication::command::{Command, Outcome};
use wire::v2::admin::Setting;

use crate::service::backend::{Backend, Cluster};

/// Interval of the message retention job. The retention period is given in days.
const RETENTION_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// Delay after a scan that has failed, for example during an election.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Delay between two batches of one conversation, so that other writes proceed.
const BATCH_INTERVAL: Duration = Duration::from_millis(100);

/// Conversations that one query examines.
const SCANNED_AT_ONCE: u32 = 256;

/// Expires messages as long as the node runs. The first scan comes after [`RETENTION_INTERVAL`], when the clocks have
/// had time to be set, or when somebody has changed the policy or confirmed the date.
pub(in crate::service) async fn enforce_retention<C: Cluster>(backend: Backend<C>) {
    let mut ticks = tokio::time::interval_at(backend.clock.now() + RETENTION_INTERVAL, RETENTION_INTERVAL);
    let mut last_audited = None;
    loop {
        tokio::select! {
            _ = ticks.tick() => {}
            () = policy_changed(&backend, &mut last_audited) => {}
        }
        if expire(&backend).await.is_none() {
            ticks.reset_after(RETRY_INTERVAL);
        }
    }
}

/// Waits for a change of the policy above the row `last_audited` of the audit log, which the first call sets.
async fn policy_changed<C: Cluster>(backend: &Backend<C>, last_audited: &mut Option<u64>) {
    loop {
        let after = last_audited.unwrap_or(0);
        if let Ok((last, has_changed)) = backend.queries.run(move |reader| reader.policy_changed_after(after)).await
            && last_audited.replace(last).is_some()
            && has_changed
        {
            return;
        }
        tokio::time::sleep(Duration::from_millis(tunables().maintenance_poll_ms)).await;
    }
}

/// Expires what is due in all conversations. `None` if a read or a write fails, or if the date is in doubt.
pub(in crate::service) async fn expire<C: Cluster>(backend: &Backend<C>) -> Option<()> {
    let days = backend.queries.run(|reader| reader.setting(Setting::MessageDays)).await.ok()?;
    let now_ms = backend.cluster.expiry_ms().await?;
    let mut next = Some(0);
    while let Some(after) = next {
        let scan =
            backend.queries.run(move |reader| reader.expiring(after, SCANNED_AT_ONCE, now_ms, days)).await.ok()?;
        let mut has_deleted = false;
        for conversation in scan.found {
            // It is refused if another node was faster.
            let command = Command::Expire { conversation, now_ms };
            let outcome = backend.propose(&command).await;
            has_deleted |=
                outcome.inspect_err(|error| tracing::info!(%error, "retention is delayed")).ok()? == Outcome::Done;
        }
        // The same conversations are scanned again, because one command removes only a batch.
        if has_deleted {
            tokio::time::sleep(BATCH_INTERVAL).await;
        } else {
            next = scan.next;
        }
    }
    Some(())
}
