//! The form that reports a message, a room or a person to the administrators, and its receipt.

use wire::limits::REPORT_REASON_BYTES_MAX;
use wire::v2::{Request, request};

use crate::admin::SOLE_ADMIN_WARNING;
use crate::app::base::{Action, CacheUpdate, FileAction, Output, Reportable};
use crate::app::context::Context;
use crate::app::describe::{messages, people};
use crate::app::files::Staging;
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Write};
use crate::app::strings;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::Model;

pub(in crate::app::panel) struct NewReport {
    subject: Subject,
    reason: String,
    screenshots: Staging,
}

#[derive(Clone, Copy)]
enum Subject {
    Message { conversation: u64, number: u64 },
    Room(u64),
    Person(u64),
}

impl Subject {
    /// Id of the user whom the report is about, if this device knows it.
    fn user(self, model: &Model) -> Option<u64> {
        let user = match self {
            Self::Message { conversation, number } => {
                model.conversations.get(&conversation)?.messages.get(&number)?.author()?
            }
            Self::Room(_) => return None,
            Self::Person(user) => user,
        };
        Some(model.responsible_for(user))
    }

    fn rows(self, model: &Model) -> Vec<Row> {
        let quote = |text: &str, label| Row::quote(&strings::one_line(text), label);
        match self {
            Self::Message { conversation, number } => match messages::find(model, conversation, number) {
                Some(message) => {
                    let author = message.author().unwrap_or(message.sender);
                    vec![
                        Row::heading(strings::message_from(&model.name(author))),
                        quote(&message.text, strings::MESSAGE.tr()),
                    ]
                }
                None => vec![Row::text(strings::THIS_MESSAGE_WAS_DELETED.tr())],
            },
            Self::Room(room) => vec![quote(&model.title(room), strings::NAME.tr())],
            Self::Person(user) => vec![quote(&model.name(user), strings::NAME.tr())],
        }
    }

    fn request(self) -> request::Report<'static> {
        match self {
            Self::Message { conversation, number } => request::Report { conversation, number, ..Default::default() },
            Self::Room(conversation) => request::Report { conversation, ..Default::default() },
            Self::Person(user) => request::Report { user, ..Default::default() },
        }
    }
}

impl NewReport {
    /// Returns `None` if `what` refers to the open conversation, and there is none.
    pub(in crate::app::panel) fn new(what: Reportable, open: Option<u64>) -> Option<Self> {
        let subject = match what {
            Reportable::Message(number) => Subject::Message { conversation: open?, number },
            Reportable::Room => Subject::Room(open?),
            Reportable::Person(user) => Subject::Person(user),
        };
        Some(Self { subject, reason: String::new(), screenshots: Staging::default() })
    }
}

impl Page for NewReport {
    fn title(&self, _: Context<'_>) -> String {
        let title = match self.subject {
            Subject::Message { .. } => strings::REPORT_MESSAGE.tr(),
            Subject::Room(_) => strings::REPORT_ROOM.tr(),
            Subject::Person(_) => strings::REPORT_PERSON.tr(),
        };
        title.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = self.subject.rows(cx.model);
        rows.push(match is_sole_admin(self.subject.user(cx.model), cx) {
            true => Row::warning(SOLE_ADMIN_WARNING.tr()),
            false => Row::text(strings::REPORT_ABOUT.tr()),
        });
        for file in self.screenshots.shown() {
            let remove = Action::File(FileAction::Remove(file.source));
            rows.push(Row::item(file.name, file.detail, remove).tagged(strings::REMOVE.tr(), false));
        }
        rows.push(Row::link(strings::ADD_SCREENSHOT.tr(), Action::File(FileAction::Choose)).with_icon(Icon::Image));
        rows.push(Row::button(strings::SEND_REPORT.tr(), Press::Submit));
        Content::form(
            vec![FormField::new(Field::Reason, strings::REASON.tr(), &self.reason).with_hint(strings::OPTIONAL.tr())],
            rows,
        )
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(Action::Cache(CacheUpdate::Refresh));
        None
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.reason = text;
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let reason = self.reason.trim();
        if reason.len() > REPORT_REASON_BYTES_MAX {
            return Some(Status::error_in(Field::Reason, strings::REASON_TOO_LONG.tr()).into());
        }
        if !self.screenshots.are_read() {
            return Some(Status::info(strings::READING_FILE.tr()).into());
        }
        // From here on, the outbox owns the data of the screenshots.
        let files = self.screenshots.take(out);
        let screenshots = files.iter().map(|file| file.wire()).collect();
        let command =
            Command::write(Request::Report(request::Report { reason, screenshots, ..self.subject.request() }), None);
        let write = Write::new(command).closing(1).showing(Receipt { user: self.subject.user(cx.model) });
        Some(Write { if_failed: (!files.is_empty()).then_some(strings::ADD_SCREENSHOTS_AGAIN.tr()), ..write }.into())
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (!self.reason.trim().is_empty() || !self.screenshots.is_empty()).then_some(Unsaved::Entry)
    }

    fn staging(&mut self) -> Option<&mut Staging> {
        Some(&mut self.screenshots)
    }
}

/// Confirms that a report about this user was sent, and offers to block them.
struct Receipt {
    user: Option<u64>,
}

impl Page for Receipt {
    fn title(&self, _: Context<'_>) -> String {
        strings::REPORT_SENT.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let text = if is_sole_admin(self.user, cx) { SOLE_ADMIN_WARNING.tr() } else { strings::REPORT_RECEIVED.tr() };
        let mut rows = vec![Row::statement(text), Row::back(strings::DONE.tr())];
        if let Some(user) = self.user
            && let Some((_, block)) = people::toggle_block(cx.model, user)
        {
            let name = cx.model.name(user);
            rows.push(match cx.model.is_blocked(user) {
                true => Row::text(strings::you_have_blocked(&name)),
                false => Row::link(strings::also_block(&name), block),
            });
        }
        Content::rows(rows)
    }
}

/// Whether nobody but the reported user could read the report.
fn is_sole_admin(user: Option<u64>, cx: Context<'_>) -> bool {
    cx.policy().is_some_and(|policy| policy.sole_admin != 0 && Some(policy.sole_admin) == user)
}
