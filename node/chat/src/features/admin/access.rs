//! Gives people their access back: after a lost or hostile second factor, and after somebody has guessed at their
//! directory password (docs/adr/0070).

use serde::{Deserialize, Serialize};
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;

use super::accounts::{account, target};
use crate::admin::Subject;
use crate::features::powers::{may_administer, require_admin};
use crate::features::{audit, sign_in};
use crate::op::{Cost, Op};
use crate::rule::{Context, RuleResult};
use crate::sign_in::FailureFilter;
use crate::state::{Change, Lookup, Rows, State};

/// The acts of the request `administer` that restore access to an account.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RestoreAccess {
    /// Removes the second factor of the account with this id, and logs out its devices. Only an operator may do that to an
    /// administrator.
    ResetSecondFactor(u64),
    /// Forgets the wrong directory passwords for the account with this id.
    ResumeLogins(u64),
    /// Forgets all wrong directory passwords, also those for people who have no account yet.
    ResumeAllLogins,
}

impl Op for RestoreAccess {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_admin(state, at)?;
        match *self {
            RestoreAccess::ResetSecondFactor(user) => {
                target(state, at, user)?;
                sign_in::reset_factor(state, at, user)?;
            }
            RestoreAccess::ResumeLogins(user) => {
                account(state, user)?;
                let credential = state.password_hash(user)?.unwrap_or_default();
                if credential.is_external() {
                    state.write(&Change::FailedLoginsCleared(FailureFilter::Person(credential.as_deref())))?;
                    audit::record(state, at, AdminAct::ResumeLogins, Subject::user(user))?;
                }
            }
            RestoreAccess::ResumeAllLogins => {
                state.write(&Change::FailedLoginsCleared(FailureFilter::All))?;
                audit::record(state, at, AdminAct::ResumeLogins, Subject::default())?;
            }
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
