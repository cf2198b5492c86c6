//! The outbox: idempotent writes, persisted before they are sent and retried until they are answered.
//!
//! A write is queued under a local key, and gets a sequence number once a session has capacity for it. The number and
//! the content are on disk before it is sent. A write without a number was therefore never sent, and can be cancelled.
//!
//! The messages of one conversation are sent in the order in which they were queued. A message whose files are still
//! being uploaded therefore delays later messages to the same recipient, but no other writes.
//!
//! A message that is refused because the servers' disks are full has consumed its sequence number. It is requeued and
//! retried under a new one, unless a later message may have been stored. In that case it stays refused, to preserve
//! ordering.
//!
//! A write that sets a record (a per-user setting that devices share) stays in the outbox after its reply, until a
//! `sync` that began later has ended. Dropping the write immediately would show the old value until the node pushes the
//! new one. Storing the value locally could overwrite a newer value from another device, and waiting for the push would
//! never end if the write changed nothing. A write that changes a room also waits for that `sync`, and its command is
//! answered only then, so that the application finds the result in its model.
//!
//! Sequence numbers must have no gaps. If a write is refused without consuming its number, the outbox sends a *blank*
//! in its place: a no-op request with the same number.
//!
//! The writes of alarms overtake all others; see [`urgent`]. A comment waits for its forward; see [`forwards`].

mod forwards;
mod urgent;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use wire::limits::{ATTACHMENTS_MAX, ITEMS_PER_REQUEST_MAX, MESSAGE_TEXT_BYTES_MAX, NAME_RESERVATION_MS};
use wire::names::found_by;
use wire::session::Writes;
use wire::session::writes::{Disposition, blank, uses_number};
use wire::text::{self, TextError};
use wire::time::Millis;
use wire::v2::code::Remedy;
use wire::v2::reply::{Changes, Session};
use wire::v2::{Code, Reply, Request};

use self::urgent::Urgent;
use super::local::Local;
use super::login::login_prompt;
use super::pending::Purpose;
use super::uploader::Uploader;
use crate::command::{Answer, Failure, Ticket};
use crate::limits::{FIELD_BYTES_MAX, OUTBOX_MAX, WRITES_MAX};
use crate::model::{
    Delta, EncodedRequest, Forwarding, Model, Outgoing, References, Refusal, Target, Text, Write, WriteState,
    is_orphaned,
};

/// Error text for a write to an orphaned conversation, which this device still has but the servers have lost.
pub(super) const GONE: &str = "the servers no longer have this conversation: it is kept here read-only";

/// Retry interval for a message while the servers' disks are full. Each attempt costs a log entry.
const DISK_FULL_RETRY_MS: u64 = 3_000;

/// Maximum size of an encoded request. A node closes the connection if a frame is too long, so an oversized write would
/// be retried for ever and block the outbox.
const REQUEST_BYTES_MAX: usize = MESSAGE_TEXT_BYTES_MAX + FIELD_BYTES_MAX;

/// The writes that have no final answer yet. This struct schedules them; their content and state are in
/// [`Model::outbox`].
#[derive(Debug, Default)]
pub(super) struct Outbox {
    pub(super) writes: Writes<WRITES_MAX>,
    pub(super) uploader: Uploader,
    /// For each outbox key, the ticket of the command that queued the write and has not been answered yet.
    tickets: HashMap<u64, Ticket>,
    /// Outbox keys of unanswered writes, by sequence number.
    numbers: BTreeMap<u64, u64>,
    /// Outbox keys of writes without a sequence number, in order.
    queued: BTreeSet<u64>,
    /// Outbox keys of applied writes for which no `sync` was requested yet.
    applied: Vec<u64>,
    /// Outbox keys of applied writes for which a `sync` has been requested. They are dropped when that `sync`
    /// completes.
    syncing: Vec<u64>,
    /// Answers to room changes, by outbox key. They are held back until a `sync` has brought the change into the model.
    deferred: HashMap<u64, Answer>,
    next_key: u64,
    /// Highest change number of a message that the cluster has acknowledged to this engine. It is 0 at startup and
    /// after the cluster's history has changed.
    pub(super) acknowledged: u64,
    /// Highest outbox key of any message that the cluster may have stored. A refused message with a lower key is not
    /// retried, because it would arrive out of order.
    sent_key_max: u64,
    /// Set when a message is refused because the servers' disks are full, and cleared when a later message has any
    /// other outcome.
    disk_full: Option<DiskFull>,
    urgent: Urgent,
}

/// Retry state while the servers' disks are full. Messages are sent one at a time, and other writes may overtake them.
#[derive(Debug, Default)]
struct DiskFull {
    /// Outbox keys of the refused messages. They are queued again once no message is in flight.
    refused: Vec<u64>,
    /// Time before which no message is sent.
    retry_at: Option<Millis>,
}

/// The recipient of a message, normalised so that all ways to address the same conversation compare equal.
#[derive(Debug, PartialEq, Eq)]
enum Recipient {
    Conversation(u64),
    /// An account with which this device has no conversation yet.
    User(u64),
    /// A user name that this device does not know, in the normalised form by which nodes look names up.
    Name(String),
}

impl Recipient {
    /// Returns the recipient of `write`, or `None` if the write adds no message to a conversation.
    fn of(model: &Model, write: &Write) -> Option<Self> {
        let of_user =
            |user| model.conversation_with(user).map_or(Self::User(user), |found| Self::Conversation(found.id));
        let recipient = match write {
            Write::Send { to: Target::Conversation(id), .. } => Self::Conversation(*id),
            Write::Send { to: Target::Account { user, .. }, .. } => of_user(*user),
            Write::Send { to: Target::Username(name), .. } => match model.person_typed(name) {
                Some(person) => of_user(person.user),
                None => Self::Name(found_by(name)),
            },
            Write::Request { request, .. } => match request.decode()? {
                Request::Forward(forward) if forward.conversation == 0 => of_user(forward.user),
                Request::Forward(forward) => Self::Conversation(forward.conversation),
                _ => return None,
            },
        };
        Some(recipient)
    }
}

impl Outbox {
    /// Restores the queued and in-flight writes at startup.
    pub(super) fn restored(local: &mut Local) -> Self {
        let mut outbox = Self { next_key: 1, ..Self::default() };
        for &Outgoing { key, seq, ref state, ref write, .. } in local.model.outbox.values() {
            outbox.urgent.note_queued(key, write);
            outbox.next_key = outbox.next_key.max(key + 1);
            match state {
                WriteState::Queued => _ = outbox.queued.insert(key),
                WriteState::Sent => _ = outbox.numbers.insert(seq, key),
                WriteState::Overtaken => {
                    outbox.numbers.insert(seq, key);
                    outbox.urgent.note_overtaken(key);
                }
                // This refused write still holds its sequence number. A blank (no-op) must consume the number, or the
                // node would reject later writes as out of order.
                WriteState::Refused(_) if seq != 0 => _ = outbox.numbers.insert(seq, key),
                WriteState::Applied => outbox.applied.push(key),
                WriteState::Stored { .. } | WriteState::Refused(_) => {}
            }
        }
        // Messages that were sent after an unanswered one may have been stored and left the outbox already. Assume that
        // they were, so that no unanswered message is requeued out of order.
        outbox.sent_key_max = outbox.numbers.values().copied().max().unwrap_or(0);
        match Writes::restored(outbox.numbers.keys().copied()) {
            Ok(writes) => outbox.writes = writes,
            Err(_) => outbox.give_up_unanswered(local),
        }
        outbox.restore_echoed(local.model.last_assigned_seq);
        outbox.urgent.forget_answered(&local.model);
        outbox
    }

    /// Restores the numbers after the last unanswered write, up to `last_assigned`.
    ///
    /// Their messages have left the outbox, so blanks are sent for them, as after a lost connection. Without these numbers,
    /// the cluster's `last_seq` would look as if a copy of this profile had been used.
    fn restore_echoed(&mut self, last_assigned: u64) {
        let Some(&last_unanswered) = self.numbers.keys().next_back() else { return };
        let echoed = last_assigned.saturating_sub(last_unanswered).min(WRITES_MAX as u64);
        for _ in 0..echoed {
            self.writes.assign();
        }
    }

    /// Handles a successful login. If the device id has changed, the old sequence numbers are invalid, and the writes
    /// in flight are given up.
    pub(super) fn logged_in(&mut self, local: &mut Local, session: &Session<'_>, same_device: bool) {
        if !same_device {
            self.give_up_unanswered(local);
        }
        if self.writes.handle_session(session).is_err() {
            self.give_up_unanswered(local);
            if self.writes.handle_session(session).is_err() {
                self.writes = Writes::new();
            }
        }
    }

    /// Marks all pending writes as refused, because this device was logged out. Messages stay visible, so that the user
    /// can choose to send them again.
    pub(super) fn hold(&mut self, local: &mut Local) {
        self.give_up_unanswered(local);
        self.disk_full = None;
        let queued = self.queued.iter().copied().collect();
        self.refuse_all(local, queued, Code::Revoked, "this device was logged out. Send it again only if you wrote it");
    }

    /// Drops all writes after a logout, or when another account has logged in.
    pub(super) fn forget(&mut self, local: &mut Local) {
        for (_, ticket) in self.tickets.drain() {
            local.reject(ticket, "logged out before it was sent");
        }
        *self = Self { next_key: self.next_key, sent_key_max: self.sent_key_max, ..Self::default() };
    }

    /// Refuses the writes that refer to ids or message numbers. Called when the cluster's history has changed, for
    /// example by a restore, after which those numbers may mean something else.
    pub(super) fn history_changed(&mut self, local: &mut Local) {
        self.acknowledged = 0;
        let keys = history_dependent(&local.model).map(|outgoing| outgoing.key).collect();
        self.refuse_all(local, keys, Code::NoSuchConversation, GONE);
    }

    /// Marks the writes with the given outbox keys as refused. Each keeps the sequence number that it holds, if any.
    fn refuse_all(&mut self, local: &mut Local, keys: Vec<u64>, code: Code, text: &str) {
        for key in keys {
            let seq = local.model.outbox.get(&key).map_or(0, |outgoing| outgoing.seq);
            self.queued.remove(&key);
            self.refused(local, key, seq, Refusal { code, text: text.to_owned() });
        }
    }

    /// Refuses a write that has no sequence number.
    pub(super) fn refuse_queued(&mut self, local: &mut Local, key: u64, refusal: Refusal) {
        self.queued.remove(&key);
        self.refused(local, key, 0, refusal);
    }

    /// Fails all in-flight writes, whose sequence numbers are no longer valid. Their outcome is unknown, so the user
    /// decides whether to resend them.
    fn give_up_unanswered(&mut self, local: &mut Local) {
        let mut keys: Vec<_> = std::mem::take(&mut self.numbers).into_values().collect();
        keys.sort_unstable();
        self.sent_key_max = self.sent_key_max.max(keys.last().copied().unwrap_or(0));
        for key in keys {
            let text = "it may or may not have been stored: check before sending it again";
            self.refused(local, key, 0, Refusal { code: Code::Undecided, text: text.to_owned() });
        }
        self.writes = Writes::new();
        self.urgent.stop_overtaking();
    }

    /// Validates a write and adds it to the outbox. An invalid write is answered with a failure immediately.
    pub(super) fn queue(&mut self, local: &mut Local, ticket: Ticket, write: Write) {
        let write = match self.accept(local, write) {
            Ok(write) => write,
            Err(failure) => return local.answer(ticket, Err(failure)),
        };
        let key = self.next_key;
        self.next_key += 1;
        let created_ms = local.time.unix_ms;
        self.urgent.note_queued(key, &write);
        local.change(Delta::Queued(Outgoing { key, seq: 0, write, created_ms, state: WriteState::Queued }));
        local.queued.push((ticket, key));
        self.queued.insert(key);
        self.tickets.insert(key, ticket);
    }

    /// Replaces the unsent write with the outbox key `key`: queues `write` and, if that succeeds, cancels the old
    /// write.
    pub(super) fn resend(&mut self, local: &mut Local, ticket: Ticket, key: u64, write: Write) {
        // After a restore, its number may be that of another message.
        if matches!(write.forwarding(), Some(Forwarding::Copy { .. })) {
            return local.reject(ticket, "a forward cannot be sent again: forward the message once more");
        }
        let is_unsent = |outgoing: &Outgoing| matches!(outgoing.state, WriteState::Queued | WriteState::Refused(_));
        if !local.model.outbox.get(&key).is_some_and(is_unsent) {
            return local.answer(ticket, Err(Failure::TooLate));
        }
        let new_key = self.next_key;
        // Queue the new write before cancelling the old one, so that their attachments are referenced at all times and
        // are not deleted.
        self.queue(local, ticket, write);
        if self.queued.contains(&new_key) && local.model.outbox.get(&key).is_some_and(may_cancel) {
            self.cancel(local, key);
        }
    }

    /// Puts `write` in the place of the queued message with the outbox key `key`.
    pub(super) fn replace(&mut self, local: &mut Local, ticket: Ticket, key: u64, write: Write) {
        let is_queued_message = |old: &&Outgoing| old.state == WriteState::Queued && old.write.is_send();
        let outcome = match local.model.outbox.get(&key).filter(is_queued_message) {
            Some(_) if !write.is_send() => Err(Failure::NotNow("this is not a message".to_owned())),
            Some(old) => self.accept(local, write).map(|write| Outgoing { write, ..old.clone() }),
            None => Err(Failure::TooLate),
        };
        let outcome = outcome.map(|replaced| local.change(Delta::Queued(replaced)));
        local.answer(ticket, outcome.map(|()| Answer::Done));
    }

    /// Validates a write, and returns it as the outbox holds it.
    fn accept(&self, local: &Local, mut write: Write) -> Result<Write, Failure> {
        if let Write::Send { text, .. } = &mut write
            && let Cow::Owned(stored) = text::with_line_feeds(text)
        {
            // The server stores texts with line feeds only. Normalise them here too, so that the stored copy equals the
            // text that was sent.
            *text = Text(stored);
        }
        self.check(local, &write)?;
        Ok(addressed(&local.model, write))
    }

    fn check(&self, local: &Local, write: &Write) -> Result<(), Failure> {
        let not_now = |text: &str| Err(Failure::NotNow(text.to_owned()));
        // Check for an account and not for a device id: a login without a majority gets no device id, but the user may
        // already queue writes.
        if local.model.account.is_none() || local.model.is_revoked() {
            return Err(Failure::LogInNeeded(login_prompt(&local.model, local.identity())));
        }
        let queued_max = if write.is_urgent() { OUTBOX_MAX + WRITES_MAX } else { OUTBOX_MAX };
        if self.queued.len() >= queued_max {
            let text = "the outbox is full: wait for queued messages to be sent";
            return Err(Failure::Busy(text.to_owned()));
        }
        match write {
            Write::Send { to: Target::Conversation(id), .. } if is_orphaned(*id) => not_now(GONE),
            // The cluster has the text of a forward.
            Write::Send { references, .. } if references.forwarded => Ok(()),
            Write::Send { references, .. } if references.files.len() > ATTACHMENTS_MAX => {
                not_now(&format!("a message can have at most {ATTACHMENTS_MAX} files"))
            }
            Write::Send { text, references, .. } => match text::check(&references.text_with(text)) {
                Ok(()) => Ok(()),
                Err(TextError::Blank) => not_now("the message is empty"),
                Err(TextError::TooLong) => {
                    let length = text.len();
                    not_now(&format!("the message is too long: {length} bytes, at most {MESSAGE_TEXT_BYTES_MAX}"))
                }
                Err(error @ TextError::Control(_)) => not_now(&error.to_string()),
            },
            Write::Request { request, .. } => {
                check_request(request).map_err(|error| Failure::NotNow(error.to_string()))
            }
        }
    }

    /// Cancels a write, unless it may have been sent. An alarm is then at least not sent again.
    pub(super) fn discard(&mut self, local: &mut Local, ticket: Ticket, key: u64) {
        let outcome = match local.model.outbox.get(&key) {
            Some(outgoing) if may_cancel(outgoing) => {
                self.cancel(local, key);
                Ok(Answer::Done)
            }
            Some(_) => {
                if self.urgent.alarms(local).any(|alarm| alarm.key == key) {
                    self.refuse_all(local, vec![key], Code::AlarmTooLate, "the alarm was withdrawn");
                }
                Err(Failure::TooLate)
            }
            None => Err(Failure::NotNow("there is no such message in the outbox".to_owned())),
        };
        local.answer(ticket, outcome);
    }

    /// Removes the attachment with the key `content` from the unsent message with the outbox key `key`. The message
    /// keeps its place in the queue, or is cancelled if that was its last file. Fails if the message may have been
    /// sent.
    pub(super) fn detach(&mut self, local: &mut Local, ticket: Ticket, key: u64, content: u64) {
        let Some(mut outgoing) = local.model.outbox.get(&key).filter(|outgoing| may_cancel(outgoing)).cloned() else {
            return self.discard(local, ticket, key);
        };
        // This marks all of the message's uploads, but the uploader discards only those that no queued message refers
        // to.
        self.uploader.cancelled(&outgoing);
        let Write::Send { references, .. } = &mut outgoing.write else {
            return local.reject(ticket, "this is not a message");
        };
        references.files.retain(|file| file.content.key != content);
        let left = references.files.len() as u64;
        if left == 0 {
            self.cancel(local, key)
        } else {
            local.change(Delta::Queued(outgoing))
        }
        local.answer(ticket, Ok(Answer::Count(left)));
    }

    /// Removes a room that the user is no longer in, and cancels the messages to it.
    pub(super) fn remove_room(&mut self, local: &mut Local, ticket: Ticket, conversation: u64) {
        if !local.model.is_removable(conversation) {
            return local.reject(ticket, "only a room that you are no longer in can be removed");
        }
        if !local.model.outgoing(conversation).all(may_cancel) {
            return local.reject(ticket, "a message to this room is still being sent: try again when you are online");
        }
        let keys: Vec<_> = local.model.outgoing(conversation).map(|outgoing| outgoing.key).collect();
        for key in keys {
            self.cancel(local, key);
        }
        local.change(Delta::RoomRemoved { conversation });
        local.answer(ticket, Ok(Answer::Done));
    }

    fn cancel(&mut self, local: &mut Local, key: u64) {
        if let Some(outgoing) = local.model.outbox.get(&key) {
            self.uploader.cancelled(outgoing);
        }
        self.queued.remove(&key);
        local.change(Delta::Dropped { key });
        self.answer_write(local, key, Err(Failure::Cancelled));
        if let Some((comment, refusal)) = forwards::comment_left_alone(&local.model, key) {
            self.refuse_queued(local, comment, refusal);
        }
    }

    /// Assigns sequence numbers to queued writes, as far as the session allows.
    pub(super) fn number(&mut self, local: &mut Local) {
        self.queue_again(local);
        self.urgent.overtake_if_blocked(local, &self.numbers, &mut self.writes);
        while self.writes.unanswered() < WRITES_MAX as u64
            && let Some(key) = self.next_queued(&local.model)
        {
            if is_outdated(local, key) {
                let text =
                    "it was queued so long that the name may have a new owner: check the recipient and send it again";
                self.refuse_queued(local, key, Refusal { code: Code::NoSuchUser, text: text.to_owned() });
                continue;
            }
            if let Some(refusal) = forwards::refusal_of_comment(&local.model, key) {
                self.refuse_queued(local, key, refusal);
                continue;
            }
            let Some(seq) = self.writes.assign() else { break };
            self.queued.remove(&key);
            if let Some(outgoing) = local.model.outbox.get(&key) {
                self.uploader.sending(outgoing);
            }
            self.numbers.insert(seq, key);
            local.change(Delta::WriteState { key, seq, state: WriteState::Sent });
        }
    }

    /// Key of the first queued write that may be sent now.
    fn next_queued(&self, model: &Model) -> Option<u64> {
        if let Some(key) = self.urgent.keys().find(|key| self.queued.contains(key)) {
            return Some(key);
        }
        // The writes that are being overtaken return to the queue first, so that messages keep their order.
        if self.urgent.is_overtaking() {
            return None;
        }
        let holds_messages =
            self.disk_full.as_ref().is_some_and(|full| full.retry_at.is_some() || self.awaits_a_message(model));
        let mut held_up = Vec::new();
        for &key in &self.queued {
            if holds_messages && is_message(model, key) {
                continue;
            }
            let Some(outgoing) = model.outbox.get(&key) else { return Some(key) };
            if !self.uploader.is_ready(outgoing) || forwards::awaits_copies(model, outgoing) {
                held_up.extend(Recipient::of(model, &outgoing.write));
                continue;
            }
            let is_held_up = !held_up.is_empty()
                && Recipient::of(model, &outgoing.write).is_some_and(|recipient| held_up.contains(&recipient));
            if !is_held_up {
                return Some(key);
            }
        }
        None
    }

    fn awaits_a_message(&self, model: &Model) -> bool {
        self.numbers.values().any(|&key| is_message(model, key))
    }

    /// Requeues the messages that were refused for lack of disk space, unless a later message may have been stored.
    fn queue_again(&mut self, local: &mut Local) {
        if self.disk_full.is_none() || self.awaits_a_message(&local.model) {
            return;
        }
        let Some(full) = &mut self.disk_full else { return };
        for key in full.refused.drain(..) {
            // The user may have discarded the message in the meantime.
            if key > self.sent_key_max && local.model.outbox.contains_key(&key) {
                local.change(Delta::WriteState { key, seq: 0, state: WriteState::Queued });
                self.queued.insert(key);
            }
        }
    }

    /// Records the final outcome of a message, which starts or ends the retries for a full disk.
    fn record_outcome(&mut self, key: u64, is_disk_full: bool, now: Millis) {
        if is_disk_full {
            let full = self.disk_full.get_or_insert_default();
            full.refused.push(key);
            full.retry_at = Some(now.after(DISK_FULL_RETRY_MS));
        } else {
            self.sent_key_max = self.sent_key_max.max(key);
            self.disk_full.take_if(|full| full.refused.iter().all(|&refused| refused < key));
        }
    }

    /// When the next message may be sent after a refusal for lack of disk space. [`Outbox::handle_timeout`] must be
    /// called then.
    pub(super) fn retry_at(&self) -> Option<Millis> {
        self.disk_full.as_ref()?.retry_at
    }

    /// Allows the next attempt to send a message after a refusal for lack of disk space, if that is due.
    pub(super) fn handle_timeout(&mut self, now: Millis) {
        self.uploader.handle_timeout(now);
        if let Some(full) = &mut self.disk_full {
            full.retry_at.take_if(|at| *at <= now);
        }
    }

    /// Whether any write is still waiting for its reply, or for the `sync` that follows it.
    pub(super) fn is_busy(&self) -> bool {
        self.writes.in_flight() > 0 || self.needs_sync() || !self.syncing.is_empty()
    }

    /// Whether a new `sync` is needed, because a write that sets a record or changes a room was applied after the last
    /// `sync` was requested.
    pub(super) fn needs_sync(&self) -> bool {
        !self.applied.is_empty()
    }

    /// Whether an applied write still waits for a `sync` that was requested after it.
    pub(super) fn awaits_sync(&self) -> bool {
        !self.syncing.is_empty()
    }

    /// Records that a `sync` was sent. Its result will include every write that has been applied so far.
    pub(super) fn sync_requested(&mut self) {
        self.syncing.append(&mut self.applied);
    }

    /// Handles a reply to `sync`, after it was applied to the model. If it is the last reply and is not stale, drops
    /// the writes that were waiting for the `sync`, and answers their commands.
    pub(super) fn synced(&mut self, local: &mut Local, changes: &Changes<'_>) {
        if !changes.more && !changes.stale {
            for key in std::mem::take(&mut self.syncing) {
                local.change(Delta::Dropped { key });
                if let Some(answer) = self.deferred.remove(&key) {
                    self.answer_write(local, key, Ok(answer));
                }
            }
        }
    }

    /// Returns the next write that is due. The caller must have capacity for the request.
    pub(super) fn poll_send<'m>(&mut self, model: &'m Model, now: Millis) -> Option<(Request<'m>, Purpose)> {
        let due = self.writes.poll_send(now)?;
        let outgoing = self.numbers.get(&due.seq).and_then(|key| model.outbox.get(key));
        let outgoing = outgoing.filter(|outgoing| !due.blank && outgoing.state == WriteState::Sent);
        // If a newer release stored a request that this build cannot decode, a blank (no-op) is sent in its place, so
        // that later writes can proceed.
        let request = outgoing.and_then(|outgoing| outgoing.write.request(due.seq));
        let purpose = Purpose::Write { seq: due.seq, blank: request.is_none() };
        Some((request.unwrap_or_else(|| blank(due.seq)), purpose))
    }

    /// Handles the reply to the write with sequence number `seq`. Returns true if a message was stored, in which case
    /// it stays in the outbox until the node delivers its stored copy.
    pub(super) fn answered(
        &mut self,
        local: &mut Local,
        seq: u64,
        sent_blank: bool,
        reply: Option<&Reply<'_>>,
    ) -> bool {
        let error = match reply {
            Some(Reply::Error(error)) => Some(error),
            _ => None,
        };
        let fate = self.writes.handle_answer(seq, error.map_or(Ok(()), Err), local.now());
        let final_refusal = error.filter(|error| error.code.remedy() == Remedy::GiveUp);
        let Some(&key) = self.numbers.get(&seq) else { return false };
        let code = error.map(|error| error.code);
        self.urgent.note_reply(key, code);
        let is_refused =
            local.model.outbox.get(&key).is_some_and(|outgoing| matches!(outgoing.state, WriteState::Refused(_)));
        let was_overtaken = fate == Disposition::Final && self.urgent.finish_overtaking(key) && !is_refused;
        // A blank gets this code if its number was unused. Any other reply is that to an earlier attempt at the write.
        if was_overtaken && code == Some(Code::NoSuchConversation) {
            self.requeue(local, key, seq);
            return false;
        }
        let was_blank = sent_blank && !was_overtaken;
        let is_disk_full = !was_blank && final_refusal.is_some_and(|error| error.code == Code::DiskFull);
        if (was_blank || fate == Disposition::Final) && is_message(&local.model, key) {
            self.record_outcome(key, is_disk_full, local.now());
        }
        if was_blank {
            self.blank_answered(local, key, seq, reply, final_refusal.map(|error| error.code));
            return false;
        }
        if fate != Disposition::Final {
            return false;
        }
        match (reply, final_refusal) {
            (_, Some(error)) if error.code == Code::AlreadyDone => {
                let answer = answer_to_duplicate(&local.model, key);
                self.done(local, key, seq, answer);
            }
            // The servers have deleted an uploaded file because the message waited too long. Queue the message again,
            // which repeats its uploads.
            (_, Some(error)) if error.code == Code::NoSuchFile => self.requeue(local, key, seq),
            (_, Some(error)) => {
                let why = error.text;
                let text =
                    if is_disk_full { format!("{why}. The message stays in the outbox") } else { why.to_owned() };
                let refusal = Refusal { code: error.code, text };
                let seq_left = if uses_number(error.code) { 0 } else { seq };
                if seq_left == 0 {
                    self.numbers.remove(&seq);
                }
                self.refused(local, key, seq_left, refusal);
            }
            (Some(Reply::Sent(sent)), None) => {
                let conversation = sent.conversation;
                let number = sent.number;
                self.acknowledged = self.acknowledged.max(sent.id);
                if !is_message(&local.model, key) {
                    self.done(local, key, seq, Answer::Stored { conversation, number });
                    return false;
                }
                self.numbers.remove(&seq);
                local.change(Delta::WriteState { key, seq, state: WriteState::Stored { conversation, number } });
                self.answer_write(local, key, Ok(Answer::Stored { conversation, number }));
                return true;
            }
            (Some(Reply::Removed(removed)), None) => self.done(local, key, seq, Answer::Count(removed.count)),
            (_, None) => {
                let request = local.model.outbox.get(&key).and_then(|outgoing| outgoing.write.request(seq));
                // Skip a conversation that is gone, such as a room that was deleted while the request was in flight.
                if let Some(Request::Clear(clear)) = request
                    && local.model.conversations.contains_key(&clear.conversation)
                {
                    local.change(Delta::Cleared { conversation: clear.conversation, upto: clear.upto });
                }
                self.done(local, key, seq, Answer::Done);
            }
        }
        false
    }

    /// Returns a write to the queue, after its sequence number was used up without effect.
    fn requeue(&mut self, local: &mut Local, key: u64, seq: u64) {
        self.numbers.remove(&seq);
        self.queued.insert(key);
        local.change(Delta::WriteState { key, seq: 0, state: WriteState::Queued });
    }

    /// Refuses the alarms that have waited too long. One that holds a sequence number is replaced by a blank.
    pub(super) fn give_up_late_alarms(&mut self, local: &mut Local) {
        self.urgent.forget_answered(&local.model);
        let late = self.urgent.alarms(local).filter(|alarm| alarm.left_ms == 0).map(|alarm| alarm.key).collect();
        self.refuse_all(local, late, Code::AlarmTooLate, "the servers have not confirmed the alarm in time");
    }

    /// When [`Outbox::give_up_late_alarms`] must be called next.
    pub(super) fn alarm_deadline(&self, local: &Local) -> Option<Millis> {
        self.urgent.alarms(local).map(|alarm| local.now().after(alarm.left_ms)).min()
    }

    /// Handles the reply to a blank, which is a no-op that consumes the sequence number of a refused write. If the
    /// cluster had in fact stored the original write, it answers the blank with the reply to that write.
    fn blank_answered(
        &mut self,
        local: &mut Local,
        key: u64,
        seq: u64,
        reply: Option<&Reply<'_>>,
        refused: Option<Code>,
    ) {
        let not_now = matches!(reply, Some(Reply::Error(_))) && refused.is_none();
        // A blank is always well formed. So `Malformed` can only be the repeated reply to the original write, and the
        // sequence number is consumed.
        if not_now || refused.is_some_and(|code| code != Code::Malformed && !uses_number(code)) {
            return;
        }
        // The stored copy of the message may have arrived before this reply. In that case the message has left the
        // outbox, but its command still needs an answer.
        match (reply, refused) {
            (Some(Reply::Sent(sent)), _) => {
                let stored = Answer::Stored { conversation: sent.conversation, number: sent.number };
                self.answer_write(local, key, Ok(stored));
            }
            (_, Some(Code::AlreadyDone)) => {
                self.answer_write(local, key, Ok(Answer::Stored { conversation: 0, number: 0 }))
            }
            _ => {}
        }
        self.seq_consumed(local, key, seq);
    }

    /// Completes a write that the cluster has applied. A write that sets a record or changes a room stays in the outbox
    /// until the next `sync`.
    fn done(&mut self, local: &mut Local, key: u64, seq: u64, answer: Answer) {
        self.numbers.remove(&seq);
        let write = local.model.outbox.get(&key).map(|outgoing| &outgoing.write);
        let changes_room = write.is_some_and(Write::changes_room);
        if changes_room || write.and_then(Write::record).is_some() {
            self.applied.push(key);
            local.change(Delta::WriteState { key, seq, state: WriteState::Applied });
        } else {
            local.change(Delta::Dropped { key });
        }
        if changes_room {
            self.deferred.insert(key, answer);
        } else {
            self.answer_write(local, key, Ok(answer));
        }
    }

    /// Marks a write as permanently refused. A message stays in the outbox until the user discards it, and any other
    /// write stays until its sequence number is consumed. `seq` is the number that the write still holds, or 0 for
    /// none, as in [`Outgoing::seq`].
    fn refused(&mut self, local: &mut Local, key: u64, seq: u64, refusal: Refusal) {
        let is_send = local.model.outbox.get(&key).is_some_and(|outgoing| outgoing.write.is_send());
        forwards::erase_copy(local, key);
        local.change(Delta::WriteState { key, seq, state: WriteState::Refused(refusal.clone()) });
        if !is_send && seq == 0 {
            local.change(Delta::Dropped { key });
        }
        self.answer_write(local, key, Err(Failure::Refused(refusal)));
    }

    fn seq_consumed(&mut self, local: &mut Local, key: u64, seq: u64) {
        self.numbers.remove(&seq);
        match local.model.outbox.get(&key) {
            Some(outgoing) if outgoing.write.is_send() => {
                let state = outgoing.state.clone();
                local.change(Delta::WriteState { key, seq: 0, state });
            }
            _ => local.change(Delta::Dropped { key }),
        }
    }

    fn answer_write(&mut self, local: &mut Local, key: u64, outcome: Result<Answer, Failure>) {
        if let Some(ticket) = self.tickets.remove(&key) {
            local.answer(ticket, outcome);
        }
    }
}

/// Returns the answer to a write that the cluster had applied before, and whose original reply it no longer has. For a
/// message, the answer has the number 0, and the conversation 0 if this device does not know it.
fn answer_to_duplicate(model: &Model, key: u64) -> Answer {
    let Some(Outgoing { write: Write::Send { to, .. }, .. }) = model.outbox.get(&key) else { return Answer::Done };
    let conversation = match to {
        Target::Conversation(id) => *id,
        Target::Username(username) => model.direct(username).map_or(0, |found| found.id),
        Target::Account { user, .. } => model.conversation_with(*user).map_or(0, |found| found.id),
    };
    Answer::Stored { conversation, number: 0 }
}

/// Whether a write can be cancelled: the cluster has certainly not applied it, and it holds no sequence number.
fn may_cancel(outgoing: &Outgoing) -> bool {
    outgoing.seq == 0 && matches!(outgoing.state, WriteState::Queued | WriteState::Refused(_))
}

/// Why a write other than a message cannot be queued.
#[derive(Debug, thiserror::Error)]
enum InvalidRequest {
    #[error("this request is not an idempotent write")]
    NotAWrite,
    #[error("{GONE}")]
    Orphaned,
    #[error("no messages specified")]
    NoMessages,
    #[error("too many at once: at most {ITEMS_PER_REQUEST_MAX}")]
    TooManyMessages,
    #[error("input too long: at most {bytes_max} bytes")]
    TooLong { bytes_max: usize },
}

/// Checks the size and the target of a write other than a message. All other validation is left to the node, so a new
/// type of request needs no rule here.
fn check_request(encoded: &EncodedRequest) -> Result<(), InvalidRequest> {
    let request = encoded.decode().filter(|request| request.seq().is_some()).ok_or(InvalidRequest::NotAWrite)?;
    if encoded.conversation().is_some_and(is_orphaned) {
        return Err(InvalidRequest::Orphaned);
    }

    match request {
        Request::Delete(delete) if delete.numbers.is_empty() => Err(InvalidRequest::NoMessages),
        Request::Delete(delete) if delete.numbers.len() > ITEMS_PER_REQUEST_MAX => Err(InvalidRequest::TooManyMessages),
        Request::Nickname(nickname) if nickname.nickname.len() > FIELD_BYTES_MAX => {
            Err(InvalidRequest::TooLong { bytes_max: FIELD_BYTES_MAX })
        }
        _ if encoded.encoded_len() > REQUEST_BYTES_MAX => Err(InvalidRequest::TooLong { bytes_max: REQUEST_BYTES_MAX }),
        _ => Ok(()),
    }
}

/// Returns the unanswered writes that refer to ids or message numbers, which may mean something else after the cluster
/// is restored to another history. These include messages to rooms, because a room is addressed only by its id.
pub(super) fn history_dependent(model: &Model) -> impl Iterator<Item = &Outgoing> {
    model.outbox.values().filter(|outgoing| {
        outgoing.is_unanswered()
            && match &outgoing.write {
                Write::Request { request, .. } => request.depends_on_history(),
                Write::Send { references, .. } if *references != References::default() => true,
                Write::Send { to: Target::Conversation(id), .. } => model.room(*id).is_some(),
                Write::Send { .. } => false,
            }
    })
}

/// Whether the write with the outbox key `key` is a message. A key that is no longer in the outbox counts as a message,
/// because only messages leave the outbox before they are answered.
fn is_message(model: &Model, key: u64) -> bool {
    model.outbox.get(&key).is_none_or(|outgoing| outgoing.write.is_send())
}

/// Readdresses a message from a user name to the account that has the name, if this device knows the account. If the
/// name passes to somebody else before the message is sent, the new owner does not receive it.
fn addressed(model: &Model, write: Write) -> Write {
    match write {
        Write::Send { to: Target::Username(username), text, references } => {
            let own = model.account.as_ref().filter(|own| own.username == username).map(|own| own.user);
            let user = own.or_else(|| model.person_named(&username).map(|person| person.user));
            let to = match user {
                Some(user) => Target::Account { user, username },
                None => Target::Username(username),
            };
            Write::Send { to, text, references }
        }
        other => other,
    }
}

/// Whether a message that is addressed to a user name has waited so long that the name may have a new owner. Messages
/// that are addressed to an account never expire.
fn is_outdated(local: &Local, key: u64) -> bool {
    let written_before = local.time.unix_ms.saturating_sub(NAME_RESERVATION_MS);
    local.model.outbox.get(&key).is_some_and(|outgoing| {
        let named = matches!(outgoing.write, Write::Send { to: Target::Username(_), .. });
        named && outgoing.created_ms < written_before
    })
}

#[cfg(test)]
mod tests;
