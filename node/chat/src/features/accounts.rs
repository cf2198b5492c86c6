//! Accounts: passwords and deletion.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::replication::command::{AdminRefusal, Outcome, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::room::Act;

use super::alarm_lifecycle::duty;
use super::{addresses, audit, devices, files, rooms};
use crate::admin::{Flags, InvitationFilter, Subject};
use crate::credential::StoredCredential;
use crate::op::{Cost, Op};
use crate::room::WebhookFilter;
use crate::rule::{Context, Rejection, RuleResult, change_number, live, require};
use crate::state::{Change, Lookup, Revocation, Rows, State};

/// Sets the password, and logs the user out everywhere.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPassword<'a> {
    /// The new credential of the account.
    #[serde(borrow)]
    pub password_hash: StoredCredential<&'a str>,
}

impl Op for SetPassword<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. })
    }

    fn validate(&self) -> bool {
        self.password_hash.is_bounded()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require(!live(state, at.user)?.flags.bot, AdminRefusal::IsBot)?;
        require_local(state, at.user)?;
        set_password(state, at, at.user, self.password_hash, Revocation::PasswordChanged)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Replaces a weak hash by a strong one of the same password. Nobody is logged out.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rehash<'a> {
    /// The new credential of the account.
    #[serde(borrow)]
    pub password_hash: StoredCredential<&'a str>,
}

impl Op for Rehash<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. })
    }

    fn validate(&self) -> bool {
        self.password_hash.is_bounded()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        state.write(&Change::PasswordSet { id: at.user, password_hash: self.password_hash })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Deletes the account. It leaves all rooms, its messages stay, and its name is reserved for `NAME_RESERVATION_MS`.
///
/// A device is enough to authorize it, because the request of a legacy client carries no password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteAccount;

impl Op for DeleteAccount {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. } | Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_other_admin(state, at.user)?;
        // The next login would make a new account, without the blocks and bans of this one.
        require_local(state, at.user)?;
        if at.has_0_3_rules() {
            audit::record(state, at, AdminAct::DeleteAccount, Subject::user(at.user))?;
        }
        delete(state, at, at.user)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Sets the password of a live account, logs it out everywhere, and voids its reset link.
pub(crate) fn set_password<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    password_hash: StoredCredential<&str>,
    why: Revocation,
) -> Result<(), Rejection<S::Error>> {
    state.write(&Change::PasswordSet { id: user, password_hash })?;
    log_out_everywhere(state, at, user, why)?;
    state.write(&Change::InvitationsDropped(InvitationFilter::ResetOf(user)))?;
    let reset_ms = if why == Revocation::PasswordReset { at.time_ms } else { 0 };
    Ok(change_flags(state, user, |flags| flags.reset_ms = reset_ms)?)
}

/// Deletes a live account, and the webhooks that it has created.
pub(crate) fn delete<S: State>(state: &mut S, at: Context, user: u64) -> Result<(), S::Error> {
    log_out_everywhere(state, at, user, Revocation::AccountDeleted)?;
    state.write(&Change::InvitationsDropped(InvitationFilter::ResetOf(user)))?;
    state.write(&Change::InvitationsDropped(InvitationFilter::MadeBy(user)))?;
    for webhook in state.webhooks(WebhookFilter::MadeBy(user))? {
        // Somebody may rely on its alerts.
        for room in state.rooms_of(webhook)? {
            rooms::timeline::add_notice(state, Context { user, ..at }, room, (Act::WebhookEnded, &[webhook], ""))?;
            audit::record(state, at, AdminAct::RemoveWebhook, Subject { room, ..Subject::user(webhook) })?;
        }
        delete(state, at, webhook)?;
    }
    rooms::members::leave_all(state, at, user)?;
    let unsent = state.unsent_files(user)?;
    files::drop_all(state, unsent)?;
    let changed = change_number(state);
    state.write(&Change::UserDeleted { id: user, time_ms: at.time_ms, changed })
}

/// Deletes those webhooks of a room whose user ids `is_revoked` selects.
pub(crate) fn revoke_webhooks<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    is_revoked: impl Fn(u64) -> bool,
) -> Result<(), S::Error> {
    let mut users = state.webhooks(WebhookFilter::In(room))?.into_iter().filter(|&user| is_revoked(user));
    users.try_for_each(|user| delete(state, at, user))
}

/// Deletes the webhooks of a room that are among `users`, or were created by one of them.
pub(crate) fn revoke_webhooks_of<S: State>(
    state: &mut S,
    at: Context,
    room: u64,
    users: &[u64],
) -> Result<(), S::Error> {
    if state.webhooks(WebhookFilter::In(room))?.is_empty() {
        return Ok(());
    }
    let mut revoked = users.to_vec();
    for &user in users {
        revoked.extend(state.webhooks(WebhookFilter::MadeBy(user))?);
    }
    if at.has_0_3_rules() {
        // Nobody has asked to remove these, and somebody may rely on their alerts.
        for webhook in state.webhooks(WebhookFilter::In(room))? {
            if revoked.contains(&webhook) && !users.contains(&webhook) {
                rooms::timeline::add_notice(state, at, room, (Act::Removed, &[webhook], ""))?;
                audit::record(state, at, AdminAct::RemoveWebhook, Subject { room, ..Subject::user(webhook) })?;
            }
        }
    }
    revoke_webhooks(state, at, room, |user| revoked.contains(&user))
}

/// Refuses a write that would let a webhook own a room, or read or post anywhere but in its room.
pub(crate) fn refuse_webhook<S: State>(state: &S, user: u64) -> Result<(), Rejection<S::Error>> {
    let Some(bot) = state.user(user)?.filter(|account| account.flags.bot) else { return Ok(()) };
    require(state.webhooks(WebhookFilter::User(user))?.is_empty(), RoomRefusal::IsWebhook(bot.name.clone()))
}

/// Refuses an account of a directory or provider.
pub(crate) fn require_local<S: State>(state: &S, user: u64) -> Result<(), Rejection<S::Error>> {
    require(state.password_hash(user)?.is_none_or(|credential| !credential.is_external()), AdminRefusal::IsExternal)
}

/// Refuses to take away the last administrator.
pub(crate) fn require_other_admin<S: State>(state: &S, user: u64) -> Result<(), Rejection<S::Error>> {
    require(state.admins()? != [user], AdminRefusal::LastAdmin)
}

/// Changes the flags of an account. Nothing is written if they stay the same.
pub(crate) fn change_flags<S: State>(state: &mut S, id: u64, change: impl FnOnce(&mut Flags)) -> Result<(), S::Error> {
    let Some(account) = state.user(id)? else { return Ok(()) };
    let mut flags = account.flags;
    change(&mut flags);
    if flags == account.flags {
        return Ok(());
    }
    let changed = change_number(state);
    state.write(&Change::FlagsSet { id, flags, changed })
}

pub(crate) fn log_out_all<S: State>(state: &mut S, at: Context) -> RuleResult<S> {
    for user in state.logged_in_users()? {
        log_out_everywhere(state, at, user, Revocation::Operator)?;
    }
    devices::revoke_lapsed(state, at, None)?;
    audit::record(state, at, AdminAct::LogOutAll, Subject::default())?;
    Ok(Outcome::Done)
}

/// Logs out all devices of a user, and ends the logins that are bound to an address.
pub(crate) fn log_out_everywhere<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    why: Revocation,
) -> Result<(), S::Error> {
    for device in state.live_devices(user)? {
        devices::log_out(state, at, user, device, why)?;
    }
    if why.is_deliberate() {
        devices::revoke_lapsed(state, at, Some(user))?;
    }
    addresses::free_all(state, user)
}

/// Returns the SHA-256 of a stored credential, by which [`Auth::Password`] names it in the log. An Argon2id hash is
/// salted, so setting the same password again changes the digest.
pub fn password_digest(credential: &StoredCredential<impl AsRef<str>>) -> [u8; 32] {
    Sha256::digest(credential.encode()).into()
}

/// Suspends an account until somebody ends that, or ends its suspension.
pub(crate) fn set_suspended<S: State>(state: &mut S, at: Context, user: u64, suspended: bool) -> Result<(), S::Error> {
    if suspended {
        log_out_everywhere(state, at, user, Revocation::Suspended)?;
        state.write(&Change::InvitationsDropped(InvitationFilter::ResetOf(user)))?;
        state.write(&Change::InvitationsDropped(InvitationFilter::MadeBy(user)))?;
    }
    change_flags(state, user, |flags| (flags.suspended, flags.left_directory) = (suspended, false))?;
    for room in state.rooms_of(user)? {
        if suspended {
            duty::review(state, at, room)?;
        } else {
            duty::note_new_member(state, room, user)?;
        }
    }
    Ok(())
}
