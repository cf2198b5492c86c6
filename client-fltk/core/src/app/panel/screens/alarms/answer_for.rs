//! Answering a roll call for somebody else.

use crate::app::context::Context;
use crate::app::describe::Avatar;
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Page, Row, Write};
use crate::app::strings;
use crate::command::Command;
use crate::model::Person;
use crate::model::alarm::AlarmAnswer;

/// The page on which a moderator answers for a member. It holds the person, so the list may change below it.
pub(super) struct AnswerFor {
    pub(super) room: u64,
    pub(super) number: u64,
    pub(super) person: Person,
    /// Whether the person needed help when the page was opened.
    pub(super) needs_help: bool,
}

impl Page for AnswerFor {
    fn title(&self, _: Context<'_>) -> String {
        strings::ROLL_CALL.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let person = &self.person;
        let portrait =
            Row::new(RowKind::Portrait(Avatar::of_person(cx.model, person)), crate::model::shown_name(person));
        let mut rows = vec![portrait.with_detail(format!("@{}", person.username))];
        if self.needs_help {
            let helped = Write::new(Command::mark_as_helped(self.room, self.number, person.user)).closing(1);
            rows.extend([Row::warning(strings::HAS_ASKED_FOR_HELP.tr()), Row::button(strings::MARK_SAFE.tr(), helped)]);
        } else {
            let answer =
                |answer| Write::new(Command::answer_alarm_for(self.room, self.number, person.user, answer)).closing(1);
            let needs_help = Row::new(RowKind::Button { is_danger: true }, strings::MARK_NEEDS_HELP.tr());
            rows.push(Row::button(strings::MARK_SAFE.tr(), answer(AlarmAnswer::Safe)));
            rows.push(needs_help.on(answer(AlarmAnswer::NeedsHelp)));
        }
        rows.push(Row::text(strings::MARK_ABOUT.tr()));
        Content::rows(rows)
    }
}
