//! Accounts that an LDAP directory or an OpenID Connect provider authenticates (docs/adr/0067).
//!
//! An existing account is never linked to an external identity just because their names match.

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

/// A change to the link between accounts and an LDAP directory or an OpenID Connect provider.
///
/// A node proposes this op with the operator's authority, after it has consulted the directory or provider, or when an
/// operator asks for it. Each credential in the op must be an external identity.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum External<'a> {
    /// Creates an account for an external user who logs in for the first time. The sign-up policy does not apply.
    /// Only stored entries hold it; nodes propose [`FollowSource`](super::FollowSource).
    Provision(#[serde(borrow)] Signup<'a>),
    /// `Link(user, identity)` links the existing account with the id `user` to an external identity.
    Link(u64, #[serde(borrow)] StoredCredential<&'a str>),
    /// `Claim(digest, identity)` uses a password reset link to link its account to an external identity. `digest` is
    /// the SHA-256 of the link's code.
    Claim([u8; 32], #[serde(borrow)] StoredCredential<&'a str>),
    /// `Unlink(user)` turns the external account with the id `user` into a local account that has no password yet.
    Unlink(u64),
    /// `Listed(identity, is_listed)` reports whether the directory still contains a user. The account is suspended when
    /// its user leaves the directory, and reinstated when the user returns.
    Listed(#[serde(borrow)] StoredCredential<&'a str>, bool),
    /// `Expire(devices, before_ms)` logs out each of the listed devices on which the user last authenticated before
    /// `before_ms`, in milliseconds since 1970.
    Expire(Vec<u64>, u64),
    /// Records in the audit log that the LDAP or OpenID Connect settings are about to change. It changes nothing else.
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
            External::Link(_, identity) | External::Claim(_, identity) | External::Listed(identity, _) => {
                identity.is_bounded() && identity.is_external()
            }
            External::Unlink(_) | External::Configure => true,
            External::Expire(devices, _) => devices.len() <= DEVICES_PER_COMMAND_MAX,
        }
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        match *self {
            External::Provision(signup) => provision(state, at, signup)?,
            External::Link(user, identity) => link(state, at, user, identity)?,
            External::Claim(ref digest, identity) => claim(state, at, digest, identity)?,
            External::Unlink(user) => unlink(state, at, user)?,
            External::Listed(identity, is_listed) => sync_suspension(state, at, identity, is_listed)?,
            External::Expire(ref devices, before_ms) => expire_logins(state, at, devices, before_ms)?,
            External::Configure => audit::record(state, at, AdminAct::SetSource, Subject::default())?,
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

fn provision<S: State>(state: &mut S, at: Context, signup: Signup<'_>) -> Result<(), Rejection<S::Error>> {
    // A concurrent login through another node may have created the account already.
    if state.user_linked(signup.password_hash)?.is_none() {
        add_account(state, at, signup)?;
    }
    Ok(())
}

/// Creates the account of an external user, and returns its id.
pub(super) fn add_account<S: State>(
    state: &mut S,
    at: Context,
    signup: Signup<'_>,
) -> Result<u64, Rejection<S::Error>> {
    let id = signup.add(state, at)?;

    // The default view limit exists for legacy clients, and those cannot log in to an external account.
    let changed = change_number(state);
    state.write(&Change::ViewLimitSet { id, limit: VIEW_LIMIT_MAX, changed })?;
    join_default_room(state, id)?;
    Ok(id)
}

/// Replaces the credential of an account with an external identity, and logs out all devices of the account.
fn link<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    identity: StoredCredential<&str>,
) -> Result<(), Rejection<S::Error>> {
    if let Some(owner) = state.user_linked(identity)? {
        return require(owner == user, AdminRefusal::IdentityTaken);
    }
    require(!live(state, user)?.flags.bot, AdminRefusal::IsBot)?;
    // One administrator must still be able to log in while the directory or provider is down.
    require(local_admins(state)? != [user], AdminRefusal::LastLocalAdmin)?;
    set_identity(state, at, user, identity)
}

/// Does the work of [`link`] without its checks. No account may have `identity` yet.
pub(super) fn set_identity<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    identity: StoredCredential<&str>,
) -> Result<(), Rejection<S::Error>> {
    // An OpenID Connect provider checks second factors itself.
    if identity.method() == Method::Provider {
        state.write(&Change::SecondFactorSet(user, None))?;
    }
    set_password(state, at, user, identity, Revocation::MethodChanged)?;
    Ok(audit::record(state, at, AdminAct::LinkAccount, Subject::user(user))?)
}

/// Returns the ids of the administrators who are not linked to an external identity.
fn local_admins<S: State>(state: &S) -> Result<Vec<u64>, S::Error> {
    let mut local = Vec::new();
    for admin in state.admins()? {
        if state.password_hash(admin)?.is_some_and(|credential| !credential.is_external()) {
            local.push(admin);
        }
    }
    Ok(local)
}

fn claim<S: State>(
    state: &mut S,
    at: Context,
    digest: &[u8; 32],
    identity: StoredCredential<&str>,
) -> Result<(), Rejection<S::Error>> {
    let reset_link = state.invitation(digest)?.filter(|found| found.is_reset() && found.is_valid(at.time_ms));
    let Some(Invitation { by, user, .. }) = reset_link else { return refuse(AdminRefusal::BadInvitation) };
    require(state.second_factor(user)?.is_none(), AdminRefusal::HasFactor)?;

    // The audit log attributes the change to whoever created the reset link.
    let as_creator = Context { user: by, ..at };
    link(state, as_creator, user, identity)?;
    Ok(audit::record(state, as_creator, AdminAct::UseResetLink, Subject::user(user))?)
}

fn unlink<S: State>(state: &mut S, at: Context, user: u64) -> Result<(), Rejection<S::Error>> {
    let is_external = state.password_hash(user)?.is_some_and(|credential| credential.is_external());
    if !is_external {
        return Ok(());
    }
    set_password(state, at, user, StoredCredential::Unset, Revocation::MethodChanged)?;
    Ok(audit::record(state, at, AdminAct::UnlinkAccount, Subject::user(user))?)
}

/// Suspends an account whose user has left the directory, or reinstates the account when the user has returned. A
/// suspension by an administrator is never lifted here.
fn sync_suspension<S: State>(
    state: &mut S,
    at: Context,
    identity: StoredCredential<&str>,
    is_listed: bool,
) -> Result<(), Rejection<S::Error>> {
    let Some(user) = state.user_linked(identity)? else { return Ok(()) };
    if !live(state, user)?.flags.follows(is_listed) {
        return Ok(());
    }

    set_suspended(state, at, user, !is_listed)?;
    change_flags(state, user, |flags| flags.left_directory = !is_listed)?;
    let act = if is_listed { AdminAct::ReturnToDirectory } else { AdminAct::LeaveDirectory };
    Ok(audit::record(state, at, act, Subject::user(user))?)
}

fn expire_logins<S: State>(state: &mut S, at: Context, ids: &[u64], before_ms: u64) -> Result<(), S::Error> {
    for &id in ids {
        // The time is checked here, because the user may have logged in again since the op was proposed.
        if let Some(device) = state.device(id)?
            && device.live
            && device.password_ms < before_ms
        {
            devices::log_out(state, at, device.user, id, Revocation::Expired)?;
        }
    }
    Ok(())
}
