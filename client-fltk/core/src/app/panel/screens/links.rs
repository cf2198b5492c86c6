//! The pages that are shown while a link is being resolved. Leaving such a page cancels opening the link.

use super::super::common::{Arrival, Confirm, Opening};
use crate::admin::Invitation;
use crate::app::base::{Action, Destination, Output, Place, Reply, Request, Requests, Screen};
use crate::app::context::Context;
use crate::app::describe::invitations::{self, Unusable};
use crate::app::describe::{conversations, rooms};
use crate::app::panel::form::Status;
use crate::app::panel::page::{Content, Event, Page, Row};
use crate::app::strings::{self, Bilingual};
use crate::command::{Answer, Command};
use crate::model::{Delta, LinkState, Model};
use crate::sanitize::isolated;
use crate::secret::Secret;

/// Maximum number of public rooms that are searched for the room of a link.
const LINKED_ROOMS_MAX: u64 = 10_000;

fn waiting() -> Content {
    Content::rows(vec![Row::text(strings::LOADING.tr())])
}

fn give_up(why: impl Into<String>) -> Option<Event> {
    Some(Event::Finish(Some(Status::error(why))))
}

/// A link to a conversation or a message that this device does not have.
pub(super) struct ConversationLink {
    place: Place,
    /// The request for a page of the public rooms, with the number of rooms on the earlier pages.
    rooms: Requests<u64>,
}

impl ConversationLink {
    pub(super) fn new(place: Place) -> Self {
        Self { place, rooms: Requests::default() }
    }

    fn ask_rooms(&mut self, skip: u64, out: &mut Output) {
        self.rooms.replace(Command::find_public_rooms("", skip, 0), skip, out);
    }
}

impl Page for ConversationLink {
    fn title(&self, _: Context<'_>) -> String {
        strings::OPENING_LINK.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        waiting()
    }

    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if conversations::can_open(cx.model, self.place) {
            return Some(Event::leave_to(Destination::Link(self.place)));
        }
        if matches!(cx.model.link.state, LinkState::Offline { .. } | LinkState::Stopped { .. }) {
            return give_up(strings::QUOTE_OFFLINE.tr());
        }
        if cx.model.synced && !self.rooms.is_waiting() {
            self.ask_rooms(0, out);
        }
        None
    }

    fn handle_changes(&mut self, _: &[Delta], _: Context<'_>, _: &mut Output) -> Option<Event> {
        Some(Event::Reload)
    }

    fn handle_reply(&mut self, reply: &mut Reply, _: Context<'_>, out: &mut Output) -> Option<Event> {
        let (skip, rooms) = match self.rooms.claim(reply)? {
            (skip, Ok(Answer::Rooms(rooms))) => (skip, rooms),
            (_, Ok(_)) => return give_up(strings::CONVERSATION_HIDDEN.tr()),
            (_, Err(failure)) => return give_up(strings::failure(&failure)),
        };
        if let Some(room) = rooms.items.iter().find(|room| room.conversation == self.place.conversation) {
            return Some(Event::leave_to(Destination::Screen(Screen::preview(room))));
        }
        if !rooms.more || rooms.items.is_empty() || skip >= LINKED_ROOMS_MAX {
            return give_up(strings::CONVERSATION_HIDDEN.tr());
        }
        self.ask_rooms(skip + rooms.items.len() as u64, out);
        None
    }
}

fn open_first_joined(ids: &[u64], model: &Model) -> Event {
    let first = ids.iter().find(|&&id| rooms::joined(model, id).is_some());
    Event::Leave(Vec::from_iter(first.map(|&id| Destination::Conversation(id).into())))
}

/// A link with a code, which a user who is logged in has opened.
pub(super) struct CodeLink {
    code: Secret,
    lookup: Request,
    invitation: Option<Box<Invitation>>,
}

impl CodeLink {
    pub(super) fn new(code: Secret) -> Self {
        Self { code, lookup: Request::default(), invitation: None }
    }
}

impl Page for CodeLink {
    fn title(&self, _: Context<'_>) -> String {
        strings::OPENING_LINK.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        waiting()
    }

    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let Some(invitation) = &self.invitation else {
            if !self.lookup.is_waiting() {
                self.lookup.ask(Command::Invitation(self.code.clone()), out);
            }
            return None;
        };
        if !invitations::has_rooms(invitation) {
            return Some(Event::Leave(vec![Action::UseLink(self.code.clone(), invitation.clone())]));
        }
        // Only after the sync is it known which of the rooms the user is in.
        if !cx.model.synced {
            return None;
        }
        if invitation.conversations.iter().all(|&id| rooms::joined(cx.model, id).is_some()) {
            return Some(open_first_joined(&invitation.conversations, cx.model));
        }
        Some(Event::replace(accept(self.code.clone(), invitation, cx.model)))
    }

    fn handle_changes(&mut self, _: &[Delta], _: Context<'_>, _: &mut Output) -> Option<Event> {
        Some(Event::Reload)
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        match invitations::usable(self.lookup.claim(reply)?, cx.model) {
            Ok(invitation) => self.invitation = Some(invitation),
            Err(Unusable::Invalid(why) | Unusable::Unchecked(why)) => return give_up(why),
        }
        Some(Event::Reload)
    }
}

/// The question whether to join the rooms of an invitation.
fn accept(code: Secret, invitation: &Invitation, model: &Model) -> Confirm {
    let names = Vec::from_iter(invitation.room_names.iter().filter(|name| !name.is_empty()).map(|name| isolated(name)))
        .join(", ");
    let question = Bilingual::of(|| strings::accept_question(&names, &model.name(model.me())));
    let rooms = invitation.conversations.clone();
    Confirm::new(strings::YOU_ARE_INVITED.tr(), question, strings::JOIN.tr(), move |_, _| {
        Some(Event::push(Opening::new(strings::JOINING.tr(), Command::accept(&code), Arrival::Joined(rooms.clone()))))
    })
}
