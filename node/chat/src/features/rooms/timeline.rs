//! The timeline of a room: who may post and delete, read positions, and notices.

use std::sync::Arc;

use wire::replication::command::{AlarmRefusal, Outcome, Reach, Refusal, RoomRefusal};
use wire::v2::room::{Act, Role};

use crate::room::{Membership, Notice, Room, RoomState};
use crate::rule::{Context, Rejection, change_number, require};
use crate::state::{Change, Rows, State};

/// A room and the membership of `user`, who must be a member.
///
/// # Errors
/// [`Refusal::NoSuchConversation`] if the user never had to do with the room, which then reveals nothing. A former
/// member gets the reason.
pub(crate) fn enter<S: State>(state: &S, id: u64, user: u64) -> Result<(Arc<Room>, Membership), Rejection<S::Error>> {
    let (Some(room), Some(own)) = (state.room(id)?, state.membership(id, user)?) else {
        return Err(Rejection::Refused(Refusal::NoSuchConversation));
    };
    require(own.role.is_member(), RoomRefusal::NotMember)?;
    require(room.state != RoomState::Gone, RoomRefusal::Deleted)?;
    Ok((room, own))
}

/// Checks that `user` may post in a room, and returns how many people that reaches.
pub(crate) fn check_post<S: State>(state: &S, id: u64, user: u64) -> Result<Reach, Rejection<S::Error>> {
    let (room, own) = enter(state, id, user)?;
    require(room.state == RoomState::Live, RoomRefusal::Archived)?;
    require(!room.announce || own.role >= Role::Moderator, RoomRefusal::AnnouncementsOnly)?;
    Ok(Reach { notified: room.size, added: 0 })
}

/// Whether a member may delete a message of another `sender`, which is 0 for a notice.
pub(crate) fn may_moderate<S: State>(state: &S, id: u64, own: Membership, sender: u64) -> Result<bool, S::Error> {
    let theirs = state.membership(id, sender)?.unwrap_or(Membership::NONE);
    Ok(own.role >= Role::Moderator && own.role > theirs.role)
}

/// Advances the read position of `user`. Does nothing unless `id` is one of the user's rooms.
pub(crate) fn mark_read<S: State>(state: &mut S, id: u64, user: u64, read: u64) -> Result<(), S::Error> {
    let own = match enter(state, id, user) {
        Ok((_, own)) => own,
        Err(Rejection::Refused(_)) => return Ok(()),
        Err(Rejection::Failed(error)) => return Err(error),
    };
    let read = read.min(state.last_number(id)?);
    if read > own.read {
        let changed = change_number(state);
        state.write(&Change::RoomRead { room: id, user, read, changed })?;
    }
    Ok(())
}

/// Raises the floor of `user`, which empties their own view up to that number.
pub(crate) fn clear<S: State>(state: &mut S, id: u64, user: u64, upto: u64) -> Result<Outcome, Rejection<S::Error>> {
    let (room, own) = enter(state, id, user)?;
    let floor = upto.min(state.last_number(id)?);
    // The user could no longer see or answer the alarm, and would stay on its roll call.
    let open = room.alarms.wire().filter(|alarm| alarm.is_open() && alarm.number > own.floor);
    let hides_alarm = open.is_some_and(|alarm| floor > own.floor && alarm.oldest_alert() <= floor);
    require(!hides_alarm, AlarmRefusal::StillOpen)?;
    if floor > own.floor {
        set_membership(state, id, user, Membership { floor, read: own.read.max(floor), ..own })?;
    }
    Ok(Outcome::Done)
}

pub(super) fn set_membership<S: State>(
    state: &mut S,
    room: u64,
    user: u64,
    membership: Membership,
) -> Result<(), S::Error> {
    let changed = change_number(state);
    state.write(&Change::MembershipSet { room, user, membership, changed })
}

/// Appends a notice that `at.user` has done something to `users`, and returns its message id.
pub(crate) fn add_notice<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    (act, users, text): (Act, &[u64], &str),
) -> Result<u64, S::Error> {
    let notice = Notice { act, by: at.user, user: users.first().copied().unwrap_or(0), count: users.len() as u64 };
    append_notice(state, at, room, notice, text)
}

/// Appends any notice, and returns its message id.
pub(crate) fn append_notice<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    notice: Notice,
    text: &str,
) -> Result<u64, S::Error> {
    let id = change_number(state);
    let number = state.last_number(room)? + 1;
    state.write(&Change::NoticeAdded { id, room, number, time_ms: at.time_ms, notice, text })?;
    Ok(id)
}
