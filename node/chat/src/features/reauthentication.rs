//! Reauthentication. Actions that take over accounts or destroy data require a recently entered password, because
//! somebody else may be using a session that was left open (NIST SP 800-63B, section 7.2).

use serde::{Deserialize, Serialize};
use wire::limits::RECENT_PASSWORD_MS;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;

use super::devices::own_device;
use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult, require};
use crate::state::{Change, Rows, State};

/// Records that the user has entered the password on a device.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reauthenticate {
    /// Id of the device on which the password was entered. The device must belong to the user.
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

/// Refuses a write unless the user has entered their password on the writing device within the last
/// [`RECENT_PASSWORD_MS`]. Writes of an operator are exempt.
pub(crate) fn require_recent_password<S: State>(state: &S, at: Context) -> Result<(), Rejection<S::Error>> {
    let is_operator = at.user == 0;
    let device = state.device(at.writer.device)?;
    let has_recent_password = device.is_some_and(|device| is_recent(device.password_ms, at.time_ms));
    require(is_operator || has_recent_password, AdminRefusal::NeedsPassword)
}

/// Whether a password that was entered at `password_ms` still counts at `now_ms`. Both are milliseconds since 1970.
pub fn is_recent(password_ms: u64, now_ms: u64) -> bool {
    now_ms.abs_diff(password_ms) <= RECENT_PASSWORD_MS
}
