//! Tells the owner of an account what has happened to its second factor (docs/adr/0070).
//!
//! The events are synced records, so they also reach devices that were offline. No request deletes one: whoever has
//! broken into the account must not be able to hide the warning from its owner.

use wire::v2::request::SecurityEvent;

use crate::records::Table;
use crate::rule::Context;
use crate::state::State;

const TIMES: Table = Table::new(SecurityEvent::TIMES);
const DEVICES: Table = Table::new(SecurityEvent::DEVICES);

/// Records that `event` has happened to the account `user`. `device` is the device that has caused it, or 0 if it is not
/// one of the owner's.
pub(super) fn record<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    event: SecurityEvent,
    device: u64,
) -> Result<(), S::Error> {
    attribute(state, at, user, event, device)?;
    if at.has_0_2_rules() {
        TIMES.put(state, user, event.number(), at.time_ms)?;
    }
    Ok(())
}

/// Names the device that has caused the latest `event`, so that this device does not warn its user.
pub(super) fn attribute<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    event: SecurityEvent,
    device: u64,
) -> Result<(), S::Error> {
    if at.has_0_2_rules() {
        DEVICES.put(state, user, event.number(), device)?;
    }
    Ok(())
}
