//! Devices: login, logout, and token rotation with reuse detection.
//!
//! A device has one *current* token. A request to resume with it creates a *pending* successor, which the reply
//! carries. Both are valid until the successor is used, because only that proves that the reply has arrived. So a lost
//! reply locks nobody out, and several lost replies leave several successors.
//!
//! A successor that is used becomes the current token, and all others are *retired*. Reuse of a retired token proves
//! that two parties hold the device's tokens: the owner and somebody else. They cannot be told apart, so the device is
//! logged out.
//!
//! Only the last few retired tokens are stored. But a successor shares a secret prefix with its predecessor, and the
//! digest of that prefix is stored as the token *family*. So an invalid token of the family is known to be retired,
//! whatever its age. The stored ones are still needed for tokens that predate families.
//!
//! The one exception is a request that was delayed in transit while its sender moved on. It carries the *incarnation*
//! of the client process that received the newest token: a random number that a process picks at start-up and never
//! writes to disk. Such a request is refused without a logout.

use wire::limits::{DEVICE_NAME_BYTES_MAX, DEVICES_PER_USER_MAX};
use wire::replication::command::{Outcome, Refusal, VERSION_DEVICE_PRUNING};

use crate::rule::{Context, Rejection, RuleResult, live};
use crate::state::{Change, Revocation, Rows, State, Token, TokenRole};

/// Maximum tokens of a device that are valid but not yet used, so this many replies in a row may be lost. With one
/// more, the oldest counts as used. Tied to the cluster version.
pub const PENDING_TOKENS_MAX: usize = 4;

/// Used tokens remembered per device by hash. Older ones are recognised by their family. Tied to the cluster version.
pub const RETIRED_TOKENS_MAX: usize = 8;

/// Revoked devices remembered per user. A client that returns with one is told why it was logged out, not that the
/// device is unknown. Tied to the cluster version.
pub const REVOKED_DEVICES_KEPT: usize = 32;

/// Revoked devices pruned per logout. More than one, so that accounts from earlier releases shrink. Tied to the cluster
/// version.
const DEVICES_FORGOTTEN_AT_ONCE: usize = 4;

const _: () = assert!(DEVICES_FORGOTTEN_AT_ONCE > 1, "each logout adds one");

pub(crate) fn add<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    (device, name): (u64, &str),
    token_hash: Option<&[u8; 32]>,
) -> RuleResult<S> {
    if device == 0 || name.len() > DEVICE_NAME_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    refuse_known_id(state, device)?;
    refuse_known_token(state, token_hash)?;
    evict_if_at_limit(state, at, user)?;
    state.write(&Change::DeviceAdded { id: device, user, name, time_ms: at.time_ms })?;
    if let Some(hash) = token_hash {
        state.write(&Change::TokenSet { device, hash, role: TokenRole::Current, rank: 1 })?;
    }
    Ok(Outcome::DeviceAdded { device })
}

/// Refuses the id of a known device or node. Nodes are writers too, and their ids come from the same space.
pub(crate) fn refuse_known_id<S: State>(state: &S, id: u64) -> Result<(), Rejection<S::Error>> {
    if state.device(id)?.is_some() || state.position(id)?.is_some() {
        return Err(Rejection::Refused(Refusal::DeviceExists));
    }
    Ok(())
}

/// Logs out the user's least recently used devices if one more would exceed the limit.
pub(crate) fn evict_if_at_limit<S: State>(state: &mut S, at: Context, user: u64) -> Result<(), S::Error> {
    let devices = state.live_devices(user)?;
    let too_many = (devices.len() + 1).saturating_sub(DEVICES_PER_USER_MAX);
    for &idle in &devices[..too_many] {
        log_out(state, at, user, idle, Revocation::Evicted)?;
    }
    Ok(())
}

pub(crate) fn login<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    (device, name): (u64, &str),
    token_hash: Option<&[u8; 32]>,
) -> RuleResult<S> {
    if name.len() > DEVICE_NAME_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    refuse_unless_theirs(state, user, device)?;
    if state.device(device)?.is_some_and(|found| found.legacy) {
        // The name of such a device holds the address of its legacy clients, which find the device by that name.
        return Err(Rejection::Refused(Refusal::DeviceGone));
    }
    refuse_known_token(state, token_hash)?;
    for token in state.tokens(device)? {
        state.write(&Change::TokenDropped { hash: &token.hash })?;
    }
    if let Some(hash) = token_hash {
        state.write(&Change::TokenSet { device, hash, role: TokenRole::Current, rank: 1 })?;
    }
    state.write(&Change::DeviceSeen { id: device, name: Some(name), time_ms: at.time_ms })?;
    Ok(Outcome::DeviceAdded { device })
}

pub(crate) fn resume<S: State>(
    state: &mut S,
    at: Context,
    device: u64,
    (old_hash, new_hash): (&[u8; 32], &[u8; 32]),
    incarnation: Option<&[u8; 32]>,
    family: Option<&[u8; 32]>,
) -> RuleResult<S> {
    let user = match state.device(device)? {
        Some(found) if found.live => found.user,
        Some(_) => return Err(Rejection::Refused(Refusal::DeviceGone)),
        None => return Err(Rejection::Refused(Refusal::TokenUnknown)),
    };
    let (incarnations, rest): (Vec<_>, Vec<_>) =
        state.tokens(device)?.into_iter().partition(|token| token.role == TokenRole::Incarnation);
    let (families, mut tokens): (Vec<_>, Vec<_>) = rest.into_iter().partition(|token| token.role == TokenRole::Family);
    let is_known_family = families.iter().any(|known| Some(&known.hash) == family);
    let is_same_process =
        incarnation.is_some_and(|incarnation| incarnations.iter().any(|known| known.hash == *incarnation));
    let presented = match tokens.iter().find(|token| token.hash == *old_hash) {
        Some(token) => token.role,
        // After a rollback or a restore the owner's token is newer than this state. Retrying it would never succeed.
        None if is_known_family && !is_same_process => TokenRole::Retired,
        None => return Err(Rejection::Refused(Refusal::TokenUnknown)),
    };
    if presented == TokenRole::Retired {
        if is_same_process {
            return Err(Rejection::Refused(Refusal::Superseded));
        }
        log_out(state, at, user, device, Revocation::TokenReused)?;
        return Err(Rejection::Refused(Refusal::TokenReused));
    }
    refuse_known_token(state, Some(new_hash))?;

    let mut rank = tokens.last().map_or(0, |newest| newest.rank);
    let mut set = |state: &mut S, token: &mut Token, role| {
        rank += 1;
        (token.role, token.rank) = (role, rank);
        state.write(&Change::TokenSet { device, hash: &token.hash, role, rank })
    };
    if presented == TokenRole::Pending {
        for token in &mut tokens {
            if token.hash == *old_hash {
                set(state, token, TokenRole::Current)?;
            } else if token.role != TokenRole::Retired {
                set(state, token, TokenRole::Retired)?;
            }
        }
    } else {
        let pending = tokens.iter().filter(|token| token.role == TokenRole::Pending).count();
        if pending >= PENDING_TOKENS_MAX
            && let Some(oldest) = tokens.iter_mut().find(|token| token.role == TokenRole::Pending)
        {
            set(state, oldest, TokenRole::Retired)?;
        }
    }
    set(state, &mut Token { hash: *new_hash, role: TokenRole::Pending, rank: 0 }, TokenRole::Pending)?;

    let mut retired: Vec<Token> = tokens.into_iter().filter(|token| token.role == TokenRole::Retired).collect();
    retired.sort_unstable_by_key(|token| token.rank);
    for token in &retired[..retired.len().saturating_sub(RETIRED_TOKENS_MAX)] {
        state.write(&Change::TokenDropped { hash: &token.hash })?;
    }
    for former in incarnations.iter().filter(|known| Some(&known.hash) != incarnation) {
        state.write(&Change::TokenDropped { hash: &former.hash })?;
    }
    if let Some(hash) = incarnation {
        state.write(&Change::TokenSet { device, hash, role: TokenRole::Incarnation, rank: 0 })?;
    }
    if let Some(hash) = family.filter(|_| !is_known_family) {
        // Successors inherit the family, so a device has one, or one for each token that was valid at the upgrade.
        state.write(&Change::TokenSet { device, hash, role: TokenRole::Family, rank: 0 })?;
    }
    state.write(&Change::DeviceSeen { id: device, name: None, time_ms: at.time_ms })?;
    Ok(Outcome::Resumed { user })
}

pub(crate) fn revoke<S: State>(state: &mut S, at: Context, user: u64, device: u64) -> RuleResult<S> {
    refuse_unless_theirs(state, user, device)?;
    log_out(state, at, user, device, Revocation::Asked)?;
    Ok(Outcome::Done)
}

/// Logs out all devices of a user, except `keep`.
pub(crate) fn revoke_all<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    keep: Option<u64>,
    why: Revocation,
) -> Result<(), S::Error> {
    for id in state.live_devices(user)? {
        if Some(id) != keep {
            log_out(state, at, user, id, why)?;
        }
    }
    Ok(())
}

/// Logs a device out. Its row stays for a while as a tombstone, so that a returning client is told the reason.
///
/// The oldest tombstones are pruned. Otherwise one account that keeps logging in and out could fill every server. Ids
/// are random, so a pruned one is not reused by chance.
pub(crate) fn log_out<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    id: u64,
    why: Revocation,
) -> Result<(), S::Error> {
    state.write(&Change::DeviceRevoked { id, user, time_ms: at.time_ms, why })?;
    if at.cluster_version >= VERSION_DEVICE_PRUNING {
        for id in state.long_revoked_devices(user, REVOKED_DEVICES_KEPT, DEVICES_FORGOTTEN_AT_ONCE)? {
            state.write(&Change::DeviceForgotten { id, user })?;
        }
    }
    Ok(())
}

fn refuse_unless_theirs<S: State>(state: &S, user: u64, device: u64) -> Result<(), Rejection<S::Error>> {
    match state.device(device)? {
        Some(found) if found.live && found.user == user => Ok(()),
        _ => Err(Rejection::Refused(Refusal::DeviceGone)),
    }
}

/// Refuses a token that is known already. Tokens are random, so only a faulty node sends one twice.
fn refuse_known_token<S: State>(state: &S, hash: Option<&[u8; 32]>) -> Result<(), Rejection<S::Error>> {
    match hash {
        Some(hash) if state.is_token(hash)? => Err(Rejection::Refused(Refusal::Malformed)),
        _ => Ok(()),
    }
}
