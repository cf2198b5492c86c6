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
    /// True if the user has typed since the last Enter.
    is_retyping: bool,
    /// True if a password was accepted while the user was typing another. The prompt then stays until Enter, so that the
    /// remaining keys do not reach the screen below.
    is_accepted: bool,
}

impl Page for ConfirmIdentity {
    fn title(&self, _: Context<'_>) -> String {
        strings::CONFIRM_IDENTITY_TITLE.to_string()
    }

    fn lead(&self, cx: Context<'_>) -> Option<String> {
        cx.held.request().map(|request| request.purpose.clone())
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut fields = Vec::new();
        let (instruction, button) = if cx.method() == Method::Provider {
            (
                strings::PROVIDER_LOGIN_NEEDED.tr(),
                Row::button(strings::LOG_IN_AGAIN.tr(), Action::Confirm(Confirmation::LogIn)),
            )
        } else {
            fields.push(FormField::new(Field::Password, strings::OWN_PASSWORD.tr(), &*self.password));
            (strings::PASSWORD_NEEDED.tr(), Row::button(strings::CONTINUE.tr(), Press::Submit))
        };
        let rows = vec![Row::text(instruction), Row::back(strings::CANCEL.tr()), button];

        let status = if self.is_accepted {
            Some(Status::info(strings::PASSWORD_ACCEPTED.tr()))
        } else {
            self.request.is_waiting().then(|| Status::info(strings::ONE_MOMENT.tr()))
        };
        Content { status, ..Content::form(fields, rows) }
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.password = text.into();
        self.is_retyping = true;
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if self.is_accepted {
            out.act(Action::Confirm(Confirmation::PasswordAccepted));
        } else if !self.password.is_empty() {
            self.is_retyping = false;
            let password = Password::for_method(cx.method(), &std::mem::take(&mut self.password));
            self.request.ask(Command::Reauthenticate(password.wire().into()), out);
        }
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, out: &mut Output) -> Option<Event> {
        if let Err(failure) = self.request.claim(reply)? {
            return Some(Status::error_in(Field::Password, strings::password_failure(&failure)).into());
        }
        if self.is_retyping {
            self.is_accepted = true;
        } else {
            out.act(Action::Confirm(Confirmation::PasswordAccepted));
        }
        None
    }
}
