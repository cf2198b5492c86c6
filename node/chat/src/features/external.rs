//! Accounts of a directory or provider (docs/adr/0067). They are never linked by their name.

use serde::{Deserialize, Serialize};
use wire::limits::{DEVICES_PER_COMMAND_MAX, VIEW_LIMIT_MAX};
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::request::Method;

use super::accounts::{change_flags, set_password, set_suspended};
use super::signup::{Signup, join_default_room};
use super::{audit, devices};
use crate::admin::{Invitation, Subject};
use crate::credential::StoredCredential;
use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult, change_number, live, refuse, require};
use crate::state::{Change, Lookup, Revocation, Rows, State};

/// What a node has learnt from a source or from an operator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum External<'a> {
    /// Somebody logs in for the first time, and gets an account whatever the sign-up policy says.
    Provision(#[serde(borrow)] Signup<'a>),
    /// Links the account with this id.
    Link(u64, #[serde(borrow)] StoredCredential<&'a str>),
    /// Links the account of the reset link with this digest.
    Claim([u8; 32], #[serde(borrow)] StoredCredential<&'a str>),
    /// Makes the account with this id a local one without a password.
    Unlink(u64),
    /// The directory has this person (true), or no longer has them.
    Listed(#[serde(borrow)] StoredCredential<&'a str>, bool),
    /// Logs out those of the devices whose last login was before this time, in milliseconds since 1970.
    Expire(Vec<u64>, u64),
    /// The settings of a source are about to change. This is only audited.
    Configure,
}

impl Op for External<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        match self {
            External::Provision(signup) => signup.validate() && signup.password_hash.is_external(),
            External::Link(_, hash) | External::Claim(_, hash) | External::Listed(hash, _) => {
                hash.is_bounded() && hash.is_external()
            }
            External::Unlink(_) | External::Configure => true,
            External::Expire(devices, _) => devices.len() <= DEVICES_PER_COMMAND_MAX,
        }
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        match *self {
            // Another node was faster.
            External::Provision(signup) if state.user_linked(signup.password_hash)?.is_some() => {}
            External::Provision(signup) => {
                let id = signup.add(state, at)?;
                let changed = change_number(state);
                // The default is for the original's clients, which cannot log in to this account.
                state.write(&Change::ViewLimitSet { id, limit: VIEW_LIMIT_MAX, changed })?;
                join_default_room(state, id)?;
            }
            External::Link(user, hash) => link(state, at, user, hash)?,
            External::Claim(ref digest, hash) => {
                let found = state.invitation(digest)?.filter(|it| it.is_reset() && it.is_valid(at.time_ms));
                let Some(Invitation { by, user, .. }) = found else { return refuse(AdminRefusal::BadInvitation) };
                require(state.second_factor(user)?.is_none(), AdminRefusal::HasFactor)?;
                link(state, Context { user: by, ..at }, user, hash)?;
                audit::record(state, Context { user: by, ..at }, AdminAct::UseResetLink, Subject::user(user))?;
            }
            External::Unlink(user) if state.password_hash(user)?.is_some_and(|hash| hash.is_external()) => {
                set_password(state, at, user, StoredCredential::Unset, Revocation::MethodChanged)?;
                audit::record(state, at, AdminAct::UnlinkAccount, Subject::user(user))?;
            }
            External::Unlink(_) => {}
            External::Configure => audit::record(state, at, AdminAct::SetSource, Subject::default())?,
            External::Listed(hash, is_listed) => {
                if let Some(user) = state.user_linked(hash)?
                    && live(state, user)?.flags.follows(is_listed)
                {
                    set_suspended(state, at, user, !is_listed)?;
                    change_flags(state, user, |flags| flags.left_directory = !is_listed)?;
                    audit::record(
                        state,
                        at,
                        if is_listed { AdminAct::ReturnToDirectory } else { AdminAct::LeaveDirectory },
                        Subject::user(user),
                    )?;
                }
            }
            External::Expire(ref ids, before_ms) => {
                for &id in ids {
                    if let Some(device) = state.device(id)?.filter(|it| it.live && it.password_ms < before_ms) {
                        devices::log_out(state, at, device.user, id, Revocation::Expired)?;
                    }
                }
            }
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

fn link<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    hash: StoredCredential<&str>,
) -> Result<(), Rejection<S::Error>> {
    if let Some(owner) = state.user_linked(hash)? {
        return require(owner == user, AdminRefusal::IdentityTaken);
    }
    require(!live(state, user)?.flags.bot, AdminRefusal::IsBot)?;
    let mut local_admins = Vec::new();
    for id in state.admins()? {
        local_admins.extend(state.password_hash(id)?.filter(|hash| !hash.is_external()).map(|_| id));
    }
    require(local_admins != [user], AdminRefusal::LastLocalAdmin)?;
    if hash.method() == Method::Provider {
        state.write(&Change::SecondFactorSet(user, None))?;
    }
    set_password(state, at, user, hash, Revocation::MethodChanged)?;
    Ok(audit::record(state, at, AdminAct::LinkAccount, Subject::user(user))?)
}
