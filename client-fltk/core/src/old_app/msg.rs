//! Inputs to the application state, and the actions that it returns.

use super::chat::{Place, Position};
use super::notifications::{Notification, Preferences};
use super::panel::admin::Action;
use super::panel::state::{Change, Input, Screen};
use super::{Tab, Theme, files};
use crate::command::{Answer, Command, Failure};
use crate::model::{Attachment, Delta, Model};
use crate::secret::Secret;

/// Input of [`super::update()`]: something that the driver has reported, or that the user has done.
#[derive(Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Msg {
    /// The driver has started. The model has everything that the profile holds.
    Started(Box<Model>),
    /// No driver runs. The text gives the reason, and is empty if none was started yet.
    NotStarted(String),
    /// The driver has changed the model.
    Changed(Vec<Delta>),
    /// The driver has answered a command.
    Answered(Purpose, Result<Answer, Failure>),
    /// The disk has failed, and the driver has ended.
    Broken(String),
    /// Time has passed, or a view only wants to be updated.
    Tick,
    /// The window gained (true) or lost focus.
    Focus(bool),
    /// The window has become wide enough (true) or too narrow to show the panel beside the conversation.
    Wide(bool),
    /// The program has carried out [`Cmd::NewSecret`], or gives the reason why it cannot.
    Generated(Action, Result<Secret, String>),

    /// The user has entered this client link or address.
    Connect(String),
    /// The link with which the driver has started has the code of an invitation or a password reset.
    Code(Secret),
    /// The link cannot be used, for this reason. A driver that runs uses the profile's cluster.
    LinkRefused(String),
    /// The user wants to open a link, or to enter another server.
    ChangeServer,
    /// The user has submitted the login form.
    Enter { username: String, nickname: String, password: String },
    /// The user wants the other form, to sign up or to log in.
    SwitchLoginForm,
    /// The user asks how to get a new password.
    ForgotPassword,
    /// The user wants to see the password in the login form, or to hide it again.
    TogglePassword,
    /// A user who is logged out wants to log in.
    LogIn,
    /// A user who is logged out wants to read what is here.
    ReadOffline,

    /// The user has selected a sidebar tab.
    Tab(Tab),
    /// The text in the search field has changed.
    Search(String),
    /// The user has pressed Enter in the search field. It chooses a row, once the search is answered if need be.
    SubmitSearch,
    /// The user wants the next page of people.
    MorePeople,
    /// The user has chosen a conversation, by its id.
    Open(u64),
    /// The user has chosen the conversation before (-1) or after (1) the open one in the list.
    Step(i32),
    /// The user has chosen a person, by user name.
    OpenPerson(String),
    /// The user leaves the part of the window that is on top.
    Back,
    /// The user has pressed Escape. It works like [`Msg::Back`], but does not leave a conversation, which has a button
    /// for that.
    Escape,
    /// The user leaves a conversation that covers the list.
    Uncover,
    /// The user wants to search.
    Find,
    /// The user opens the panel, or has done something in it.
    Panel(Input),
    /// The user or the program has done something with files.
    Files(files::Input),

    /// The user sends a message. Its text was taken out of the composer, which belonged to this conversation.
    Send { conversation: u64, text: String },
    /// The user sends a text that is too long for one message. It stays in the composer of this conversation.
    SendLong(u64),
    /// The user has added a text that does not fit into the composer.
    TooLong,
    /// The user has chosen this emoji for the composer.
    Insert(String),
    /// The program has this error to show.
    Notice(String),
    /// The browser has moved in its history, or has loaded the page.
    Navigate(Box<Route>),
    /// The user marks the conversations with these ids as read.
    MarkRead(Vec<u64>),
    /// The user marks a conversation as unread.
    MarkUnread(u64),
    /// The user hides a conversation until it has something new.
    Hide(u64),
    /// The system has this theme, dark or light.
    SystemTheme(Theme),
    /// The text in the composer of this conversation has changed, and the caret is at this byte of it.
    Typed { conversation: u64, text: String, caret: usize },
    /// The composer has lost focus, or the window is closed. So nothing more is typed for now.
    Left,
    /// Messages up to this number were visible.
    Seen(u64),
    /// Messages in this range of numbers are in or near the viewport.
    Viewing { first: u64, last: u64 },
    /// Messages below this number are needed.
    Need { before: u64 },
    /// The user wants to see the collapsed message with this number.
    Expand(u64),
    /// The user wants to see the newest message, whatever is unread before it.
    Newest,
    /// The user wants to see the first new message.
    FirstNew,
    /// The user enters selection mode, optionally selecting this message.
    StartSelection(Option<u64>),
    /// The user adds a message to the chosen ones, or removes it.
    Toggle(u64),
    /// The user copies the text of all selected messages.
    CopySelected,
    /// The user deletes the selected messages. Only a moderator can delete those of others.
    DeleteSelected,
    /// The user deletes this message.
    DeleteOne(u64),
    /// The user empties the own view of the conversation.
    Clear,
    /// The user removes the open room from the list, after leaving it.
    RemoveRoom,
    /// The user edits an unsent message, by its key.
    Rewrite(u64),
    /// The user sends a refused message again, by its key.
    Resend(u64),
    /// Begins a reply to the message with this number.
    Reply(u64),
    /// Begins to edit the message with this number.
    Edit(u64),
    /// Ends a reply or an edit without sending it.
    CancelComposing,
    /// Moves the selection in the list of people to mention by so many rows.
    StepCompletion(i32),
    /// Inserts the person with this index in that list, or else the selected one.
    Complete(Option<usize>),
    /// Adds the user's reaction to the message with this number, or removes it. It also closes the emoji picker.
    React { number: u64, emoji: String },
    /// Opens a conversation at a message.
    Jump { conversation: u64, number: u64 },
    /// Opens the search for messages, with this text or the previous one.
    SearchMessages(Option<String>),
    /// The user confirms the open prompt.
    Confirm,

    /// The user has submitted a nickname.
    Nickname(String),
    /// The user has submitted a view limit, or an empty text for none.
    ViewLimit(String),
    /// The user has submitted a password change.
    Password { old: String, new: String, again: String },
    /// The user logs out the device with this id.
    Revoke(u64),
    /// The user wants to log out on this device.
    LogOut,
    /// The user wants to delete the account.
    DeleteAccount { password: String },
    /// The user has selected a theme.
    Theme(Theme),
    /// Replaces how this device notifies.
    Notifications(Preferences),

    /// The user has chosen an action that is just this command. Only its failure is shown.
    Command(Command),
    /// The user copies this text.
    Copy(String),
    /// The user opens this URL.
    OpenUrl(String),
    /// The user wants to connect now.
    Reconnect,
    /// The user has read the warning about failed logins.
    FailedLoginsSeen,
    /// An input about push notifications.
    Push(super::push::Input),
    /// An input about the ways to log in.
    SignIn(super::login::steps::Input),
}

/// What is on the screen, as one entry in the history of a browser; see [`super::route`].
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Route {
    /// Tab of the sidebar.
    pub tab: Tab,
    /// The open conversation.
    pub place: Option<Place>,
    /// Screens of the panel, from the bottom up.
    pub screens: Vec<Screen>,
    /// Number of other things that Back leaves, such as a prompt or the viewer.
    pub overlays: usize,
}

/// Action that follows from an input. [`super::update()`] only returns it, and the loop of the program carries it out.
#[derive(Debug, PartialEq)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Cmd {
    /// Sends a command to the driver, and keeps its purpose for the answer.
    Ask(Command, Purpose),
    /// Starts a driver for this client link.
    Connect(String),
    /// Generates a random code or token for this action, and posts [`Msg::Generated`] before any other input.
    NewSecret(Action),
    /// Reads, downloads or deletes a file.
    Files(files::Action),
    /// Puts text on the clipboard.
    Copy(String),
    /// Opens a URL.
    OpenUrl(String),
    /// Sets or clears the window's urgency hint.
    Attention(bool),
    /// Saves the theme.
    SaveTheme(Theme),
    /// Fills and focuses the composer, and binds it to this conversation.
    Write { conversation: u64, text: String },
    /// Focuses the first field of the page.
    FocusFirst,
    /// Focuses the search field.
    FocusSearch,
    /// Like [`Cmd::FocusSearch`], unless that would open an on-screen keyboard.
    OfferSearch,
    /// Resets the fields of the settings page.
    ClearSettings,
    /// Scrolls to the first new message, or to the newest.
    ShowChat,
    /// Scrolls to the newest message.
    ShowNewest,
    /// Scrolls to the first new message.
    ShowNew,
    /// Scrolls to the message with this number, which may have to be fetched first.
    ShowMessage(u64),
    /// Like [`Cmd::ShowMessage`], unless the message is in view.
    Reveal(u64),
    /// Moves the caret of the composer to this byte of its text.
    Caret(usize),
    /// Inserts a text at the caret of the composer, as if it was typed.
    Insert(String),
    /// Scrolls to a position that the user has left.
    ShowAt(Position),
    /// Shows a notification, in place of the one for the same conversation.
    Notify(Notification),
    /// Removes the notification of the conversation with this id.
    Withdraw(u64),
    /// Stores how this device notifies.
    SaveNotifications(Preferences),
    /// Leave the page for this URL, and keep this text for the return.
    Redirect(String, String),
}

/// Purpose of a command, which decides what happens with the answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Purpose {
    /// Only a failure matters, which is shown to the user.
    ReportFailure,
    /// The answer does not matter at all.
    Nothing,
    /// Sends a message. It returns to the composer if the driver's queue is full.
    Sending {
        /// Id of the conversation.
        conversation: u64,
        /// Text of the message.
        text: String,
        /// Its attachments.
        files: Vec<Attachment>,
    },
    /// Cancels a file of a message. If it was the last, the caption returns to the composer.
    Detaching {
        /// Id of the conversation.
        conversation: u64,
        /// Caption of the message.
        caption: String,
    },
    /// Asks for the location of the download with this serial.
    Fetch(u64),
    /// Stores the draft of this conversation.
    Draft(u64),
    /// Signs up or logs in.
    Login,
    /// Looks up the code of a link.
    Invitation,
    /// Fetches [`App::about`](super::App::about).
    About,
    /// Fetches the policy.
    Policy,
    /// Counts the open reports.
    ReportCount,
    /// Fetches the problems of the servers.
    Alerts,
    /// Opens a conversation with the person who has this user name.
    Opening(String),
    /// Fetches older messages.
    History {
        /// Id of the conversation.
        conversation: u64,
        /// Number below which messages are fetched.
        before: u64,
    },
    /// Fetches the people that match a search.
    People {
        /// Number of the search. Answers to an older one are ignored.
        serial: u64,
    },
    /// Fetches the list on the panel.
    Listing {
        /// Number of the request. Answers to an older one are ignored.
        serial: u64,
        /// True for a further page, and false for the first.
        is_next: bool,
    },
    /// Changes a room.
    Room {
        /// Id of the panel's screen that shows the result.
        page: u64,
        /// What is changed.
        change: Change,
    },
    /// Sends a write of administration.
    Admin {
        /// Id of the panel's screen that shows the result.
        page: u64,
        /// What is changed.
        action: Action,
        /// Code or token that the write creates.
        secret: Option<Secret>,
    },
    /// The password that an action needs.
    Reauthenticate {
        /// Id of the page.
        page: u64,
        /// The action to repeat.
        action: Action,
    },
    /// Changes a setting of the account.
    Setting(Setting),
    /// Fetches the list of devices, or logs one of them out.
    Devices,
    /// Counts the messages that would be lost with the account.
    CountUnread,
    /// Deletes the account for good.
    DeleteAccount,
    /// Edits a message. The text returns to the composer if that fails.
    Editing {
        /// Id of the conversation.
        conversation: u64,
        /// The new text.
        text: String,
    },
    /// Fetches the message that a reply quotes.
    Quote {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the quoted message.
        number: u64,
    },
    /// Finds the members who match what was typed after `@`.
    Completion {
        /// Id of the room.
        conversation: u64,
        /// What was typed.
        typed: String,
    },
    /// Finds the first message of a day in the conversation with this id.
    Locating(u64),
    /// Fetches the public rooms that match the search with this number.
    Rooms(u64),
    /// Looks for the room of a link among the public ones.
    Linked {
        /// What the link names.
        place: Place,
        /// Number of rooms on the earlier pages.
        skip: u64,
    },
    /// Finds out whether a user is in a room.
    Membership {
        /// Id of the room.
        conversation: u64,
        /// Id of the user.
        user: u64,
    },
    /// A request about push notifications.
    Push(super::push::Step),
    /// The values for the next step of a login.
    Challenge,
    /// A new login link.
    LoginLink,
    /// How the user logs in.
    Security,
}

/// Setting whose result is shown under its field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setting {
    /// The nickname.
    Nickname,
    /// The view limit.
    ViewLimit,
    /// The password.
    Password,
    /// Deletion of the account.
    Account,
}
