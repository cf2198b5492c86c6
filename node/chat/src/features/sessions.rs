//! The devices of legacy sessions, and device expiry.

use wire::limits::{DEVICE_NAME_BYTES_MAX, DEVICE_SEEN_MS, DEVICES_PER_COMMAND_MAX};
use wire::replication::command::{Outcome, Refusal};

use super::devices;
use crate::rule::{Context, Rejection, RuleResult, live};
use crate::state::{Change, Revocation, Rows, State};

/// Logs a legacy client in, as the device that represents its address.
pub(crate) fn enter_legacy<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    (device, name): (u64, &str),
) -> RuleResult<S> {
    if device == 0 || name.is_empty() || name.len() > DEVICE_NAME_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    if let Some(device) = state.legacy_device(user, name)? {
        record_use(state, at, device)?;
        return Ok(Outcome::DeviceAdded { device });
    }
    devices::refuse_known_id(state, device)?;
    devices::evict_if_at_limit(state, at, user)?;
    state.write(&Change::LegacyDeviceAdded { id: device, user, name, time_ms: at.time_ms })?;
    Ok(Outcome::DeviceAdded { device })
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
    match state.device(id)? {
        Some(known) if known.live && known.seen_ms.saturating_add(DEVICE_SEEN_MS) <= at.time_ms => {
            state.write(&Change::DeviceSeen { id, name: None, time_ms: at.time_ms })
        }
        _ => Ok(()),
    }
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
