//! What parts and views ask of the root.

use super::device::Preferences;
use super::language::LanguageChoice;
use super::question::Question;
use super::route::{Destination, Screen};
use super::transfer::AvatarOwner;
use crate::admin::{Health, Invitation, Policy};
use crate::command::Command;
use crate::emoji::SkinTone;
use crate::model::{Attachment, Person, Text};
use crate::secret::Secret;

/// A request from a part or a view for something outside its own state. The root carries it out, or passes it to the
/// responsible part.
#[derive(Debug, Clone, PartialEq)]
pub enum Action {
    /// Goes somewhere else, after a question if that would drop unsaved input.
    Go(Destination),
    /// Closes a conversation and opens a destination instead. It does nothing if the user has already left or covered
    /// that conversation.
    Replace {
        /// Id of the conversation.
        conversation: u64,
        /// Where to go.
        destination: Destination,
    },
    /// Reports that what the user has entered in the conversation with this id is meant for this person.
    Identify(u64, Box<Person>),
    /// Opens a question that the user must confirm or cancel.
    Ask(Question),
    /// Shows an error message for the whole window, replacing any earlier one.
    Notice(String),
    /// Like [`Action::Notice`], but appends the sentence to the notice that is shown instead of replacing that notice.
    AppendNotice(String),
    /// Sends a command to the driver. Only its failure is shown.
    Send(Command),
    /// Puts text on the clipboard, and confirms that.
    Copy(Text),
    /// Like [`Action::Copy`], for the link to a conversation or a message.
    CopyLink(String),
    /// Opens a URL. A link to this cluster opens in the client itself.
    OpenUrl(String),
    /// Marks the conversations with these ids as read.
    MarkRead(Vec<u64>),
    /// Marks a conversation as unread, and closes it.
    MarkUnread(u64),
    /// Like [`Action::MarkUnread`], and the conversation opens at this message the next time.
    MarkUnreadFrom {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the first message that counts as unread.
        number: u64,
    },
    /// Opens the emoji picker. If it is open for the same target, this closes it.
    PickEmoji(EmojiTarget),
    /// Closes the emoji picker.
    CloseEmoji,
    /// Stores the skin tone of this device.
    SetSkinTone(SkinTone),
    /// Stores the language of this device.
    SetLanguage(LanguageChoice),
    /// Takes back that choice, because the program could not get the catalogue.
    KeepLanguage,
    /// Saves the PO file of the language with this tag, so that the user can correct it.
    SaveTranslation(&'static str),
    /// Asks for a PO file to try on this device.
    TryTranslation,
    /// Hides a conversation until it has something new, and closes it.
    Hide(u64),
    /// Changes the composer of the open conversation.
    Compose(Compose),
    /// Enters text into the search field of the page on top.
    TypeIntoPanel(TypeAhead),
    /// Does something with a file.
    File(FileAction),
    /// Tells the cache what a part has learned, or what has to be fetched again.
    Cache(CacheUpdate),
    /// Replaces the notification preferences of this device.
    SetNotifications(Preferences),
    /// Shows the login page to a user who is logged in, for something that needs a recent login.
    Reauthenticate(Intent),
    /// Welcomes a user who has just signed up. The ids are those of the rooms that their invitation names.
    Welcome(Vec<u64>),
    /// Leads the first administrator, who has just signed up, through the setup.
    BeginSetup,
    /// Takes a step towards the proof of identity that the cluster has demanded.
    Confirm(Confirmation),
    /// Shows the login page for the user's own password reset link or login link, which has this code.
    UseLink(Secret, Box<Invitation>),
    /// Raises an alarm, whose progress its banner shows.
    RaiseAlarm(NewAlarm),
    /// Posts the link to a new meeting in the conversation with this id, and opens it.
    StartMeeting(u64),
}

/// An alarm that the user has confirmed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewAlarm {
    /// Id of the room.
    pub room: u64,
    /// What has happened; empty for the room's name.
    pub text: Text,
    /// Whether it is a drill.
    pub is_drill: bool,
}

impl From<Destination> for Action {
    fn from(destination: Destination) -> Self {
        Self::Go(destination)
    }
}

impl From<Screen> for Action {
    fn from(screen: Screen) -> Self {
        Self::Go(Destination::Screen(screen))
    }
}

impl From<Compose> for Action {
    fn from(change: Compose) -> Self {
        Self::Compose(change)
    }
}

impl From<FileAction> for Action {
    fn from(action: FileAction) -> Self {
        Self::File(action)
    }
}

impl From<CacheUpdate> for Action {
    fn from(update: CacheUpdate) -> Self {
        Self::Cache(update)
    }
}

/// What an emoji is chosen for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EmojiTarget {
    /// It is inserted into the composer.
    Composer,
    /// It is a reaction to the message with this number in the open conversation.
    Message(u64),
}

/// A change to the composer that comes from outside it.
#[derive(Debug, Clone, PartialEq)]
pub enum Compose {
    /// Begins a reply to the message with this number.
    Reply(u64),
    /// Begins to edit the message with this number.
    Edit(u64),
    /// Begins to edit the message that is being sent, as soon as it is stored. Typing or leaving the field cancels this.
    EditWhenStored,
    /// Inserts a text at the caret.
    Insert(String),
    /// Begins to edit the queued message with this outbox key, which keeps its place.
    EditUnsent(u64),
    /// Takes the refused message with this outbox key back into the composer.
    Rewrite(u64),
    /// Sends the refused message with this outbox key again.
    Resend(u64),
    /// Cancels one file of an unsent message; see [`Command::Detach`].
    Detach {
        /// Outbox key of the message.
        key: u64,
        /// Key of the file's content.
        content: u64,
    },
    /// Cancels all files of the unsent message with this outbox key.
    DetachAll(u64),
    /// Reorders the unsent messages, so that plain texts no longer wait for earlier files.
    SendTextsFirst,
    /// Moves what is in the composer to the conversation with this person, and opens that.
    WriteTo(Box<Person>),
    /// Takes over what the user has typed before the conversation could be opened.
    TypedAhead(TypeAhead),
}

/// Text that the user has typed while the conversation or page for which it is meant was still being opened.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct TypeAhead {
    /// The texts that were ended with Enter.
    pub entered: Vec<Text>,
    /// The text typed after the last Enter.
    pub rest: Text,
}

impl TypeAhead {
    pub(in crate::app) fn is_empty(&self) -> bool {
        self.entered.is_empty() && self.rest.is_empty()
    }
}

/// What the user does with files.
#[derive(Debug, Clone, PartialEq)]
pub enum FileAction {
    /// Chooses files to attach.
    Choose,
    /// Chooses a picture for this owner.
    ChooseAvatar(AvatarOwner),
    /// Removes the file with this source before it is sent.
    Remove(u64),
    /// Switches between sending pictures and sending their original files.
    ToggleAsFiles,
    /// Plays or opens a file.
    Open(Box<Attachment>),
    /// Saves a file.
    Save(Box<Attachment>),
    /// Saves several files.
    SaveAll(Vec<Attachment>),
    /// Sets the description of the picture with this source, before it is sent.
    Describe(u64, Text),
    /// Shows the picture with this content id in the viewer.
    View(u64),
    /// Downloads a new backup of the cluster.
    DownloadBackup,
    /// Cancels the download with this serial.
    Cancel(u64),
    /// Shows the directory of the saved file at this path.
    ShowFolder(String),
}

/// An input of the session's cache.
#[derive(Debug, Clone, PartialEq)]
pub enum CacheUpdate {
    /// Fetches the policy and the name of the organisation again.
    Refresh,
    /// Fetches how the user logs in again.
    RefreshSecurity,
    /// A page has fetched this policy.
    Policy(Policy),
    /// A page has counted this number of open reports.
    ReportCount(u64),
    /// Fetches the state of the servers again, with the number of open reports.
    RefreshHealth,
    /// An administrator is looking at this state of the servers.
    HealthRead(Health),
    /// The Servers page has fetched this state by itself, perhaps while nobody is looking.
    HealthPolled(Health),
    /// The code of a new link, so that the link can be shown again.
    LinkCode(Secret),
    /// The text of a search for messages, with which the next one opens.
    Searched(Text),
    /// Compares this device's push subscription with the cluster's, and repairs it.
    CheckPush,
    /// Turns ntfy on or off for this device.
    UseNtfy(bool),
    /// Asks for a test notification.
    TestPush,
}

/// Why a user who is logged in logs in again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Intent {
    /// To renew the login, with no further action afterwards.
    Confirm,
    /// To create a login link.
    Link,
    /// To turn the second factor on (true) or off.
    TwoFactor(bool),
}

/// A step of proving who the user is, for requests that the cluster has refused until then.
#[derive(Debug, Clone, PartialEq)]
pub enum Confirmation {
    /// Goes on from the prompt to the provider.
    LogIn,
    /// The cluster has accepted the password that was entered in the prompt.
    PasswordAccepted,
    /// The login page has finished a login.
    LoggedIn {
        /// True if the user was logged in already, and has been asked for the credentials again.
        is_again: bool,
        /// What the browser has kept during its visit to the provider, in order to carry on; otherwise empty.
        resumption: Text,
    },
}
