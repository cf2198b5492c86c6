//! The phones on which the ntfy app may be sounding its siren (ADR 79).
//!
//! With "Keep alerting for highest priority", the Android app loops a sound from a push of that priority until it gets a
//! `clear`. Later pushes do not stop it. The app has only one siren, so a phone gets its `clear` only when no alarm rings aloud
//! for its user any more.

use std::collections::BTreeMap;

use chat_state::alarm::Alarm;
use wire::limits::ALARM_RINGING_MS;

/// The push that has last started the siren of a phone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Siren {
    /// Id of the user who owns the phone.
    pub(super) user: u64,
    /// Id of the alarm's room.
    pub(super) room: u64,
    /// The cluster's time of the push, in milliseconds since 1970.
    pub(super) pushed_ms: u64,
}

impl Siren {
    /// The id by which ntfy knows the push. Each round has its own, because the app makes no sound for an update.
    pub(super) fn sequence_id(self) -> String {
        format!("alarm-{}-{}", self.room, self.pushed_ms)
    }
}

/// The sirens that were not stopped yet, by the id of their device.
pub(super) type Sirens = BTreeMap<u64, Siren>;

/// Whether an earlier leader may have left sirens sounding for an alarm. It may have failed just before the end, and the cluster
/// may have been without a majority for some time since.
pub(super) fn may_have_left_sirens(alarm: &Alarm, now_ms: u64) -> bool {
    alarm.end.is_none_or(|end| now_ms.abs_diff(end.time_ms) < ALARM_RINGING_MS)
}
