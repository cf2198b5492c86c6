//! The first page of administration, and the form for the name of the organisation.

use super::accounts::Accounts;
use super::audit::AuditLog;
use super::invitations::Invitations;
use super::policy::PolicyPage;
use super::rooms::AllRooms;
use crate::app::base::{Action, CacheUpdate, Output, Screen};
use crate::app::context::Context;
use crate::app::panel::common::signup_switch;
use crate::app::panel::form::{Field, FormField};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Write};
use crate::app::strings;
use crate::command::Command;

pub(in crate::app::panel) struct Home;

impl Page for Home {
    fn title(&self, _: Context<'_>) -> String {
        strings::ADMINISTRATION.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let open_reports = match cx.cache.administration.report_count() {
            0 => String::new(),
            count => strings::open_reports(&count),
        };
        let mut rows = vec![Row::button(strings::INVITE_PEOPLE, Screen::NewInvitation)];
        rows.extend(signup_switch(cx));
        rows.extend([
            Row::item(strings::PEOPLE, strings::PEOPLE_ABOUT, Press::push(Accounts::new())),
            Row::item(strings::INVITATIONS, strings::LINKS_AND_USES, Press::push(Invitations::new())),
            Row::item(strings::ROOMS, strings::ALL_ROOMS_ABOUT, Press::push(AllRooms::new())),
            Row::item(strings::POLICY, strings::POLICY_ABOUT, Press::push(PolicyPage::default())),
            Row::item(strings::REPORTS, strings::REPORTS_ABOUT, Screen::Reports).tagged(open_reports, true),
            Row::item(strings::AUDIT_LOG, strings::AUDIT_ABOUT, Press::push(AuditLog::new())),
            Row::item(strings::SERVERS, strings::SERVERS_ABOUT, Screen::Health),
            Row::item(strings::ORGANISATION, strings::ORGANISATION_ABOUT, Press::push(Organisation { name: None }))
                .tagged(cx.organisation(), false),
        ]);
        Content::rows(rows)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(Action::Cache(CacheUpdate::Refresh));
        out.act(Action::Cache(CacheUpdate::RefreshHealth));
        None
    }
}

struct Organisation {
    /// The name, once the user has changed it.
    name: Option<String>,
}

impl Page for Organisation {
    fn title(&self, _: Context<'_>) -> String {
        strings::ORGANISATION.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let field = FormField::new(Field::Name, strings::NAME, self.name.as_deref().unwrap_or(cx.organisation()));
        Content::form(vec![field], vec![Row::button(strings::SAVE, Press::Submit)])
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.name = Some(text);
        None
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, _: &mut Output) -> Option<Event> {
        let Some(name) = &self.name else { return Some(Event::Finish(None)) };
        Some(
            Write::admin(
                Command::rename(0, "", name.trim()),
                strings::purpose::set(strings::ORGANISATION, name.trim()),
            )
            .closing(1)
            .reporting(strings::SAVED)
            .into(),
        )
    }

    fn unsaved(&self, cx: Context<'_>) -> Option<Unsaved> {
        (self.name.as_ref()?.trim() != cx.organisation()).then_some(Unsaved::Changes)
    }
}
