//! The menus above the list.

use crate::app::base::{Action, Destination, List, Menu, MenuItem, Screen, Tab};
use crate::app::context::Context;
use crate::app::describe::{conversations, people};
use crate::app::strings;
use crate::icon::Icon;
use crate::model::Contact;

/// The ways to start a conversation.
pub fn start_menu(cx: Context<'_>) -> Menu<Action> {
    let mut with_people = vec![MenuItem::new(Icon::Person, strings::FIND_PEOPLE.tr(), Destination::Tab(Tab::People))];
    if cx.may_create_rooms() {
        with_people.push(MenuItem::new(Icon::People, strings::NEW_GROUP.tr(), Screen::Group));
    }
    if let Some(me) = people::me(cx.model) {
        with_people.push(MenuItem::new(
            Icon::Edit,
            strings::NOTES_TO_SELF.tr(),
            Destination::Contact(Contact::Person(me)),
        ));
    }
    let mut in_rooms = vec![MenuItem::new(Icon::Hash, strings::BROWSE_ROOMS.tr(), Screen::Directory)];
    if cx.may_create_rooms() {
        in_rooms.push(MenuItem::new(Icon::Plus, strings::CREATE_A_ROOM.tr(), Screen::Create));
    }
    let mut for_administrators = Vec::new();
    if cx.model.is_admin() {
        for_administrators.push(MenuItem::new(Icon::AddPerson, strings::INVITE_PEOPLE.tr(), Screen::NewInvitation));
    }
    Menu::of_groups([with_people, in_rooms, for_administrators])
}

/// The main menu.
pub fn main_menu(cx: Context<'_>) -> Menu<Action> {
    let unread = cx.model.conversations.keys().copied().filter(|&id| conversations::has_unread(cx.model, id));
    let for_messages = vec![
        MenuItem::new(Icon::At, strings::MENTIONS.tr(), Screen::Messages(List::Mentions)),
        MenuItem::new(Icon::DoubleCheck, strings::MARK_ALL_READ.tr(), Action::MarkRead(unread.collect())),
    ];
    let for_user = vec![
        MenuItem::new(Icon::Person, strings::PICTURE_AND_STATUS.tr(), Screen::Profile),
        MenuItem::new(Icon::Help, strings::HELP.tr(), Screen::Help),
    ];
    Menu::of_groups([for_messages, for_user])
}
