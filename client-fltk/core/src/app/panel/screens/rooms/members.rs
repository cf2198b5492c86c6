//! The members of a room, and what the user's role allows about each.

use std::cmp::Reverse;

use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::v2::{Request, request};

use super::super::people::card_rows;
use crate::app::base::{Output, Screen};
use crate::app::context::Context;
use crate::app::describe::{messages, rooms};
use crate::app::panel::common::{Confirm, Listing};
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Write};
use crate::app::strings::{self, Bilingual};
use crate::command::{Command, ListedMember};
use crate::icon::Icon;
use crate::model::{Delta, Model, Person, Role, Room};

/// Which people of a room a list shows.
#[derive(Clone, Copy)]
pub(super) enum MemberFilter {
    /// All current members.
    All,
    Banned,
    /// The members who have read the message with this number.
    ReadersOf(u64),
}

/// The paged list of the people of a room who pass a filter.
///
/// It asks for the largest page that a node sends. Most rooms then arrive in one reply, and can be sorted by role.
pub(super) fn member_listing(room: u64, filter: MemberFilter) -> Listing<ListedMember> {
    Listing::new(move |pattern, held: &[ListedMember]| {
        let after = held.last().map_or(0, |member| member.person.user);
        let limit = PEOPLE_PER_REPLY_MAX as u64;
        let mut members = request::Members { conversation: room, pattern, after, limit, ..Default::default() };
        match filter {
            MemberFilter::All => {}
            MemberFilter::Banned => members.role = Role::Banned.number(),
            MemberFilter::ReadersOf(number) => members.read = number,
        }
        Command::read(Request::Members(members))
    })
}

/// Rows for the members that were fetched: higher roles first, and then by name.
fn member_rows(room: u64, members: &Listing<ListedMember>, if_empty: &str, model: &Model) -> Vec<Row> {
    let mut sorted = Vec::from_iter(members.items());
    // Sort only if all members fit in one page. Otherwise each new page would insert rows among those that the user has
    // already scrolled past.
    if members.total() <= PEOPLE_PER_REPLY_MAX as u64 {
        sorted.sort_by_cached_key(|member| (Reverse(member.role), member.person.nickname.to_lowercase()));
    }
    let entries = sorted.into_iter().map(|ListedMember { person, role }| {
        let tag = if *role > Role::Member { rooms::role_name(*role) } else { "" };
        Row::person(model, person, tag).on(Press::push(Member {
            room,
            person: model.profile(person).into_owned(),
            role: *role,
        }))
    });
    members.rows(entries, if_empty)
}

fn user_ids(members: &Listing<ListedMember>) -> Vec<u64> {
    members.items().iter().map(|member| member.person.user).collect()
}

/// Values that change when the members of a room do.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Membership {
    size: u64,
    own_role: Option<Role>,
    newest_notice: Option<u64>,
}

impl Membership {
    fn of(room: u64, model: &Model) -> Self {
        let Some(found) = model.conversations.get(&room) else { return Self::default() };
        Self {
            size: found.room.as_ref().map_or(0, |room| room.settings.size),
            own_role: found.room.as_ref().map(|room| room.role),
            newest_notice: found.messages.values().rfind(|message| message.notice.is_some()).map(|it| it.number),
        }
    }

    /// Stores the current values, and returns [`Event::Reload`] if they have changed.
    pub(super) fn follow(&mut self, room: u64, model: &Model) -> Option<Event> {
        let previous = std::mem::replace(self, Self::of(room, model));
        (previous != *self).then_some(Event::Reload)
    }
}

/// All members, with links to the other pages about the room.
pub(in crate::app::panel) struct Members {
    room: u64,
    members: Listing<ListedMember>,
    membership: Membership,
}

impl Members {
    pub(in crate::app::panel) fn new(room: u64, model: &Model) -> Self {
        Self { room, members: member_listing(room, MemberFilter::All), membership: Membership::of(room, model) }
    }

    fn links(&self, room: &Room, model: &Model) -> Vec<Row> {
        let mut rows = super::topic::about_rows(self.room, &room.settings, model);
        rows.push(match rooms::may_add(room) {
            true => Row::link(strings::ADD_PEOPLE.tr(), Screen::Add).with_icon(Icon::AddPerson),
            false if room.settings.archived => Row::text(strings::READ_ONLY_ARCHIVED.tr()),
            false => Row::text(strings::MODERATORS_ADD.tr()),
        });
        if room.role >= Role::Moderator {
            rows.push(Row::link(strings::ROOM_SETTINGS.tr(), Screen::RoomSettings).with_icon(Icon::Settings));
            rows.push(Row::link(strings::BANNED_PEOPLE.tr(), Screen::Banned).with_icon(Icon::Block));
        }
        rows.extend(leave(self.room, model).map(|confirm| confirm.link(Icon::Leave, strings::LEAVE_ROOM_ITEM.tr())));
        let size = if self.members.is_current() { self.members.total() } else { room.settings.size };
        rows.push(Row::heading(strings::member_count(size)));
        rows
    }
}

impl Page for Members {
    fn title(&self, _: Context<'_>) -> String {
        strings::MEMBERS.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let room = rooms::joined(cx.model, self.room).filter(|_| self.members.filter().is_empty());
        let mut rows = room.map(|room| self.links(room, cx.model)).unwrap_or_default();
        rows.extend(member_rows(self.room, &self.members, strings::NO_SUCH_MEMBER.tr(), cx.model));
        Content::searchable(self.members.search_field(strings::SEARCH_MEMBERS.tr()), rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.members)
    }

    fn handle_changes(&mut self, _: &[Delta], cx: Context<'_>, _: &mut Output) -> Option<Event> {
        self.membership.follow(self.room, cx.model)
    }

    fn users(&self) -> Vec<u64> {
        user_ids(&self.members)
    }
}

/// The banned users of a room, or the members who have read a message.
pub(in crate::app::panel) struct MemberSubset {
    room: u64,
    /// Number of the message; `None` for the banned users.
    read: Option<u64>,
    members: Listing<ListedMember>,
}

impl MemberSubset {
    pub(in crate::app::panel) fn banned(room: u64) -> Self {
        Self { room, read: None, members: member_listing(room, MemberFilter::Banned) }
    }

    pub(in crate::app::panel) fn readers(room: u64, number: u64) -> Self {
        Self { room, read: Some(number), members: member_listing(room, MemberFilter::ReadersOf(number)) }
    }
}

impl Page for MemberSubset {
    fn title(&self, _: Context<'_>) -> String {
        if self.read.is_some() { strings::READ_BY.tr() } else { strings::BANNED_PEOPLE.tr() }.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let message = self.read.and_then(|number| messages::find(cx.model, self.room, number));
        let mut rows =
            Vec::from_iter(message.map(|message| Row::text(strings::quoted(&messages::excerpt_of(cx.model, message)))));
        let if_empty = if self.read.is_some() { strings::NO_READERS.tr() } else { strings::NOBODY_IS_BANNED.tr() };
        rows.extend(member_rows(self.room, &self.members, if_empty, cx.model));
        Content::rows(rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.members)
    }

    fn users(&self) -> Vec<u64> {
        user_ids(&self.members)
    }
}

/// One member or banned user.
struct Member {
    room: u64,
    person: Person,
    role: Role,
}

impl Member {
    /// The write that gives the member a role, and then closes `closes` pages to return to the list.
    fn set_role(room: u64, room_name: &str, person: &Person, role: Role, closes: usize) -> Write {
        let users = vec![person.user];
        let command =
            if role == Role::Member { Command::demote(room, users) } else { Command::set_role(room, users, role) };
        let success = match role {
            Role::Banned => strings::member_banned(&person.nickname),
            Role::Out => strings::member_removed(&person.nickname),
            Role::Member => strings::member_demoted(&person.nickname),
            Role::Moderator => strings::member_is_moderator(&person.nickname),
            Role::Owner => strings::member_is_owner(&person.nickname),
        };
        Write::new(command)
            .with_purpose(strings::purpose::set_role(&person.username, role, room_name))
            .closing(closes)
            .reporting(success)
    }

    fn confirm(&self, role: Role, title: String, question: Bilingual, button: &'static str) -> Confirm {
        let room = self.room;
        let person = self.person.clone();
        let confirm = Confirm::new(title, question, button, move |cx, _| {
            Some(Self::set_role(room, &cx.model.title(room), &person, role, 2).into())
        });
        if role.is_member() { confirm } else { confirm.dangerous() }
    }

    fn own_rows(&self, room: &Room, model: &Model) -> Vec<Row> {
        let mut rows = Vec::new();
        if room.role > Role::Member {
            let question = strings::STEP_DOWN_QUESTION.into();
            let step_down =
                self.confirm(Role::Member, strings::STEP_DOWN_TITLE.to_string(), question, strings::STEP_DOWN.tr());
            rows.push(step_down.link(Icon::Shield, strings::STEP_DOWN_ITEM.tr()));
        }
        rows.extend(leave(self.room, model).map(|confirm| confirm.link(Icon::Leave, strings::LEAVE_ROOM_ITEM.tr())));
        rows
    }

    fn moderation_rows(&self, room: &Room) -> Vec<Row> {
        let name = &self.person.nickname;
        if self.role == Role::Banned {
            let lift = Self::set_role(self.room, &room.settings.name, &self.person, Role::Out, 1)
                .reporting(strings::member_unbanned(name));
            let purpose = strings::purpose::lift_ban(&self.person.username, &room.settings.name);
            return vec![Row::link(strings::LIFT_BAN.tr(), lift.with_purpose(purpose)).with_icon(Icon::Check)];
        }
        let mut rows = Vec::new();
        if room.role == Role::Owner {
            let (label, role) = match self.role {
                Role::Moderator => (strings::DEMOTE_TO_MEMBER.tr(), Role::Member),
                _ => (strings::MAKE_MODERATOR.tr(), Role::Moderator),
            };
            let set_role = Self::set_role(self.room, &room.settings.name, &self.person, role, 1);
            rows.push(Row::link(label, set_role).with_icon(Icon::Shield));
        }
        if self.person.is_webhook() {
            let title = strings::REVOKE_WEBHOOK_TITLE.to_string();
            let revoke = self.confirm(
                Role::Out,
                title,
                Bilingual::of(|| strings::revoke_webhook_question(name)),
                strings::REVOKE_WEBHOOK.tr(),
            );
            rows.push(revoke.link(Icon::Trash, strings::REVOKE_WEBHOOK_ITEM.tr()));
            return rows;
        }
        if room.role == Role::Owner {
            let question = Bilingual::of(|| strings::make_owner_question(name));
            let make_owner =
                self.confirm(Role::Owner, strings::make_owner_title(name), question, strings::MAKE_OWNER.tr());
            rows.push(make_owner.link(Icon::Key, strings::MAKE_OWNER_ITEM.tr()));
        }
        let question = Bilingual::of(|| strings::remove_member_question(name, &room.settings.name));
        let remove = self.confirm(Role::Out, strings::remove_member_title(name), question, strings::REMOVE.tr());
        let question = Bilingual::of(|| strings::ban_question(name, &room.settings.name));
        let ban = self.confirm(Role::Banned, strings::ban_title(name), question, strings::BAN.tr());
        rows.extend([
            remove.link(Icon::Leave, strings::REMOVE_FROM_ROOM_ITEM.tr()),
            ban.link(Icon::Block, strings::BAN_ITEM.tr()),
        ]);
        rows
    }
}

impl Page for Member {
    fn title(&self, _: Context<'_>) -> String {
        crate::model::shown_name(&self.person)
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = card_rows(&self.person, rooms::role_name(self.role), Some(self.room), cx.model);
        match rooms::joined(cx.model, self.room) {
            Some(room) if self.person.user == cx.model.me() => rows.extend(self.own_rows(room, cx.model)),
            Some(room) if room.role >= Role::Moderator && room.role > self.role => {
                rows.extend(self.moderation_rows(room))
            }
            Some(_) | None => {}
        }
        Content::rows(rows)
    }

    fn users(&self) -> Vec<u64> {
        vec![self.person.user]
    }
}

/// The question whether to leave a room; `None` if the user is not in it.
pub(in crate::app::panel) fn leave(id: u64, model: &Model) -> Option<Confirm> {
    let room = rooms::joined(model, id)?;
    let has_others = room.settings.size > 1;
    let question = Bilingual::of(|| {
        let mut sentences = vec![strings::leave_room_question(&room.settings.name)];
        if !room.settings.public && has_others {
            sentences.push(strings::LEAVE_PRIVATE_ROOM.to_string());
        }
        if room.role == Role::Owner {
            let consequence = match (has_others, room.settings.alarm_mode) {
                (false, _) => strings::LEAVE_AS_LAST_MEMBER,
                (true, 0) => strings::LEAVE_AS_OWNER,
                (true, _) => strings::LEAVE_ALARM_ROOM_AS_OWNER,
            };
            sentences.push(consequence.to_string());
        }
        sentences.join(" ")
    });
    let confirm = Confirm::new(strings::LEAVE_ROOM_TITLE.tr(), question, strings::LEAVE_ROOM.tr(), move |_, _| {
        Some(Write::new(Command::set_role(id, Vec::new(), Role::Out)).closing(1).into())
    });
    Some(confirm.dangerous())
}
