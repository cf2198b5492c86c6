//! Who may start, end and erase an alarm, and what must not happen to its room meanwhile.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use chat_state::alarm::{Alarm, AlarmEnd, Attendance};
use chat_state::features::{AnswerAlarm, EndAlarm, EraseRollCall, RaiseAlarm, RaiseAlarmWithKey, SetRole};
use chat_state::room::{Room, RoomState};
use wire::v2::admin::AdminAct;
use wire::v2::alarm::{AlarmAnswer, AlarmMode};
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Role;

use super::Scope;
use crate::checks::alarm_model::alarm::TrueAlarm;
use crate::checks::alarm_model::history::Update;
use crate::checks::alarm_model::is_call_to_everybody;
use crate::checks::rows::{Row, has_import};
use crate::run_outcome::count;

impl Scope<'_> {
    /// Checks the row of an alarm that starts, ends, or is adopted from release 0.2.0.
    pub(super) fn check_alarm(self, alarm: Alarm) -> Result<Option<Update>> {
        let Some(known) = self.room.alarms.all.get(&alarm.number) else {
            self.check_start(alarm)?;
            return Ok(Some(Update::Raised(self.begin_roll_call(alarm))));
        };
        if known.alarm == alarm {
            return Ok(None);
        }
        let end = alarm.end.filter(|_| known.alarm == Alarm { end: None, ..alarm });
        let end = end.with_context(|| format!("an alarm changes only by ending: {:?} is {alarm:?}", known.alarm))?;
        ensure!(
            self.is_reason_to_end(alarm, end),
            "an alarm ends only by an answer or by whoever is in charge: {alarm:?} in room {}",
            self.id
        );
        Ok(Some(Update::Ended { number: alarm.number, end }))
    }

    fn check_start(self, alarm: Alarm) -> Result<()> {
        let id = self.id;
        let message = self.room.messages.last().filter(|message| {
            (message.id, message.number, message.sender) == (alarm.id, alarm.number, alarm.sender)
                && message.references.mentions.contains(&MENTION_ALL)
        });
        let message = message.with_context(|| format!("an alarm is a message that mentions everybody: {alarm:?}"))?;
        ensure!(alarm.end.is_none(), "an alarm ends only by an answer or by whoever is in charge: {alarm:?} is new");
        ensure!(self.is_audited(AdminAct::RaiseAlarm, alarm.sender), "raising an alarm is audited: {alarm:?}");

        // A drill that is replaced has ended before this row.
        let joined = self.room.alarms.newest_open().map(|known| known.alarm);
        ensure!(
            joined.is_none_or(|joined| !alarm.is_drill && !joined.is_drill),
            "a drill is never open together with another alarm: {alarm:?} joins {joined:?}"
        );
        let mode = joined.map(|joined| joined.settings).or(self.room.row.alarms.settings).map(|settings| settings.mode);
        ensure!(mode == Some(alarm.settings.mode), "an alarm has the mode of its incident: {alarm:?} lacks {mode:?}");

        if is_call_to_everybody(&message.text) {
            return self.check_call_to_everybody(alarm);
        }
        let is_permitted =
            if message.is_from_alarm_request() { self.is_requested(alarm) } else { self.is_sensor(alarm.sender) };
        ensure!(is_permitted, "an alarm is raised only by those who may: {alarm:?} in room {id}");
        let could_receive =
            |user| user != alarm.sender && !self.people.is_webhook(user) && !self.people.flags(user).suspended;
        ensure!(
            self.room.members().any(|(user, _)| could_receive(user)),
            "an alarm that could reach nobody is refused: {alarm:?} in room {id}"
        );
        Ok(())
    }

    /// Whether the sender of `alarm` has asked for it, and may do so.
    pub(super) fn is_requested(self, alarm: Alarm) -> bool {
        let with_key = self.requests::<RaiseAlarmWithKey<'_>>().map(|op| op.alarm);
        let mut requests = self.requests::<RaiseAlarm<'_>>().chain(with_key);
        let is_moderator = self.room.membership(alarm.sender).role >= Role::Moderator;
        self.author() == Some(alarm.sender)
            && requests.any(|op| op.room == self.id && op.is_drill == alarm.is_drill)
            && (is_moderator || self.members_may_raise())
    }

    pub(super) fn members_may_raise(self) -> bool {
        !self.room.row.public && !self.room.row.announce
    }

    /// The roll call of a new alarm has the people who are members now. It also continues that of the alarm which it joins
    /// or replaces, so that nobody drops out and no call for help is lost.
    fn begin_roll_call(self, alarm: Alarm) -> TrueAlarm {
        let members = self.room.members().map(|(user, _)| user).filter(|&user| self.people.is_active_person(user));
        let mut people: BTreeMap<u64, Attendance> = members.map(|user| (user, Attendance::default())).collect();

        // The room's row is written last, so it still has a drill that has just been replaced.
        let previous = self.room.row.alarms.open().filter(|previous| previous.settings.mode == alarm.settings.mode);
        let previous = previous.and_then(|previous| self.room.alarms.all.get(&previous.number));
        for (&user, line) in previous.iter().flat_map(|previous| &previous.people) {
            let mut carried = Attendance::default();
            if line.answer == Some(AlarmAnswer::NeedsHelp) {
                carried = Attendance { answer: line.answer, by: line.by, has_called_for_help: true, ..carried };
                count("alarm calls for help carried over", 1);
            }
            people.insert(user, carried);
        }

        let joined = self.room.alarms.newest_open();
        count(&format!("alarms raised in mode {:?}", alarm.settings.mode), 1);
        count("alarms raised as drills", usize::from(alarm.is_drill));
        count("alarms raised by webhooks", usize::from(self.people.is_webhook(alarm.sender)));
        count("alarms raised beside an open one", usize::from(joined.is_some()));
        let in_charge = joined.map_or(alarm.sender, |joined| joined.in_charge);
        TrueAlarm { alarm, in_charge, people, is_erased: false }
    }

    fn is_reason_to_end(self, alarm: Alarm, end: AlarmEnd) -> bool {
        if end.by == 0 {
            return alarm.is_drill && self.is_replaced(alarm);
        }
        if self.author() != Some(end.by) || self.is_from_board() {
            return false;
        }
        if end.is_answer { self.is_answered(alarm, end.by) } else { self.is_ended_by_request(end.by) }
    }

    /// Whether a real alarm follows a drill, or another drill of somebody who could end it.
    fn is_replaced(self, drill: Alarm) -> bool {
        let successor = self.rows.iter().find_map(|row| match *row {
            Row::Alarm { room, alarm } if room == self.id && alarm.number > drill.number => Some(alarm),
            _ => None,
        });
        successor.is_some_and(|successor| !successor.is_drill || self.is_in_charge(successor.sender))
    }

    /// Whether `user` can see a first-answer alarm, and answers it or a later one that is open.
    fn is_answered(self, alarm: Alarm, user: u64) -> bool {
        let covers = |op: AnswerAlarm| {
            op.room == self.id
                && op.answer == AlarmAnswer::OnIt
                && op.number >= alarm.number
                && self.room.alarms.is_open(op.number)
        };
        let own = self.room.membership(user);
        alarm.settings.mode == AlarmMode::FirstAnswer
            && own.role.is_member()
            && own.floor < alarm.number
            && self.requests().any(covers)
            && self.is_audited(AdminAct::EndAlarm, user)
    }

    /// Whether `user` is in charge, and asks to end the newest alert. Nobody may end one that they have not seen.
    fn is_ended_by_request(self, user: u64) -> bool {
        let Some(newest) = self.room.alarms.newest_open() else { return false };
        let number = newest.alarm.number;
        self.requests::<EndAlarm>().any(|op| op.room == self.id && op.number == number)
            && self.room.membership(user).floor < number
            && self.is_in_charge(user)
            && self.is_audited(AdminAct::EndAlarm, user)
    }

    /// Whether the present role of `user` lets them end the open alarm.
    pub(super) fn is_in_charge(self, user: u64) -> bool {
        let role = self.room.membership(user).role;
        self.room.alarms.newest_open().is_some_and(|open| open.is_managed_by(user, role, self.members_may_raise()))
    }

    pub(super) fn check_erasure(self, number: u64) -> Result<Update> {
        let owner = self.author().filter(|&user| self.room.membership(user).role == Role::Owner);
        let is_requested = self.requests::<EraseRollCall>().any(|op| op.room == self.id && op.number == number);
        let has_ended = self.room.alarms.all.get(&number).is_some_and(|known| known.alarm.end.is_some());
        ensure!(
            is_requested && has_ended && owner.is_some_and(|owner| self.is_audited(AdminAct::EraseRollCall, owner)),
            "only an owner erases a roll call, after its end and with an audit entry: {number} of room {} by {:?}",
            self.id,
            self.author()
        );
        let alarms = &self.room.alarms;
        let holds_answer = |&user: &u64| !self.people.is_deleted(user) && alarms.answer_record(user, number).is_some();
        let holder = alarms.respondents().find(holds_answer);
        ensure!(
            holder.is_none(),
            "an erased roll call leaves no answer: {holder:?} has one to {number} of {}",
            self.id
        );
        count("alarm roll calls erased", 1);
        Ok(Update::Erased { number })
    }

    /// Checks that a change of the room does not take an open alarm away. A room is archived when its last member leaves.
    pub(super) fn check_settings(self, new: &Room) -> Result<()> {
        let is_closed = self.room.row.state == RoomState::Live && new.state != RoomState::Live && new.size > 0;
        let is_taken_away = is_closed || new.alarms.settings.is_none();
        ensure!(
            !is_taken_away || self.room.is_gone() || self.room.alarms.newest_open().is_none(),
            "an open alarm keeps its room: {} becomes {new:?}",
            self.id
        );
        Ok(())
    }

    /// Only the erasure of its sender's account and a report remove the message of an open alarm.
    pub(super) fn check_deletion(self, number: u64) -> Result<()> {
        let Some(open) = self.room.alarms.open().find(|open| open.alarm.number == number) else { return Ok(()) };
        let is_reported = self.rows.iter().any(|row| matches!(row, Row::ReportDropped { .. }));
        ensure!(
            is_reported || self.people.flags(open.alarm.sender).erasing,
            "an open alarm keeps its message: {:?} in room {}",
            open.alarm,
            self.id
        );
        Ok(())
    }

    pub(super) fn check_edit(self, number: u64) -> Result<()> {
        ensure!(!self.room.alarms.is_open(number), "an open alarm keeps its text: {number} of room {}", self.id);
        Ok(())
    }

    /// Checks that `user` gets a new `role` in an alarm room by inheritance only as a moderator or an administrator.
    pub(super) fn check_heir(self, user: u64, role: Role) -> Result<()> {
        let becomes_owner = role == Role::Owner && self.room.membership(user).role != Role::Owner;
        let is_appointed =
            self.commands.writes::<SetRole>().any(|(_, op)| op.room == self.id && op.role == Role::Owner);
        if !becomes_owner || is_appointed || has_import(self.rows) || self.room.row.alarms.is_unused() {
            return Ok(());
        }
        ensure!(
            self.room.may_inherit_alarms(user, self.people),
            "only a moderator or an administrator inherits an alarm room: user {user} gets {}",
            self.id
        );
        count("alarm rooms inherited", 1);
        Ok(())
    }

    /// Checks that the row from which clients learn of alarms agrees with the model.
    pub(super) fn check_room_row(self) -> Result<()> {
        let row = &self.room.row;
        let latest = self.room.alarms.latest();
        let open = Vec::from_iter(self.room.alarms.open().map(|open| open.alarm.number));
        let earlier = open.split_last().map_or(&[][..], |(_, earlier)| earlier);
        let shown = row.alarms.wire().unwrap_or_default();
        let in_charge = if shown.in_charge == 0 { shown.sender } else { shown.in_charge };
        ensure!(
            row.alarms.latest == latest.map(|latest| latest.alarm)
                && in_charge == latest.map_or(0, |latest| latest.in_charge)
                && shown.earlier == earlier.len() as u64
                && shown.first == earlier.first().copied().unwrap_or(0),
            "a room shows its open alarms: {} has {:?}, with {open:?} open and {latest:?}",
            self.id,
            row.alarms
        );
        ensure!(
            open.first().is_none_or(|&oldest| oldest > row.retention.floor),
            "an open alarm does not expire: room {} has {open:?} and {:?}",
            self.id,
            row.retention
        );
        Ok(())
    }
}
