//! What the panel shows: a header, a few fields, a status, and rows. `P` is what a press on a row yields.

use std::ops::Range;

use crate::app::describe::Avatar;
use crate::app::files::Card;
use crate::icon::Icon;
use crate::model::Text;
use crate::qr::QrCode;

/// Fields that a form has at most.
pub const FIELDS_MAX: usize = 3;

/// Description of the page on top.
#[derive(Debug)]
pub struct Form<P> {
    /// Id of the page, which its inputs name. When it changes, a view resets its scroll position and its cursor.
    pub id: u64,
    /// Text of the header.
    pub title: String,
    /// Name of the conversation that the page belongs to, for a view in which the panel covers it.
    pub room: Option<String>,
    /// True if Back leads to another page.
    pub is_nested: bool,
    /// Symbol and headline at the top of the page.
    pub hero: Option<Hero>,
    /// Large avatar at the top of the page, of the person or room that the fields describe.
    pub portrait: Option<Avatar>,
    /// Text in bold above the fields, which may take several lines.
    pub lead: Option<String>,
    /// Fields at the top, which do not scroll.
    pub fields: Vec<FormField>,
    /// True if Enter in a field submits the form. Otherwise it moves focus to the rows.
    pub submits: bool,
    /// Result of the last action, shown below the fields.
    pub status: Option<Status>,
    /// Rows below that.
    pub rows: Vec<Row<P>>,
    /// True if the last row is a button that stays in view below a long list.
    pub has_pinned_button: bool,
}

/// The centred introduction of a page that guides the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hero {
    /// Large symbol.
    pub icon: Icon,
    /// Headline below it.
    pub title: String,
    /// One or two sentences below that.
    pub text: String,
    /// Progress bar at the bottom. The text states the same progress.
    pub progress: Option<Progress>,
}

impl Hero {
    pub(super) fn new(icon: Icon, title: impl Into<String>, text: impl Into<String>) -> Self {
        Self { icon, title: title.into(), text: text.into(), progress: None }
    }
}

/// How far a checklist has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// Number of steps that are done.
    pub done: usize,
    /// Number of all steps.
    pub total: usize,
}

/// What a text field is for. It decides the on-screen keyboard, and tells the fields of one form apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Field {
    /// Name of a room, a bot or a person.
    Name,
    /// User name of an account.
    Username,
    /// Topic of a room.
    Topic,
    /// The user's status line.
    Status,
    /// Search text for the list.
    Filter,
    /// Text of a message.
    Message,
    /// Description of a picture.
    Description,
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
    /// A web address.
    Url,
}

/// Single-line text field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FormField {
    /// What it is for.
    pub field: Field,
    /// Text above the field; empty for a search.
    pub label: &'static str,
    /// Text in the field while it is empty.
    pub hint: &'static str,
    /// Text that was entered.
    pub value: String,
}

impl FormField {
    pub(super) fn new(field: Field, label: &'static str, value: impl Into<String>) -> Self {
        Self { field, label, hint: "", value: value.into() }
    }

    pub(super) fn search(hint: &'static str, value: &str) -> Self {
        Self::new(Field::Filter, "", value).with_hint(hint)
    }

    pub(super) fn with_hint(self, hint: &'static str) -> Self {
        Self { hint, ..self }
    }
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

    /// An error of the whole form.
    pub fn error(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_error: true, field: None }
    }

    pub(super) fn error_in(field: Field, text: impl Into<String>) -> Self {
        Self { field: Some(field), ..Self::error(text) }
    }
}

/// Row of a form.
#[derive(Debug)]
pub struct Row<P> {
    /// How the row is drawn.
    pub kind: RowKind,
    /// Symbol before the label of a link or an item.
    pub icon: Option<Icon>,
    /// Main text.
    pub label: String,
    /// Smaller text below it, which may be empty.
    pub detail: String,
    /// What follows when the row is chosen; `None` if it cannot be.
    pub press: Option<P>,
}

/// How well something is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// It works.
    Good,
    /// It works, but needs attention.
    Warning,
    /// It has failed.
    Bad,
}

/// Kind of a [`Row`].
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum RowKind {
    /// Heading of the rows below it.
    Heading,
    /// Paragraph, which is dimmed unless it needs the user's attention.
    Text { is_dim: bool },
    /// Setting that is on (true) or off.
    Switch(bool),
    /// Action, drawn as text.
    Link { is_danger: bool },
    /// Main action of the page.
    Button { is_danger: bool },
    /// Button that declines the main action.
    Cancel,
    /// Person or room, with a word at its right end: a role, or what choosing it does. An alert marks somebody who
    /// needs the user's attention.
    Entry { avatar: Avatar, tag: &'static str, is_tag_action: bool, is_alert: bool },
    /// Line of a list or a menu, with a value at its right end, which may need the user's attention. It takes keyboard
    /// focus even if it cannot be chosen, so that a long list can be read.
    Item { tag: String, is_alert: bool },
    /// Step of a checklist, whose icon becomes a tick when it is done.
    Step { icon: Icon, is_done: bool },
    /// One of several options, which is the current one (true) or not.
    Choice(bool),
    /// Paragraph that warns.
    Warning,
    /// Text in a box, such as a link or a message. The label only names it for screen readers.
    Quote(Text),
    /// QR code, which is always dark on white.
    Qr(QrCode),
    /// Large avatar, with the label and the detail below it.
    Portrait(Avatar),
    /// Attachment. A view loads its preview as for the timeline.
    File(Box<Card>),
    /// Picture in a grid, which it forms with its neighbours of this kind.
    Thumbnail(Box<Card>),
    /// Filter that is on (true) or off, in a line with its neighbours of this kind. The focus never begins on one.
    Chip(bool),
    /// A card of its own, with a state in a word and in its colour.
    Card { state: &'static str, tone: Tone },
    /// Message that a search has found: its sender, a part of its text, and the bytes of that which match. The label is above
    /// the text.
    Hit { sender: Avatar, text: Text, matches: Vec<Range<usize>> },
}
