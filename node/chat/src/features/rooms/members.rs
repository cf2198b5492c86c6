//! Adds and removes members without asking for permission, and keeps the size of the room.

use wire::limits::{ROOM_MEMBERS_MAX, SMALL_ROOM_MEMBERS_MAX};
use wire::v2::admin::Setting;
use wire::v2::room::Role;

use super::timeline::set_membership;
use crate::room::{Membership, Room, RoomState};
use crate::rule::change_number;
use crate::state::{Change, Lookup, Rows, State};

/// The membership of a user who joins with the next change. Nothing earlier is unread.
///
/// A returning user gets a new floor like anybody else, so the visible messages are always one interval.
pub(super) fn new_member<S: State>(state: &S, id: u64, room: &Room, was: Membership) -> Result<Membership, S::Error> {
    let last = state.last_number(id)?;
    let floor = room.history_from.unwrap_or(last).max(was.floor).max(room.retention.floor);
    Ok(Membership { role: Role::Member, floor, read: last, joined: change_number(state) })
}

pub(super) fn is_small(room: &Room, new_size: u64) -> bool {
    room.size.min(new_size) <= SMALL_ROOM_MEMBERS_MAX
}

/// Stores the new size of a room. An empty room is archived, because it has no owner, unless it is the default room.
pub(super) fn resize<S: State>(state: &mut S, id: u64, room: &Room, size: u64) -> Result<(), S::Error> {
    if size == room.size {
        return Ok(());
    }
    let touched = is_small(room, size).then(|| change_number(state));
    let stage =
        if size == 0 && state.policy(Setting::DefaultRoom)? != Some(id) { RoomState::Archived } else { room.state };
    state.write(&Change::RoomSet { id, room: &Room { size, state: stage, ..room.clone() }, touched })
}

/// Puts a new account into a room, without a notice. A room that is full, archived or deleted is skipped.
pub(crate) fn admit<S: State>(state: &mut S, id: u64, user: u64, role: Role) -> Result<(), S::Error> {
    let room = state.room(id)?.filter(|room| room.state == RoomState::Live && room.size < ROOM_MEMBERS_MAX);
    let (Some(room), None) = (room, state.membership(id, user)?) else { return Ok(()) };
    let membership = new_member(state, id, &room, Membership::NONE)?;
    set_membership(state, id, user, Membership { role, ..membership })?;
    resize(state, id, &room, room.size + 1)
}

/// Takes a deleted account out of all its rooms, without notices.
pub(crate) fn leave_all<S: State>(state: &mut S, user: u64) -> Result<(), S::Error> {
    for id in state.rooms_of(user)? {
        let (Some(room), Some(own)) = (state.room(id)?, state.membership(id, user)?) else { continue };
        set_membership(state, id, user, Membership { role: Role::Out, ..own })?;
        if own.role == Role::Owner {
            pass_ownership(state, id)?;
        }
        resize(state, id, &room, room.size - 1)?;
    }
    Ok(())
}

/// Makes the [`Rows::successor`] an owner, after an owner has left. Returns their id, unless they were one already.
pub(super) fn pass_ownership<S: State>(state: &mut S, id: u64) -> Result<Option<u64>, S::Error> {
    let Some((heir, was)) = state.successor(id, 0)?.filter(|(_, was)| was.role != Role::Owner) else { return Ok(None) };
    set_membership(state, id, heir, Membership { role: Role::Owner, ..was })?;
    Ok(Some(heir))
}
