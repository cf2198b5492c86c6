//! Describes the screens about reports and blocks.

use super::{FormField, Row, RowKind, with_state};
use crate::admin::Report;
use crate::app::chat::RowId;
use crate::app::panel::admin::{AccountAction, Action, AdminScreen};
use crate::app::panel::state::{Field, Input, Listing, Page};
use crate::app::{App, Avatar, Msg, blocks, strings};
use crate::model::Model;

/// Characters of a reported message in the list.
const EXCERPT_CHARS: usize = 80;

/// Who has sent a reported message, and where.
fn origin(report: &Report) -> String {
    match report.name.as_str() {
        "" => format!("@{}", report.person.username),
        room => strings::sender_in_room(&report.person.username, &room),
    }
}

pub(super) fn list(app: &App, listing: &Listing) -> Vec<Row> {
    let entry = |report: &Report| {
        let mut excerpt = strings::one_line(&crate::files::with_extensions_first(&report.text));
        if let Some((end, _)) = excerpt.char_indices().nth(EXCERPT_CHARS) {
            excerpt.replace_range(end.., "…");
        }
        Row::item(origin(report), format!("“{excerpt}”"), AdminScreen::Report(Box::new(report.clone())))
            .tagged(strings::short(report.time_ms, app.now_ms), false)
    };
    with_state(listing.admin.reports.iter().map(entry).collect(), listing, strings::NO_REPORTS)
}

pub(super) fn one(app: &App, report: &Report) -> Vec<Row> {
    let (model, sender) = (&app.model, &report.person);
    let place = match report.name.as_str() {
        "" => strings::REPORTED_DIRECT.to_owned(),
        room => strings::reported_room(&room),
    };
    let facts = strings::report_facts(&place, &report.by.username, &strings::exact(report.time_ms));
    let reason = (!report.reason.is_empty()).then(|| strings::report_reason(&report.reason));
    let message = strings::reported_message_from(&sender.username, &report.text);
    let record =
        [Some(facts.as_str()), reason.as_deref(), Some(&message)].into_iter().flatten().collect::<Vec<_>>().join("\n");
    let mut rows = vec![
        Row::person(model, sender, strings::SENDER, false),
        Row::new(RowKind::Quote(report.text.as_str().into()), strings::REPORTED_MESSAGE),
        Row::text(facts),
    ];
    rows.extend(reason.map(Row::text));
    rows.push(Row::msg_link(strings::COPY_REPORT, Msg::Copy(record)));
    rows.push(Row::confirm_link(model, strings::DISMISS_REPORT_ITEM, Action::Dismiss(report.id)));
    rows.push(Row::confirm_link(model, strings::DELETE_MESSAGE_ITEM, Action::DeleteReported(report.id)));
    if !sender.gone && sender.user != model.me() {
        rows.push(Row::confirm_link(
            model,
            strings::SUSPEND_SENDER_ITEM,
            Action::Account(AccountAction::Suspend, sender.clone()),
        ));
    }
    rows
}

pub(super) fn new(app: &App, page: &Page, number: u64) -> (Vec<FormField>, Vec<Row>) {
    let Some(body) = app.shown(RowId::Message(number)).and_then(|message| message.body()) else {
        return (Vec::new(), vec![Row::text(strings::THIS_MESSAGE_WAS_DELETED), Row::link(strings::BACK, Input::Back)]);
    };
    let sender = strings::message_from(&app.model.name(body.by.unwrap_or_default()));
    let rows = vec![
        Row::new(RowKind::Heading, sender),
        Row::new(RowKind::Quote(strings::one_line(body.text).into()), strings::MESSAGE),
        Row::text(strings::REPORT_ABOUT),
        Row::button(strings::SEND_REPORT, Input::Submit),
    ];
    (
        vec![FormField {
            field: Field::Reason,
            label: strings::REASON,
            hint: strings::OPTIONAL,
            value: page.edits.reason.clone(),
        }],
        rows,
    )
}

pub(super) fn sent(model: &Model, sender: u64) -> Vec<Row> {
    let mut rows = vec![Row::new(RowKind::Text { is_dim: false }, strings::REPORT_RECEIVED)];
    rows.push(Row::new(RowKind::Cancel, strings::DONE).on(Input::Back));
    match blocks::toggle(model, sender) {
        Some(_) if model.is_blocked(sender) => rows.push(Row::text(strings::you_have_blocked(&model.name(sender)))),
        Some((_, block)) => rows.push(Row::msg_link(&strings::also_block(&model.name(sender)), block)),
        None => {}
    }
    rows
}

pub(super) fn blocked(model: &Model) -> Vec<Row> {
    let entry = |user: u64| {
        let kind = RowKind::Entry { avatar: Avatar::of_user(model, user), tag: strings::UNBLOCK, is_tag_action: true };
        let detail = model.people.get(&user).map(|person| format!("@{}", person.username)).unwrap_or_default();
        Row { detail, ..Row::new(kind, model.name(user)) }
            .on(Input::Push(AdminScreen::Confirm(Action::Unblock(user)).into()))
    };
    let about = strings::BLOCKING_ABOUT;
    let mut rows = vec![Row::text(about)];
    rows.extend(model.blocked().into_iter().map(entry));
    if rows.len() == 1 {
        rows.push(Row::text(strings::NOBODY_BLOCKED));
    }
    rows
}
