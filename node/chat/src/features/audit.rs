//! Who administers, and the audit log of what they do (docs/adr/0049).

use wire::replication::command::AdminRefusal;
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;

use crate::admin::{AuditClass, AuditRow, Subject};
use crate::rule::{Context, Rejection, require};
use crate::state::{Change, Lookup, Rows, State};

/// Whether a credential is of a kind that may administer. [`require_admin`] checks its user.
pub(crate) fn may_administer(auth: Auth) -> bool {
    auth == Auth::Operator || matches!(auth, Auth::Sequenced { .. })
}

/// Whether `user` is an administrator, or 0 for an operator.
pub(crate) fn is_admin<S: State>(state: &S, user: u64) -> Result<bool, S::Error> {
    Ok(user == 0 || state.user(user)?.is_some_and(|account| account.flags.admin))
}

/// Refuses a write that neither an administrator nor an operator has made.
pub(crate) fn require_admin<S: State>(state: &S, at: Context) -> Result<(), Rejection<S::Error>> {
    require(is_admin(state, at.user)?, AdminRefusal::NeedsAdmin)
}

/// Adds a row to the audit log.
pub(crate) fn record<S: State>(state: &mut S, at: Context, act: AdminAct, subject: Subject) -> Result<(), S::Error> {
    let room = state.room(subject.room)?;
    record_named(state, at, act, subject, room.as_ref().map_or("", |room| &room.name))
}

/// Adds a row with the `name` that its subject has at this time.
pub(crate) fn record_named<S: State>(
    state: &mut S,
    at: Context,
    act: AdminAct,
    subject: Subject,
    name: &str,
) -> Result<(), S::Error> {
    let class = match (act == AdminAct::UseResetLink, is_admin(state, at.user)?) {
        (true, _) => AuditClass::Reset,
        (false, true) => AuditClass::Admin,
        (false, false) => AuditClass::Moderation,
    };
    state.write(&Change::Audited(AuditRow { class, time_ms: at.time_ms, by: at.user, act, subject, name }))
}
