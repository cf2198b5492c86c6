//! Devices: login, logout, and token rotation with reuse detection.
//!
//! A device has one *current* token. A request to resume with it creates a *pending* successor, which the reply
//! carries. Both are valid until the successor is used, because only that proves that the reply has arrived. So a lost
//! reply locks nobody out, and several lost replies leave several successors.
//!
//! A successor that is used becomes the current token, and all others are *retired*. Reuse of a retired token proves
//! that two parties hold the device's tokens: the owner and somebody else. They cannot be told apart, so the device is
//! logged out. A connection ends when the token that it has received is retired, so nobody avoids this by staying connected.
//!
//! Only the last few retired tokens are stored. But a successor shares a secret prefix with its predecessor, and the
//! digest of that prefix is stored as the token *family*. So an invalid token of the family is known to be retired,
//! whatever its age. The stored ones are still needed for tokens without a family, from a pre-release backup.
//!
//! The exception is a request that was delayed while its sender moved on, which is refused without a logout. If a node
//! has delayed it, the ranks of the tokens show what has changed since that node checked it. If the network has, it carries
//! the *incarnation* of the client process that received the newest token: a random number that a process picks at start-up
//! and never writes to disk.

use serde::{Deserialize, Serialize};
use wire::limits::{DEVICE_NAME_BYTES_MAX, DEVICES_PER_USER_MAX};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;

use crate::op::{Cost, Op};
use crate::rule::refuse;
use crate::rule::{Context, Rejection, RuleResult};
use crate::state::Lookup;
use crate::state::{Change, Device, Revocation, Rows, State, Token, TokenRole};

/// Maximum tokens of a device that are valid but not yet used, so this many replies in a row may be lost. With one
/// more, the oldest counts as used. Tied to the cluster version.
pub const PENDING_TOKENS_MAX: usize = 4;

/// Used tokens remembered per device by hash. Older ones are recognised by their family. Tied to the cluster version.
pub const RETIRED_TOKENS_MAX: usize = 8;

/// Revoked devices remembered per user. A client that returns with one is told why it was logged out, not that the
/// device is unknown. Tied to the cluster version.
pub const REVOKED_DEVICES_KEPT: usize = 32;

/// Revoked devices pruned per logout. More than one, so that an excess in a restored backup shrinks. Tied to the
/// cluster version.
const DEVICES_FORGOTTEN_AT_ONCE: usize = 4;

const _: () = assert!(DEVICES_FORGOTTEN_AT_ONCE > 1, "each logout adds one");

/// Logs a new device in. If the user has [`DEVICES_PER_USER_MAX`] already, the least recently used one is logged out.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddDevice<'a> {
    /// Id of the device. It is random, and never used again.
    pub device: u64,
    /// Name that the device gives itself, at most [`DEVICE_NAME_BYTES_MAX`] bytes.
    pub name: &'a str,
    /// SHA-256 of the first token; `None` where a token would travel in plaintext.
    pub token_hash: Option<[u8; 32]>,
}

impl Op for AddDevice<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. })
    }

    fn validate(&self) -> bool {
        self.device != 0 && self.name.len() <= DEVICE_NAME_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_no_factor(state, at.user)?;
        self.log_in(state, at)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

impl AddDevice<'_> {
    pub(super) fn log_in<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        refuse_known_id(state, self.device)?;
        refuse_known_token(state, self.token_hash.as_ref())?;
        self.add(state, at, at.user)?;
        Ok(Outcome::DeviceAdded { device: self.device })
    }

    /// Gives `user` this device. Its id and its token must be new.
    pub(super) fn add<S: State>(&self, state: &mut S, at: Context, user: u64) -> Result<(), S::Error> {
        let AddDevice { device, name, ref token_hash } = *self;
        evict_if_at_limit(state, at, user)?;
        state.write(&Change::DeviceAdded { id: device, user, name, time_ms: at.time_ms })?;
        if let Some(hash) = token_hash {
            state.write(&Change::TokenSet { device, hash, role: TokenRole::Current, rank: 1 })?;
        }
        Ok(())
    }
}

/// Logs in with a password as a device that exists already. The device's former tokens are dropped.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginDevice<'a> {
    /// Id of the device, which must belong to the user.
    pub device: u64,
    /// Name that the device gives itself now.
    pub name: &'a str,
    /// SHA-256 of the new token, as in [`AddDevice`].
    pub token_hash: Option<[u8; 32]>,
}

impl Op for LoginDevice<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Password { .. })
    }

    fn validate(&self) -> bool {
        self.name.len() <= DEVICE_NAME_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_no_factor(state, at.user)?;
        self.log_in(state, at)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

impl LoginDevice<'_> {
    pub(super) fn log_in<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let LoginDevice { device, name, ref token_hash } = *self;
        if own_device(state, at.user, device)?.legacy {
            // The name of such a device holds the address of its legacy clients, which find the device by that name.
            return Err(Rejection::Refused(Refusal::DeviceGone));
        }
        refuse_known_token(state, token_hash.as_ref())?;
        for token in state.tokens(device)? {
            // Retiring a token ends the connection that has received it, which must not profit from this password.
            if at.has_0_2_rules() && matches!(token.role, TokenRole::Current | TokenRole::Pending) {
                state.write(&Change::TokenSet {
                    device,
                    hash: &token.hash,
                    role: TokenRole::Retired,
                    rank: token.rank,
                })?;
            }
            state.write(&Change::TokenDropped { hash: &token.hash })?;
        }
        if let Some(hash) = token_hash {
            state.write(&Change::TokenSet { device, hash, role: TokenRole::Current, rank: 1 })?;
        }
        state.write(&Change::DeviceSeen { id: device, name: Some(name), time_ms: at.time_ms })?;
        // A client that gets no token repeats its login at each reconnect, with nobody typing.
        if self.token_hash.is_some() {
            state.write(&Change::PasswordEntered { device, time_ms: at.time_ms })?;
        }
        Ok(Outcome::DeviceAdded { device })
    }
}

/// Logs in with a token, and creates its successor. The token is the credential, so the write itself is anonymous.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResumeDevice {
    /// Id of the device.
    pub device: u64,
    /// SHA-256 of the token that the client sent.
    pub old_hash: [u8; 32],
    /// SHA-256 of the token's successor.
    pub new_hash: [u8; 32],
    /// Digest of the device id and the incarnation id (`life` on the wire); `None` if the client sent none.
    pub incarnation_hash: Option<[u8; 32]>,
    /// Digest of the device id and the prefix that the token shares with its successors.
    pub family_hash: [u8; 32],
    /// Highest [`Token::rank`] of the device when the proposing node checked the token, after a read barrier.
    pub checked_rank: u64,
}

impl Op for ResumeDevice {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Anonymous)
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let ResumeDevice { device, ref old_hash, ref new_hash, ref incarnation_hash, ref family_hash, checked_rank } =
            *self;
        let incarnation = incarnation_hash.as_ref();
        let user = match state.device(device)? {
            Some(found) if found.live => found.user,
            Some(_) => return Err(Rejection::Refused(Refusal::DeviceGone)),
            None => return Err(Rejection::Refused(Refusal::TokenUnknown)),
        };
        let (incarnations, rest): (Vec<_>, Vec<_>) =
            state.tokens(device)?.into_iter().partition(|token| token.role == TokenRole::Incarnation);
        let (families, mut tokens): (Vec<_>, Vec<_>) =
            rest.into_iter().partition(|token| matches!(token.role, TokenRole::Family | TokenRole::RestoredFamily));
        let family = families.iter().find(|known| known.hash == *family_hash).map(|known| known.role);
        if family == Some(TokenRole::RestoredFamily) && !state.is_token(old_hash)? {
            tokens.insert(0, Token { hash: *old_hash, role: TokenRole::Pending, rank: 0 });
        }
        let is_known_family = family == Some(TokenRole::Family);
        let is_same_process =
            incarnation.is_some_and(|incarnation| incarnations.iter().any(|known| known.hash == *incarnation));
        let has_changed_since_check = |token: &Token| token.rank > checked_rank;
        let (presented, is_late) = match tokens.iter().find(|token| token.hash == *old_hash) {
            Some(token) => (token.role, has_changed_since_check(token)),
            // After a rollback the owner's token is newer than this state. Retrying it would never succeed.
            None if is_known_family && !is_same_process => {
                (TokenRole::Retired, tokens.first().is_some_and(has_changed_since_check))
            }
            None => return Err(Rejection::Refused(Refusal::TokenUnknown)),
        };
        if presented == TokenRole::Retired {
            if is_same_process || is_late {
                return Err(Rejection::Refused(Refusal::Superseded));
            }
            log_out(state, at, user, device, Revocation::TokenReused)?;
            return Err(Rejection::Refused(Refusal::TokenReused));
        }
        // The client may hold that successor, from a later request.
        if presented == TokenRole::Current
            && successor_to_evict(&mut tokens).is_some_and(|it| has_changed_since_check(it))
        {
            return Err(Rejection::Refused(Refusal::Superseded));
        }
        refuse_known_token(state, Some(new_hash))?;
        rotate(state, device, tokens, (old_hash, presented), new_hash)?;
        for former in incarnations.iter().filter(|known| Some(&known.hash) != incarnation) {
            state.write(&Change::TokenDropped { hash: &former.hash })?;
        }
        if let Some(hash) = incarnation {
            state.write(&Change::TokenSet { device, hash, role: TokenRole::Incarnation, rank: 0 })?;
        }
        if !is_known_family {
            // Successors inherit the family, so a device has one, or one for each token without a family.
            state.write(&Change::TokenSet { device, hash: family_hash, role: TokenRole::Family, rank: 0 })?;
        }
        state.write(&Change::DeviceSeen { id: device, name: None, time_ms: at.time_ms })?;
        Ok(Outcome::Resumed { user })
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// The oldest pending token, if there is no room for another.
fn successor_to_evict(tokens: &mut [Token]) -> Option<&mut Token> {
    tokens.iter_mut().filter(|token| token.role == TokenRole::Pending).nth_back(PENDING_TOKENS_MAX - 1)
}

/// Changes the roles of a device's `tokens` after the valid token `old_hash` was presented, and adds its successor.
fn rotate<S: State>(
    state: &mut S,
    device: u64,
    mut tokens: Vec<Token>,
    (old_hash, presented): (&[u8; 32], TokenRole),
    new_hash: &[u8; 32],
) -> Result<(), S::Error> {
    let mut rank = tokens.last().map_or(0, |newest| newest.rank);
    let mut set = |state: &mut S, token: &mut Token, role| {
        rank += 1;
        token.role = role;
        token.rank = rank;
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
    } else if let Some(oldest) = successor_to_evict(&mut tokens) {
        set(state, oldest, TokenRole::Retired)?;
    }
    set(state, &mut Token { hash: *new_hash, role: TokenRole::Pending, rank: 0 }, TokenRole::Pending)?;

    let mut retired: Vec<Token> = tokens.into_iter().filter(|token| token.role == TokenRole::Retired).collect();
    retired.sort_unstable_by_key(|token| token.rank);
    for token in &retired[..retired.len().saturating_sub(RETIRED_TOKENS_MAX)] {
        state.write(&Change::TokenDropped { hash: &token.hash })?;
    }
    Ok(())
}

/// Permanently logs out a device.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevokeDevice {
    /// Id of the device, which must belong to the user.
    pub device: u64,
}

impl Op for RevokeDevice {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Device { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        own_device(state, at.user, self.device)?;
        log_out(state, at, at.user, self.device, Revocation::Asked)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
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
    if at.has_0_3_rules() && !why.is_deliberate() {
        state.write(&Change::TokensLapsed { device: id })?;
    }
    state.write(&Change::DeviceRevoked { id, user, time_ms: at.time_ms, why })?;
    for id in state.long_revoked_devices(user, REVOKED_DEVICES_KEPT, DEVICES_FORGOTTEN_AT_ONCE)? {
        state.write(&Change::DeviceForgotten { id, user })?;
    }
    Ok(())
}

/// Makes the devices of a user, or of all users, whose logins have merely lapsed count as logged out deliberately, so that
/// they erase their history when they return.
pub(crate) fn revoke_lapsed<S: State>(state: &mut S, at: Context, user: Option<u64>) -> Result<(), S::Error> {
    if at.has_0_3_rules() { state.write(&Change::LapsedDevicesRevoked { user }) } else { Ok(()) }
}

/// The device with this id. It is refused unless `user` is logged in on it.
pub(super) fn own_device<S: State>(state: &S, user: u64, device: u64) -> Result<Device, Rejection<S::Error>> {
    let found = state.device(device)?.filter(|found| found.live && found.user == user);
    found.ok_or(Rejection::Refused(Refusal::DeviceGone))
}

/// Refuses a token that is known already. Tokens are random, so only a faulty sender has one twice.
pub(super) fn refuse_known_token<S: State>(state: &S, hash: Option<&[u8; 32]>) -> Result<(), Rejection<S::Error>> {
    match hash {
        Some(hash) if state.is_token(hash)? => Err(Rejection::Refused(Refusal::Malformed)),
        _ => Ok(()),
    }
}

/// Refuses a login with a password alone, if the account has or needs a second factor.
pub(super) fn require_no_factor<S: State>(state: &S, user: u64) -> Result<(), Rejection<S::Error>> {
    state.factor_needed(user)?.map_or(Ok(()), refuse)
}
