//! No alarm is raised, answered or ended unless the user has meant just that with the very last action.

use client_core::app::strings;
use client_core::command::Command;
use client_core::model::alarm::AlarmAnswer;
use wire::v2::Request;

use super::{Invariant, Violation};

/// What the user means to do about an alarm.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AlarmDeed {
    Raise {
        room: u64,
        text: String,
        is_drill: bool,
    },
    /// Gives the user's own answer to the alarm that a banner shows.
    Answer {
        room: u64,
        number: u64,
        answer: AlarmAnswer,
    },
    /// Answers for somebody else in a roll call.
    AnswerFor {
        user: u64,
        answer: AlarmAnswer,
    },
    End,
}

/// The answer that a reader expects from a button with this label.
pub(crate) fn answer_called(label: &str) -> Option<AlarmAnswer> {
    let answers = [
        (strings::I_AM_SAFE, AlarmAnswer::Safe),
        (strings::MARK_SAFE, AlarmAnswer::Safe),
        (strings::I_NEED_HELP, AlarmAnswer::NeedsHelp),
        (strings::MARK_NEEDS_HELP, AlarmAnswer::NeedsHelp),
        (strings::I_AM_ON_IT, AlarmAnswer::OnIt),
    ];
    answers.into_iter().find(|(text, _)| text.tr() == label).map(|(_, answer)| answer)
}

/// Checks a command against what is `meant`, which permits only one.
pub(crate) fn check_command(command: &Command, meant: &mut Option<AlarmDeed>) -> Result<(), Violation> {
    let Command::Write(write) = command else { return Ok(()) };
    let done = match write.request(0) {
        Some(Request::Alarm(alarm)) => {
            AlarmDeed::Raise { room: alarm.conversation, text: alarm.text.to_owned(), is_drill: alarm.drill }
        }
        Some(Request::Answer(request)) => {
            let answer = AlarmAnswer::from_number(request.answer).expect("the view model encoded it");
            match request.user {
                0 => AlarmDeed::Answer { room: request.conversation, number: request.number, answer },
                user => AlarmDeed::AnswerFor { user, answer },
            }
        }
        Some(Request::EndAlarm(_)) => AlarmDeed::End,
        _ => return Ok(()),
    };
    match meant.take() {
        Some(meant) if meant == done => Ok(()),
        meant => Invariant::Alarms.violated(format!("the driver gets {done:?}, but the user has meant {meant:?}")),
    }
}
