//! The first page of administration.

use super::accounts::Accounts;
use super::audit::AuditLog;
use super::boards::Boards;
use super::invitations::Invitations;
use super::policy::PolicyPage;
use super::rooms::AllRooms;
use crate::app::base::{Action, CacheUpdate, Output, Screen};
use crate::app::checklist::Checklist;
use crate::app::context::Context;
use crate::app::panel::common::signup_switch;
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Event, Page, Press, Row};
use crate::app::strings;
use crate::icon::Icon;

pub(in crate::app::panel) struct Home;

impl Page for Home {
    fn title(&self, _: Context<'_>) -> String {
        strings::ADMINISTRATION.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let open_reports = match cx.cache.administration.report_count() {
            0 => String::new(),
            count => strings::open_reports(count),
        };
        let pending = Checklist::pending(cx);
        let mut rows = Vec::new();
        if let Some(checklist) = &pending {
            let reminder = Row::new(RowKind::Step { icon: Icon::Flag, is_done: false }, strings::FINISH_SETUP.tr());
            rows.push(reminder.with_detail(checklist.summary()).on(Screen::Checklist));
        }
        rows.push(Row::button(strings::INVITE_PEOPLE.tr(), Screen::NewInvitation));
        rows.extend(signup_switch(cx));
        rows.extend([
            Row::item(strings::PEOPLE.tr(), strings::PEOPLE_ABOUT.tr(), Press::push(Accounts::new()))
                .with_icon(Icon::People),
            Row::item(strings::INVITATIONS.tr(), strings::LINKS_AND_USES.tr(), Press::push(Invitations::new()))
                .with_icon(Icon::Link),
            Row::item(strings::ROOMS.tr(), strings::ALL_ROOMS_ABOUT.tr(), Press::push(AllRooms::new()))
                .with_icon(Icon::Hash),
            Row::item(strings::BOARDS.tr(), strings::BOARDS_ABOUT.tr(), Press::push(Boards::new()))
                .with_icon(Icon::Bulb),
            Row::item(strings::POLICY.tr(), strings::POLICY_ABOUT.tr(), Press::push(PolicyPage::default()))
                .with_icon(Icon::Shield),
            Row::item(strings::REPORTS.tr(), strings::REPORTS_ABOUT.tr(), Screen::Reports)
                .with_icon(Icon::Flag)
                .tagged(open_reports, true),
            Row::item(strings::AUDIT_LOG.tr(), strings::AUDIT_ABOUT.tr(), Press::push(AuditLog::default()))
                .with_icon(Icon::FileText),
            Row::item(strings::SERVERS.tr(), strings::SERVERS_ABOUT.tr(), Screen::Health).with_icon(Icon::Servers),
            Row::item(strings::ORGANISATION.tr(), strings::ORGANISATION_ABOUT.tr(), Screen::Organisation)
                .with_icon(Icon::Building)
                .tagged(cx.organisation(), false),
        ]);
        if pending.is_none() {
            rows.push(
                Row::item(strings::SETUP_CHECKLIST.tr(), Checklist::new(cx).summary(), Screen::Checklist)
                    .with_icon(Icon::Select),
            );
        }
        Content::rows(rows)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(Action::Cache(CacheUpdate::Refresh));
        out.act(Action::Cache(CacheUpdate::RefreshHealth));
        None
    }
}
