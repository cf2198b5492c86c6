//! Raising an alarm.

use serde::{Deserialize, Serialize};
use wire::limits::ALARM_TEXT_BYTES_MAX;
use wire::replication::command::{AlarmRefusal, Outcome, Writer};
use wire::replication::op::Auth;
use wire::v2::alarm::{ALARM_PREFIX, DRILL_PREFIX};
use wire::v2::item::MENTION_ALL;
use wire::v2::room::Role;
use wire::v2::{Code, request};

use crate::alarm::AlarmSettings;
use crate::alert::AlertKey;
use crate::features::alarm_lifecycle::limits::RateLimit;
use crate::features::alarm_lifecycle::row::{AlarmMessage, is_live_bot};
use crate::features::alarm_lifecycle::{alerts, incident, rules_0_2};
use crate::features::revisions::accept_text;
use crate::features::rooms::timeline::{check_post, enter};
use crate::message::References;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, Rejection, RuleResult, change_number, refuse, require};
use crate::state::{Change, Rows, State};

/// Posts a message that mentions everybody, and makes it the room's latest alarm.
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
        let alarm = RaiseAlarm { room: self.conversation, text, is_drill: self.drill, deadline_ms: u64::MAX };
        if self.key.is_empty() || self.drill {
            return Ok(EncodedOp::new(&alarm));
        }
        Ok(EncodedOp::new(&RaiseAlarmWithKey { alarm, key: AlertKey::of(self.key) }))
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
        self.raise(state, at, None)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(matches!(*first, Outcome::Posted { conversation, .. } if conversation == self.room))
    }
}

impl RaiseAlarm<'_> {
    fn raise<S: State>(&self, state: &mut S, at: Context, chosen_key: Option<AlertKey>) -> RuleResult<S> {
        let (room, own) = enter(state, self.room, at.user)?;
        let Some(settings) = room.alarms.settings else { return refuse(AlarmRefusal::NotAlarmRoom) };
        let reach = check_post(state, self.room, at.user)?;
        require(!room.public || own.role >= Role::Moderator, AlarmRefusal::PublicRoom)?;
        require(at.time_ms <= self.deadline_ms, AlarmRefusal::TooLate)?;
        if let Some(open) = room.alarms.open().filter(|_| self.is_drill) {
            let may_replace = !at.has_0_3_rules() || room.is_in_charge(at.user, own.role);
            require(open.is_drill && may_replace, AlarmRefusal::StillOpen)?;
        }
        let key = if at.has_0_3_rules() {
            incident::require_recipient(state, self.room, at.user)?;
            self.refuse_repeat(state, at, chosen_key)?
        } else {
            require(!rules_0_2::must_not_replace(state, at, &room, own.role)?, AlarmRefusal::AlreadyRinging)?;
            None
        };
        let limit = if self.is_drill { RateLimit::Drills } else { RateLimit::Alarms };
        require(limit.take(state, at, at.user)?, AlarmRefusal::TooMany)?;

        let text = if self.text.is_empty() { &room.name } else { self.text };
        let AlarmMessage { number, id, .. } = post(state, at, self.room, text, settings, self.is_drill)?;
        alerts::set_keys(state, at, self.room, key.as_slice(), Some(number))?;
        Ok(Outcome::Posted { conversation: self.room, number, id, reach })
    }

    /// Refuses a repeat, and returns the key of any other alert. A person or a board has pressed a button, which has none
    /// unless the sender has chosen one.
    fn refuse_repeat<S: State>(
        &self,
        state: &S,
        at: Context,
        chosen_key: Option<AlertKey>,
    ) -> Result<Option<AlertKey>, Rejection<S::Error>> {
        let is_from_program = !self.is_drill && is_live_bot(state, at.user)? && !alerts::is_from_board(state, at)?;
        let Some(key) = chosen_key.or_else(|| is_from_program.then(|| AlertKey::of(self.text))) else {
            return Ok(None);
        };
        if let Some(alarm) = state.alarm_of_alert(self.room, at.user, key)?
            && alerts::covers_repeat(state, at, self.room, &alarm)?
        {
            require(alarm.end.is_some(), AlarmRefusal::AlreadyRinging)?;
            // Without a chosen key, the same text after an answer may be the second press of a button.
            require(chosen_key.is_none(), AlarmRefusal::JustAnswered)?;
        }
        Ok(Some(key))
    }
}

/// Stores the message of an alarm from `at.user`, and starts the alarm.
pub(super) fn post<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    text: &str,
    settings: AlarmSettings,
    is_drill: bool,
) -> Result<AlarmMessage, S::Error> {
    let prefix = if is_drill { DRILL_PREFIX } else { ALARM_PREFIX };
    let id = change_number(state);
    let number = state.last_number(room)? + 1;
    state.write(&Change::MessageAdded {
        id,
        conversation: room,
        number,
        sender: at.user,
        time_ms: at.time_ms,
        text: &format!("{prefix}{text}"),
        // As with a forward, the device's outbox does not hold this text, so it receives the message like any other.
        writer: Writer { device: 0, epoch: 0 },
        seq: 0,
        references: &References { mentions: vec![MENTION_ALL], ..References::default() },
    })?;
    let message = AlarmMessage { room, number, id };
    if at.has_0_3_rules() {
        incident::start(state, at, message, settings, is_drill)?;
    } else {
        rules_0_2::start(state, at, message, settings, is_drill)?;
    }
    Ok(message)
}

/// A [`RaiseAlarm`] whose sender has named the alert. It is an op of its own, because the fields of a released op are fixed.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaiseAlarmWithKey<'a> {
    /// The alarm, which is no drill.
    #[serde(borrow)]
    pub alarm: RaiseAlarm<'a>,
    /// Key of the alert.
    pub key: AlertKey,
}

impl Op for RaiseAlarmWithKey<'_> {
    fn cost(&self) -> Cost {
        self.alarm.cost()
    }

    fn authorize(&self, auth: Auth) -> bool {
        self.alarm.authorize(auth)
    }

    fn validate(&self) -> bool {
        self.alarm.validate() && !self.alarm.is_drill
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        self.alarm.raise(state, at, Some(self.key))
    }

    fn is_retry_of<R: Rows>(&self, rows: &R, user: u64, first: &Outcome) -> Result<bool, R::Error> {
        self.alarm.is_retry_of(rows, user, first)
    }
}
