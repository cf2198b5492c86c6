//! Names and their keys.
//!
//! The rules compute no keys. The proposing node has done that, and the rules compare its keys with the stored ones.

use std::rc::Rc;

use wire::limits::{NAME_KEY_BYTES_MAX, NAME_RESERVATION_MS};
use wire::replication::command::{Addressee, NameKeys, Outcome, Refusal, VERSION_NAME_COLLISIONS};

use super::accounts;
use crate::rule::{Context, Rejection, RuleResult, bounded};
use crate::state::{Change, Lookup, Rows, State, User};

pub(crate) fn register<S: State>(
    state: &mut S,
    at: Context,
    (name, nickname, password_hash): (&str, &str, &str),
    keys: NameKeys<'_>,
    nickname_search: &str,
) -> RuleResult<S> {
    let NameKeys { fold, skeleton, search } = keys;
    if [fold, skeleton, search, nickname_search].iter().any(|key| !is_key(key)) {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    // The name of a deleted account stays reserved for a while. Otherwise messages for that person would reach somebody
    // else.
    let since_ms = at.time_ms.saturating_sub(NAME_RESERVATION_MS);
    let is_taken = if at.cluster_version >= VERSION_NAME_COLLISIONS {
        !state.users_colliding(name, (fold, skeleton), since_ms)?.is_empty()
    } else {
        state.is_name_held(fold, skeleton, since_ms)?
    };
    if is_taken {
        return Err(Rejection::Refused(Refusal::NameTaken));
    }
    let made = accounts::signup(state, at, name, nickname, password_hash)?;
    if let Outcome::UserCreated { user: id } = made {
        state.write(&Change::NameKeysSet { id, fold, skeleton, search })?;
        state.write(&Change::NicknameKeySet { id, search: nickname_search })?;
    }
    Ok(made)
}

pub(crate) fn set_nickname<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    nickname: &str,
    search: &str,
) -> RuleResult<S> {
    if !is_key(search) {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    let done = accounts::set_nickname(state, at, user, nickname)?;
    state.write(&Change::NicknameKeySet { id: user, search })?;
    Ok(done)
}

/// The account that a message is for. An account that is gone is refused.
pub(crate) fn account_of<S: State>(state: &S, to: Addressee<'_>) -> Result<(u64, Rc<User>), Rejection<S::Error>> {
    let found = match to {
        Addressee::Account(id) => Some(id),
        Addressee::Named { name, fold } => owner_of(&**state, name, fold)?,
        Addressee::Typed { name, fold, skeleton } => state.user_typed(name, (fold, skeleton))?,
    };
    let account = match found {
        Some(id) => state.user(id)?.map(|account| (id, account)),
        None => None,
    };
    match (account, to) {
        (Some((id, account)), _) if account.live => Ok((id, account)),
        (Some((_, gone)), _) => Err(Rejection::Refused(Refusal::PeerGone { name: gone.name.clone() })),
        (None, Addressee::Named { name, .. } | Addressee::Typed { name, .. }) => {
            Err(Rejection::Refused(Refusal::PeerGone { name: bounded(name)? }))
        }
        // The refusal for a missing account would mean the sender's own, and log the sender's device out.
        (None, Addressee::Account(_)) => Err(Rejection::Refused(Refusal::Malformed)),
    }
}

/// Id of the account with exactly this name, or else of the only one whose name has the key `fold`.
pub(crate) fn owner_of<L: Lookup>(rows: &L, name: &str, fold: &str) -> Result<Option<u64>, L::Error> {
    rows.user_named(name)?.map_or_else(|| rows.user_folded(fold), |id| Ok(Some(id)))
}

/// Whether a key is short enough. A key may be empty, because some names fold to nothing.
fn is_key(key: &str) -> bool {
    key.len() <= NAME_KEY_BYTES_MAX
}
