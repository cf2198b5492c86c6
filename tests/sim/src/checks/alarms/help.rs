//! A call for help reaches those in charge, and nobody else.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use chat_state::alarm::Alarm;
use wire::v2::alarm::{AlarmAnswer, HELP_TABLE};

use super::Scope;
use crate::checks::rows::Row;
use crate::run_outcome::count;

impl Scope<'_> {
    /// Checks that the group tells exactly those in charge of `alarm` that `caller` needs help.
    pub(super) fn check_help_is_announced(self, alarm: Alarm, caller: u64) -> Result<()> {
        let in_charge = self.people_in_charge(alarm);
        let told = BTreeSet::from_iter(self.written_records(HELP_TABLE));
        ensure!(
            told == in_charge,
            "a call for help reaches exactly those in charge: that of {caller} in room {} reaches {told:?}, not {in_charge:?}",
            self.id
        );
        count("alarm calls for help", 1);
        count(
            "alarm calls for help with nobody else in charge",
            usize::from(in_charge.iter().all(|&user| user == caller)),
        );
        Ok(())
    }

    pub(super) fn check_help_record(self, user: u64) -> Result<()> {
        ensure!(
            self.caller().is_some(),
            "a call for help reaches exactly those in charge: user {user} is told of none in room {}",
            self.id
        );
        Ok(())
    }

    /// Checks that all members learn of a call for help only if it is real, and nobody in charge can help.
    pub(super) fn check_call_to_everybody(self, alarm: Alarm) -> Result<()> {
        let is_own_call = self.caller() == Some(alarm.sender) && self.author() == Some(alarm.sender);
        let helpers = self.room.alarms.newest_open().map(|joined| {
            let can_help = |&user: &u64| joined.answer_of(user) != Some(AlarmAnswer::NeedsHelp);
            Vec::from_iter(self.people_in_charge(joined.alarm).into_iter().filter(can_help))
        });
        ensure!(
            is_own_call && helpers.as_ref().is_some_and(Vec::is_empty),
            "a call for help reaches exactly those in charge: {alarm:?} tells everybody, and not only {helpers:?}"
        );
        count("alarm calls for help that ring everybody", 1);
        Ok(())
    }

    /// Checks that the room's row asks for pushes to those in charge exactly while somebody needs help.
    pub(super) fn check_help_reminders(self) -> Result<()> {
        let Some(open) = self.room.alarms.newest_open() else { return Ok(()) };
        let is_reminding = self.room.row.alarms.incident.help_ms != 0;
        ensure!(
            is_reminding == (open.needs_help_count() > 0),
            "a call for help is pushed until it is withdrawn: room {} has {:?} for {open:?}",
            self.id,
            self.room.row.alarms.incident
        );
        Ok(())
    }

    /// The person whose call for help the group stores.
    fn caller(self) -> Option<u64> {
        self.rows.iter().find_map(|row| match *row {
            Row::Attendance { room, user, attendance, .. } if room == self.id => {
                (attendance.answer == Some(AlarmAnswer::NeedsHelp)).then_some(user)
            }
            _ => None,
        })
    }

    /// Ids of the people who can see the newest open `alarm` and may end it.
    fn people_in_charge(self, alarm: Alarm) -> BTreeSet<u64> {
        let can_act = |&user: &u64| {
            self.people.is_active_person(user)
                && self.room.membership(user).floor < alarm.number
                && self.is_in_charge(user)
        };
        self.room.members().map(|(user, _)| user).filter(can_act).collect()
    }
}
