//! The limit on the rooms of one user.
//!
//! Nobody is asked before they are added to a room. With a single limit, a few accounts could therefore keep somebody out of
//! all further rooms. So the limit rises with the standing of whoever acts.

use wire::limits::{ROOMS_BY_CHOICE_MAX, ROOMS_BY_OTHERS_MAX, ROOMS_PER_USER_MAX};
use wire::replication::command::RoomRefusal;

use crate::features::powers::{Power, require_admin_for};
use crate::room::Room;
use crate::rule::{Context, Rejection, live, require};
use crate::state::{Rows, State};

/// Refuses that `at.user` makes `user` a member of these further `rooms`, if that would be too many.
pub(crate) fn require_capacity<S: State>(
    state: &S,
    at: Context,
    user: u64,
    rooms: &[&Room],
) -> Result<(), Rejection<S::Error>> {
    let count = (state.rooms_of(user)?.len() + rooms.len()) as u64;
    if count <= ROOMS_BY_OTHERS_MAX {
        return Ok(());
    }
    let too_many = RoomRefusal::TooManyRooms(live(state, user)?.name.clone());
    require(at.has_0_3_rules() && count <= ROOMS_PER_USER_MAX, too_many.clone())?;

    let is_own_choice = user == at.user && count <= ROOMS_BY_CHOICE_MAX;
    // Only administrators can make alarm rooms.
    let are_alarm_rooms = rooms.iter().all(|room| room.alarms.settings.is_some());
    if is_own_choice || are_alarm_rooms {
        return Ok(());
    }
    require_admin_for(state, at, Power::ExceedRoomLimit, too_many)
}
