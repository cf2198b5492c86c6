//! Sends the writes of one page, and asks for the user's password if the cluster wants a recent one.

use wire::v2::Code;
use wire::v2::request::Method;

use super::form::{Field, FormField, Status};
use super::page::Write;
use crate::app::base::{Action, CacheUpdate, Cmd, Intent, Output, Reply, Request, Requests};
use crate::app::context::Context;
use crate::app::strings;
use crate::command::{Command, Failure, Password};
use crate::model::Text;

#[derive(Default)]
pub(super) struct Writer {
    writes: Requests<Write>,
    challenge: Option<PasswordChallenge>,
}

/// A write that was refused for lack of a recent password.
struct PasswordChallenge {
    write: Write,
    typed: Text,
    request: Request,
}

/// What a reply means for the page.
pub(super) enum Written {
    Succeeded(Box<Write>),
    /// The write has failed, or needs the user's password first.
    Failed(Status),
    /// The password was right, and the write is sent again.
    Continues,
}

impl Writer {
    pub(super) fn is_busy(&self) -> bool {
        self.writes.is_waiting() || self.challenge.as_ref().is_some_and(|challenge| challenge.request.is_waiting())
    }

    /// Whether a write is in flight whose success closes the page.
    pub(super) fn is_closing(&self) -> bool {
        self.writes.purposes().any(|sent| sent.closes > 0)
    }

    /// The field for the user's password, while that is needed.
    pub(super) fn password_field(&self) -> Option<FormField> {
        Some(FormField::new(Field::Password, strings::OWN_PASSWORD, &*self.challenge.as_ref()?.typed))
    }

    pub(super) fn type_password(&mut self, text: String) {
        if let Some(challenge) = &mut self.challenge {
            challenge.typed = text.into();
        }
    }

    /// Sends a write. The error says why that is not possible now.
    pub(super) fn start(&mut self, write: Write, cx: Context<'_>, out: &mut Output) -> Result<(), Status> {
        // The same command is already in flight, so this is the second click of a double click.
        if self.writes.purposes().last().is_some_and(|sent| sent.command == write.command) {
            return Ok(());
        }
        if self.is_closing() {
            return Err(Status::info(strings::STILL_SAVING));
        }
        if write.needs_majority && !cx.model.link.has_majority() {
            return Err(Status::error(strings::NO_MAJORITY));
        }
        match &mut self.challenge {
            Some(challenge) => {
                challenge.write = write;
                self.submit_password(cx, out);
            }
            None => self.writes.add(write.command.clone(), write, out),
        }
        Ok(())
    }

    pub(super) fn submit_password(&mut self, cx: Context<'_>, out: &mut Output) {
        let Some(challenge) = &mut self.challenge else { return };
        if challenge.typed.is_empty() || challenge.request.is_waiting() {
            return;
        }
        let password = Password::for_method(cx.method(), &std::mem::take(&mut challenge.typed));
        challenge.request.ask(Command::Reauthenticate(password.wire().into()), out);
    }

    /// Claims a reply. `may_interrupt` is true if the page has focus, and so may ask for a password.
    pub(super) fn handle_reply(
        &mut self,
        reply: &mut Reply,
        may_interrupt: bool,
        cx: Context<'_>,
        out: &mut Output,
    ) -> Option<Written> {
        if let Some(outcome) = self.challenge.as_mut().and_then(|challenge| challenge.request.claim(reply)) {
            if let Err(failure) = outcome {
                return Some(Written::Failed(Status::error_in(Field::Password, strings::password_failure(&failure))));
            }
            let write = self.challenge.take()?.write;
            return Some(self.start(write, cx, out).map_or_else(Written::Failed, |()| Written::Continues));
        }
        let (write, outcome) = self.writes.claim(reply)?;
        Some(match outcome {
            Ok(_) => {
                if write.needs_majority {
                    out.act(Action::Cache(CacheUpdate::Refresh));
                }
                Written::Succeeded(Box::new(write))
            }
            Err(Failure::Refused(refusal)) if refusal.code == Code::PasswordNeeded && may_interrupt => {
                self.ask_for_password(write, cx, out)
            }
            Err(failure) => Written::Failed(failure_status(&failure, write.if_failed)),
        })
    }

    fn ask_for_password(&mut self, write: Write, cx: Context<'_>, out: &mut Output) -> Written {
        if cx.method() == Method::Provider {
            out.act(Action::Reauthenticate(Intent::Confirm));
            return Written::Failed(Status::info(strings::REPEAT_AFTER_LOGIN));
        }
        self.challenge = Some(PasswordChallenge { write, typed: Text::default(), request: Request::default() });
        out.push(Cmd::FocusTop);
        Written::Failed(Status::info(strings::PASSWORD_NEEDED))
    }

    /// Tells the user of results that will not be shown, because the page is closed before they have come.
    pub(super) fn close(self, out: &mut Output) {
        for notice in self.writes.purposes().filter_map(|write| write.if_abandoned) {
            out.notice(notice);
        }
    }
}

/// The status for a write that has failed. A refused name is marked in its field.
pub(super) fn failure_status(failure: &Failure, advice: Option<&str>) -> Status {
    let reason = strings::failure(failure);
    let text = advice.map_or_else(|| reason.clone(), |advice| format!("{reason} {advice}"));
    match failure {
        Failure::Refused(refusal) if matches!(refusal.code, Code::NameRefused | Code::NameTaken) => {
            Status::error_in(Field::Name, text)
        }
        _ => Status::error(text),
    }
}
