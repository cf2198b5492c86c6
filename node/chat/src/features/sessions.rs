//! Device records for legacy sessions, and expiry of idle devices.

use serde::{Deserialize, Serialize};
use wire::limits::{DEVICE_NAME_BYTES_MAX, DEVICE_SEEN_MS, DEVICES_PER_COMMAND_MAX};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;

use super::devices;
use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult};
use crate::state::{Change, Revocation, Rows, State};

/// Logs a legacy client in. All legacy clients of a user at one address are one device.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginLegacy<'a> {
    /// Random id for the device, used if there is no device of that name yet.
    pub device: u64,
    /// Name of the device, which holds the address of the client. At most [`DEVICE_NAME_BYTES_MAX`] bytes.
    pub name: &'a str,
}

impl Op for LoginLegacy<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. })
    }

    fn validate(&self) -> bool {
        self.device != 0 && (1..=DEVICE_NAME_BYTES_MAX).contains(&self.name.len())
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let LoginLegacy { device, name } = *self;
        devices::require_no_factor(state, at.user)?;
        if let Some(device) = state.legacy_device(at.user, name)? {
            record_use(state, at, device)?;
            return Ok(Outcome::DeviceAdded { device });
        }
        devices::refuse_known_id(state, device)?;
        devices::evict_if_at_limit(state, at, at.user)?;
        state.write(&Change::LegacyDeviceAdded { id: device, user: at.user, name, time_ms: at.time_ms })?;
        Ok(Outcome::DeviceAdded { device })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Records that devices are in use.
pub(crate) fn seen<S: State>(state: &mut S, at: Context, devices: &[u64]) -> RuleResult<S> {
    refuse_too_many(devices)?;
    for &device in devices {
        record_use(state, at, device)?;
    }
    Ok(Outcome::Done)
}

fn record_use<S: State>(state: &mut S, at: Context, id: u64) -> Result<(), S::Error> {
    let Some(known) = state.device(id)?.filter(|known| known.live) else { return Ok(()) };
    // Administrators want to know when a board fell silent, so each report of one counts.
    let interval_ms = if known.board { 1 } else { DEVICE_SEEN_MS };
    if known.seen_ms.saturating_add(interval_ms) <= at.time_ms {
        state.write(&Change::DeviceSeen { id, name: None, time_ms: at.time_ms })?;
    }
    Ok(())
}

/// Logs out those of the devices that nobody has used for `unused_ms`.
pub(crate) fn end_unused<S: State>(state: &mut S, at: Context, devices: &[u64], unused_ms: u64) -> RuleResult<S> {
    refuse_too_many(devices)?;
    // Use is recorded once a day. A limit below two days would log out devices that are in use.
    if unused_ms < 2 * DEVICE_SEEN_MS {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    for &id in devices {
        if let Some(known) = state.device(id)?
            && known.live
            && known.seen_ms.saturating_add(unused_ms) <= at.time_ms
        {
            devices::log_out(state, at, known.user, id, Revocation::Unused)?;
        }
    }
    Ok(Outcome::Done)
}

fn refuse_too_many<E>(devices: &[u64]) -> Result<(), Rejection<E>> {
    if devices.len() <= DEVICES_PER_COMMAND_MAX { Ok(()) } else { Err(Rejection::Refused(Refusal::Malformed)) }
}
