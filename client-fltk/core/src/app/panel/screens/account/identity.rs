//! The page that asks the user to prove who they are, and names the request that waits for that.

use wire::v2::request::Method;

use crate::app::base::{Action, Confirmation, Output, Reply, Request as Pending};
use crate::app::context::Context;
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row};
use crate::app::strings;
use crate::command::{Command, Password};
use crate::model::Text;

#[derive(Default)]
pub(in crate::app::panel) struct ConfirmIdentity {
    password: Text,
    request: Pending,
}

impl Page for ConfirmIdentity {
    fn title(&self, _: Context<'_>) -> String {
        strings::CONFIRM_IDENTITY_TITLE.to_owned()
    }

    fn lead(&self, cx: Context<'_>) -> Option<String> {
        cx.held.request().map(|request| strings::sentence(&request.purpose))
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut fields = Vec::new();
        let (instruction, button) = if cx.method() == Method::Provider {
            (strings::PROVIDER_LOGIN_NEEDED, Row::button(strings::LOG_IN_AGAIN, Action::Confirm(Confirmation::LogIn)))
        } else {
            fields.push(FormField::new(Field::Password, strings::OWN_PASSWORD, &*self.password));
            (strings::PASSWORD_NEEDED, Row::button(strings::CONTINUE, Press::Submit))
        };
        let rows = vec![Row::text(instruction), Row::back(strings::CANCEL), button];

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
