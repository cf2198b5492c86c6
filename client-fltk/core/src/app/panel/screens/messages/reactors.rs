//! The list of those who have reacted to a message.

use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::v2::{Request, request};

use crate::app::base::{Action, Screen};
use crate::app::context::Context;
use crate::app::describe::messages;
use crate::app::panel::common::Listing;
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, List, Page, Row};
use crate::app::strings;
use crate::command::{Command, ListedMember};
use crate::emoji;
use crate::model::{Model, Person, Reaction};

pub(in crate::app::panel) struct Reactors {
    conversation: u64,
    number: u64,
    emoji: String,
    /// `None` in a direct conversation, where the count tells who it was.
    members: Option<Listing<ListedMember>>,
}

impl Reactors {
    pub(in crate::app::panel) fn new(conversation: u64, number: u64, emoji: String, model: &Model) -> Self {
        let wanted = emoji.clone();
        let members = Listing::new(move |_, held: &[ListedMember]| {
            let after = held.last().map_or(0, |member| member.person.user);
            let limit = PEOPLE_PER_REPLY_MAX as u64;
            let reactors =
                request::Members { conversation, number, emoji: &wanted, after, limit, ..Default::default() };
            Command::read(Request::Members(reactors))
        });
        Self { conversation, number, emoji, members: model.room(conversation).map(|_| members) }
    }

    fn direct_reactors<'m>(&self, reactions: &[Reaction], model: &'m Model) -> Vec<&'m Person> {
        let Some(reaction) = reactions.iter().find(|reaction| reaction.emoji == self.emoji) else { return Vec::new() };
        let me = model.people.get(&model.me()).filter(|_| reaction.own);
        let other = model.peer(self.conversation).filter(|_| reaction.count > u64::from(reaction.own));
        me.into_iter().chain(other).collect()
    }
}

impl Page for Reactors {
    fn title(&self, _: Context<'_>) -> String {
        strings::WHO_REACTED.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let message = messages::find(cx.model, self.conversation, self.number);
        let reactions = message.map(|message| cx.model.reactions(self.conversation, message)).unwrap_or_default();
        let choices = reactions.iter().map(|Reaction { emoji, count, .. }| {
            let choice = Row::new(RowKind::Choice(*emoji == self.emoji), format!("{emoji}  {count}"));
            choice.with_detail(emoji::name(emoji)).on(Action::from(Screen::Reactors(self.number, emoji.clone())))
        });
        let mut rows = Vec::from_iter(choices);
        rows.push(Row::heading(strings::reacted_with(&self.emoji)));
        let row = |person| Row::person(cx.model, person, "");
        match (&self.members, self.direct_reactors(&reactions, cx.model)) {
            (Some(members), _) => {
                rows.extend(members.rows(members.items().iter().map(|it| row(&it.person)), strings::NO_REACTIONS.tr()))
            }
            (None, people) if people.is_empty() => rows.push(Row::text(strings::NO_REACTIONS.tr())),
            (None, people) => rows.extend(people.into_iter().map(row)),
        }
        Content::rows(rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(self.members.as_mut()?)
    }

    fn users(&self) -> Vec<u64> {
        self.members.iter().flat_map(Listing::items).map(|member| member.person.user).collect()
    }
}
