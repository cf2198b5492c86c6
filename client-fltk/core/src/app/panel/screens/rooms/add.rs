//! The search for people to add to a room.

use super::members::{MemberFilter, Membership, member_listing};
use crate::app::base::{Cmd, Output, Reply};
use crate::app::context::Context;
use crate::app::panel::common::{Listing, Pick, Picker};
use crate::app::panel::form::{Field, Status};
use crate::app::panel::page::{Content, Event, List, Page, Row, Unsaved, Update, Write};
use crate::app::strings;
use crate::command::{Command, ListedMember};
use crate::model::{Delta, Person, Role};

pub(in crate::app::panel) struct AddPeople {
    room: u64,
    picker: Picker,
    /// The members who match the search. They show which of the listed people are already in the room.
    members: Listing<ListedMember>,
    membership: Membership,
}

pub(in crate::app::panel) struct Add(Person);

impl AddPeople {
    pub(in crate::app::panel) fn new(room: u64) -> Self {
        Self {
            room,
            picker: Picker::new(),
            members: member_listing(room, MemberFilter::All),
            membership: Membership::default(),
        }
    }

    fn add(&self, person: &Person, cx: Context<'_>) -> Event {
        let command = Command::set_role(self.room, vec![person.user], Role::Member);
        let purpose = strings::purpose::add_member(&person.username, &cx.model.title(self.room));
        Write::new(command).with_purpose(purpose).reporting(strings::member_added(&person.nickname)).into()
    }

    fn handle_pick(&mut self, pick: Option<Pick>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        self.follow_filter(out);
        Some(match pick? {
            Pick::Named(person) | Pick::OnlyMatch(person) => self.add(&person, cx),
            Pick::Unclear(status) => status.into(),
            Pick::Failed => return None,
        })
    }

    fn follow_filter(&mut self, out: &mut Output) {
        if self.members.filter() != self.picker.people.filter() {
            self.members.set_filter(self.picker.people.filter().to_owned(), out);
        }
    }
}

impl Page for AddPeople {
    fn title(&self, _: Context<'_>) -> String {
        strings::ADD_PEOPLE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let entries = self.picker.listed(cx.model).map(|person| {
            let is_member = self.members.items().iter().any(|member| member.person.user == person.user);
            // The rows of members stay selectable, so that the cursor remains on a person who was just added. Choosing
            // a member changes nothing.
            let row =
                Row::person(cx.model, person, if is_member { strings::IN_THE_ROOM.tr() } else { strings::ADD.tr() });
            row.tag_as_action(!is_member).on(Self::press(Add(person.clone())))
        });
        let people = &self.picker.people;
        let if_empty =
            if people.filter().is_empty() { strings::NOBODY_ELSE.tr() } else { strings::NO_SUCH_PERSON.tr() };
        let content =
            Content::form(vec![people.search_field(strings::ADD_PEOPLE_HINT.tr())], people.rows(entries, if_empty));
        Content { status: self.picker.progress().map(Status::info), ..content }
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.picker.people)
    }

    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        self.membership.follow(self.room, cx.model);
        self.members.reload(out);
        None
    }

    fn type_text(&mut self, _: Field, _: String, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.follow_filter(out);
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let pick = self.picker.submit(cx.model, out);
        self.handle_pick(pick, cx, out)
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        self.members.handle_reply(reply);
        let pick = self.picker.handle_reply(reply, cx.model, out);
        self.handle_pick(pick, cx, out)
    }

    fn handle_changes(&mut self, _: &[Delta], cx: Context<'_>, _: &mut Output) -> Option<Event> {
        self.membership.follow(self.room, cx.model)
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        self.picker.is_looking_up().then_some(Unsaved::Entry)
    }
}

impl Update for AddPeople {
    type Input = Add;

    fn update(&mut self, Add(person): Add, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if !self.picker.people.filter().is_empty() {
            self.picker.clear(out);
            self.follow_filter(out);
            out.push(Cmd::FocusTop);
        }
        Some(self.add(&person, cx))
    }
}
