//! Devices on which people are logged in, with their tokens and their writes.
//!
//! A device has one *current* token. A request to resume with it creates a *pending* successor, which the reply
//! carries. Both are valid until the successor is used, because only that proves that the reply has arrived. So a lost
//! reply locks nobody out, and several lost replies leave several successors.
//!
//! A successor that is used becomes the current token, and all others are *retired*. A retired token that comes back
//! proves that two parties hold the device's tokens: the owner and somebody else. Nobody can tell them apart, so the
//! device is logged out.
//!
//! Only the last few retired tokens are stored. But a successor shares a secret prefix with its predecessor, and the
//! digest of that prefix is stored as the token *family*. So a token of the family that is not valid is known to be
//! retired, whatever its age. The stored ones are still needed for tokens from before there were families.
//!
//! There is one exception, for a request that was delayed on its way while its sender went on. It carries the *life* of
//! the program that received the newest token. A life is a number that a program draws at its start and never writes to
//! disk. Such a request is only refused.

use wire::limits::{DEVICE_NAME_BYTES_MAX, DEVICES_PER_USER_MAX};
use wire::replication::command::{Command, Outcome, RULE_LEVEL_COMPARES, RULE_LEVEL_FORGETS, Refusal, Writer};

use super::repetitions::is_another;
use super::{Context, No, Ruling, live};
use crate::chat::apply::kept_outcome;
use crate::chat::dedup::{self, Verdict};
use crate::chat::state::{Change, Revocation, Rows, State, Token, TokenRole};
use crate::limits::{DEVICES_FORGOTTEN_AT_ONCE, PENDING_TOKENS_MAX, RETIRED_TOKENS_MAX, REVOKED_DEVICES_KEPT};

/// Epoch of all devices. A device numbers its writes once in its life.
const EPOCH: u64 = 1;

/// Applies a write that carries the device's own number.
pub(super) fn write<S: State>(state: &mut S, at: Context, device: u64, seq: u64, command: &[u8]) -> Ruling<S> {
    let owner = match state.device(device)? {
        Some(found) if found.live => found.user,
        _ => return Err(No::Refused(Refusal::DeviceGone)),
    };
    let writer = Writer { device, epoch: EPOCH };
    let position = dedup::begin(state.position(device)?, writer);
    match dedup::judge(position, EPOCH, Some(seq)) {
        Verdict::Apply => {}
        Verdict::Repeat => return repeat(state, at, device, seq, command),
        Verdict::Forgotten => return Err(No::Refused(Refusal::AlreadyApplied)),
        Verdict::Gap | Verdict::Stale => return Err(No::Refused(Refusal::DeviceSequenceGap)),
    }
    let outcome = match postcard::take_from_bytes::<Command<'_>>(command) {
        // A command above the entry's rule level is refused, because older builds cannot read it.
        Ok((inner, [])) if writes_for(&inner) == Some(owner) && inner.rule_level() <= at.rule_level => {
            super::apply(state, Context { writer, seq, ..at }, &inner)?
        }
        // This includes [`Command::Void`]. The number is used up, so that the next write need not wait for one that can
        // never be applied.
        _ => Outcome::Refused(Refusal::Malformed),
    };
    let kept = postcard::to_allocvec(std::slice::from_ref(&outcome)).expect("outcomes always encode");
    state.write(&Change::WriterMoved { writer, last_seq: seq, kept: &kept, kept_first: seq, kept_count: 1 })?;
    Ok(outcome)
}

/// Answers a write under a number that the device has used.
fn repeat<S: State>(state: &S, at: Context, device: u64, seq: u64, command: &[u8]) -> Ruling<S> {
    let kept = kept_outcome(state, &mut None, device, seq)?;
    if at.rule_level >= RULE_LEVEL_COMPARES
        && let Ok(command) = postcard::from_bytes::<Command<'_>>(command)
        && command.rule_level() <= at.rule_level
        && is_another(&**state, &command, &kept)?
    {
        return Err(No::Refused(Refusal::NumberTaken));
    }
    Ok(kept)
}

/// The user for whom a command writes, or `None` for a command that a device must not number.
fn writes_for(command: &Command<'_>) -> Option<u64> {
    match *command {
        Command::Send { user, .. }
        | Command::SendTo { user, .. }
        | Command::DeleteMessages { user, .. }
        | Command::ClearView { user, .. }
        | Command::SetNickname { user, .. }
        | Command::SetNicknameKeyed { user, .. }
        | Command::SendToAccount { user, .. }
        | Command::SetViewLimit { user, .. } => Some(user),
        _ => None,
    }
}

pub(super) fn add<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    (device, name): (u64, &str),
    token_hash: Option<&[u8; 32]>,
) -> Ruling<S> {
    if device == 0 || name.len() > DEVICE_NAME_BYTES_MAX {
        return Err(No::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    refuse_known_id(state, device)?;
    refuse_known_token(state, token_hash)?;
    make_room(state, at, user)?;
    state.write(&Change::DeviceAdded { id: device, user, name, time_ms: at.time_ms })?;
    if let Some(hash) = token_hash {
        state.write(&Change::TokenSet { device, hash, role: TokenRole::Current, rank: 1 })?;
    }
    Ok(Outcome::DeviceAdded { device })
}

/// Refuses the id of a known device or node. Nodes are writers too, and their ids come from the same space.
pub(super) fn refuse_known_id<S: State>(state: &S, id: u64) -> Result<(), No<S::Error>> {
    if state.device(id)?.is_some() || state.position(id)?.is_some() {
        return Err(No::Refused(Refusal::DeviceExists));
    }
    Ok(())
}

/// Logs out the longest silent devices of the user if one more would be too many.
pub(super) fn make_room<S: State>(state: &mut S, at: Context, user: u64) -> Result<(), S::Error> {
    let devices = state.live_devices(user)?;
    let too_many = (devices.len() + 1).saturating_sub(DEVICES_PER_USER_MAX);
    for &silent in &devices[..too_many] {
        log_out(state, at, user, silent, Revocation::MadeRoom)?;
    }
    Ok(())
}

pub(super) fn login<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    (device, name): (u64, &str),
    token_hash: Option<&[u8; 32]>,
) -> Ruling<S> {
    if name.len() > DEVICE_NAME_BYTES_MAX {
        return Err(No::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    refuse_unless_theirs(state, user, device)?;
    if state.device(device)?.is_some_and(|found| found.legacy) {
        // The name of such a device holds the address of its legacy clients, which find the device by that name.
        return Err(No::Refused(Refusal::DeviceGone));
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

pub(super) fn resume<S: State>(
    state: &mut S,
    at: Context,
    device: u64,
    (old_hash, new_hash): (&[u8; 32], &[u8; 32]),
    life: Option<&[u8; 32]>,
    family: Option<&[u8; 32]>,
) -> Ruling<S> {
    let user = match state.device(device)? {
        Some(found) if found.live => found.user,
        Some(_) => return Err(No::Refused(Refusal::DeviceGone)),
        None => return Err(No::Refused(Refusal::TokenUnknown)),
    };
    let (lives, rest): (Vec<_>, Vec<_>) =
        state.tokens(device)?.into_iter().partition(|token| token.role == TokenRole::Life);
    let (families, mut tokens): (Vec<_>, Vec<_>) = rest.into_iter().partition(|token| token.role == TokenRole::Family);
    let is_known_family = families.iter().any(|known| Some(&known.hash) == family);
    let is_same_process = life.is_some_and(|life| lives.iter().any(|known| known.hash == *life));
    let shown = match tokens.iter().find(|token| token.hash == *old_hash) {
        Some(token) => token.role,
        // After a rollback or a restore the owner's token is newer than this state. Retrying it would never succeed.
        None if is_known_family && !is_same_process => TokenRole::Retired,
        None => return Err(No::Refused(Refusal::TokenUnknown)),
    };
    if shown == TokenRole::Retired {
        if is_same_process {
            return Err(No::Refused(Refusal::Overtaken));
        }
        log_out(state, at, user, device, Revocation::TokenReused)?;
        return Err(No::Refused(Refusal::TokenReused));
    }
    refuse_known_token(state, Some(new_hash))?;

    let mut rank = tokens.last().map_or(0, |newest| newest.rank);
    let mut set = |state: &mut S, token: &mut Token, role| {
        rank += 1;
        (token.role, token.rank) = (role, rank);
        state.write(&Change::TokenSet { device, hash: &token.hash, role, rank })
    };
    if shown == TokenRole::Pending {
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
    for former in lives.iter().filter(|known| Some(&known.hash) != life) {
        state.write(&Change::TokenDropped { hash: &former.hash })?;
    }
    if let Some(hash) = life {
        state.write(&Change::TokenSet { device, hash, role: TokenRole::Life, rank: 0 })?;
    }
    if let Some(hash) = family.filter(|_| !is_known_family) {
        // Successors inherit the family, so a device has one, or one for each token that was valid at the upgrade.
        state.write(&Change::TokenSet { device, hash, role: TokenRole::Family, rank: 0 })?;
    }
    state.write(&Change::DeviceSeen { id: device, name: None, time_ms: at.time_ms })?;
    Ok(Outcome::Resumed { user })
}

pub(super) fn revoke<S: State>(state: &mut S, at: Context, user: u64, device: u64) -> Ruling<S> {
    refuse_unless_theirs(state, user, device)?;
    log_out(state, at, user, device, Revocation::Asked)?;
    Ok(Outcome::Done)
}

/// Logs out all devices of a user, except `keep`.
pub(super) fn revoke_all<S: State>(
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

/// Logs a device out. Its row stays for a while, so that a client that comes back with the device receives the reason.
///
/// The oldest such rows are deleted. Otherwise one account that logs in and out again could fill every server. Ids are
/// random, so a forgotten one does not come back by chance.
pub(super) fn log_out<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    id: u64,
    why: Revocation,
) -> Result<(), S::Error> {
    state.write(&Change::DeviceRevoked { id, user, time_ms: at.time_ms, why })?;
    if at.rule_level >= RULE_LEVEL_FORGETS {
        for id in state.long_revoked_devices(user, REVOKED_DEVICES_KEPT, DEVICES_FORGOTTEN_AT_ONCE)? {
            state.write(&Change::DeviceForgotten { id, user })?;
        }
    }
    Ok(())
}

fn refuse_unless_theirs<S: State>(state: &S, user: u64, device: u64) -> Result<(), No<S::Error>> {
    match state.device(device)? {
        Some(found) if found.live && found.user == user => Ok(()),
        _ => Err(No::Refused(Refusal::DeviceGone)),
    }
}

/// Refuses a token that is known already. Tokens are random, so only a faulty node sends one twice.
fn refuse_known_token<S: State>(state: &S, hash: Option<&[u8; 32]>) -> Result<(), No<S::Error>> {
    match hash {
        Some(hash) if state.is_token(hash)? => Err(No::Refused(Refusal::Malformed)),
        _ => Ok(()),
    }
}
