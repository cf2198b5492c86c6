//! Strings about alarms.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const ALARMS: &str = "Alarms";
pub const ALARMS_OFF: &str = "Off";
pub const ALARMS_OFF_ABOUT: &str = "An ordinary room";
pub const ALARM_ROOM_LOWER: &str = "alarm room";
pub const ALARM_SETTINGS_ABOUT: &str =
    "An alarm notifies every member until they answer, even during quiet hours and do not disturb.";
pub const ALARM_SETTINGS_HINT: &str = "Whoever can post can raise an alarm; in a public room, only moderators can. \
    Every message of a bot or webhook that is a moderator raises one too. Run a drill to see which phones ring.";
pub const ROLL_CALL: &str = "Roll call";
pub const ROLL_CALL_ABOUT: &str = "Everybody answers, and moderators see who is missing";
pub const FIRST_ANSWER: &str = "First answer";
pub const FIRST_ANSWER_ABOUT: &str = "The alarm ends as soon as one person is on it";
pub const SILENT_ALARMS: &str = "Silent";
pub const SILENT_ALARMS_ABOUT: &str = "No sound on any device, for people who are hiding";
pub const ROLL_CALL_ROOM: &str =
    "Alarms in this room notify you until you answer, even if you mute it, and during quiet hours and do not disturb.";
pub const FIRST_ANSWER_ROOM: &str = "Alarms in this room notify you until somebody answers, even during quiet hours \
    and do not disturb. Mute the room while you are off duty.";
pub const ALARMS_ARE_SILENT: &str = "They make no sound.";

pub const RAISE_ALARM: &str = "Raise alarm";
pub const RAISE_ALARM_ITEM: &str = "Raise alarm…";
pub const START_DRILL: &str = "Start drill";
pub const ALARM_TEXT: &str = "What is happening?";
pub const ALARM_TEXT_TOO_LONG: &str = "This is too long for an alarm. Send the details as a message afterwards.";
pub const IS_DRILL: &str = "This is a drill";
pub const IS_DRILL_ABOUT: &str = "It notifies like an alarm, and is marked as a drill everywhere";
pub const ALARM_IS_LOUD: &str = "Their devices will ring, even during quiet hours.";
pub const ALARM_IS_SILENT: &str = "This alarm is silent. Their devices will show it without a sound.";
pub const REPLACES_ALARM: &str = "An alarm is already open here. A new one deletes its roll call, and everybody has to \
    answer again. To give news, send a message instead.";
pub const ALREADY_RINGING: &str =
    "An alarm is already ringing here, and only a moderator can replace it. Send a message if you know more.";
pub const CANNOT_RAISE_ALARM: &str = "You cannot raise an alarm in this room.";

pub const SENDING_ALARM: &str = "Sending…";
pub const ALARM_NOT_SENT: &str = "Not sent. Warn people another way.";
pub const DRILL_NOT_SENT: &str = "The drill was not sent.";
pub const HELP_NOT_SENT: &str = "Your call for help has reached nobody. Get help another way.";
pub const KEEPS_TRYING: &str = "Samira keeps trying for two minutes.";

pub const I_AM_SAFE: &str = "I’m safe";
pub const I_NEED_HELP: &str = "I need help";
pub const I_AM_ON_IT: &str = "I’m on it";
pub const OPEN_TO_ANSWER: &str = "Open Samira to answer.";
pub const SENDING_ANSWER: &str = "Sending your answer…";
pub const ANSWER_NOT_SENT: &str = "Your answer has not arrived yet. Samira keeps trying.";
pub const ANSWERED_SAFE: &str = "You are marked as safe.";
pub const ANSWERED_NEEDS_HELP: &str = "You are marked as needing help.";
pub const ANSWERED_ON_IT: &str = "You are on it.";

pub const NEEDS_HELP: &str = "Needs help";
pub const NO_ANSWER: &str = "No answer";
pub const SAFE: &str = "Safe";
pub const ON_IT: &str = "On it";
pub const UNREACHABLE: &str = "Not reachable";
pub const MARK_SAFE: &str = "Mark as safe";
pub const MARK_NEEDS_HELP: &str = "Mark as needing help";
pub const HAS_ASKED_FOR_HELP: &str = "This person needs help. Mark them as safe only when they have had it.";
pub const MARK_ABOUT: &str = "The roll call will show that you answered for them.";
pub const SAVE_CSV: &str = "Save as CSV";
pub const NO_ROLL_CALL: &str = "There is no roll call that you can see.";
pub const DRILL_ROLL_CALL: &str = "Roll call (drill)";
pub const END_ALARM: &str = "End alarm";
pub const END_ALARM_ITEM: &str = "End alarm…";
pub const END_ALARM_QUESTION: &str =
    "End this alarm? Everybody is told that it is over, and nobody can answer any more.";
pub const END_DRILL: &str = "End drill";
pub const END_DRILL_ITEM: &str = "End drill…";
pub const END_DRILL_QUESTION: &str =
    "End this drill? Everybody is told that it is over, and nobody can answer any more.";

pub fn alert_question(people: u64) -> String {
    match people {
        1 => "Alert 1 person now?".to_owned(),
        _ => format!("Alert {people} people now?"),
    }
}

pub fn alarm_in(room: &dyn Display) -> String {
    format!("Alarm in {room}")
}

pub fn silent_alarm_in(room: &dyn Display) -> String {
    format!("Silent alarm in {room}")
}

pub fn drill_in(room: &dyn Display) -> String {
    format!("Drill in {room}")
}

pub fn silent_drill_in(room: &dyn Display) -> String {
    format!("Silent drill in {room}")
}

pub fn alarm_ended_in(room: &dyn Display) -> String {
    format!("The alarm in {room} has ended")
}

pub fn drill_ended_in(room: &dyn Display) -> String {
    format!("The drill in {room} has ended")
}

pub fn is_on_it(name: &dyn Display) -> String {
    format!("{name} is on it.")
}

pub fn ended_by(name: &dyn Display) -> String {
    format!("Ended by {name}.")
}

pub fn marked_safe_by(name: &dyn Display) -> String {
    format!("{name} marked you as safe.")
}

pub fn marked_needs_help_by(name: &dyn Display) -> String {
    format!("{name} marked you as needing help.")
}

/// The age of an alarm in its first hour.
pub fn minutes_ago(minutes: u64) -> String {
    if minutes == 0 { "just now".to_owned() } else { format!("{minutes} min ago") }
}

pub fn answered_count(answered: u64, total: u64) -> String {
    format!("{answered} of {total} answered")
}

pub fn needs_help_count(people: u64) -> String {
    if people == 1 { "1 needs help".to_owned() } else { format!("{people} need help") }
}

pub fn raised_by(name: &dyn Display, time: &dyn Display) -> String {
    format!("Raised by {name}, {time}.")
}

pub fn ended_at(time: &dyn Display) -> String {
    format!("Ended {time}.")
}

pub fn answered_after(seconds: u64) -> String {
    if seconds < 120 { format!("after {seconds} s") } else { format!("after {} min", seconds / 60) }
}

pub fn marked_by(name: &dyn Display) -> String {
    format!("marked by {name}")
}

pub fn with_count(heading: &str, count: usize) -> String {
    format!("{heading} ({count})")
}

pub fn roll_call_is_stale(time: &dyn Display) -> String {
    format!("No connection. This list is from {time}, and may be out of date.")
}

pub fn end_alarm_warning(unanswered: u64, needs_help: u64) -> String {
    format!("No answer: {unanswered}. Needs help: {needs_help}.")
}
