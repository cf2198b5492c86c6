//! A roll call as a CSV file (RFC 4180), for the records of a school or a ship.

use chrono::{DateTime, Local, SecondsFormat};

use crate::model::Model;
use crate::model::alarm::{Alarm, AlarmAnswer, RollCallEntry};

const HEADER: [&str; 9] =
    ["kind", "room", "raised_at", "name", "username", "answer", "delay_s", "answered_by", "unreachable"];

/// The word for an answer in CSV and JSON. Scripts rely on it, so it is never translated.
#[must_use]
pub fn answer_name(answer: Option<AlarmAnswer>) -> &'static str {
    match answer {
        Some(AlarmAnswer::Safe) => "safe",
        Some(AlarmAnswer::NeedsHelp) => "needs_help",
        Some(AlarmAnswer::OnIt) => "on_it",
        None => "none",
    }
}

/// Sorts people as a reader needs them: those who need help, those without an answer, and the others, each by name.
pub fn sort(people: &mut [RollCallEntry]) {
    people.sort_by_cached_key(|entry| {
        let urgency = match AlarmAnswer::from_number(entry.answer) {
            Some(AlarmAnswer::NeedsHelp) => 0,
            None => 1,
            Some(AlarmAnswer::Safe | AlarmAnswer::OnIt) => 2,
        };
        (urgency, entry.person.nickname.to_lowercase(), entry.person.user)
    });
}

/// Formats the roll call of an alarm in `room`, with a header line and one line for each person.
#[must_use]
pub fn to_csv(model: &Model, room: u64, alarm: &Alarm, people: &[RollCallEntry]) -> String {
    let kind = if alarm.drill { "drill" } else { "alarm" };
    let room_name = model.room(room).map_or("", |room| &room.settings.name);
    let raised_at = raised_at(alarm).to_rfc3339_opts(SecondsFormat::Secs, false);
    let mut csv = line(HEADER);
    for entry in people {
        let answer = AlarmAnswer::from_number(entry.answer);
        let delay_s = if answer.is_some() { entry.delay_s.to_string() } else { String::new() };
        let moderator = model.people.get(&entry.by).map_or("", |person| &person.username);
        let unreachable = if entry.unreachable { "yes" } else { "" };
        let person = &entry.person;
        csv += &line([
            kind,
            room_name,
            &raised_at,
            &person.nickname,
            &person.username,
            answer_name(answer),
            &delay_s,
            moderator,
            unreachable,
        ]);
    }
    csv
}

/// The name to offer for the file, such as `drill-2027-01-04-0930.csv`.
#[must_use]
pub fn file_name(alarm: &Alarm) -> String {
    let kind = if alarm.drill { "drill" } else { "roll-call" };
    format!("{kind}-{}.csv", raised_at(alarm).format("%Y-%m-%d-%H%M"))
}

fn raised_at(alarm: &Alarm) -> DateTime<Local> {
    DateTime::from_timestamp_millis(alarm.time_ms.cast_signed()).unwrap_or_default().with_timezone(&Local)
}

fn line(cells: [&str; HEADER.len()]) -> String {
    cells.map(cell).join(",") + "\r\n"
}

/// Quotes a cell where necessary. People choose their own names, so one that a spreadsheet would run as a formula gets a
/// leading apostrophe (CWE-1236). Some spreadsheets also split cells at semicolons.
fn cell(text: &str) -> String {
    let guard = if text.starts_with(['=', '+', '-', '@']) { "'" } else { "" };
    if text.contains([',', ';', '"', '\r', '\n']) {
        format!("\"{guard}{}\"", text.replace('"', "\"\""))
    } else {
        format!("{guard}{text}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_quoted_and_never_run_as_formulas() {
        assert_eq!(cell("Ann"), "Ann");
        assert_eq!(cell("Lee, \"Al\""), "\"Lee, \"\"Al\"\"\"");
        assert_eq!(cell("=1+1"), "'=1+1");
        assert_eq!(cell("-a;=1"), "\"'-a;=1\"");
    }
}
