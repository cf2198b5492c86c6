//! The audit log of what administrators and moderators do, and of changes to the ways in which people log in
//! (docs/adr/0049).

use wire::v2::admin::AdminAct;

use crate::admin::{AuditClass, AuditRow, Subject};
use crate::rule::Context;
use crate::state::{Change, Lookup, Rows, State};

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
    let class = class_of(state, at.user, act)?;
    state.write(&Change::Audited(AuditRow { class, time_ms: at.time_ms, by: at.user, act, subject, name }))
}

fn class_of<S: State>(state: &S, by: u64, act: AdminAct) -> Result<AuditClass, S::Error> {
    use AdminAct::{EnrolSecondFactor, Provision, RemoveSecondFactor, RenameAtSource, UseResetLink};

    if act == UseResetLink {
        return Ok(AuditClass::Reset);
    }
    if matches!(act, EnrolSecondFactor | RemoveSecondFactor | Provision | RenameAtSource) {
        return Ok(AuditClass::SignIn);
    }
    if matches!(act, AdminAct::RaiseAlarm | AdminAct::EndAlarm | AdminAct::AnswerFor) {
        return Ok(AuditClass::Alarm);
    }
    let is_by_admin = by == 0 || state.user(by)?.is_some_and(|account| account.flags.admin);
    Ok(match (is_by_admin, act == AdminAct::DeleteAccount) {
        (true, _) => AuditClass::Admin,
        // Anybody can delete their own account, which must not push out what moderators have done.
        (false, true) => AuditClass::SignIn,
        (false, false) => AuditClass::Moderation,
    })
}
