//! The page that is shown while a room is being created or joined.
//!
//! The room cannot be opened before the cluster has answered, but the user may already be typing. So this page has an
//! input field, and passes its text to the room once that opens.

use std::mem::take;

use crate::app::base::{Action, Compose, Destination, Output, Reply, Request, Screen, TypeAhead};
use crate::app::context::Context;
use crate::app::describe::rooms;
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Row, Unsaved, Update};
use crate::app::panel::writer::failure_status;
use crate::app::strings;
use crate::command::{Answer, Command};

pub(in crate::app::panel) struct Opening {
    title: String,
    arrival: Arrival,
    /// The write, until it is sent.
    command: Option<Command>,
    request: Request,
    typed: TypeAhead,
    /// The form to show again if the write fails.
    form: Option<Box<dyn Page>>,
    /// The room, if it has arrived while another page was on top.
    room: Option<u64>,
}

/// The kind of room that the write opens, which decides what the text typed meanwhile means.
pub(in crate::app::panel) enum Arrival {
    /// To a new room without members. What the user types are the names of people to add.
    EmptyRoom,
    /// To a new room with members. What the user types is a message.
    Group,
    /// To the first of these rooms that the user has joined. What the user types is a message.
    Joined(Vec<u64>),
}

impl Opening {
    pub(in crate::app::panel) fn new(title: impl Into<String>, command: Command, arrival: Arrival) -> Self {
        Self {
            title: title.into(),
            arrival,
            command: Some(command),
            request: Request::default(),
            typed: TypeAhead::default(),
            form: None,
            room: None,
        }
    }

    pub(in crate::app::panel) fn instead_of(self, form: impl Page) -> Self {
        Self { form: Some(Box::new(form)), ..self }
    }

    fn enter(&mut self, room: u64) -> Event {
        let typed = self.typed.clone();
        let mut actions = vec![Destination::Conversation(room).into()];
        match self.arrival {
            Arrival::EmptyRoom => actions.extend([Screen::Add.into(), Action::TypeIntoPanel(typed)]),
            Arrival::Group | Arrival::Joined(_) => actions.push(Action::Compose(Compose::TypedAhead(typed))),
        }
        self.room = Some(room);
        Event::Leave(actions)
    }

    fn has_failed(&self) -> bool {
        self.command.is_none() && !self.request.is_waiting() && self.room.is_none()
    }

    /// Returns to the form, or else to the page below.
    fn go_back(&mut self, status: Option<Status>) -> Event {
        match self.form.take() {
            Some(form) => Event::Replace(form, status),
            None => Event::Finish(status),
        }
    }

    /// Reports a failure. The page stays if it has text that would be lost.
    fn fail(&mut self, status: Status) -> Event {
        if self.typed.is_empty() { self.go_back(Some(status)) } else { status.into() }
    }
}

pub(in crate::app::panel) struct GoBack;

impl Update for Opening {
    type Input = GoBack;

    fn update(&mut self, GoBack: GoBack, _: Context<'_>, _: &mut Output) -> Option<Event> {
        Some(self.go_back(None))
    }
}

impl Page for Opening {
    fn title(&self, _: Context<'_>) -> String {
        self.title.clone()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let field = match self.arrival {
            Arrival::EmptyRoom => FormField::search(strings::ADD_PEOPLE_HINT.tr(), &self.typed.rest),
            Arrival::Group | Arrival::Joined(_) => {
                FormField::new(Field::Message, strings::MESSAGE.tr(), &*self.typed.rest)
            }
        };
        let mut rows = Vec::from_iter(self.typed.entered.iter().map(|text| Row::quote(text, "")));
        rows.extend(self.has_failed().then(|| Row::link(strings::DISCARD_AND_GO_BACK.tr(), Self::press(GoBack))));
        Content::form(vec![field], rows)
    }

    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        // What was typed must not go to another conversation, if the room has been deleted since it arrived.
        self.room.take_if(|room| !cx.model.conversations.contains_key(room));
        if let Some(command) = self.command.take() {
            self.request.ask(command, out);
        }
        if self.has_failed() && self.typed.is_empty() {
            return Some(self.go_back(None));
        }
        Some(self.enter(self.room?))
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.typed.rest = text.into();
        None
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, _: &mut Output) -> Option<Event> {
        if !self.typed.rest.trim().is_empty() && self.request.is_waiting() {
            self.typed.entered.push(take(&mut self.typed.rest));
        }
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        let room = match (self.request.claim(reply)?, &self.arrival) {
            (Err(failure), _) => return Some(self.fail(failure_status(&failure, None))),
            (Ok(_), Arrival::Joined(ids)) => ids.iter().copied().find(|&id| rooms::joined(cx.model, id).is_some()),
            (Ok(Answer::Stored { conversation, .. }), _) => Some(conversation),
            (Ok(_), _) => None,
        };
        Some(match room.filter(|id| cx.model.conversations.contains_key(id)) {
            Some(room) => self.enter(room),
            None if self.typed.is_empty() => Event::Leave(Vec::new()),
            None => Status::error(strings::CONVERSATION_HIDDEN.tr()).into(),
        })
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (!self.typed.is_empty()).then_some(Unsaved::Entry)
    }

    fn is_writing(&self) -> bool {
        self.request.is_waiting()
    }
}
