//! The parts of the main page, and how inputs, replies and changes reach them.

use std::collections::BTreeMap;

use super::gallery::Gallery;
use crate::app::base::{
    CONFIRM_DELAY_MS, Cmd, Compose, Destination, Output, Place, Position, Question, QuitLoss, Reply, Tab, Task,
};
use crate::app::chat::{self, Chat, OpenChat};
use crate::app::composer::{self, Composers};
use crate::app::context::Context;
use crate::app::files::{self, PrepareError};
use crate::app::panel::{self, Panel};
use crate::app::settings::{self, Settings};
use crate::app::sidebar::{self, Sidebar, SidebarView};
use crate::app::strings;
use crate::command::Command;
use crate::model::{Composing, Delta, Model, Prepared, Renumbered, Summary};

#[derive(Debug, Default)]
pub(super) struct Workspace {
    pub(super) sidebar: Sidebar,
    pub(super) chat: Option<Chat>,
    pub(super) composers: Composers,
    pub(super) panel: Panel,
    pub(super) settings: Option<Settings>,
    /// Where the user has left each place; `None` at its newest message.
    pub(super) positions: BTreeMap<Place, Option<Position>>,
    /// Content id of the picture in the viewer.
    pub(super) viewed: Option<u64>,
    pub(super) question: Option<Asked>,
    pub(super) notice: Option<Notice>,
    pub(super) quitting: Option<Quitting>,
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
    /// When it appeared, in Unix milliseconds.
    asked_ms: u64,
}

/// An error that belongs to no field.
#[derive(Debug)]
pub(super) struct Notice {
    pub(super) text: String,
    /// False until the input that raised it is finished. Until then, navigation does not dismiss it.
    was_shown: bool,
}

/// Part of the window that Back leaves, from the top down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Top {
    /// The open question.
    Question,
    /// The server page, if there is a driver to return to.
    Server,
    /// The picture in the viewer.
    Viewer,
    /// The error notice.
    Notice,
    /// Selection mode.
    Selecting,
    /// The list of people or emoji in the composer.
    Completion,
    /// The search in the sidebar.
    Search,
    /// A page of the panel.
    Panel,
    /// The settings page.
    Settings,
    /// A reply or an edit in the composer.
    Composing,
    /// The open conversation.
    Chat,
}

impl Workspace {
    /// Id of the open conversation.
    pub(super) fn conversation(&self) -> Option<u64> {
        self.chat.as_ref().map(|chat| chat.id)
    }

    pub(super) fn open_chat<'a>(&'a self, cx: Context<'a>) -> Option<OpenChat<'a>> {
        Some(OpenChat { chat: self.chat.as_ref()?, composer: self.composers.shown()?, cx })
    }

    pub(super) fn sidebar_view<'a>(&'a self, cx: Context<'a>) -> SidebarView<'a> {
        SidebarView { sidebar: &self.sidebar, composers: &self.composers, cx }
    }

    pub(super) fn gallery<'a>(&'a self, cx: Context<'a>) -> Gallery<'a> {
        Gallery { chat: self.open_chat(cx), panel: &self.panel, viewed: self.viewed, cx }
    }

    pub(super) fn tab(&self) -> Tab {
        match self.settings {
            Some(_) => Tab::Settings,
            None if self.sidebar.shows_people() => Tab::People,
            None => Tab::Chats,
        }
    }

    /// Everything that Back leaves one after the other, from the top down.
    pub(super) fn layers(&self) -> Vec<Top> {
        let composer = self.composers.shown();
        let count = usize::from;
        let layers = [
            (Top::Question, count(self.question.is_some())),
            (Top::Viewer, count(self.viewed.is_some())),
            (Top::Notice, count(self.notice.is_some())),
            (Top::Selecting, count(self.chat.as_ref().is_some_and(|chat| chat.selecting))),
            (Top::Completion, count(composer.is_some_and(|composer| composer.completion().is_some()))),
            (Top::Search, count(!self.sidebar.search_text().is_empty())),
            (Top::Panel, self.panel.depth()),
            (Top::Settings, count(self.settings.is_some())),
            (Top::Composing, count(composer.is_some_and(|composer| *composer.mode() != Composing::New))),
            (Top::Chat, count(self.chat.is_some())),
        ];
        layers.into_iter().flat_map(|(layer, count)| std::iter::repeat_n(layer, count)).collect()
    }

    /// Whether this conversation is open, and the user has turned to nothing else.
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
        if let Some(chat) = &mut self.chat {
            chat.update(input, cx, out);
        }
    }

    pub(super) fn update_composer(&mut self, input: composer::Input, cx: Context<'_>, out: &mut Output) {
        match input {
            // Enter belongs to the question, even if it has reached the field first.
            composer::Input::Send { conversation, text } if self.question.is_some() => {
                self.composers.put_back(conversation, &text, cx.now_ms, out);
                out.push(Cmd::FocusTop);
            }
            input => {
                if matches!(input, composer::Input::Typed { .. }) {
                    self.panel.handle_blur();
                }
                self.composers.update(input, cx, out);
            }
        }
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
        // The list of replies would cover the composer.
        if matches!(change, Compose::Reply(_)) && !cx.device.is_wide {
            out.act(Destination::Panel(0));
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
    }

    pub(super) fn ask(&mut self, question: Question, now_ms: u64, out: &mut Output) {
        self.question = Some(Asked { question, asked_ms: now_ms });
        self.panel.handle_blur();
        out.push(Cmd::FocusTop);
    }

    /// Does what the open question has asked about.
    pub(super) fn confirm(&mut self, cx: Context<'_>, out: &mut Output) {
        let may_confirm =
            |asked: &mut Asked| !asked.question.is_destructive() || cx.now_ms >= asked.asked_ms + CONFIRM_DELAY_MS;
        let Some(Asked { question, .. }) = self.question.take_if(may_confirm) else { return };
        out.push(Cmd::FocusTop);
        match (question, &mut self.chat) {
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
            (Question::Quit(loss), _) => self.quitting = Some(Quitting { accepted_loss: Some(loss) }),
        }
    }

    /// Attaches a file to the form on top, or else to the message in the composer.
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
            out.notice(strings::cannot_attach(&name, &strings::NO_COMPOSER_LOWER));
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

    /// Saves the drafts. The next driver deletes the bytes of files that are in none, so those being read are given up.
    pub(super) fn prepare_for_new_driver(&mut self, cx: Context<'_>, out: &mut Output) {
        for source in Vec::from_iter(self.composers.unread_files()) {
            self.handle_prepared(source, Err(PrepareError::ServerChanged), cx, out);
        }
        self.composers.save(cx.model, out);
        // The settings page would hide a notice about the link.
        if !self.has_unsaved_input(cx) {
            self.go_without_asking(Destination::Tab(Tab::Chats), cx, out);
        }
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) {
        self.sidebar.handle_reply(reply);
        if let Some(chat) = &mut self.chat {
            chat.handle_reply(reply, cx.model, out);
        }
        if let Some(effect) = self.composers.handle_reply(reply, cx, out) {
            self.reconsider_quit(effect, cx, out);
        }
        if let Some(settings) = &mut self.settings {
            settings.handle_reply(reply, cx.now_ms, out);
        }
        self.panel.handle_reply(reply, cx, out);
    }

    pub(super) fn handle_connected(&mut self, cx: Context<'_>, out: &mut Output) {
        self.sidebar.handle_connected(cx.model, out);
        if let Some(chat) = &mut self.chat {
            chat.handle_connected(cx.model, out);
        }
        self.composers.handle_connected(out);
        if let Some(settings) = &mut self.settings {
            settings.handle_connected(out);
        }
        self.panel.reload_top(cx, out);
    }

    /// Name of the open conversation if it is a room, for the notice in case it is deleted.
    pub(super) fn open_room_name(&self, model: &Model) -> Option<String> {
        Some(model.room(self.conversation()?)?.settings.name.clone())
    }

    /// Follows changes that are already in the model. `open_room` is [`Workspace::open_room_name`] from before them.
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
                    // This also takes a room out of the model, although nobody has deleted it.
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
        if let Some(chat) = &mut self.chat {
            chat.handle_changes(deltas, cx.model, out);
        }
        self.composers.handle_changes(deltas, cx, out);
        self.panel.handle_changes(deltas, self.conversation(), cx, out);
    }

    /// Drops what refers to the history that the cluster no longer has. Its ids and numbers may be reused.
    fn handle_orphaned(&mut self, cx: Context<'_>, out: &mut Output) {
        self.composers.handle_orphaned(cx.now_ms, out);
        self.positions.clear();
        self.panel.truncate(0, out);
        if let Some(conversation) = self.conversation() {
            self.reset_chat(conversation, cx, out);
        }
        out.notice(strings::HISTORY_ORPHANED);
    }

    /// Drops all that belongs to a conversation which no longer exists.
    fn forget(&mut self, conversation: u64, cx: Context<'_>, out: &mut Output) {
        self.composers.forget(conversation, out);
        if self.conversation() == Some(conversation) {
            self.close_chat(cx, out);
        }
    }

    /// Replaces the state of the open conversation, because its messages in memory are other ones now.
    fn reset_chat(&mut self, conversation: u64, cx: Context<'_>, out: &mut Output) {
        self.dismiss_question_of_chat();
        self.chat = Some(Chat::open(conversation, cx.model, out));
    }

    pub(super) fn dismiss_question_of_chat(&mut self) {
        self.question
            .take_if(|asked| asked.question.is_of_chat() || matches!(asked.question, Question::DiscardEdit(_)));
    }

    /// Opens the conversation again in a new model, which lacks the history that was fetched.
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

    /// Follows a provisional conversation to its new id.
    pub(super) fn renumber(&mut self, renumbered: Renumbered, cx: Context<'_>, out: &mut Output) {
        self.composers.renumber(renumbered, cx, out);
        self.panel.renumber(renumbered.from, renumbered.to);
        if self.conversation() == Some(renumbered.from) {
            self.chat = Some(Chat::open(renumbered.to, cx.model, out));
            out.push(Cmd::ShowNewest);
        }
    }

    /// Finishes an input.
    pub(super) fn poll(&mut self, cx: Context<'_>, out: &mut Output) {
        self.composers.poll(cx, out);
        if let Some(notice) = &mut self.notice {
            notice.was_shown = true;
        }
        // The viewer closes by itself when the message of its picture is deleted.
        if self.viewed.is_some() && self.gallery(cx).viewed_content().is_none() {
            self.viewed = None;
        }
    }

    /// Has the program release the files of all parts, because the login has ended.
    pub(super) fn close(mut self, out: &mut Output) {
        self.composers.close(out);
        self.panel.truncate(0, out);
    }
}
