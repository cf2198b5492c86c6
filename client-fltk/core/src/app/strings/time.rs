//! Times and dates, in the local time zone.
//!
//! The language gives the names and the patterns. The [region](i18n::Region) chooses the clock, and between the two orders of
//! a date. chrono's formatting is not used, because it fails on a pattern that a translator has got wrong.

use chrono::{DateTime, Datelike, Days, Local, NaiveDate, TimeZone, Timelike};
use i18n::{Text, text, tr};

/// The form that stands beside the number of a day, which is the genitive in some languages.
const MONTHS: [Text; 12] = [
    text!(context: "month in a date", "January"),
    text!(context: "month in a date", "February"),
    text!(context: "month in a date", "March"),
    text!(context: "month in a date", "April"),
    text!(context: "month in a date", "May"),
    text!(context: "month in a date", "June"),
    text!(context: "month in a date", "July"),
    text!(context: "month in a date", "August"),
    text!(context: "month in a date", "September"),
    text!(context: "month in a date", "October"),
    text!(context: "month in a date", "November"),
    text!(context: "month in a date", "December"),
];

const SHORT_MONTHS: [Text; 12] = [
    text!(context: "short month in a date", "Jan"),
    text!(context: "short month in a date", "Feb"),
    text!(context: "short month in a date", "Mar"),
    text!(context: "short month in a date", "Apr"),
    text!(context: "short month in a date", "May"),
    text!(context: "short month in a date", "Jun"),
    text!(context: "short month in a date", "Jul"),
    text!(context: "short month in a date", "Aug"),
    text!(context: "short month in a date", "Sep"),
    text!(context: "short month in a date", "Oct"),
    text!(context: "short month in a date", "Nov"),
    text!(context: "short month in a date", "Dec"),
];

const WEEKDAYS: [Text; 7] = [
    text!(context: "weekday", "Monday"),
    text!(context: "weekday", "Tuesday"),
    text!(context: "weekday", "Wednesday"),
    text!(context: "weekday", "Thursday"),
    text!(context: "weekday", "Friday"),
    text!(context: "weekday", "Saturday"),
    text!(context: "weekday", "Sunday"),
];

const SHORT_WEEKDAYS: [Text; 7] = [
    text!(context: "short weekday", "Mon"),
    text!(context: "short weekday", "Tue"),
    text!(context: "short weekday", "Wed"),
    text!(context: "short weekday", "Thu"),
    text!(context: "short weekday", "Fri"),
    text!(context: "short weekday", "Sat"),
    text!(context: "short weekday", "Sun"),
];

/// Converts Unix milliseconds to local time. A value that is out of range becomes the Unix epoch.
pub(super) fn local(ms: u64) -> DateTime<Local> {
    let ms = i64::try_from(ms).unwrap_or(i64::MAX);
    Local.timestamp_millis_opt(ms).single().unwrap_or_else(|| DateTime::UNIX_EPOCH.with_timezone(&Local))
}

fn date(ms: u64) -> NaiveDate {
    local(ms).date_naive()
}

/// Formats a time as `14:02` or `2:02 PM`.
pub fn clock(ms: u64) -> String {
    let time = local(ms);
    with_hour(time.hour().into(), &format!("{:02}", time.minute()))
}

/// Formats the minutes after midnight like [`clock`].
pub fn time_of_day(minutes: u64) -> String {
    with_hour(minutes / 60, &format!("{:02}", minutes % 60))
}

/// `time` is like 2:05, in a region with a 12-hour clock.
fn with_hour(hour: u64, after_hour: &str) -> String {
    if !i18n::region().has_12_hour_clock {
        return format!("{hour:02}:{after_hour}");
    }
    let time = format!("{}:{after_hour}", (hour + 11) % 12 + 1);
    if hour < 12 { tr!("{time} AM", time) } else { tr!("{time} PM", time) }
}

/// English has two orders, depending on the region. Most other languages translate both in the same way.
fn day_and_month(date: NaiveDate, months: &[Text; 12]) -> String {
    let day = date.day();
    let month = months[date.month0() as usize];
    if i18n::region().is_month_first {
        tr!(context: "date", "{month} {day}", month, day)
    } else {
        tr!(context: "date", "{day} {month}", day, month)
    }
}

/// English has two orders, depending on the region. Most other languages translate both in the same way.
fn full_date(date: NaiveDate, months: &[Text; 12]) -> String {
    let day = date.day();
    let month = months[date.month0() as usize];
    let year = date.year();
    if i18n::region().is_month_first {
        tr!(context: "date", "{month} {day}, {year}", month, day, year)
    } else {
        tr!(context: "date", "{day} {month} {year}", day, month, year)
    }
}

/// Joins a day, such as "Today" or "3 November", and a time.
pub fn at_time(date: &str, time: &str) -> String {
    tr!(context: "date", "{date}, {time}", date, time)
}

/// Formats a time for a list, as short as possible: `14:02`, `Mon`, `3 Nov`, `3 Nov 2024`.
pub fn short(ms: u64, now_ms: u64) -> String {
    if date(ms) == date(now_ms) { clock(ms) } else { other_day(ms, now_ms, &SHORT_WEEKDAYS, &SHORT_MONTHS) }
}

/// Formats a day for the line above its first message: `Today`, `Monday`, `3 November`, `3 November 2024`.
pub fn day(ms: u64, now_ms: u64) -> String {
    let then = date(ms);
    let today = date(now_ms);
    if then == today {
        tr!("Today")
    } else if then + Days::new(1) == today {
        tr!("Yesterday")
    } else {
        other_day(ms, now_ms, &WEEKDAYS, &MONTHS)
    }
}

/// Formats a day of the last week as its weekday, and any other as a date, with the year if that is not the present one.
fn other_day(ms: u64, now_ms: u64, weekdays: &[Text; 7], months: &[Text; 12]) -> String {
    let then = date(ms);
    let today = date(now_ms);
    if then > today - Days::new(6) && then < today {
        weekdays[then.weekday().num_days_from_monday() as usize].to_string()
    } else if then.year() == today.year() {
        day_and_month(then, months)
    } else {
        full_date(then, months)
    }
}

/// Whether the two times are on different days.
pub fn is_other_day(earlier_ms: u64, later_ms: u64) -> bool {
    date(earlier_ms) != date(later_ms)
}

/// Formats a full date and time: `Monday, 3 November 2025, 14:02:11`.
pub fn exact(ms: u64) -> String {
    let then = local(ms);
    let weekday = WEEKDAYS[then.weekday().num_days_from_monday() as usize];
    let time = with_hour(then.hour().into(), &format!("{:02}:{:02}", then.minute(), then.second()));
    tr!(context: "date", "{weekday}, {date}, {time}", weekday, date = calendar_day(ms), time)
}

/// Formats a day for the middle of a sentence: `3 November 2025`.
pub fn calendar_day(ms: u64) -> String {
    full_date(date(ms), &MONTHS)
}

/// Formats a time within a few months of now: `3 November, 14:02`.
pub fn day_and_time(ms: u64) -> String {
    at_time(&day_and_month(date(ms), &MONTHS), &clock(ms))
}

/// Milliseconds until local midnight, when the output of [`short`] changes. The result is at least one minute.
pub fn until_midnight(now_ms: u64) -> u64 {
    let next = date(now_ms).succ_opt().and_then(|day| day.and_hms_opt(0, 0, 0));
    let next = next.and_then(|time| Local.from_local_datetime(&time).earliest());
    let next = next.and_then(|time| u64::try_from(time.timestamp_millis()).ok());
    next.unwrap_or(0).saturating_sub(now_ms).max(60_000)
}

/// Parses a date such as `2026-01-31`, adds `later_days`, and returns the start of that local day in Unix milliseconds.
pub fn parse_day(text: &str, later_days: u64) -> Option<u64> {
    let mut numbers = text.trim().split('-').map(|number| number.parse::<u16>().ok());
    let year = numbers.next()??;
    let month = numbers.next()??;
    let day = numbers.next()??;
    let date = chrono::NaiveDate::from_ymd_opt(year.into(), month.into(), day.into())?;
    let date = date.checked_add_days(chrono::Days::new(later_days)).filter(|_| numbers.next().is_none())?;
    // Daylight saving time skips midnight in some countries.
    let start = (0..2).find_map(|hour| date.and_hms_opt(hour, 0, 0)?.and_local_timezone(chrono::Local).earliest())?;
    start.timestamp_millis().try_into().ok()
}

/// The day of a time, as [`parse_day`] reads it in every language.
pub fn typed_day(ms: u64) -> String {
    date(ms).to_string()
}

#[cfg(test)]
mod tests {
    use i18n::{Locale, Region};

    use super::*;

    fn at(text: &str) -> u64 {
        let time = chrono::NaiveDateTime::parse_from_str(text, "%Y-%m-%d %H:%M:%S").unwrap();
        u64::try_from(Local.from_local_datetime(&time).unwrap().timestamp_millis()).unwrap()
    }

    #[test]
    fn formats_relative_times() {
        let now = at("2026-11-27 14:05:00");
        let cases = [
            ("2026-11-27 14:02:11", "14:02", "Today"),
            ("2026-11-26 23:59:00", "Thu", "Yesterday"),
            ("2026-11-23 08:00:00", "Mon", "Monday"),
            ("2026-11-03 08:00:00", "3 Nov", "3 November"),
            ("2025-11-03 08:00:00", "3 Nov 2025", "3 November 2025"),
            // The clock of another device may be ahead.
            ("2026-11-28 08:00:00", "28 Nov", "28 November"),
        ];
        for (time, in_list, above) in cases {
            assert_eq!((short(at(time), now), day(at(time), now)), (in_list.to_owned(), above.to_owned()), "{time}");
        }
        assert_eq!(exact(at("2026-11-27 14:02:11")), "Friday, 27 November 2026, 14:02:11");
        assert!(is_other_day(at("2026-11-26 23:59:59"), at("2026-11-27 00:00:00")));
        assert_eq!(until_midnight(now), (9 * 60 + 55) * 60_000);
        assert_eq!(short(u64::MAX, now), "1 Jan 1970");
    }

    #[test]
    fn region_chooses_the_clock_and_the_order() {
        let region = Region { has_12_hour_clock: true, is_month_first: true, ..Region::NEUTRAL };
        i18n::scoped(Locale { catalogue: None, region }, || {
            let time = at("2026-11-03 14:02:11");
            assert_eq!(short(time, at("2026-12-24 08:00:00")), "Nov 3");
            assert_eq!(day_and_time(time), "November 3, 2:02 PM");
            assert_eq!(exact(time), "Tuesday, November 3, 2026, 2:02:11 PM");
            assert_eq!([0, 11 * 60 + 59, 12 * 60].map(time_of_day), ["12:00 AM", "11:59 AM", "12:00 PM"]);
        });
    }
}
