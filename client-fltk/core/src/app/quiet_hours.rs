//! Quiet hours, in which none of the user's devices notifies.

use chrono::{Local, TimeZone as _};
use wire::names::search_key;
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

/// Words for parts of the day in the languages of the clients, which stand before or after the time. Each has the hour at
/// which its twelve hours begin: an evening runs past midnight, and noon begins before 12.
const PARTS_OF_DAY: [(&str, u64); 12] = [
    ("a.m.", 0),
    ("am", 0),
    ("凌晨", 0),
    ("早上", 0),
    ("上午", 0),
    ("午前", 0),
    ("中午", 10),
    ("p.m.", 12),
    ("pm", 12),
    ("下午", 12),
    ("午後", 12),
    ("晚上", 17),
];

/// What separates the hour from the minutes, or follows a full hour.
const AFTER_HOUR: [&str; 7] = [":", ".", "uhr", "h", "点", "时", "時"];

/// Parses a time such as `22:00`, `7`, `6.30`, `0630`, `10 pm`, `22 Uhr` or `下午10:00`, as the minute of the day.
pub fn parse(text: &str) -> Option<u64> {
    // The key has ASCII in place of full-width digits and signs.
    let text = search_key(text).replace(char::is_whitespace, "");
    let (time, part_of_day) = PARTS_OF_DAY
        .iter()
        .find_map(|part @ &(word, _)| Some((text.strip_suffix(word).or(text.strip_prefix(word))?, Some(*part))))
        .unwrap_or((&text, None));

    let digits = ["uhr", "h", "分"].iter().find_map(|unit| time.strip_suffix(unit)).unwrap_or(time);
    let separated = AFTER_HOUR.iter().find_map(|separator| digits.split_once(separator));
    let joined = || digits.split_at_checked(digits.len().checked_sub(2).filter(|&at| at > 0)?);
    let (hour, minute) = separated.or_else(joined).unwrap_or((digits, ""));
    let hour = match (hour.parse::<u64>().ok()?, part_of_day) {
        (hour @ ..=24, None) => hour % 24,
        (hour @ ..=12, Some((_, first))) => (first..first + 12).find(|later| later % 12 == hour % 12)? % 24,
        // People write `晚上22:00`, whereas `13pm` is a typing error.
        (hour @ ..=24, Some((word, first))) if !word.is_ascii() && (first..first + 12).contains(&hour) => hour % 24,
        _ => return None,
    };
    let minute = match minute.len() {
        0 => 0,
        2 => minute.parse::<u64>().ok().filter(|&minute| minute < 60)?,
        _ => return None,
    };
    Some(hour * 60 + minute)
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
            ("22：00", "22:00"),
            ("２２：３０", "22:30"),
            ("下午10:00", "22:00"),
            ("上午7点", "07:00"),
            ("晚上10点30分", "22:30"),
            ("晚上12点", "00:00"),
            ("晚上1点", "01:00"),
            ("晚上22:00", "22:00"),
            ("中午11点30分", "11:30"),
            ("午前0時", "00:00"),
            ("午後10時", "22:00"),
            ("22 Uhr", "22:00"),
            ("6.30 Uhr", "06:30"),
            ("22 h", "22:00"),
            ("22h30", "22:30"),
            ("10:00 p. m.", "22:00"),
            ("10:00\u{202f}PM", "22:00"),
        ] {
            assert_eq!(parse(text).map(clock).as_deref(), Some(time), "{text}");
        }
        assert_eq!(["", "25", "7:60", "7:5", "13pm", "上午13点", "-1", "要", "am"].map(parse), [None; 9]);
    }
}
