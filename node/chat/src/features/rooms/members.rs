//! Adds members to rooms and removes them, and keeps each room's member count up to date. These functions do not check
//! permissions; their callers do.

use wire::limits::{ROOM_MEMBERS_MAX, SMALL_ROOM_MEMBERS_MAX};
use wire::v2::admin::Setting;
use wire::v2::room::Role;

use super::timeline::set_membership;
use crate::features::alarm_lifecycle::duty;
use crate::room::{Membership, Room, RoomState};
use crate::rule::{Context, change_number};
use crate::state::{Change, Lookup, Rows, State};

/// Returns the membership of a user who joins the room `id` now. All existing messages count as read.
///
/// A former member gets a new floor (the number up to which messages are hidden) like any new member, so the messages
/// that a member can see always form one contiguous range.
pub(super) fn new_member<S: State>(
    state: &S,
    id: u64,
    room: &Room,
    previous: Membership,
) -> Result<Membership, S::Error> {
    let last = state.last_number(id)?;
    let floor = room.history_from.unwrap_or(last).max(previous.floor).max(room.retention.floor);
    Ok(Membership { role: Role::Member, floor, read: last, joined: change_number(state) })
}

/// Whether the room has at most [`SMALL_ROOM_MEMBERS_MAX`] members, either now or after it is resized to `new_size`.
pub(super) fn is_small(room: &Room, new_size: u64) -> bool {
    room.size.min(new_size) <= SMALL_ROOM_MEMBERS_MAX
}

/// Stores the new member count of a room. Members are notified of the count only in a small room.
///
/// A room that becomes empty has no owner, so it is archived. The default room is exempt.
pub(super) fn resize<S: State>(state: &mut S, id: u64, room: &Room, size: u64) -> Result<(), S::Error> {
    if size == room.size {
        return Ok(());
    }
    let touched = is_small(room, size).then(|| change_number(state));
    let mut resized = Room { size, ..room.clone() };
    if size == 0 && state.policy(Setting::DefaultRoom)? != Some(id) {
        resized.state = RoomState::Archived;
    }
    state.write(&Change::RoomSet { id, room: &resized, touched })
}

/// Adds a new account to the room `id` without posting a notice. Does nothing if the room is full, archived or deleted,
/// or if the user already has a membership row there.
pub(crate) fn admit<S: State>(state: &mut S, id: u64, user: u64, role: Role) -> Result<(), S::Error> {
    let Some(room) = state.room(id)? else { return Ok(()) };
    let accepts_members = room.state == RoomState::Live && room.size < ROOM_MEMBERS_MAX;
    if !accepts_members || state.membership(id, user)?.is_some() {
        return Ok(());
    }

    let membership = new_member(state, id, &room, Membership::NONE)?;
    set_membership(state, id, user, Membership { role, ..membership })?;
    duty::note_new_member(state, id, user)?;
    resize(state, id, &room, room.size + 1)
}

/// Removes a deleted account from all its rooms without posting notices.
pub(crate) fn leave_all<S: State>(state: &mut S, at: Context, user: u64) -> Result<(), S::Error> {
    for id in state.rooms_of(user)? {
        let Some(room) = state.room(id)? else { continue };
        let Some(membership) = state.membership(id, user)? else { continue };
        set_membership(state, id, user, Membership { role: Role::Out, ..membership })?;
        if membership.role == Role::Owner {
            pass_ownership(state, at, id)?;
        }
        resize(state, id, &room, room.size - 1)?;
        duty::review(state, at, id)?;
    }
    Ok(())
}

/// Promotes the [`Rows::successor`] of a room to owner, after an owner has left. Returns the id of the promoted user,
/// or `None` if there is no successor or the successor is already an owner.
///
/// The owner of an alarm room sees who needs help and can give the all-clear, so no ordinary member inherits one.
pub(super) fn pass_ownership<S: State>(state: &mut S, at: Context, id: u64) -> Result<Option<u64>, S::Error> {
    let has_alarms = at.has_0_3_rules() && state.room(id)?.is_some_and(|room| !room.alarms.is_unused());
    let next = if has_alarms { state.alarm_room_successor(id)? } else { state.successor(id, 0)? };
    let Some((successor, membership)) = next else { return Ok(None) };
    if membership.role == Role::Owner {
        return Ok(None);
    }
    set_membership(state, id, successor, Membership { role: Role::Owner, ..membership })?;
    Ok(Some(successor))
}
