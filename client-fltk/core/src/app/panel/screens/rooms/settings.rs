//! The forms for a new room, for the settings of a room, and for its webhooks.

use wire::limits::{NAME_CHARS_MAX, TOPIC_BYTES_MAX};

use super::super::admin::{Period, period_item};
use super::super::alarms::settings_item;
use super::super::people::picture_rows;
use crate::app::base::{Action, AvatarOwner, CacheUpdate, Destination, Output};
use crate::app::context::Context;
use crate::app::describe::{Avatar, rooms};
use crate::app::panel::common::{Arrival, Confirm, Grant, Opening};
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Update, Write};
use crate::app::strings::{self, Bilingual};
use crate::command::Command;
use crate::icon::Icon;
use crate::model::{Role, Room, RoomSettings};

/// The settings that the user has changed. The others follow the room, so that saving does not undo what somebody else has
/// changed meanwhile.
#[derive(Clone, Default)]
struct Edits {
    name: Option<String>,
    topic: Option<String>,
    public: Option<bool>,
    history: Option<bool>,
    announce: Option<bool>,
}

/// Turns a setting on or off in the form.
pub(in crate::app::panel) enum Set {
    Public(bool),
    History(bool),
    Announce(bool),
}

impl Edits {
    fn type_text(&mut self, field: Field, text: String) {
        if field == Field::Name {
            self.name = Some(text);
        } else {
            self.topic = Some(text);
        }
    }

    fn set(&mut self, set: Set) {
        match set {
            Set::Public(is_on) => self.public = Some(is_on),
            Set::History(is_on) => self.history = Some(is_on),
            Set::Announce(is_on) => self.announce = Some(is_on),
        }
    }

    /// Applies the edits to the settings of a room, or to those of a new one for `None`.
    fn apply(&self, room: Option<&RoomSettings>) -> RoomSettings {
        let old = room.cloned().unwrap_or_default();
        let public = self.public.unwrap_or(old.public);
        RoomSettings {
            name: self.name.clone().unwrap_or(old.name),
            topic: self.topic.clone().unwrap_or(old.topic),
            public,
            history: self.history.unwrap_or(if room.is_some() { old.history } else { public }),
            announce: self.announce.unwrap_or(old.announce),
            ..old
        }
    }

    /// Like [`Edits::apply`], but trims the name and the topic, and returns an error if the form is invalid.
    fn checked(&self, room: Option<&RoomSettings>) -> Result<RoomSettings, Status> {
        let settings = self.apply(room);
        let name = settings.name.trim().to_owned();
        let topic = settings.topic.trim().to_owned();
        if name.is_empty() {
            return Err(Status::error_in(Field::Name, strings::ENTER_A_NAME.tr()));
        }
        if name.chars().count() > NAME_CHARS_MAX {
            return Err(Status::error_in(Field::Name, strings::room_name_too_long(NAME_CHARS_MAX as u64)));
        }
        if topic.len() > TOPIC_BYTES_MAX {
            return Err(Status::error_in(Field::Topic, strings::TOPIC_TOO_LONG.tr()));
        }
        Ok(RoomSettings { name, topic, ..settings })
    }
}

fn name_field(settings: &RoomSettings) -> FormField {
    FormField::new(Field::Name, strings::NAME.tr(), &settings.name)
}

fn topic_field(settings: &RoomSettings) -> FormField {
    FormField::new(Field::Topic, strings::TOPIC.tr(), &settings.topic).with_hint(strings::OPTIONAL.tr())
}

fn public_switch(&RoomSettings { public, .. }: &RoomSettings, press: fn(Set) -> Press) -> Row {
    Row::switch(strings::PUBLIC.tr(), strings::PUBLIC_ABOUT.tr(), public, press(Set::Public(!public)))
}

fn other_switches(&RoomSettings { history, announce, .. }: &RoomSettings, press: fn(Set) -> Press) -> [Row; 2] {
    [
        Row::switch(
            strings::SHARE_HISTORY.tr(),
            strings::SHARE_HISTORY_ABOUT.tr(),
            history,
            press(Set::History(!history)),
        ),
        Row::switch(
            strings::ANNOUNCEMENTS_ONLY.tr(),
            strings::ANNOUNCEMENTS_ABOUT.tr(),
            announce,
            press(Set::Announce(!announce)),
        ),
    ]
}

#[derive(Clone, Default)]
pub(in crate::app::panel) struct NewRoom {
    edits: Edits,
}

impl Page for NewRoom {
    fn title(&self, _: Context<'_>) -> String {
        strings::NEW_ROOM.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        if !cx.may_create_rooms() && self.unsaved(cx).is_none() {
            return Content::rows(vec![Row::text(strings::ADMINS_CREATE.tr())]);
        }
        let settings = self.edits.apply(None);
        let mut rows = vec![public_switch(&settings, Self::press)];
        rows.extend(other_switches(&settings, Self::press));
        rows.push(Row::button(strings::CREATE_ROOM.tr(), Press::Submit));
        Content::form(vec![name_field(&settings), topic_field(&settings)], rows)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.act(Action::Cache(CacheUpdate::Refresh));
        None
    }

    fn type_text(&mut self, field: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.edits.type_text(field, text);
        None
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, _: &mut Output) -> Option<Event> {
        let settings = match self.edits.checked(None) {
            Ok(settings) => settings,
            Err(error) => return Some(error.into()),
        };
        let create = Command::create_room(&settings, Vec::new());
        let opening = Opening::new(strings::creating(&settings.name), create, Arrival::EmptyRoom);
        Some(Event::replace(opening.instead_of(self.clone())))
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        let RoomSettings { name, topic, .. } = self.edits.apply(None);
        (!name.trim().is_empty() || !topic.trim().is_empty()).then_some(Unsaved::Entry)
    }
}

impl Update for NewRoom {
    type Input = Set;

    fn update(&mut self, set: Set, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.edits.set(set);
        None
    }
}

pub(in crate::app::panel) struct Settings {
    room: u64,
    edits: Edits,
}

impl Settings {
    pub(in crate::app::panel) fn new(room: u64) -> Self {
        Self { room, edits: Edits::default() }
    }

    fn owner_rows(&self, room: &Room, cx: Context<'_>) -> Vec<Row> {
        let mut rows = vec![period_item(Period::Room(self.room), room.settings.days).with_icon(Icon::Clock)];
        if room.settings.archived {
            let unarchived = RoomSettings { archived: false, ..room.settings.clone() };
            rows.push(Row::button(
                strings::UNARCHIVE_ROOM.tr(),
                then_close(Command::configure_room(self.room, &unarchived)),
            ));
        } else {
            let webhook = NewWebhook { room: self.room, name: String::new() };
            rows.push(
                Row::item(strings::ADD_A_WEBHOOK.tr(), strings::WEBHOOKS_ABOUT.tr(), Press::push(webhook))
                    .with_icon(Icon::Link),
            );
            if cx.is_default_room(self.room) {
                rows.push(Row::text(strings::DEFAULT_ROOM_STAYS.tr()));
                return rows;
            }
            rows.push(archive(self.room, &room.settings.name).link(Icon::Package, strings::ARCHIVE_ROOM_ITEM.tr()));
        }
        rows.push(delete(self.room, &room.settings.name).link(Icon::Trash, strings::DELETE_ROOM_ITEM.tr()));
        rows
    }
}

impl Page for Settings {
    fn title(&self, _: Context<'_>) -> String {
        strings::ROOM_SETTINGS.to_string()
    }

    fn portrait(&self, cx: Context<'_>) -> Option<Avatar> {
        rooms::joined(cx.model, self.room).map(|room| Avatar::of_room(&room.settings, false))
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let Some(room) = rooms::joined(cx.model, self.room) else { return Content::rows(Vec::new()) };
        let settings = self.edits.apply(Some(&room.settings));
        let (fields, mut rows) = match room.role {
            _ if settings.archived => (Vec::new(), vec![Row::text(strings::ARCHIVED_ABOUT.tr())]),
            Role::Owner => {
                let public = (!cx.is_default_room(self.room)).then(|| public_switch(&settings, Self::press));
                let switches = public.into_iter().chain(other_switches(&settings, Self::press));
                (vec![name_field(&settings), topic_field(&settings)], switches.collect())
            }
            Role::Moderator => {
                (vec![topic_field(&settings)], vec![Row::text(strings::OWNERS_CHANGE_OTHER_SETTINGS.tr())])
            }
            Role::Member | Role::Out | Role::Banned => {
                (Vec::new(), vec![Row::text(strings::OWNERS_CHANGE_SETTINGS.tr())])
            }
        };
        if !fields.is_empty() {
            rows.push(Row::button(strings::SAVE.tr(), Press::Submit));
            rows.extend(picture_rows(&Avatar::of_room(&room.settings, false), AvatarOwner::Room(self.room)));
        }
        if cx.model.is_admin() && !settings.archived {
            rows.push(settings_item(self.room, &room.settings, 1));
        }
        if room.role == Role::Owner {
            rows.extend(self.owner_rows(room, cx));
        }
        Content::form(fields, rows)
    }

    fn type_text(&mut self, field: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.edits.type_text(field, text);
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        let saved = &rooms::joined(cx.model, self.room)?.settings;
        Some(match self.edits.checked(Some(saved)) {
            Ok(new) => {
                Write::new(Command::configure_room(self.room, &new)).closing(1).reporting(strings::SAVED.tr()).into()
            }
            Err(error) => error.into(),
        })
    }

    fn unsaved(&self, cx: Context<'_>) -> Option<Unsaved> {
        let saved = &rooms::joined(cx.model, self.room)?.settings;
        (self.edits.apply(Some(saved)) != *saved).then_some(Unsaved::Changes)
    }
}

impl Update for Settings {
    type Input = Set;

    fn update(&mut self, set: Set, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.edits.set(set);
        None
    }
}

/// A write after which the user sees the room.
fn then_close(command: Command) -> Write {
    Write { then: Some(Destination::Panel(0)), ..Write::new(command).closing(1) }
}

fn archive(room: u64, name: &str) -> Confirm {
    Confirm::new(
        strings::ARCHIVE_ROOM_TITLE.tr(),
        Bilingual::of(|| strings::archive_room_question(&name)),
        strings::ARCHIVE_ROOM.tr(),
        move |cx, _| {
            let archived = RoomSettings { archived: true, ..cx.model.room(room)?.settings.clone() };
            Some(then_close(Command::configure_room(room, &archived)).into())
        },
    )
}

fn delete(room: u64, name: &str) -> Confirm {
    let question = Bilingual::of(|| strings::delete_room_question(&name));
    let confirm = Confirm::new(strings::DELETE_ROOM_TITLE.tr(), question, strings::DELETE_ROOM.tr(), move |cx, _| {
        Some(then_close(Command::delete_room(room, &cx.model.room(room)?.settings)).into())
    });
    confirm.dangerous()
}

struct NewWebhook {
    room: u64,
    name: String,
}

impl Page for NewWebhook {
    fn title(&self, _: Context<'_>) -> String {
        strings::NEW_WEBHOOK.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let field =
            FormField::new(Field::Name, strings::NAME.tr(), &self.name).with_hint(strings::WEBHOOK_NAME_HINT.tr());
        Content::form(
            vec![field],
            vec![Row::text(strings::WEBHOOK_ABOUT.tr()), Row::button(strings::ADD_WEBHOOK.tr(), Press::Submit)],
        )
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.name = text;
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        Some(match self.name.trim() {
            "" => Status::error_in(Field::Name, strings::ENTER_A_WEBHOOK_NAME.tr()).into(),
            name => {
                let purpose = strings::purpose::add_webhook(name, &cx.model.title(self.room));
                Grant::Webhook.create(|code| Command::add_webhook(self.room, name, code), purpose, 1, cx, out)
            }
        })
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (!self.name.trim().is_empty()).then_some(Unsaved::Entry)
    }
}
