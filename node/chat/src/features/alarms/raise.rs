//! Raising an alarm.

use serde::{Deserialize, Serialize};
use wire::limits::ALARM_TEXT_BYTES_MAX;
use wire::replication::command::{AlarmRefusal, Outcome, Writer};
use wire::replication::op::Auth;
use wire::v2::alarm::{ALARM_PREFIX, DRILL_PREFIX};
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Role;
use wire::v2::{Code, request};

use crate::features::alarm_lifecycle::{self, AlarmMessage};
use crate::features::alarm_limits::RateLimit;
use crate::features::revisions::accept_text;
use crate::features::rooms::timeline::{check_post, enter};
use crate::message::References;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, RuleResult, change_number, refuse, require};
use crate::state::{Change, Rows, State};

/// Posts a message that mentions everybody, and makes it the room's alarm.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaiseAlarm<'a> {
    /// Id of the room.
    pub room: u64,
    /// Text of at most [`ALARM_TEXT_BYTES_MAX`] bytes; empty for the room's name.
    pub text: &'a str,
    /// Whether it is a drill.
    pub is_drill: bool,
    /// Cluster time after which the write is refused, in milliseconds since 1970. The proposing node sets it, because it
    /// may keep a write for as long as there is no majority.
    pub deadline_ms: u64,
}

impl Prepare for request::RaiseAlarm<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let mut spare = String::new();
        let text = if self.text.trim().is_empty() { "" } else { accept_text(self.text, &mut spare)? };
        if text.len() > ALARM_TEXT_BYTES_MAX {
            let why = format!("the text of an alarm has at most {ALARM_TEXT_BYTES_MAX} bytes");
            return Err(Invalid::new(Code::Malformed, why));
        }
        Ok(EncodedOp::new(&RaiseAlarm { room: self.conversation, text, is_drill: self.drill, deadline_ms: u64::MAX }))
    }
}

impl Op for RaiseAlarm<'_> {
    fn cost(&self) -> Cost {
        Cost::URGENT
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.text.len() <= ALARM_TEXT_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let (room, own) = enter(state, self.room, at.user)?;
        let Some(settings) = room.alarms.settings else { return refuse(AlarmRefusal::NotAlarmRoom) };
        let reach = check_post(state, self.room, at.user)?;
        require(!room.public || own.role >= Role::Moderator, AlarmRefusal::PublicRoom)?;
        require(at.time_ms <= self.deadline_ms, AlarmRefusal::TooLate)?;
        if self.is_drill {
            require(room.alarms.open().is_none_or(|open| open.is_drill), AlarmRefusal::StillOpen)?;
        }
        if let Some(ringing) = alarm_lifecycle::real_alarm_ringing(&room, at) {
            // A replacement discards the answers, and its sender may end it. Any member could thus give a false all-clear,
            // and a script that repeats its alarm would restart the roll call each time.
            let may_replace =
                ringing.is_managed_by(at.user, own.role) && !alarm_lifecycle::is_live_bot(state, at.user)?;
            require(may_replace, AlarmRefusal::AlreadyRinging)?;
        }
        let limit = if self.is_drill { RateLimit::Drills } else { RateLimit::Alarms };
        require(limit.take(state, at, at.user)?, AlarmRefusal::TooMany)?;

        let prefix = if self.is_drill { DRILL_PREFIX } else { ALARM_PREFIX };
        let text = if self.text.is_empty() { &room.name } else { self.text };
        let id = change_number(state);
        let number = state.last_number(self.room)? + 1;
        state.write(&Change::MessageAdded {
            id,
            conversation: self.room,
            number,
            sender: at.user,
            time_ms: at.time_ms,
            text: &format!("{prefix}{text}"),
            // As with a forward, the device's outbox does not hold this text, so it receives the message like any other.
            writer: Writer { device: 0, epoch: 0 },
            seq: 0,
            references: &References { mentions: vec![MENTION_ALL], ..References::default() },
        })?;
        alarm_lifecycle::start(state, at, AlarmMessage { room: self.room, number, id }, settings, self.is_drill)?;
        Ok(Outcome::Posted { conversation: self.room, number, id, reach })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(matches!(*first, Outcome::Posted { conversation, .. } if conversation == self.room))
    }
}
