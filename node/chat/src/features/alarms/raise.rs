//! Raising an alarm.

use serde::{Deserialize, Serialize};
use wire::limits::ALARM_TEXT_BYTES_MAX;
use wire::replication::command::{AlarmRefusal, Outcome, Writer};
use wire::replication::op::Auth;
use wire::v2::alarm::{ALARM_PREFIX, DRILL_PREFIX};
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Role;
use wire::v2::{Code, request};

use super::lifecycle::{self, AlarmMessage};
use crate::features::revisions::accept_text;
use crate::features::rooms::timeline::{check_post, enter};
use crate::message::References;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::rule::{Context, Rejection, RuleResult, change_number, refuse, require};
use crate::state::{Change, Rows, State};

/// The time at which a user's rate limit is fully replenished, in milliseconds since 1970. The key is 1 for drills and 0
/// for real alarms, so that a drill never uses up the limit of a real alarm.
const RATE_LIMITS: Table = Table::new("alarm_limit");

/// Alarms that a user may raise at once.
const BURST: u64 = 3;

/// Milliseconds after which a user may raise one more.
const REFILL_MS: u64 = 60_000;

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
        // A script that repeats its alarm would otherwise discard the answers each time.
        if lifecycle::is_live_bot(state, at.user)? {
            require(!lifecycle::has_real_alarm_ringing(&room, at), AlarmRefusal::AlreadyRinging)?;
        }
        self.charge_rate_limit(state, at)?;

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
        lifecycle::start(state, at, AlarmMessage { room: self.room, number, id }, settings, self.is_drill)?;
        Ok(Outcome::Posted { conversation: self.room, number, id, reach })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(matches!(*first, Outcome::Posted { conversation, .. } if conversation == self.room))
    }
}

impl RaiseAlarm<'_> {
    /// Takes one alarm from the user's rate limit, by the generic cell rate algorithm.
    ///
    /// Unlike other rate limits, this one is replicated. It then cannot be evaded by changing nodes, and its refusal is
    /// final, so that no client retries the alarm later or makes an answer wait behind it.
    fn charge_rate_limit<S: State>(&self, state: &mut S, at: Context) -> Result<(), Rejection<S::Error>> {
        let key = u64::from(self.is_drill);
        let mut debt_ms = RATE_LIMITS.get(state, at.user, key)?.saturating_sub(at.time_ms);
        if debt_ms > BURST * REFILL_MS {
            // The clocks were set back.
            debt_ms = 0;
        }
        require(debt_ms + REFILL_MS <= BURST * REFILL_MS, AlarmRefusal::TooMany)?;
        Ok(RATE_LIMITS.put(state, at.user, key, at.time_ms + debt_ms + REFILL_MS)?)
    }
}
