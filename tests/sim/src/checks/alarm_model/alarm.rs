//! The model of one alarm.

use std::collections::BTreeMap;

use chat_state::alarm::{Alarm, Attendance};
use wire::v2::alarm::AlarmAnswer;
use wire::v2::room::Role;

/// An alarm with its roll call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TrueAlarm {
    pub(crate) alarm: Alarm,
    /// Id of the user who has raised the first alert of its incident.
    pub(in crate::checks) in_charge: u64,
    /// The people in its roll call, by user id. Nobody is added or removed after it was raised.
    pub(crate) people: BTreeMap<u64, Attendance>,
    pub(crate) is_erased: bool,
}

impl TrueAlarm {
    /// Whether a member may end this alarm and read its roll call, while it is the latest.
    pub(in crate::checks) fn is_managed_by(&self, user: u64, role: Role, members_may_raise: bool) -> bool {
        role >= Role::Moderator || (role.is_member() && user == self.in_charge && members_may_raise)
    }

    pub(in crate::checks) fn answer_of(&self, user: u64) -> Option<AlarmAnswer> {
        self.people.get(&user)?.answer
    }

    pub(in crate::checks) fn answered_count(&self) -> u64 {
        self.people.values().filter(|line| line.answer.is_some()).count() as u64
    }

    pub(in crate::checks) fn needs_help_count(&self) -> u64 {
        self.people.values().filter(|line| line.answer == Some(AlarmAnswer::NeedsHelp)).count() as u64
    }
}
