//! A no-op write, which only consumes a sequence number.

use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;

use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult};
use crate::state::{Rows, State};

/// Stands in for an idempotent write that the proposing node has refused, because the device has already numbered the
/// writes after it. Its outcome is [`Refusal::Malformed`], or the first outcome if the number was used before.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Void;

impl Op for Void {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, _: &mut S, _: Context) -> RuleResult<S> {
        Err(Rejection::Refused(Refusal::Malformed))
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(true)
    }
}
