//! Making a room an alarm room.

use serde::{Deserialize, Serialize};
use wire::replication::command::{AlarmRefusal, Outcome, Reach, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::alarm::AlarmMode;
use wire::v2::room::Act;
use wire::v2::{Code, request};

use crate::admin::Subject;
use crate::alarm::AlarmSettings;
use crate::features::alarm_lifecycle::{incident, row, rules_0_2};
use crate::features::audit;
use crate::features::powers::require_admin;
use crate::features::rooms::settings::manage;
use crate::features::rooms::timeline::add_notice;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::room::RoomState;
use crate::rule::{Context, RuleResult, require};
use crate::state::{Rows, State};

/// Sets how the future alarms of a room behave. Only an administrator may, because alarms override the members' quiet hours
/// and blocks.
///
/// It is not a part of [`ConfigureRoom`](crate::features::ConfigureRoom), with which a client of release 0.1.0 replaces
/// all the settings that it knows.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetAlarms {
    /// Id of the room.
    pub room: u64,
    /// The new settings. `None` makes the room an ordinary one.
    pub settings: Option<AlarmSettings>,
}

impl Prepare for request::SetAlarms {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let settings = match AlarmMode::from_number(self.mode) {
            Some(mode) => Some(AlarmSettings { mode, is_silent: self.silent }),
            None if self.mode == 0 => None,
            None => return Err(Invalid::new(Code::Malformed, "mode must be 0, 1 or 2")),
        };
        Ok(EncodedOp::new(&SetAlarms { room: self.conversation, settings }))
    }
}

impl Op for SetAlarms {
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
        let id = self.room;
        require_admin(state, at)?;
        let (room, _) = manage(state, id, at.user)?;
        if room.alarms.settings == self.settings {
            return Ok(Outcome::RoomChanged(Reach { notified: 0, added: 0 }));
        }
        require(room.state == RoomState::Live || self.settings.is_none(), RoomRefusal::Archived)?;
        if room.alarms.settings.is_none() {
            // In an announcement room, a bot is a moderator only so that it can post. Its next post must not start a lockdown.
            require(!state.has_moderator_bot(id)?, AlarmRefusal::BotIsModerator)?;
        }

        if self.settings.is_none() {
            incident::require_none_open(&room, at)?;
            rules_0_2::end(state, at, id, false)?;
        }
        row::update(state, id, |alarms| alarms.settings = self.settings)?;
        let act = if self.settings.is_some() { Act::EnabledAlarms } else { Act::DisabledAlarms };
        add_notice(state, at, id, (act, &[], ""))?;
        let mode = self.settings.map_or(0, |settings| settings.mode.number());
        audit::record(state, at, AdminAct::SetAlarms, Subject { room: id, value: mode, ..Subject::default() })?;
        Ok(Outcome::RoomChanged(Reach { notified: room.size, added: 0 }))
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(matches!(first, Outcome::RoomChanged(_)))
    }
}
