//! Decides when a notification is raised or withdrawn. The clients only show it.
//!
//! A conversation has at most one, which the next replaces. It follows from the model and not from events, because after
//! an outage a summary may be all that tells of new messages.

use std::collections::{BTreeMap, BTreeSet};

use wire::v2::event::OwnedEdited;
use wire::v2::item::is_mentioned;
use wire::v2::notify::NotifyLevel;
use wire::v2::request::Notify;

use super::{App, Cmd, Msg, Page, Tab, quiet_hours, strings};
use crate::model::{Conversation, Delta, Model, Revision, Text};

/// The choices that belong to a device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Preferences {
    /// Nothing notifies.
    pub do_not_disturb: bool,
    /// Notifications make no sound.
    pub is_silent: bool,
    /// Notifications name only the conversation.
    pub hides_text: bool,
}

impl Preferences {
    const WORDS: [&str; 3] = ["do-not-disturb", "silent", "hide-text"];

    /// Reads the result of [`Preferences::to_words`]. Unknown words are ignored.
    pub fn from_words(words: &str) -> Self {
        let [do_not_disturb, is_silent, hides_text] =
            Self::WORDS.map(|word| words.split_whitespace().any(|one| one == word));
        Self { do_not_disturb, is_silent, hides_text }
    }

    /// The form in which a client stores them.
    pub fn to_words(self) -> String {
        let words = Self::WORDS.into_iter().zip([self.do_not_disturb, self.is_silent, self.hides_text]);
        words.filter_map(|(word, is_on)| is_on.then_some(word)).collect::<Vec<_>>().join(" ")
    }

    /// Input that turns do not disturb on or off.
    pub fn toggle_do_not_disturb(self) -> Msg {
        Msg::Notifications(Self { do_not_disturb: !self.do_not_disturb, ..self })
    }

    /// Label, description, state and toggling input of each switch in the settings.
    pub fn switches(self) -> [(&'static str, &'static str, bool, Msg); 3] {
        let (Self { do_not_disturb, is_silent, hides_text }, set) = (self, Msg::Notifications);
        [
            (strings::DO_NOT_DISTURB, strings::DO_NOT_DISTURB_ABOUT, do_not_disturb, self.toggle_do_not_disturb()),
            (strings::PLAY_SOUND, strings::SOUND_ABOUT, !is_silent, set(Self { is_silent: !is_silent, ..self })),
            (strings::SHOW_TEXT, strings::SHOW_TEXT_ABOUT, !hides_text, set(Self { hides_text: !hides_text, ..self })),
        ]
    }
}

/// What a client shows. A click on it posts [`Msg::Open`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notification {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message.
    pub number: u64,
    /// Whether it is about an edit of that message.
    pub is_edit: bool,
    /// Name of the conversation.
    pub title: String,
    /// One line of plain text.
    pub body: Text,
    /// Whether to play a sound.
    pub has_sound: bool,
}

/// The level that the user has chosen for a conversation, and until when it is muted, in Unix milliseconds.
pub fn choice(model: &Model, conversation: u64) -> (NotifyLevel, u64) {
    let Notify { notify, until_ms, .. } = Notify::from_record(conversation, model.record(Notify::TABLE, conversation));
    (NotifyLevel::from_number(notify).unwrap_or_default(), until_ms)
}

/// The level in effect now.
pub fn level(app: &App, conversation: u64) -> NotifyLevel {
    Notify::from_record(conversation, app.model.record(Notify::TABLE, conversation)).level(app.now_ms)
}

/// Whether nothing notifies now.
pub(super) fn is_paused(app: &App) -> bool {
    app.settings.notifications.do_not_disturb
        || quiet_hours::of(&app.model).is_some_and(|hours| hours.contain(app.now_ms))
}

/// Number of unread messages that may notify, for the title of the window and the icon of the app.
pub fn unread_total(app: &App) -> u64 {
    unread_without(app, None)
}

/// Text of the badge for what is unread outside the open conversation; `None` if nothing is.
pub fn unread_badge(app: &App) -> Option<String> {
    match unread_without(app, app.chat.as_ref().map(|chat| chat.id)) {
        0 => None,
        count @ ..100 => Some(count.to_string()),
        _ => Some("99+".to_owned()),
    }
}

fn unread_without(app: &App, except: Option<u64>) -> u64 {
    let count = |&id: &u64| match (app.model.unread(id).max(app.model.is_marked_unread(id).into()), level(app, id)) {
        (0, _) | (_, NotifyLevel::Nothing) => 0,
        (_, NotifyLevel::Mentions) => app.model.mention_count(id) as u64,
        (unread, NotifyLevel::All) => unread,
    };
    app.model.conversations.keys().filter(|&&id| Some(id) != except).map(count).sum()
}

/// What was already considered, and what is being shown.
#[derive(Debug, Default)]
pub(super) struct Notifier {
    /// True once the device has caught up. What was unread at that time is not new.
    is_armed: bool,
    /// Newest unread message and all mentions that were considered, by conversation.
    newest: BTreeMap<u64, u64>,
    mentions: BTreeSet<(u64, u64)>,
    /// Number of the message in each notification, and the read position when it was raised.
    shown: BTreeMap<u64, (u64, u64)>,
}

/// Mentions that are remembered, after which only the unread ones are.
const MENTIONS_KEPT: usize = 4096;

/// Whether the user is looking at this conversation.
pub fn is_in_view(app: &App, conversation: u64) -> bool {
    let is_covered = app.tab == Tab::Settings || app.panel.screen().is_some_and(|screen| !screen.is_of_chat());
    app.has_focus && !is_covered && app.chat.as_ref().is_some_and(|chat| chat.id == conversation)
}

impl Notifier {
    /// Handles changes that are already in the model.
    pub(super) fn changed(&mut self, app: &App, deltas: &[Delta]) -> Vec<Cmd> {
        let (model, me, mut cmds) = (&app.model, app.model.me(), Vec::new());
        if deltas.iter().any(|delta| matches!(delta, Delta::Wipe | Delta::OrphanHistory)) {
            cmds.extend(std::mem::take(self).shown.into_keys().map(Cmd::Withdraw));
        }
        // The message to announce in each conversation, and whether it mentions the user.
        let mut due = BTreeMap::new();
        for found in model.conversations.values() {
            if let Some(number) = newest_unread(model, found)
                // The text is on its way.
                && !(self.is_armed && found.lacks_newest())
                && self.newest.get(&found.id).is_none_or(|&before| before < number)
            {
                self.newest.insert(found.id, number);
                due.insert(found.id, (number, false));
            }
            for number in found.unread_mentions(me).filter(|&number| self.mentions.insert((found.id, number))) {
                due.insert(found.id, (number, true));
            }
        }
        let (mut edited_text, mut corrected) = (None, Vec::new());
        for delta in deltas {
            // A notification must not keep a text that was deleted or replaced.
            if let Some((conversation, number)) = outdated(delta)
                && self.shown.get(&conversation).is_some_and(|shown| shown.0 == number)
            {
                self.shown.remove(&conversation);
                cmds.push(Cmd::Withdraw(conversation));
                if !matches!(delta, Delta::Deleted { .. }) && !due.contains_key(&conversation) {
                    due.insert(
                        conversation,
                        (
                            number,
                            model
                                .conversations
                                .get(&conversation)
                                .is_some_and(|found| found.mentions.contains(&number)),
                        ),
                    );
                    corrected.push(conversation);
                }
            }
            // An edit makes nothing unread, so the mention in a message that was read is known only from its event.
            if let Delta::Revised { conversation, ref revision } = *delta
                && let Revision::Edited(OwnedEdited {
                    number,
                    sender,
                    ref text,
                    ref mentions,
                    new_mentions: ref added,
                    ..
                }) = *revision
            {
                let earlier: Vec<_> = mentions.iter().copied().filter(|user| !added.contains(user)).collect();
                let is_new =
                    is_mentioned(added, me) && !is_mentioned(&earlier, me) && sender != me && !model.is_blocked(sender);
                if is_new && self.mentions.insert((conversation, number)) {
                    due.insert(conversation, (number, true));
                }
                edited_text = Some(((conversation, number), (sender, text)));
            }
        }
        if self.mentions.len() > MENTIONS_KEPT {
            self.mentions.retain(|(id, number)| {
                model.conversations.get(id).is_some_and(|found| found.mentions.contains(number))
            });
        }
        let preferences = app.settings.notifications;
        let is_on = self.is_armed && !is_paused(app) && app.page() == Page::Main;
        self.is_armed |= model.synced;
        for (conversation, (number, is_mention)) in due.into_iter().filter(|&(id, _)| is_on && !is_in_view(app, id)) {
            let Some(found) = model.conversations.get(&conversation) else { continue };
            if !level(app, conversation).admits(is_mention) {
                continue;
            }
            let held = found.messages.get(&number).or(found.newest().filter(|newest| newest.number == number));
            let edited = edited_text.filter(|(which, _)| *which == (conversation, number)).map(|(_, content)| content);
            let body = match held.map(|message| (message.sender, &message.text.0)).or(edited) {
                Some((sender, text)) if !preferences.hides_text => app.preview(conversation, Some(sender), text),
                _ => if is_mention { strings::NEW_MENTION } else { strings::NEW_MESSAGE }.to_owned(),
            };
            self.shown.insert(conversation, (number, found.read(me)));
            let (title, has_sound) =
                (model.title(conversation), !preferences.is_silent && !corrected.contains(&conversation));
            let is_edit = edited.is_some() || corrected.contains(&conversation);
            cmds.push(Cmd::Notify(Notification { conversation, number, is_edit, title, body: body.into(), has_sound }));
        }
        cmds
    }

    /// Withdraws the notifications of conversations that are in view, or were read on any device.
    pub(super) fn poll_withdrawn(&mut self, app: &App) -> Vec<Cmd> {
        let is_over = |&id: &u64, &mut (number, read_before): &mut (u64, u64)| {
            let found = app.model.conversations.get(&id).filter(|found| !found.is_left() && found.cleared < number);
            let read = found.map(|found| found.read(app.model.me()));
            let has_vanished = number > read_before && app.model.unread(id) == 0;
            is_in_view(app, id) || has_vanished || read.is_none_or(|read| read > read_before && read >= number)
        };
        self.shown.extract_if(.., is_over).map(|(conversation, _)| Cmd::Withdraw(conversation)).collect()
    }
}

/// Conversation and number of the message whose text a change removes or replaces.
fn outdated(delta: &Delta) -> Option<(u64, u64)> {
    match *delta {
        Delta::Deleted { conversation, number }
        | Delta::Revised { conversation, revision: Revision::Edited(OwnedEdited { number, .. }) } => {
            Some((conversation, number))
        }
        Delta::Revised { conversation, revision: Revision::Current(ref message) } => {
            (message.details().edited_ms != 0).then_some((conversation, message.number))
        }
        _ => None,
    }
}

/// Number of the newest unread message, unless the user has blocked its sender.
fn newest_unread(model: &Model, found: &Conversation) -> Option<u64> {
    let me = model.me();
    match found.newest() {
        _ if found.unread(me) == 0 => None,
        _ if found.lacks_newest() => Some(found.last_number),
        newest => newest
            .filter(|one| one.sender != me && one.number > found.read(me) && !model.is_blocked(one.sender))
            .map(|one| one.number),
    }
}
