//! What has happened to the account's second factor, and which of that this device still has to warn of.

use i18n::tr;
use wire::v2::request::SecurityEvent;

use super::{Model, Record};
use crate::limits::DAY_MS;

/// Table that maps the number of each event to the time of the last one that needs no warning on this device.
///
/// It is stored like the synced tables, but never leaves the device. Otherwise an intruder could dismiss the owner's warning.
pub(super) const DISMISSED: &str = "local_dismissed_security_events";

/// Age after which an event no longer causes a warning, for example on a new device.
const WARNING_MS_MAX: u64 = 14 * DAY_MS;

/// The events that cause a warning, the most urgent first. The other two log the devices out, which tells the user.
const ALARMING: [SecurityEvent; 2] = [SecurityEvent::FactorRemoved, SecurityEvent::WrongCode];

/// An event that the user has to be warned of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SecurityWarning {
    /// What has happened.
    pub event: SecurityEvent,
    /// When it has happened, in Unix milliseconds.
    pub time_ms: u64,
}

impl SecurityWarning {
    /// Says in one sentence what has happened. `date` is the formatted time.
    #[must_use]
    pub fn describe(self, date: &str) -> String {
        match self.event {
            SecurityEvent::WrongCode => tr!("Somebody entered your password, but a wrong code, on {date}.", date),
            SecurityEvent::FactorEnrolled => tr!("On {date}, two-factor authentication was turned on.", date),
            SecurityEvent::FactorRemoved | SecurityEvent::FactorReset => {
                tr!("Two-factor authentication was turned off on {date}.", date)
            }
        }
    }
}

impl Model {
    /// When an event last happened, in Unix milliseconds; `None` if it never did.
    #[must_use]
    pub fn security_event_ms(&self, event: SecurityEvent) -> Option<u64> {
        Some(self.records.get(SecurityEvent::TIMES, event.number())).filter(|&time_ms| time_ms != 0)
    }

    /// The recent events that this device has not caused, and that the user has not dismissed here. The most urgent is first.
    pub fn security_warnings(&self, now_ms: u64) -> impl Iterator<Item = SecurityWarning> {
        ALARMING.into_iter().filter_map(move |event| {
            let time_ms = self.security_event_ms(event)?;
            let is_recent = now_ms.saturating_sub(time_ms) < WARNING_MS_MAX;
            let is_dismissed = self.records.get(DISMISSED, event.number()) == time_ms;
            (is_recent && !is_dismissed).then_some(SecurityWarning { event, time_ms })
        })
    }
}

/// The local record that ends the warning about the event with this number and time.
pub(crate) fn dismissal(event: u64, time_ms: u64) -> Record {
    Record { table: DISMISSED.to_owned(), key: event, value: time_ms }
}
