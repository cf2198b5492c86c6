//! The texts that describe alarms and alarm rooms.

use crate::app::strings;
use crate::model::RoomSettings;
use crate::model::alarm::{AlarmAnswer, AlarmMode};

/// What a member has to know about the alarms of a room; `None` unless it is an alarm room.
pub fn about(settings: &RoomSettings) -> Option<String> {
    let about = match AlarmMode::from_number(settings.alarm_mode)? {
        AlarmMode::RollCall => strings::ROLL_CALL_ROOM.tr(),
        AlarmMode::FirstAnswer => strings::FIRST_ANSWER_ROOM.tr(),
    };
    Some(if settings.silent { format!("{about} {}", strings::ALARMS_ARE_SILENT.tr()) } else { about.to_owned() })
}

/// Name of a room's mode, where `None` stands for a room without alarms.
pub fn mode_name(mode: Option<AlarmMode>) -> &'static str {
    match mode {
        None => strings::ALARMS_OFF.tr(),
        Some(AlarmMode::RollCall) => strings::ROLL_CALL.tr(),
        Some(AlarmMode::FirstAnswer) => strings::FIRST_ANSWER.tr(),
    }
}

/// Label of the button that gives an answer.
pub fn answer_label(answer: AlarmAnswer) -> &'static str {
    match answer {
        AlarmAnswer::Safe => strings::I_AM_SAFE.tr(),
        AlarmAnswer::NeedsHelp => strings::I_NEED_HELP.tr(),
        AlarmAnswer::OnIt => strings::I_AM_ON_IT.tr(),
    }
}

/// Heading of an alarm in the room with this title, such as "Silent alarm in #School".
pub fn heading(room: &str, is_drill: bool, is_silent: bool) -> String {
    match (is_drill, is_silent) {
        (false, false) => strings::alarm_in(&room),
        (false, true) => strings::silent_alarm_in(&room),
        (true, false) => strings::drill_in(&room),
        (true, true) => strings::silent_drill_in(&room),
    }
}
