//! Strings about alarms.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub const ALARMS: Text = text!("Alarms");
pub const ALARMS_OFF: Text = text!("Off");
pub const ALARMS_OFF_ABOUT: Text = text!("An ordinary room");
pub const ALARM_ROOM_TAG: Text = text!("alarm room");
pub const ALARM_SETTINGS_ABOUT: Text =
    text!("An alarm notifies every member until they answer, even during quiet hours and do not disturb.");
pub const ALARM_SETTINGS_HINT: Text = text!(
    "Whoever can post can raise an alarm; in a public room, only moderators can. \
    Every message of a bot or webhook that is a moderator raises one too. Run a drill to see which phones ring."
);
pub const ROLL_CALL: Text = text!(context: "alarms", "Roll call");
pub const ROLL_CALL_ABOUT: Text = text!("Everybody answers, and moderators see who is missing");
pub const FIRST_ANSWER: Text = text!("First answer");
pub const FIRST_ANSWER_ABOUT: Text = text!("The alarm ends as soon as one person is on it");
pub const SILENT_ALARMS: Text = text!("Silent");
pub const SILENT_ALARMS_ABOUT: Text = text!("No sound on any device, for people who are hiding");
pub const ROLL_CALL_ROOM: Text = text!(
    "Alarms in this room notify you until you answer, even if you mute it, and during quiet hours and do not disturb."
);
pub const FIRST_ANSWER_ROOM: Text = text!(
    "Alarms in this room notify you until somebody answers, even during quiet hours \
    and do not disturb. Mute the room while you are off duty."
);
pub const ALARMS_ARE_SILENT: Text = text!("They make no sound.");

pub const RAISE_ALARM: Text = text!("Raise alarm");
pub const RAISE_ALARM_ITEM: Text = text!("Raise alarm…");
/// A drill is a practice alarm, such as a fire drill.
pub const START_DRILL: Text = text!("Start drill");
pub const START_DRILL_ITEM: Text = text!("Start drill…");
pub const ALARM_TEXT: Text = text!("What is happening?");
pub const ALARM_TEXT_TOO_LONG: Text = text!("This is too long for an alarm. Send the details as a message afterwards.");
pub const DRILL_ABOUT: Text = text!("A drill notifies like an alarm, and is marked as a drill everywhere.");
pub const ALARM_IS_LOUD: Text = text!("Their devices will ring, even during quiet hours.");
pub const ALARM_IS_SILENT: Text = text!("This alarm is silent. Their devices will show it without a sound.");
pub const JOINS_ALARM: Text = text!(
    "An alarm is already open here. Yours joins it, and everybody has to answer again. \
    To give news, send a message instead."
);
pub const CANNOT_RAISE_ALARM: Text = text!("You cannot raise an alarm in this room.");

pub const SENDING_ALARM: Text = text!("Sending…");
pub const ALARM_NOT_SENT: Text = text!("Not sent. Warn people another way.");
pub const DRILL_NOT_SENT: Text = text!("The drill was not sent.");
pub const HELP_NOT_SENT: Text = text!("Your call for help has reached nobody. Get help another way.");
pub const KEEPS_TRYING: Text = text!("Samira keeps trying for two minutes.");

pub const I_AM_SAFE: Text = text!("I’m safe");
pub const I_NEED_HELP: Text = text!("I need help");
/// The answer of somebody who takes care of the alarm.
pub const I_AM_ON_IT: Text = text!("I’m on it");
pub const OPEN_TO_ANSWER: Text = text!("Open Samira to answer.");
pub const SENDING_ANSWER: Text = text!("Sending your answer…");
pub const ANSWER_NOT_SENT: Text = text!("Your answer has not arrived yet. Samira keeps trying.");
pub const ANSWERED_SAFE: Text = text!("You are marked as safe.");
pub const ANSWERED_NEEDS_HELP: Text = text!("You are marked as needing help.");
pub const ANSWERED_ON_IT: Text = text!("You are on it.");
pub const STILL_NEEDS_HELP: Text = text!("You are still marked as needing help.");
pub const JOINED_AFTER_ALARM: Text = text!("You joined after this alarm, so you are not asked to answer.");
pub const NOBODY_ON_DUTY: Text = text!("Nobody is on duty, so it rings for everybody.");
pub const SOMEBODY_NEEDS_HELP: Text = text!("Somebody needs help. Open the roll call.");

pub const NEEDS_HELP: Text = text!("Needs help");
pub const NO_ANSWER: Text = text!("No answer");
pub const SAFE: Text = text!(context: "roll call", "Safe");
pub const ON_IT: Text = text!(context: "roll call", "On it");
pub const UNREACHABLE: Text = text!("Not reachable");
pub const MARK_SAFE: Text = text!("Mark as safe");
pub const MARK_NEEDS_HELP: Text = text!("Mark as needing help");
pub const HAS_ASKED_FOR_HELP: Text = text!("This person needs help. Mark them as safe only when they have had it.");
pub const MARK_ABOUT: Text = text!("The roll call will show that you answered for them.");
pub const SAVE_CSV: Text = text!("Save as CSV");
pub const CSV_WITHOUT_TEXT: Text =
    text!("The text of the alarm could not be loaded, so the file has only the roll call.");
pub const NO_ROLL_CALL: Text = text!("There is no roll call that you can see.");
pub const DRILL_ROLL_CALL: Text = text!("Roll call (drill)");
/// Follows the name of a person in a roll call who is safe now.
pub const HAD_CALLED_FOR_HELP: Text = text!("had asked for help");
pub const CONTINUED_LATER: Text = text!("A later alert has continued this roll call.");
pub const PAST_ALARMS: Text = text!("Past alarms");
pub const NO_PAST_ALARMS: Text = text!("This room has had no alarm.");
/// A practice alarm, in a list of alarms.
pub const DRILL: Text = text!("Drill");
pub const ERASE_ROLL_CALL: Text = text!("Erase roll call");
pub const ERASE_ROLL_CALL_ITEM: Text = text!("Erase roll call…");
pub const ERASE_ROLL_CALL_QUESTION: Text =
    text!("Erase this roll call for good? The record of who answered and who needed help is lost.");
pub const ERASE_ROLL_CALL_PURPOSE: Text = text!("Erase a roll call.");
pub const ROLL_CALL_ERASED: Text = text!("The roll call was erased.");
pub const LEAVE_ALARM_ROOM_AS_OWNER: Text = text!(
    "If you are its only owner, only a moderator or an administrator can take over. The webhooks that you added stop \
    raising alarms."
);
pub const END_ALARM: Text = text!("End alarm");
pub const END_ALARM_ITEM: Text = text!("End alarm…");
pub const END_ALARM_QUESTION: Text =
    text!("End this alarm? Everybody is told that it is over, and nobody can answer any more.");
pub const END_DRILL: Text = text!("End drill");
pub const END_DRILL_ITEM: Text = text!("End drill…");
pub const END_DRILL_QUESTION: Text =
    text!("End this drill? Everybody is told that it is over, and nobody can answer any more.");

pub fn alert_question(count: u64) -> String {
    tr_plural!(count, "Alert {count} person now?", "Alert {count} people now?")
}

pub fn alarm_in(room: &dyn Display) -> String {
    tr!("Alarm in {room}", room)
}

pub fn silent_alarm_in(room: &dyn Display) -> String {
    tr!("Silent alarm in {room}", room)
}

pub fn drill_in(room: &dyn Display) -> String {
    tr!("Drill in {room}", room)
}

pub fn silent_drill_in(room: &dyn Display) -> String {
    tr!("Silent drill in {room}", room)
}

pub fn alarm_ended_in(room: &dyn Display) -> String {
    tr!("The alarm in {room} has ended", room)
}

pub fn drill_ended_in(room: &dyn Display) -> String {
    tr!("The drill in {room} has ended", room)
}

pub fn is_on_it(name: &dyn Display) -> String {
    tr!("{name} is on it.", name)
}

pub fn ended_by(name: &dyn Display) -> String {
    tr!("Ended by {name}.", name)
}

pub fn marked_safe_by(name: &dyn Display) -> String {
    tr!("{name} marked you as safe.", name)
}

pub fn marked_needs_help_by(name: &dyn Display) -> String {
    tr!("{name} marked you as needing help.", name)
}

/// The age of an alarm in its first hour.
pub fn minutes_ago(minutes: u64) -> String {
    if minutes == 0 { tr!("just now") } else { tr!("{minutes} min ago", minutes) }
}

pub fn answered_count(answered: u64, total: u64) -> String {
    tr!("{answered} of {total} answered", answered, total)
}

pub fn needs_help_count(count: u64) -> String {
    tr_plural!(count, "{count} needs help", "{count} need help")
}

/// The figures of a roll call in one line.
pub fn roll_call_figures(answered: u64, total: u64, needs_help: u64) -> String {
    let help = if needs_help == 0 { String::new() } else { needs_help_count(needs_help) };
    super::dotted([&*answered_count(answered, total), &help])
}

pub fn help_needed_in(room: &dyn Display) -> String {
    tr!("Help needed in {room}", room)
}

pub fn alert_count(count: u64) -> String {
    tr_plural!(count, "{count} alert", "{count} alerts")
}

/// The last line of a list of alerts that is too long for a banner.
pub fn more_alerts(count: u64) -> String {
    tr_plural!(count, "and {count} more in the room", "and {count} more in the room")
}

pub fn alarm_rooms_lose_owner(names: &dyn Display) -> String {
    tr!(
        "These alarm rooms lose their only owner, and only a moderator or an administrator can take over: {names}.",
        names
    )
}

pub fn raised_by(name: &dyn Display, time: &dyn Display) -> String {
    tr!("Raised by {name}, {time}.", name, time)
}

pub fn ended_at(time: &dyn Display) -> String {
    tr!("Ended {time}.", time)
}

pub fn answered_after(seconds: u64) -> String {
    if seconds < 120 { tr!("after {seconds} s", seconds) } else { tr!("after {minutes} min", minutes = seconds / 60) }
}

pub fn marked_by(name: &dyn Display) -> String {
    tr!("marked by {name}", name)
}

pub fn with_count(heading: &str, count: usize) -> String {
    format!("{heading} ({count})")
}

pub fn roll_call_is_stale(time: &dyn Display) -> String {
    tr!("No connection. This list is from {time}, and may be out of date.", time)
}

pub fn end_alarm_warning(unanswered: u64, needs_help: u64) -> String {
    tr!("No answer: {unanswered}. Needs help: {needs_help}.", unanswered, needs_help)
}
