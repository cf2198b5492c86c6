//! The list of public rooms.

use crate::app::base::{Action, CacheUpdate, Destination, Output, Screen};
use crate::app::context::Context;
use crate::app::describe::{Avatar, rooms};
use crate::app::panel::common::{Listing, PAGE};
use crate::app::panel::page::{Content, Event, List, Page, Row};
use crate::app::strings;
use crate::command::{Command, ListedRoom};
use crate::model::{Model, Role};

pub(in crate::app::panel) struct Directory {
    rooms: Listing<ListedRoom>,
}

impl Directory {
    pub(in crate::app::panel) fn new() -> Self {
        Self { rooms: Listing::new(|pattern, held| Command::find_public_rooms(pattern, held.len() as u64, PAGE)) }
    }
}

impl Page for Directory {
    fn title(&self, _: Context<'_>) -> String {
        strings::ROOMS.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let entries = self.rooms.items().iter().map(|room| entry(room, cx.model));
        let mut rows = Vec::new();
        if self.rooms.filter().is_empty() {
            let (first, if_empty) = match cx.may_create_rooms() {
                true => (Row::button(strings::CREATE_A_ROOM.tr(), Screen::Create), strings::CREATE_FIRST_ROOM.tr()),
                false => (Row::text(strings::ADMINS_CREATE.tr()), strings::NO_PUBLIC_ROOMS.tr()),
            };
            rows.extend([first, Row::heading(strings::PUBLIC_ROOMS.tr())]);
            rows.extend(self.rooms.rows(entries, if_empty));
        } else {
            rows.extend(self.rooms.rows(entries, strings::NO_SUCH_PUBLIC_ROOM.tr()));
            // Hide this link while the rooms are loading, because Enter would otherwise choose it.
            if cx.may_create_rooms() && !self.rooms.is_loading() {
                rows.push(Row::link(strings::CREATE_A_ROOM.tr(), Screen::Create));
            }
        }
        Content::searchable(self.rooms.search_field(strings::SEARCH_PUBLIC_ROOMS.tr()), rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.rooms)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(Action::Cache(CacheUpdate::Refresh));
        None
    }
}

fn entry(room: &ListedRoom, model: &Model) -> Row {
    let row = |tag| {
        let avatar = Avatar::of_room(&room.settings, false);
        Row::entry(avatar, &room.settings.name, tag).with_detail(rooms::summary(&room.settings))
    };
    if rooms::joined(model, room.conversation).is_some() {
        return row(strings::JOINED.tr()).on(Action::Go(Destination::Conversation(room.conversation)));
    }
    if room.role == Role::Banned {
        return row(strings::BANNED.tr());
    }
    row(strings::VIEW_ROOM.tr()).tag_as_action(true).on(Screen::preview(room))
}
