//! Accounts: sign-up, deletion, passwords and settings.

use sha2::{Digest, Sha256};
use wire::limits::{VIEW_LIMIT_DEFAULT, VIEW_LIMIT_MAX};
use wire::replication::command::{Outcome, Refusal};

use super::{addresses, devices};
use crate::rule::{Context, Rejection, RuleResult, change_number, live, name_is_bounded};
use crate::state::{Change, Lookup, Revocation, Rows, State};

/// Largest password hash in bytes. An Argon2id PHC text takes about a hundred.
const PASSWORD_HASH_BYTES_MAX: usize = 256;

pub(crate) fn signup<S: State>(
    state: &mut S,
    at: Context,
    name: &str,
    nickname: &str,
    password_hash: &str,
) -> RuleResult<S> {
    if !name_is_bounded(name) || !name_is_bounded(nickname) || password_hash.len() > PASSWORD_HASH_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    if state.user_named(name)?.is_some() {
        return Err(Rejection::Refused(Refusal::NameTaken));
    }
    let id = state.next_ids().user;
    let view_limit = VIEW_LIMIT_DEFAULT;
    state.write(&Change::UserAdded { id, name, nickname, password_hash, view_limit, time_ms: at.time_ms })?;
    Ok(Outcome::UserCreated { user: id })
}

pub(crate) fn delete_account<S: State>(state: &mut S, at: Context, user: u64) -> RuleResult<S> {
    live(state, user)?;
    devices::revoke_all(state, at, user, None, Revocation::AccountDeleted)?;
    addresses::free_all(state, user)?;
    let changed = change_number(state, at);
    state.write(&Change::UserDeleted { id: user, time_ms: at.time_ms, changed })?;
    Ok(Outcome::Done)
}

pub(crate) fn set_password<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    password_hash: &str,
    keep: u64,
) -> RuleResult<S> {
    if password_hash.len() > PASSWORD_HASH_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    state.write(&Change::PasswordSet { id: user, password_hash })?;
    devices::revoke_all(state, at, user, Some(keep), Revocation::PasswordChanged)?;
    addresses::free_all(state, user)?;
    Ok(Outcome::Done)
}

pub(crate) fn log_out_all<S: State>(state: &mut S, at: Context) -> RuleResult<S> {
    for user in state.logged_in_users()? {
        devices::revoke_all(state, at, user, None, Revocation::Operator)?;
        addresses::free_all(state, user)?;
    }
    Ok(Outcome::Done)
}

pub(crate) fn set_nickname<S: State>(state: &mut S, at: Context, user: u64, nickname: &str) -> RuleResult<S> {
    if !name_is_bounded(nickname) {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    let changed = change_number(state, at);
    state.write(&Change::NicknameSet { id: user, nickname, changed })?;
    Ok(Outcome::Done)
}

pub(crate) fn set_view_limit<S: State>(state: &mut S, at: Context, user: u64, limit: u32) -> RuleResult<S> {
    if limit == 0 || limit > VIEW_LIMIT_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    let account = live(state, user)?;
    if account.view_limit != limit {
        let changed = change_number(state, at);
        state.write(&Change::ViewLimitSet { id: user, limit, changed })?;
    }
    Ok(Outcome::Done)
}

/// Digest that names a stored password hash in the log. The hash has a salt, so the same password has another digest
/// once it is set again.
pub fn password_digest(hash: &str) -> [u8; 32] {
    Sha256::digest(hash).into()
}
