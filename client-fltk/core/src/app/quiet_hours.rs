//! Quiet hours, in which none of the user's devices notifies.

use chrono::{Local, TimeZone as _};
use wire::v2::request::QuietHours;

use super::strings;
use crate::command::Command;
use crate::model::Model;

/// The user's quiet hours, if there are any.
pub fn of(model: &Model) -> Option<QuietHours> {
    Some(model.record(QuietHours::TABLE, 0)).filter(|&value| value != 0).map(QuietHours::from_record)
}

/// Command that sets quiet hours. `start` and `end` are minutes after local midnight, and equal ones turn them off.
pub fn set(start: u64, end: u64, now_ms: u64) -> Command {
    Command::set_quiet_hours(QuietHours { start, end, offset: offset(now_ms), seq: 0 })
}

/// Command that moves quiet hours into this device's time zone, so that they follow summer time and journeys. `None` if
/// they are in it.
pub(super) fn follow_time_zone(model: &Model, now_ms: u64) -> Option<Command> {
    let old = of(model).filter(|old| old.offset != offset(now_ms))?;
    Some(set(old.start, old.end, now_ms))
}

fn offset(now_ms: u64) -> u64 {
    let seconds = Local.timestamp_millis_opt(now_ms as i64).single().map_or(0, |now| now.offset().local_minus_utc());
    (seconds / 60).rem_euclid(QuietHours::DAY as i32) as u64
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

/// A minute of the day, as `22:00`.
pub fn clock(minute: u64) -> String {
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

/// `22:00 to 07:00`, or `Off`.
pub fn summary(model: &Model) -> String {
    of(model).map_or_else(|| strings::OFF.to_owned(), |hours| format!("{} to {}", clock(hours.start), clock(hours.end)))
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
