//! The oracle's own model of alarms and roll calls. [`super::alarms`] checks each row against it.

pub(crate) mod alarm;
pub(crate) mod history;
pub(crate) mod people;
pub(crate) mod snapshots;

use wire::v2::alarm::ALARM_PREFIX;

use super::messages::unedited;

/// Whether a text is that of the alert with which the cluster passes on a call for help that nobody in charge can hear.
pub(crate) fn is_call_to_everybody(text: &str) -> bool {
    unedited(text).strip_prefix(ALARM_PREFIX) == Some("🆘")
}
