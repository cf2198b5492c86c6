//! The texts of the user's alarms that were not sent, with which the page for another attempt opens.
//!
//! A second alarm replaces the first. With an empty field, "Engine room fire" would become the name of the room.

use std::collections::BTreeMap;

use wire::limits::ALARM_RINGING_MS;
use wire::v2::Request;

use crate::app::base::NewAlarm;
use crate::model::{Model, Text};

/// Age at which a text is no longer offered, because the next alarm is then likely to be about something else.
const AGE_MS_MAX: u64 = ALARM_RINGING_MS;

/// The latest attempt of each kind in each room.
#[derive(Debug, Default)]
pub(in crate::app) struct AlarmDrafts(BTreeMap<Key, Draft>);

/// A drill has a text of its own, which must never end up in a real alarm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    room: u64,
    is_drill: bool,
}

#[derive(Debug)]
struct Draft {
    /// `None` once the alarm is stored. The draft itself stays, because the outbox may hold the alarm a little longer.
    text: Option<Text>,
    /// When the user raised the alarm, in Unix milliseconds.
    raised_ms: u64,
    /// Number of the room's latest alarm at that time.
    previous: Option<u64>,
}

impl AlarmDrafts {
    /// The text with which the page for an alarm or a drill opens. It may be empty.
    pub(in crate::app) fn text(&self, room: u64, is_drill: bool, now_ms: u64) -> &str {
        let draft = self.0.get(&Key { room, is_drill }).filter(|draft| now_ms.abs_diff(draft.raised_ms) < AGE_MS_MAX);
        draft.and_then(|draft| draft.text.as_deref()).unwrap_or_default()
    }

    /// Records an attempt, which may fail before it reaches the outbox.
    pub(in crate::app) fn note(&mut self, NewAlarm { room, text, is_drill }: NewAlarm, raised_ms: u64, model: &Model) {
        let previous = model.alarm(room).map(|alarm| alarm.number);
        self.0.insert(Key { room, is_drill }, Draft { text: Some(text), raised_ms, previous });
    }

    /// Adds the alarms from before a restart or from another tab, and drops the texts of those that were stored.
    pub(super) fn poll(&mut self, model: &Model) {
        for outgoing in model.outbox.values().filter(|outgoing| outgoing.is_unanswered() && !outgoing.write.is_send()) {
            let Some(Request::Alarm(alarm)) = outgoing.write.request(0) else { continue };
            let key = Key { room: alarm.conversation, is_drill: alarm.drill };
            if self.0.get(&key).is_none_or(|draft| draft.raised_ms < outgoing.created_ms) {
                let alarm = NewAlarm { room: key.room, text: alarm.text.into(), is_drill: key.is_drill };
                self.note(alarm, outgoing.created_ms, model);
            }
        }
        for (key, draft) in &mut self.0 {
            let own = model.alarm(key.room).filter(|alarm| alarm.sender == model.me() && alarm.drill == key.is_drill);
            if own.map(|alarm| alarm.number) > draft.previous {
                draft.text = None;
            }
        }
    }
}
