//! The screens about people: cards, the user's own profile, a new group, and where to forward a message.

use wire::names::Pattern;

use super::super::admin::{AdminScreen, Reportable};
use super::super::state::{Change, Field, Input, Page, Screen};
use super::{FormField, Row, RowKind, with_state};
use crate::model::{Model, Person};
use crate::old_app::{App, Avatar, Msg, blocks, conversations, files, messages, rooms, strings};

/// Picture, names and status of a person with this `role`, and what anybody can do with them.
pub(super) fn card(app: &App, person: &Person, role: &str) -> Vec<Row> {
    let (model, Person { user, username, .. }) = (&app.model, person);
    let names = strings::dotted([&*format!("@{username}"), role]);
    let detail = [&*names, model.status(person)].join("\n").trim_end().to_owned();
    let name = if model.is_blocked(*user) { username.clone() } else { person.shown() };
    let mut rows = vec![Row { detail, ..Row::new(RowKind::Portrait(Avatar::of_person(model, person)), name) }];
    if *user == model.me() {
        rows.push(Row::link(strings::PICTURE_AND_STATUS, Input::Push(Screen::Profile)));
        return rows;
    }
    let message = Row {
        msg: Some(Msg::OpenPerson(username.clone())),
        ..Row::new(RowKind::Button { is_danger: false }, strings::MESSAGE_PERSON)
    };
    rows.extend((!person.is_webhook() && !person.gone).then_some(message));
    rows.extend(blocks::toggle(model, *user).map(|(label, msg)| Row::msg_link(label, msg)));
    rows.extend(
        blocks::report_newest(app, *user)
            .map(|screen| Row::link(strings::REPORT_LAST_MESSAGE_ITEM, Input::Push(screen.into()))),
    );
    rows.push(Row::link(
        strings::REPORT_PERSON_ITEM,
        Input::Push(AdminScreen::NewReport(Reportable::Person(*user)).into()),
    ));
    rows.extend(moderation(model, person));
    rows
}

/// Link with which an administrator removes the picture and status of a person, if there are any.
pub(super) fn moderation(model: &Model, person: &Person) -> Option<Row> {
    let Person { user, picture, status, .. } = model.people.get(&person.user).unwrap_or(person);
    (model.is_admin() && (*picture != 0 || !status.is_empty()))
        .then(|| Row::link(strings::REMOVE_PROFILE_ITEM, Input::Push(Screen::RemovePicture(*user))))
}

pub(super) fn remove_picture(user: u64) -> Vec<Row> {
    vec![
        Row::new(RowKind::Text { is_dim: false }, strings::REMOVE_PROFILE_QUESTION),
        Row::new(RowKind::Cancel, strings::CANCEL).on(Input::Back),
        Row::new(RowKind::Button { is_danger: true }, strings::REMOVE).on(Input::Apply(Change::RemovePicture(user))),
    ]
}

/// An avatar, with the links that change it.
pub(super) fn picture_links(avatar: &Avatar) -> impl Iterator<Item = Row> + use<> {
    let remove = avatar.picture().map(|_| Row::link(strings::REMOVE_PICTURE, Input::Picture(Some(Vec::new()))));
    [
        Row::new(RowKind::Portrait(avatar.clone()), ""),
        Row::msg_link(strings::CHOOSE_PICTURE_ITEM, files::Input::ChooseAvatar.into()),
    ]
    .into_iter()
    .chain(remove)
}

pub(super) fn profile(model: &Model, page: &Page) -> (Vec<FormField>, Vec<Row>) {
    let value = page
        .edits
        .status
        .as_ref()
        .or(model.people.get(&model.me()).map(|own| &own.status))
        .cloned()
        .unwrap_or_default();
    let rows = [Row::button(strings::SAVE, Input::Submit)]
        .into_iter()
        .chain(picture_links(&Avatar::of_user(model, model.me())));
    (
        vec![FormField { field: Field::Status, label: strings::STATUS, hint: strings::STATUS_HINT, value }],
        rows.collect(),
    )
}

pub(super) fn group(model: &Model, page: &Page) -> Vec<Row> {
    let chosen = &page.edits.people;
    let entry = |person: &Person| {
        let is_new = chosen.iter().all(|one| one.user != person.user);
        Row::person(model, person, if is_new { strings::ADD } else { strings::ADDED }, is_new)
            .on(Input::TogglePerson(person.clone()))
    };
    let names = Vec::from_iter(chosen.iter().map(Person::shown)).join(", ");
    let start = Row::button(strings::START_GROUP, Input::Apply(Change::CreateGroup));
    // The rows above the people keep their number, so that nobody moves under the next click.
    let top = if chosen.is_empty() {
        [Row::text(strings::GROUP_ABOUT), Row { msg: None, ..start }]
    } else {
        [Row::text(names), start]
    };
    let name = strings::group_name(
        chosen.iter().map(|one| &*one.nickname).chain(model.account.as_ref().map(|own| &*own.nickname)),
    );
    // Only offered, because the name does not prove who is in it.
    let existing =
        model.rooms().find(|(_, room)| room.role.is_member() && !room.settings.public && room.settings.name == name);
    let existing = existing.map(|(id, _)| Row::msg_link(strings::OPEN_EXISTING_GROUP, Msg::Open(id)));
    let others = page.listing.people.iter().filter(|person| person.user != model.me() && !person.is_webhook());
    top.into_iter()
        .chain(existing)
        .filter(|_| page.filter.is_empty())
        .chain(with_state(others.map(entry).collect(), &page.listing, strings::NO_SUCH_PERSON))
        .collect()
}

pub(super) fn forward(app: &App, page: &Page, number: u64) -> Vec<Row> {
    let (model, pattern) = (&app.model, Pattern::parse(page.filter.trim()));
    let entry = |to, avatar, label: String, detail| {
        let is_new = !page.edits.forwarded.contains(&to);
        let kind =
            RowKind::Entry { avatar, tag: if is_new { strings::SEND } else { strings::SENT }, is_tag_action: is_new };
        Row { detail, ..Row::new(kind, label) }.on(Input::Apply(Change::Forward(number, to)))
    };
    let person = |person: &Person| {
        entry((0, person.user), Avatar::of_person(model, person), person.shown(), format!("@{}", person.username))
    };
    let notes = pattern.matches(strings::NOTES_TO_SELF).then(|| {
        entry((0, model.me()), Avatar::of_user(model, model.me()), strings::NOTES_TO_SELF.to_owned(), String::new())
    });
    let mut ids = conversations::in_order(model);
    ids.retain(|&id| model.may_post(id).is_ok() && rooms::why_disabled(app, id).is_none() && model.fits(id, &pattern));
    // By name, because a forward changes the order of the list.
    ids.sort_by_cached_key(|&id| model.title(id).to_lowercase());
    let known = ids.into_iter().filter_map(|id| match model.room(id) {
        Some(room) => {
            Some(entry((id, 0), Avatar::of_conversation(app, id), model.title(id), rooms::summary(&room.settings)))
        }
        None => app.peer(id).map(person),
    });
    let others = page
        .listing
        .people
        .iter()
        .filter(|one| one.user != model.me() && !one.is_webhook() && model.conversation_with(one.user).is_none());
    let quote = messages::quote_of(app, number).map(|quote| Row::new(RowKind::Quote(quote.text.into()), ""));
    quote.into_iter().chain(notes).chain(known).chain(others.filter(|_| !page.filter.is_empty()).map(person)).collect()
}
