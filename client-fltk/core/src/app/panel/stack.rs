//! The stack of pages: it passes inputs and replies to them, and carries out their events.

use std::fmt;

use super::form::{self, Field, Form, RowKind, Status};
use super::page::{Content, Event, Page, Press, Row, Unsaved, Write};
use super::screens;
use super::writer::{Writer, Written};
use crate::app::base::{Cmd, Destination, List, Output, Place, Reply, Scope, Screen, TypeAhead};
use crate::app::context::Context;
use crate::app::describe::conversations::is_on_cluster;
use crate::app::describe::rooms;
use crate::app::files::Staging;
use crate::app::strings;
use crate::command::Command;
use crate::model::{Attachment, Delta, Model, Text};

/// The pages from the bottom up. There are none while the panel is closed.
#[derive(Default)]
pub struct Panel {
    entries: Vec<Entry>,
    /// True while a question, the search field or the composer has focus. Pages may not take focus or navigate during
    /// that time.
    is_blurred: bool,
}

/// A page, with the state that the stack keeps for each page.
struct Entry {
    id: u64,
    /// The screen that the page shows; `None` if only another page can open it.
    screen: Option<Screen>,
    /// The conversation that was open when the page was. The numbers in `screen` refer to it.
    conversation: Option<u64>,
    page: Box<dyn Page>,
    writer: Writer,
    status: Option<Status>,
    /// True from submitting the form until that fails or the user changes it. Its input then counts as saved.
    is_submitted: bool,
    /// True if one of its navigation events was dropped while it had no focus. It is loaded again when it gets focus.
    needs_reload: bool,
}

/// What the user does with the panel. Each input names the page that it was aimed at, which is [`Form::id`].
#[derive(Debug)]
pub enum Input {
    /// The text in a field has changed.
    Type {
        /// Id of the page.
        page: u64,
        /// The field.
        field: Field,
        /// Its whole text.
        text: Text,
    },
    /// Enter was pressed in a field.
    Submit {
        /// Id of the page.
        page: u64,
        /// The field.
        field: Field,
    },
    /// A row was chosen.
    Choose(Chosen),
    /// Returns to the page below, or closes the panel if there is none.
    Back,
    /// Closes the panel.
    Close,
}

/// A press on a row, which only [`Form`] can make.
pub struct Chosen {
    page: u64,
    press: Press,
}

impl fmt::Debug for Chosen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Chosen").field("page", &self.page).finish_non_exhaustive()
    }
}

impl fmt::Debug for Panel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.entries.iter().map(|entry| &entry.screen)).finish()
    }
}

impl Entry {
    fn new(screen: Option<Screen>, conversation: Option<u64>, page: Box<dyn Page>, out: &mut Output) -> Self {
        let writer = Writer::default();
        Self {
            id: out.new_id(),
            screen,
            conversation,
            page,
            writer,
            status: None,
            is_submitted: false,
            needs_reload: false,
        }
    }

    fn unsaved(&self, cx: Context<'_>) -> Option<Unsaved> {
        self.page.unsaved(cx).filter(|_| !self.is_submitted)
    }

    fn is_writing(&self) -> bool {
        self.writer.is_busy() || self.page.is_writing()
    }

    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if let Some(list) = self.page.list() {
            list.reload(out);
        }
        self.page.load(cx, out)
    }

    fn type_text(&mut self, field: Field, text: String, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        self.status = None;
        self.is_submitted = false;
        if let Some(list) = self.page.list().filter(|_| field == Field::Filter) {
            list.set_filter(text.clone(), out);
        }
        self.page.type_text(field, text, cx, out)
    }

    fn submit(&mut self, field: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if self.is_submitted && self.writer.is_busy() {
            return None;
        }
        if self.writer.is_closing() {
            self.status = Some(Status::info(strings::STILL_SAVING.tr()));
            return None;
        }
        self.status = None;
        match self.page.submit(field, cx, out)? {
            Event::Write(write) if field != Some(Field::Filter) => {
                self.status = self.writer.start(*write, cx, out).err();
                self.is_submitted = self.status.is_none();
                None
            }
            other => Some(other),
        }
    }

    fn close(mut self, out: &mut Output) {
        if let Some(files) = self.page.staging() {
            files.release(out);
        }
        self.writer.close(out);
    }
}

impl Panel {
    /// Whether there is any page.
    pub fn is_open(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Number of pages.
    pub fn depth(&self) -> usize {
        self.entries.len()
    }

    /// Name of the page on top; `None` if the panel is closed, or if only another page leads to that one.
    pub fn screen(&self) -> Option<&Screen> {
        self.entries.last()?.screen.as_ref()
    }

    /// Name of the page with which the panel was opened.
    pub fn first_screen(&self) -> Option<&Screen> {
        self.entries.first()?.screen.as_ref()
    }

    /// Whether the pages are those for administrators.
    pub fn is_administration(&self) -> bool {
        self.first_screen().is_some_and(|screen| *screen == Screen::Admin || screen.is_of_setup())
    }

    /// Whether the page on top belongs to the open conversation, so that it may be shown beside its messages.
    pub fn is_of_chat(&self) -> bool {
        self.nearest_screen().is_some_and(Screen::is_of_chat)
    }

    /// Whether the panel is open and hides the conversation, however wide the window is.
    pub fn covers_chat(&self) -> bool {
        self.is_open() && !self.is_of_chat()
    }

    /// Name of the page on top, or else of the one that has led to it. The prompt for a password stays where the page
    /// below it is.
    fn nearest_screen(&self) -> Option<&Screen> {
        let mut screens = self.entries.iter().rev().filter_map(|entry| entry.screen.as_ref());
        screens.find(|&screen| *screen != Screen::ConfirmIdentity)
    }

    /// Whether one of the pages is this screen.
    pub(in crate::app) fn is_showing(&self, screen: &Screen) -> bool {
        self.entries.iter().any(|entry| entry.screen.as_ref() == Some(screen))
    }

    pub(in crate::app) fn shows_recovery_codes(&self) -> bool {
        matches!(self.screen(), Some(Screen::RecoveryCodes(_)))
    }

    /// Whether an input only sends a write from a page that already waits for one, as a double click does.
    pub(in crate::app) fn writes_again(&self, input: &Input) -> bool {
        let is_write = matches!(
            input,
            Input::Submit { .. } | Input::Choose(Chosen { press: Press::Submit | Press::Event(Event::Write(_)), .. })
        );
        is_write && self.entries.last().is_some_and(|top| top.writer.is_busy())
    }

    /// Closes the prompt for a password. The page below is not loaded again, because its requests are still in flight.
    pub(in crate::app) fn close_prompt(&mut self, cx: Context<'_>, out: &mut Output) {
        let had_focus = self.screen() == Some(&Screen::ConfirmIdentity) && !self.is_blurred;
        self.entries.retain(|entry| entry.screen != Some(Screen::ConfirmIdentity));
        if had_focus {
            out.push(Cmd::FocusTop);
            self.handle_focus(cx, out);
        }
    }

    /// Text of the header; `None` if the panel is closed.
    pub fn title(&self, cx: Context<'_>) -> Option<String> {
        Some(self.entries.last()?.page.title(cx))
    }

    /// Describes the page on top; `None` if the panel is closed.
    pub fn form(&self, cx: Context<'_>) -> Option<Form<Input>> {
        let entry = self.entries.last()?;
        let Content { fields, submits, mut rows, status } = entry.page.describe(cx);
        if entry.writer.is_busy() {
            // Leaving the page does not take the write out of the outbox.
            for row in rows.iter_mut().filter(|row| row.kind == RowKind::Cancel) {
                *row = Row::text(strings::CANNOT_CANCEL.tr());
            }
        }
        let bind = |form::Row { kind, icon, label, detail, press }: Row| {
            let press = press.map(|press| Input::Choose(Chosen { page: entry.id, press }));
            form::Row { kind, icon, label, detail, press }
        };
        Some(Form {
            id: entry.id,
            title: entry.page.title(cx),
            room: entry.conversation.filter(|_| self.names_its_conversation()).map(|id| cx.model.title(id)),
            is_nested: self.depth() > 1,
            hero: entry.page.hero(cx),
            portrait: entry.page.portrait(cx),
            lead: entry.page.lead(cx),
            fields,
            submits,
            status: entry.status.clone().or(status).or_else(|| self.progress(entry, cx.model)),
            rows: rows.into_iter().map(bind).collect(),
            has_pinned_button: entry.page.has_pinned_button(),
        })
    }

    fn names_its_conversation(&self) -> bool {
        let is_about_others = |screen: &Screen| {
            matches!(screen, Screen::Search(Scope::EverywhereBeside) | Screen::Forward(_) | Screen::Person(_))
        };
        self.nearest_screen().is_some_and(|screen| screen.is_of_chat() && !is_about_others(screen))
    }

    fn progress(&self, entry: &Entry, model: &Model) -> Option<Status> {
        let text = match (entry.is_writing(), model.link.has_majority()) {
            (true, true) => strings::ONE_MOMENT.tr(),
            (true, false) => strings::WRITE_QUEUED.tr(),
            (false, false) if self.is_administration() => strings::MAY_BE_OUTDATED.tr(),
            (false, _) => return None,
        };
        Some(Status::info(text))
    }

    /// The names of the pages from the bottom up, as far as a browser's history can restore them.
    pub(in crate::app) fn restorable_screens(&self) -> impl Iterator<Item = &Screen> {
        self.entries.iter().map_while(|entry| entry.screen.as_ref().filter(|screen| screen.is_restorable()))
    }

    /// What the link names that the panel is waiting for.
    pub(in crate::app) fn awaited_place(&self) -> Option<Place> {
        if let Some(&Screen::Link(place)) = self.screen() { Some(place) } else { None }
    }

    /// Numbers of the messages that the page on top is about, so that they are outlined.
    pub(in crate::app) fn marked_messages(&self) -> &[u64] {
        match self.screen() {
            Some(Screen::Forward(numbers)) => numbers,
            Some(Screen::Reactors(number, _)) => std::slice::from_ref(number),
            _ => &[],
        }
    }

    /// Whether the page on top lists messages, and can stay beside the conversation of the one that is chosen.
    pub(in crate::app) fn may_stay_beside_hit(&self) -> bool {
        matches!(self.screen(), Some(Screen::Search(_) | Screen::Messages(List::Pinned) | Screen::Files))
    }

    /// Lets a search of all conversations be shown beside one.
    pub(in crate::app) fn move_search_beside(&mut self) {
        let screen = self.entries.last_mut().and_then(|entry| entry.screen.as_mut());
        if let Some(Screen::Search(scope @ Scope::Everywhere)) = screen {
            *scope = Scope::EverywhereBeside;
        }
    }

    /// What would be lost if only the lowest `kept` pages stayed. Saving is offered only for the page on top.
    pub(in crate::app) fn unsaved_above(&self, kept: usize, cx: Context<'_>) -> Option<Unsaved> {
        let (top, below) = self.entries.get(kept..)?.split_last()?;
        // Closing the prompt for a password cancels the write of a form, whose input is then not saved after all.
        let cancels_writes = cx.held.request().is_some();
        let is_unsaved = |entry: &Entry| entry.page.unsaved(cx).is_some() && (cancels_writes || !entry.is_submitted);
        if below.iter().any(is_unsaved) { Some(Unsaved::Entry) } else { top.unsaved(cx) }
    }

    /// The files that the page on top shows.
    pub(in crate::app) fn attachments<'a>(&'a self, model: &'a Model) -> Vec<&'a Attachment> {
        self.entries.last().map(|entry| entry.page.attachments(model)).unwrap_or_default()
    }

    /// The message that has the attachment with this content id, on the page on top.
    pub(in crate::app) fn message_with(&self, content: u64) -> Option<Destination> {
        self.entries.last()?.page.message_with(content)
    }

    /// The files that are attached to the page on top, if it takes any.
    pub(in crate::app) fn staging(&mut self) -> Option<&mut Staging> {
        self.entries.last_mut()?.page.staging()
    }

    /// The files among which the one with this source is, on any page.
    pub(in crate::app) fn staging_with(&mut self, source: u64) -> Option<&mut Staging> {
        self.entries.iter_mut().filter_map(|entry| entry.page.staging()).find(|files| files.has(source))
    }

    /// Ids of the users whose presence is shown, those of the page on top first.
    pub(in crate::app) fn users(&self) -> impl Iterator<Item = u64> {
        self.entries.iter().rev().flat_map(|entry| entry.page.users())
    }

    /// Whether a screen can be shown while this `conversation` is open.
    pub(in crate::app) fn is_possible(screen: &Screen, conversation: Option<u64>, model: &Model) -> bool {
        let is_member = |id| rooms::joined(model, id).is_some();
        match (screen, conversation) {
            (Screen::Admin | Screen::Health | Screen::Reports | Screen::NewInvitation, _) => model.is_admin(),
            (_, _) if screen.is_of_setup() => model.is_admin(),
            (_, _) if !screen.is_of_chat() => true,
            (_, None) => false,
            (_, Some(id)) if screen.needs_membership() => is_member(id),
            (Screen::Person(_) | Screen::Describe(..) | Screen::Search(Scope::EverywhereBeside), Some(_)) => true,
            (_, Some(id)) => is_member(id) || (is_on_cluster(id) && model.room(id).is_none()),
        }
    }

    /// Opens a screen on top, unless that is not possible. `conversation` is the open one.
    pub(in crate::app) fn open(
        &mut self,
        screen: Screen,
        conversation: Option<u64>,
        cx: Context<'_>,
        out: &mut Output,
    ) {
        if Self::is_possible(&screen, conversation, cx.model)
            && let Some(page) = screens::page_of(&screen, conversation, cx)
        {
            self.push(Some(screen), conversation, page, cx, out);
        }
    }

    fn push(
        &mut self,
        screen: Option<Screen>,
        conversation: Option<u64>,
        page: Box<dyn Page>,
        cx: Context<'_>,
        out: &mut Output,
    ) {
        self.entries.push(Entry::new(screen, conversation, page, out));
        self.is_blurred = false;
        self.show_top(cx, out);
    }

    /// Loads and focuses the page that has come on top.
    fn show_top(&mut self, cx: Context<'_>, out: &mut Output) {
        out.push(Cmd::FocusTop);
        self.reload_top(cx, out);
    }

    pub(in crate::app) fn reload_top(&mut self, cx: Context<'_>, out: &mut Output) {
        if let Some(top) = self.depth().checked_sub(1) {
            self.handle_event(top, Event::Reload, cx, out);
        }
    }

    /// Notes that something outside the panel has got focus.
    pub(in crate::app) fn handle_blur(&mut self) {
        self.is_blurred = true;
    }

    /// Notes that the panel has focus again, so that the page on top can repeat an event that was dropped.
    pub(in crate::app) fn handle_focus(&mut self, cx: Context<'_>, out: &mut Output) {
        self.is_blurred = false;
        if self.entries.last_mut().is_some_and(|top| std::mem::take(&mut top.needs_reload)) {
            self.reload_top(cx, out);
        }
    }

    /// Whether the page with this index has focus.
    fn has_focus(&self, index: usize) -> bool {
        index + 1 == self.depth() && !self.is_blurred
    }

    /// Drops all but the lowest `kept` pages, without a question.
    pub(in crate::app) fn truncate(&mut self, kept: usize, out: &mut Output) {
        for entry in self.entries.drain(kept.min(self.entries.len())..) {
            entry.close(out);
        }
    }

    /// Submits the page on top, because the user has chosen to save it.
    pub(in crate::app) fn save_top(&mut self, cx: Context<'_>, out: &mut Output) {
        if let Some(entry) = self.entries.last() {
            self.update(Input::Choose(Chosen { page: entry.id, press: Press::Submit }), cx, out);
        }
    }

    /// Sends the write for a picture that the user has chosen. A page that shows the picture also shows the progress.
    pub(in crate::app) fn set_picture(&mut self, command: Command, cx: Context<'_>, out: &mut Output) {
        let is_idle = self.entries.last().is_some_and(|entry| !entry.is_writing());
        if is_idle && matches!(self.screen(), Some(Screen::Profile | Screen::RoomSettings)) {
            self.handle_event(
                self.depth() - 1,
                Write::new(command).reporting(strings::PICTURE_CHANGED.tr()).into(),
                cx,
                out,
            );
        } else {
            out.send(command);
        }
    }

    /// Enters what the user has typed before the page on top was there, into its search field.
    pub(in crate::app) fn type_ahead(&mut self, typed: TypeAhead, cx: Context<'_>, out: &mut Output) {
        let Some(page) = self.entries.last().map(|entry| entry.id) else { return };
        for text in typed.entered {
            self.update(Input::Type { page, field: Field::Filter, text }, cx, out);
            self.update(Input::Submit { page, field: Field::Filter }, cx, out);
        }
        if !typed.rest.is_empty() {
            self.update(Input::Type { page, field: Field::Filter, text: typed.rest }, cx, out);
        }
    }

    /// Follows a provisional conversation to its new id.
    pub(in crate::app) fn renumber(&mut self, from: u64, to: u64) {
        for entry in self.entries.iter_mut().filter(|entry| entry.conversation == Some(from)) {
            entry.conversation = Some(to);
        }
    }

    pub(in crate::app) fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        self.is_blurred = false;
        let is_closing = matches!(input, Input::Back | Input::Close);
        self.handle_input(input, cx, out);
        if !is_closing {
            self.handle_focus(cx, out);
        }
    }

    fn handle_input(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        let Some(top) = self.depth().checked_sub(1) else { return };
        let entry = &mut self.entries[top];
        let event = match input {
            Input::Close => return out.act(Destination::Panel(0)),
            Input::Back => return out.act(Destination::Panel(top)),
            // The input was aimed at a page that is no longer on top.
            Input::Type { page, .. } | Input::Submit { page, .. } | Input::Choose(Chosen { page, .. })
                if page != entry.id =>
            {
                None
            }
            Input::Type { field, text, .. } => entry.type_text(field, text.0, cx, out),
            Input::Submit { field, .. } => entry.submit(Some(field), cx, out),
            Input::Choose(Chosen { press, .. }) => match press {
                Press::Submit => entry.submit(None, cx, out),
                Press::Back => return out.act(Destination::Panel(top)),
                Press::Act(action) => return out.act(action),
                Press::Event(event) => Some(event),
                Press::Own(deliver) => {
                    entry.status = None;
                    entry.is_submitted = false;
                    deliver(&mut *entry.page, cx, out)
                }
            },
        };
        if let Some(event) = event {
            self.handle_event(top, event, cx, out);
        }
    }

    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) {
        for index in (0..self.depth()).rev() {
            let Some(entry) = self.entries.get_mut(index) else { continue };
            match entry.writer.handle_reply(reply, out) {
                Some(Written::Succeeded(write)) => return self.handle_success(index, *write, cx, out),
                Some(Written::Failed(status)) => {
                    entry.is_submitted = false;
                    return self.report(index, Some(status), out);
                }
                None => {}
            }
            if let Some(list) = entry.page.list() {
                list.handle_reply(reply);
            }
            if let Some(event) = entry.page.handle_reply(reply, cx, out) {
                return self.handle_event(index, event, cx, out);
            }
        }
    }

    /// Follows changes that are already in the model. `conversation` is the open one.
    pub(in crate::app) fn handle_changes(
        &mut self,
        deltas: &[Delta],
        conversation: Option<u64>,
        cx: Context<'_>,
        out: &mut Output,
    ) {
        let mut screens = self.entries.iter().filter_map(|entry| entry.screen.as_ref());
        let are_possible = screens.all(|screen| Self::is_possible(screen, conversation, cx.model));
        // A form with input stays, so that its text can still be copied. The cluster refuses what is no longer allowed.
        if !are_possible && self.unsaved_above(0, cx).is_none() {
            self.truncate(0, out);
            return out.push(Cmd::FocusTop);
        }
        for index in (0..self.depth()).rev() {
            if let Some(event) =
                self.entries.get_mut(index).and_then(|entry| entry.page.handle_changes(deltas, cx, out))
            {
                self.handle_event(index, event, cx, out);
            }
        }
    }

    /// Lets the pages send the requests that are due.
    pub(in crate::app) fn poll(&mut self, cx: Context<'_>, out: &mut Output) {
        for entry in &mut self.entries {
            entry.page.poll(cx, out);
        }
    }

    /// When [`Panel::poll`] has a request to send, in Unix milliseconds.
    pub(in crate::app) fn poll_timeout(&self) -> Option<u64> {
        self.entries.iter().filter_map(|entry| entry.page.poll_timeout()).min()
    }

    /// Shows a status on a page. An error of a covered page is also a notice, because the user may never return to it.
    fn report(&mut self, index: usize, status: Option<Status>, out: &mut Output) {
        if let Some(error) = status.as_ref().filter(|status| status.is_error && index + 1 < self.depth()) {
            out.notice(error.text.clone());
        }
        self.entries[index].status = status;
    }

    fn handle_event(&mut self, index: usize, event: Event, cx: Context<'_>, out: &mut Output) {
        let is_on_top = index + 1 == self.depth();
        let has_focus = self.has_focus(index);
        let entry = &mut self.entries[index];
        let conversation = entry.conversation;
        match event {
            Event::Status(status) => self.report(index, Some(status), out),
            Event::Write(write) => {
                let refusal = entry.writer.start(*write, cx, out).err();
                self.report(index, refusal, out);
            }
            Event::Replace(page, status) => {
                entry.page = page;
                entry.id = out.new_id();
                entry.is_submitted = false;
                self.report(index, status, out);
                if has_focus {
                    out.push(Cmd::FocusTop);
                }
                self.handle_event(index, Event::Reload, cx, out);
            }
            Event::Reload | Event::LoadMore if !is_on_top => {}
            Event::Reload => {
                if let Some(event) = entry.load(cx, out) {
                    self.handle_event(index, event, cx, out);
                }
            }
            Event::LoadMore => {
                if let Some(list) = entry.page.list() {
                    list.load_more(out);
                }
            }
            Event::Finish(status) if !has_focus => {
                entry.needs_reload = true;
                if let Some(error) = status.filter(|status| status.is_error) {
                    out.notice(error.text);
                }
            }
            Event::Open(_) | Event::Push(_) | Event::Leave(_) if !has_focus => entry.needs_reload = true,
            Event::Open(screen) => self.open(screen, conversation, cx, out),
            Event::Push(page) => self.push(None, conversation, page, cx, out),
            Event::Finish(status) => self.finish(index, status, cx, out),
            Event::Leave(actions) => {
                self.truncate(0, out);
                out.push(Cmd::FocusTop);
                actions.into_iter().for_each(|action| out.act(action));
            }
        }
    }

    /// Returns to the lowest `kept` pages, and shows a status there. If none is left, only an error is shown.
    fn finish(&mut self, kept: usize, status: Option<Status>, cx: Context<'_>, out: &mut Output) {
        self.truncate(kept, out);
        match (self.entries.last_mut(), status) {
            (Some(top), status) => top.status = status,
            (None, Some(status)) if status.is_error => out.notice(status.text),
            (None, _) => {}
        }
        self.show_top(cx, out);
    }

    fn handle_success(&mut self, index: usize, write: Write, cx: Context<'_>, out: &mut Output) {
        // The page stays open if the user has typed more since submitting it, or if it no longer has focus.
        let has_later_input = self.entries[index].unsaved(cx).is_some();
        let closes = if self.has_focus(index) && !has_later_input { write.closes } else { 0 };
        let kept = (index + 1).saturating_sub(closes);
        let status = write.success.map(Status::info);
        match write.next {
            Some(next) if closes > 0 => {
                self.truncate(kept + 1, out);
                self.handle_event(kept, Event::Replace(next, None), cx, out);
            }
            Some(next) if has_later_input || write.closes == 0 => self.insert_above(index, next, cx, out),
            Some(next) => self.handle_event(index, Event::Replace(next, None), cx, out),
            None if closes > 0 => {
                self.finish(kept, status, cx, out);
                write.then.into_iter().for_each(|destination| out.act(destination));
            }
            None => {
                let is_overtaken = has_later_input && write.closes > 0;
                self.entries[index].status =
                    if is_overtaken { Some(Status::info(strings::SAVED_IN_PART.tr())) } else { status };
                self.handle_event(index, Event::Reload, cx, out);
            }
        }
    }

    /// Inserts a page that shows the result of a write directly above the page that sent the write, even if that page
    /// is covered.
    fn insert_above(&mut self, index: usize, page: Box<dyn Page>, cx: Context<'_>, out: &mut Output) {
        let entry = Entry::new(None, self.entries[index].conversation, page, out);
        self.entries.insert(index + 1, entry);
        if self.has_focus(index + 1) {
            self.show_top(cx, out);
        }
    }
}
