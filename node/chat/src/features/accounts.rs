//! Accounts: sign-up, passwords and deletion.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::limits::{NAME_RESERVATION_MS, VIEW_LIMIT_DEFAULT};
use wire::names::{Keys, search_key};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;

use super::{addresses, devices, rooms};
use crate::op::{Cost, EncodedOp, Op};
use crate::rule::{Context, Rejection, RuleResult, change_number, key_is_bounded, name_is_bounded};
use crate::state::{Change, Lookup, NameKeys, Revocation, Rows, State};

/// Largest password hash in bytes. An Argon2id PHC text takes about a hundred.
const PASSWORD_HASH_BYTES_MAX: usize = 256;

/// Creates an account. It is refused if the name collides with that of another account, or of a recently deleted one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signup<'a> {
    /// User name.
    pub username: &'a str,
    /// Keys of the user name.
    #[serde(borrow)]
    pub keys: NameKeys<'a>,
    /// Name that others see.
    pub nickname: &'a str,
    /// Search key of the nickname.
    pub nickname_search: &'a str,
    /// Password hash: Argon2id in PHC text form.
    pub password_hash: &'a str,
}

impl Signup<'_> {
    /// Encodes a sign-up with the keys of its names. The caller has checked that the names are allowed.
    pub fn with_keys(username: &str, nickname: &str, password_hash: &str) -> EncodedOp {
        let Keys { fold, skeleton, search } = &Keys::of(username);
        let keys = NameKeys { fold, skeleton, search };
        EncodedOp::new(&Signup { username, keys, nickname, nickname_search: &search_key(nickname), password_hash })
    }
}

impl Op for Signup<'_> {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Anonymous)
    }

    fn validate(&self) -> bool {
        let NameKeys { fold, skeleton, search } = self.keys;
        [self.username, self.nickname].into_iter().all(name_is_bounded)
            && [fold, skeleton, search, self.nickname_search].into_iter().all(key_is_bounded)
            && self.password_hash.len() <= PASSWORD_HASH_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let Signup { username: name, keys, nickname, nickname_search, password_hash } = *self;
        // The name of a deleted account stays reserved for a while. Otherwise messages for that person would reach
        // somebody else.
        let since_ms = at.time_ms.saturating_sub(NAME_RESERVATION_MS);
        let colliding = state.users_colliding(name, (keys.fold, keys.skeleton), since_ms)?;
        // The exact name is looked up too, because another build may have computed other keys for it.
        if !colliding.is_empty() || state.user_named(name)?.is_some() {
            return Err(Rejection::Refused(Refusal::NameTaken));
        }
        let (id, view_limit, time_ms) = (state.next_ids().user, VIEW_LIMIT_DEFAULT, at.time_ms);
        state.write(&Change::UserAdded {
            id,
            name,
            keys,
            nickname,
            nickname_search,
            password_hash,
            view_limit,
            time_ms,
        })?;
        Ok(Outcome::UserCreated { user: id })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Sets the password, and logs the user out everywhere.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPassword<'a> {
    /// Password hash: Argon2id in PHC text form.
    pub password_hash: &'a str,
}

impl Op for SetPassword<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. } | Auth::Operator { .. })
    }

    fn validate(&self) -> bool {
        self.password_hash.len() <= PASSWORD_HASH_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        state.write(&Change::PasswordSet { id: at.user, password_hash: self.password_hash })?;
        log_out_everywhere(state, at, at.user, Revocation::PasswordChanged)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Deletes the account. It leaves all rooms, its messages stay, and its name is reserved for [`NAME_RESERVATION_MS`].
///
/// A device is enough to authorize it, because the request of a legacy client carries no password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteAccount;

impl Op for DeleteAccount {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. } | Auth::Operator { .. } | Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        log_out_everywhere(state, at, at.user, Revocation::AccountDeleted)?;
        rooms::roles::leave_all(state, at.user)?;
        let changed = change_number(state);
        state.write(&Change::UserDeleted { id: at.user, time_ms: at.time_ms, changed })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

pub(crate) fn log_out_all<S: State>(state: &mut S, at: Context) -> RuleResult<S> {
    for user in state.logged_in_users()? {
        log_out_everywhere(state, at, user, Revocation::Operator)?;
    }
    Ok(Outcome::Done)
}

/// Logs out all devices of a user, and ends the logins that are bound to an address.
fn log_out_everywhere<S: State>(state: &mut S, at: Context, user: u64, why: Revocation) -> Result<(), S::Error> {
    for device in state.live_devices(user)? {
        devices::log_out(state, at, user, device, why)?;
    }
    addresses::free_all(state, user)
}

/// Digest that names a stored password hash in the log. The hash has a salt, so the same password has another digest
/// once it is set again.
pub fn password_digest(hash: &str) -> [u8; 32] {
    Sha256::digest(hash).into()
}
