//! Prints alarms, for `chat alarm` and `chat tail`.

use client_core::app::describe::alarms;
use client_core::app::strings;
use client_core::model::alarm::{Alarm, AlarmAnswer, AlarmMode};
use client_core::model::{Message, Model};
use client_core::sanitize::{for_line, for_terminal};
use client_native::env::Clock;
use wire::v2::alarm::without_prefix;

use crate::json;
use crate::output::{CHAT, Output, warn};
use crate::show::{date_and_time, quoted, title, wrap};

pub(super) fn kind(is_drill: bool) -> &'static str {
    if is_drill { "drill" } else { "alarm" }
}

/// An alarm within a sentence, such as "drill #5 in #school".
pub(super) fn name(model: &Model, room: u64, alarm: &Alarm) -> String {
    format!("{} #{} in {}", kind(alarm.drill), alarm.number, title(model, room))
}

/// An alarm at the beginning of a line, such as "Silent drill in #school".
pub(super) fn heading(model: &Model, room: u64, alarm: &Alarm) -> String {
    alarms::heading(&title(model, room), alarm.drill, alarm.silent)
}

pub(super) fn answer(answer: Option<AlarmAnswer>) -> &'static str {
    match answer {
        Some(AlarmAnswer::Safe) => "safe",
        Some(AlarmAnswer::NeedsHelp) => "needs help",
        Some(AlarmAnswer::OnIt) => "on it",
        None => "no answer",
    }
}

fn is_ringing(model: &Model, alarm: &Alarm) -> bool {
    alarm.is_ringing(model.cluster_time_ms(Clock::start().unix_ms()))
}

fn person(model: &Model, user: u64) -> String {
    quoted(&for_line(&model.name(user)))
}

/// Prints the start or the end of an alarm. The line begins with `!`, which that of no message does.
pub(super) fn print_change(model: &Model, room: u64, alarm: &Alarm, text: Option<&str>, out: &mut Output) {
    let line = if alarm.is_open() {
        let sender = person(model, alarm.sender);
        let text = text.map_or_else(String::new, |text| format!(": {}", one_line(text)));
        format!("! {} (#{}), raised by {sender}{text}", heading(model, room, alarm), alarm.number)
    } else {
        format!("! The {} has ended{}", name(model, room, alarm), ending(model, alarm))
    };
    out.either(&json::alarm(model, room, alarm, text, is_ringing(model, alarm)), &line);
}

/// Who has ended an alarm, as the end of a sentence.
fn ending(model: &Model, alarm: &Alarm) -> String {
    match alarm.by {
        0 => String::new(),
        user if alarm.answered => format!(" (answered by {})", person(model, user)),
        user => format!(" (by {})", person(model, user)),
    }
}

/// Prints what every member may know about an alarm.
pub(super) fn print_details(model: &Model, room: u64, alarm: &Alarm, text: Option<&str>, out: &mut Output) {
    let is_ringing = is_ringing(model, alarm);
    if out.json {
        return out.object(&json::alarm(model, room, alarm, text, is_ringing));
    }
    let state = if is_ringing && alarm.everybody {
        "ringing for everybody, because nobody is on duty".to_owned()
    } else if is_ringing {
        "ringing".to_owned()
    } else if alarm.is_open() {
        "open, but no longer ringing".to_owned()
    } else {
        format!("ended {}{}", date_and_time(alarm.ended_ms), ending(model, alarm))
    };

    out.line(&heading(model, room, alarm));
    for (key, value) in [
        ("text", text.map_or_else(|| "(not available)".to_owned(), for_terminal)),
        ("number", alarm.number.to_string()),
        ("mode", alarms::mode_name(AlarmMode::from_number(alarm.mode)).to_lowercase()),
        ("raised", format!("{} by {}", date_and_time(alarm.time_ms), person(model, alarm.sender))),
        ("state", state),
        ("you", own_answer(model, room, alarm)),
    ] {
        out.line(&wrap(&format!("{key:<10}  "), &value, None));
    }
}

/// Prints the `earlier` alerts that are open with `alarm`.
pub(super) fn print_earlier_alerts(model: &Model, room: u64, alarm: &Alarm, earlier: &[Message], out: &mut Output) {
    for message in earlier {
        let line = format!("{:<10}  {}", "also open", alert(model, message));
        out.either(&json::alert(model, room, message), &line);
    }
    let unlisted = alarm.earlier.saturating_sub(earlier.len() as u64);
    if unlisted > 0 && !out.json {
        out.line(&format!("{:<10}  {}", "", strings::more_alerts(unlisted)));
    }
}

/// Says on standard error which alerts an answer to `alarm` covers. `text` is its own.
pub(super) fn warn_of_alerts(model: &Model, alarm: &Alarm, text: &str, earlier: &[Message]) {
    let newest = format!("#{} from {}: {}", alarm.number, person(model, alarm.sender), one_line(text));
    let lines = Vec::from_iter([newest].into_iter().chain(earlier.iter().map(|message| alert(model, message))));
    warn(format_args!("this answer covers {}:\n  {}", strings::alert_count(alarm.earlier + 1), lines.join("\n  ")));
}

pub(super) fn alert(model: &Model, message: &Message) -> String {
    let text = one_line(without_prefix(&message.text, false));
    format!("#{} from {}: {text}", message.number, person(model, message.sender))
}

fn one_line(text: &str) -> String {
    for_line(&text.replace('\n', " "))
}

/// The user's answer, or how to give one.
fn own_answer(model: &Model, room: u64, alarm: &Alarm) -> String {
    let Some(own) = model.own_answer(room, alarm.number) else {
        if model.is_latecomer(room, alarm) {
            return "not asked, because you joined after the alarm".to_owned();
        }
        // With the number, the answer covers no alert that joins after this was printed.
        let command = format!("{CHAT} alarm answer {room} --number {}", alarm.number);
        return match AlarmMode::from_number(alarm.mode).filter(|_| alarm.is_open()) {
            Some(AlarmMode::RollCall) if model.still_needs_help(room, alarm) => {
                format!("still marked as needing help: run `{command} safe` once you are safe")
            }
            Some(AlarmMode::RollCall) => format!("no answer: run `{command} safe` or `{command} help`"),
            Some(AlarmMode::FirstAnswer) => format!("no answer: run `{command}` if you are on it"),
            None => answer(None).to_owned(),
        };
    };
    let given = answer(Some(own.answer));
    match own.by {
        _ if !own.is_stored => format!("{given}, but this answer has not arrived yet"),
        Some(moderator) => format!("{given}, {}", strings::marked_by(&person(model, moderator))),
        None => given.to_owned(),
    }
}
