//! Fetches the newest pinned message of the open conversation, and keeps it up to date.

use wire::v2::Request;

use crate::app::base::{self, Output, Reply};
use crate::app::describe::conversations;
use crate::command::{Answer, Command, MessageSearch};
use crate::model::{Delta, Message, Model, Revision};

/// The newest pinned message that a server has reported. It may be too old to be in memory.
#[derive(Debug, Default)]
pub(super) struct NewestPin {
    pub(super) found: Option<Message>,
    /// True once a search was answered.
    is_known: bool,
    request: base::Request,
}

impl NewestPin {
    pub(super) fn fetch(&mut self, conversation: u64, model: &Model, out: &mut Output) {
        // Without a server, the search would read the whole conversation from disk each time that it is opened.
        let can_search = conversations::is_on_cluster(conversation) && model.link.has_majority();
        let has_messages = model.conversations.get(&conversation).is_some_and(|it| it.last_number > 0 && !it.is_left());
        if can_search && has_messages {
            let search = MessageSearch { conversation, pinned: true, limit: 1, ..MessageSearch::default() };
            self.request.ask(Command::read(Request::Search(search.wire())), out);
        }
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply) {
        if let Some(Ok(Answer::Found { hits, .. })) = self.request.claim(reply) {
            self.found = hits.into_iter().next().map(|(_, message)| message);
            self.is_known = true;
        }
    }

    /// Fetches the pin again if one of the `deltas` may have changed it.
    pub(super) fn handle_changes(&mut self, id: u64, deltas: &[Delta], model: &Model, out: &mut Output) {
        let mut is_outdated = false;
        for delta in deltas {
            match delta {
                Delta::Deleted { conversation, number } if *conversation == id => {
                    // A reply that is on its way may still have the message.
                    is_outdated |= self.forget(*number) || self.request.is_waiting();
                }
                Delta::Revised { conversation, revision } if *conversation == id => {
                    is_outdated |= self.handle_revision(revision);
                }
                Delta::Link(link) if link.has_majority() => is_outdated |= !self.is_known && !self.request.is_waiting(),
                _ => {}
            }
        }
        if is_outdated {
            self.fetch(id, model, out);
        }
    }

    /// Returns whether the revision may change what the bar shows.
    fn handle_revision(&mut self, revision: &Revision) -> bool {
        match revision {
            Revision::Edited(edited) => self.is_found(edited.number) || self.request.is_waiting(),
            // Each reply to a pinned message annotates it too, and must not make every reader search again.
            Revision::Annotated(annotated) if annotated.pinned => {
                self.request.is_waiting() || self.found.as_ref().is_none_or(|found| found.number < annotated.number)
            }
            Revision::Annotated(annotated) => self.forget(annotated.number) || self.request.is_waiting(),
            Revision::Current(message) => message.details().pinned || self.forget(message.number),
            Revision::Missed(_)
            | Revision::Deleted(_)
            | Revision::Reacted(_)
            | Revision::ReadAt(_)
            | Revision::Replaced(_)
            | Revision::Erased(_)
            | Revision::Pulled { .. } => false,
        }
    }

    fn is_found(&self, number: u64) -> bool {
        self.found.as_ref().is_some_and(|found| found.number == number)
    }

    /// Drops the pin if it is the message with this number, and returns whether it was.
    fn forget(&mut self, number: u64) -> bool {
        self.found.take_if(|found| found.number == number).is_some()
    }
}
