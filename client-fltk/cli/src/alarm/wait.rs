//! `chat alarm raise --wait`: waits for the first answer.

use std::time::Duration;

use client_core::model::alarm::{Alarm, AlarmAnswer, AlarmMode};
use client_native::env::Clock;
use wire::limits::ALARM_RINGING_MS;
use wire::v2::Code;

use super::{roll_call, show};
use crate::client::Client;
use crate::output::Output;
use crate::show::{listed, title};
use crate::{CliError, json};

/// Time between two requests for a roll call, whose answers are not pushed (docs/wire.md, section 32).
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// An alarm that the cluster has stored.
#[derive(Clone, Copy)]
pub(super) struct Raised {
    pub(super) room: u64,
    pub(super) number: u64,
}

/// Waits until somebody has answered, and prints who. It keeps waiting while no server is reachable.
pub(super) fn for_answer(
    mut client: Client,
    open: impl Fn() -> Result<Client, CliError>,
    raised: Raised,
    out: &mut Output,
) -> Result<(), CliError> {
    let begun = Clock::start();
    loop {
        match follow(&mut client, raised, begun, out) {
            // The profile is free now, or has another owner.
            Err(CliError::Detached) => client = open()?,
            outcome => return outcome,
        }
    }
}

fn follow(client: &mut Client, raised: Raised, begun: Clock, out: &mut Output) -> Result<(), CliError> {
    let room = raised.room;
    loop {
        let latest = client.model.alarm(room);
        // The model still has an earlier alarm, or none, if the reply has overtaken the room's event.
        if let Some(alarm) = latest.filter(|alarm| alarm.number >= raised.number) {
            let is_open = alarm.is_open() && alarm.oldest_alert() <= raised.number;
            if print_answer(client, raised, &alarm, out)? {
                return Ok(());
            }
            // Only a majority can confirm that a roll call has ended without an answer.
            if !is_open && client.is_current() {
                return Err(unanswered(if alarm.is_open() { "a newer alarm has replaced it" } else { "it has ended" }));
            }
        }
        if !client.model.room(room).is_some_and(|found| found.role.is_member()) {
            return Err(unanswered(&format!("you are no longer in {}", title(&client.model, room))));
        }
        if begun.elapsed() >= Duration::from_millis(ALARM_RINGING_MS) {
            return Err(unanswered("30 minutes have passed"));
        }
        client.check_login()?;
        client.wait_within(POLL_INTERVAL, |client| Ok(client.model.alarm(room) != latest))?;
        client.model.trim(None);
    }
}

fn unanswered(why: &str) -> CliError {
    CliError::Unanswered(format!("no answer to the alarm has arrived, and {why}"))
}

/// Prints the first answer that covers the raised alarm, given the room's `latest`. Returns false if none is known.
fn print_answer(client: &mut Client, raised: Raised, latest: &Alarm, out: &mut Output) -> Result<bool, CliError> {
    let Raised { room, number } = raised;
    let is_first_answer = latest.mode == AlarmMode::FirstAnswer.number();
    if latest.answered {
        let text = super::fetch_text_and_names(client, room, latest);
        show::print_change(&client.model, room, latest, text.as_deref(), out);
        return Ok(true);
    }
    let is_carried_on = latest.oldest_alert() <= number;
    if !client.is_current() || (is_first_answer && is_carried_on) {
        return Ok(false);
    }

    // While the alert is open, an answer to a later one covers it. Once it is not, its own roll call has the answer.
    let alarm = &Alarm { number: if is_carried_on { latest.number } else { number }, ..*latest };
    let list = match roll_call::read(client, room, alarm.number) {
        Ok(list) => list,
        Err(CliError::Unreachable(_) | CliError::OutcomeUnknown(_) | CliError::RefusedWith(Code::Busy, _)) => {
            return Ok(false);
        }
        Err(CliError::RefusedWith(Code::NotAllowed, _)) => {
            return Err(unanswered("somebody else is in charge of its roll call, which you cannot see"));
        }
        Err(error) => return Err(error),
    };
    // The user's own "I'm safe" does not show that the alarm has reached anybody.
    let answers = list.people.iter().filter(|entry| entry.answer != 0 && entry.person.user != client.model.me());
    let Some(first) = answers.min_by_key(|entry| entry.delay_s) else { return Ok(false) };
    let name = listed(&client.model.profile(&first.person));
    let answer = show::answer(AlarmAnswer::from_number(first.answer));
    let text = format!("{name} has answered {}: {answer}", show::name(&client.model, room, alarm));
    out.either(&json::roll_call_entry(&client.model, room, alarm, first), &text);
    Ok(true)
}
