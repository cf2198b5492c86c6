//! The emoji picker, and the list of those who have reacted to a message.

use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::v2::{Request, request};

use crate::app::base::{Action, Compose, Output, Screen};
use crate::app::context::Context;
use crate::app::describe::messages;
use crate::app::panel::common::Listing;
use crate::app::panel::form::{Field, FormField, RowKind};
use crate::app::panel::page::{Content, Event, List, Page, Row, Update};
use crate::app::strings;
use crate::command::{Command, ListedMember};
use crate::emoji;
use crate::model::{Model, Person, Reaction};

/// Maximum number of emoji that a search shows.
const FOUND_EMOJI_MAX: usize = 98;

pub(in crate::app::panel) struct EmojiPicker {
    conversation: u64,
    /// The message to react to; `None` inserts into the composer.
    number: Option<u64>,
    /// Index of the group that is shown; `None` for the first page.
    group: Option<usize>,
    filter: String,
}

pub(in crate::app::panel) struct Choose(String);

impl EmojiPicker {
    pub(in crate::app::panel) fn new(conversation: u64, number: Option<u64>, group: Option<usize>) -> Self {
        Self { conversation, number, group, filter: String::new() }
    }

    fn rows(&self, model: &Model) -> Vec<Row> {
        let cell = |emoji: &str, name: &str| {
            Row::new(RowKind::Emoji(emoji.to_owned()), name).on(Self::press(Choose(emoji.to_owned())))
        };
        let named = |one| cell(one, emoji::name(one));
        if !self.filter.trim().is_empty() {
            let found = Vec::from_iter(emoji::search(&self.filter).into_iter().take(FOUND_EMOJI_MAX).map(named));
            return if found.is_empty() { vec![Row::text(strings::NO_SUCH_EMOJI)] } else { found };
        }
        if let Some(group) = self.group.and_then(|index| emoji::groups().nth(index)) {
            return group.map(|(emoji, name)| cell(emoji, name)).collect();
        }
        let mut rows = vec![Row::heading(strings::RECENT_EMOJI)];
        rows.extend(emoji::recent(model).into_iter().map(named));
        rows.push(Row::heading(strings::ALL_EMOJI));
        let groups = strings::EMOJI_GROUPS.into_iter().enumerate();
        rows.extend(groups.map(|(index, name)| Row::link(name, Screen::Emoji(self.number, Some(index)))));
        rows
    }
}

impl Page for EmojiPicker {
    fn title(&self, _: Context<'_>) -> String {
        let purpose = if self.number.is_some() { strings::REACT } else { strings::EMOJI };
        self.group.and_then(|index| strings::EMOJI_GROUPS.get(index)).unwrap_or(&purpose).to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let content = Content::searchable(FormField::search(strings::SEARCH_EMOJI, &self.filter), self.rows(cx.model));
        Content { submits: !self.filter.trim().is_empty(), ..content }
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.filter = text;
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let typed = Some(self.filter.trim()).filter(|typed| !typed.is_empty())?;
        let first = emoji::search(typed).first()?.to_string();
        self.update(Choose(first), cx, out)
    }
}

impl Update for EmojiPicker {
    type Input = Choose;

    fn update(&mut self, Choose(emoji): Choose, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        let action = match self.number {
            Some(number) => messages::toggle_reaction(cx.model, self.conversation, number, &emoji).map(Action::Send),
            None => Some(Action::Compose(Compose::Insert(emoji))),
        };
        Some(Event::Leave(Vec::from_iter(action)))
    }
}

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
        strings::WHO_REACTED.to_owned()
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
                rows.extend(members.rows(members.items().iter().map(|it| row(&it.person)), strings::NO_REACTIONS))
            }
            (None, people) if people.is_empty() => rows.push(Row::text(strings::NO_REACTIONS)),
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
