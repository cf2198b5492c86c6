//! The settings of the cluster, and the retention period of a room.

use serde::{Deserialize, Serialize};
use wire::replication::command::{AdminRefusal, Outcome, Refusal, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::{AdminAct, Setting, shortens_retention};
use wire::v2::{Code, request};

use super::calls::SetCalls;
use crate::admin::Subject;
use crate::features::audit;
use crate::features::powers::{may_administer, require_admin, require_password_in_0_1};
use crate::features::rooms::settings::set_retention;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::room::RoomState;
use crate::rule::{Context, Rejection, RuleResult, require};
use crate::state::{Change, Lookup, Rows, State};

/// Changes a setting, except the one that [`SetCalls`] changes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPolicy {
    /// The setting.
    pub setting: Setting,
    /// New value, which [`Setting::accepts`].
    pub value: u64,
    /// Id of a room, for [`Setting::MessageDays`] only; 0 for the cluster.
    pub room: u64,
}

impl Prepare for request::SetPolicy {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let setting = Setting::from_number(self.key).ok_or_else(|| Invalid::new(Code::Malformed, "unknown setting"))?;
        let op = SetPolicy { setting, value: self.value, room: self.conversation };
        if !op.is_within_bounds() {
            let of_room = if op.room == 0 { "" } else { " of a room" };
            return Err(Invalid::new(Code::Malformed, format!("{}{of_room} cannot be {}", setting.name(), op.value)));
        }
        if setting == Setting::Calls {
            return Ok(EncodedOp::new(&SetCalls { on: op.value != 0 }));
        }
        Ok(EncodedOp::new(&op))
    }
}

impl SetPolicy {
    fn is_within_bounds(&self) -> bool {
        self.setting.accepts(self.value) && (self.room == 0 || self.setting == Setting::MessageDays)
    }

    /// Whether the op has the setting of [`SetCalls`](super::SetCalls). Stored entries refuse it as an unknown op would be,
    /// so a repetition of its sequence number gets the first outcome.
    fn has_its_own_op(&self) -> bool {
        self.setting == Setting::Calls
    }
}

impl Op for SetPolicy {
    fn cost(&self) -> Cost {
        // A room gets a notice. The period of the cluster must be settable on a full disk.
        Cost { needs_free_space: self.room != 0, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        self.is_within_bounds() && !self.has_its_own_op()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let SetPolicy { setting, value, room } = *self;
        if room != 0 {
            return set_retention(state, at, room, value);
        }
        require_admin(state, at)?;
        if setting == Setting::MessageDays && shortens_retention(state.setting(setting)?, value) {
            require_password_in_0_1(state, at)?;
        }
        let room = if setting == Setting::DefaultRoom { value } else { 0 };
        if room != 0 {
            // New accounts join without a notice, so this must not be a silent way into a private room.
            let found = state.room(room)?.ok_or(Rejection::Refused(Refusal::NoSuchConversation))?;
            require(found.public, AdminRefusal::DefaultRoomPrivate)?;
            require(found.state == RoomState::Live, RoomRefusal::Archived)?;
        }
        if state.policy(setting)? != Some(value) {
            state.write(&Change::PolicySet { setting, value })?;
            audit::record(state, at, AdminAct::SetPolicy, Subject { room, setting: Some(setting), value, user: 0 })?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(self.has_its_own_op() || matches!(first, Outcome::Done | Outcome::RoomChanged(_)))
    }
}

/// Gives settings their first values.
pub(crate) fn seed<S: State>(state: &mut S, values: &[(Setting, u64)]) -> RuleResult<S> {
    require(values.iter().all(|&(setting, value)| setting.accepts(value)), Refusal::Malformed)?;
    for &(setting, value) in values {
        // A restored backup may lack the setting, and nobody has confirmed that its messages are deleted.
        let value = if setting == Setting::MessageDays && state.has_accounts()? { 0 } else { value };
        if state.policy(setting)?.is_none() {
            state.write(&Change::PolicySet { setting, value })?;
        }
    }
    Ok(Outcome::Done)
}
