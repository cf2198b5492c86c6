//! The inputs of the view model.

use crate::app::base::{Action, Outcome, Place, Position, PushSubscription, RequestId, Theme};
use crate::app::{chat, composer, files, login, panel, settings, sidebar};
use crate::model::{Delta, Model, Text};
use crate::secret::Secret;

/// Something that the driver has reported, that has happened to the window, or that the user has done.
#[derive(Debug)]
pub enum Msg {
    /// The driver has started. The model has everything that the profile holds.
    Started(Box<Model>),
    /// No driver runs. The text gives the reason, and is empty if none was started yet.
    NotStarted(String),
    /// The driver has changed the model.
    Changed(Vec<Delta>),
    /// The driver has answered a command.
    Answered(RequestId, Outcome),
    /// The disk has failed, and the driver has ended.
    Broken(String),

    /// Time has passed, or a view only wants to be updated.
    Tick,
    /// The window has gained (true) or lost focus.
    Focus(bool),
    /// The window has become wide enough (true) or too narrow to show the panel beside the conversation.
    Wide(bool),
    /// The system has this theme, which is dark or light.
    SystemTheme(Theme),
    /// The browser has this subscription to push notifications.
    PushSubscription(PushSubscription),
    /// The browser now holds this many voice recordings that are not attached to a draft yet.
    WaitingRecordings(usize),
    /// The browser has reloaded the page, and has kept these.
    Restore {
        /// The result of [`App::positions`](super::App::positions).
        positions: Vec<(Place, Option<Position>)>,
        /// Text of the search for messages.
        searched: Text,
    },
    /// The messages in this range of numbers are in or near the viewport, so that others may be dropped from memory.
    Viewing {
        /// Number of the first.
        first: u64,
        /// Number of the last.
        last: u64,
    },

    /// The user wants to open a link, or to enter another server.
    ChangeServer,
    /// The user has entered this client link or address.
    Connect(String),
    /// The link with which the driver has started has the code of an invitation, a password reset or a login.
    Code(Secret),
    /// That link cannot be used, for this reason. A driver that runs uses the profile's cluster.
    LinkRefused(String),

    /// The user leaves what is [on top](super::App::on_top).
    Back,
    /// Like [`Msg::Back`], but it does not leave a conversation, which has a button for that.
    Escape,
    /// The user confirms the open question.
    Confirm,
    /// The user answers the open question with Save.
    Save,
    /// The user opens the conversation before (-1) or after (1) the open one in the list.
    Step(i32),
    /// The user selects a theme.
    Theme(Theme),
    /// The user hides the banner about failed logins.
    FailedLoginsSeen,
    /// The user wants to log out.
    LogOut,
    /// The user wants to quit. [`Cmd::Quit`](crate::app::Cmd::Quit) follows once the driver has stored the drafts, unless
    /// something would be lost, in which case a question opens. The program must keep delivering replies until then.
    Quit,
    /// The user or the program wants something that belongs to no part.
    Act(Action),

    /// An input of the login page.
    Login(login::Input),
    /// An input of the sidebar.
    Sidebar(sidebar::Input),
    /// An input of the open conversation.
    Chat(chat::Input),
    /// An input of a composer.
    Composer(composer::Input),
    /// A report of the program about a file.
    Files(files::Input),
    /// An input of the settings page.
    Settings(settings::Input),
    /// An input of the panel.
    Panel(panel::Input),
}

impl<T: Into<Action>> From<T> for Msg {
    fn from(action: T) -> Self {
        Self::Act(action.into())
    }
}

/// Implements `From` for the inputs of parts.
macro_rules! from_input {
    ($($variant:ident($input:ty)),*) => {$(
        impl From<$input> for Msg {
            fn from(input: $input) -> Self {
                Self::$variant(input)
            }
        }
    )*};
}

from_input!(
    Login(login::Input),
    Sidebar(sidebar::Input),
    Chat(chat::Input),
    Composer(composer::Input),
    Files(files::Input),
    Settings(settings::Input),
    Panel(panel::Input)
);
