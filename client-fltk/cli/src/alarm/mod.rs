//! `chat alarm`: raises, answers, shows and ends alarms (docs/adr/0079).

mod args;
mod history;
mod raise;
mod roll_call;
mod show;
mod signals;
mod wait;
pub(crate) mod watch;

use client_core::app::describe::alarms::about;
use client_core::command::{Answer, Command};
use client_core::model::alarm::{Alarm, AlarmAnswer, AlarmMode};
use client_core::model::{LinkState, Message, Model, RoomSettings};
use client_core::sanitize::for_line;
use wire::v2::Code;

pub(crate) use args::AlarmCommand;
use args::{AnswerArgs, SetArgs};

use crate::client::Client;
use crate::output::{CHAT, Output, warn};
use crate::show::{room_label, title};
use crate::{CliError, json, room};

/// Runs a command. The argument of `open` says whether other programs may use the profile meanwhile.
pub(crate) fn run(
    command: AlarmCommand,
    open: impl Fn(bool) -> Result<Client, CliError>,
    out: &mut Output,
) -> Result<(), CliError> {
    let connected = || {
        let mut client = open(false)?;
        client.connect()?;
        client.wait_for_room_settings()?;
        Ok::<_, CliError>(client)
    };
    match command {
        // Waiting can take half an hour, in which the user may well want to see the roll call or end the alarm.
        AlarmCommand::Raise(args) => raise::run(&args, || open(args.wait), out),
        AlarmCommand::Answer(args) => answer(&mut connected()?, &args, out),
        AlarmCommand::Status { room, csv: false } => status(&mut open(false)?, room.as_deref(), out),
        AlarmCommand::Status { room, csv: true } => print_csv(&mut connected()?, room.as_deref(), out),
        AlarmCommand::History(args) => history::run(&mut connected()?, &args, out),
        AlarmCommand::Erase { room, number, yes } => history::erase(&mut connected()?, &room, number, yes, out),
        AlarmCommand::End { room, number } => end(&mut connected()?, room.as_deref(), number, out),
        AlarmCommand::Set(args) => set(&mut connected()?, &args, out),
    }
}

/// Finds the latest alarm of `room`, or without one the only open alarm. Returns the id of its room too.
fn select(client: &Client, room: Option<&str>, number: Option<u64>) -> Result<(u64, Alarm), CliError> {
    let model = &client.model;
    let (id, alarm) = match room {
        Some(room) => {
            let id = room::alarm_room(client, room)?;
            (id, model.alarm(id).ok_or_else(|| no_alarm(model, id))?)
        }
        None => only_open_alarm(model)?,
    };
    require_number(model, id, &alarm, number)?;
    Ok((id, alarm))
}

/// Fails if the user has named another alarm than the room's latest.
fn require_number(model: &Model, room: u64, latest: &Alarm, number: Option<u64>) -> Result<(), CliError> {
    let Some(number) = number.filter(|&number| number != latest.number) else { return Ok(()) };
    let text = format!(
        "the latest alarm in {} has the number {}, not {number}: `{CHAT} alarm status {room}` shows it",
        title(model, room),
        latest.number
    );
    Err(CliError::RefusedWith(Code::Outdated, text))
}

fn only_open_alarm(model: &Model) -> Result<(u64, Alarm), CliError> {
    let open = Vec::from_iter(model.open_alarms());
    match open[..] {
        [only] => Ok(only),
        [] => Err(CliError::RefusedWith(
            Code::NoSuchMessage,
            format!("no alarm is open: `{CHAT} alarm status ROOM` shows the last one of a room"),
        )),
        _ => {
            let lines = open.iter().map(|(id, alarm)| format!("\n  '#{id}'  {}", show::heading(model, *id, alarm)));
            Err(CliError::Usage(format!("several alarms are open; name the room of one:{}", String::from_iter(lines))))
        }
    }
}

fn no_alarm(model: &Model, room: u64) -> CliError {
    CliError::RefusedWith(Code::NoSuchMessage, format!("{} has had no alarm that you can see", title(model, room)))
}

fn answer(client: &mut Client, args: &AnswerArgs, out: &mut Output) -> Result<(), CliError> {
    let (room, given) = args.room_and_answer();
    let (id, mut alarm) = select(client, room, None)?;
    let answer = answer_for_mode(&alarm, given)?;
    match args.number {
        // The servers let "on it" cover just the alerts up to an earlier one, and count a call for help in any case.
        Some(number) if answer != AlarmAnswer::Safe && (alarm.oldest_alert()..alarm.number).contains(&number) => {
            alarm.number = number;
        }
        number => require_number(&client.model, id, &alarm, number)?,
    }
    // Without a number, the user may not have seen all alerts that the answer covers.
    if args.number.is_none() && alarm.earlier > 0 {
        let text = fetch_text_and_names(client, id, &alarm).unwrap_or_default();
        let earlier = earlier_alerts(client, id, &alarm);
        show::warn_of_alerts(&client.model, &alarm, &text, &earlier);
    }
    let (command, who) = match &args.member {
        Some(name) => {
            let member = room::person(client, name.trim_prefix('@'))?;
            let command = if args.helped && answer == AlarmAnswer::Safe {
                Command::mark_as_helped(id, alarm.number, member.user)
            } else {
                Command::answer_alarm_for(id, alarm.number, member.user, answer)
            };
            (command, for_line(&member.username))
        }
        None => (Command::answer_alarm(id, alarm.number, answer), "you".to_owned()),
    };
    client.write(command)?;
    let name = show::name(&client.model, id, &alarm);
    out.either(
        &json::done_with_alarm(id, &alarm),
        &format!("answered {name} for {who}: {}", show::answer(Some(answer))),
    );
    Ok(())
}

/// The answer to send. A roll call has no default, because a wrong "safe" would stop the search for somebody.
fn answer_for_mode(alarm: &Alarm, given: Option<AlarmAnswer>) -> Result<AlarmAnswer, CliError> {
    let problem = match (AlarmMode::from_number(alarm.mode), given) {
        (Some(mode), Some(answer)) if mode.answers().contains(&answer) => return Ok(answer),
        (Some(AlarmMode::FirstAnswer), None) => return Ok(AlarmAnswer::OnIt),
        (Some(AlarmMode::FirstAnswer), Some(_)) => "this alarm is not a roll call: answer with on-it",
        (Some(AlarmMode::RollCall), _) => "this alarm is a roll call: answer with safe or help",
        (None, _) => "this kind of alarm is newer than this program: upgrade it, or answer in the browser",
    };
    Err(CliError::Usage(problem.to_owned()))
}

fn end(client: &mut Client, room: Option<&str>, number: Option<u64>, out: &mut Output) -> Result<(), CliError> {
    let (id, alarm) = select(client, room, number)?;
    client.write(Command::end_alarm(id, alarm.number))?;
    let name = show::name(&client.model, id, &alarm);
    let text = if alarm.is_open() { format!("ended {name}") } else { format!("{name} had already ended") };
    out.either(&json::done_with_alarm(id, &alarm), &text);
    if alarm.mode == AlarmMode::RollCall.number()
        && let Ok(Answer::RollCall(calls)) = client.ask(Command::calls_for_help(id))
        && calls.needs_help > 0
    {
        let names = Vec::from_iter(calls.people.iter().map(|call| for_line(&call.person.username)));
        warn(format!("still marked as needing help: {}", names.join(", ")));
    }
    Ok(())
}

fn status(client: &mut Client, room: Option<&str>, out: &mut Output) -> Result<(), CliError> {
    client.connect_or_use_local()?;
    client.wait_for_room_settings()?;
    let alarms = match room {
        Some(room) => {
            let id = room::alarm_room(client, room)?;
            Vec::from_iter(client.model.alarm(id).map(|alarm| (id, alarm)))
        }
        None => Vec::from_iter(client.model.open_alarms()),
    };
    for (position, (id, alarm)) in alarms.iter().enumerate() {
        if position > 0 && !out.json {
            out.line("");
        }
        let text = fetch_text_and_names(client, *id, alarm);
        show::print_details(&client.model, *id, alarm, text.as_deref(), out);
        let earlier = earlier_alerts(client, *id, alarm);
        show::print_earlier_alerts(&client.model, *id, alarm, &earlier, out);
    }

    match alarms[..] {
        [(id, alarm)] if client.model.may_manage_alarm(id) => match roll_call::read(client, id, alarm.number) {
            Err(CliError::RefusedWith(Code::NoSuchMessage, _)) => warn("its roll call was erased"),
            list => roll_call::print(&client.model, id, &alarm, &list?, out),
        },
        [] if !out.json => {
            warn(if room.is_some() { "this room has had no alarm that you can see" } else { "no alarm is open" });
        }
        _ => {}
    }
    Ok(())
}

/// Fetches the names of the people in an alarm, and returns the text of its message if that is available.
fn fetch_text_and_names(client: &mut Client, room: u64, alarm: &Alarm) -> Option<String> {
    client.fetch_people([alarm.sender, alarm.by]);
    let message = if client.model.link.state == LinkState::Online {
        client.message(room, alarm.number).ok()??
    } else {
        client.model.conversations.get(&room)?.messages.get(&alarm.number)?.clone()
    };
    client_core::roll_call::alarm_text(alarm, &message).map(str::to_owned)
}

/// The messages of the alerts that are open with `alarm`, the newest first, as far as they are available.
fn earlier_alerts(client: &mut Client, room: u64, alarm: &Alarm) -> Vec<Message> {
    if alarm.earlier == 0 || client.model.link.state != LinkState::Online {
        return Vec::new();
    }
    let Ok(Answer::Messages { mut messages, .. }) = client.ask(Command::alerts(room)) else { return Vec::new() };
    messages.retain(|message| message.number < alarm.number);
    messages.sort_by_key(|message| std::cmp::Reverse(message.number));
    client.fetch_people(messages.iter().map(|message| message.sender));
    messages
}

fn print_csv(client: &mut Client, room: Option<&str>, out: &mut Output) -> Result<(), CliError> {
    let (id, alarm) = select(client, room, None)?;
    let list = roll_call::read(client, id, alarm.number)?;
    let text = fetch_text_and_names(client, id, &alarm).unwrap_or_default();
    roll_call::print_csv(&client_core::roll_call::to_csv(&client.model, id, &alarm, &text, &list.people), out);
    Ok(())
}

fn set(client: &mut Client, args: &SetArgs, out: &mut Output) -> Result<(), CliError> {
    let (id, old) = room::any_room(client, &args.room)?;
    let mode = args.mode();
    let silent = args.is_silent(old.silent)? && mode.is_some();
    client.write(Command::set_alarms(id, mode, silent))?;

    // An administrator need not be a member, so the model may not have the room.
    let new = RoomSettings { alarm_mode: mode.map_or(0, AlarmMode::number), silent, ..old };
    let name = room_label(&new.name);
    out.done(&match about(&new) {
        Some(about) => format!("{name} is an alarm room. {about}\nTest it with `{CHAT} alarm raise {id} --drill`."),
        None => format!("{name} has no alarms"),
    });
    Ok(())
}
