//! Alarms, their answers and their roll calls.

use client_core::command::Answer;
use client_core::model::alarm::{AlarmAnswer, AlarmMode, RollCall, RollCallEntry, RollCallSummary};
use client_core::model::{Message, Role, RoomSettings};
use fastrand::Rng;
use wire::v2::alarm::{ALARM_PREFIX, DRILL_PREFIX, OwnedAlarm};
use wire::v2::roll_call::OwnedRollCalls;
use wire::v2::{Code, request};

use super::{Cluster, START_MS};

impl Cluster {
    /// Lets somebody else raise an alarm, which may join an open one, or end that.
    pub(crate) fn receive_alarm(&mut self, rng: &mut Rng) {
        let me = self.me();
        let mut members = Vec::new();
        for (&id, room) in self.conversations.iter().filter(|(_, room)| room.role(me).is_member()) {
            members.extend(room.members.keys().filter(|&&user| user != me).map(|&user| (id, user)));
        }
        members.retain(|&(id, _)| self.alarm_room(id).is_ok());
        let Some((id, user)) = rng.choice(members) else { return };
        let open = self.latest_alarm(id).ok().filter(|alarm| alarm.ended_ms == 0);
        let outcome = match open {
            Some(alarm) if rng.bool() => self.end_alarm(id, alarm.number, user),
            Some(_) | None => {
                let text = format!("fire {}", self.mark.word());
                let alarm = request::RaiseAlarm { conversation: id, text: &text, drill: rng.bool(), key: "", seq: 0 };
                self.raise_alarm(&alarm, user).map(drop)
            }
        };
        outcome.expect("the room has alarms");
    }

    pub(super) fn set_alarms(&mut self, change: &request::SetAlarms) -> Result<(), Code> {
        if !self.account.admin {
            return Err(Code::NotAllowed);
        }
        if change.mode == 0 && self.latest_alarm(change.conversation).is_ok_and(|alarm| alarm.ended_ms == 0) {
            return Err(Code::NotAllowed);
        }
        self.change_room(change.conversation, |room| {
            room.alarm_mode = change.mode;
            room.silent = change.silent;
        })
    }

    pub(super) fn raise_alarm(&mut self, raise: &request::RaiseAlarm<'_>, sender: u64) -> Result<Answer, Code> {
        let id = raise.conversation;
        let RoomSettings { alarm_mode: mode, silent, .. } = *self.alarm_room(id)?;
        let text = format!("{}{}", if raise.drill { DRILL_PREFIX } else { ALARM_PREFIX }, raise.text);
        let number = self.post(id, Message { sender, text: text.into(), ..Message::default() });
        let mut alarm =
            OwnedAlarm { number, sender, time_ms: START_MS, mode, silent, drill: raise.drill, ..OwnedAlarm::default() };
        if let Some(joined) = self.latest_alarm(id).ok().filter(|open| open.ended_ms == 0 && !open.drill) {
            alarm.earlier = joined.earlier + 1;
            alarm.first = joined.wire().oldest_alert();
        }
        self.answers.retain(|&(room, _), _| room != id);
        self.change_room(id, |room| room.alarm = Some(alarm))?;
        Ok(Answer::Stored { conversation: id, number })
    }

    pub(super) fn answer_alarm(&mut self, answer: &request::AnswerAlarm) -> Result<(), Code> {
        let alarm = self.latest_alarm(answer.conversation)?;
        if alarm.number != answer.number || alarm.ended_ms != 0 {
            return Err(Code::Outdated);
        }
        let user = if answer.user == 0 { self.me() } else { answer.user };
        self.answers.insert((answer.conversation, user), answer.answer);
        if alarm.mode == AlarmMode::FirstAnswer.number() {
            let ended = OwnedAlarm { ended_ms: START_MS, by: user, answered: true, ..alarm };
            self.change_room(answer.conversation, |room| room.alarm = Some(ended))?;
        }
        Ok(())
    }

    pub(super) fn end_alarm(&mut self, id: u64, number: u64, by: u64) -> Result<(), Code> {
        let alarm = self.latest_alarm(id)?;
        if alarm.number != number {
            return Err(Code::Outdated);
        }
        if alarm.ended_ms != 0 {
            return Ok(());
        }
        let ended = OwnedAlarm { ended_ms: START_MS, by, ..alarm };
        self.change_room(id, |room| room.alarm = Some(ended))
    }

    pub(super) fn roll_call(&self, wanted: &request::ReadRollCall) -> Result<Answer, Code> {
        let id = wanted.conversation;
        let alarm = self.latest_alarm(id)?;
        let room = &self.conversations[&id];
        if room.role(self.me()) < Role::Moderator && alarm.sender != self.me() {
            return Err(Code::NotAllowed);
        }
        let mut list = RollCall { number: alarm.number, ..RollCall::default() };
        for (&user, _) in room.members.iter().filter(|(_, role)| role.is_member()) {
            let answer = self.answers.get(&(id, user)).copied().unwrap_or(0);
            list.total += 1;
            list.count += u64::from(answer != 0);
            let needs_help = answer == AlarmAnswer::NeedsHelp.number();
            list.needs_help += u64::from(needs_help);
            if needs_help || !wanted.needs_help {
                list.people.push(RollCallEntry {
                    person: self.people[&user].clone(),
                    answer,
                    ..RollCallEntry::default()
                });
            }
        }
        Ok(Answer::RollCall(Box::new(list)))
    }

    /// Lists only the latest alarm, because the answers to earlier ones are not kept.
    pub(super) fn roll_calls(&self, id: u64) -> Answer {
        let latest = self.latest_alarm(id).map(|alarm| RollCallSummary { alarm, ..RollCallSummary::default() });
        Answer::RollCalls(OwnedRollCalls { roll_calls: Vec::from_iter(latest), more: false, stale: false })
    }

    pub(super) fn open_alerts(&self, id: u64) -> Result<Answer, Code> {
        let alarm = self.latest_alarm(id)?.wire();
        let is_alert =
            |message: &&Message| message.number >= alarm.oldest_alert() && message.text.starts_with(ALARM_PREFIX);
        let messages = self.conversations[&id].messages.iter().filter(is_alert).cloned().collect();
        Ok(Answer::Messages { conversation: id, messages, more: false, stale: false })
    }

    fn joined_room(&self, id: u64) -> Result<&RoomSettings, Code> {
        let joined = self.conversations.get(&id).filter(|found| found.role(self.me()).is_member());
        joined.and_then(|found| found.room.as_ref()).ok_or(Code::NoSuchConversation)
    }

    fn alarm_room(&self, id: u64) -> Result<&RoomSettings, Code> {
        let room = self.joined_room(id)?;
        if room.alarm_mode == 0 || room.archived { Err(Code::NotAllowed) } else { Ok(room) }
    }

    fn latest_alarm(&self, id: u64) -> Result<OwnedAlarm, Code> {
        self.joined_room(id)?.alarm.ok_or(Code::Outdated)
    }

    fn change_room(&mut self, id: u64, change: impl FnOnce(&mut RoomSettings)) -> Result<(), Code> {
        let found = self.conversations.get_mut(&id).ok_or(Code::NoSuchConversation)?;
        change(found.room.as_mut().ok_or(Code::NoSuchConversation)?);
        if found.role(self.account.user).is_member() {
            self.announce(id);
        }
        Ok(())
    }
}
