//! The requests that are sent without a login: `about`, `challenge`, and the lookup of an invitation or reset link.

use std::collections::VecDeque;

use wire::limits::REPLY_TIMEOUT_MS;
use wire::session::client::State;
use wire::time::Millis;
use wire::v2::{Reply, Request, request};

use super::local::Local;
use super::wire::Wire;
use crate::command::{Answer, Command, Failure, Ticket};

/// Lookups that may wait, one for each tab of a browser that is restored.
const WAITING_MAX: usize = 32;

/// The lookups that commands have asked for. They are sent one at a time.
#[derive(Debug, Default)]
pub(super) struct Lookups {
    wanted: VecDeque<(Ticket, Command)>,
    /// Time by which the node must reply; `None` unless the request is in flight.
    pub(super) deadline: Option<Millis>,
}

impl Lookups {
    pub(super) fn is_wanted(&self) -> bool {
        !self.wanted.is_empty()
    }

    pub(super) fn want(&mut self, local: &mut Local, ticket: Ticket, command: Command) {
        match self.wanted.len() {
            WAITING_MAX.. => local.answer(ticket, Err(Failure::Busy("too many lookups are waiting".to_owned()))),
            _ => self.wanted.push_back((ticket, command)),
        }
    }

    /// Sends the request if the connection allows it.
    pub(super) fn pump(&mut self, wire: &mut Wire, local: &mut Local) {
        let may_send = matches!(wire.state(), State::Greeted | State::Ready) && wire.hangup.is_none();
        let Some((_, command)) = self.wanted.front().filter(|_| may_send && self.deadline.is_none()) else { return };
        wire.request_without_login(match command {
            Command::Invitation(code) => Request::Invitation(request::Invitation { invitation: code.as_str() }),
            &Command::Challenge { ref url, reauthenticate } => {
                Request::Challenge(request::Challenge { url, reauthenticate })
            }
            _ => Request::About(request::Nothing {}),
        });
        self.deadline = Some(local.now().after(REPLY_TIMEOUT_MS));
    }

    /// Handles the reply; `None` is one that this client does not know.
    pub(super) fn handle_reply(&mut self, local: &mut Local, reply: Option<&Reply<'_>>) {
        let found = if let Some(Reply::Invitations(list)) = reply { list.invitations.first() } else { None };
        let outcome = match (found, reply) {
            (Some(invitation), _) => Ok(Answer::Invitation(Box::new(invitation.into()))),
            (None, Some(Reply::About(about))) => Ok(Answer::About(about.into())),
            (None, Some(Reply::Challenge(challenge))) => Ok(Answer::Challenge(Box::new(challenge.into()))),
            (None, Some(Reply::Error(error))) => Err(Failure::Refused(error.into())),
            (None, _) => Err(Failure::NotNow("unexpected reply from the server".to_owned())),
        };
        self.deadline = None;
        if let Some((ticket, _)) = self.wanted.pop_front() {
            local.answer(ticket, outcome);
        }
    }

    /// Fails all lookups.
    pub(super) fn fail(&mut self, local: &mut Local, failure: &Failure) {
        self.deadline = None;
        self.wanted.drain(..).for_each(|(ticket, _)| local.answer(ticket, Err(failure.clone())));
    }
}
