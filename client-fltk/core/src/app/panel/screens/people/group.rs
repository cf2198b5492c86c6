//! The choice of the people for a new group, which is a private room that is named after them.

use std::mem::replace;

use crate::app::base::{Cmd, Destination, Output, Reply};
use crate::app::context::Context;
use crate::app::panel::common::{Arrival, Opening, Pick, Picker};
use crate::app::panel::form::{Field, RowKind, Status};
use crate::app::panel::page::{Content, Event, List, Page, Row, Unsaved, Update};
use crate::app::strings;
use crate::command::Command;
use crate::model::{Model, Person, RoomSettings};

pub(in crate::app::panel) struct NewGroup {
    picker: Picker,
    chosen: Vec<Person>,
}

pub(in crate::app::panel) enum Input {
    /// Adds a person, or removes them.
    Toggle(Person),
    Start,
}

impl NewGroup {
    pub(in crate::app::panel) fn new() -> Self {
        Self { picker: Picker::new(), chosen: Vec::new() }
    }

    fn has(&self, person: &Person) -> bool {
        self.chosen.iter().any(|chosen| chosen.user == person.user)
    }

    fn name(&self, model: &Model) -> String {
        let own = model.account.as_ref().map(|own| &*own.nickname);
        let chosen = Vec::from_iter(self.chosen.iter().map(|person| model.profile(person)));
        strings::group_name(chosen.iter().map(|person| &*person.nickname).chain(own))
    }

    fn handle_pick(&mut self, pick: Pick) -> Option<Event> {
        match pick {
            Pick::Named(person) | Pick::OnlyMatch(person) if self.has(&person) => {}
            Pick::Named(person) | Pick::OnlyMatch(person) => self.chosen.push(person),
            Pick::Unclear(status) => return Some(status.into()),
            Pick::Failed => {}
        }
        None
    }

    /// The rows above the people. There are always two, so that the list does not shift between two clicks.
    fn summary_rows(&self, model: &Model) -> [Row; 2] {
        let start = Row::new(RowKind::Button { is_danger: false }, strings::START_GROUP.tr());
        if self.chosen.is_empty() {
            return [Row::text(strings::GROUP_ABOUT.tr()), start];
        }
        let names = Vec::from_iter(self.chosen.iter().map(|person| crate::model::shown_name(&model.profile(person))));
        let names = Row::text(names.join(", "));
        // A group must not start without somebody whose name is still being looked up.
        [names, if self.picker.is_looking_up() { start } else { start.on(Self::press(Input::Start)) }]
    }
}

impl Page for NewGroup {
    fn title(&self, _: Context<'_>) -> String {
        strings::NEW_GROUP.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let people = &self.picker.people;
        let mut rows = Vec::new();
        if people.filter().is_empty() {
            rows.extend(self.summary_rows(cx.model));
            // An existing group with the same name is offered but not opened automatically, because its name does not
            // prove who is in it.
            let name = self.name(cx.model);
            let mut private_rooms = cx.model.rooms().filter(|(_, room)| room.role.is_member() && !room.settings.public);
            if let Some((id, _)) = private_rooms.find(|(_, room)| room.settings.name == name) {
                rows.push(Row::link(strings::OPEN_EXISTING_GROUP.tr(), Event::leave_to(Destination::Conversation(id))));
            }
        }
        let entries = self.picker.listed(cx.model).map(|person| {
            let row =
                Row::person(cx.model, person, if self.has(person) { strings::ADDED.tr() } else { strings::ADD.tr() });
            row.tag_as_action(!self.has(person)).on(Self::press(Input::Toggle(person.clone())))
        });
        rows.extend(people.rows(entries, strings::NO_SUCH_PERSON.tr()));
        let content = Content::form(vec![people.search_field(strings::GROUP_HINT.tr())], rows);
        Content { status: self.picker.progress().map(Status::info), ..content }
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.picker.people)
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if self.picker.people.filter().trim().is_empty() {
            let is_ready = !self.picker.is_looking_up() && !self.chosen.is_empty();
            return if is_ready { self.update(Input::Start, cx, out) } else { None };
        }
        let pick = self.picker.submit(cx.model, out)?;
        self.handle_pick(pick)
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let pick = self.picker.handle_reply(reply, cx.model, out)?;
        self.handle_pick(pick)
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (!self.chosen.is_empty() || self.picker.is_looking_up()).then_some(Unsaved::Entry)
    }
}

impl Update for NewGroup {
    type Input = Input;

    fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match input {
            Input::Toggle(person) => {
                if self.has(&person) {
                    self.chosen.retain(|chosen| chosen.user != person.user);
                } else {
                    self.chosen.push(person);
                }
                if !self.picker.people.filter().is_empty() {
                    self.picker.clear(out);
                    out.push(Cmd::FocusTop);
                }
                None
            }
            Input::Start => {
                let settings = RoomSettings { name: self.name(cx.model), ..RoomSettings::default() };
                let create = Command::create_room(&settings, self.chosen.iter().map(|person| person.user).collect());
                let opening = Opening::new(strings::creating(&settings.name), create, Arrival::Group);
                Some(Event::replace(opening.instead_of(replace(self, Self::new()))))
            }
        }
    }
}
