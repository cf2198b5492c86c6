//! Roll calls: joining their pages, and the CSV file (RFC 4180) for the records of a school or a ship.

use chrono::{DateTime, Local, SecondsFormat};
use wire::v2::alarm::without_prefix;

use crate::csv;
use crate::model::alarm::{Alarm, AlarmAnswer, RollCall, RollCallEntry};
use crate::model::{Message, Model};

const HEADER: [&str; 12] = [
    "kind",
    "room",
    "raised_at",
    "name",
    "username",
    "answer",
    "delay_s",
    "answered_by",
    "unreachable",
    "text",
    "called_for_help",
    "ended_at",
];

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

/// The pages of one roll call that have arrived.
#[derive(Debug, Default)]
pub struct Pages {
    joined: Option<RollCall>,
}

/// What follows from a page of a roll call.
#[derive(Debug, PartialEq)]
pub enum Progress {
    /// The caller has to ask for the page after the user with this id.
    After(u64),
    /// The whole list, with those who need help first.
    Complete(RollCall),
    /// A newer alarm has replaced that of the earlier pages, which were dropped.
    Replaced,
}

impl Pages {
    /// Adds the next page. Unless the result is [`Progress::After`], the next one has to be a first page.
    pub fn add(&mut self, mut page: RollCall) -> Progress {
        let next = page.people.last().filter(|_| page.more).map(|last| last.person.user);
        if let Some(earlier) = self.joined.take() {
            if earlier.number != page.number {
                return Progress::Replaced;
            }
            page.people.splice(..0, earlier.people);
            page.stale |= earlier.stale;
            // Answers keep arriving between the pages, and the counts must agree with the people below them.
            recount(&mut page);
        }
        if let Some(user) = next {
            self.joined = Some(page);
            return Progress::After(user);
        }
        page.more = false;
        sort(&mut page.people);
        Progress::Complete(page)
    }
}

fn recount(list: &mut RollCall) {
    let answers = || list.people.iter().map(|entry| entry.answer);
    list.total = answers().count() as u64;
    list.count = answers().filter(|&answer| answer != 0).count() as u64;
    list.needs_help = answers().filter(|&answer| answer == AlarmAnswer::NeedsHelp.number()).count() as u64;
}

/// Sorts people as a reader needs them: those who need help, those without an answer, and the others, each by name.
fn sort(people: &mut [RollCallEntry]) {
    people.sort_by_cached_key(|entry| {
        let urgency = match AlarmAnswer::from_number(entry.answer) {
            Some(AlarmAnswer::NeedsHelp) => 0,
            None => 1,
            Some(AlarmAnswer::Safe | AlarmAnswer::OnIt) => 2,
        };
        (urgency, entry.person.nickname.to_lowercase(), entry.person.user)
    });
}

/// What an alarm's message says; `None` if `message` is deleted, or is another one.
#[must_use]
pub fn alarm_text<'m>(alarm: &Alarm, message: &'m Message) -> Option<&'m str> {
    if message.deleted || message.number != alarm.number {
        return None;
    }
    Some(without_prefix(&message.text, alarm.drill))
}

/// Formats the roll call of an alarm in `room`, with a header line and one line for each person. `text` is what the alarm's
/// message says, and is empty if that is not known.
#[must_use]
pub fn to_csv(model: &Model, room: u64, alarm: &Alarm, text: &str, people: &[RollCallEntry]) -> String {
    csv_header() + &csv_lines(model, room, alarm, text, people)
}

/// The first line of [`to_csv`].
#[must_use]
pub fn csv_header() -> String {
    csv::header(&HEADER)
}

/// The other lines of [`to_csv`], so that one file can hold several roll calls.
#[must_use]
pub fn csv_lines(model: &Model, room: u64, alarm: &Alarm, text: &str, people: &[RollCallEntry]) -> String {
    let kind = if alarm.drill { "drill" } else { "alarm" };
    let room_name = model.room(room).map_or("", |room| &room.settings.name);
    let timestamp = |time_ms| local_time(time_ms).to_rfc3339_opts(SecondsFormat::Secs, false);
    let raised_at = timestamp(alarm.time_ms);
    let ended_at = if alarm.is_open() { String::new() } else { timestamp(alarm.ended_ms) };
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    let mut lines = String::new();
    for entry in people {
        let answer = AlarmAnswer::from_number(entry.answer);
        let delay_s = if answer.is_some() { entry.delay_s.to_string() } else { String::new() };
        let moderator = model.people.get(&entry.by).map_or("", |person| &person.username);
        let unreachable = if entry.unreachable { "yes" } else { "" };
        let called_for_help = if entry.helped || answer == Some(AlarmAnswer::NeedsHelp) { "yes" } else { "" };
        let person = &entry.person;
        lines += &csv::line(&[
            kind,
            room_name,
            &raised_at,
            &person.nickname,
            &person.username,
            answer_name(answer),
            &delay_s,
            moderator,
            unreachable,
            &text,
            called_for_help,
            &ended_at,
        ]);
    }
    lines
}

/// The name to offer for the file, such as `drill-2027-01-04-0930.csv`.
#[must_use]
pub fn file_name(alarm: &Alarm) -> String {
    let kind = if alarm.drill { "drill" } else { "roll-call" };
    format!("{kind}-{}.csv", local_time(alarm.time_ms).format("%Y-%m-%d-%H%M"))
}

fn local_time(time_ms: u64) -> DateTime<Local> {
    DateTime::from_timestamp_millis(time_ms.cast_signed()).unwrap_or_default().with_timezone(&Local)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A page with one person.
    fn page(number: u64, user: u64, answer: AlarmAnswer, more: bool) -> RollCall {
        let mut entry = RollCallEntry { answer: answer.number(), ..RollCallEntry::default() };
        entry.person.user = user;
        RollCall { number, people: vec![entry], more, ..RollCall::default() }
    }

    #[test]
    fn pages_are_joined_sorted_and_counted() {
        let mut pages = Pages::default();
        assert_eq!(pages.add(RollCall { stale: true, ..page(9, 1, AlarmAnswer::Safe, true) }), Progress::After(1));
        let Progress::Complete(list) = pages.add(page(9, 2, AlarmAnswer::NeedsHelp, false)) else { panic!() };
        assert_eq!(Vec::from_iter(list.people.iter().map(|entry| entry.person.user)), [2, 1]);
        assert_eq!((list.total, list.count, list.needs_help, list.stale), (2, 2, 1, true));
    }

    #[test]
    fn pages_of_different_alarms_are_not_joined() {
        let mut pages = Pages::default();
        pages.add(page(9, 1, AlarmAnswer::Safe, true));
        assert_eq!(pages.add(page(10, 2, AlarmAnswer::Safe, false)), Progress::Replaced);
    }
}
