//! Whom an open alarm rings, as members come, go and mute the room.

use anyhow::{Result, ensure};
use chat_state::room::Room;
use wire::v2::alarm::{AlarmMode, LATECOMER_TABLE};
use wire::v2::room::Role;

use super::Scope;
use crate::checks::alarm_model::alarm::TrueAlarm;
use crate::checks::rows::has_import;
use crate::run_outcome::count;

impl Scope<'_> {
    /// Checks that a first-answer alarm rings those who have muted the room, if it would otherwise ring nobody.
    pub(super) fn check_somebody_is_rung(self) -> Result<()> {
        let Some(open) = self.room.alarms.newest_open() else { return Ok(()) };
        // A mute that had expired is in force again when the clocks go back, and no entry marks that moment.
        let is_attended = self.is_anybody_on_duty(open, self.people.time_ms_max());
        let needs_everybody = !is_attended && self.candidates(open).next().is_some();
        ensure!(
            !needs_everybody || self.room.row.alarms.incident.rings_everybody,
            "an open alarm rings somebody: all have muted room {}, which has {open:?}",
            self.id
        );
        Ok(())
    }

    /// Checks that the `new` row of the room starts to ring the muted only if nobody is on duty.
    pub(super) fn check_off_duty_stay_quiet(self, new: &Room) -> Result<()> {
        let starts = new.alarms.incident.rings_everybody && !self.room.row.alarms.incident.rings_everybody;
        let Some(open) = self.room.alarms.newest_open().filter(|_| starts) else { return Ok(()) };
        ensure!(
            !self.is_anybody_on_duty(open, self.commands.time_ms),
            "an alarm rings the muted only if nobody is on duty: room {} has {open:?}",
            self.id
        );
        let has_candidate = self.candidates(open).next().is_some();
        count(if has_candidate { "alarms that ring the muted" } else { "alarms with nobody left to ring" }, 1);
        Ok(())
    }

    /// Checks that a user who joins with this `role` is told if they cannot answer the open alarm.
    pub(super) fn check_newcomer(self, user: u64, role: Role) -> Result<()> {
        let joins = role.is_member() && !self.room.membership(user).role.is_member() && !has_import(self.rows);
        let Some(open) = self.room.alarms.newest_open().filter(|_| joins) else { return Ok(()) };
        let is_told = self.room.alarms.record(LATECOMER_TABLE, user) == open.alarm.number
            || self.written_records(LATECOMER_TABLE).any(|told| told == user);
        ensure!(
            is_told || open.people.contains_key(&user),
            "a newcomer's devices do not ring for an alarm that they cannot answer: user {user} joins {open:?}"
        );
        Ok(())
    }

    /// Checks that a record which keeps the devices of `user` quiet goes to nobody in the roll call.
    pub(super) fn check_latecomer_record(self, user: u64, number: u64) -> Result<()> {
        let open = self.room.alarms.newest_open();
        ensure!(
            open.is_some_and(|open| open.alarm.number == number && !open.people.contains_key(&user)),
            "an alarm rings everybody in its roll call: user {user} is excused from {number}, with {open:?}"
        );
        Ok(())
    }

    /// Whether an alarm rings somebody without overriding a mute. A roll call rings the muted anyway.
    fn is_anybody_on_duty(self, open: &TrueAlarm, time_ms: u64) -> bool {
        open.alarm.settings.mode == AlarmMode::RollCall
            || self.candidates(open).any(|user| !self.people.has_muted(user, self.id, time_ms))
    }

    /// Ids of the people besides its sender who can still see and answer an alarm.
    pub(super) fn candidates(self, open: &TrueAlarm) -> impl Iterator<Item = u64> {
        open.people.keys().copied().filter(move |&user| {
            let own = self.room.membership(user);
            user != open.alarm.sender
                && own.role.is_member()
                && own.floor < open.alarm.number
                && self.people.is_active_person(user)
        })
    }
}
