//! Reads and prints the list of who has answered an alarm.

use client_core::app::strings;
use client_core::command::{Answer, Command};
use client_core::model::Model;
use client_core::model::alarm::{Alarm, AlarmAnswer, RollCall, RollCallEntry};
use client_core::roll_call::{Pages, Progress};
use client_core::sanitize::for_line;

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
            Progress::Replaced => return Err(unexpected_answer()),
        }
    };
    client.warn_if_stale(list.stale);
    client.fetch_people(list.people.iter().map(|entry| entry.by));
    Ok(list)
}

fn read_page(client: &mut Client, room: u64, number: u64, after: u64) -> Result<RollCall, CliError> {
    let Answer::RollCall(page) = client.ask(Command::roll_call(room, number, after))? else {
        return Err(unexpected_answer());
    };
    Ok(*page)
}

/// Prints lines of CSV.
pub(super) fn print_csv(csv: &str, out: &mut Output) {
    for line in csv.lines() {
        // RFC 4180 ends a line with CR LF.
        out.line(&format!("{}\r", for_line(line)));
    }
}

/// Prints the counts, and then one line for each person.
pub(super) fn print(model: &Model, room: u64, alarm: &Alarm, list: &RollCall, out: &mut Output) {
    let stale = if list.stale { " (may be out of date: no majority has confirmed this list)" } else { "" };
    let counts = strings::answered_count(list.count, list.total);
    out.either(&json::roll_call(room, alarm, list), &format!("\n{counts}{stale}"));
    for entry in &list.people {
        out.either(&json::roll_call_entry(model, room, alarm, entry), &line(model, entry));
    }
}

fn line(model: &Model, entry: &RollCallEntry) -> String {
    let answer = AlarmAnswer::from_number(entry.answer);
    // The details precede the name, so that no name can pretend to have any.
    let detail = match answer {
        Some(_) => strings::answered_after(entry.delay_s),
        None if entry.unreachable => strings::UNREACHABLE.tr().to_lowercase(),
        None => String::new(),
    };
    let mut line = format!("{:<10}  {detail:<16}  {}", show::answer(answer), listed(&model.profile(&entry.person)));
    if entry.by != 0 {
        line = format!("{line}, {}", strings::marked_by(&for_line(&model.name(entry.by))));
    }
    if entry.helped {
        line = format!("{line}, {}", strings::HAD_CALLED_FOR_HELP);
    }
    line
}
