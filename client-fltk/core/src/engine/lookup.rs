//! The requests that are sent without a login: `about`, `challenge`, and the lookup of an invitation or reset link.

use std::collections::VecDeque;

use wire::limits::REPLY_TIMEOUT_MS;
use wire::session::client::State;
use wire::time::Millis;
use wire::v2::item::Person;
use wire::v2::{Reply, Request, request};

use super::local::Local;
use super::wire::Wire;
use crate::command::{Answer, Command, Failure, Ticket};
use crate::model::{Account, Delta};

/// Maximum number of waiting lookups. A browser that restores a session may start one in each of its tabs.
const WAITING_MAX: usize = 32;

/// The queue of requests that need no login. They are sent one at a time.
#[derive(Debug, Default)]
pub(super) struct Lookups {
    wanted: VecDeque<(Ticket, Command)>,
    /// When the request in flight times out, or `None` if no request is in flight.
    pub(super) deadline: Option<Millis>,
}

impl Lookups {
    pub(super) fn is_wanted(&self) -> bool {
        !self.wanted.is_empty()
    }

    pub(super) fn want(&mut self, local: &mut Local, ticket: Ticket, command: Command) {
        if self.wanted.len() >= WAITING_MAX {
            return local.answer(ticket, Err(Failure::Busy("too many lookups are waiting".to_owned())));
        }
        self.wanted.push_back((ticket, command));
    }

    /// Sends the first waiting lookup, if the node has sent its `welcome` and no other lookup is in flight.
    pub(super) fn pump(&mut self, wire: &mut Wire, local: &mut Local) {
        let may_send = matches!(wire.state(), State::Greeted | State::Ready) && wire.hangup.is_none();
        if !may_send || self.deadline.is_some() {
            return;
        }
        let Some((_, command)) = self.wanted.front() else { return };
        wire.request_without_login(match command {
            Command::Invitation(code) => Request::Invitation(request::Invitation { invitation: code.as_str() }),
            &Command::Challenge { ref url, reauthenticate } => {
                Request::Challenge(request::Challenge { url, reauthenticate })
            }
            _ => Request::About(request::Nothing {}),
        });
        self.deadline = Some(local.now().after(REPLY_TIMEOUT_MS));
    }

    /// Answers the first waiting lookup with the node's reply. `reply` is `None` if its type is unknown to this client.
    pub(super) fn handle_reply(&mut self, local: &mut Local, reply: Option<&Reply<'_>>) {
        let outcome = match reply {
            Some(Reply::Invitations(list)) if let Some(invitation) = list.invitations.first() => {
                if let Some(person) = &invitation.person {
                    follow_rename(local, person);
                }
                Ok(Answer::Invitation(Box::new(invitation.into())))
            }
            Some(Reply::About(about)) => Ok(Answer::About(about.into())),
            Some(Reply::Challenge(challenge)) => Ok(Answer::Challenge(Box::new(challenge.into()))),
            Some(Reply::Error(error)) => Err(Failure::Refused(error.into())),
            _ => Err(Failure::NotNow("unexpected reply from the server".to_owned())),
        };
        self.deadline = None;
        if let Some((ticket, _)) = self.wanted.pop_front() {
            local.answer(ticket, outcome);
        }
    }

    /// Answers all waiting lookups with `failure`.
    pub(super) fn fail(&mut self, local: &mut Local, failure: &Failure) {
        self.deadline = None;
        self.wanted.drain(..).for_each(|(ticket, _)| local.answer(ticket, Err(failure.clone())));
    }
}

/// Takes the user name from a link that is for this profile's account. A device that is logged out misses a rename, and
/// would refuse the link as somebody else's.
fn follow_rename(local: &mut Local, owner: &Person<'_>) {
    if let Some(own) = &local.model.account
        && own.user == owner.user
        && own.username != owner.username
    {
        let renamed = Account { username: owner.username.to_owned(), ..own.clone() };
        local.change(Delta::Account(renamed));
    }
}
