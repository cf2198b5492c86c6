//! Authorization of session writes, and device expiry.
//!
//! Every session of every dialect acts as a device of its user. From the entry that logs the device out, all writes of
//! the session are refused, whichever node proposed them and however far that node had applied. A password change, an
//! account deletion, and the owner's own request log devices out.
//!
//! A password is checked before anything is proposed. So a write that a password allows names the hash that was used
//! for the check. The write is refused if the account has another hash by now.

use sha2::{Digest, Sha256};
use wire::limits::{DEVICE_NAME_BYTES_MAX, DEVICE_SEEN_MS, DEVICES_PER_COMMAND_MAX};
use wire::replication::command::{Command, Outcome, Refusal};

use super::{Context, Rejection, RuleResult, devices, live};
use crate::state::{Change, Revocation, Rows, State};

/// Applies a write of a session that uses no sequence numbers.
pub(super) fn write_as<S: State>(state: &mut S, at: Context, device: u64, command: &[u8]) -> RuleResult<S> {
    let Some(known) = state.device(device)? else { return Err(Rejection::Refused(Refusal::DeviceGone)) };
    if !known.live {
        // If the account is gone too, that is the more useful reason.
        live(state, known.user)?;
        return Err(Rejection::Refused(Refusal::DeviceGone));
    }
    apply_inner(state, at, known.user, command)
}

/// Applies a write that a password allows. `checked` is the digest of the hash that was used for the check.
pub(super) fn write_with<S: State>(
    state: &mut S,
    at: Context,
    (user, checked): (u64, &[u8; 32]),
    command: &[u8],
) -> RuleResult<S> {
    match state.password_hash(user)? {
        None => Err(Rejection::Refused(Refusal::NoSuchUser)),
        Some(hash) if password_digest(&hash) != *checked => Err(Rejection::Refused(Refusal::PasswordChanged)),
        Some(_) => apply_inner(state, at, user, command),
    }
}

/// Digest that names a stored password hash in the log. The hash has a salt, so the same password has another digest
/// once it is set again.
pub fn password_digest(hash: &str) -> [u8; 32] {
    Sha256::digest(hash).into()
}

fn apply_inner<S: State>(state: &mut S, at: Context, user: u64, command: &[u8]) -> RuleResult<S> {
    match postcard::take_from_bytes::<Command<'_>>(command) {
        // A command above the entry's cluster version is refused, because older builds cannot read it.
        Ok((inner, [])) if inner.user() == Some(user) && inner.cluster_version() <= at.cluster_version => {
            Ok(super::apply(state, at, &inner)?)
        }
        _ => Err(Rejection::Refused(Refusal::Malformed)),
    }
}

/// Logs a legacy client in, as the device that represents its address.
pub(super) fn enter_legacy<S: State>(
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
pub(super) fn seen<S: State>(state: &mut S, at: Context, devices: &[u64]) -> RuleResult<S> {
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
pub(super) fn end_unused<S: State>(state: &mut S, at: Context, devices: &[u64], unused_ms: u64) -> RuleResult<S> {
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
