//! The form with which an administrator sets up the alarms of a room.

use crate::app::base::Output;
use crate::app::context::Context;
use crate::app::describe::alarms;
use crate::app::panel::form::{Field, RowKind};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Update, Write};
use crate::app::strings::{self, purpose};
use crate::command::Command;
use crate::icon::Icon;
use crate::model::RoomSettings;
use crate::model::alarm::AlarmMode;

/// The row that shows the mode of a room, and leads to the form. Saving closes `pages_closed` pages, the form included.
pub(in crate::app::panel) fn settings_item(room: u64, settings: &RoomSettings, pages_closed: usize) -> Row {
    let saved = Choices { mode: AlarmMode::from_number(settings.alarm_mode), is_silent: settings.silent };
    let form = Settings { room, name: settings.name.clone(), saved, chosen: saved, pages_closed };
    let detail = if saved.is_silent { strings::SILENT_ALARMS.tr() } else { "" };
    Row::item(strings::ALARMS.tr(), detail, Press::push(form))
        .tagged(alarms::mode_name(saved.mode), false)
        .with_icon(Icon::Warning)
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Choices {
    mode: Option<AlarmMode>,
    is_silent: bool,
}

struct Settings {
    room: u64,
    name: String,
    saved: Choices,
    chosen: Choices,
    pages_closed: usize,
}

impl Page for Settings {
    fn title(&self, _: Context<'_>) -> String {
        strings::ALARMS.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let chosen = self.chosen;
        let mut rows = vec![Row::statement(strings::ALARM_SETTINGS_ABOUT.tr())];
        let modes = [
            (None, strings::ALARMS_OFF_ABOUT.tr()),
            (Some(AlarmMode::RollCall), strings::ROLL_CALL_ABOUT.tr()),
            (Some(AlarmMode::FirstAnswer), strings::FIRST_ANSWER_ABOUT.tr()),
        ];
        for (mode, about) in modes {
            let choice = Row::new(RowKind::Choice(mode == chosen.mode), alarms::mode_name(mode));
            rows.push(choice.with_detail(about).on(Self::press(Choices { mode, ..chosen })));
        }
        if chosen.mode.is_some() {
            let toggle = Self::press(Choices { is_silent: !chosen.is_silent, ..chosen });
            rows.push(Row::switch(
                strings::SILENT_ALARMS.tr(),
                strings::SILENT_ALARMS_ABOUT.tr(),
                chosen.is_silent,
                toggle,
            ));
            rows.push(Row::text(strings::ALARM_SETTINGS_HINT.tr()));
        }
        rows.push(Row::button(strings::SAVE.tr(), Press::Submit));
        Content::rows(rows)
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, _: &mut Output) -> Option<Event> {
        let command = Command::set_alarms(self.room, self.chosen.mode, self.chosen.is_silent);
        let write = Write::admin(command, purpose::set_alarms(&self.name));
        Some(write.closing(self.pages_closed).reporting(strings::SAVED.tr()).into())
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (self.chosen != self.saved).then_some(Unsaved::Changes)
    }
}

impl Update for Settings {
    type Input = Choices;

    fn update(&mut self, chosen: Choices, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.chosen = chosen;
        None
    }
}
