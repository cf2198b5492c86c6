//! The people who read an alarm's roll call, and hear its calls for help.

use wire::replication::command::AlarmRefusal;
use wire::v2::alarm::AlarmMode;

use crate::alarm::Alarm;
use crate::room::Room;
use crate::rule::{Context, Rejection, require};
use crate::state::{Lookup, Rows, State};

/// Refuses that `at.user` steps down as the last person in charge of an open roll call. Its calls for help would go unseen.
pub(crate) fn require_successor<S: State>(
    state: &S,
    at: Context,
    id: u64,
    room: &Room,
) -> Result<(), Rejection<S::Error>> {
    let roll_call = room.alarms.open().filter(|alarm| alarm.settings.mode == AlarmMode::RollCall && !alarm.is_drill);
    match roll_call.filter(|_| at.has_0_3_rules() && room.size > 1) {
        Some(alarm) => require(people_in_charge(state, id, &alarm)? != [at.user], AlarmRefusal::StillOpen),
        None => Ok(()),
    }
}

/// Ids of the people who can see the latest `alarm` of a room and read its roll call.
pub(crate) fn people_in_charge<S: State>(state: &S, id: u64, alarm: &Alarm) -> Result<Vec<u64>, S::Error> {
    let room = state.room(id)?.unwrap_or_default();
    let mut candidates = state.moderators(id)?;
    candidates.extend([alarm.sender, room.alarms.incident.in_charge]);
    candidates.sort_unstable();
    candidates.dedup();

    let mut people = Vec::new();
    for user in candidates {
        let is_active_person = state.user(user)?.is_some_and(|account| !account.flags.bot && !account.flags.suspended);
        let own = state.membership(id, user)?.filter(|own| own.floor < alarm.number);
        if is_active_person && own.is_some_and(|own| room.is_in_charge(user, own.role)) {
            people.push(user);
        }
    }
    Ok(people)
}
