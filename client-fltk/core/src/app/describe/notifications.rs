//! Which conversations notify, and how many of their messages are unread.

use wire::v2::notify::NotifyLevel;
use wire::v2::request::Notify;

use crate::app::base::{Action, Preferences};
use crate::app::strings;
use crate::model::Model;

/// The level that the user has chosen for a conversation, and until when it is muted, in the cluster's time.
pub fn choice(model: &Model, conversation: u64) -> (NotifyLevel, u64) {
    let record = Notify::from_record(conversation, model.record(Notify::TABLE, conversation));
    (NotifyLevel::from_number(record.notify).unwrap_or_default(), record.until_ms)
}

/// The level in effect when this device's clock shows `now_ms`. A wrong clock must not keep somebody off duty.
pub fn level(model: &Model, conversation: u64, now_ms: u64) -> NotifyLevel {
    Notify::from_record(conversation, model.record(Notify::TABLE, conversation)).level(model.cluster_time_ms(now_ms))
}

/// Number of unread messages that may notify, in all conversations but `except`.
pub fn unread_total(model: &Model, except: Option<u64>, now_ms: u64) -> u64 {
    let count = |id: u64| {
        let unread = model.unread(id).max(model.is_marked_unread(id).into());
        match level(model, id, now_ms) {
            _ if unread == 0 => 0,
            NotifyLevel::Nothing => 0,
            NotifyLevel::Mentions => model.mention_count(id) as u64,
            NotifyLevel::All => unread,
        }
    };
    model.conversations.keys().copied().filter(|&id| Some(id) != except).map(count).sum()
}

/// A switch among the settings for notifications.
#[derive(Debug, Clone, PartialEq)]
pub struct Switch {
    /// Its name.
    pub label: &'static str,
    /// What it does.
    pub detail: &'static str,
    /// Its state.
    pub is_on: bool,
    /// What toggles it.
    pub toggle: Action,
}

/// The action that turns do not disturb on or off.
pub fn toggle_do_not_disturb(chosen: Preferences) -> Action {
    Action::SetNotifications(Preferences { do_not_disturb: !chosen.do_not_disturb, ..chosen })
}

/// The switches for how this device notifies.
pub fn switches(chosen: Preferences) -> [Switch; 3] {
    [
        Switch {
            label: strings::DO_NOT_DISTURB.tr(),
            detail: strings::DO_NOT_DISTURB_ABOUT.tr(),
            is_on: chosen.do_not_disturb,
            toggle: toggle_do_not_disturb(chosen),
        },
        Switch {
            label: strings::PLAY_SOUND.tr(),
            detail: strings::SOUND_ABOUT.tr(),
            is_on: !chosen.is_silent,
            toggle: Action::SetNotifications(Preferences { is_silent: !chosen.is_silent, ..chosen }),
        },
        Switch {
            label: strings::SHOW_TEXT.tr(),
            detail: strings::SHOW_TEXT_ABOUT.tr(),
            is_on: !chosen.hides_text,
            toggle: Action::SetNotifications(Preferences { hides_text: !chosen.hides_text, ..chosen }),
        },
    ]
}
