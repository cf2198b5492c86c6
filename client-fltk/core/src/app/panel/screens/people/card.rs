//! The card of a person, and the rows for a picture.

use crate::app::base::{Action, AvatarOwner, Destination, FileAction, Reportable, Screen};
use crate::app::context::Context;
use crate::app::describe::{Avatar, people};
use crate::app::panel::common::Confirm;
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Page, Row, Write};
use crate::app::strings;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::{Contact, Model, Person};

pub(in crate::app::panel) struct Card {
    user: u64,
    /// The open conversation, in which a message of theirs can be reported.
    conversation: Option<u64>,
}

impl Card {
    pub(in crate::app::panel) fn new(user: u64, conversation: Option<u64>) -> Self {
        Self { user, conversation }
    }
}

impl Page for Card {
    fn title(&self, _: Context<'_>) -> String {
        strings::PROFILE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        Content::rows(match cx.model.people.get(&self.user) {
            Some(person) => card_rows(person, "", self.conversation, cx.model),
            None => vec![Row::text(strings::LOADING.tr())],
        })
    }
}

/// Picture, names and status of a person with this `role`, and what anybody can do with them.
pub(in crate::app::panel) fn card_rows(
    person: &Person,
    role: &str,
    conversation: Option<u64>,
    model: &Model,
) -> Vec<Row> {
    let user = person.user;
    let names = strings::dotted([&*format!("@{}", person.username), role]);
    let detail = [&*names, model.status(person)].join("\n");
    let name = crate::model::shown_name(&model.profile(person));
    let mut rows =
        vec![Row::new(RowKind::Portrait(Avatar::of_person(model, person)), name).with_detail(detail.trim_end())];
    if user == model.me() {
        rows.push(Row::link(strings::PICTURE_AND_STATUS.tr(), Screen::Profile).with_icon(Icon::Edit));
        return rows;
    }
    if !person.is_webhook() && !person.gone && !crate::model::is_orphaned(user) {
        rows.push(Row::button(
            strings::MESSAGE_PERSON.tr(),
            Action::Go(Destination::Contact(Contact::Person(person.clone()))),
        ));
    }
    rows.extend(
        people::toggle_block(model, user).map(|(label, action)| Row::link(label, action).with_icon(Icon::Block)),
    );
    if let Some(report) = conversation.and_then(|conversation| people::report_newest(model, conversation, user)) {
        rows.push(Row::link(strings::REPORT_LAST_MESSAGE_ITEM.tr(), report).with_icon(Icon::Flag));
    }
    rows.push(
        Row::link(strings::REPORT_PERSON_ITEM.tr(), Screen::Report(Reportable::Person(user))).with_icon(Icon::Flag),
    );
    rows.extend(remove_profile_link(person, model));
    rows
}

/// The link with which an administrator removes the picture and status of a person, if there are any.
pub(in crate::app::panel) fn remove_profile_link(person: &Person, model: &Model) -> Option<Row> {
    let &Person { user, picture, ref status, .. } = model.people.get(&person.user).unwrap_or(person);
    if !model.is_admin() || (picture == 0 && status.is_empty()) {
        return None;
    }
    let purpose = strings::purpose::remove_profile(&person.username);
    let remove =
        move |_: Context<'_>, _: &mut _| Some(Write::admin(Command::remove_picture(user), &purpose).closing(1).into());
    let confirm = Confirm::new(
        strings::REMOVE_PROFILE_TITLE.tr(),
        strings::REMOVE_PROFILE_QUESTION,
        strings::REMOVE.tr(),
        remove,
    );
    Some(confirm.dangerous().link(Icon::Image, strings::REMOVE_PROFILE_ITEM.tr()))
}

/// The links that change an avatar.
pub(in crate::app::panel) fn picture_rows(avatar: &Avatar, owner: AvatarOwner) -> Vec<Row> {
    let choose = Action::File(FileAction::ChooseAvatar(owner));
    let mut rows = vec![Row::link(strings::CHOOSE_PICTURE_ITEM.tr(), choose).with_icon(Icon::Image)];
    if avatar.picture().is_some() {
        let remove = Write::new(Command::set_picture(owner.room(), &[])).reporting(strings::SAVED.tr());
        rows.push(Row::link(strings::REMOVE_PICTURE.tr(), remove).with_icon(Icon::Trash));
    }
    rows
}
