//! Device expiry: records which devices are in use, and logs out idle ones. A token that has not been used for months
//! may be on a lost device.
//!
//! The state records the use of a device at most once a day. Every node reports the devices that are connected to it,
//! and those that send a token.
//!
//! Every node also scans for idle devices, and the first one to find them logs them out.

use std::time::Duration;

use chat_state::state::Lookup;
use node_base::task;
use node_base::tunables::tunables;
use node_consensus::raft::io::read::Freshness;
use wire::limits::{DEVICE_SEEN_MS, DEVICES_PER_COMMAND_MAX};
use wire::replication::command::{Command, Outcome};
use wire::v2::admin::Setting;

use crate::service::backend::{Backend, Cluster};

/// Delay between batches of expired devices, so that other writes proceed.
const DEVICE_EXPIRY_BATCH_INTERVAL: Duration = Duration::from_secs(1);

impl<C: Cluster> Backend<C> {
    /// Records in the background that a device is in use, unless the last record (`seen_ms`) is younger than
    /// [`DEVICE_SEEN_MS`].
    pub(in crate::service) fn note_use(&self, device: u64, seen_ms: u64) {
        if seen_ms.saturating_add(DEVICE_SEEN_MS) <= self.cluster.now_ms() {
            self.note_uses(vec![device]);
        }
    }

    /// Records in the background that these devices are in use.
    pub(in crate::service) fn note_uses(&self, devices: Vec<u64>) {
        if devices.is_empty() {
            return;
        }
        let backend = self.clone();
        task::spawn(async move {
            for devices in devices.chunks(DEVICES_PER_COMMAND_MAX) {
                if let Err(error) = backend.propose(&Command::DevicesSeen { devices: devices.to_vec() }).await {
                    // The next run, half a day later, records it again.
                    return tracing::debug!(%error, "could not record device activity");
                }
            }
        });
    }
}

/// Logs out devices that were unused for [`idle_max`], as long as the node runs. The first scan comes
/// after a full interval, so that users whose servers were off for a long time can return and find their
/// devices logged in.
pub(in crate::service) async fn expire_idle_devices<C: Cluster>(backend: Backend<C>) {
    let interval = Duration::from_millis(tunables().device_scan_interval_ms);
    let mut ticks = tokio::time::interval_at(backend.clock.now() + interval, interval);
    loop {
        ticks.tick().await;
        while let Some(unused) = idle_max(&backend).await
            && expire_batch(&backend, unused).await
        {
            tokio::time::sleep(DEVICE_EXPIRY_BATCH_INTERVAL).await;
        }
    }
}

/// Time after which an unused device is logged out; `None` for never.
async fn idle_max<C: Cluster>(backend: &Backend<C>) -> Option<Duration> {
    // A stale node may have missed a longer period.
    (backend.cluster.barrier().await != Freshness::Stale).then_some(())?;
    let days = backend.queries.run(|reader| reader.setting(Setting::DeviceDays)).await.ok()?;
    (days != 0).then(|| Duration::from_hours(days * 24))
}

/// Logs out one batch of unused devices. Returns whether there may be more.
pub(in crate::service) async fn expire_batch<C: Cluster>(backend: &Backend<C>, unused: Duration) -> bool {
    let unused_ms = unused.as_millis() as u64;
    let Some(now_ms) = backend.cluster.expiry_ms().await else { return false };
    let before = now_ms.saturating_sub(unused_ms);
    let found = backend.queries.run(move |reader| reader.unused_devices(before, DEVICES_PER_COMMAND_MAX)).await;
    let devices = match found {
        Ok(devices) if !devices.is_empty() => devices,
        _ => return false,
    };
    let count = devices.len();
    match backend.propose(&Command::ExpireDevices { devices, unused_ms }).await {
        Ok(Outcome::Done) => {
            tracing::info!(count, days = unused.as_secs() / (24 * 60 * 60), "logged out idle devices");
            count == DEVICES_PER_COMMAND_MAX
        }
        _ => false,
    }
}
