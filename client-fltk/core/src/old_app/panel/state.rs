//! State and inputs of the panel.

use std::collections::BTreeSet;

use super::admin::{Action, AdminScreen, Fetched};
use crate::admin::Invitation;
use crate::command::{ListedMember, ListedRoom};
use crate::model::Model;
use crate::model::{Attachment, Message, Person, Role, RoomSettings, Text};
use crate::old_app::quiet_hours;
use crate::secret::Secret;

/// Content of the panel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Screen {
    /// Public rooms.
    Directory,
    /// Form for a new room.
    Create,
    /// Members, with links to the other screens.
    Members,
    /// One member or banned user, with the actions that the user's role allows.
    Member(Person, Role),
    /// Search for people to add.
    Add,
    /// Banned users.
    Banned,
    /// Members who have read the user's message with this number.
    Readers(u64),
    /// Settings of the room.
    Settings,
    /// Question whether to save the settings below, which the user is about to leave.
    Unsaved,
    /// Confirmation of a change that is hard to undo.
    Confirm(Change),
    /// Administration, or blocks and reports.
    Admin(AdminScreen),
    /// Emoji picker for the message with this number or else for the composer: its first page, or the group with this index.
    Emoji(Option<u64>, Option<usize>),
    /// A list of messages.
    Messages(List),
    /// Where to forward the message with this number.
    Forward(u64),
    /// Choice of the people for a group.
    Group,
    /// Card of the user with this id.
    Person(u64),
    /// The user's own picture and status.
    Profile,
    /// Question whether to remove the picture and status of the user with this id.
    RemovePicture(u64),
    /// Formatting and keyboard shortcuts.
    Help,
    /// People who have reacted to the message with this number, with this emoji.
    Reactors(u64, String),
    /// Search for messages.
    Search(Scope),
    /// Jump to a date in the open conversation.
    Date,
    /// When the open conversation notifies.
    Notify,
    /// How this device notifies.
    NotificationSettings,
    /// Notifications for a locked phone.
    Push,
    /// The daily time without notifications.
    QuietHours,
    /// About the user's login.
    Security(SecurityScreen),
}

/// A screen about the user's login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecurityScreen {
    /// Whether the account has a second factor.
    TwoFactor,
    /// Its new recovery codes, one in each line.
    Codes(Text),
    /// A new login link, or why there is none.
    Link(Result<Text, String>),
    /// The warning that the login expires.
    Expiry,
}

impl From<AdminScreen> for Screen {
    fn from(screen: AdminScreen) -> Self {
        Self::Admin(screen)
    }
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
    /// The pinned ones of the open conversation.
    Pinned,
    /// Its files.
    Files,
    /// The replies to the one with this number.
    Replies(u64),
    /// Those that mention the user, anywhere.
    Mentions,
    /// The newest of a room that the user may join.
    Preview(Box<ListedRoom>),
}

impl Screen {
    pub(in crate::old_app) fn preview(room: &ListedRoom) -> Self {
        Self::Messages(List::Preview(Box::new(room.clone())))
    }

    /// Whether the Forward button of a browser may show it again. A question or a secret must not come back.
    pub(in crate::old_app) fn is_restorable(&self) -> bool {
        match self {
            Self::Admin(screen) => matches!(screen, AdminScreen::Home | AdminScreen::Blocked | AdminScreen::Health),
            other => !matches!(other, Self::Confirm(_) | Self::Unsaved | Self::RemovePicture(_)),
        }
    }

    /// Whether the screen belongs to the open conversation, so that it may be shown beside its messages.
    pub fn is_of_chat(&self) -> bool {
        match self {
            Self::Admin(screen) => screen.is_of_chat(),
            Self::Search(scope) => *scope != Scope::Everywhere,
            Self::Directory
            | Self::Create
            | Self::NotificationSettings
            | Self::Security(_)
            | Self::Push
            | Self::QuietHours
            | Self::Group
            | Self::Profile
            | Self::RemovePicture(_)
            | Self::Help => false,
            Self::Messages(list) => !matches!(list, List::Mentions | List::Preview(_)),
            Self::Forward(_)
            | Self::Person(_)
            | Self::Emoji(..)
            | Self::Reactors(..)
            | Self::Date
            | Self::Notify
            | Self::Members
            | Self::Member(..)
            | Self::Add
            | Self::Banned
            | Self::Readers(_)
            | Self::Settings
            | Self::Unsaved
            | Self::Confirm(_) => true,
        }
    }
}

/// Write that the panel sends. Most apply to the open room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Creates a room from the form.
    Create,
    /// Joins the public room with this id.
    Join(u64),
    /// Stores the settings in the form.
    Save,
    /// Adds a person.
    Add(Person),
    /// Promotes, demotes, removes or bans a member.
    SetRole(Person, Role),
    /// Lifts a ban.
    Unban(Person),
    /// Leaves the room.
    Leave,
    /// Archives (true) or unarchives the room.
    Archive(bool),
    /// Deletes the room with all its messages.
    Delete,
    /// Creates a private room that is named after the chosen people.
    CreateGroup,
    /// Forwards the message with this number, to a conversation or else to a user.
    Forward(u64, (u64, u64)),
    /// Stores the status in the form.
    SetStatus,
    /// Sets the picture of the room whose settings are shown, or else the user's own.
    SetPicture(Vec<u8>),
    /// Removes the picture and status of the user with this id.
    RemovePicture(u64),
    /// Set the quiet hours in the form (true), or remove them.
    QuietHours(bool),
}

/// Text field of a form.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Field {
    /// Name of the room or bot.
    Name,
    /// User name of an account.
    Username,
    /// Topic of the room.
    Topic,
    /// The user's status line.
    Status,
    /// Search text for the list.
    Filter,
    /// Number of uses of an invitation.
    Uses,
    /// Validity of an invitation, or a period of the policy.
    Days,
    /// Reason for a report.
    Reason,
    /// The user's own password, which views conceal.
    Password,
    /// Day to jump to.
    Date,
    /// Beginning of the quiet hours.
    Start,
    /// Their end.
    End,
}

/// Setting of a room that is on or off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Switch {
    /// [`RoomSettings::public`].
    Public,
    /// [`RoomSettings::history`].
    History,
    /// [`RoomSettings::announce`].
    Announce,
}

/// What the user does with the panel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// Opens the panel with this screen alone.
    Show(Screen),
    /// Opens a screen on top of the present one.
    Push(Screen),
    /// Returns to the screen below, or closes the panel if there is none.
    Back,
    /// Closes the panel.
    Close,
    /// Leaves the settings of the room, and saves (true) or discards their changes.
    LeaveSettings(bool),
    /// The text in a field has changed.
    Type(Field, String),
    /// Enter was pressed in a field.
    Submit,
    /// Turns a setting on or off in the form.
    Set(Switch, bool),
    /// Fetches the next page of the list.
    More,
    /// Fetches the list again.
    Reload,
    /// Sends a write.
    Apply(Change),
    /// Sends a write of administration.
    Act(Action),
    /// Adds the room with this id to the invitation in the form, or removes it.
    ToggleRoom(u64),
    /// Shows the link of an invitation again.
    ShowLink(Box<Invitation>),
    /// Copies the link or token on the screen.
    Copy,
    /// Jumps to the first message from this time on, in Unix milliseconds.
    JumpTo(u64),
    /// Adds a person to the new group, or removes them.
    TogglePerson(Person),
    /// The user has chosen this avatar, or a file that is no picture.
    Picture(Option<Vec<u8>>),
}

/// Result of the last action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// One or two sentences.
    pub text: String,
    /// True if the action has failed.
    pub is_error: bool,
    /// Field that the error is about.
    pub field: Option<Field>,
}

impl Status {
    pub(super) fn info(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_error: false, field: None }
    }

    pub(super) fn error(text: impl Into<String>, field: Option<Field>) -> Self {
        Self { text: text.into(), is_error: true, field }
    }
}

/// Settings that the user has changed in a form. The others follow the room, so that saving does not undo what somebody
/// else has changed meanwhile.
#[derive(Debug, Default)]
pub(super) struct Edits {
    pub(super) name: Option<String>,
    pub(super) username: Option<String>,
    pub(super) topic: Option<String>,
    pub(super) public: Option<bool>,
    pub(super) history: Option<bool>,
    pub(super) announce: Option<bool>,
    pub(super) uses: Option<String>,
    pub(super) days: Option<String>,
    pub(super) reason: String,
    /// The password, once a server has asked for it.
    pub(super) password: Option<Text>,
    /// Rooms of an invitation.
    pub(super) rooms: BTreeSet<u64>,
    /// True once the link on the screen was copied.
    pub(super) is_copied: bool,
    pub(super) status: Option<String>,
    /// People of a new group.
    pub(super) people: Vec<Person>,
    /// Where the message was forwarded to.
    pub(super) forwarded: BTreeSet<(u64, u64)>,
    pub(super) quiet_hours: [Option<String>; 2],
}

impl Edits {
    /// The two times in the form for quiet hours. It suggests the night.
    pub(super) fn quiet_hours(&self, model: &Model) -> [String; 2] {
        let saved = quiet_hours::of(model).map_or([22 * 60, 7 * 60], |hours| [hours.start, hours.end]);
        [0, 1].map(|at| self.quiet_hours[at].clone().unwrap_or_else(|| quiet_hours::clock(saved[at])))
    }

    /// Applies the edits to the settings of a room, or to those of a new one for `None`.
    pub(super) fn apply(&self, room: Option<&RoomSettings>) -> RoomSettings {
        let old = room.cloned().unwrap_or_default();
        let public = self.public.unwrap_or(old.public);
        RoomSettings {
            name: self.name.clone().unwrap_or(old.name),
            topic: self.topic.clone().map_or(old.topic, Into::into),
            public,
            history: self.history.unwrap_or(if room.is_some() { old.history } else { public }),
            announce: self.announce.unwrap_or(old.announce),
            ..old
        }
    }
}

/// List that a screen fetches in pages. Each screen uses the vectors that it needs.
#[derive(Debug, Default)]
pub(super) struct Listing {
    pub(super) rooms: Vec<ListedRoom>,
    pub(super) people: Vec<Person>,
    /// In the order of the replies, which is by user id.
    pub(super) members: Vec<ListedMember>,
    pub(super) admin: Fetched,
    /// Messages that a search has found, with their conversations. Each text is cut to its snippet.
    pub(super) hits: Vec<(u64, Message)>,
    /// Where that search continues, and how much of the node's index is missing; see [`crate::command::Answer::Found`].
    pub(super) before: u64,
    pub(super) indexing: u64,
    /// Number of members on all pages.
    pub(super) total: u64,
    pub(super) more: bool,
    pub(super) is_loading: bool,
    pub(super) failure: Option<String>,
    /// Number of the last request. Answers to older ones are ignored.
    pub(super) serial: u64,
}

/// One screen in the stack, with what the user has entered and what was fetched for it.
#[derive(Debug)]
pub(super) struct Page {
    pub(super) id: u64,
    pub(super) screen: Screen,
    pub(super) filter: String,
    pub(super) edits: Edits,
    pub(super) listing: Listing,
    /// True until a write is answered. No other is sent meanwhile, so a double click creates one room.
    pub(super) is_writing: bool,
    /// True if Enter was pressed before the search was answered.
    pub(super) is_submitted: bool,
    pub(super) status: Option<Status>,
}

/// Stack of screens, which is empty while the panel is closed.
#[derive(Debug, Default)]
pub struct Panel {
    pub(super) pages: Vec<Page>,
    /// Codes of the links that were created here since the start, the newest first.
    pub(in crate::old_app) codes: Vec<Secret>,
    /// Text of the last search for messages, with which the next one opens.
    pub searched: String,
    /// Last number that was given to a page or a request.
    serial: u64,
}

impl Panel {
    /// Screen on top; `None` if the panel is closed.
    pub fn screen(&self) -> Option<&Screen> {
        self.pages.last().map(|page| &page.screen)
    }

    /// All screens, from the bottom up.
    pub fn screens(&self) -> impl Iterator<Item = &Screen> {
        self.pages.iter().map(|page| &page.screen)
    }

    /// Number of screens in the stack.
    pub fn depth(&self) -> usize {
        self.pages.len()
    }

    /// Whether the screens are those for administrators.
    pub fn is_administration(&self) -> bool {
        self.pages.first().is_some_and(|page| page.screen == Screen::Admin(AdminScreen::Home))
    }

    /// Whether the form for a report is on top.
    pub(in crate::old_app) fn is_report_form(&self) -> bool {
        matches!(self.screen(), Some(Screen::Admin(AdminScreen::NewReport(_))))
    }

    /// The files that the screen on top shows.
    pub(in crate::old_app) fn attachments(&self) -> Vec<&Attachment> {
        match self.pages.last().map(|page| (&page.screen, &page.listing.hits)) {
            Some((Screen::Admin(AdminScreen::Report(report)), _)) => {
                report.files.iter().chain(&report.screenshots).collect()
            }
            Some((Screen::Messages(List::Files), hits)) => hits.iter().flat_map(|(_, hit)| hit.files()).collect(),
            _ => Vec::new(),
        }
    }

    /// Code of an invitation, if it is remembered.
    pub(super) fn code_of(&self, invitation: &Invitation) -> Option<&Secret> {
        self.codes.iter().find(|code| code.digest() == invitation.digest)
    }

    /// If a search or a list of the open conversation is on top, lets it be shown beside a conversation, and returns true.
    pub(in crate::old_app) fn move_search_beside(&mut self) -> bool {
        let Some(Screen::Search(scope)) = self.pages.last_mut().map(|page| &mut page.screen) else {
            return matches!(self.screen(), Some(screen @ Screen::Messages(_)) if screen.is_of_chat());
        };
        if *scope == Scope::Everywhere {
            *scope = Scope::EverywhereBeside;
        }
        true
    }

    /// Closes all screens.
    pub fn close(&mut self) {
        self.pages.clear();
    }

    /// User ids of the members on all screens.
    pub fn members(&self) -> impl Iterator<Item = u64> {
        self.pages.iter().rev().flat_map(|page| &page.listing.members).map(|member| member.person.user)
    }

    pub(super) fn next_serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }

    pub(super) fn push(&mut self, screen: Screen) {
        let id = self.next_serial();
        let (filter, edits, listing, status) = Default::default();
        self.pages.push(Page { id, screen, filter, edits, listing, is_writing: false, is_submitted: false, status });
    }
}
