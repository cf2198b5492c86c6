//! Decides when a notification is raised or withdrawn, and when the window asks for attention. The clients only show it.
//!
//! A conversation has at most one notification, and a new one replaces it. Notifications are derived from the model and
//! not from message events, because after an outage only a conversation's summary may reveal new messages.

use std::collections::{BTreeMap, BTreeSet};

use wire::v2::event::OwnedEdited;
use wire::v2::item::is_mentioned;

use crate::app::base::{Cmd, Notification, Output};
use crate::app::context::Context;
use crate::app::describe::{messages, notifications};
use crate::app::strings;
use crate::model::{Conversation, Delta, Exposure, Model, Revision};

/// Number of remembered mentions above which those that have been read are forgotten.
const MENTIONS_KEPT: usize = 4096;

/// Longest time by which a program delays a notification, in milliseconds. A silent alarm withdraws those that are younger.
const SOUND_DELAY_MS_MAX: u64 = 2_000;

/// Remembers which messages have already had their chance to notify, and which notifications are being shown.
#[derive(Debug, Default)]
pub(super) struct Notifier {
    /// True once the first sync has finished. Messages that were already unread at that time do not notify.
    is_armed: bool,
    /// For each conversation id, the number of the newest unread message that has already had its chance to notify.
    newest: BTreeMap<u64, u64>,
    /// Conversation id and message number of each mention that has already had its chance to notify.
    mentions: BTreeSet<(u64, u64)>,
    shown: BTreeMap<u64, Shown>,
    /// Ids of the conversations whose messages notify later. A call that is ringing has a notification of its own, so its
    /// message notifies only once the call has been missed.
    held_back: Vec<u64>,
    /// Number of unread messages before the changes that are being handled.
    unread_before: u64,
    wants_attention: bool,
}

#[derive(Debug, Clone, Copy)]
struct Shown {
    number: u64,
    /// The user's read position when the notification was raised.
    read_before: u64,
    /// Time until which its sound may be still to come, in Unix milliseconds; `None` if it has none.
    sound_until_ms: Option<u64>,
}

/// A message that raises a notification, unless the user's settings or focus suppress it.
#[derive(Clone, Copy)]
struct Due {
    number: u64,
    is_mention: bool,
    /// True if it replaces the notification for the same message, whose text has changed.
    is_correction: bool,
}

impl Due {
    fn new(number: u64, is_mention: bool) -> Self {
        Self { number, is_mention, is_correction: false }
    }
}

impl Notifier {
    /// Counts the unread messages. Call it before the model applies changes.
    pub(super) fn note_unread(&mut self, cx: Context<'_>) {
        self.unread_before = notifications::unread_total(cx.model, None, cx.now_ms);
    }

    /// Postpones the notifications of these conversations, and no others. Returns whether that is a change.
    pub(super) fn hold_back(&mut self, conversations: Vec<u64>) -> bool {
        std::mem::replace(&mut self.held_back, conversations) != self.held_back
    }

    /// Raises and withdraws notifications after the model has applied `deltas`. `is_shown` tells whether the main page
    /// is shown; if not, nothing is raised. The conversation `in_view` never notifies.
    pub(super) fn handle_changes(
        &mut self,
        deltas: &[Delta],
        is_shown: bool,
        in_view: Option<u64>,
        cx: Context<'_>,
        out: &mut Output,
    ) {
        if deltas.iter().any(|delta| matches!(delta, Delta::OrphanHistory)) {
            self.withdraw_all(out);
        }
        let mut due = self.find_unread(cx.model);
        for delta in deltas {
            self.withdraw_outdated(delta, cx.model, &mut due, out);
            self.find_added_mention(delta, cx.model, &mut due);
        }
        self.forget_read_mentions(cx.model);
        let was_armed = self.is_armed;
        self.is_armed |= cx.model.synced;
        if !is_shown || cx.are_notifications_paused() {
            return;
        }
        let has_more_unread = notifications::unread_total(cx.model, None, cx.now_ms) > self.unread_before;
        if has_more_unread && !cx.device.has_focus && !self.wants_attention {
            self.wants_attention = true;
            out.push(Cmd::Attention(true));
        }
        for (conversation, due) in due.into_iter().filter(|&(id, _)| was_armed && Some(id) != in_view) {
            if let Some(found) = cx.model.conversations.get(&conversation)
                && !is_alarm(cx.model, conversation, due.number)
                && notifications::level(cx.model, conversation, cx.now_ms).admits(due.is_mention)
            {
                let notification = notification(found, due, deltas, cx);
                let read_before = found.read(cx.model.me());
                let sound_until_ms = notification.has_sound.then_some(cx.now_ms + SOUND_DELAY_MS_MAX);
                let shown = Shown { number: due.number, read_before, sound_until_ms };
                self.shown.insert(conversation, shown);
                out.push(Cmd::Notify(notification));
            }
        }
    }

    /// Finds the newest unread message or mention in each conversation that has not had its chance to notify, and
    /// remembers it.
    fn find_unread(&mut self, model: &Model) -> BTreeMap<u64, Due> {
        let mut due = BTreeMap::new();
        for found in model.conversations.values().filter(|found| !self.held_back.contains(&found.id)) {
            let is_text_on_its_way = self.is_armed && found.lacks_newest();
            if let Some(number) = newest_unread(model, found).filter(|_| !is_text_on_its_way)
                && self.newest.get(&found.id).is_none_or(|&considered| considered < number)
            {
                self.newest.insert(found.id, number);
                due.insert(found.id, Due::new(number, false));
            }
            for number in model.unread_mentions(found) {
                if self.mentions.insert((found.id, number)) {
                    due.insert(found.id, Due::new(number, true));
                }
            }
        }
        due
    }

    /// Withdraws a notification whose message `delta` deletes or edits. For an edit, a notification with the new text
    /// is added to `due`.
    fn withdraw_outdated(&mut self, delta: &Delta, model: &Model, due: &mut BTreeMap<u64, Due>, out: &mut Output) {
        let Some((conversation, number)) = outdated(delta) else { return };
        if self.shown.get(&conversation).is_none_or(|shown| shown.number != number) {
            return;
        }
        self.shown.remove(&conversation);
        out.push(Cmd::Withdraw(conversation));
        if !matches!(delta, Delta::Deleted { .. }) {
            let is_mention =
                model.conversations.get(&conversation).is_some_and(|found| found.mentions.contains(&number));
            due.entry(conversation).or_insert(Due { number, is_mention, is_correction: true });
        }
    }

    /// Adds an edit to `due` if it newly mentions the user. An edit does not make a message unread, so only its event
    /// reveals such a mention.
    fn find_added_mention(&mut self, delta: &Delta, model: &Model, due: &mut BTreeMap<u64, Due>) {
        let Some((conversation, edit)) = edit_in(delta) else { return };
        let me = model.me();
        let earlier = Vec::from_iter(edit.mentions.iter().copied().filter(|user| !edit.new_mentions.contains(user)));
        let is_added = is_mentioned(&edit.new_mentions, me) && !is_mentioned(&earlier, me);
        let is_wanted = edit.sender != me && model.may_reach(edit.sender, Exposure::Message(conversation));
        if is_added && is_wanted && self.mentions.insert((conversation, edit.number)) {
            let is_correction = due.get(&conversation).is_some_and(|earlier| earlier.is_correction);
            due.insert(conversation, Due { number: edit.number, is_mention: true, is_correction });
        }
    }

    fn forget_read_mentions(&mut self, model: &Model) {
        if self.mentions.len() > MENTIONS_KEPT {
            let is_unread = |&(id, number): &(u64, u64)| {
                model.conversations.get(&id).is_some_and(|it| it.mentions.contains(&number))
            };
            self.mentions.retain(is_unread);
        }
    }

    /// Withdraws the notifications of the conversation `in_view`, and of those that were read on any device.
    pub(super) fn poll(&mut self, in_view: Option<u64>, cx: Context<'_>, out: &mut Output) {
        let is_over = |&id: &u64, shown: &mut Shown| {
            Some(id) == in_view
                || shown.is_read(id, cx.model)
                // A message arrives just before the change that makes it an alarm.
                || is_alarm(cx.model, id, shown.number)
                || (shown.sound_until_ms.is_some_and(|until_ms| cx.now_ms < until_ms) && cx.model.has_silent_alarm())
        };
        for (conversation, _) in self.shown.extract_if(.., is_over) {
            out.push(Cmd::Withdraw(conversation));
        }
        if self.wants_attention && cx.device.has_focus {
            self.wants_attention = false;
            out.push(Cmd::Attention(false));
        }
    }

    /// Withdraws all notifications, clears the urgency hint, and resets the notifier.
    pub(super) fn withdraw_all(&mut self, out: &mut Output) {
        let previous = std::mem::take(self);
        for conversation in previous.shown.into_keys() {
            out.push(Cmd::Withdraw(conversation));
        }
        if previous.wants_attention {
            out.push(Cmd::Attention(false));
        }
    }
}

impl Shown {
    /// Whether the notification's message has been read, or is no longer available.
    fn is_read(self, conversation: u64, model: &Model) -> bool {
        let found =
            model.conversations.get(&conversation).filter(|found| !found.is_left() && found.cleared < self.number);
        let Some(read) = found.map(|found| found.read(model.me())) else { return true };
        let was_unread = self.number > self.read_before;
        (was_unread && model.unread(conversation) == 0) || (read > self.read_before && read >= self.number)
    }
}

fn notification(found: &Conversation, due: Due, deltas: &[Delta], cx: Context<'_>) -> Notification {
    let preferences = cx.device.notifications;
    let held = found.messages.get(&due.number).or(found.newest().filter(|newest| newest.number == due.number));
    let edit = deltas.iter().filter_map(edit_in).rfind(|(id, edit)| *id == found.id && edit.number == due.number);
    let content = held
        .map(|message| (message.sender, messages::excerpt_of(cx.model, message)))
        .or_else(|| edit.map(|(_, edit)| (edit.sender, messages::excerpt(&edit.text))));
    let body = match content {
        Some((sender, excerpt)) if !preferences.hides_text => messages::preview(cx.model, found.id, sender, excerpt),
        _ if due.is_mention => strings::NEW_MENTION.to_string(),
        _ => strings::NEW_MESSAGE.to_string(),
    };
    // Any message in a room with silent alarms may turn out to be one a moment later.
    let must_be_silent = cx.model.has_silent_alarm() || found.room.as_ref().is_some_and(|room| room.settings.silent);
    Notification {
        conversation: found.id,
        number: due.number,
        is_edit: edit.is_some() || due.is_correction,
        title: cx.model.title(found.id),
        body: body.into(),
        has_sound: !preferences.is_silent && !due.is_correction && !must_be_silent,
    }
}

/// Whether a message is that of an alarm, which has a notification of its own.
fn is_alarm(model: &Model, conversation: u64, number: u64) -> bool {
    model.alarm(conversation).is_some_and(|alarm| alarm.number == number)
}

fn edit_in(delta: &Delta) -> Option<(u64, &OwnedEdited)> {
    match delta {
        Delta::Revised { conversation, revision: Revision::Edited(edit) } => Some((*conversation, edit)),
        _ => None,
    }
}

/// Conversation and number of the message whose text a change removes or replaces.
fn outdated(delta: &Delta) -> Option<(u64, u64)> {
    match *delta {
        Delta::Deleted { conversation, number } => Some((conversation, number)),
        Delta::Revised { conversation, revision: Revision::Current(ref message) } => {
            (message.details().edited_ms != 0).then_some((conversation, message.number))
        }
        _ => edit_in(delta).map(|(conversation, edit)| (conversation, edit.number)),
    }
}

/// Number of the newest unread message whose sender the user has not blocked.
fn newest_unread(model: &Model, found: &Conversation) -> Option<u64> {
    let me = model.me();
    if found.unread(me) == 0 {
        return None;
    }
    if found.lacks_newest() {
        return Some(found.last_number);
    }
    let newest = model.newest_shown(found)?;
    let is_unread = newest.sender != me && newest.number > found.read(me);
    (is_unread && model.may_reach(newest.sender, Exposure::Alert)).then_some(newest.number)
}
