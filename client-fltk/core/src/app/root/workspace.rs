//! The parts of the main page, and how inputs, replies and changes reach them.

use std::collections::BTreeMap;

use super::gallery::Gallery;
use crate::app::base::{
    CONFIRM_DELAY_MS, Cmd, Compose, Destination, EmojiTarget, Output, Place, Position, Question, QuitLoss, Reply, Tab,
    Task,
};
use crate::app::chat::{self, Chat, OpenChat, Pane};
use crate::app::composer::{self, Composers};
use crate::app::context::Context;
use crate::app::emoji_picker::{self, EmojiPicker};
use crate::app::files::{self, PrepareError};
use crate::app::panel::{self, Panel};
use crate::app::settings::{self, Settings};
use crate::app::sidebar::{self, Sidebar, SidebarView};
use crate::app::strings;
use crate::command::Command;
use crate::model::{Composing, Delta, Model, Prepared, Renumbered, Summary, Text};

/// How long a toast is shown, in milliseconds.
const TOAST_MS: u64 = 2_000;

#[derive(Debug, Default)]
pub(super) struct Workspace {
    pub(super) sidebar: Sidebar,
    pub(super) chat: Option<Chat>,
    /// The open thread of that conversation.
    pub(super) thread: Option<Chat>,
    pub(super) composers: Composers,
    pub(super) emoji_picker: Option<EmojiPicker>,
    pub(super) panel: Panel,
    pub(super) settings: Option<Settings>,
    /// The scroll position at which the user left each place; `None` means scrolled to the newest message.
    pub(super) positions: BTreeMap<Place, Option<Position>>,
    /// Content id of the picture in the viewer.
    pub(super) viewed: Option<u64>,
    pub(super) question: Option<Asked>,
    pub(super) notice: Option<Notice>,
    pub(super) toast: Option<Toast>,
    pub(super) quitting: Option<Quitting>,
    /// True once the user has asked for the search field. Their next keys are for it, although no layer shows that yet.
    pub(super) has_asked_to_search: bool,
}

/// A short confirmation that disappears by itself. It is no layer, so Back and Escape ignore it.
#[derive(Debug)]
pub(super) struct Toast {
    pub(super) text: &'static str,
    /// When it disappears, in Unix milliseconds.
    pub(super) until_ms: u64,
}

/// A request to quit that waits until the driver has stored all drafts and messages.
#[derive(Debug, Clone, Copy)]
pub(super) struct Quitting {
    /// The loss that the user has agreed to; `None` if no question was asked.
    pub(super) accepted_loss: Option<QuitLoss>,
}

#[derive(Debug)]
pub(super) struct Asked {
    pub(super) question: Question,
    /// When the question appeared, in Unix milliseconds.
    asked_ms: u64,
}

/// An error message that is shown for the whole window, and not beside a field.
#[derive(Debug)]
pub(super) struct Notice {
    pub(super) text: String,
    /// False while the input that raised the notice is still being handled. Navigation caused by that same input must
    /// not dismiss the notice before the user has seen it.
    was_shown: bool,
}

/// A layer of the window that Back closes. The variants are ordered from the topmost layer to the lowest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Top {
    /// The open question.
    Question,
    /// The page that asks for a server. Back closes it only if a driver is running.
    Server,
    /// The picture in the viewer.
    Viewer,
    /// The error notice.
    Notice,
    /// The mode in which the user selects several messages.
    Selecting,
    /// The list of people or emoji in the composer.
    Completion,
    /// The emoji picker.
    Emoji,
    /// The search in the sidebar.
    Search,
    /// A page of the panel.
    Panel,
    /// The settings page.
    Settings,
    /// A reply or an edit in the composer.
    Composing,
    /// A thread, beside the conversation or in its place.
    Thread,
    /// The open conversation.
    Chat,
}

impl Workspace {
    /// Id of the open conversation.
    pub(super) fn conversation(&self) -> Option<u64> {
        self.chat.as_ref().map(|chat| chat.id)
    }

    pub(super) fn open_chat<'a>(&'a self, cx: Context<'a>) -> Option<OpenChat<'a>> {
        self.chat_in(Pane::Top, cx)
    }

    pub(super) fn chat_in<'a>(&'a self, pane: Pane, cx: Context<'a>) -> Option<OpenChat<'a>> {
        let has_space = cx.device.is_wide && !self.panel.is_open() && self.settings.is_none();
        let chat = match pane {
            Pane::Top => self.top_chat()?,
            Pane::Beside => self.chat.as_ref().filter(|_| self.thread.is_some() && has_space)?,
        };
        Some(OpenChat { chat, composer: self.composers.shown()?, cx, pane })
    }

    fn top_chat(&self) -> Option<&Chat> {
        self.thread.as_ref().or(self.chat.as_ref())
    }

    pub(super) fn top_chat_mut(&mut self) -> Option<&mut Chat> {
        self.thread.as_mut().or(self.chat.as_mut())
    }

    fn chats(&mut self) -> impl Iterator<Item = &mut Chat> {
        self.chat.iter_mut().chain(&mut self.thread)
    }

    /// Whether a thread is open that lacks the message with this number.
    pub(super) fn is_outside_thread(&self, number: u64) -> bool {
        self.thread.as_ref().is_some_and(|thread| !thread.is_in_thread(number))
    }

    pub(super) fn sidebar_view<'a>(&'a self, cx: Context<'a>) -> SidebarView<'a> {
        SidebarView { sidebar: &self.sidebar, composers: &self.composers, calls: None, cx }
    }

    pub(super) fn gallery<'a>(&'a self, cx: Context<'a>) -> Gallery<'a> {
        Gallery {
            chat: self.chat_in(Pane::Beside, cx).or_else(|| self.open_chat(cx)),
            panel: &self.panel,
            viewed: self.viewed,
            cx,
        }
    }

    pub(super) fn tab(&self) -> Tab {
        match self.settings {
            Some(_) => Tab::Settings,
            None if self.sidebar.shows_people() => Tab::People,
            None => Tab::Chats,
        }
    }

    /// The open layers, topmost first. Each page of the panel is a layer of its own.
    pub(super) fn layers(&self) -> Vec<Top> {
        let composer = self.composers.shown();
        let count = usize::from;
        let layers = [
            (Top::Question, count(self.question.is_some())),
            (Top::Viewer, count(self.viewed.is_some())),
            (Top::Notice, count(self.notice.is_some())),
            (Top::Selecting, count(self.top_chat().is_some_and(|chat| chat.selecting))),
            (Top::Completion, count(composer.is_some_and(|composer| composer.completion().is_some()))),
            (Top::Emoji, count(self.emoji_picker.is_some())),
            (Top::Search, count(!self.sidebar.search_text().is_empty())),
            (Top::Panel, self.panel.depth()),
            (Top::Settings, count(self.settings.is_some())),
            (Top::Composing, count(composer.is_some_and(|composer| *composer.mode() != Composing::New))),
            (Top::Thread, count(self.thread.is_some())),
            (Top::Chat, count(self.chat.is_some())),
        ];
        layers.into_iter().flat_map(|(layer, count)| std::iter::repeat_n(layer, count)).collect()
    }

    /// Whether this conversation is open, and no other layer is above it.
    pub(super) fn is_on_top(&self, conversation: u64) -> bool {
        self.conversation() == Some(conversation) && self.layers() == [Top::Chat]
    }

    /// Whether the settings or the panel hide the open conversation, however wide the window is.
    pub(super) fn is_chat_covered(&self) -> bool {
        self.settings.is_some() || self.panel.covers_chat()
    }

    /// Id of the conversation that the user is looking at.
    pub(super) fn conversation_in_view(&self, cx: Context<'_>) -> Option<u64> {
        self.conversation().filter(|_| cx.device.has_focus && !self.is_chat_covered())
    }

    pub(super) fn update_sidebar(&mut self, input: sidebar::Input, cx: Context<'_>, out: &mut Output) {
        match input {
            sidebar::Input::Submit if self.question.is_some() => return,
            sidebar::Input::Search(_) => self.panel.handle_blur(),
            _ => {}
        }
        self.sidebar.update(input, &self.composers, cx, out);
    }

    pub(super) fn update_chat(&mut self, input: chat::Input, cx: Context<'_>, out: &mut Output) {
        // A selection belongs to one pane, whose header it replaces.
        if let chat::Input::StartSelection(Some(number)) | chat::Input::Toggle(number) = input
            && self.is_outside_thread(number)
        {
            self.close_thread(out);
        }
        if let (chat::Input::Beside(_), Some(chat), Some(_)) = (&input, &mut self.chat, &self.thread) {
            out.beside(|out| chat.update(input, cx, out));
        } else if let Some(chat) = self.top_chat_mut() {
            chat.update(input, cx, out);
        }
    }

    pub(super) fn update_composer(&mut self, input: composer::Input, cx: Context<'_>, out: &mut Output) {
        match input {
            // While a question is open, Enter must not send, even if the field still had focus and received the key.
            composer::Input::Send { conversation, text } if self.question.is_some() => {
                self.composers.put_back(conversation, &text, cx.now_ms, out);
                out.push(Cmd::FocusTop);
            }
            input => {
                if matches!(input, composer::Input::Typed { .. }) {
                    self.panel.handle_blur();
                }
                if matches!(input, composer::Input::Send { .. }) {
                    self.emoji_picker = None;
                }
                self.composers.update(input, cx, out);
            }
        }
    }

    pub(super) fn update_emoji_picker(&mut self, input: emoji_picker::Input, cx: Context<'_>, out: &mut Output) {
        if let Some(picker) = &mut self.emoji_picker {
            picker.update(input, cx, out);
        }
    }

    /// Opens the emoji picker, or closes it if it is open for the same target.
    pub(super) fn toggle_emoji_picker(&mut self, target: EmojiTarget, cx: Context<'_>, out: &mut Output) {
        if self.emoji_picker.as_ref().is_some_and(|picker| picker.target() == target) {
            return self.close_emoji_picker(out);
        }
        if let Some(conversation) = self.conversation().filter(|_| !self.is_chat_covered() && self.question.is_none()) {
            self.panel.handle_blur();
            self.emoji_picker = Some(EmojiPicker::open(conversation, target, cx, out));
        }
    }

    pub(super) fn close_emoji_picker(&mut self, out: &mut Output) {
        if self.emoji_picker.take().is_some() {
            out.push(Cmd::FocusComposer);
        }
    }

    /// Shows the thread that begins with the message `root`, from its beginning.
    pub(super) fn open_thread(&mut self, root: u64, model: &Model, out: &mut Output) {
        let Some(chat) = &mut self.chat else { return };
        chat.end_selection();
        self.thread = Some(chat.open_thread(root, model, out));
        self.composers.follow_thread(Some(root));
        out.push(Cmd::ShowMessage(root));
    }

    /// Returns from a thread to where the user was in its conversation.
    pub(super) fn close_thread(&mut self, out: &mut Output) {
        if let (Some(_), Some(chat)) = (self.thread.take(), &self.chat) {
            out.push(chat.position.get().map_or(Cmd::ShowNewest, Cmd::ShowAt));
        }
        self.composers.follow_thread(None);
    }

    /// Handles [`Msg::Viewing`](super::Msg::Viewing).
    pub(super) fn handle_viewing(&mut self, pane: Pane, (first, last): (u64, u64), model: &mut Model) {
        let Some(chat) = &mut self.chat else { return };
        if pane == Pane::Beside || self.thread.is_none() {
            chat.set_viewport(first, last);
        }
        chat.evict_distant(self.thread.as_mut(), model);
    }

    pub(super) fn copy(&mut self, text: Text, confirmation: &'static str, now_ms: u64, out: &mut Output) {
        out.push(Cmd::Copy(text));
        self.toast = Some(Toast { text: confirmation, until_ms: now_ms + TOAST_MS });
    }

    pub(super) fn update_settings(&mut self, input: settings::Input, cx: Context<'_>, out: &mut Output) {
        if let Some(settings) = &mut self.settings {
            settings.update(input, cx, out);
        }
    }

    pub(super) fn update_panel(&mut self, input: panel::Input, cx: Context<'_>, out: &mut Output) {
        match input {
            panel::Input::Submit { .. } if self.question.is_some() => {}
            input => self.panel.update(input, cx, out),
        }
    }

    pub(super) fn compose(&mut self, change: Compose, cx: Context<'_>, out: &mut Output) {
        // In a narrow window the panel covers the composer, so it has to close for the user to write the reply.
        if matches!(change, Compose::Reply(_)) && !cx.device.is_wide {
            out.act(Destination::Panel(0));
        }
        if let Compose::Reply(number) | Compose::Edit(number) = change
            && self.chat_in(Pane::Beside, cx).is_some()
            && self.is_outside_thread(number)
        {
            self.close_thread(out);
        }
        self.composers.compose(change, cx, out);
    }

    pub(super) fn show_notice(&mut self, text: String) {
        self.notice = Some(Notice { text, was_shown: false });
    }

    pub(super) fn append_notice(&mut self, sentence: String) {
        let text = match self.notice.take() {
            None => sentence,
            Some(shown) if shown.text.contains(&sentence) => shown.text,
            Some(shown) => format!("{} {sentence}", shown.text),
        };
        self.show_notice(text);
    }

    /// Closes the viewer, and a notice that the user has had the chance to read.
    pub(super) fn dismiss_notice_and_viewer(&mut self) {
        self.notice.take_if(|notice| notice.was_shown);
        self.viewed = None;
    }

    pub(super) fn dismiss_overlays(&mut self) {
        self.dismiss_notice_and_viewer();
        self.question = None;
        self.emoji_picker = None;
    }

    pub(super) fn ask(&mut self, question: Question, now_ms: u64, out: &mut Output) {
        self.question = Some(Asked { question, asked_ms: now_ms });
        self.emoji_picker = None;
        self.panel.handle_blur();
        out.push(Cmd::FocusTop);
    }

    /// Carries out the action that the open question is about. A destructive question ignores confirmations during its
    /// first [`CONFIRM_DELAY_MS`].
    pub(super) fn confirm(&mut self, cx: Context<'_>, out: &mut Output) {
        let may_confirm =
            |asked: &mut Asked| !asked.question.is_destructive() || cx.now_ms >= asked.asked_ms + CONFIRM_DELAY_MS;
        let Some(Asked { question, .. }) = self.question.take_if(may_confirm) else { return };
        out.push(Cmd::FocusTop);
        match (question, self.thread.as_mut().or(self.chat.as_mut())) {
            (Question::Delete(numbers), Some(chat)) => {
                chat.end_selection();
                out.send(Command::delete(chat.id, numbers));
            }
            (Question::Clear(upto), Some(chat)) => _ = out.send(Command::clear(chat.id, upto)),
            (Question::RemoveRoom { .. }, Some(chat)) => _ = out.send(Command::RemoveRoom { conversation: chat.id }),
            (Question::Delete(_) | Question::Clear(_) | Question::RemoveRoom { .. }, None) => {}
            (Question::SendInParts(_), _) => self.composers.send_in_parts(cx, out),
            (Question::SendAsFile, _) => self.composers.send_as_file(cx, out),
            (Question::DiscardEdit(mode), _) => self.composers.discard_edit(mode, cx, out),
            (Question::DiscardInput { destination, .. }, _) => self.go_without_asking(destination, cx, out),
            (Question::LogOut { .. }, _) => _ = out.send(Command::LogOut),
            (Question::DeleteAccount(_), _) => {
                if let Some(settings) = &mut self.settings {
                    settings.delete_account(out);
                }
            }
            (Question::NewPin(link), _) => out.push(Cmd::TrustPin(link)),
            (Question::Quit(loss), _) => self.quitting = Some(Quitting { accepted_loss: Some(loss) }),
        }
    }

    /// Attaches a file to the top page of the panel if that page takes files, and otherwise to the visible composer.
    pub(super) fn add_file(&mut self, source: u64, name: &str, size: u64, cx: Context<'_>, out: &mut Output) {
        let is_chat_covered = self.is_chat_covered();
        if let Some(files) = self.panel.staging() {
            files.add(source, name, size, cx.policy(), out);
            out.push(Cmd::FocusTop);
        } else if let Some(files) = self.composers.staging(cx).filter(|_| !is_chat_covered) {
            files.add(source, name, size, cx.policy(), out);
            out.push(Cmd::FocusComposer);
        } else {
            out.push(Cmd::Files(Task::Release(source)));
            out.notice(strings::cannot_attach_here(&name));
        }
    }

    pub(super) fn remove_file(&mut self, source: u64, cx: Context<'_>, out: &mut Output) {
        if let Some(conversation) = self.composers.owner_of(source) {
            self.composers.remove_file(conversation, source, cx, out);
        } else if let Some(files) = self.panel.staging_with(source) {
            files.remove(source, out);
        }
    }

    pub(super) fn handle_prepared(
        &mut self,
        source: u64,
        outcome: Result<Box<Prepared>, PrepareError>,
        cx: Context<'_>,
        out: &mut Output,
    ) {
        if let Some(conversation) = self.composers.owner_of(source) {
            self.composers.handle_prepared(conversation, source, outcome, cx, out);
        } else if let Some(files) = self.panel.staging_with(source) {
            files.handle_prepared(source, outcome, out);
        } else if let Ok(prepared) = outcome {
            files::release(&prepared, out);
        }
    }

    /// Saves the drafts before the driver is replaced. Files that are still being read are removed with a notice,
    /// because they are in no draft, and a new driver deletes such files.
    pub(super) fn prepare_for_new_driver(&mut self, cx: Context<'_>, out: &mut Output) {
        for source in Vec::from_iter(self.composers.unread_files()) {
            self.handle_prepared(source, Err(PrepareError::ServerChanged), cx, out);
        }
        self.composers.save(cx.model, out);
        // The settings page is closed, because it would hide a notice that the new link was refused.
        if !self.has_unsaved_input(cx) {
            self.go_without_asking(Destination::Tab(Tab::Chats), cx, out);
        }
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) {
        self.sidebar.handle_reply(reply);
        for chat in self.chats() {
            chat.handle_reply(reply, cx.model, out);
        }
        if let Some(effect) = self.composers.handle_reply(reply, cx, out) {
            self.reconsider_quit(effect, cx, out);
        }
        if let Some(settings) = &mut self.settings {
            settings.handle_reply(reply, cx.model, out);
        }
        self.panel.handle_reply(reply, cx, out);
    }

    pub(super) fn handle_connected(&mut self, cx: Context<'_>, out: &mut Output) {
        self.sidebar.handle_connected(cx.model, out);
        for chat in self.chats() {
            chat.handle_connected(cx.model, out);
        }
        self.composers.handle_connected(out);
        if let Some(settings) = &mut self.settings {
            settings.fetch_devices(out);
        }
        self.panel.reload_top(cx, out);
    }

    /// Name of the open conversation if it is a room, for the notice in case it is deleted.
    pub(super) fn open_room_name(&self, model: &Model) -> Option<String> {
        Some(model.room(self.conversation()?)?.settings.name.clone())
    }

    /// Updates the parts after the model has applied `deltas`. `open_room` is the result of
    /// [`Workspace::open_room_name`] from before the deltas were applied.
    pub(super) fn handle_changes(
        &mut self,
        deltas: &[Delta],
        mut open_room: Option<String>,
        cx: Context<'_>,
        out: &mut Output,
    ) {
        for delta in deltas {
            match *delta {
                Delta::RoomRemoved { conversation } => self.forget(conversation, cx, out),
                // The room stays in the model if it has unsent messages, but its history is gone.
                Delta::Conversation(Summary { conversation, gone: true, .. })
                    if open_room.is_some() && self.conversation() == Some(conversation) =>
                {
                    self.reset_chat(conversation, cx, out);
                }
                Delta::OrphanHistory => {
                    // Orphaning also removes the room's id from the model, which must not be reported as a deletion of
                    // the room.
                    open_room = None;
                    self.handle_orphaned(cx, out);
                }
                _ => {}
            }
        }
        let has_vanished = self.conversation().is_some_and(|id| !cx.model.conversations.contains_key(&id));
        if has_vanished && let Some(name) = open_room {
            self.close_chat(cx, out);
            out.notice(strings::room_deleted_notice(&name));
        }
        for chat in self.chats() {
            chat.handle_changes(deltas, cx.model, out);
        }
        if self.thread.as_ref().is_some_and(|thread| thread.is_thread_gone(cx.model)) {
            self.close_thread(out);
        }
        self.composers.handle_changes(deltas, cx, out);
        self.panel.handle_changes(deltas, self.conversation(), cx, out);
    }

    /// Handles a restore or rollback of the cluster. It drops all state that holds conversation ids or message numbers,
    /// because the cluster may reuse them.
    fn handle_orphaned(&mut self, cx: Context<'_>, out: &mut Output) {
        self.composers.handle_orphaned(cx.now_ms, out);
        self.positions.clear();
        self.panel.truncate(0, out);
        if let Some(conversation) = self.conversation() {
            self.reset_chat(conversation, cx, out);
        }
        out.notice(strings::HISTORY_ORPHANED.tr());
    }

    /// Drops the composer of a conversation that no longer exists, and closes the conversation if it is open.
    fn forget(&mut self, conversation: u64, cx: Context<'_>, out: &mut Output) {
        self.composers.forget(conversation, out);
        if self.conversation() == Some(conversation) {
            self.close_chat(cx, out);
        }
    }

    /// Recreates the state of the open conversation, after the model has replaced or dropped its messages.
    fn reset_chat(&mut self, conversation: u64, cx: Context<'_>, out: &mut Output) {
        self.dismiss_question_of_chat();
        self.emoji_picker.take_if(|picker| picker.target() != EmojiTarget::Composer);
        self.composers.follow_thread(None);
        self.thread = None;
        self.chat = Some(Chat::open(conversation, cx.model, out));
    }

    pub(super) fn dismiss_question_of_chat(&mut self) {
        self.question
            .take_if(|asked| asked.question.is_of_chat() || matches!(asked.question, Question::DiscardEdit(_)));
    }

    /// Reopens the open conversation after the whole model was replaced. The new model lacks the older messages that
    /// had been fetched.
    pub(super) fn reopen_chat(&mut self, cx: Context<'_>, out: &mut Output) {
        match self.conversation() {
            Some(conversation) if cx.model.conversations.contains_key(&conversation) => {
                self.reset_chat(conversation, cx, out);
                out.push(Cmd::ShowNew);
            }
            Some(_) => self.close_chat(cx, out),
            None => {}
        }
        self.panel.handle_changes(&[], self.conversation(), cx, out);
    }

    /// Moves the composer, the panel's pages and the open conversation from a provisional id to the new id.
    pub(super) fn renumber(&mut self, renumbered: Renumbered, cx: Context<'_>, out: &mut Output) {
        self.composers.renumber(renumbered, cx, out);
        self.panel.renumber(renumbered.from, renumbered.to);
        if self.conversation() == Some(renumbered.from) {
            self.chat = Some(Chat::open(renumbered.to, cx.model, out));
            out.push(Cmd::ShowNewest);
        }
    }

    /// Runs at the end of every input.
    pub(super) fn poll(&mut self, cx: Context<'_>, out: &mut Output) {
        self.composers.poll(cx, out);
        self.panel.poll(cx, out);
        if let Some(notice) = &mut self.notice {
            notice.was_shown = true;
        }
        // A toast that lasts longer than it should was shown before the clock was set back.
        self.toast.take_if(|toast| !(cx.now_ms + 1..=cx.now_ms + TOAST_MS).contains(&toast.until_ms));
        // The viewer closes by itself when the message of its picture is deleted.
        if self.viewed.is_some() && self.gallery(cx).viewed_content().is_none() {
            self.viewed = None;
        }
    }

    /// Tells the program to delete the attachments of all composers and pages, because the login has ended.
    pub(super) fn close(mut self, out: &mut Output) {
        self.composers.close(out);
        self.panel.truncate(0, out);
    }
}
