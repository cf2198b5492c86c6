//! What a page of the panel implements, and how it reports to the stack.

use std::any::Any;

use super::form::{self, Field, FormField, Hero, RowKind, Status};
use crate::app::base::{Action, Destination, Intent, LoadFailure, Output, Reply, Screen};
use crate::app::context::Context;
use crate::app::describe::Avatar;
use crate::app::files::Staging;
use crate::app::strings;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::{Attachment, Delta, LinkState, Model, Person};

/// A page of the panel. Only the first two methods are required.
///
/// A page keeps its own [`Request`](crate::app::base::Request)s, so their replies end with it. A method that returns an
/// [`Event`] asks the stack for something.
pub(super) trait Page: Any {
    /// Text of the header.
    fn title(&self, cx: Context<'_>) -> String;

    /// The fields and rows. It is called after every input, and must not take long.
    fn describe(&self, cx: Context<'_>) -> Content;

    /// The symbol and headline of a page that guides the user.
    fn hero(&self, _cx: Context<'_>) -> Option<Hero> {
        None
    }

    /// The avatar of the person or room that the fields describe.
    fn portrait(&self, _cx: Context<'_>) -> Option<Avatar> {
        None
    }

    /// A text that the user must read before filling in the fields.
    fn lead(&self, _cx: Context<'_>) -> Option<String> {
        None
    }

    /// The page's paged list. The stack loads it, and passes it the search text and the replies.
    fn list(&mut self) -> Option<&mut dyn List> {
        None
    }

    /// Fetches what the page shows. It is called when the page comes on top, after one of its writes, and after a reconnect.
    fn load(&mut self, _cx: Context<'_>, _out: &mut Output) -> Option<Event> {
        None
    }

    /// Takes the new text of a field.
    fn type_text(&mut self, _field: Field, _text: String, _cx: Context<'_>, _out: &mut Output) -> Option<Event> {
        None
    }

    /// Handles Enter in a field, or with `None` the main button.
    fn submit(&mut self, _field: Option<Field>, _cx: Context<'_>, _out: &mut Output) -> Option<Event> {
        None
    }

    /// Claims a reply if it is to one of the page's requests.
    fn handle_reply(&mut self, _reply: &mut Reply, _cx: Context<'_>, _out: &mut Output) -> Option<Event> {
        None
    }

    /// Follows changes that are already in the model.
    fn handle_changes(&mut self, _deltas: &[Delta], _cx: Context<'_>, _out: &mut Output) -> Option<Event> {
        None
    }

    /// Sends the requests that are due. It runs at the end of every input, when no [`Action`] may be added any more.
    fn poll(&mut self, _cx: Context<'_>, _out: &mut Output) {}

    /// When [`Page::poll`] has a request to send, in Unix milliseconds.
    fn poll_timeout(&self) -> Option<u64> {
        None
    }

    /// Whether closing the page would drop something that the user has entered, so that they are asked first.
    fn unsaved(&self, _cx: Context<'_>) -> Option<Unsaved> {
        None
    }

    /// Whether the page waits for a write that it has sent by itself, and not through [`Event::Write`].
    fn is_writing(&self) -> bool {
        false
    }

    /// The files that the user has attached to the form, if it takes any.
    fn staging(&mut self) -> Option<&mut Staging> {
        None
    }

    /// The files that the page shows, whose previews a view needs.
    fn attachments<'a>(&'a self, _model: &'a Model) -> Vec<&'a Attachment> {
        Vec::new()
    }

    /// The message that has the attachment with this content id.
    fn message_with(&self, _content: u64) -> Option<Destination> {
        None
    }

    /// See [`Form::has_pinned_button`](form::Form::has_pinned_button).
    fn has_pinned_button(&self) -> bool {
        false
    }

    /// Ids of the users whose presence the page shows.
    fn users(&self) -> Vec<u64> {
        Vec::new()
    }
}

/// A page whose rows have inputs of their own.
pub(super) trait Update: Page + Sized {
    type Input: 'static;

    fn update(&mut self, input: Self::Input, cx: Context<'_>, out: &mut Output) -> Option<Event>;

    /// The press that passes `input` to [`Update::update`].
    fn press(input: Self::Input) -> Press {
        Press::Own(Box::new(move |page, cx, out| {
            let page: &mut dyn Any = page;
            page.downcast_mut::<Self>()?.update(input, cx, out)
        }))
    }
}

/// A list that is fetched in pages.
pub(super) trait List {
    /// Fetches the first page again.
    fn reload(&mut self, out: &mut Output);

    /// Fetches the next page.
    fn load_more(&mut self, out: &mut Output);

    /// Takes the new search text, and fetches what matches.
    fn set_filter(&mut self, text: String, out: &mut Output);

    /// Claims a reply if it is to the list's request.
    fn handle_reply(&mut self, reply: &mut Reply);
}

/// What can be done about input that was not submitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::app) enum Unsaved {
    /// It changes something that exists, so the user is offered to save it.
    Changes,
    /// Submitting it would create or send something, which the user has to do on the page itself.
    Entry,
}

/// The fields and rows of a page.
pub(super) struct Content {
    pub(super) fields: Vec<FormField>,
    /// True if Enter in a field calls [`Page::submit`]. Otherwise it moves focus to the rows.
    pub(super) submits: bool,
    pub(super) rows: Vec<Row>,
    /// Shown while the page has no other status.
    pub(super) status: Option<Status>,
}

impl Content {
    pub(super) fn rows(rows: Vec<Row>) -> Self {
        Self { fields: Vec::new(), submits: false, rows, status: None }
    }

    /// A list below its search field.
    pub(super) fn searchable(field: FormField, rows: Vec<Row>) -> Self {
        Self { fields: vec![field], ..Self::rows(rows) }
    }

    /// Fields that Enter submits.
    pub(super) fn form(fields: Vec<FormField>, rows: Vec<Row>) -> Self {
        Self { fields, submits: true, ..Self::rows(rows) }
    }
}

/// What a page asks of the stack. An event that would change what is on the screen has no effect while the page is covered.
pub(super) enum Event {
    /// Shows a result below the fields.
    Status(Status),
    /// Sends a write.
    Write(Box<Write>),
    /// Fetches the page's content again.
    Reload,
    /// Fetches the next page of its list.
    LoadMore,
    /// Opens a screen on top.
    Open(Screen),
    /// Opens a page on top that only this one leads to.
    Push(Box<dyn Page>),
    /// Shows another page in place of this one, perhaps with a status.
    Replace(Box<dyn Page>, Option<Status>),
    /// Closes this page without a question, and perhaps shows a status on the one below.
    Finish(Option<Status>),
    /// Closes the whole panel without a question, and then asks the root for these.
    Leave(Vec<Action>),
}

impl Event {
    pub(super) fn push(page: impl Page) -> Self {
        Self::Push(Box::new(page))
    }

    pub(super) fn replace(page: impl Page) -> Self {
        Self::Replace(Box::new(page), None)
    }

    pub(super) fn leave_to(destination: Destination) -> Self {
        Self::Leave(vec![destination.into()])
    }
}

impl From<Status> for Event {
    fn from(status: Status) -> Self {
        Self::Status(status)
    }
}

impl From<Write> for Event {
    fn from(write: Write) -> Self {
        Self::Write(Box::new(write))
    }
}

/// A write, and what follows when it has succeeded. A failure is shown on the page that sent it.
pub(super) struct Write {
    pub(super) command: Command,
    /// What it does, from [`strings::purpose`]. The prompt for a password shows this.
    pub(super) purpose: Option<String>,
    /// True for administration, which must not wait in the outbox for a connection: it would apply at an unknown time,
    /// and to a state that the user has not seen.
    pub(super) needs_majority: bool,
    /// Number of pages that have served their purpose, beginning with the one that sent the write.
    pub(super) closes: usize,
    /// The sentence that reports the success, on the page that is then on top.
    pub(super) success: Option<String>,
    /// The page that shows the result.
    pub(super) next: Option<Box<dyn Page>>,
    /// Where the user goes afterwards.
    pub(super) then: Option<Destination>,
    /// The notice for a user who leaves before `next` was shown.
    pub(super) if_abandoned: Option<&'static str>,
    /// A sentence that follows the reason of a failure.
    pub(super) if_failed: Option<&'static str>,
}

impl Write {
    /// A write that may wait in the outbox.
    pub(super) fn new(command: Command) -> Self {
        Self {
            command,
            purpose: None,
            needs_majority: false,
            closes: 0,
            success: None,
            next: None,
            then: None,
            if_abandoned: None,
            if_failed: None,
        }
    }

    /// A write of administration.
    pub(super) fn admin(command: Command, purpose: impl Into<String>) -> Self {
        Self { needs_majority: true, ..Self::new(command).with_purpose(purpose) }
    }

    pub(super) fn with_purpose(self, purpose: impl Into<String>) -> Self {
        Self { purpose: Some(purpose.into()), ..self }
    }

    pub(super) fn closing(self, pages: usize) -> Self {
        Self { closes: pages, ..self }
    }

    pub(super) fn reporting(self, success: impl Into<String>) -> Self {
        Self { success: Some(success.into()), ..self }
    }

    pub(super) fn showing(self, next: impl Page) -> Self {
        Self { next: Some(Box::new(next)), ..self }
    }
}

/// Delivers an input to the page that has made it; see [`Update::press`].
type OwnInput = Box<dyn FnOnce(&mut dyn Page, Context<'_>, &mut Output) -> Option<Event>>;

/// What a press on a row does. It holds everything that it refers to, so it cannot hit another row when the list changes.
pub(super) enum Press {
    Own(OwnInput),
    Submit,
    Back,
    Event(Event),
    Act(Action),
}

impl Press {
    pub(super) fn push(page: impl Page) -> Self {
        Self::Event(Event::push(page))
    }
}

impl From<Event> for Press {
    fn from(event: Event) -> Self {
        Self::Event(event)
    }
}

impl From<Write> for Press {
    fn from(write: Write) -> Self {
        Self::Event(write.into())
    }
}

impl From<Screen> for Press {
    fn from(screen: Screen) -> Self {
        Self::Event(Event::Open(screen))
    }
}

impl From<Action> for Press {
    fn from(action: Action) -> Self {
        Self::Act(action)
    }
}

/// A row as a page describes it.
pub(super) type Row = form::Row<Press>;

impl Row {
    pub(super) fn new(kind: RowKind, label: impl Into<String>) -> Self {
        Self { kind, icon: None, label: label.into(), detail: String::new(), press: None }
    }

    pub(super) fn on(self, press: impl Into<Press>) -> Self {
        Self { press: Some(press.into()), ..self }
    }

    pub(super) fn with_icon(self, icon: Icon) -> Self {
        Self { icon: Some(icon), ..self }
    }

    pub(super) fn with_detail(self, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), ..self }
    }

    /// Turns the row into an item with this text at its right end.
    pub(super) fn tagged(self, tag: impl Into<String>, is_alert: bool) -> Self {
        Self { kind: RowKind::Item { tag: tag.into(), is_alert }, ..self }
    }

    pub(super) fn heading(text: impl Into<String>) -> Self {
        Self::new(RowKind::Heading, text)
    }

    /// A dimmed paragraph.
    pub(super) fn text(text: impl Into<String>) -> Self {
        Self::new(RowKind::Text { is_dim: true }, text)
    }

    /// A paragraph that needs the user's attention.
    pub(super) fn statement(text: impl Into<String>) -> Self {
        Self::new(RowKind::Text { is_dim: false }, text)
    }

    pub(super) fn warning(text: impl Into<String>) -> Self {
        Self::new(RowKind::Warning, text)
    }

    pub(super) fn quote(text: &str, label: &str) -> Self {
        Self::new(RowKind::Quote(text.into()), label)
    }

    pub(super) fn link(label: impl Into<String>, press: impl Into<Press>) -> Self {
        Self::new(RowKind::Link { is_danger: false }, label).on(press)
    }

    pub(super) fn button(label: impl Into<String>, press: impl Into<Press>) -> Self {
        Self::new(RowKind::Button { is_danger: false }, label).on(press)
    }

    /// Says why something could not be loaded, and offers the remedy.
    pub(super) fn failure(failure: &LoadFailure) -> [Self; 2] {
        let remedy = if failure.needs_enrolment {
            Self::button(strings::SET_UP.tr(), Action::Reauthenticate(Intent::TwoFactor(true)))
        } else {
            Self::link(strings::TRY_AGAIN.tr(), Event::Reload)
        };
        [Self::text(&failure.text), remedy]
    }

    /// The button that goes back.
    pub(super) fn back(label: &str) -> Self {
        Self::new(RowKind::Cancel, label).on(Press::Back)
    }

    /// A line of a menu that leads to another page.
    pub(super) fn item(label: impl Into<String>, detail: impl Into<String>, press: impl Into<Press>) -> Self {
        Self::text(label).tagged("", false).with_detail(detail).on(press)
    }

    pub(super) fn switch(
        label: impl Into<String>,
        detail: impl Into<String>,
        is_on: bool,
        press: impl Into<Press>,
    ) -> Self {
        Self::new(RowKind::Switch(is_on), label).with_detail(detail).on(press)
    }

    pub(super) fn file(attachment: &Attachment, cx: Context<'_>) -> Self {
        let mut card = cx.cards().listed(attachment);
        if let Some(picture) = &mut card.picture {
            picture.size = (picture.size.0 / 2, picture.size.1 / 2);
        }
        let action = card.view().unwrap_or_else(|| card.clone().press());
        Self::new(RowKind::File(Box::new(card)), &*attachment.name).on(action)
    }

    /// A picture in a grid; `None` if the attachment is no picture.
    pub(super) fn thumbnail(attachment: &Attachment, cx: Context<'_>) -> Option<Self> {
        let card = cx.cards().listed(attachment);
        let view = card.view()?;
        Some(Self::new(RowKind::Thumbnail(Box::new(card)), &*attachment.name).on(view))
    }

    pub(super) fn chip(label: impl Into<String>, is_on: bool, press: impl Into<Press>) -> Self {
        Self::new(RowKind::Chip(is_on), label).on(press)
    }

    /// A person, with a role at the right end.
    pub(super) fn person(model: &Model, person: &Person, tag: &'static str) -> Self {
        let is_me = person.user == model.me();
        let is_online = model.is_online(person.user) || (is_me && model.link.state == LinkState::Online);
        let presence = if is_me {
            strings::YOU_TAG.tr()
        } else if is_online {
            strings::ONLINE_TAG.tr()
        } else {
            ""
        };
        let mut avatar = Avatar::of_person(model, person);
        if let Avatar::Person { is_online: shown, .. } = &mut avatar {
            *shown = is_online;
        }
        let detail = strings::dotted([&format!("@{}", person.username), presence, model.status(person)]);
        Self::entry(avatar, crate::model::shown_name(&model.profile(person)), tag).with_detail(detail)
    }

    /// A person or a room, with a word at the right end.
    pub(super) fn entry(avatar: Avatar, name: impl Into<String>, tag: &'static str) -> Self {
        Self::new(RowKind::Entry { avatar, tag, is_tag_action: false, is_alert: false }, name)
    }

    /// A person who needs the user's attention. The word at the right end says why.
    pub(super) fn alert_entry(avatar: Avatar, name: impl Into<String>, tag: &'static str) -> Self {
        Self::new(RowKind::Entry { avatar, tag, is_tag_action: false, is_alert: true }, name)
    }

    /// Draws the word of an entry as a button, if choosing the row does what it says.
    pub(super) fn tag_as_action(mut self, is_action: bool) -> Self {
        if let RowKind::Entry { is_tag_action, .. } = &mut self.kind {
            *is_tag_action = is_action;
        }
        self
    }
}
