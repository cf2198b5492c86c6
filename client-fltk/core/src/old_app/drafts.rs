//! Drafts, one per conversation.
//!
//! Saving is debounced, because people type faster than disks write. A draft is saved immediately when the composer
//! loses focus.

use std::collections::{BTreeMap, BTreeSet};

use super::{Cmd, Purpose};
use crate::command::Command;
use crate::model::{Draft, DraftState, Text};

/// Milliseconds that typed text may be in memory alone. That much is lost if the machine fails.
pub(super) const SAVE_AFTER_MS: u64 = 300;

/// Drafts of all conversations.
#[derive(Debug, Default)]
pub struct Drafts {
    texts: BTreeMap<u64, Text>,
    /// The rest of each draft, as it was last recorded or loaded.
    states: BTreeMap<u64, DraftState>,
    /// Captions of the messages that wait for their files. They are stored before the draft, and so are a part of it
    /// after a restart.
    captions: BTreeMap<u64, Text>,
    /// Conversations whose draft the driver does not have in its present form.
    unsaved: BTreeSet<u64>,
    /// Saves that the driver has not answered. It reports a change before its answer.
    in_flight: usize,
    /// Time at which the driver has to receive them, in Unix milliseconds; `None` if it has all.
    save_at_ms: Option<u64>,
}

impl Drafts {
    /// Adopts the drafts that were on disk, except where the previous driver has failed to save a newer one.
    pub fn load(&mut self, mut drafts: BTreeMap<u64, Draft>) {
        let is_newer =
            |conversation: &u64| self.unsaved.contains(conversation) || self.captions.contains_key(conversation);
        drafts.retain(|conversation, _| !is_newer(conversation));
        self.texts.retain(|conversation, _| is_newer(conversation));
        self.states.retain(|conversation, _| is_newer(conversation));
        drafts.into_iter().for_each(|(conversation, draft)| self.replace(conversation, draft));
    }

    fn replace(&mut self, conversation: u64, Draft { text, state }: Draft) {
        self.forget(conversation);
        self.texts.extend((!text.is_empty()).then_some((conversation, text)));
        self.states.insert(conversation, state);
    }

    /// The parts of a draft beside its text.
    pub(super) fn state(&self, conversation: u64) -> DraftState {
        self.states.get(&conversation).cloned().unwrap_or_default()
    }

    /// Takes the present states of all drafts, and schedules the save of those that have changed.
    pub(super) fn set_states(&mut self, states: BTreeMap<u64, DraftState>, now_ms: u64) {
        let (before, none) = (std::mem::take(&mut self.states), DraftState::default());
        for id in before.keys().chain(states.keys()) {
            if before.get(id).unwrap_or(&none) != states.get(id).unwrap_or(&none) {
                self.not_saved(*id, now_ms);
            }
        }
        self.states = states;
    }

    /// Adopts a draft that another tab of a browser has stored. Returns false if it is the same, or if this client has a
    /// newer one.
    pub fn adopt(&mut self, conversation: u64, draft: &Draft) -> bool {
        let is_news = self.in_flight == 0
            && !self.unsaved.contains(&conversation)
            && (self.of(conversation) != &*draft.text || self.state(conversation) != draft.state);
        if is_news {
            self.replace(conversation, draft.clone());
        }
        is_news
    }

    /// Handles the answer to a save. A draft that was not stored is sent again.
    pub fn answered(&mut self, conversation: u64, is_stored: bool, now_ms: u64) {
        self.in_flight = self.in_flight.saturating_sub(1);
        if !is_stored {
            self.not_saved(conversation, now_ms);
        }
    }

    /// Text in the composer of a conversation.
    pub fn of(&self, conversation: u64) -> &str {
        self.texts.get(&conversation).map_or("", |text| text)
    }

    /// Stores the new text of a composer. Returns false if it is the same.
    pub fn write(&mut self, conversation: u64, text: &str, now_ms: u64) -> bool {
        if self.of(conversation) == text {
            return false;
        }
        if text.is_empty() {
            self.texts.remove(&conversation);
        } else {
            self.texts.insert(conversation, text.into());
        }
        self.not_saved(conversation, now_ms);
        true
    }

    /// Replaces the captions that are stored with a draft.
    pub(super) fn keep_captions(&mut self, conversation: u64, captions: String, now_ms: u64) {
        if captions.is_empty() {
            self.captions.remove(&conversation);
        } else {
            self.captions.insert(conversation, captions.into());
        }
        self.not_saved(conversation, now_ms);
    }

    /// Stops storing captions with the drafts.
    pub(super) fn forget_captions(&mut self) {
        self.captions.clear();
    }

    /// Drops the draft of a conversation that no longer exists.
    pub fn forget(&mut self, conversation: u64) {
        self.texts.remove(&conversation);
        self.unsaved.remove(&conversation);
    }

    fn not_saved(&mut self, conversation: u64, now_ms: u64) {
        self.unsaved.insert(conversation);
        self.save_at_ms.get_or_insert(now_ms + SAVE_AFTER_MS);
    }

    /// Returns the commands that store all changed drafts.
    pub fn save(&mut self) -> Vec<Cmd> {
        self.save_at_ms = None;
        self.in_flight += self.unsaved.len();
        let unsaved = std::mem::take(&mut self.unsaved).into_iter();
        let draft = |conversation| {
            let parts = [&self.captions, &self.texts].into_iter().filter_map(|texts| texts.get(&conversation));
            let text = parts.map(|part| &**part).collect::<Vec<_>>().join("\n").into();
            Command::Draft { conversation, draft: Draft { text, state: self.state(conversation) } }
        };
        unsaved.map(|conversation| Cmd::Ask(draft(conversation), Purpose::Draft(conversation))).collect()
    }

    /// Returns the commands of [`Drafts::save`], if the drafts have waited long enough.
    pub fn save_due(&mut self, now_ms: u64) -> Vec<Cmd> {
        if self.due_in_ms(now_ms) == Some(0) { self.save() } else { Vec::new() }
    }

    /// Milliseconds until a draft has to go to disk.
    pub fn due_in_ms(&self, now_ms: u64) -> Option<u64> {
        // A clock that is set back must not delay this.
        self.save_at_ms.map(|at| at.saturating_sub(now_ms)).map(|ms| if ms > SAVE_AFTER_MS { 0 } else { ms })
    }
}
