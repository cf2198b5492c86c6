//! Ring buffer of the latest effects. A session replays those that were applied during its read, instead of reading
//! again: under steady load there would always be a newer change.

use std::collections::VecDeque;

use chat_state::effect::{Effect, EffectKind, Revision, Scope};

/// Effects in the buffer: at 1,000 changes a second, more than a read takes. A full buffer holds about 350 KB.
const EFFECTS_MAX: usize = 1024;

/// Bytes of message text in the buffer.
const TEXT_BYTES_MAX: usize = 4 << 20;

#[derive(Debug, Default)]
pub(super) struct RecentEffects {
    /// By ascending id.
    effects: VecDeque<Effect>,
    text_bytes: usize,
    /// Id of the last evicted effect.
    pub(super) evicted: u64,
    /// Id of the last evicted effect that had receivers beyond its audience.
    pub(super) evicted_shared: u64,
}

impl RecentEffects {
    pub(super) fn push(&mut self, effect: Effect) {
        self.text_bytes += text_bytes(&effect);
        while (self.effects.len() >= EFFECTS_MAX || self.text_bytes > TEXT_BYTES_MAX)
            && let Some(oldest) = self.effects.pop_front()
        {
            self.text_bytes -= text_bytes(&oldest);
            self.evicted = oldest.id;
            if oldest.scope != Scope::Audience {
                self.evicted_shared = oldest.id;
            }
        }
        self.effects.push_back(effect);
    }

    /// The effects in the buffer whose ids are above `cursor`.
    pub(super) fn above(&self, cursor: u64) -> impl Iterator<Item = &Effect> {
        self.effects.range(self.effects.partition_point(|effect| effect.id <= cursor)..)
    }
}

fn text_bytes(effect: &Effect) -> usize {
    match &effect.kind {
        EffectKind::Message(message) => message.content_bytes(),
        EffectKind::Revised { revision, .. } if let Revision::Edit { text, .. } = &**revision => text.len(),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(id: u64, scope: Scope, text: &str) -> Effect {
        let (text, notice) = (text.into(), None);
        let kind = EffectKind::Message(chat_state::message::Message { text, notice, ..Default::default() }.into());
        Effect { id, audience: [].into(), scope, kind }
    }

    #[test]
    fn oldest_effects_are_evicted_by_count_and_by_bytes() {
        let (mut recent, count) = (RecentEffects::default(), EFFECTS_MAX as u64);
        recent.push(message(1, Scope::Room(1), "x"));
        (2..=count).for_each(|id| recent.push(message(id, Scope::Audience, "x")));
        assert_eq!((recent.evicted, recent.above(0).count(), recent.above(count - 2).count()), (0, EFFECTS_MAX, 2));
        (count + 1..=count + 2).for_each(|id| recent.push(message(id, Scope::Audience, "x")));
        assert_eq!((recent.evicted, recent.evicted_shared), (2, 1));
        recent.push(message(count + 3, Scope::Audience, &"x".repeat(TEXT_BYTES_MAX - 1)));
        assert_eq!((recent.evicted, recent.above(0).count()), (count + 1, 2));
    }
}
