//! Reads and prints the list of who has answered an alarm.

use client_core::app::strings;
use client_core::command::{Answer, Command};
use client_core::model::Model;
use client_core::model::alarm::{Alarm, AlarmAnswer, RollCall, RollCallEntry};
use client_core::roll_call::{Pages, Progress};
use client_core::sanitize::for_line;
use wire::v2::Code;

use super::show;
use crate::client::{Client, unexpected_answer};
use crate::output::Output;
use crate::show::listed;
use crate::{CliError, json};

/// Reads all pages of the roll call of the alarm with this `number`. Those who need help come first.
pub(super) fn read(client: &mut Client, room: u64, number: u64) -> Result<RollCall, CliError> {
    let mut pages = Pages::default();
    let mut after = 0;
    let list = loop {
        match pages.add(read_page(client, room, number, after)?) {
            Progress::After(user) => after = user,
            Progress::Complete(list) => break list,
            Progress::Replaced => return Err(replaced()),
        }
    };
    client.warn_if_stale(list.stale);
    client.fetch_people(list.people.iter().map(|entry| entry.by));
    Ok(list)
}

fn read_page(client: &mut Client, room: u64, number: u64, after: u64) -> Result<RollCall, CliError> {
    let Answer::RollCall(page) = client.ask(Command::roll_call(room, after))? else { return Err(unexpected_answer()) };
    if page.number < number {
        return Err(CliError::Unreachable("this server does not know the alarm yet: try again".to_owned()));
    }
    if page.number > number {
        return Err(replaced());
    }
    Ok(*page)
}

fn replaced() -> CliError {
    CliError::RefusedWith(Code::Outdated, "a newer alarm has just replaced this one: repeat the command".to_owned())
}

/// Prints the counts, and then one line for each person.
pub(super) fn print(model: &Model, room: u64, alarm: &Alarm, list: &RollCall, out: &mut Output) {
    let stale = if list.stale { " (may be out of date: no majority has confirmed this list)" } else { "" };
    let counts = strings::answered_count(list.count, list.total);
    out.either(&json::roll_call(room, alarm, list), &format!("\n{counts}{stale}"));
    for entry in &list.people {
        out.either(&json::roll_call_entry(model, room, alarm, entry), &line(model, alarm, entry));
    }
}

fn line(model: &Model, alarm: &Alarm, entry: &RollCallEntry) -> String {
    let answer = AlarmAnswer::from_number(entry.answer);
    // The details precede the name, so that no name can pretend to have any.
    let detail = match answer {
        Some(_) => strings::answered_after(entry.delay_s),
        None if entry.unreachable && alarm.is_open() => strings::UNREACHABLE.tr().to_lowercase(),
        None => String::new(),
    };
    let mut line = format!("{:<10}  {detail:<16}  {}", show::answer(answer), listed(&model.profile(&entry.person)));
    if entry.by != 0 {
        line = format!("{line}, {}", strings::marked_by(&for_line(&model.name(entry.by))));
    }
    line
}
