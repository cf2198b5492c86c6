//! The writes to a roll call other than answers: noting who is unreachable, and erasing it.

use serde::{Deserialize, Serialize};
use wire::limits::ROOM_MEMBERS_MAX;
use wire::replication::command::{AlarmRefusal, Outcome, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::request;
use wire::v2::room::Role;

use super::answers::{ANSWERED_BY, ANSWERS};
use crate::admin::Subject;
use crate::alarm::Attendance;
use crate::features::alarm_lifecycle::row::open_alarm;
use crate::features::audit;
use crate::features::reauthentication::require_recent_password;
use crate::features::rooms::timeline::enter;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, RuleResult, refuse, require};
use crate::state::{Change, Rows, State};

/// Records whom the latest alarm of a room cannot reach. The leader proposes it, because presence is not in the log.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoteUnreachable {
    /// Id of the room.
    pub room: u64,
    /// Number of the alarm.
    pub number: u64,
    /// The people whose state has changed, at most [`ROOM_MEMBERS_MAX`]: each user id, and whether they are unreachable.
    pub people: Vec<(u64, bool)>,
}

impl Op for NoteUnreachable {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        self.people.len() as u64 <= ROOM_MEMBERS_MAX
    }

    fn apply<S: State>(&self, state: &mut S, _: Context) -> RuleResult<S> {
        let NoteUnreachable { room, number, .. } = *self;
        require(open_alarm(state, room)?.is_some_and(|alarm| alarm.number == number), AlarmRefusal::Ended)?;
        for &(user, is_unreachable) in &self.people {
            if let Some(line) = state.attendance(room, number, user)?.filter(|line| line.answer.is_none()) {
                let attendance = Attendance { is_unreachable, ..line };
                state.write(&Change::AttendanceSet { room, number, user, attendance })?;
            }
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Erases the roll call of an alarm that has ended. The alarm's message stays.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EraseRollCall {
    /// Id of the room.
    pub room: u64,
    /// Number of the alarm.
    pub number: u64,
}

impl Prepare for request::EraseRollCall {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&EraseRollCall { room: self.conversation, number: self.number }))
    }
}

impl Op for EraseRollCall {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let EraseRollCall { room, number } = *self;
        let (_, own) = enter(state, room, at.user)?;
        require(own.role == Role::Owner, RoomRefusal::NeedsOwner)?;
        let Some(alarm) = state.alarm(room, number)? else { return refuse(AlarmRefusal::NoRollCall) };
        require(alarm.end.is_some(), AlarmRefusal::StillOpen)?;
        require_recent_password(state, at)?;

        for user in state.holders_of_answers(room, number)? {
            ANSWERS.delete(state, user, room)?;
            ANSWERED_BY.delete(state, user, room)?;
        }
        state.write(&Change::RollCallErased { room, number })?;
        audit::record(state, at, AdminAct::EraseRollCall, Subject { room, value: number, ..Subject::default() })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
