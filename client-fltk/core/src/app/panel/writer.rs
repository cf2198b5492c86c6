//! Sends the writes of one page.

use wire::v2::Code;

use super::form::{Field, Status};
use super::page::Write;
use crate::app::base::{Action, CacheUpdate, Output, Reply, Requests};
use crate::app::context::Context;
use crate::app::strings;
use crate::command::Failure;

#[derive(Default)]
pub(super) struct Writer {
    writes: Requests<Write>,
}

/// What a reply means for the page.
pub(super) enum Written {
    Succeeded(Box<Write>),
    Failed(Status),
}

impl Writer {
    pub(super) fn is_busy(&self) -> bool {
        self.writes.is_waiting()
    }

    /// Whether a write is in flight whose success closes the page.
    pub(super) fn is_closing(&self) -> bool {
        self.writes.purposes().any(|sent| sent.closes > 0)
    }

    /// Sends a write. The error says why that is not possible now.
    pub(super) fn start(&mut self, write: Write, cx: Context<'_>, out: &mut Output) -> Result<(), Status> {
        // The same command is already in flight, so this is the second click of a double click.
        if self.writes.purposes().last().is_some_and(|sent| sent.command == write.command) {
            return Ok(());
        }
        if self.is_closing() {
            return Err(Status::info(strings::STILL_SAVING.tr()));
        }
        if write.needs_majority && !cx.model.link.has_majority() {
            return Err(Status::error(strings::NO_MAJORITY.tr()));
        }
        let purpose = write.purpose.clone();
        let id = self.writes.add(write.command.clone(), write, out);
        if let Some(purpose) = purpose {
            out.set_purpose(id, purpose);
        }
        Ok(())
    }

    /// Claims a reply if it is to one of the writes.
    pub(super) fn handle_reply(&mut self, reply: &mut Reply, out: &mut Output) -> Option<Written> {
        let (write, outcome) = self.writes.claim(reply)?;
        Some(match outcome {
            Ok(_) => {
                if write.needs_majority {
                    out.act(Action::Cache(CacheUpdate::Refresh));
                }
                Written::Succeeded(Box::new(write))
            }
            Err(failure) => Written::Failed(failure_status(&failure, write.if_failed)),
        })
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
