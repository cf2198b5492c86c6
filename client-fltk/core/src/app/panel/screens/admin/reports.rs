//! The open reports, and what an administrator can do about each.

use wire::v2::{Request, request};

use super::accounts::suspend;
use crate::admin::{AdminAct, Report, report_notes};
use crate::app::base::{Action, CacheUpdate, Output, Reply};
use crate::app::context::Context;
use crate::app::describe::Avatar;
use crate::app::panel::common::{Confirm, Listing, PAGE};
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Write};
use crate::app::strings::{self, purpose};
use crate::command::Command;
use crate::icon::Icon;
use crate::model::{Attachment, Model};

/// Characters of a reported message in the list.
const EXCERPT_CHARS: usize = 80;

/// The list of open reports, which also keeps the badge of the tab current.
pub(in crate::app::panel) struct Reports {
    listing: Listing<Report>,
    /// The count that the cache was last told.
    reported: Option<u64>,
}

impl Reports {
    pub(in crate::app::panel) fn new() -> Self {
        let listing = Listing::new(|_, held: &[Report]| {
            Command::read(Request::Reports(request::Before {
                before: held.last().map_or(0, |last| last.id),
                limit: PAGE,
            }))
        });
        Self { listing, reported: None }
    }

    fn update_badge(&mut self, out: &mut Output) {
        let is_complete = self.listing.is_current() && !self.listing.has_more();
        let count = is_complete.then(|| self.listing.items().len() as u64);
        if let Some(count) = count.filter(|&count| self.reported != Some(count)) {
            self.reported = Some(count);
            out.act(Action::Cache(CacheUpdate::ReportCount(count)));
        }
    }
}

impl Page for Reports {
    fn title(&self, _: Context<'_>) -> String {
        strings::REPORTS.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let entries = self.listing.items().iter().map(|report| {
            let item = Row::item(origin(report), excerpt(report), Press::push(Details(report.clone())));
            item.tagged(strings::short(report.time_ms, cx.now_ms), false)
        });
        Content::rows(self.listing.rows(entries, strings::NO_REPORTS.tr()))
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.listing)
    }

    fn handle_reply(&mut self, _: &mut Reply, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.update_badge(out);
        None
    }
}

/// Who has sent a reported message, and where.
fn origin(report: &Report) -> String {
    match report.name.as_str() {
        _ if report.conversation != 0 && report.number == 0 => strings::REPORTED_ROOM.to_string(),
        "" => format!("@{}", report.person.username),
        room => strings::sender_in_room(&report.person.username, &room),
    }
}

fn excerpt(report: &Report) -> String {
    let mut excerpt = strings::one_line(&strings::with_files_described(&report.text));
    if let Some((end, _)) = excerpt.char_indices().nth(EXCERPT_CHARS) {
        excerpt.replace_range(end.., "…");
    }
    if excerpt.is_empty() { strings::THIS_MESSAGE_WAS_DELETED.to_string() } else { strings::quoted(&excerpt) }
}

/// One report.
struct Details(Report);

impl Details {
    /// What was reported, by whom and when.
    fn facts(&self) -> String {
        let report = &self.0;
        let reported = strings::reported_by(&report.by.username, &strings::exact(report.time_ms));
        let subject = match (report.conversation, report.number, report.name.as_str()) {
            (0, ..) => strings::REPORT_IS_ABOUT_PERSON.to_string(),
            (_, 0, _) => strings::REPORT_IS_ABOUT_ROOM.to_string(),
            (_, _, "") => strings::SENT_IN_DIRECT.to_string(),
            (_, _, room) => strings::sent_in_room(&room),
        };
        format!("{subject} {reported}")
    }

    fn reason(&self) -> Option<String> {
        (!self.0.reason.is_empty()).then(|| strings::report_reason(&self.0.reason))
    }

    /// The whole report as text, for an administrator's own records.
    fn record(&self) -> String {
        let mut lines = vec![self.facts()];
        lines.extend(self.reason());
        lines.push(strings::reported_message_from(&self.0.person.username));
        lines.push(self.0.text.to_string());
        lines.extend(report_notes(&self.0));
        lines.join("\n")
    }

    fn evidence_rows(&self, cx: Context<'_>) -> Vec<Row> {
        let report = &self.0;
        let (tag, label) = match (report.conversation, report.number) {
            (0, _) => ("", strings::NAME.tr()),
            (_, 0) => (strings::NAMED_IT.tr(), strings::REPORTED_ROOM.tr()),
            _ => (strings::SENDER.tr(), strings::REPORTED_MESSAGE.tr()),
        };
        let mut rows = Vec::new();
        if report.person.user != 0 {
            rows.push(Row::person(cx.model, &report.person, tag));
        }
        rows.extend(self.picture_row());
        rows.extend(report.files.iter().map(|file| Row::file(file, cx)));
        let caption = wire::v2::file::caption(report.files.iter().map(Attachment::fallback_line), &report.text);
        if !caption.is_empty() {
            rows.push(Row::quote(caption, label));
        }
        rows.extend(report_notes(report).into_iter().map(Row::warning));
        rows.extend(self.reason().map(Row::statement));
        rows.push(Row::text(self.facts()));
        if !report.screenshots.is_empty() {
            rows.push(Row::heading(strings::ADDED_BY_REPORTER.tr()));
            rows.extend(report.screenshots.iter().map(|file| Row::file(file, cx)));
        }
        rows
    }

    /// The picture that the person or the room had at the time of the report. It is shown even if the administrator has
    /// blocked that person.
    fn picture_row(&self) -> Option<Row> {
        let Report { conversation, picture, ref person, ref name, .. } = self.0;
        if picture == 0 {
            return None;
        }
        let avatar = if conversation == 0 {
            let username = person.username.clone();
            Avatar::Person {
                name: username.clone(),
                username,
                is_gone: false,
                is_online: false,
                is_bot: false,
                picture,
            }
        } else {
            Avatar::Room { name: name.clone(), is_public: false, is_inactive: false, picture }
        };
        Some(Row::new(RowKind::Portrait(avatar), strings::REPORTED_PICTURE.tr()))
    }

    /// Asks whether to remove the report and its files. With `deletes_message`, the reported message is deleted too.
    fn resolve(&self, deletes_message: bool) -> Confirm {
        let id = self.0.id;
        let success = if deletes_message {
            strings::THE_MESSAGE_WAS_DELETED.tr()
        } else {
            strings::THE_REPORT_WAS_DISMISSED.tr()
        };
        let purpose = match self.0 {
            _ if deletes_message => purpose::administer(AdminAct::DeleteReported, &self.0.person.username),
            Report { conversation: 1.., number: 0, .. } => purpose::dismiss_room_report(&self.0.name),
            _ => purpose::administer(AdminAct::DismissReport, &self.0.person.username),
        };
        let change = move |_: Context<'_>, _: &mut Output| {
            Some(
                Write::admin(Command::resolve_report(id, deletes_message), &purpose)
                    .closing(2)
                    .reporting(success)
                    .into(),
            )
        };
        let confirm = if deletes_message {
            Confirm::new(
                strings::DELETE_MESSAGE_TITLE.tr(),
                strings::DELETE_REPORTED_QUESTION,
                strings::DELETE_MESSAGE.tr(),
                change,
            )
            .dangerous()
        } else {
            Confirm::new(
                strings::DISMISS_REPORT_TITLE.tr(),
                strings::DISMISS_REPORT_QUESTION,
                strings::DISMISS_REPORT.tr(),
                change,
            )
        };
        let has_files = !self.0.files.is_empty() || !self.0.screenshots.is_empty();
        confirm.with_warning(has_files.then(|| strings::SAVE_FILES_FIRST.to_string()))
    }
}

impl Page for Details {
    fn title(&self, _: Context<'_>) -> String {
        strings::REPORT.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let report = &self.0;
        let mut rows = self.evidence_rows(cx);
        rows.push(Row::heading(strings::ACTIONS.tr()));
        rows.push(Row::link(strings::COPY_REPORT.tr(), Action::Copy(self.record().into())).with_icon(Icon::Copy));
        rows.push(self.resolve(false).link(Icon::Check, strings::DISMISS_REPORT_ITEM.tr()));
        if report.number != 0 && !report.deleted {
            rows.push(self.resolve(true).link(Icon::Trash, strings::DELETE_MESSAGE_ITEM.tr()));
        }
        // The report stays open when its sender is suspended.
        if !report.person.gone && report.person.user != 0 {
            let label = if report.number == 0 { strings::SUSPEND_ITEM.tr() } else { strings::SUSPEND_SENDER_ITEM.tr() };
            rows.push(suspend(&report.person, 1).link(Icon::Block, label));
        }
        Content::rows(rows)
    }

    fn attachments(&self, _: &Model) -> Vec<&Attachment> {
        self.0.files.iter().chain(&self.0.screenshots).collect()
    }
}
