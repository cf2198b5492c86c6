//! What `chat tail` prints about alarms. The messages do not show it reliably: a bot's alarm has no prefix, anybody can type
//! one, and a call for help has no message at all.

use std::collections::{BTreeMap, BTreeSet};

use client_core::command::{Answer, Command};
use client_core::model::Message;
use client_core::model::alarm::{Alarm, AlarmMode, RollCallEntry};
use client_core::roll_call::alarm_text;
use wire::v2::alarm::HELP_TABLE;

use super::show;
use crate::client::Client;
use crate::output::Output;
use crate::show::listed;
use crate::{CliError, json};

/// Sends a request and waits for its answer; `None` if it has failed.
pub(crate) type Ask<'a> = dyn FnMut(&mut Client, Command) -> Result<Option<Answer>, CliError> + 'a;

/// What was printed about each followed room, by its id.
#[derive(Default)]
pub(crate) struct Watch(BTreeMap<u64, Printed>);

#[derive(Default)]
struct Printed {
    alarm: Option<Alarm>,
    /// Value of the record in [`HELP_TABLE`] when the calls for help were last read.
    help_record: u64,
    /// Ids of the people who needed help then.
    callers: BTreeSet<u64>,
}

/// Something to print, with the id of its room.
pub(crate) enum News {
    /// An alarm has started or ended. It has its text, and the alerts that have joined since the last check.
    Alarm { room: u64, alarm: Alarm, text: Option<String>, earlier: Vec<Message> },
    /// Somebody needs help.
    Help { room: u64, alarm: Alarm, entry: Box<RollCallEntry> },
}

impl Watch {
    /// Returns what has happened in the followed `rooms` since the last call.
    pub(crate) fn poll(
        &mut self,
        rooms: &[u64],
        client: &mut Client,
        ask: &mut Ask<'_>,
    ) -> Result<Vec<News>, CliError> {
        self.0.retain(|room, _| rooms.contains(room));
        let mut news = Vec::new();
        for &room in rooms {
            let latest = client.model.alarm(room);
            // An alarm that had ended before its room was followed is only history.
            let printed = self.0.entry(room).or_insert_with(|| Printed {
                alarm: latest.filter(|alarm| !alarm.is_open()),
                help_record: if latest.is_some_and(|alarm| alarm.is_open()) {
                    0
                } else {
                    client.model.record(HELP_TABLE, room)
                },
                callers: BTreeSet::new(),
            });
            let Some(alarm) = latest else { continue };
            let previous = printed.alarm.replace(alarm);
            if previous.is_none_or(|known| (known.number, known.is_open()) != (alarm.number, alarm.is_open())) {
                news.push(alarm_news(room, alarm, previous.map_or(0, |known| known.number), client, ask)?);
            }
            news.extend(printed.calls_for_help(room, alarm, client, ask)?);
        }
        Ok(news)
    }
}

impl Printed {
    fn calls_for_help(
        &mut self,
        room: u64,
        alarm: Alarm,
        client: &mut Client,
        ask: &mut Ask<'_>,
    ) -> Result<Vec<News>, CliError> {
        let record = client.model.record(HELP_TABLE, room);
        let is_in_charge = alarm.mode == AlarmMode::RollCall.number() && client.model.may_manage_alarm(room);
        if record == self.help_record || !is_in_charge {
            return Ok(Vec::new());
        }
        let Some(Answer::RollCall(list)) = ask(client, Command::calls_for_help(room))? else { return Ok(Vec::new()) };
        self.help_record = record;
        let known = std::mem::replace(&mut self.callers, list.people.iter().map(|entry| entry.person.user).collect());
        // Without a new name, somebody has called again after they were safe.
        let is_repeat = self.callers.is_subset(&known);
        let callers = list.people.into_iter().filter(|entry| is_repeat || !known.contains(&entry.person.user));
        Ok(callers.map(|entry| News::Help { room, alarm, entry: Box::new(entry) }).collect())
    }
}

/// `printed` is the number of the last alarm that was printed for the room.
fn alarm_news(room: u64, alarm: Alarm, printed: u64, client: &mut Client, ask: &mut Ask<'_>) -> Result<News, CliError> {
    let command = if alarm.earlier == 0 { Command::message(room, alarm.number) } else { Command::alerts(room) };
    let mut messages = match ask(client, command)? {
        Some(Answer::Messages { messages, .. }) => messages,
        Some(_) | None => Vec::new(),
    };
    let text = messages.iter().find_map(|message| alarm_text(&alarm, message)).map(str::to_owned);
    messages
        .retain(|message| message.number > printed && (alarm.oldest_alert()..alarm.number).contains(&message.number));
    let people = messages.iter().map(|message| message.sender).chain([alarm.sender, alarm.by]);
    for command in client.people_requests(people) {
        ask(client, command)?;
    }
    Ok(News::Alarm { room, alarm, text, earlier: messages })
}

impl News {
    pub(crate) fn print(&self, client: &Client, out: &mut Output) {
        let model = &client.model;
        match self {
            News::Alarm { room, alarm, text, earlier } => {
                show::print_change(model, *room, alarm, text.as_deref(), out);
                for message in earlier {
                    out.either(
                        &json::alert(model, *room, message),
                        &format!("! Also open: {}", show::alert(model, message)),
                    );
                }
            }
            News::Help { room, alarm, entry } => {
                let name = listed(&model.profile(&entry.person));
                let line = format!("! Help needed in {}: {name}", show::name(model, *room, alarm));
                out.either(&json::roll_call_entry(model, *room, alarm, entry), &line);
            }
        }
    }
}
