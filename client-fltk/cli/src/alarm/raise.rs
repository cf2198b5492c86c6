//! `chat alarm raise`. The command either reports the alarm as raised, or leaves nothing in the outbox that would raise
//! it later, because a late alarm is a false alarm.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use client_core::app::strings;
use client_core::command::{Answer, Command, Failure, Ticket};
use client_core::limits::ALARM_WARNING_MS;
use client_native::env::Clock;
use wire::limits::ALARM_TEXT_BYTES_MAX;

use super::args::RaiseArgs;
use super::show;
use super::signals::{self, Phase};
use super::wait::{self, Raised};
use crate::client::{Client, unexpected_answer};
use crate::output::{CHAT, Output, warn};
use crate::show::title;
use crate::{CliError, input, json, room, who};

/// Time without a confirmation after which the user is told to warn people another way (docs/wire.md, section 32).
const WARN_AFTER: Duration = Duration::from_millis(ALARM_WARNING_MS);

/// Longest time from a signal to the withdrawal of the alarm.
const SIGNAL_CHECK_INTERVAL: Duration = Duration::from_millis(50);

pub(super) fn run(
    args: &RaiseArgs,
    open: impl Fn() -> Result<Client, CliError>,
    out: &mut Output,
) -> Result<(), CliError> {
    // Before the profile is opened, because the writer of the pipe may be another `chat`.
    let text = if args.text.is_empty() { String::new() } else { input::message(&args.text, true)? };
    signals::catch(out.json);
    let (client, raised) = warning_unless_sent(args.drill, || raise(args, shortened(&text), &open))?;

    let room = title(&client.model, raised.room);
    let mut stored = json::stored(raised.room, raised.number);
    stored["drill"] = args.drill.into();
    out.either(&stored, &format!("raised {} #{} in {room}", show::kind(args.drill), raised.number));
    if args.wait && !signals::has_arrived() {
        // A script may need the number now. The exit code must still say whether somebody has answered.
        let _ = out.flush();
        return wait::for_answer(client, open, raised, out);
    }
    if args.wait {
        return Err(CliError::Unanswered(
            "the alarm was raised, but the wait for an answer was interrupted".to_owned(),
        ));
    }
    Ok(())
}

/// Cuts a text to the length that an alarm may have. Refusing it would keep a script with a long error from alerting.
fn shortened(text: &str) -> &str {
    if text.len() > ALARM_TEXT_BYTES_MAX {
        warn(format_args!("the text was cut to {ALARM_TEXT_BYTES_MAX} bytes: send the rest as a reply"));
    }
    &text[..text.floor_char_boundary(ALARM_TEXT_BYTES_MAX)]
}

/// Runs `send`, and warns the user as soon as it fails or has taken [`WARN_AFTER`].
///
/// The warning has its own thread, so that it is also on time while `send` waits for the profile or a connection.
fn warning_unless_sent<T>(is_drill: bool, send: impl FnOnce() -> Result<T, CliError>) -> Result<T, CliError> {
    let warning = if is_drill { strings::DRILL_NOT_SENT.tr() } else { strings::ALARM_NOT_SENT.tr() };
    let (confirm, confirmation) = mpsc::channel();
    thread::scope(|scope| {
        scope.spawn(move || match confirmation.recv_timeout(WARN_AFTER) {
            Ok(true) => {}
            Ok(false) | Err(RecvTimeoutError::Disconnected) => warn(warning),
            Err(RecvTimeoutError::Timeout) => warn(format_args!("{warning} Still trying; Ctrl-C withdraws it.")),
        });
        let outcome = send();
        // The receiver is gone if it has warned already.
        let _ = confirm.send(outcome.is_ok());
        outcome
    })
}

fn raise(
    args: &RaiseArgs,
    text: &str,
    open: impl Fn() -> Result<Client, CliError>,
) -> Result<(Client, Raised), CliError> {
    let begun = Clock::start();
    let mut client = open()?;
    // Only this device resolves the names of rooms, and they may have changed since it last synced. An id cannot, so its
    // alarm need not wait for that.
    let known = room::alarm_room(&client, &args.room).ok();
    if known.is_none() || known != who::id(args.room.trim_start_matches('#')) {
        client.connect_unless(known.is_some())?;
    }
    let room = room::alarm_room(&client, &args.room)?;
    if begun.elapsed() >= client.timeout {
        return Err(client.unreachable());
    }

    signals::enter(Phase::Sending);
    let ticket = client.send(match &args.key {
        Some(key) => Command::raise_alarm_with_key(room, text, key),
        None => Command::raise_alarm(room, text, args.drill),
    })?;
    let outcome = match wait_for_reply(&mut client, ticket, begun) {
        Ok(()) => client.answer(ticket),
        Err(CliError::Detached) => Err(withdraw_after_takeover(client.key(ticket), open)),
        Err(reason) => withdraw(&mut client, ticket, reason),
    };
    signals::enter(Phase::Decided);
    match outcome? {
        Answer::Stored { number, .. } => Ok((client, Raised { room, number })),
        _ => Err(unexpected_answer()),
    }
}

/// Waits until the write is answered. The error says why it has to be given up instead.
fn wait_for_reply(client: &mut Client, ticket: Ticket, begun: Clock) -> Result<(), CliError> {
    // Only a write with a key can be withdrawn.
    client.wait(|client| Ok(client.key(ticket).is_some() || client.has_answer(ticket)))?;
    while !client.has_answer(ticket) {
        if signals::has_arrived() {
            return Err(CliError::Unreachable(signals::REASON.to_owned()));
        }
        client.check_login()?;
        if begun.elapsed() >= client.timeout {
            return Err(client.unreachable());
        }
        client.next_changes(SIGNAL_CHECK_INTERVAL)?;
    }
    Ok(())
}

/// Takes the alarm out of the outbox. Returns the answer to it if the cluster has stored it just in time.
fn withdraw(client: &mut Client, ticket: Ticket, reason: CliError) -> Result<Answer, CliError> {
    let Some(key) = client.key(ticket) else { return Err(unknown_outcome(reason.text())) };
    let _ = client.ask(Command::Discard { key });
    // Cancelling a write also answers it.
    client.wait(|client| Ok(client.has_answer(ticket)))?;
    match (client.take_answer(ticket), reason) {
        (Some(Ok(answer)), _) => Ok(answer),
        (Some(Err(Failure::Cancelled)), CliError::Unreachable(why)) => Err(signals::withdrawn(&why)),
        (Some(Err(Failure::Cancelled)), reason) => Err(reason),
        (Some(Err(_)) | None, reason) => Err(unknown_outcome(reason.text())),
    }
}

/// Withdraws an alarm that the former owner of the profile has left in the outbox.
fn withdraw_after_takeover(key: Option<u64>, open: impl Fn() -> Result<Client, CliError>) -> CliError {
    let (Some(key), Ok(mut client)) = (key, open()) else { return CliError::Detached };
    // This fails if the alarm was sent, which the error below allows for.
    let _ = client.ask(Command::Discard { key });
    unknown_outcome("the program that owned this profile has exited")
}

fn unknown_outcome(why: &str) -> CliError {
    CliError::OutcomeUnknown(format!(
        "the alarm was not confirmed: {why}. It will not be sent again, but a server that already has it may still raise \
         it. Check with `{CHAT} alarm status`"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_text_is_cut_between_characters() {
        let longest = "é".repeat(ALARM_TEXT_BYTES_MAX / 2);
        assert_eq!(shortened(&longest), longest);
        assert_eq!(shortened(&format!("x{longest}")).len(), ALARM_TEXT_BYTES_MAX - 1);
    }
}
