//! The first administrator's checklist, and the pages for the two steps that are taken outside the client.

use crate::app::base::{Action, CacheUpdate, Destination, Output, Screen};
use crate::app::checklist::{self, Checklist, Step};
use crate::app::context::Context;
use crate::app::panel::form::{Field, Hero, Progress, RowKind};
use crate::app::panel::page::{Content, Event, Page, Press, Row};
use crate::app::strings;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::SetupFlag;
use crate::sanitize::isolated;

pub(in crate::app::panel) struct ChecklistPage;

impl Page for ChecklistPage {
    fn title(&self, _: Context<'_>) -> String {
        strings::SETUP_CHECKLIST.to_string()
    }

    fn hero(&self, cx: Context<'_>) -> Option<Hero> {
        let checklist = Checklist::new(cx);
        let hero = match checklist.next() {
            Some(_) => Hero::new(Icon::Flag, strings::set_up_organisation(&cx.organisation()), checklist.summary()),
            None => Hero::new(Icon::Check, strings::SETUP_COMPLETE.tr(), checklist.summary()),
        };
        let progress = Progress { done: checklist.done_count(), total: checklist.steps.len() };
        Some(Hero { progress: Some(progress), ..hero })
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = Vec::from(Checklist::new(cx).steps.map(step_row));
        let room = checklist::default_room(cx);
        if let Some(room) = room {
            let label = strings::open_room(&isolated(&cx.model.title(room)));
            rows.push(Row::button(label, Action::from(Destination::Conversation(room))));
        }
        if Checklist::pending(cx).is_some() {
            let mut actions = vec![Action::Send(Command::SetSetupFlag(SetupFlag::Reminder, false))];
            if let Some(room) = room {
                actions.push(Destination::Conversation(room).into());
            }
            rows.push(Row::new(RowKind::Cancel, strings::HIDE_CHECKLIST.tr()).on(Event::Leave(actions)));
            rows.push(Row::text(strings::CHECKLIST_STAYS.tr()));
        }
        Content::rows(rows)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(CacheUpdate::Refresh);
        None
    }
}

fn step_row(Step { icon, label, detail, is_done, screen }: Step) -> Row {
    Row::new(RowKind::Step { icon, is_done }, label).with_detail(detail).on(screen)
}

/// Ticks a step that the client cannot check, and returns to the checklist.
fn tick(flag: SetupFlag, out: &mut Output) -> Option<Event> {
    out.send(Command::SetSetupFlag(flag, true));
    Some(Event::Finish(None))
}

pub(in crate::app::panel) struct AddServers;

impl Page for AddServers {
    fn title(&self, _: Context<'_>) -> String {
        strings::SERVERS_STEP.to_string()
    }

    fn hero(&self, _: Context<'_>) -> Option<Hero> {
        Some(Hero::new(Icon::Servers, strings::SERVERS_HEADLINE.tr(), strings::SERVERS_REASON.tr()))
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = vec![
            Row::statement(strings::JOIN_CODE_INSTRUCTION.tr()),
            Row::quote(strings::JOIN_CODE_COMMAND, strings::COMMAND_LABEL.tr()),
            Row::link(strings::COPY_COMMAND.tr(), Action::Copy(strings::JOIN_CODE_COMMAND.into()))
                .with_icon(Icon::Copy),
            Row::statement(strings::JOIN_INSTRUCTION.tr()),
            Row::item(strings::YOUR_SERVERS.tr(), "", Screen::Health).tagged(cx.model.nodes.len().to_string(), false),
        ];
        if !checklist::is_fault_tolerant(cx.model) {
            rows.push(Row::new(RowKind::Cancel, strings::ENOUGH_SERVERS.tr()).on(Press::Submit));
        }
        Content::rows(rows)
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, out: &mut Output) -> Option<Event> {
        tick(SetupFlag::EnoughServers, out)
    }
}

pub(in crate::app::panel) struct Passphrase;

impl Page for Passphrase {
    fn title(&self, _: Context<'_>) -> String {
        strings::PASSPHRASE_TITLE.to_string()
    }

    fn hero(&self, _: Context<'_>) -> Option<Hero> {
        Some(Hero::new(Icon::Key, strings::PASSPHRASE_HEADLINE.tr(), strings::PASSPHRASE_REASON.tr()))
    }

    fn describe(&self, _: Context<'_>) -> Content {
        Content::rows(vec![
            Row::statement(strings::PASSPHRASE_INSTRUCTION.tr()),
            Row::quote(strings::PASSPHRASE_FILE, strings::PASSPHRASE_FILE_LABEL.tr()),
            Row::text(strings::PASSPHRASE_MISSING.tr()),
            Row::statement(strings::PASSPHRASE_STORAGE.tr()),
            Row::warning(strings::PASSPHRASE_WARNING.tr()),
            // This button comes first and so has focus. Otherwise holding Enter on the checklist would tick the step.
            Row::back(strings::LATER_CHOICE.tr()),
            Row::button(strings::PASSPHRASE_CONFIRMATION.tr(), Press::Submit),
        ])
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, out: &mut Output) -> Option<Event> {
        tick(SetupFlag::PassphraseKept, out)
    }
}
