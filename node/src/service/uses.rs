//! Records of which devices are in use, and the logout of unused ones. A token that nobody has used for months may be
//! in the hands of a finder.
//!
//! The state records the use of a device at most once a day. Every node reports the devices that are connected to it,
//! and those that send a token.
//!
//! Every node also searches for devices that were unused for long, and the first one to find them logs them out. The
//! leader's clock stamps the entry. A device is logged out only if it is unused by both clocks, the finder's and the
//! leader's.

use std::time::Duration;

use wire::limits::{DEVICE_SEEN_MS, DEVICES_PER_COMMAND_MAX};
use wire::replication::command::{Command, Outcome, RULE_LEVEL_ENDS};

use super::backend::{Backend, Cluster};
use crate::limits::{DEVICES_LOOK, DEVICES_LOOK_PAUSE};
use crate::raft::settings::Settings;

impl<C: Cluster> Backend<C> {
    /// Records in the background that a device is in use, unless the last record (`seen_ms`) is younger than
    /// [`DEVICE_SEEN_MS`].
    pub(super) fn note_use(&self, device: u64, seen_ms: u64) {
        if seen_ms.saturating_add(DEVICE_SEEN_MS) <= self.clock.unix_ms() {
            self.note_uses(vec![device]);
        }
    }

    /// Records in the background that these devices are in use.
    pub(super) fn note_uses(&self, devices: Vec<u64>) {
        if devices.is_empty() || self.cluster.rules() < RULE_LEVEL_ENDS {
            return;
        }
        let backend = self.clone();
        tokio::spawn(async move {
            for devices in devices.chunks(DEVICES_PER_COMMAND_MAX) {
                if let Err(error) = backend.write(&Command::DevicesSeen { devices: devices.to_vec() }).await {
                    // The next look, half a day later, repeats the record.
                    return tracing::debug!(%error, "the use of devices was not noted");
                }
            }
        });
    }
}

/// Logs out devices that were unused for [`Settings::device_idle_max`], as long as the node runs. The first look happens after
/// [`DEVICES_LOOK`]. Until then people whose servers were off for long can return and find their devices logged in.
pub(super) async fn end_unused<C: Cluster>(backend: Backend<C>, settings: Settings) {
    let mut looks = tokio::time::interval_at(backend.clock.now() + DEVICES_LOOK, DEVICES_LOOK);
    loop {
        looks.tick().await;
        while let Some(unused) = settings.device_idle_max().await
            && look(&backend, unused).await
        {
            tokio::time::sleep(DEVICES_LOOK_PAUSE).await;
        }
    }
}

/// Logs out one batch of unused devices. Returns whether there may be more.
pub(super) async fn look<C: Cluster>(backend: &Backend<C>, unused: Duration) -> bool {
    let unused_ms = unused.as_millis() as u64;
    let before = backend.clock.unix_ms().saturating_sub(unused_ms);
    let found = backend.queries.run(move |reader| reader.unused_devices(before, DEVICES_PER_COMMAND_MAX)).await;
    let devices = match found {
        Ok(devices) if !devices.is_empty() && backend.cluster.rules() >= RULE_LEVEL_ENDS => devices,
        _ => return false,
    };
    let count = devices.len();
    match backend.write(&Command::EndUnused { devices, unused_ms }).await {
        Ok(Outcome::Done) => {
            tracing::info!(count, days = unused.as_secs() / (24 * 60 * 60), "devices that nobody used were logged out");
            count == DEVICES_PER_COMMAND_MAX
        }
        _ => false,
    }
}
