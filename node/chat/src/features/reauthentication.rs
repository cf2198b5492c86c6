//! Actions that take over accounts or destroy data need a recently entered password, because a session may have been left
//! open (NIST SP 800-63B, section 7.2).

use serde::{Deserialize, Serialize};
use wire::limits::RECENT_PASSWORD_MS;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;

use super::devices::own_device;
use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult, require};
use crate::state::{Change, Rows, State};

/// Records that the user has entered the password on a device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reauthenticate {
    /// Id of the device.
    pub device: u64,
}

impl Op for Reauthenticate {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        own_device(state, at.user, self.device)?;
        state.write(&Change::PasswordEntered { device: self.device, time_ms: at.time_ms })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Refuses a sequenced write unless the password was entered on its device within [`RECENT_PASSWORD_MS`]. Operators pass.
pub(crate) fn require_recent_password<S: State>(state: &S, at: Context) -> Result<(), Rejection<S::Error>> {
    let entered_ms = state.device(at.writer.device)?.map(|device| device.password_ms);
    let is_recent = entered_ms.is_some_and(|entered_ms| at.time_ms.abs_diff(entered_ms) <= RECENT_PASSWORD_MS);
    require(at.user == 0 || is_recent, AdminRefusal::NeedsPassword)
}
