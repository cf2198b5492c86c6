//! The menus above the list.

use crate::app::base::{Action, Destination, List, Screen, Tab};
use crate::app::context::Context;
use crate::app::describe::{conversations, people};
use crate::app::strings;
use crate::model::Contact;

/// Labels and actions of the ways to start a conversation.
pub fn start_actions(cx: Context<'_>) -> Vec<(&'static str, Action)> {
    let mut items = vec![(strings::FIND_PEOPLE, Destination::Tab(Tab::People).into())];
    if cx.may_create_rooms() {
        items.push((strings::NEW_GROUP, Screen::Group.into()));
    }
    if let Some(me) = people::me(cx.model) {
        items.push((strings::NOTES_TO_SELF, Destination::Contact(Contact::Person(me)).into()));
    }
    items.push((strings::BROWSE_ROOMS, Screen::Directory.into()));
    if cx.may_create_rooms() {
        items.push((strings::CREATE_A_ROOM, Screen::Create.into()));
    }
    if cx.model.is_admin() {
        items.push((strings::INVITE_PEOPLE, Screen::NewInvitation.into()));
    }
    items
}

/// Labels and actions of the items in the main menu.
pub fn main_actions(cx: Context<'_>) -> Vec<(&'static str, Action)> {
    let unread = cx.model.conversations.keys().copied().filter(|&id| conversations::has_unread(cx.model, id));
    vec![
        (strings::MENTIONS, Screen::Messages(List::Mentions).into()),
        (strings::MARK_ALL_READ, Action::MarkRead(unread.collect())),
        (strings::PICTURE_AND_STATUS, Screen::Profile.into()),
        (strings::HELP, Screen::Help.into()),
    ]
}
