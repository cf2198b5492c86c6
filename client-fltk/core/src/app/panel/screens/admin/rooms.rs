//! All rooms, also private and archived ones, and what an administrator can do with each.

use wire::v2::{Request, request};

use super::super::alarms::settings_item;
use crate::app::base::{Action, Destination, Output};
use crate::app::context::Context;
use crate::app::describe::{Avatar, rooms};
use crate::app::panel::common::{Confirm, Listing, PAGE};
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Write};
use crate::app::strings::{self, Bilingual, purpose};
use crate::command::{Command, ListedRoom};
use crate::icon::Icon;
use crate::model::{Role, RoomSettings};

fn entry(room: &ListedRoom) -> Row {
    let settings = &room.settings;
    let tag = if room.role.is_member() { rooms::role_name(room.role) } else { "" };
    let kind = if settings.public { strings::PUBLIC_TAG.tr() } else { strings::PRIVATE_TAG.tr() };
    let detail = strings::dotted([kind, &rooms::summary(settings)]);
    Row::entry(Avatar::of_room(settings, false), &settings.name, tag).with_detail(detail)
}

pub(super) struct AllRooms {
    rooms: Listing<ListedRoom>,
}

impl AllRooms {
    pub(super) fn new() -> Self {
        let rooms = Listing::new(|pattern, held| {
            Command::read(Request::Rooms(request::Rooms { pattern, skip: held.len() as u64, limit: PAGE, all: true }))
        });
        Self { rooms }
    }
}

impl Page for AllRooms {
    fn title(&self, _: Context<'_>) -> String {
        strings::ALL_ROOMS.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let entries = self.rooms.items().iter().map(|room| entry(room).on(Press::push(Details(room.clone()))));
        let if_empty = if self.rooms.filter().is_empty() { strings::NO_ROOMS.tr() } else { strings::NO_SUCH_ROOM.tr() };
        Content::searchable(self.rooms.search_field(strings::SEARCH_ALL_ROOMS.tr()), self.rooms.rows(entries, if_empty))
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.rooms)
    }
}

/// One room, with its actions.
struct Details(ListedRoom);

/// The change of a [`Confirm`] that sends a command, and returns to the list of rooms.
fn change(command: Command, purpose: String, success: String) -> impl Fn(Context<'_>, &mut Output) -> Option<Event> {
    move |_, _| Some(Write::admin(command.clone(), &purpose).closing(2).reporting(&success).into())
}

impl Details {
    fn set_archived(&self, archived: bool) -> Command {
        Command::configure_room(self.0.conversation, &RoomSettings { archived, ..self.0.settings.clone() })
    }

    fn take_ownership(&self) -> Confirm {
        let name = &self.0.settings.name;
        let change = change(
            Command::set_role(self.0.conversation, Vec::new(), Role::Owner),
            purpose::take_ownership(name),
            strings::ownership_taken(name),
        );
        Confirm::new(
            strings::TAKE_OWNERSHIP_TITLE.tr(),
            Bilingual::of(|| strings::take_ownership_question(name)),
            strings::TAKE_OWNERSHIP.tr(),
            change,
        )
    }

    fn archive(&self) -> Confirm {
        let name = &self.0.settings.name;
        let change = change(self.set_archived(true), purpose::set_archived(name, true), strings::room_archived(name));
        Confirm::new(
            strings::ARCHIVE_ROOM_TITLE.tr(),
            Bilingual::of(|| strings::archive_room_question(name)),
            strings::ARCHIVE_ROOM.tr(),
            change,
        )
    }

    fn delete(&self) -> Confirm {
        let settings = &self.0.settings;
        let question = Bilingual::of(|| strings::delete_any_room_question(settings.size, &settings.name));
        let change = change(
            Command::delete_room(self.0.conversation, settings),
            purpose::delete_room(&settings.name),
            strings::room_deleted(&settings.name),
        );
        Confirm::new(strings::DELETE_ROOM_TITLE.tr(), question, strings::DELETE_ROOM.tr(), change).dangerous()
    }
}

impl Page for Details {
    fn title(&self, _: Context<'_>) -> String {
        self.0.settings.name.clone()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let room = &self.0;
        let mut rows = vec![entry(room)];
        if rooms::joined(cx.model, room.conversation).is_some() {
            rows.push(
                Row::link(strings::OPEN_ROOM.tr(), Action::Go(Destination::Conversation(room.conversation)))
                    .with_icon(Icon::Chat),
            );
        }
        if room.settings.archived {
            let unarchive =
                Write::admin(self.set_archived(false), purpose::set_archived(&room.settings.name, false)).closing(1);
            rows.push(Row::link(
                strings::UNARCHIVE_ROOM.tr(),
                unarchive.reporting(strings::room_unarchived(&room.settings.name)),
            ));
        } else {
            if room.role != Role::Owner {
                rows.push(self.take_ownership().link(Icon::Key, strings::TAKE_OWNERSHIP_ITEM.tr()));
            }
            // This page holds a copy of the settings, so saving returns to the list.
            rows.push(settings_item(room.conversation, &room.settings, 2));
            if cx.is_default_room(room.conversation) {
                rows.push(Row::text(strings::DEFAULT_ROOM_STAYS.tr()));
                return Content::rows(rows);
            }
            rows.push(self.archive().link(Icon::Package, strings::ARCHIVE_ROOM_ITEM.tr()));
        }
        rows.push(self.delete().link(Icon::Trash, strings::DELETE_ROOM_ITEM.tr()));
        Content::rows(rows)
    }
}
