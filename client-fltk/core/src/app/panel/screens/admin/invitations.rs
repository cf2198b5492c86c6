//! The pages about invitations and password reset links.

use std::collections::BTreeSet;

use wire::limits::{INVITATION_ROOMS_MAX, INVITATION_USES_MAX, INVITATION_VALID_MS_MAX};
use wire::v2::{Request, request};

use super::period::parse_number;
use crate::admin::{Invitation, Setting};
use crate::app::base::{Action, CacheUpdate, Output, Screen};
use crate::app::context::Context;
use crate::app::describe::rooms;
use crate::app::panel::common::{Confirm, Grant, Listing, SecretPage, signup_switch};
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Unsaved, Update, Write};
use crate::app::strings::{self, purpose};
use crate::command::Command;
use crate::icon::Icon;
use crate::limits::DAY_MS;
use crate::model::{Role, Room};

/// Default number of uses of an invitation: a class, and a few who need a second attempt.
const USES_DEFAULT: u64 = 40;

/// Default validity of an invitation in days, so that somebody who misses a lesson can still join.
const DAYS_DEFAULT: u64 = 7;

/// Row that says what an invitation is for, who has made it, and when it expires.
fn summary(invitation: &Invitation) -> Row {
    let label = match &invitation.person {
        Some(person) => strings::reset_link_for(&person.username),
        None if invitation.admin => strings::FIRST_ADMINISTRATOR_LINK.to_string(),
        None if invitation.label.is_empty() => strings::INVITATION.to_string(),
        None => invitation.label.clone(),
    };
    let by = match &invitation.by {
        Some(by) => strings::created_by(&by.username),
        None => strings::CREATED_BY_OPERATOR_TAG.to_string(),
    };
    let (tag, until) = match invitation.uses {
        0 => (strings::INVITATION_ENDED.to_string(), String::new()),
        uses => (strings::uses_left(uses), strings::valid_until(&strings::day_and_time(invitation.expires_ms))),
    };
    Row::text(label).with_detail(strings::dotted([&*invitation.room_names.join(", "), &by, &until])).tagged(tag, false)
}

/// The invitations and reset links.
pub(super) struct Invitations {
    invitations: Listing<Invitation>,
}

impl Invitations {
    pub(super) fn new() -> Self {
        let query = |_: &str, held: &[Invitation]| {
            Command::read(Request::Invitations(request::Skip { skip: held.len() as u64 }))
        };
        Self { invitations: Listing::new(query) }
    }
}

impl Page for Invitations {
    fn title(&self, _: Context<'_>) -> String {
        strings::INVITATIONS.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = vec![Row::button(strings::INVITE_PEOPLE.tr(), Screen::NewInvitation)];
        rows.extend(signup_switch(cx));
        rows.push(Row::heading(strings::LINKS_AND_USES.tr()));
        let entries = self.invitations.items().iter().map(|it| summary(it).on(Press::push(Details(it.clone()))));
        rows.extend(self.invitations.rows(entries, strings::NO_LINKS.tr()));
        Content::rows(rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.invitations)
    }
}

/// One invitation or reset link.
struct Details(Invitation);

struct ShowLink;

impl Details {
    fn revoke(&self) -> Confirm {
        let digest = self.0.digest.clone();
        let purpose = purpose::revoke_link(&summary(&self.0).label);
        let confirm = Confirm::new(
            strings::REVOKE_LINK_TITLE.tr(),
            strings::REVOKE_LINK_QUESTION,
            strings::REVOKE_LINK.tr(),
            move |_, _| {
                Some(
                    Write::admin(Command::revoke_invitation(&digest), &purpose)
                        .closing(2)
                        .reporting(strings::LINK_REVOKED.tr())
                        .into(),
                )
            },
        );
        confirm.dangerous()
    }
}

impl Page for Details {
    fn title(&self, _: Context<'_>) -> String {
        if self.0.person.is_some() { strings::RESET_LINK.tr() } else { strings::INVITATION.tr() }.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let invitation = &self.0;
        let mut rows = vec![summary(invitation)];
        if invitation.uses > 0 {
            rows.push(match cx.cache.code_of(invitation) {
                Some(_) => Row::link(strings::SHOW_LINK.tr(), Self::press(ShowLink)).with_icon(Icon::Link),
                None => Row::text(strings::LINK_NOT_STORED.tr()),
            });
            rows.push(self.revoke().link(Icon::Trash, strings::REVOKE_LINK_ITEM.tr()));
        }
        rows.push(match invitation.count {
            0 => Row::text(strings::UNUSED.tr()),
            count => Row::heading(strings::used_by(&count)),
        });
        rows.extend(invitation.usernames.iter().map(|name| Row::text(format!("@{name}")).tagged("", false)));
        let unnamed = invitation.count.saturating_sub(invitation.usernames.len() as u64);
        if unnamed > 0 {
            rows.push(Row::text(strings::and_more(&unnamed)));
        }
        Content::rows(rows)
    }
}

impl Update for Details {
    type Input = ShowLink;

    fn update(&mut self, ShowLink: ShowLink, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        let Invitation { uses, expires_ms, ref person, .. } = self.0;
        let grant = match person {
            Some(person) => Grant::Reset { username: person.username.clone(), expires_ms },
            None => Grant::Invitation { uses, expires_ms },
        };
        Some(Event::push(SecretPage::new(grant, cx.cache.code_of(&self.0)?, cx.model)))
    }
}

#[derive(PartialEq, Eq)]
pub(in crate::app::panel) struct NewInvitation {
    uses: String,
    days: String,
    label: String,
    rooms: BTreeSet<u64>,
}

/// Adds the room with this id to the invitation, or removes it.
pub(in crate::app::panel) struct ToggleRoom(u64);

impl Default for NewInvitation {
    fn default() -> Self {
        Self {
            uses: USES_DEFAULT.to_string(),
            days: DAYS_DEFAULT.to_string(),
            label: String::new(),
            rooms: BTreeSet::new(),
        }
    }
}

impl NewInvitation {
    fn room_rows(&self, cx: Context<'_>) -> Vec<Row> {
        let default_room = cx.policy().map_or(0, |policy| policy.value(Setting::DefaultRoom));
        let is_offered = |&(id, room): &(u64, &Room)| {
            let may_admit = room.settings.public || room.role >= Role::Moderator;
            rooms::joined(cx.model, id).is_some() && may_admit && !room.settings.archived && id != default_room
        };
        let mut offered = Vec::from_iter(cx.model.rooms().filter(is_offered));
        offered.sort_by_key(|(_, room)| room.settings.name.to_lowercase());
        let mut rows = vec![Row::heading(strings::ROOMS_THAT_THEY_JOIN.tr())];
        rows.extend(cx.model.room(default_room).map(|room| Row::text(strings::everybody_joins(&room.settings.name))));
        if offered.is_empty() {
            rows.push(Row::text(strings::CREATE_ROOM_FIRST.tr()));
        }
        for (id, room) in offered {
            let kind = if room.settings.public { strings::PUBLIC_TAG.tr() } else { strings::PRIVATE_TAG.tr() };
            let detail = strings::dotted([kind, &strings::member_count(room.settings.size)]);
            rows.push(Row::switch(&room.settings.name, detail, self.rooms.contains(&id), Self::press(ToggleRoom(id))));
        }
        rows
    }

    fn create(&self, cx: Context<'_>, out: &mut Output) -> Result<Event, Status> {
        let uses = parse_number(&self.uses, 1..=INVITATION_USES_MAX, Field::Uses)?;
        let valid_ms = parse_number(&self.days, 1..=INVITATION_VALID_MS_MAX / DAY_MS, Field::Days)? * DAY_MS;
        let rooms = self.rooms.iter().copied().collect();
        let room_names = Vec::from_iter(self.rooms.iter().map(|&room| cx.model.title(room)));
        let purpose = purpose::invite(uses, valid_ms / DAY_MS, &room_names);
        let grant = Grant::Invitation { uses, expires_ms: cx.now_ms + valid_ms };
        Ok(grant.create(|code| Command::invite(code, uses, valid_ms, rooms, self.label.trim()), purpose, 1, cx, out))
    }
}

impl Page for NewInvitation {
    fn title(&self, _: Context<'_>) -> String {
        strings::INVITE_PEOPLE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let fields = vec![
            FormField::new(Field::Uses, strings::NUMBER_OF_PEOPLE.tr(), &self.uses),
            FormField::new(Field::Days, strings::INVITATION_DAYS.tr(), &self.days),
            FormField::new(Field::Name, strings::LABEL.tr(), &self.label).with_hint(strings::LABEL_HINT.tr()),
        ];
        let mut rows = self.room_rows(cx);
        rows.extend(signup_switch(cx));
        rows.push(Row::button(strings::CREATE_LINK.tr(), Press::Submit));
        Content::form(fields, rows)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(Action::Cache(CacheUpdate::Refresh));
        None
    }

    fn type_text(&mut self, field: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        match field {
            Field::Uses => self.uses = text,
            Field::Days => self.days = text,
            _ => self.label = text,
        }
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        Some(self.create(cx, out).unwrap_or_else(Event::Status))
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (*self != Self::default()).then_some(Unsaved::Entry)
    }
}

impl Update for NewInvitation {
    type Input = ToggleRoom;

    fn update(&mut self, ToggleRoom(room): ToggleRoom, _: Context<'_>, _: &mut Output) -> Option<Event> {
        if self.rooms.remove(&room) {
            return None;
        }
        if self.rooms.len() >= INVITATION_ROOMS_MAX {
            return Some(Status::error(strings::too_many_invitation_rooms(INVITATION_ROOMS_MAX as u64)).into());
        }
        self.rooms.insert(room);
        None
    }
}
