//! Describes the screens about reports and blocks.

use super::{FormField, Row, RowKind, with_state};
use crate::admin::{Report, SOLE_ADMIN_WARNING, report_notes};
use crate::model::Model;
use crate::old_app::chat::RowId;
use crate::old_app::panel::admin::{AccountAction, Action, AdminScreen, Reportable};
use crate::old_app::panel::state::{Field, Input, Listing, Page, Screen};
use crate::old_app::{App, Avatar, Msg, blocks, files, strings};

/// Characters of a reported message in the list.
const EXCERPT_CHARS: usize = 80;

/// Who has sent a reported message, and where.
fn origin(report: &Report) -> String {
    match report.name.as_str() {
        _ if report.conversation != 0 && report.number == 0 => strings::REPORTED_ROOM.to_owned(),
        "" => format!("@{}", report.person.username),
        room => strings::sender_in_room(&report.person.username, &room),
    }
}

pub(super) fn list(app: &App, listing: &Listing) -> Vec<Row> {
    let entry = |report: &Report| {
        let mut excerpt = strings::one_line(&strings::with_files_described(&report.text));
        if let Some((end, _)) = excerpt.char_indices().nth(EXCERPT_CHARS) {
            excerpt.replace_range(end.., "…");
        }
        let detail =
            if excerpt.is_empty() { strings::THIS_MESSAGE_WAS_DELETED.to_owned() } else { format!("“{excerpt}”") };
        Row::item(origin(report), detail, AdminScreen::Report(Box::new(report.clone())))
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
    let reported = strings::reported_by(&report.by.username, &strings::exact(report.time_ms));
    let (tag, label, facts) = match (report.conversation, report.number) {
        (0, _) => ("", strings::NAME, strings::about_a_person(&reported)),
        (_, 0) => (strings::NAMED_IT, strings::REPORTED_ROOM, strings::about_a_room(&reported)),
        _ => (strings::SENDER, strings::REPORTED_MESSAGE, strings::sent_in(&place, &reported)),
    };
    let notes = report_notes(report);
    let reason = (!report.reason.is_empty()).then(|| strings::report_reason(&report.reason));
    let message = strings::reported_message_from(&sender.username, &report.text);
    let record = [Some(facts.as_str()), reason.as_deref(), Some(&message)]
        .into_iter()
        .flatten()
        .chain(notes.iter().map(String::as_str))
        .collect::<Vec<_>>()
        .join("\n");
    let mut rows = Vec::from_iter((sender.user != 0).then(|| Row::person(model, sender, tag, false)));
    let caption = wire::v2::file::caption(report.files.iter().map(|one| one.fallback_line()), &report.text);
    rows.extend(report.files.iter().map(|one| Row::file(app, one)));
    rows.extend((!caption.is_empty()).then(|| Row::new(RowKind::Quote(caption.into()), label)));
    rows.extend(notes.into_iter().map(|note| Row::new(RowKind::Warning, note)));
    rows.extend(reason.map(|reason| Row::new(RowKind::Text { is_dim: false }, reason)));
    rows.push(Row::text(facts));
    rows.extend((!report.screenshots.is_empty()).then(|| Row::new(RowKind::Heading, strings::ADDED_BY_REPORTER)));
    rows.extend(report.screenshots.iter().map(|one| Row::file(app, one)));
    rows.push(Row::new(RowKind::Heading, strings::ACTIONS));
    rows.push(Row::msg_link(strings::COPY_REPORT, Msg::Copy(record)));
    rows.push(Row::confirm_link(model, strings::DISMISS_REPORT_ITEM, Action::Dismiss(report.id)));
    if report.number != 0 && !report.deleted {
        rows.push(Row::confirm_link(model, strings::DELETE_MESSAGE_ITEM, Action::DeleteReported(report.id)));
    }
    if !sender.gone && sender.user != 0 {
        rows.push(Row::confirm_link(
            model,
            if report.number == 0 { strings::SUSPEND_ITEM } else { strings::SUSPEND_SENDER_ITEM },
            Action::Account(AccountAction::Suspend, sender.clone()),
        ));
    }
    rows
}

pub(super) fn new(app: &App, page: &Page, what: Reportable) -> (Vec<FormField>, Vec<Row>) {
    let (model, quote) =
        (&app.model, |text: &str, label| Row::new(RowKind::Quote(strings::one_line(text).into()), label));
    let mut rows = match what {
        Reportable::Message(number) => match app.shown(RowId::Message(number)).and_then(|message| message.body()) {
            Some(body) => vec![
                Row::new(RowKind::Heading, strings::message_from(&model.name(body.by.unwrap_or_default()))),
                quote(
                    &crate::old_app::messages::references(app, RowId::Message(number))
                        .map_or(body.text.into(), |it| it.text_with(body.text)),
                    strings::MESSAGE,
                ),
            ],
            None => vec![Row::text(strings::THIS_MESSAGE_WAS_DELETED)],
        },
        Reportable::Room => Vec::from_iter(app.chat.as_ref().map(|chat| quote(&model.title(chat.id), strings::NAME))),
        Reportable::Person(user) => vec![quote(&model.name(user), strings::NAME)],
    };
    let is_unread = blocks::reported_user(app, what).is_some_and(|user| is_sole_admin(app, user));
    rows.push(if is_unread {
        Row::new(RowKind::Warning, SOLE_ADMIN_WARNING)
    } else {
        Row::text(strings::REPORT_ABOUT)
    });
    for (source, name, detail) in files::staged(app) {
        rows.push(
            Row { detail, ..Row::msg_link(&name, files::Input::Remove(source).into()) }.tagged(strings::REMOVE, false),
        );
    }
    rows.extend(files::attach(app).map(|choose| Row::msg_link(strings::ADD_SCREENSHOT, choose)));
    rows.push(Row::button(strings::SEND_REPORT, Input::Submit));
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

pub(super) fn sent(app: &App, sender: u64) -> Vec<Row> {
    let text = if is_sole_admin(app, sender) { SOLE_ADMIN_WARNING } else { strings::REPORT_RECEIVED };
    let (model, mut rows) = (&app.model, vec![Row::new(RowKind::Text { is_dim: false }, text)]);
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

fn is_sole_admin(app: &App, user: u64) -> bool {
    user != 0 && app.policy.is_some_and(|policy| policy.sole_admin == user)
}

/// Warns of the files that go with a report whose resolution is being confirmed.
pub(super) fn lost_files(app: &App, action: &Action) -> Option<Row> {
    let (Action::Dismiss(_) | Action::DeleteReported(_)) = action else { return None };
    let Screen::Admin(AdminScreen::Report(report)) = &app.panel.pages.iter().nth_back(1)?.screen else { return None };
    report.files.first().or(report.screenshots.first()).map(|_| Row::new(RowKind::Warning, strings::SAVE_FILES_FIRST))
}
