//! The verified date, which protects old data from a jump of all clocks (docs/adr/0071).
//!
//! The nodes record a checkpoint of the time every hour, and compare their clocks with it. The state only stores their
//! result, because apply has no monotonic clock to compare with.

use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;

use super::audit;
use super::powers::{may_administer, require_admin};
use crate::admin::Subject;
use crate::op::{Cost, Op};
use crate::rule::{Context, RuleResult, require};
use crate::state::{Change, Rows, State};
use crate::time::{JUMP_MS_MIN, VerifiedDate};

/// Records a checkpoint, unless another node or an administrator was faster.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckpointDate {
    /// The checkpoint from which the proposing node has derived the new one.
    pub replaces: Option<VerifiedDate>,
    /// The new checkpoint.
    pub date: VerifiedDate,
}

impl Op for CheckpointDate {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        i64::try_from(self.date.time_ms).is_ok()
    }

    fn apply<S: State>(&self, state: &mut S, _: Context) -> RuleResult<S> {
        require(state.verified_date()? == self.replaces, Refusal::Superseded)?;
        set(state, self.date)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Accepts the date to which the clocks have jumped. It does nothing if the date is verified already.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmDate {
    /// The time that the administrator has seen, in milliseconds since 1970, UTC. If the clocks have jumped again since,
    /// the nodes detect that as a new jump.
    pub time_ms: u64,
}

impl Op for ConfirmDate {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        self.time_ms != 0 && i64::try_from(self.time_ms).is_ok()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_admin(state, at)?;
        if !state.verified_date()?.is_some_and(|date| date.has_jumped) {
            return Ok(Outcome::Done);
        }
        // A confirmation that arrives after the clocks have returned must not verify the date that they have left.
        let time_ms = self.time_ms.min(at.time_ms);
        audit::record(state, at, AdminAct::ConfirmDate, Subject { value: time_ms, ..Subject::default() })?;
        set(state, VerifiedDate { time_ms, has_jumped: false })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

fn set<S: State>(state: &mut S, date: VerifiedDate) -> RuleResult<S> {
    let ends_jump = !date.has_jumped && state.verified_date()?.is_some_and(|former| former.has_jumped);
    if ends_jump {
        // A link that was made while the clocks were a year ahead would otherwise be valid for a year.
        state.write(&Change::CredentialsRedated { after_ms: date.time_ms + JUMP_MS_MIN, time_ms: date.time_ms })?;
    }
    state.write(&Change::DateSet(date))?;
    Ok(Outcome::Done)
}
