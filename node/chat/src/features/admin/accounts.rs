//! Promotion, suspension and deletion of accounts, and the resolution of reports.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wire::limits::EXPIRED_MESSAGES_PER_COMMAND_MAX;
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::room::Act;

use crate::admin::{Flags, InvitationFilter, Subject};
use crate::features::accounts::{self, change_flags, require_other_admin};
use crate::features::annotations::delete_message;
use crate::features::audit;
use crate::features::name_erasure::erase_names;
use crate::features::powers::{may_administer, require_admin, require_password_in_0_1};
use crate::features::rooms::timeline::add_notice;
use crate::op::{Cost, Op};
use crate::room::{RoomState, WebhookFilter};
use crate::rule::{Context, Rejection, RuleResult, refuse, require};
use crate::state::{Change, Lookup, MessageLocation, Rows, State, User};

/// An action on an account or a report. One that would change nothing succeeds, and is not audited.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Administer {
    /// Makes a user an administrator, or an ordinary user.
    SetAdmin {
        /// Id of the account.
        user: u64,
        /// Whether the user is an administrator afterwards.
        admin: bool,
    },
    /// Suspends an account, or ends its suspension.
    SetSuspended {
        /// Id of the account.
        user: u64,
        /// Whether the account is suspended afterwards.
        suspended: bool,
    },
    /// Deletes an account. An operator can also erase one that is deleted already.
    Delete {
        /// Id of the account.
        user: u64,
        /// Whether its names are erased, and its messages deleted by later commands.
        with_messages: bool,
    },
    /// Removes a report.
    Resolve {
        /// Id of the report.
        report: u64,
        /// Whether the reported message is deleted too.
        delete: bool,
    },
}

impl Op for Administer {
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
            Administer::SetAdmin { user, admin } => set_admin(state, at, user, admin)?,
            Administer::SetSuspended { user, suspended } => set_suspended(state, at, user, suspended)?,
            Administer::Delete { user, with_messages } => {
                // Somebody can delete their own account, and ask for its erasure later.
                let is_deleted = state.user(user)?.is_some_and(|account| !account.live);
                if !(is_deleted && with_messages && at.user == 0 && at.has_0_3_rules()) {
                    require_other_admin(state, user)?;
                    target(state, at, user)?;
                    require_password_in_0_1(state, at)?;
                    accounts::delete(state, at, user)?;
                }
                for sender in [user].into_iter().chain(state.webhooks(WebhookFilter::EverMadeBy(user))?) {
                    change_flags(state, sender, |flags| flags.erasing |= with_messages)?;
                }
                if with_messages && at.has_0_3_rules() {
                    erase_names(state, at, user)?;
                }
                let act = if with_messages { AdminAct::EraseAccount } else { AdminAct::DeleteAccount };
                audit::record(state, at, act, Subject::user(user))?;
            }
            Administer::Resolve { report, delete } => resolve(state, at, report, delete)?,
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// The live account `user`.
pub(super) fn account<S: State>(state: &S, user: u64) -> Result<Arc<User>, Rejection<S::Error>> {
    // `Refusal::NoSuchUser` would mean the administrator's own account.
    state.user(user)?.filter(|account| account.live).map_or_else(|| refuse(AdminRefusal::UnknownUser(user)), Ok)
}

/// The live account `user`, which must not be an administrator unless an operator acts.
pub(super) fn target<S: State>(state: &S, at: Context, user: u64) -> Result<Arc<User>, Rejection<S::Error>> {
    let account = account(state, user)?;
    require(at.user == 0 || !account.flags.admin, AdminRefusal::NeedsOperator).map(|()| account)
}

/// Whether the administrator `by`, or 0 for an operator, may demote or suspend an account with these flags. The order of
/// promotion decides, so somebody who has promoted themselves at an open session cannot lock the others out.
pub(super) fn outranks<S: State>(state: &S, by: u64, other: Flags) -> Result<bool, S::Error> {
    Ok(by == 0 || !other.admin || state.user(by)?.is_some_and(|own| own.flags.promoted_ms < other.promoted_ms))
}

/// A time after the promotion of every administrator, even if the clocks were set back.
fn next_promotion_ms<S: State>(state: &S, at: Context) -> Result<u64, Rejection<S::Error>> {
    state
        .admins()?
        .into_iter()
        .try_fold(at.time_ms, |time_ms, id| Ok(time_ms.max(account(state, id)?.flags.promoted_ms + 1)))
}

fn set_admin<S: State>(state: &mut S, at: Context, user: u64, admin: bool) -> Result<(), Rejection<S::Error>> {
    let flags = account(state, user)?.flags;
    if flags.admin == admin {
        return Ok(());
    }
    if admin {
        require(!flags.bot, AdminRefusal::IsBot)?;
        require_password_in_0_1(state, at)?;
        // Whoever holds one of these links would become an administrator.
        state.write(&Change::InvitationsDropped(InvitationFilter::ResetOf(user)))?;
        state.write(&Change::InvitationsDropped(InvitationFilter::FirstAdmin))?;
    } else {
        require(at.user == user || outranks(state, at.user, flags)?, AdminRefusal::NeedsOperator)?;
        require_other_admin(state, user)?;
        require_password_in_0_1(state, at)?;
        state.write(&Change::InvitationsDropped(InvitationFilter::MadeBy(user)))?;
    }
    let promoted_ms = if admin { next_promotion_ms(state, at)? } else { 0 };
    change_flags(state, user, |flags| (flags.admin, flags.promoted_ms) = (admin, promoted_ms))?;
    Ok(audit::record(state, at, if admin { AdminAct::Promote } else { AdminAct::Demote }, Subject::user(user))?)
}

/// An operator may suspend even the last administrator, whose account may have been stolen.
fn set_suspended<S: State>(state: &mut S, at: Context, user: u64, suspended: bool) -> Result<(), Rejection<S::Error>> {
    let flags = account(state, user)?.flags;
    require(outranks(state, at.user, flags)?, AdminRefusal::NeedsOperator)?;
    if flags.suspended == suspended && !flags.left_directory {
        return Ok(());
    }
    if flags.admin {
        require_password_in_0_1(state, at)?;
    }
    accounts::set_suspended(state, at, user, suspended)?;
    Ok(audit::record(state, at, if suspended { AdminAct::Suspend } else { AdminAct::Unsuspend }, Subject::user(user))?)
}

fn resolve<S: State>(state: &mut S, at: Context, id: u64, delete: bool) -> Result<(), Rejection<S::Error>> {
    let Some(report) = state.report(id)?.filter(|report| at.user == 0 || report.is_open_to(at.user)) else {
        return refuse(AdminRefusal::NoSuchReport);
    };
    let conversation = report.conversation;
    let number = report.number;
    require(!delete || number != 0, AdminRefusal::NoSuchMessage)?;
    if delete && state.sender(conversation, number)?.is_some() {
        delete_message(state, at, conversation, number)?;
        if state.room(conversation)?.is_some_and(|room| room.state != RoomState::Gone) {
            add_notice(state, at, conversation, (Act::DeletedMessages, &[report.sender], ""))?;
        }
    }
    state.write(&Change::ReportDropped(id))?;
    let act = if delete { AdminAct::DeleteReported } else { AdminAct::DismissReport };
    let room = if report.sender == 0 && at.has_0_3_rules() { conversation } else { 0 };
    Ok(audit::record(state, at, act, Subject { value: id, room, ..Subject::user(report.sender) })?)
}

/// Deletes a batch of the messages of an account that was deleted with them.
pub(crate) fn erase<S: State>(state: &mut S, at: Context, user: u64, messages: &[u64], is_last: bool) -> RuleResult<S> {
    let is_erasing = state.user(user)?.is_some_and(|account| account.flags.erasing);
    require(is_erasing && messages.len() <= EXPIRED_MESSAGES_PER_COMMAND_MAX, Refusal::Malformed)?;
    for &id in messages {
        if let Some(MessageLocation { conversation, number, sender, .. }) = state.locate_message(id)?
            && sender == user
        {
            delete_message(state, at, conversation, number)?;
        }
    }
    change_flags(state, user, |flags| flags.erasing = !is_last)?;
    Ok(Outcome::Done)
}
