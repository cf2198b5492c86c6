//! Lookup of an invitation or reset link by its code. It is the only request that is sent without a login.

use wire::limits::REPLY_TIMEOUT_MS;
use wire::session::client::State;
use wire::time::Millis;
use wire::v2::{Reply, Request, request};

use super::local::Local;
use super::wire::Wire;
use crate::command::{Answer, Failure, Ticket};
use crate::secret::Secret;

/// The lookup that a command has asked for, if any.
#[derive(Debug, Default)]
pub(super) struct InvitationLookup {
    wanted: Option<(Ticket, Secret)>,
    /// Time by which the node must reply; `None` unless the request is in flight.
    pub(super) deadline: Option<Millis>,
}

impl InvitationLookup {
    pub(super) fn is_wanted(&self) -> bool {
        self.wanted.is_some()
    }

    pub(super) fn want(&mut self, local: &mut Local, ticket: Ticket, code: Secret) {
        match self.wanted {
            Some(_) => local.answer(ticket, Err(Failure::Busy("another link is being looked up".to_owned()))),
            None => self.wanted = Some((ticket, code)),
        }
    }

    /// Sends the request if the connection allows it.
    pub(super) fn pump(&mut self, wire: &mut Wire, local: &mut Local) {
        let may_send = matches!(wire.state(), State::Greeted | State::Ready) && wire.hangup.is_none();
        let Some((_, code)) = self.wanted.as_ref().filter(|_| may_send && self.deadline.is_none()) else { return };
        wire.request_without_login(Request::Invitation(request::Invitation { invitation: code.as_str() }));
        self.deadline = Some(local.now().after(REPLY_TIMEOUT_MS));
    }

    /// Handles the reply; `None` is one that this client does not know.
    pub(super) fn handle_reply(&mut self, local: &mut Local, reply: Option<&Reply<'_>>) {
        let found = if let Some(Reply::Invitations(list)) = reply { list.invitations.first() } else { None };
        let outcome = match (found, reply) {
            (Some(invitation), _) => Ok(Answer::Invitation(Box::new(invitation.into()))),
            (None, Some(Reply::Error(error))) => Err(Failure::Refused(error.into())),
            (None, _) => Err(Failure::NotNow("the server's reply has no invitation".to_owned())),
        };
        self.finish(local, outcome);
    }

    /// Answers the command, if there is one.
    pub(super) fn finish(&mut self, local: &mut Local, outcome: Result<Answer, Failure>) {
        self.deadline = None;
        if let Some((ticket, _)) = self.wanted.take() {
            local.answer(ticket, outcome);
        }
    }
}
