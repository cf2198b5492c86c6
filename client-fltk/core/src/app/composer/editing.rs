//! Changes to the text in the field: typing, completion, drafts from disk, and replies and edits.

use std::ops::Range;

use super::completion::Replacement;
use super::state::{Composer, InThread, Pending};
use super::text::join_lines;
use super::unsent::unsent_text;
use crate::app::base::{Action, Cmd, Output, Question};
use crate::app::context::Context;
use crate::app::describe::conversations::is_on_cluster;
use crate::app::describe::{calls, messages, rooms};
use crate::app::files::Staging;
use crate::command::Command;
use crate::format::MENTION_SIGNS;
use crate::mentions;
use crate::model::{Composing, Draft, Model, Text, Write, WriteState};

/// Interval between typing notifications.
pub(in crate::app) const TYPING_REPEAT_MS: u64 = 3_000;

impl Composer {
    /// Handles a change of the field. `text` is its whole content, and `caret` is a byte offset into that.
    pub(super) fn handle_typed(&mut self, text: &str, caret: usize, cx: Context<'_>, out: &mut Output) {
        if self.text() == text {
            return;
        }
        let caret = text.floor_char_boundary(caret);
        let has_new_mention = text.matches(MENTION_SIGNS).count() > self.text().matches(MENTION_SIGNS).count();
        self.set_text(text);
        self.bytes_after_caret = text.len() - caret;
        if !self.is_shown {
            return;
        }
        if let Some(replacement) = self.completer.handle_typed(self.conversation, text, caret, cx.model, out) {
            self.replace(replacement, out);
        }
        // The completion list looks up a name while it is typed. Pasted mentions bypass the list, so they are looked up
        // here.
        if has_new_mention
            && !text[..caret].ends_with(MENTION_SIGNS)
            && rooms::joined(cx.model, self.conversation).is_some()
        {
            for lookup in mentions::lookups(self.conversation, text) {
                out.send_quietly(lookup);
            }
        }
        if text.is_empty() {
            self.stop_typing(out);
        } else {
            self.announce_typing(cx.now_ms, out);
        }
    }

    fn announce_typing(&mut self, now_ms: u64, out: &mut Output) {
        let is_due = self.typing_until_ms.is_none_or(|until_ms| now_ms >= until_ms);
        if is_due && !self.is_editing() && is_on_cluster(self.conversation) {
            self.typing_until_ms = Some(now_ms + TYPING_REPEAT_MS);
            out.send_quietly(Command::Typing { conversation: self.conversation, on: true });
        }
    }

    /// Tells the other members that the user has stopped typing.
    pub(super) fn stop_typing(&mut self, out: &mut Output) {
        if self.typing_until_ms.take().is_some() {
            out.send_quietly(Command::Typing { conversation: self.conversation, on: false });
        }
    }

    /// Stores the text of the field, as the edited text during an edit and as the draft otherwise. The view is not
    /// updated.
    pub(super) fn set_text(&mut self, text: &str) {
        match &mut self.mode {
            Composing::Edit(_, edited) | Composing::EditUnsent(_, edited) => *edited = text.into(),
            Composing::New | Composing::Reply(_) => self.text = text.into(),
        }
    }

    /// Tells the view to replace the field's content with the stored text, and to put the caret at its end.
    pub(super) fn show_text(&mut self, out: &mut Output) {
        self.bytes_after_caret = 0;
        self.completer.close();
        if self.is_shown {
            out.push(Cmd::Write { conversation: self.conversation, text: self.text().to_owned() });
        }
    }

    /// Inserts the candidate of the completion list with this index, or else the selected or first one.
    pub(super) fn complete(&mut self, index: Option<usize>, out: &mut Output) {
        let text = self.text().to_owned();
        if let Some(replacement) = self.completer.choose(index, &text) {
            self.replace(replacement, out);
        }
    }

    fn replace(&mut self, replacement: Replacement, out: &mut Output) {
        let Replacement { range: Range { start, end }, text: inserted, user } = replacement;
        let (Some(before), Some(after)) = (self.text().get(..start), self.text().get(end..)) else { return };
        let bytes_after_caret = after.len();
        let text = [before, &inserted, after].concat();
        self.set_text(&text);
        self.chosen.extend(user);
        self.show_text_with_caret(bytes_after_caret, out);
    }

    fn show_text_with_caret(&mut self, bytes_after_caret: usize, out: &mut Output) {
        self.show_text(out);
        self.bytes_after_caret = bytes_after_caret;
        if self.is_shown {
            out.push(Cmd::Caret(self.text().len().saturating_sub(bytes_after_caret)));
        }
    }

    /// Returns the text of a message that could not be sent to the field. It is inserted after earlier returned texts,
    /// and before whatever the user has typed since, so that a sentence in progress is not split.
    pub(super) fn take_back_text(&mut self, text: &str, out: &mut Output) {
        if text.is_empty() {
            return;
        }
        let (earlier, typed_since) = match self.text.strip_prefix(&*self.returned) {
            Some(rest) => (&*self.returned, rest),
            None => ("", &*self.text),
        };
        // The text always ends with a line feed, so that whatever the user types next begins on a new line.
        let returned = format!("{earlier}{text}\n");
        self.text = format!("{returned}{typed_since}").into();
        self.returned = returned.into();
        if !self.is_editing() {
            self.show_text_with_caret(self.bytes_after_caret, out);
        }
    }

    /// Appends a text to the draft, on a new line.
    pub(super) fn append_text(&mut self, text: &str, out: &mut Output) {
        if text.is_empty() {
            return;
        }
        self.text = join_lines([self.text.trim_end(), text]).into();
        if !self.is_editing() {
            self.show_text(out);
        }
    }

    /// Replaces the content with a draft that the driver has stored.
    pub(super) fn load(&mut self, draft: &Draft, out: &mut Output) {
        let previous_text = self.text().to_owned();
        self.text = draft.text.clone();
        self.mode = draft.state.composing.clone();
        self.hidden_reply_to = draft.state.hidden_reply_to;
        self.chosen = draft.state.chosen.clone();
        self.files.replace_drafted(Staging::restored(draft.state.files.clone()));
        self.stored = Some(draft.clone());
        if self.text() != previous_text {
            self.show_text(out);
        }
    }

    /// Switches between a new message, a reply and an edit. If that would discard a modified edit, it asks the user
    /// first.
    pub(super) fn request_mode(&mut self, mode: Composing, model: &Model, out: &mut Output) {
        match (&self.mode, &mode) {
            (Composing::Edit(current, _), Composing::Edit(wanted, _))
            | (Composing::EditUnsent(current, _), Composing::EditUnsent(wanted, _))
                if current == wanted =>
            {
                out.push(Cmd::FocusComposer)
            }
            (Composing::Edit(number, edited), _) if self.editable_text(*number, model).as_ref() != Some(edited) => {
                out.act(Action::Ask(Question::DiscardEdit(mode)));
            }
            (Composing::EditUnsent(key, edited), _) if unsent_text(model, *key) != Some(edited) => {
                out.act(Action::Ask(Question::DiscardEdit(mode)));
            }
            _ => self.set_mode(mode, model, out),
        }
    }

    /// Switches between a new message, a reply and an edit without asking, and updates the field.
    pub(super) fn set_mode(&mut self, mode: Composing, model: &Model, out: &mut Output) {
        let reply_to = self.reply_to().filter(|_| !self.text.is_empty() || !self.files.is_empty());
        let root = self.thread.as_ref().map(|thread| thread.root);
        self.hidden_reply_to = reply_to.filter(|_| mode.edited().is_some());
        self.mode = match (mode, reply_to) {
            (Composing::New, Some(number)) if self.is_editing() && root != reply_to => Composing::Reply(number),
            (mode, _) => mode,
        };
        self.show_text(out);
        out.push(Cmd::FocusComposer);
        let Composing::Edit(number, _) = self.mode else { return };
        out.push(Cmd::Reveal(number));
        let pending = model.pending_edit(self.conversation, number).map(|(_, mentions)| mentions);
        let stored =
            messages::find(model, self.conversation, number).map(|it| it.details().references.mentions.clone());
        self.chosen.extend(pending.or(stored).unwrap_or_default());
    }

    /// Follows the conversation into the thread of the message `root`, or with `None` out of a thread.
    pub(super) fn follow_thread(&mut self, root: Option<u64>) {
        if self.thread.as_ref().map(|thread| thread.root) == root {
            return;
        }
        self.mode = self.mode_outside_thread();
        self.thread = root.map(|root| {
            // A draft that already replies to the original belongs to this thread.
            if self.mode == Composing::Reply(root) {
                self.mode = Composing::New;
                return InThread::new(root);
            }
            InThread { root, text_before: self.text.clone(), had_files: !self.files.is_empty() }
        });
    }

    /// Turns everything in the composer into a plain draft, because the messages that it refers to no longer exist. Waiting
    /// messages and the text of an edit become part of that draft.
    pub(super) fn reduce_to_draft(&mut self, out: &mut Output) {
        self.take_back_waiting(out);
        self.thread = None;
        self.hidden_reply_to = None;
        if let Some(edited) = std::mem::take(&mut self.mode).edited() {
            self.append_text(edited, out);
        }
        self.chosen.clear();
    }

    /// Begins to edit one of the user's messages.
    pub(super) fn begin_edit(&mut self, number: u64, model: &Model, out: &mut Output) {
        if let Some(text) = self.editable_text(number, model) {
            self.request_mode(Composing::Edit(number, text), model, out);
        }
    }

    /// The initial text for editing a message: its caption, including any edit that is still in the outbox. `None` if
    /// the message is not in memory.
    fn editable_text(&self, number: u64, model: &Model) -> Option<Text> {
        let message = messages::find(model, self.conversation, number)?;
        let pending = model.pending_edit(self.conversation, number).map(|(text, _)| text);
        Some(message.caption_in(pending.unwrap_or(&message.text)).into())
    }

    /// Copies an unsent message into the field. Returns false if the outbox has no such message.
    pub(super) fn rewrite(&mut self, key: u64, model: &Model, out: &mut Output) -> bool {
        let write = model.outbox.get(&key).map(|outgoing| &outgoing.write);
        let Some(Write::Send { text, references, .. }) = write else { return false };
        self.chosen.extend(&references.mentions);
        self.append_text(text, out);
        let cleared = model.conversations.get(&self.conversation).map_or(0, |found| found.cleared);
        let mode = if references.reply_to > cleared { Composing::Reply(references.reply_to) } else { Composing::New };
        self.request_mode(mode, model, out);
        true
    }

    /// The number of the user's last message, which the Up arrow edits in an empty field; `None` if there is none.
    pub fn last_editable(&self, model: &Model) -> Option<u64> {
        // While a later message is being sent, the user does not mean an older one.
        if self.mode != Composing::New || self.is_sending(model) {
            return None;
        }
        let mut messages = model.conversations.get(&self.conversation)?.messages.values();
        let last = messages.rfind(|message| message.sender == model.me() && !message.deleted)?;
        // In a thread, Up must not edit a message that the thread hides.
        let is_in = |thread: &InThread| last.details().first_of_thread().unwrap_or(last.number) == thread.root;
        let is_shown = self.thread.as_ref().is_none_or(is_in);
        let is_call = calls::entry_of(model, self.conversation, last).is_some();
        (is_shown && !is_call && rooms::may_edit(model, self.conversation, last)).then_some(last.number)
    }

    /// Whether the user has sent a message that the conversation does not show as stored yet.
    fn is_sending(&self, model: &Model) -> bool {
        let is_with_driver = self.writes.purposes().any(|pending| matches!(pending, Pending::Message(_)));
        is_with_driver || !self.waiting.is_empty() || model.outgoing(self.conversation).next().is_some()
    }

    /// Whether the field is empty, and a message is being sent that can be expected to be stored soon. An edit can wait for
    /// such a message. Without a connection, the edit would open much later and surprise the user.
    pub(in crate::app) fn may_await_edit(&self, model: &Model) -> bool {
        let has_refused = model.outgoing(self.conversation).any(|it| matches!(it.state, WriteState::Refused(_)));
        self.is_field_unused() && self.is_sending(model) && !has_refused && model.link.has_majority()
    }

    fn is_field_unused(&self) -> bool {
        self.mode == Composing::New && self.text.is_empty()
    }

    /// Begins the edit that [`Compose::EditWhenStored`](crate::app::Compose::EditWhenStored) has asked for, once the message
    /// is stored. The request is dropped if the user has typed since, or if the message cannot be stored now.
    pub(super) fn poll_awaited_edit(&mut self, model: &Model, out: &mut Output) {
        if !self.awaits_edit || self.may_await_edit(model) {
            return;
        }
        self.awaits_edit = false;
        if self.is_field_unused()
            && let Some(number) = self.last_editable(model)
        {
            self.begin_edit(number, model, out);
        }
    }
}
