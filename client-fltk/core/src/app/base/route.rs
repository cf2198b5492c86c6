//! The names of the places to which a user can go, and their URLs.
//!
//! A link is `/?c=CONVERSATION&m=NUMBER`. Ids and numbers are the same on every node, and grant no access.

use serde::{Deserialize, Serialize};

use crate::command::ListedRoom;
use crate::link::path_of;
use crate::model::{Attachment, Contact, Text, is_provisional};
use crate::secret::Secret;

/// The target of a link: a conversation, or one message in it.
///
/// A browser keeps it across a reload as the JSON array `[conversation, message]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "(u64, Option<u64>)")]
pub struct Place {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message; `None` for the conversation as a whole.
    pub message: Option<u64>,
}

impl Place {
    /// The conversation with this id as a whole.
    pub fn of_conversation(conversation: u64) -> Self {
        Self { conversation, message: None }
    }
}

impl From<Place> for (u64, Option<u64>) {
    fn from(place: Place) -> Self {
        (place.conversation, place.message)
    }
}

/// A scroll position in a conversation, relative to one of its messages.
///
/// A browser keeps it across a reload as the JSON array `[message, top_px]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "(u64, i32)")]
pub struct Position {
    /// Number of the message.
    pub message: u64,
    /// Distance from the top of the view down to the top of the message's row, in pixels. It is negative if the row begins
    /// above the view.
    pub top_px: i32,
}

impl From<Position> for (u64, i32) {
    fn from(position: Position) -> Self {
        (position.message, position.top_px)
    }
}

/// A target of navigation. Each opens at once, without waiting for a server.
#[derive(Debug, Clone, PartialEq)]
pub enum Destination {
    /// The conversation with this id.
    Conversation(u64),
    /// The direct conversation with somebody, which need not exist yet.
    Contact(Contact),
    /// A conversation or contact that has matched a typed name, although somebody else may have exactly that name.
    Guess {
        /// The best match so far.
        best: Box<Self>,
        /// The name, which is checked before anything is sent.
        name: String,
    },
    /// A message. A search that has found it stays open if there is space.
    Message {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message.
        number: u64,
    },
    /// The thread of the message with this number in the open conversation.
    Thread(u64),
    /// The target of a link. This device may not have that conversation or message yet.
    Link(Place),
    /// The list of conversations. Going there closes the open conversation and the panel.
    List,
    /// The search field above the list.
    Search,
    /// The search for messages in all conversations, with this text.
    SearchMessages(Text),
    /// A tab.
    Tab(Tab),
    /// The panel, with this screen alone.
    Screen(Screen),
    /// Keeps this number of the panel's pages, counted from the bottom, and closes the others. 0 closes the panel.
    Panel(usize),
    /// An entry of the browser's history.
    Route(Box<Route>),
}

/// Tab of the sidebar.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Tab {
    /// List of conversations.
    #[default]
    Chats,
    /// List of users.
    People,
    /// The settings page.
    Settings,
}

/// A page of the panel that can be opened from outside it. Numbers of messages refer to the open conversation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Screen {
    /// Public rooms.
    Directory,
    /// Form for a new room.
    Create,
    /// Choice of the people for a group.
    Group,
    /// Members of the open room, with links to the other screens about it.
    Members,
    /// Search for people to add to the open room.
    Add,
    /// Users who are banned from the open room.
    Banned,
    /// Settings of the open room.
    RoomSettings,
    /// Question whether to leave the open room.
    Leave,

    /// Question whether to raise an alarm in the open room.
    RaiseAlarm,
    /// Question whether to start a drill in the open room.
    StartDrill,
    /// Who has answered the latest alarm in the room with this id.
    RollCall(u64),
    /// The alarms of the room with this id, each with its roll call.
    PastAlarms(u64),
    /// Question whether to end an alarm.
    EndAlarm {
        /// Id of the room.
        room: u64,
        /// Number of the alarm.
        number: u64,
    },
    /// Search for messages.
    Search(Scope),
    /// A list of messages.
    Messages(List),
    /// The pictures and other files of the open conversation.
    Files,
    /// Jump to a date.
    Date,
    /// The topic of the open room in full.
    Topic,
    /// Form for the description of a picture in the composer, with the source and the picture.
    Describe(u64, Box<Attachment>),
    /// People who have reacted to the message with this number, with this emoji.
    Reactors(u64, String),
    /// Members who have read the user's message with this number.
    Readers(u64),
    /// Where to forward the messages with these numbers, which are in ascending order.
    Forward(Vec<u64>),
    /// The notification settings of the open conversation.
    Notify,

    /// Card of the user with this id.
    Person(u64),
    /// Question whether to block the user with this id.
    Block(u64),
    /// Form that reports something to the administrators.
    Report(Reportable),

    /// The user's own picture and status.
    Profile,
    /// People whom the user has blocked.
    Blocked,
    /// The notification preferences of this device.
    NotificationSettings,
    /// Notifications for a locked phone.
    Push,
    /// The daily time without notifications.
    QuietHours,
    /// Whether the account has a second factor.
    TwoFactor,
    /// New recovery codes, one in each line.
    RecoveryCodes(Text),
    /// A new link that logs another device in.
    LinkDevice,
    /// Warning that the user's password was reset with a link at this time, in Unix milliseconds.
    PasswordReset(u64),
    /// Asks for the password, or whatever else the cluster has demanded before it accepts a request.
    ConfirmIdentity,
    /// The choice of a language.
    Language,
    /// Formatting and keyboard shortcuts.
    Help,

    /// The first screen of administration.
    Admin,
    /// State of the servers.
    Health,
    /// The open reports.
    Reports,
    /// Form for a new invitation.
    NewInvitation,
    /// Form for the name of the organisation.
    Organisation,
    /// The same form for the first administrator, who goes on from there to [`Screen::Checklist`].
    FirstRun,
    /// The steps of setting up a new cluster.
    Checklist,
    /// How to add servers.
    AddServers,
    /// Why and how to keep the recovery passphrase.
    Passphrase,

    /// A waiting page, shown until the target of a link has been found.
    Link(Place),
    /// Finds out what the code in a link is for, while the user is logged in.
    Code(Secret),
}

/// Where a search for messages looks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// In the open conversation.
    Here,
    /// In all conversations.
    Everywhere,
    /// Like [`Scope::Everywhere`], but shown beside the conversation of the hit that was chosen.
    EverywhereBeside,
}

/// Which messages [`Screen::Messages`] lists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum List {
    /// The pinned messages of the open conversation.
    Pinned,
    /// The messages that mention the user, in all conversations.
    Mentions,
    /// The newest messages of a room that the user may join.
    Preview(Box<ListedRoom>),
}

/// What a user reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reportable {
    /// The message with this number in the open conversation.
    Message(u64),
    /// The open room.
    Room,
    /// The user with this id.
    Person(u64),
}

impl Screen {
    /// The newest messages of a room, with the button that joins it.
    pub fn preview(room: &ListedRoom) -> Self {
        Self::Messages(List::Preview(Box::new(room.clone())))
    }

    /// Whether the screen is about the open room, and is only available to its members.
    pub(in crate::app) fn needs_membership(&self) -> bool {
        matches!(
            self,
            Self::Members
                | Self::Topic
                | Self::Add
                | Self::Banned
                | Self::RoomSettings
                | Self::Leave
                | Self::RaiseAlarm
                | Self::StartDrill
                | Self::Readers(_)
        )
    }

    /// Whether the screen belongs to the open conversation, so that it may be shown beside the messages.
    pub fn is_of_chat(&self) -> bool {
        match self {
            Self::Search(scope) => *scope != Scope::Everywhere,
            Self::Messages(list) => !matches!(list, List::Mentions | List::Preview(_)),
            Self::Files
            | Self::Date
            | Self::Describe(..)
            | Self::Reactors(..)
            | Self::Forward(_)
            | Self::Notify
            | Self::Person(_) => true,
            other => other.needs_membership(),
        }
    }

    /// Whether the screen is a part of setting up a new cluster.
    pub(in crate::app) fn is_of_setup(&self) -> bool {
        matches!(self, Self::Organisation | Self::FirstRun | Self::Checklist | Self::AddServers | Self::Passphrase)
    }

    /// Whether the screen opens on top of the settings page, which stays open below it.
    pub(in crate::app) fn is_of_settings(&self) -> bool {
        matches!(
            self,
            Self::Profile
                | Self::Blocked
                | Self::NotificationSettings
                | Self::Push
                | Self::QuietHours
                | Self::Language
                | Self::TwoFactor
                | Self::RecoveryCodes(_)
                | Self::LinkDevice
                | Self::Help
        )
    }

    /// Whether a browser's history may reopen the screen. Confirmations, secrets and waiting pages are never reopened.
    pub(in crate::app) fn is_restorable(&self) -> bool {
        !matches!(
            self,
            Self::Leave
                | Self::RaiseAlarm
                | Self::StartDrill
                | Self::EndAlarm { .. }
                | Self::Describe(..)
                | Self::Block(_)
                | Self::Report(_)
                | Self::RecoveryCodes(_)
                | Self::LinkDevice
                | Self::PasswordReset(_)
                | Self::ConfirmIdentity
                | Self::NewInvitation
                | Self::Link(_)
                | Self::Code(_)
        )
    }
}

/// What is on the screen, as one entry in the history of a browser.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Route {
    /// Tab of the sidebar.
    pub tab: Tab,
    /// The open conversation.
    pub place: Option<Place>,
    /// The pages of the panel from the bottom up, as far as they can be restored.
    pub screens: Vec<Screen>,
    /// Number of other layers that Back closes, such as pages that cannot be restored, a question or the picture
    /// viewer.
    pub overlays: usize,
}

/// The values of the URL parameter `view`. Only these tabs and screens survive a reload.
const TABS: [(&str, Tab); 2] = [("people", Tab::People), ("settings", Tab::Settings)];
const SCREENS: [(&str, Screen); 10] = [
    ("rooms", Screen::Directory),
    ("admin", Screen::Admin),
    ("setup", Screen::Checklist),
    ("members", Screen::Members),
    ("search", Screen::Search(Scope::Everywhere)),
    ("hits", Screen::Search(Scope::EverywhereBeside)),
    ("find", Screen::Search(Scope::Here)),
    ("mentions", Screen::Messages(List::Mentions)),
    ("pinned", Screen::Messages(List::Pinned)),
    ("files", Screen::Files),
];

impl Route {
    /// Number of layers that Back can close.
    pub fn depth(&self) -> usize {
        usize::from(self.tab == Tab::Settings) + usize::from(self.place.is_some()) + self.screens.len() + self.overlays
    }

    /// Whether the route's conversation is provisional. The next route then replaces this one in the history, because
    /// it is most likely the same conversation under its real id.
    pub fn is_provisional(&self) -> bool {
        self.place.is_some_and(|place| is_provisional(place.conversation))
    }

    /// Reads the query of a URL. Unknown and malformed parts are ignored.
    pub fn parse(query: &str) -> Self {
        let value = |key: &str| query.split(['?', '&', '#']).find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='));
        let number = |key| value(key)?.parse().ok().filter(|&number| number != 0);
        let view = value("view");
        let tab = TABS.into_iter().find(|&(name, _)| view == Some(name));
        let screen = SCREENS.into_iter().find(|&(name, _)| view == Some(name));
        Self {
            tab: tab.map_or(Tab::Chats, |(_, tab)| tab),
            place: number("c").map(|conversation| Place { conversation, message: number("m") }),
            screens: Vec::from_iter(screen.map(|(_, screen)| screen)),
            overlays: 0,
        }
    }

    /// Path and query of the route's URL.
    pub fn url(&self) -> String {
        let screen = SCREENS.into_iter().find(|(_, screen)| self.screens.first() == Some(screen));
        let tab = TABS.into_iter().find(|&(_, tab)| tab == self.tab);
        let view = screen.map(|(name, _)| name).or(tab.map(|(name, _)| name));
        match (self.place.map(|place| path_of(place.into())), view) {
            (Some(path), Some(view)) => format!("{path}&view={view}"),
            (None, Some(view)) => format!("/?view={view}"),
            (path, None) => path.unwrap_or_else(|| "/".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scroll_positions_are_stored_as_arrays() {
        let stored = "[[[7,null],[12,-30]],[[7,5],null]]";
        let positions = vec![
            (Place::of_conversation(7), Some(Position { message: 12, top_px: -30 })),
            (Place { conversation: 7, message: Some(5) }, None),
        ];
        assert_eq!(serde_json::to_string(&positions).unwrap(), stored);
        assert_eq!(serde_json::from_str::<Vec<(Place, Option<Position>)>>(stored).unwrap(), positions);
    }
}
