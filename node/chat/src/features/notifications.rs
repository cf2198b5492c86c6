//! A user's choices of when to be notified. Apply reads them only to find who is on duty for an alarm.

use serde::{Deserialize, Serialize};
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::Code;
use wire::v2::notify::{NotifyLevel, QuietPeriod};
use wire::v2::request::{Notify, QuietHours};

use super::alarm_lifecycle::duty;
use super::pins::check_own_conversation;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::rule::{Context, RuleResult};
use crate::state::{Rows, State};

pub(super) const CHOICES: Table = Table::new(Notify::TABLE);
pub(super) const QUIET_HOURS: Table = Table::new(QuietPeriod::TABLE);

/// Sets the notification level and the mute time of one of the user's conversations.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetNotify {
    /// Id of the conversation.
    pub conversation: u64,
    /// Result of [`Notify::value`].
    pub value: u64,
}

impl Prepare for Notify {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        if NotifyLevel::from_number(self.notify).is_none() || self.until_ms > Notify::UNTIL_MS_MAX {
            return Err(Invalid::new(Code::Malformed, "notify must be 0, 1 or 2, and until_ms at most 2^48"));
        }
        Ok(EncodedOp::new(&SetNotify { conversation: self.conversation, value: self.value() }))
    }
}

impl Op for SetNotify {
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
        check_own_conversation(state, self.conversation, at.user)?;
        CHOICES.put(state, at.user, self.conversation, self.value)?;
        duty::review(state, at, self.conversation)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Sets the user's quiet hours.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetQuietHours {
    /// Result of [`QuietPeriod::value`].
    pub value: u64,
}

impl Prepare for QuietHours<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        if self.start.max(self.end).max(self.offset) >= QuietPeriod::DAY {
            return Err(Invalid::new(Code::Malformed, "start, end and offset must be below 1440"));
        }
        Ok(EncodedOp::new(&SetQuietHours { value: QuietPeriod::from(self).value() }))
    }
}

impl Op for SetQuietHours {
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
        QUIET_HOURS.put(state, at.user, 0, self.value)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
