//! `chat alarm history` and `chat alarm erase`: the record of a room's alarms.

use client_core::app::strings;
use client_core::command::{Answer, Command};
use client_core::model::alarm::RollCallSummary;
use client_core::roll_call::{csv_header, csv_lines};
use client_core::sanitize::for_line;
use wire::v2::Code;
use wire::v2::alarm::without_prefix;

use super::args::HistoryArgs;
use super::{roll_call, show};
use crate::client::{Client, unexpected_answer};
use crate::output::{CHAT, Output, warn};
use crate::show::{date_and_time, title};
use crate::{CliError, confirm, json, room};

pub(super) fn run(client: &mut Client, args: &HistoryArgs, out: &mut Output) -> Result<(), CliError> {
    let room = room::alarm_room(client, &args.room)?;
    let listed = match args.number {
        Some(number) => vec![find(client, room, number)?],
        None => all(client, room)?,
    };
    client.fetch_people(listed.iter().flat_map(|one| [one.alarm.sender, one.alarm.by]));
    if args.csv {
        roll_call::print_csv(&csv_header(), out);
    } else if listed.is_empty() && !out.json {
        warn("this room has had no alarm");
    }

    for one in &listed {
        let alarm = one.alarm.wire();
        let text = without_prefix(&one.text, alarm.drill);
        if args.csv {
            let people = roll_call::read(client, room, alarm.number)?.people;
            roll_call::print_csv(&csv_lines(&client.model, room, &alarm, text, &people), out);
            continue;
        }
        out.either(&json::past_alarm(&client.model, room, one), &line(one));
        if args.number.is_some() {
            let list = roll_call::read(client, room, alarm.number)?;
            roll_call::print(&client.model, room, &alarm, &list, out);
        }
    }
    Ok(())
}

pub(super) fn erase(client: &mut Client, room: &str, number: u64, yes: bool, out: &mut Output) -> Result<(), CliError> {
    let room = room::alarm_room(client, room)?;
    let listed = find(client, room, number)?;
    let alarm = listed.alarm.wire();
    if !yes {
        confirm::by_yes(&format!("this roll call would be lost for good: {}", line(&listed)), "erase it")?;
    }
    client.write(Command::erase_roll_call(room, number))?;
    let text = format!("erased the roll call of {}", show::name(&client.model, room, &alarm));
    out.either(&json::done_with_alarm(room, &alarm), &text);
    Ok(())
}

/// All alarms of a room, the oldest first.
fn all(client: &mut Client, room: u64) -> Result<Vec<RollCallSummary>, CliError> {
    let mut listed: Vec<RollCallSummary> = Vec::new();
    loop {
        let (page, more) = page(client, room, listed.last().map_or(0, |oldest| oldest.alarm.number))?;
        listed.extend(page);
        if !more {
            listed.reverse();
            return Ok(listed);
        }
    }
}

fn find(client: &mut Client, room: u64, number: u64) -> Result<RollCallSummary, CliError> {
    let (page, _) = page(client, room, number.saturating_add(1))?;
    page.into_iter().find(|listed| listed.alarm.number == number).ok_or_else(|| {
        let name = title(&client.model, room);
        let text =
            format!("{name} has no roll call with the number {number}: `{CHAT} alarm history {room}` lists them");
        CliError::RefusedWith(Code::NoSuchMessage, text)
    })
}

/// The alarms below the number `before`, and whether there are older ones.
fn page(client: &mut Client, room: u64, before: u64) -> Result<(Vec<RollCallSummary>, bool), CliError> {
    let Answer::RollCalls(page) = client.ask(Command::roll_calls(room, before))? else {
        return Err(unexpected_answer());
    };
    client.warn_if_stale(page.stale);
    Ok((page.roll_calls, page.more))
}

fn line(listed: &RollCallSummary) -> String {
    let alarm = listed.alarm.wire();
    let figures = strings::roll_call_figures(listed.count, listed.total, listed.needs_help);
    // The text comes last, so that it cannot pretend to be one of the figures.
    let text = for_line(&without_prefix(&listed.text, alarm.drill).replace('\n', " "));
    format!("#{:<5} {}  {:<5}  {figures}  {text}", alarm.number, date_and_time(alarm.time_ms), show::kind(alarm.drill))
}
