//! The collection of all composers of a login. It routes inputs and replies to them, and saves their drafts.
//!
//! Saving is debounced, because people type faster than disks write. A draft is saved at once when the field loses focus,
//! and when a message leaves it.

use std::collections::BTreeMap;

use wire::v2::Request;

use super::recipient::{Check, RecipientCheck};
use super::state::{Composer, Effect};
use crate::app::base::{Action, Cmd, Compose, Destination, Output, Reply, TypeAhead};
use crate::app::context::Context;
use crate::app::files::{PrepareError, Staging};
use crate::app::strings;
use crate::command::Command;
use crate::model::{Composing, Contact, Delta, Draft, Model, Prepared, Renumbered, Summary, Write, WriteState};

/// Delay between a change to a draft and its save, in milliseconds. A crash loses at most this much typing.
pub(in crate::app) const SAVE_AFTER_MS: u64 = 300;

/// Longest delay before a failed save is retried. The delay starts at [`SAVE_AFTER_MS`], and doubles with each failure.
const RETRY_DELAY_MS_MAX: u64 = 30_000;

/// Number of consecutive failed saves at which the user is warned. A single failure usually means that the driver's queue
/// was full for a moment.
const FAILED_SAVES_BEFORE_WARNING: u32 = 3;

/// An action of the user in the composer's input field. In each variant, `conversation` is the id that the last
/// [`Cmd::Write`] gave to the view.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// The text in the field has changed.
    Typed {
        /// Id of the conversation.
        conversation: u64,
        /// The whole text.
        text: String,
        /// Position of the caret, in bytes.
        caret: usize,
    },
    /// The user has pressed Enter. The view has already emptied the field, and passes its text here.
    Send {
        /// Id of the conversation.
        conversation: u64,
        /// The whole text.
        text: String,
    },
    /// The user has pressed Enter on a text that is too long for one message. The view leaves the text in the field.
    /// The value is the id of the conversation.
    SendLong(u64),
    /// The user has tried to insert a text that would make the field exceed
    /// [`FIELD_BYTES_MAX`](super::FIELD_BYTES_MAX).
    TooLong,
    /// The field has lost focus, or the window was closed. All drafts are then saved at once.
    Left,
    /// Ends a reply or an edit without sending it.
    Cancel,
    /// Moves the selection in the completion list down by this number of rows, or up if it is negative.
    StepCompletion(i32),
    /// Inserts the completion candidate with this index. `None` inserts the selected candidate, or the first if none is
    /// selected.
    Complete(Option<usize>),
}

#[derive(Debug, Default)]
pub(in crate::app) struct Composers {
    by_conversation: BTreeMap<u64, Composer>,
    /// Maps the local id of a provisional conversation to the id that has replaced it. Inputs from the view may still
    /// carry the old id.
    renumbered: BTreeMap<u64, u64>,
    /// When the drafts that have changed must be saved, in Unix milliseconds.
    save_at_ms: Option<u64>,
    /// When to retry a save that has failed, in Unix milliseconds.
    retry_at_ms: Option<u64>,
}

impl Composers {
    pub(in crate::app) fn get(&self, conversation: u64) -> Option<&Composer> {
        self.by_conversation.get(&conversation)
    }

    /// The composer of the open conversation.
    pub(in crate::app) fn shown(&self) -> Option<&Composer> {
        self.by_conversation.values().find(|composer| composer.is_shown)
    }

    /// Translates the id of a provisional conversation that has been renumbered. Any other id is returned unchanged.
    pub(in crate::app) fn current_id(&self, conversation: u64) -> u64 {
        let ids = std::iter::successors(Some(conversation), |id| self.renumbered.get(id).copied());
        ids.last().unwrap_or(conversation)
    }

    /// Returns the composer of a conversation for modification, creating it if necessary, and schedules a save of the
    /// drafts.
    fn for_change(&mut self, conversation: u64, now_ms: u64) -> &mut Composer {
        self.save_at_ms.get_or_insert(now_ms + SAVE_AFTER_MS);
        let conversation = self.current_id(conversation);
        self.by_conversation.entry(conversation).or_insert_with(|| Composer::new(conversation))
    }

    fn shown_for_change(&mut self, now_ms: u64) -> Option<&mut Composer> {
        let conversation = self.shown()?.conversation;
        Some(self.for_change(conversation, now_ms))
    }

    fn with_shown(&mut self, now_ms: u64, change: impl FnOnce(&mut Composer)) {
        if let Some(shown) = self.shown_for_change(now_ms) {
            change(shown);
        }
    }

    /// Makes the composer of a conversation the visible one, and hides the composer that was visible before.
    pub(in crate::app) fn show(&mut self, conversation: u64, model: &Model, out: &mut Output) {
        self.hide(model, out);
        // A provisional id is derived from the typed name. If the user enters that name again, it may now belong to
        // somebody else, so the old translation must not apply.
        self.renumbered.remove(&conversation);
        let composer = self.by_conversation.entry(conversation).or_insert_with(|| Composer::new(conversation));
        composer.is_shown = true;
        composer.has_focus = true;
        composer.show_text(out);
        if let Some(name) = model.unconfirmed_name(conversation).filter(|_| composer.recipient.is_none()) {
            composer.recipient = Some(RecipientCheck::start(Check::Exists, name, out));
        }
    }

    /// Hides the visible composer, and saves its content as a draft.
    pub(in crate::app) fn hide(&mut self, model: &Model, out: &mut Output) {
        let Some(composer) = self.by_conversation.values_mut().find(|composer| composer.is_shown) else { return };
        composer.is_shown = false;
        composer.follow_thread(None);
        composer.blur();
        composer.completer.close();
        composer.stop_typing(out);
        composer.recipient.take_if(|check| !check.is_asking());
        self.save(model, out);
    }

    pub(in crate::app) fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        match input {
            // The input was meant for a conversation that no longer exists, for example because the user has logged
            // out.
            Input::Typed { conversation, .. } | Input::Send { conversation, .. }
                if !self.exists(conversation, cx.model) => {}
            Input::Typed { conversation, text, caret } => {
                self.for_change(conversation, cx.now_ms).handle_typed(&text, caret, cx, out);
            }
            Input::Send { conversation, text } => self.send(conversation, &text, cx, out),
            Input::SendLong(conversation) => {
                if let Some(composer) = self.shown().filter(|shown| shown.conversation == self.current_id(conversation))
                {
                    composer.ask_about_long_text(cx, out);
                }
            }
            Input::TooLong => out.notice(strings::PASTE_TOO_LONG.tr()),
            Input::Left => {
                self.by_conversation.values_mut().for_each(Composer::blur);
                self.save(cx.model, out);
            }
            Input::Cancel => self.with_shown(cx.now_ms, |shown| shown.request_mode(Composing::New, cx.model, out)),
            Input::StepCompletion(rows) => self.with_shown(cx.now_ms, |shown| shown.completer.step(rows)),
            Input::Complete(index) => self.with_shown(cx.now_ms, |shown| shown.complete(index, out)),
        }
    }

    fn exists(&self, conversation: u64, model: &Model) -> bool {
        let id = self.current_id(conversation);
        self.by_conversation.contains_key(&id) || model.conversations.contains_key(&id)
    }

    fn send(&mut self, conversation: u64, text: &str, cx: Context<'_>, out: &mut Output) {
        let composer = self.for_change(conversation, cx.now_ms);
        if !composer.is_shown {
            // The user pressed Enter just after switching conversations, so the intended recipient is unclear. The text
            // is kept as a draft of the conversation in which it was typed.
            return composer.set_text(text);
        }
        composer.send(text, cx, out);
        // The draft is cleared only after the message was sent to the driver. After a crash in between, the text may be
        // on disk twice, but is never missing.
        self.save(cx.model, out);
    }

    /// Puts a text back into the field after an Enter that must not send it. The view has already emptied the field.
    pub(in crate::app) fn put_back(&mut self, conversation: u64, text: &str, now_ms: u64, out: &mut Output) {
        let composer = self.for_change(conversation, now_ms);
        composer.set_text(text);
        composer.show_text(out);
    }

    /// Applies a request from outside the field, such as a menu item or a page of the panel, to the visible composer.
    pub(in crate::app) fn compose(&mut self, change: Compose, cx: Context<'_>, out: &mut Output) {
        let model = cx.model;
        let Some(composer) = self.shown_for_change(cx.now_ms) else { return };
        match change {
            Compose::Reply(number) => composer.request_mode(Composing::Reply(number), model, out),
            Compose::Edit(number) => composer.begin_edit(number, model, out),
            Compose::EditUnsent(key) => composer.begin_unsent_edit(key, model, out),
            Compose::EditWhenStored => composer.awaits_edit = true,
            Compose::Insert(text) => out.push(Cmd::Insert(text)),
            Compose::Rewrite(key) => {
                if composer.rewrite(key, model, out) {
                    self.save(model, out);
                    out.send(Command::Discard { key });
                }
            }
            Compose::Resend(key) => {
                if let Some(outgoing) = model.outbox.get(&key) {
                    composer.resend(outgoing, model, out);
                    out.push(Cmd::ShowNewest);
                }
            }
            Compose::Detach { key, content } => composer.detach(key, content, model, out),
            Compose::DetachAll(key) => {
                if let Some(Write::Send { references, .. }) = model.outbox.get(&key).map(|outgoing| &outgoing.write) {
                    references.files.iter().for_each(|file| composer.detach(key, file.content.key, model, out));
                }
            }
            Compose::SendTextsFirst => composer.send_texts_first(model, out),
            Compose::WriteTo(person) => {
                composer.take_back_refused_texts(model, out);
                out.act(Action::Identify(composer.conversation, person.clone()));
                out.act(Destination::Contact(Contact::Person(*person)));
            }
            Compose::TypedAhead(TypeAhead { entered, rest }) => {
                for text in entered {
                    composer.send_typed_ahead(&text, model, out);
                }
                composer.append_text(&rest, out);
            }
        }
    }

    /// Starts to check that `name`, the search text with which the user opened this conversation, is not the name of
    /// somebody else. Messages wait for the result.
    pub(in crate::app) fn check_name(&mut self, name: &str, cx: Context<'_>, out: &mut Output) {
        self.with_shown(cx.now_ms, |shown| shown.check_name(name, cx.model, out));
    }

    /// Tells the visible composer which thread is shown, by the number of its original.
    pub(in crate::app) fn follow_thread(&mut self, root: Option<u64>) {
        if let Some(composer) = self.by_conversation.values_mut().find(|composer| composer.is_shown) {
            composer.follow_thread(root);
        }
    }

    /// Closes the completion list.
    pub(in crate::app) fn close_completion(&mut self) {
        self.by_conversation.values_mut().for_each(|composer| composer.completer.close());
    }

    /// Discards the edit in the visible composer and switches to `mode`. Called once the user has confirmed the
    /// discard.
    pub(in crate::app) fn discard_edit(&mut self, mode: Composing, cx: Context<'_>, out: &mut Output) {
        self.with_shown(cx.now_ms, |shown| shown.set_mode(mode, cx.model, out));
    }

    /// Sends the oversized text in the visible composer as several messages. Called once the user has confirmed the
    /// split.
    pub(in crate::app) fn send_in_parts(&mut self, cx: Context<'_>, out: &mut Output) {
        self.with_shown(cx.now_ms, |shown| shown.send_in_parts(cx, out));
        self.save(cx.model, out);
    }

    /// Sends the oversized text in the visible composer as a text file. Called once the user has agreed to that.
    pub(in crate::app) fn send_as_file(&mut self, cx: Context<'_>, out: &mut Output) {
        self.with_shown(cx.now_ms, |shown| shown.send_as_file(cx, out));
        self.save(cx.model, out);
    }

    /// The attachments of the message being written in the visible composer; `None` if that composer cannot take files
    /// now.
    pub(in crate::app) fn staging(&mut self, cx: Context<'_>) -> Option<&mut Staging> {
        let composer = self.shown_for_change(cx.now_ms).filter(|composer| composer.may_attach(cx.model))?;
        Some(&mut composer.files)
    }

    /// Sets the description of a picture, and returns whether a composer still has it. That need not be the visible one,
    /// because the user may save the description on the way to another conversation.
    pub(in crate::app) fn describe(&mut self, source: u64, description: &str, now_ms: u64) -> bool {
        let Some(conversation) = self.owner_of(source) else { return false };
        let composer = self.for_change(conversation, now_ms);
        let waiting = composer.waiting.iter_mut().map(|message| &mut message.files);
        waiting.chain([&mut composer.files]).any(|files| files.describe(source, description))
    }

    /// Id of the conversation to which a file is attached. `source` is the program's id for the file.
    pub(in crate::app) fn owner_of(&self, source: u64) -> Option<u64> {
        let has_file = |composer: &&Composer| composer.stagings().any(|files| files.has(source));
        self.by_conversation.values().find(has_file).map(|composer| composer.conversation)
    }

    /// Ids of all attached files that the program is still reading. Such files are not part of a saved draft yet.
    pub(in crate::app) fn unread_files(&self) -> impl Iterator<Item = u64> {
        self.by_conversation.values().flat_map(Composer::stagings).flat_map(Staging::unread)
    }

    /// Number of messages that the user has sent with Enter, but that still wait for a file to be read or a recipient
    /// to be checked.
    pub(in crate::app) fn waiting_count(&self) -> usize {
        self.by_conversation.values().map(|composer| composer.waiting.len()).sum()
    }

    /// Number of conversations in which the user has entered something and not sent it.
    pub(in crate::app) fn draft_count(&self) -> usize {
        let has_draft = |composer: &&Composer| !composer.text().is_empty() || !composer.files.is_empty();
        self.by_conversation.values().filter(has_draft).count()
    }

    pub(in crate::app) fn handle_prepared(
        &mut self,
        conversation: u64,
        source: u64,
        outcome: Result<Box<Prepared>, PrepareError>,
        cx: Context<'_>,
        out: &mut Output,
    ) {
        self.for_change(conversation, cx.now_ms).handle_prepared(source, outcome, cx.model, out);
        self.save(cx.model, out);
    }

    pub(in crate::app) fn remove_file(&mut self, conversation: u64, source: u64, cx: Context<'_>, out: &mut Output) {
        self.for_change(conversation, cx.now_ms).remove_file(source, cx.model, out);
        self.save(cx.model, out);
    }

    /// Offers a reply to all composers, and returns its effect on the composer that claims it.
    pub(in crate::app) fn handle_reply(
        &mut self,
        reply: &mut Reply,
        cx: Context<'_>,
        out: &mut Output,
    ) -> Option<Effect> {
        let was_failing = self.is_saving_failing();
        for composer in self.by_conversation.values_mut() {
            let Some(effect) = composer.handle_reply(reply, cx, out) else { continue };
            if effect == Effect::SaveFailed {
                self.retry_at_ms = Some(cx.now_ms + retry_delay_ms(composer.failed_saves));
                if composer.failed_saves == FAILED_SAVES_BEFORE_WARNING && !was_failing {
                    out.notice(strings::DRAFT_NOT_SAVED.tr());
                }
            } else {
                self.save_at_ms.get_or_insert(cx.now_ms + SAVE_AFTER_MS);
            }
            return Some(effect);
        }
        None
    }

    /// Whether the driver has repeatedly failed to store a draft, and has not stored it since.
    pub(in crate::app) fn is_saving_failing(&self) -> bool {
        self.by_conversation.values().any(|composer| composer.failed_saves >= FAILED_SAVES_BEFORE_WARNING)
    }

    /// Loads the drafts from the model of a newly started driver. Composers with unsaved changes keep their own
    /// content.
    pub(in crate::app) fn handle_started(&mut self, model: &Model, out: &mut Output) {
        let known = Vec::from_iter(self.by_conversation.keys().chain(model.drafts.keys()).copied());
        for conversation in known {
            self.adopt(conversation, model.drafts.get(&conversation).unwrap_or(&Draft::default()), model, out);
        }
    }

    /// Returns the text of each edit that `deltas` refuse to its composer.
    ///
    /// Call this before the model applies the deltas, because the outbox then drops refused edits. Waiting for the
    /// reply is not enough: an edit that was queued before a restart gets no reply.
    pub(in crate::app) fn keep_refused_edits(&mut self, deltas: &[Delta], cx: Context<'_>, out: &mut Output) {
        for delta in deltas {
            if let Delta::WriteState { key, state: WriteState::Refused(refusal), .. } = delta
                && let Some(Request::Edit(edit)) = cx.model.outbox.get(key).and_then(|it| it.write.request(0))
            {
                self.for_change(edit.conversation, cx.now_ms).take_back_edit(edit.text, &refusal.text, out);
            }
        }
    }

    /// Follows the unsent messages that are being edited. Call this before the model applies the deltas.
    pub(in crate::app) fn follow_unsent_edits(&mut self, deltas: &[Delta], cx: Context<'_>) {
        for composer in self.by_conversation.values_mut() {
            if composer.follow_unsent_edit(deltas, cx.model) {
                self.save_at_ms.get_or_insert(cx.now_ms + SAVE_AFTER_MS);
            }
        }
    }

    /// Marks the composers of the rooms that `deltas` delete. Call this before the model applies the deltas, because the
    /// model then forgets the names of those rooms.
    pub(in crate::app) fn note_deleted_rooms(&mut self, deltas: &[Delta], model: &Model, out: &mut Output) {
        for delta in deltas {
            if let Delta::Conversation(Summary { conversation, gone: true, .. }) = delta
                && let Some(composer) = self.by_conversation.get_mut(conversation)
                && let Some(room) = model.room(*conversation)
            {
                composer.deleted_room = Some(room.settings.name.clone());
                composer.reduce_to_draft(out);
            }
        }
    }

    /// Id of a deleted room whose composer still has content, if there is such a room.
    pub(in crate::app) fn deleted_room_with_content(&self) -> Option<u64> {
        let is_stranded = |composer: &&Composer| composer.deleted_room.is_some() && composer.has_content();
        self.by_conversation.values().find(is_stranded).map(|composer| composer.conversation)
    }

    /// Moves the content of a deleted room's composer into the draft of the conversation `notes`, and tells the user.
    pub(in crate::app) fn move_to_notes(&mut self, room: u64, notes: u64, cx: Context<'_>, out: &mut Output) {
        let Some(source) = self.by_conversation.get_mut(&room) else { return };
        source.reduce_to_draft(out);
        let text = std::mem::take(&mut source.text);
        let files = std::mem::take(&mut source.files);
        source.show_text(out);
        let room_name = source.deleted_room.as_deref().unwrap_or_default();
        out.act(Action::AppendNotice(strings::draft_moved_to_notes(&room_name)));

        let target = self.for_change(notes, cx.now_ms);
        target.files.prepend(files);
        target.take_back_text(text.trim_end(), out);
        self.save(cx.model, out);
    }

    /// Updates the composers after the model has applied `deltas`.
    pub(in crate::app) fn handle_changes(&mut self, deltas: &[Delta], cx: Context<'_>, out: &mut Output) {
        for delta in deltas {
            match delta {
                Delta::Draft { conversation, draft } => self.adopt(*conversation, draft, cx.model, out),
                // Messages to a typed user name wait for its lookup only while a server is reachable, so a lost
                // connection can release them.
                Delta::Link(_) if self.waiting_count() > 0 => {
                    self.by_conversation.values_mut().for_each(|composer| composer.flush(cx.model, out));
                    self.save(cx.model, out);
                }
                _ => {}
            }
        }
    }

    /// After a reconnect, repeats the recipient checks that failed for lack of a connection.
    pub(in crate::app) fn handle_connected(&mut self, out: &mut Output) {
        for check in self.by_conversation.values_mut().filter_map(|composer| composer.recipient.as_mut()) {
            check.handle_connected(out);
        }
    }

    /// Loads a stored draft, for example from another browser tab, unless the composer has unsaved changes of its own.
    fn adopt(&mut self, conversation: u64, draft: &Draft, model: &Model, out: &mut Output) {
        // The draft belongs to a provisional id, and its text was already moved to the conversation's new id.
        if self.renumbered.contains_key(&conversation) {
            return;
        }
        let composer = self.by_conversation.entry(conversation).or_insert_with(|| Composer::new(conversation));
        // The driver reports a stored draft before it answers the save. Ignoring drafts while a save is in flight
        // therefore also ignores the echo of this composer's own save.
        let is_settled = !composer.save.is_waiting() && composer.waiting.is_empty();
        if is_settled && composer.stored == Some(composer.draft(model)) {
            composer.load(draft, out);
        }
    }

    /// Moves the composer of a provisional conversation to the conversation's new id, and merges it with any composer
    /// there.
    pub(in crate::app) fn renumber(&mut self, Renumbered { from, to }: Renumbered, cx: Context<'_>, out: &mut Output) {
        self.renumbered.insert(from, to);
        self.renumbered.remove(&to);
        let Some(mut moved) = self.by_conversation.remove(&from) else { return };
        if moved.stored != Some(Draft::default()) {
            out.send_quietly(Command::Draft { conversation: from, draft: Draft::default() });
        }
        let composer = self.for_change(to, cx.now_ms);
        // The view's field is rewritten only if the merge changes its text, because rewriting resets the caret and undo
        // history.
        let was_shown = moved.is_shown;
        let shown_text = moved.text().to_owned();
        if moved.is_editing() && !composer.is_editing() {
            composer.mode = std::mem::take(&mut moved.mode);
        }
        composer.absorb(&mut moved, out);
        composer.writes.absorb(moved.writes);
        composer.has_written_since_save |= moved.has_written_since_save;
        if let Some(check) = moved.recipient.filter(|check| check.kind == Check::NoBetterMatch) {
            composer.recipient = Some(check);
        }
        if was_shown {
            composer.is_shown = true;
            composer.has_focus = moved.has_focus;
            composer.awaits_edit = moved.awaits_edit;
            composer.completer = moved.completer;
            composer.bytes_after_caret = moved.bytes_after_caret;
            if composer.text() != shown_text {
                composer.show_text(out);
            }
        }
        composer.flush(cx.model, out);
        self.save(cx.model, out);
    }

    /// Moves the text, attachments and waiting messages of the composer `from` to the composer `to`, after the user has
    /// corrected the recipient.
    pub(in crate::app) fn move_content(&mut self, from: u64, to: u64, cx: Context<'_>, out: &mut Output) {
        let Some(mut source) = self.by_conversation.remove(&from) else { return };
        source.recipient = None;
        self.for_change(to, cx.now_ms).absorb(&mut source, out);
        source.show_text(out);
        self.by_conversation.insert(from, source);
    }

    /// Drops the composer of a conversation that no longer exists, and tells the program to delete the copies of its
    /// attachments.
    pub(in crate::app) fn forget(&mut self, conversation: u64, out: &mut Output) {
        let Some(mut composer) = self.by_conversation.remove(&conversation) else { return };
        composer.files.release(out);
        composer.waiting.iter_mut().for_each(|message| message.files.release(out));
    }

    /// Drops all composers, because the login has ended.
    pub(in crate::app) fn close(mut self, out: &mut Output) {
        while let Some(&conversation) = self.by_conversation.keys().next() {
            self.forget(conversation, out);
        }
    }

    /// Handles a restore or rollback of the cluster. Conversation ids and message numbers may be reused afterwards, so
    /// waiting messages, replies and edits all become plain drafts.
    pub(in crate::app) fn handle_orphaned(&mut self, now_ms: u64, out: &mut Output) {
        for composer in self.by_conversation.values_mut() {
            composer.reduce_to_draft(out);
        }
        self.save_at_ms.get_or_insert(now_ms + SAVE_AFTER_MS);
    }

    /// Sends all drafts that have changed to the driver.
    pub(in crate::app) fn save(&mut self, model: &Model, out: &mut Output) {
        self.save_at_ms = None;
        self.retry_at_ms = None;
        for (&conversation, composer) in &mut self.by_conversation {
            let draft = composer.draft(model);
            if composer.stored.as_ref() != Some(&draft) {
                composer.stored = Some(draft.clone());
                composer.has_written_since_save = false;
                composer.save.ask(Command::Draft { conversation, draft }, out);
            }
        }
        self.by_conversation.retain(|_, composer| !composer.is_unused());
    }

    /// Like [`Composers::save`], but also saves an unchanged draft if its composer has an unanswered write.
    ///
    /// The answer to a write has to wait for a server, but the driver rejects a write at once, and it handles commands in
    /// order. So the answer to a later save proves that the write is either in the outbox or back in its composer.
    pub(in crate::app) fn save_before_exit(&mut self, model: &Model, out: &mut Output) {
        for composer in self.by_conversation.values_mut() {
            if composer.has_written_since_save && composer.writes.is_waiting() {
                composer.stored = None;
            }
        }
        self.save(model, out);
    }

    /// Whether the driver has yet to answer the save of a draft.
    pub(in crate::app) fn is_saving(&self) -> bool {
        self.by_conversation.values().any(|composer| composer.save.is_waiting())
    }

    /// Runs after every input. It opens an awaited edit, checks that mentioned people are in the room, and saves the
    /// drafts if a save is due.
    pub(in crate::app) fn poll(&mut self, cx: Context<'_>, out: &mut Output) {
        if let Some(composer) = self.by_conversation.values_mut().find(|composer| composer.is_shown) {
            composer.end_stranded_edit(cx.model, out);
            composer.poll_awaited_edit(cx.model, out);
            let mut membership = std::mem::take(&mut composer.membership);
            // A name that is still being completed is not a mention yet.
            let text = if composer.completion().is_some() { "" } else { composer.text() };
            membership.follow(composer.conversation, text, &composer.chosen, cx.model, out);
            composer.membership = membership;
        }
        if is_due(self.save_at_ms, SAVE_AFTER_MS, cx.now_ms) || is_due(self.retry_at_ms, RETRY_DELAY_MS_MAX, cx.now_ms)
        {
            self.save(cx.model, out);
        }
    }

    /// When [`Composers::poll`] has drafts to save, in Unix milliseconds.
    pub(in crate::app) fn poll_timeout(&self) -> Option<u64> {
        self.save_at_ms.into_iter().chain(self.retry_at_ms).min()
    }
}

/// Exponential backoff: the delay before the next attempt, after `failed_saves` consecutive failures.
fn retry_delay_ms(failed_saves: u32) -> u64 {
    let factor = 2_u64.saturating_pow(failed_saves.saturating_sub(1));
    SAVE_AFTER_MS.saturating_mul(factor).min(RETRY_DELAY_MS_MAX)
}

/// Whether a deadline has passed. A deadline more than `delay_ms_max` ahead is also due, because the clock must have been
/// set back since it was computed.
fn is_due(deadline_ms: Option<u64>, delay_ms_max: u64, now_ms: u64) -> bool {
    deadline_ms.is_some_and(|deadline_ms| deadline_ms <= now_ms || deadline_ms > now_ms + delay_ms_max)
}
