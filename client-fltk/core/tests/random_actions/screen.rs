//! What a user sees and does, in terms that do not depend on the view model.

use client_core::command::{Command, Ticket};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Page {
    #[default]
    Server,
    Login,
    Main,
}

/// Whom the open conversation is with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Recipient {
    Room(u64),
    /// The person with this user name, who need not exist.
    Person(String),
}

/// What Enter does in the composer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    New,
    Reply(u64),
    /// Edits the message with this number, or one that waits in the outbox for 0.
    Edit(u64),
}

impl Mode {
    /// Whether Enter may have this effect if the user saw `self`. A waiting message may get its number meanwhile.
    pub(crate) fn allows(self, effect: Self) -> bool {
        self == effect || matches!((self, effect), (Self::Edit(0), Self::Edit(_)))
    }
}

/// The screens that are open.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Place {
    pub(crate) page: Page,
    pub(crate) has_settings: bool,
    pub(crate) conversation: Option<Recipient>,
    /// Id of the screen on top of the panel.
    pub(crate) panel: Option<u64>,
    pub(crate) question: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FieldId {
    Search,
    Composer,
    /// The search field of the emoji picker.
    Emoji,
    /// The field with this index on the panel.
    Panel(usize),
    Nickname,
    ViewLimit,
}

/// What is typed into a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Content {
    /// A text that the rows below it match.
    Filter,
    Message,
    Other,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Field {
    pub(crate) id: FieldId,
    pub(crate) content: Content,
    pub(crate) text: String,
}

impl Field {
    pub(crate) fn new(id: FieldId, content: Content, text: &str) -> Self {
        Self { id, content, text: text.to_owned() }
    }

    /// Whether it holds this text, perhaps with further lines inserted above one of its lines. A message that comes back
    /// goes above what the user is typing, but below one that has come back before it.
    pub(crate) fn extends(&self, text: &str) -> bool {
        let later_line_starts = text.match_indices('\n').map(|(at, _)| at + 1);
        [0].into_iter().chain(later_line_starts).any(|line_start| {
            let (above, below) = text.split_at(line_start);
            let inserted = self.text.strip_circumfix(above, below);
            inserted.is_some_and(|lines| lines.is_empty() || lines.ends_with('\n'))
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Focus {
    #[default]
    Nothing,
    Field(FieldId),
    PanelRows,
    Question,
}

/// What decides where the next key goes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Layout {
    pub(crate) place: Place,
    /// Id of the open conversation. It changes once if the conversation was opened before the servers knew it.
    pub(crate) conversation_id: Option<u64>,
    /// Number of pages of the panel.
    pub(crate) panel_depth: usize,
    pub(crate) focus: Focus,
    /// The fields that take text.
    pub(crate) fields: Vec<Field>,
    /// Number of the message whose thread is shown.
    pub(crate) thread: Option<u64>,
    /// `None` without a composer. In a thread, a message that shows no other original is a reply to that of the thread.
    pub(crate) mode: Option<Mode>,
    /// Names of the files that Enter in the composer sends.
    pub(crate) files: Vec<String>,
    /// True if a list of people or emoji is shown above the composer.
    pub(crate) has_completion: bool,
    /// True if Enter in the composer chooses from that list.
    pub(crate) is_completing: bool,
    /// True if Escape closes something else than a reply or an edit.
    pub(crate) is_covered: bool,
    /// True if the panel stands in for a room that is being created or joined, and takes what is typed for it.
    pub(crate) is_stand_in: bool,
}

impl Layout {
    pub(crate) fn field(&self, id: FieldId) -> Option<&Field> {
        self.fields.iter().find(|field| field.id == id)
    }

    pub(crate) fn text(&self, id: FieldId) -> Option<&str> {
        self.field(id).map(|field| &*field.text)
    }

    pub(crate) fn focused(&self) -> Option<&Field> {
        self.fields.iter().find(|field| self.focus == Focus::Field(field.id))
    }
}

/// A part of the window, or a menu.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Area {
    /// The banners of alarms, which stay usable above a question.
    Alarms,
    Login,
    /// The tabs, the menus above the list, the banner and the notice.
    Frame,
    Sidebar,
    /// The header of the conversation, with both pages of its menu, the pin bar, and the buttons for a selection.
    Header,
    /// The card that welcomes a new user, or reminds an administrator of the checklist.
    Welcome,
    Timeline,
    /// Both pages of the menu of the row with this index in the timeline.
    MessageMenu(usize),
    /// The list of people or emoji above the composer.
    Completion,
    /// The files, warnings and offers above the composer.
    AboveComposer,
    /// The first cells of the emoji picker, and its buttons.
    Emoji,
    Panel,
    Settings,
    Question,
}

impl Area {
    /// All but the menus of messages and the emoji picker, which show no names or texts.
    pub(crate) const VISIBLE: [Self; 12] = [
        Self::Alarms,
        Self::Login,
        Self::Frame,
        Self::Sidebar,
        Self::Header,
        Self::Welcome,
        Self::Timeline,
        Self::Completion,
        Self::AboveComposer,
        Self::Panel,
        Self::Settings,
        Self::Question,
    ];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// It cannot be clicked.
    Text,
    Button,
    /// A person, room or message that a list offers.
    Entry,
    /// The message with this number.
    Message(u64),
    /// A file above the composer, which a click removes.
    File,
    /// The button that logs out the device with this id.
    Device(u64),
    /// A button that answers an alarm.
    Answer {
        room: u64,
        number: u64,
        /// False while the alarm is so new that a click must have been aimed at something else.
        is_noticed: bool,
        /// Whether it is enabled, and not chosen yet.
        is_offered: bool,
    },
    /// The answer to a question that goes on, whatever is lost.
    Confirm,
    /// The answer to a question that changes nothing.
    Cancel,
}

/// A row, a button or a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Item {
    pub(crate) kind: Kind,
    pub(crate) label: String,
    pub(crate) detail: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shortcut {
    /// Ctrl+K.
    Find,
    /// Ctrl+F.
    SearchMessages,
    /// Ctrl+N.
    NewRoom,
    /// Alt with an arrow.
    Step(i32),
    /// F1.
    Help,
}

/// One thing that the user does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Action {
    Key(char),
    Enter,
    Escape,
    /// Selects all text of the focused field, and deletes it.
    ClearField,
    Shortcut(Shortcut),
    /// Clicks the item with this index.
    Click(Area, usize),
    ClickField(FieldId),
    /// Drops a file with this name on the window.
    Attach(String),
    /// Opens a link to the conversation with this id.
    FollowLink(u64),
    /// Submits the login form with this user name.
    LogIn(String),
    Quit,
}

/// A file that the program has to read before it can be sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SourceFile {
    pub(crate) source: u64,
    pub(crate) name: String,
}

/// What the window needs from the rest of the program.
#[derive(Debug)]
pub(crate) enum Output {
    Command(Ticket, Command),
    Read(SourceFile),
    Exit,
}
