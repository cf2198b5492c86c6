//! Quiet hours, in which none of the user's devices notifies.

use chrono::{Local, TimeZone as _};
use wire::v2::notify::{QuietPeriod, zone_number};
use wire::v2::request::QuietHours;

use super::strings;
use crate::command::Command;
use crate::model::Model;

/// The user's quiet hours, if there are any.
pub fn of(model: &Model) -> Option<QuietPeriod> {
    Some(model.record(QuietPeriod::TABLE, 0)).filter(|&value| value != 0).map(QuietPeriod::from_record)
}

/// Whether `now_ms` since 1970 is within the user's quiet hours.
pub(super) fn is_quiet(model: &Model, now_ms: u64) -> bool {
    let Some(stored) = of(model) else { return false };
    let here = stored.with_offset(offset_seconds(now_ms));
    // If the offsets differ, either the clocks have changed, or the user has since used a device in another zone.
    let has_clock_changed = here != stored && stored.zone != 0 && stored.zone == zone_number(&zone_name());
    if has_clock_changed { here.contains(now_ms) } else { stored.contains(now_ms) }
}

/// Command that sets quiet hours. `start` and `end` are minutes after local midnight, and equal ones turn them off.
pub fn set(start: u64, end: u64, now_ms: u64) -> Command {
    let offset = QuietPeriod { start, end, offset: 0, zone: 0 }.with_offset(offset_seconds(now_ms)).offset;
    Command::set_quiet_hours(QuietHours { start, end, offset, seq: 0, zone: &zone_name() })
}

/// Command that moves quiet hours into this device's time zone, so that they follow journeys. `None` if they are in it.
///
/// Another zone with the same offset is left alone. Otherwise two devices that name one place differently would replace
/// each other's record all day.
pub(super) fn follow_time_zone(model: &Model, now_ms: u64) -> Option<Command> {
    let stored = of(model)?;
    let has_moved = stored.with_offset(offset_seconds(now_ms)) != stored;
    let lacks_zone = stored.zone == 0 && !zone_name().is_empty();
    (has_moved || lacks_zone).then(|| set(stored.start, stored.end, now_ms))
}

/// Seconds by which this device's local time is ahead of UTC.
fn offset_seconds(now_ms: u64) -> i32 {
    Local.timestamp_millis_opt(now_ms as i64).single().map_or(0, |now| now.offset().local_minus_utc())
}

/// IANA name of this device's time zone; empty if it is unknown.
fn zone_name() -> String {
    // The variable overrides the system's zone for `offset_seconds`, but the library would ignore it.
    match std::env::var("TZ").as_deref().map(|value| value.trim_start_matches(':')) {
        Ok("/etc/localtime") | Err(_) => iana_time_zone::get_timezone().unwrap_or_default(),
        Ok(name_or_path) => name_or_path.rsplit("zoneinfo/").next().unwrap_or_default().to_owned(),
    }
}

/// Parses a time such as `22:00`, `7`, `6.30`, `0630` or `10 pm`, as the minute of the day.
pub fn parse(text: &str) -> Option<u64> {
    let text = text.to_ascii_lowercase().replace(' ', "");
    let (digits, half) = text.split_at(text.trim_end_matches(['a', 'p', 'm']).len());
    let joined = || digits.split_at_checked(digits.len().checked_sub(2).filter(|&at| at > 0)?);
    let (hour, minute) = digits.split_once([':', '.']).or_else(joined).unwrap_or((digits, "00"));
    let hour = match (hour.parse::<u64>().ok()?, half) {
        (hour @ ..=24, "") => hour % 24,
        (hour @ 1..=12, "am") => hour % 12,
        (hour @ 1..=12, "pm") => hour % 12 + 12,
        _ => return None,
    };
    Some(hour * 60 + minute.parse::<u64>().ok().filter(|&number| number < 60 && minute.len() == 2)?)
}

/// A minute of the day as `22:00`, which [`parse`] reads in every language.
pub fn clock(minute: u64) -> String {
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

/// `22:00 to 07:00`, or `Off`.
pub fn summary(model: &Model) -> String {
    of(model).map_or_else(
        || strings::OFF.to_string(),
        |hours| strings::time_range(&strings::time_of_day(hours.start), &strings::time_of_day(hours.end)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_people_write_them() {
        for (text, time) in [
            (" 22:05", "22:05"),
            ("7", "07:00"),
            ("6.30", "06:30"),
            ("630", "06:30"),
            ("10 PM", "22:00"),
            ("12am", "00:00"),
            ("24:00", "00:00"),
        ] {
            assert_eq!(parse(text).map(clock).as_deref(), Some(time), "{text}");
        }
        assert_eq!(["", "25", "7:60", "7:5", "13pm", "-1", "要", "am"].map(parse), [None; 8]);
    }
}
