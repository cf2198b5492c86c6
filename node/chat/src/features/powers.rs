//! The powers of administrators, and the conditions for using them (docs/adr/0070).
//!
//! Somebody else may be sitting at a session that an administrator has left open (NIST SP 800-63B, section 7.2). Every
//! use of a power therefore needs a recently entered password, unless [`Power`] lists it as harmless. A rule cannot forget that,
//! because the only way to ask whether its user is an administrator is to call one of the `require_admin` functions.

use wire::replication::command::{AdminRefusal, Refusal};
use wire::replication::op::Auth;

use super::reauthentication::{is_recent, require_recent_password};
use crate::rule::{Context, Rejection, refuse, require};
use crate::state::{Lookup, Rows, State};

/// What an administrator is about to do.
///
/// All variants but [`Power::Sensitive`] need no recent password. Add one only for something that admits nobody, destroys
/// nothing and shows no message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Power {
    /// Anything that is not known to be harmless.
    Sensitive,
    /// Listing accounts, invitations, rooms, the audit log or the state of the servers.
    Overview,
    /// Revoking an invitation or a reset link.
    RevokeInvitation,
    /// Creating a room where the policy lets only administrators do so.
    CreateRoom,
    /// Adding somebody who is in more rooms than others may add them to. The role to add them is checked separately.
    ExceedRoomLimit,
}

/// Returns the reason why `user` may not use `power` at `now_ms`, or `None` if they may. `password_ms` is when they last
/// entered their password on the device. Times are milliseconds since 1970. Writes and reads share this decision.
///
/// # Errors
/// The error of storage.
pub fn refusal<L: Lookup>(
    rows: &L,
    user: u64,
    power: Power,
    password_ms: u64,
    now_ms: u64,
) -> Result<Option<AdminRefusal>, L::Error> {
    let is_admin =
        rows.user(user)?.is_some_and(|account| account.live && account.flags.admin && !account.flags.suspended);
    if !is_admin {
        return Ok(Some(AdminRefusal::NeedsAdmin));
    }
    // The login may be older than the policy, or than the promotion.
    if rows.factor_needed(user)? == Some(AdminRefusal::NeedsEnrolment) {
        return Ok(Some(AdminRefusal::NeedsEnrolment));
    }
    if power == Power::Sensitive && !is_recent(password_ms, now_ms) {
        return Ok(Some(AdminRefusal::NeedsPassword));
    }
    Ok(None)
}

/// Whether a credential is of a kind that may administer. [`require_admin`] checks its user.
pub(crate) fn may_administer(auth: Auth) -> bool {
    auth == Auth::Operator || matches!(auth, Auth::Sequenced { .. })
}

/// Refuses a write unless an operator has made it, or an administrator who has recently entered their password.
pub(crate) fn require_admin<S: State>(state: &S, at: Context) -> Result<(), Rejection<S::Error>> {
    require_admin_for(state, at, Power::Sensitive, AdminRefusal::NeedsAdmin)
}

/// Refuses a write unless an operator has made it, or an administrator who may use `power` now. Ordinary users get the
/// refusal `otherwise`.
pub(crate) fn require_admin_for<S: State>(
    state: &S,
    at: Context,
    power: Power,
    otherwise: impl Into<Refusal>,
) -> Result<(), Rejection<S::Error>> {
    require(has_admin_role(state, at.user)?, otherwise)?;
    if at.user == 0 || !at.has_0_2_rules() {
        return Ok(());
    }
    let password_ms = state.device(at.writer.device)?.map_or(0, |device| device.password_ms);
    refusal(&**state, at.user, power, password_ms, at.time_ms)?.map_or(Ok(()), refuse)
}

/// Marks the few places in which release 0.1.0 asked an administrator for a recent password. For newer entries,
/// [`require_admin`] has already done so.
pub(crate) fn require_password_in_0_1<S: State>(state: &S, at: Context) -> Result<(), Rejection<S::Error>> {
    if at.has_0_2_rules() { Ok(()) } else { require_recent_password(state, at) }
}

/// Whether `user` may know that a private room exists without being a member. That permits no change to the room.
pub(crate) fn sees_all_rooms<S: State>(state: &S, user: u64) -> Result<bool, S::Error> {
    has_admin_role(state, user)
}

/// Whether `user` is an administrator, or 0 for an operator. It is private, so that no rule grants a power on its own.
fn has_admin_role<S: State>(state: &S, user: u64) -> Result<bool, S::Error> {
    Ok(user == 0 || state.user(user)?.is_some_and(|account| account.flags.admin))
}
