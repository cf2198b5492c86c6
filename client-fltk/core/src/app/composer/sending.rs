//! Sending messages. The content of a message and its order in the conversation are fixed when the user presses Enter.
//!
//! A message goes to the driver once its attachments have been read and its recipient is confirmed. Until then it waits
//! in the composer, and so do all later messages.

use std::mem::take;

use super::recipient::{Check, Finding, RecipientCheck, Verdict};
use super::state::{Body, Composer, Effect, InThread, Pending, Submitted};
use super::text::{split_into_messages, trimmed};
use crate::admin::Setting;
use crate::app::base::{Action, Cmd, Outcome, Output, Question, Reply, Task};
use crate::app::context::Context;
use crate::app::describe::messages;
use crate::app::files::{PrepareError, Staging};
use crate::app::strings;
use crate::command::{Answer, Command, Failure};
use crate::mentions;
use crate::model::{Composing, Model, Outgoing, Prepared, References, Target, Write, WriteState};
use crate::sanitize::isolated;
use crate::terminal;

/// Longest text that is sent as the caption of attachments, in bytes. The rest of the request is reserved for the
/// attachments, their descriptions, and the lines that stand for them in the text.
const CAPTION_BYTES_MAX: usize = 48 << 10;

impl Composer {
    /// Handles Enter. `text` is what the field contained; the view has already emptied it. A long text is split into
    /// several messages.
    pub(super) fn send(&mut self, text: &str, cx: Context<'_>, out: &mut Output) {
        // What is copied from a terminal or its log may have colour codes, which no message may contain.
        let without_codes = text.contains(terminal::ESCAPE).then(|| terminal::stripped(text));
        let wanted = trimmed(without_codes.as_deref().unwrap_or(text));
        if wanted.is_empty() && !self.may_be_empty(cx.model) {
            return;
        }
        self.completer.close();
        // Only new messages can queue up behind a recipient check. An edit stays in the field until the check has
        // finished.
        let is_in_flight = self.is_edited_message_in_flight(cx.model);
        if is_in_flight {
            out.notice(strings::STILL_BEING_SENT.tr());
        }
        let is_too_soon = is_in_flight || (self.is_editing() && self.is_checking_recipient(cx.model));
        if is_too_soon || self.check_enter(wanted, cx.now_ms) == Verdict::KeepInField {
            // The line feed keeps whatever the user types next apart from this text.
            self.set_text(&format!("{wanted}\n"));
            return self.show_text(out);
        }
        match self.mode {
            Composing::Edit(number, _) => return self.send_edit(number, wanted, cx.model, out),
            Composing::EditUnsent(key, _) => return self.send_unsent_edit(key, wanted, cx.model, out),
            Composing::New | Composing::Reply(_) => {}
        }
        self.set_text(wanted);
        self.submit(Body::Text, cx, out);
    }

    fn check_enter(&mut self, text: &str, now_ms: u64) -> Verdict {
        self.recipient.as_mut().map_or(Verdict::Send, |check| check.handle_enter(text, now_ms))
    }

    fn send_edit(&mut self, number: u64, caption: &str, model: &Model, out: &mut Output) {
        let mentions = mentions::find(model, self.conversation, caption, &take(&mut self.chosen));
        let message = messages::find(model, self.conversation, number);
        let text = message.map_or_else(|| caption.to_owned(), |message| message.with_caption(caption));
        self.write(Command::edit(self.conversation, number, &text, mentions), Pending::Edit(caption.into()), out);
        self.set_mode(Composing::New, model, out);
    }

    /// Appends the message in the field to the waiting messages, and sends those that are ready.
    fn submit(&mut self, body: Body, cx: Context<'_>, out: &mut Output) {
        let reply_to = match take(&mut self.mode) {
            Composing::Reply(number) => Some(number),
            _ => self.thread.as_ref().map(|thread| thread.root),
        };
        self.waiting.push(Submitted {
            text: take(&mut self.text),
            body,
            reply_to,
            is_in_thread: self.thread.is_some(),
            chosen: take(&mut self.chosen),
            files: take(&mut self.files),
        });
        if let Some(thread) = &mut self.thread {
            *thread = InThread::new(thread.root);
        }
        self.bytes_after_caret = 0;
        self.stop_typing(out);
        self.flush(cx.model, out);
        out.push(Cmd::ShowNewest);
    }

    /// Sends the waiting messages to the driver in order, and stops at the first whose attachments are still being
    /// read. Sends nothing during a recipient check.
    pub(super) fn flush(&mut self, model: &Model, out: &mut Output) {
        if self.is_checking_recipient(model) {
            return;
        }
        let ready = self.waiting.iter().take_while(|message| message.files.are_read()).count();
        for message in Vec::from_iter(self.waiting.drain(..ready)) {
            self.queue(message, model, out);
        }
    }

    /// Starts a recipient check for `name`, the search text with which the user opened this conversation. It replaces
    /// any earlier check.
    pub(super) fn check_name(&mut self, name: &str, model: &Model, out: &mut Output) {
        if self.is_checking_recipient(model) && !self.waiting.is_empty() {
            // Messages are waiting for the check of a different name. A good result for the new name must not release
            // them, so they return to the field and the user decides.
            self.take_back_waiting(out);
            self.recipient = Some(RecipientCheck::in_doubt(name));
        } else {
            self.recipient = Some(RecipientCheck::start(Check::NoBetterMatch, name, out));
        }
    }

    /// Whether messages must wait for a recipient check.
    ///
    /// Messages to a typed user name do not wait while the cluster is unreachable. They are addressed to exactly that
    /// name, so they cannot reach the wrong person.
    pub(super) fn is_checking_recipient(&self, model: &Model) -> bool {
        let check = self.recipient.as_ref().filter(|check| check.is_asking());
        check.is_some_and(|check| check.kind == Check::NoBetterMatch || model.link.has_majority())
    }

    fn queue(&mut self, mut message: Submitted, model: &Model, out: &mut Output) {
        let mut files = message.files.take(out);
        let mut parts = if message.body == Body::File { Vec::new() } else { split_into_messages(&message.text) };
        if !files.is_empty() && parts.first().is_none_or(|first| first.len() > CAPTION_BYTES_MAX) {
            parts.insert(0, "");
        }
        for part in parts {
            let reply_to = if message.is_in_thread { message.reply_to } else { message.reply_to.take() };
            let references = References {
                reply_to: reply_to.unwrap_or(0),
                mentions: mentions::find(model, self.conversation, part, &message.chosen),
                files: take(&mut files),
                ..References::default()
            };
            let restored = references.files.iter().map(|file| (Prepared { file: file.clone(), cleaned: None }, false));
            let copy =
                Submitted { text: part.into(), reply_to, files: Staging::restored(restored), ..Default::default() };
            let write = Write::Send { to: model.target(self.conversation), text: part.into(), references };
            self.write(Command::Write(write), Pending::Message(copy), out);
        }
    }

    pub(super) fn write(&mut self, command: Command, pending: Pending, out: &mut Output) {
        self.has_written_since_save = true;
        self.writes.add(command, pending, out);
    }

    /// Returns a message to the field, because it cannot be sent as it is.
    fn take_back(&mut self, message: Submitted, out: &mut Output) {
        // Nothing is left of a message whose only file was unreadable, and the next message is not meant as its reply.
        if message.text.is_empty() && message.files.is_empty() {
            return;
        }
        if let (Some(number), Composing::New) = (message.reply_to, &self.mode) {
            self.mode = Composing::Reply(number);
        }
        self.chosen.extend(message.chosen);
        self.files.prepend(message.files);
        self.take_back_text(&message.text, out);
    }

    pub(super) fn take_back_waiting(&mut self, out: &mut Output) {
        for message in take(&mut self.waiting) {
            self.take_back(message, out);
        }
    }

    /// Moves refused text messages from the outbox back into the field, if they were addressed to a typed user name.
    /// Such messages were queued offline, before the name could be checked.
    pub(super) fn take_back_refused_texts(&mut self, model: &Model, out: &mut Output) {
        for outgoing in model.outgoing(self.conversation) {
            if let Write::Send { to: Target::Username(_), text, references } = &outgoing.write
                && matches!(outgoing.state, WriteState::Refused(_))
                && references.files.is_empty()
            {
                self.take_back_text(text, out);
                out.send(Command::Discard { key: outgoing.key });
            }
        }
    }

    /// Asks the user whether to send an oversized text as a file. If the cluster does not allow files, it offers
    /// several messages instead.
    pub(super) fn ask_about_long_text(&self, cx: Context<'_>, out: &mut Output) {
        if self.is_editing() {
            return out.notice(strings::EDIT_TOO_LONG.tr());
        }
        let are_files_allowed = cx.policy().is_some_and(|policy| policy.value(Setting::FileMaxMb) > 0);
        let question = if are_files_allowed {
            Question::SendAsFile
        } else {
            Question::SendInParts(split_into_messages(&self.text).len())
        };
        out.act(Action::Ask(question));
    }

    /// Sends the long text that is still in the field, in several messages.
    pub(super) fn send_in_parts(&mut self, cx: Context<'_>, out: &mut Output) {
        let text = self.text.clone();
        self.send(&text, cx, out);
        self.show_text(out);
    }

    /// Sends the long text that is still in the field, as a file.
    pub(super) fn send_as_file(&mut self, cx: Context<'_>, out: &mut Output) {
        if self.check_enter(&self.text.clone(), cx.now_ms) == Verdict::KeepInField {
            return;
        }
        let source = out.new_id();
        out.push(Cmd::Files(Task::Keep(source, self.text.clone())));
        if self.files.add(source, strings::TEXT_FILE_NAME, self.text.len() as u64, cx.policy(), out) {
            self.submit(Body::File, cx, out);
            self.show_text(out);
        }
    }

    /// Sends a message that the user typed and ended with Enter while the conversation was still being opened. The text
    /// in the field is not affected.
    pub(super) fn send_typed_ahead(&mut self, text: &str, model: &Model, out: &mut Output) {
        self.waiting.push(Submitted { text: trimmed(text).into(), ..Submitted::default() });
        self.flush(model, out);
    }

    /// Handles the result of reading an attachment. A waiting message returns to the field if its file is unreadable.
    pub(super) fn handle_prepared(
        &mut self,
        source: u64,
        outcome: Result<Box<Prepared>, PrepareError>,
        model: &Model,
        out: &mut Output,
    ) {
        let Some(index) = self.waiting.iter().position(|message| message.files.has(source)) else {
            self.files.handle_prepared(source, outcome, out);
            return;
        };
        if !self.waiting[index].files.handle_prepared(source, outcome, out) {
            let message = self.waiting.remove(index);
            self.take_back(message, out);
        }
        self.flush(model, out);
    }

    /// Removes an attachment. If that leaves a waiting message without attachments, its caption returns to the field.
    pub(super) fn remove_file(&mut self, source: u64, model: &Model, out: &mut Output) {
        let Some(index) = self.waiting.iter().position(|message| message.files.has(source)) else {
            return self.files.remove(source, out);
        };
        let message = &mut self.waiting[index];
        message.files.remove(source, out);
        if message.files.is_empty() || message.body == Body::File {
            let message = self.waiting.remove(index);
            self.take_back(message, out);
        }
        self.flush(model, out);
    }

    /// Moves a message in the outbox to the end of the queue, and tries to send it again.
    pub(super) fn resend(&mut self, outgoing: &Outgoing, model: &Model, out: &mut Output) {
        let Write::Send { text, references, .. } = outgoing.write.clone() else { return };
        let write = Write::Send { to: model.target(self.conversation), text, references };
        self.write(Command::Resend { key: outgoing.key, write }, Pending::Resend, out);
    }

    /// Removes the attachment with the key `content` from the queued message with the outbox key `key`.
    pub(super) fn detach(&mut self, key: u64, content: u64, model: &Model, out: &mut Output) {
        if let Some(Write::Send { text, .. }) = model.outbox.get(&key).map(|outgoing| &outgoing.write) {
            self.write(Command::Detach { key, content }, Pending::Detach(text.clone()), out);
        }
    }

    /// Reorders the unsent messages, so that plain texts no longer wait for earlier files to be read or uploaded.
    pub(super) fn send_texts_first(&mut self, model: &Model, out: &mut Output) {
        self.waiting.sort_by_key(|message| !message.files.is_empty());
        self.flush(model, out);
        for uploading in model.outgoing(self.conversation).filter(|outgoing| outgoing.is_uploading()) {
            self.resend(uploading, model, out);
        }
    }

    /// Returns the text of a refused edit to the field, and shows the reason. A refusal can be reported more than once
    /// (by a delta, by the reply, and through the draft of another tab), so a text that is already there is not added
    /// again.
    pub(super) fn take_back_edit(&mut self, text: &str, why: &str, out: &mut Output) {
        if !self.text.contains(&format!("{text}\n")) {
            self.take_back_text(text, out);
        }
        out.notice(strings::error(why));
    }

    /// Claims a reply if it answers one of this composer's requests. Returns `None` if the draft needs no attention.
    pub(super) fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) -> Option<Effect> {
        self.completer.handle_reply(reply, cx.model, out);
        self.membership.handle_reply(reply);
        if let Some(finding) =
            self.recipient.as_mut().and_then(|check| check.handle_reply(reply, self.conversation, cx.model))
        {
            self.handle_finding(finding, cx.model, out);
            return Some(Effect::Changed);
        }
        if let Some((pending, outcome)) = self.writes.claim(reply) {
            return Some(self.handle_written(pending, outcome, cx.model, out));
        }

        if self.save.claim(reply)?.is_ok() {
            self.failed_saves = 0;
            return None;
        }
        self.stored = None;
        self.failed_saves = self.failed_saves.saturating_add(1);
        Some(Effect::SaveFailed)
    }

    fn handle_finding(&mut self, finding: Finding, model: &Model, out: &mut Output) {
        match finding {
            Finding::Person(person) => out.act(Action::Identify(self.conversation, Box::new(person))),
            Finding::NoDoubt => self.flush(model, out),
            Finding::Doubt { instead, .. } => {
                let is_untouched = self.has_focus && !self.has_content();
                if let Some(destination) = instead.filter(|_| is_untouched) {
                    out.act(Action::Replace { conversation: self.conversation, destination });
                }
                if !self.is_shown && !self.waiting.is_empty() {
                    out.notice(strings::kept_as_draft(&isolated(&model.title(self.conversation))));
                }
                self.take_back_waiting(out);
            }
        }
    }

    fn handle_written(&mut self, pending: Pending, outcome: Outcome, model: &Model, out: &mut Output) -> Effect {
        match (pending, outcome) {
            // The caption of a message that has lost its last file is not sent by itself.
            (Pending::Detach(caption), Ok(Answer::Count(0))) => self.take_back_text(&caption, out),
            // Nothing to report. An unknown outcome means that the driver was restarted, and the outbox then shows the
            // state of the write.
            (_, Ok(_) | Err(Failure::Cancelled | Failure::Unknown)) | (Pending::Resend, Err(Failure::TooLate)) => {}
            (Pending::ResendEdited(_), Err(Failure::Refused(_))) => {}
            (Pending::Edit(text) | Pending::ResendEdited(text), Err(failure)) => {
                self.take_back_edit(&text, &strings::failure(&failure), out)
            }
            // With these failures, the message never entered the outbox.
            (Pending::Message(message), Err(Failure::Busy(why) | Failure::LogInNeeded(why) | Failure::NotNow(why))) => {
                self.take_back(message, out);
                out.notice(strings::error(&why));
                return Effect::MessageReturned;
            }
            // No notice is needed: the bar above the field already says that nobody has this user name.
            (_, Err(Failure::Refused(_))) if self.is_shown && model.unconfirmed_name(self.conversation).is_some() => {}
            // No notice is needed: a room shows the reason for as long as it contains the refused message.
            (_, Err(Failure::Refused(_))) if model.room(self.conversation).is_some() => {}
            (_, Err(failure)) => out.notice(strings::notice(&failure)),
        }
        Effect::Changed
    }

    /// Moves the text, attachments and waiting messages of `other` into this composer.
    pub(super) fn absorb(&mut self, other: &mut Self, out: &mut Output) {
        self.waiting.append(&mut other.waiting);
        self.chosen.append(&mut other.chosen);
        self.files.prepend(take(&mut other.files));
        let text = take(&mut other.text);
        self.append_text(&text, out);
    }
}
