//! The inputs of the view model.

use crate::app::base::{Action, Outcome, Place, Position, PushSubscription, RequestId, Theme};
use crate::app::{alarms, calls, chat, composer, emoji_picker, files, login, panel, settings, sidebar};
use crate::model::{Delta, Model, Text};
use crate::secret::Secret;

/// An input of the view model: an event from the driver, a change of the window, or an action of the user.
#[derive(Debug)]
pub enum Msg {
    /// The driver has started. The model has everything that the profile holds.
    Started(Box<Model>),
    /// No driver is running. The text says why it could not start, and is empty if the user has yet to name a server.
    NotStarted(String),
    /// The driver has changed the model.
    Changed(Vec<Delta>),
    /// The driver has answered a command.
    Answered(RequestId, Outcome),
    /// The disk has failed, and the driver has ended.
    Broken(String),

    /// Carries no change. It advances the clock, so that timers fire and views are refreshed.
    Tick,
    /// The window has gained (true) or lost focus.
    Focus(bool),
    /// The window has become wide enough (true) or too narrow to show the panel beside the conversation.
    Wide(bool),
    /// The operating system's theme, which is either dark or light.
    SystemTheme(Theme),
    /// The current state of the browser's subscription to push notifications.
    PushSubscription(PushSubscription),
    /// The browser now holds this many voice recordings that are not attached to a draft yet.
    WaitingRecordings(usize),
    /// The browser has reloaded the page, and passes the state that it kept across the reload.
    Restore {
        /// The result of [`App::positions`](super::App::positions).
        positions: Vec<(Place, Option<Position>)>,
        /// Text of the search for messages.
        searched: Text,
    },
    /// The messages in this range of numbers are in or near the viewport, so that others may be dropped from memory.
    Viewing {
        /// The pane of that viewport.
        pane: chat::Pane,
        /// Number of the first message in the range.
        first: u64,
        /// Number of the last message in the range.
        last: u64,
    },

    /// The user wants to open a link, or to enter another server.
    ChangeServer,
    /// The user has entered this client link or address.
    Connect(String),
    /// The code of an invitation, a password reset or a login, from the link with which the driver was started.
    Code(Secret),
    /// The link that the user has entered or opened cannot be used, for this reason. A running driver stays with the
    /// profile's cluster.
    LinkRefused(String),

    /// Closes the [topmost layer](super::App::on_top) of the window.
    Back,
    /// Like [`Msg::Back`], except that it never closes the open conversation.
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
    /// The user closes the card of [`App::welcome`](super::App::welcome).
    DismissWelcome,
    /// The user wants to log out.
    LogOut,
    /// The user wants to quit. [`Cmd::Quit`](crate::app::Cmd::Quit) follows once the driver has stored the drafts, unless
    /// something would be lost, in which case a question opens. The program must keep delivering replies until then.
    Quit,
    /// A request that the root handles itself, such as navigation.
    Act(Action),

    /// A press in the banner of an alarm.
    Alarms(alarms::Input),
    /// An input of calls.
    Calls(calls::Input),
    /// An input of the login page.
    Login(login::Input),
    /// An input of the sidebar.
    Sidebar(sidebar::Input),
    /// An input of the open conversation.
    Chat(chat::Input),
    /// An input of a composer.
    Composer(composer::Input),
    /// An input of the emoji picker.
    Emoji(emoji_picker::Input),
    /// An event from the program about an attachment or a download.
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

impl From<alarms::BannerLink> for Msg {
    fn from(link: alarms::BannerLink) -> Self {
        match link {
            alarms::BannerLink::Go(_, destination) => Self::from(*destination),
            alarms::BannerLink::Dismiss(input) => Self::Alarms(input),
        }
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
    Alarms(alarms::Input),
    Calls(calls::Input),
    Login(login::Input),
    Sidebar(sidebar::Input),
    Chat(chat::Input),
    Composer(composer::Input),
    Emoji(emoji_picker::Input),
    Files(files::Input),
    Settings(settings::Input),
    Panel(panel::Input)
);
