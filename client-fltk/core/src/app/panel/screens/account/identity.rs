//! The page that asks the user to prove who they are, and lists the requests that wait for that.

use wire::v2::request::Method;
use wire::v2::{Request, request};

use crate::admin::{AdminAct, Setting};
use crate::app::base::{Action, Confirmation, Output, Reply, Request as Pending};
use crate::app::context::Context;
use crate::app::held::Demand;
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row};
use crate::app::strings;
use crate::command::{Command, Password};
use crate::model::{Model, Text};

#[derive(Default)]
pub(in crate::app::panel) struct ConfirmIdentity {
    password: Text,
    request: Pending,
}

impl Page for ConfirmIdentity {
    fn title(&self, cx: Context<'_>) -> String {
        match cx.held.demand() {
            Some(Demand::SecondFactor) => strings::TWO_FACTOR.to_owned(),
            Some(Demand::Password) | None => strings::CONFIRM_IDENTITY_TITLE.to_owned(),
        }
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let log_in = Action::Confirm(Confirmation::LogIn);
        let mut fields = Vec::new();
        let (why, button) = if cx.held.demand() == Some(Demand::SecondFactor) {
            (strings::ENROLMENT_NEEDED, Row::button(strings::SET_UP, log_in))
        } else if cx.method() == Method::Provider {
            (strings::CONFIRM_IT_IS_YOU, Row::button(strings::LOG_IN_AGAIN, log_in))
        } else {
            fields.push(FormField::new(Field::Password, strings::OWN_PASSWORD, &*self.password));
            (strings::PASSWORD_NEEDED, Row::button(strings::CONTINUE, Press::Submit))
        };

        // Somebody else may have used this computer, so the user must see everything that the password allows.
        let mut rows = vec![Row::statement(why)];
        rows.extend(cx.held.covered_title.as_ref().map(Row::heading));
        let mut purposes = Vec::from_iter(cx.held.commands().map(|command| purpose(command, cx.model)));
        purposes.dedup();
        rows.extend(purposes.into_iter().map(Row::text));
        rows.extend([Row::back(strings::CANCEL), button]);

        let status = self.request.is_waiting().then(|| Status::info(strings::ONE_MOMENT));
        Content { status, ..Content::form(fields, rows) }
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.password = text.into();
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if !self.password.is_empty() && !self.request.is_waiting() {
            let password = Password::for_method(cx.method(), &std::mem::take(&mut self.password));
            self.request.ask(Command::Reauthenticate(password.wire().into()), out);
        }
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, out: &mut Output) -> Option<Event> {
        if let Err(failure) = self.request.claim(reply)? {
            return Some(Status::error_in(Field::Password, strings::password_failure(&failure)).into());
        }
        out.act(Action::Confirm(Confirmation::PasswordAccepted));
        None
    }
}

/// Says what a held request does, and to whom as far as this device knows the name.
fn purpose(command: &Command, model: &Model) -> String {
    let request = match command {
        Command::Write(write) => write.request(0),
        Command::Fetch { .. } => return strings::TO_READ_REPORTS.to_owned(),
        _ => command.as_read(),
    };
    let person = |user| model.people.get(&user).map(|person| format!("@{}", person.username));
    let room = |id| model.room(id).map(|room| room.settings.name.clone());

    let (action, subject) = match request {
        Some(Request::Administer(change)) => (act_purpose(&change), person(change.user)),
        Some(Request::SetPolicy(change)) => {
            (strings::TO_CHANGE_POLICY, Setting::from_number(change.key).map(|setting| setting.name().to_owned()))
        }
        Some(Request::Invite(link)) if link.user != 0 => (strings::TO_RESET_PASSWORD, person(link.user)),
        Some(Request::Invite(_)) => (strings::TO_CHANGE_INVITATION, None),
        Some(Request::Bot(bot)) => (strings::TO_CHANGE_BOT, person(bot.user)),
        Some(Request::Rename(change)) => (strings::TO_RENAME, person(change.user)),
        Some(Request::SetPicture(change)) => {
            (strings::TO_CHANGE_PICTURE, person(change.user).or_else(|| room(change.conversation)))
        }
        Some(Request::SetRole(change)) => (strings::TO_CHANGE_MEMBERS, room(change.conversation)),
        Some(Request::Configure(change)) if change.room.gone => {
            (strings::DELETE_ROOM, Some(change.room.name.to_owned()))
        }
        Some(Request::Configure(change)) => (strings::TO_CHANGE_ROOM, Some(change.room.name.to_owned())),
        Some(Request::Webhook(webhook)) => (strings::TO_CHANGE_WEBHOOK, room(webhook.conversation)),
        Some(Request::Delete(change)) => (strings::TO_DELETE_MESSAGES, room(change.conversation)),
        Some(Request::Reports(_)) => (strings::TO_READ_REPORTS, None),
        _ => (strings::TO_ADMINISTER, None),
    };
    strings::dotted([action, &subject.unwrap_or_default()])
}

fn act_purpose(change: &request::Administer) -> &'static str {
    match AdminAct::from_number(change.act) {
        Some(AdminAct::Promote) => strings::MAKE_ADMINISTRATOR,
        Some(AdminAct::Demote) => strings::DEMOTE,
        Some(AdminAct::Suspend) => strings::SUSPEND,
        Some(AdminAct::Unsuspend) => strings::END_SUSPENSION,
        Some(AdminAct::DeleteAccount) => strings::DELETE_ACCOUNT,
        Some(AdminAct::EraseAccount) => strings::DELETE_ACCOUNT_AND_MESSAGES,
        Some(AdminAct::DismissReport) => strings::DISMISS_REPORT,
        Some(AdminAct::DeleteReported) => strings::DELETE_MESSAGE,
        Some(AdminAct::ResetSecondFactor) => strings::RESET_TWO_FACTOR,
        Some(AdminAct::ResumeLogins) => strings::RESUME_LOGINS,
        _ => strings::TO_ADMINISTER,
    }
}
