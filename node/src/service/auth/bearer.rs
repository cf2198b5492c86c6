//! Bearer tokens for gRPC calls: one string with the device id and its token.
//!
//! The token is that of the device's session, and a call does not rotate it. A call could not return the new token, and
//! several calls may run at the same time.

use std::fmt;
use std::str::FromStr;

use chat_state::features::ResumeDevice;
use chat_state::op::EncodedOp;
use chat_state::state::TokenRole;
use node_base::env::Entropy;
use node_base::limits::AUTH_FAILURE_DELAY;
use node_consensus::raft::io::read::Freshness;
use node_storage::query::{QueryError, StateReader};
use sha2::{Digest, Sha256};
use wire::legacy::text;
use wire::limits::TOKEN_BYTES;
use wire::replication::op::Auth;
use wire::session::server::Identity;
use wire::v2::item::Token;

use crate::connection::bridge::Origin;
use crate::service::backend::{Backend, Cluster, Read};
use crate::service::legacy::answer::{Answer, ErrorText};

/// Error text for a token that is not valid.
pub(in crate::service) const UNKNOWN: &str = "this token is not valid any more: log in";

/// Error text for a token whose successor is in use.
const REPLACED: &str =
    "this token was replaced before and somebody may have copied it: the device was logged out, log in";

/// Error text for a text that does not have the form of a token.
pub(crate) const UNREADABLE: &str =
    "this is not a token: send `authorization: Bearer DEVICE.TOKEN`, with the text that `LogIn` has returned";

/// Error text for a token that this node does not know while it has no majority.
const UNCONFIRMED: &str = "without a majority this server cannot tell whether this token is valid";

/// Device and its token. Debug output shows neither.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Bearer {
    pub(crate) device: u64,
    pub(crate) token: Token,
}

impl fmt::Debug for Bearer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Bearer(..)")
    }
}

impl Bearer {
    /// Text form that the client receives once, at login: `DEVICE.TOKEN`, both hexadecimal.
    pub(crate) fn text(&self) -> String {
        format!("{:x}.{}", self.device, data_encoding::HEXLOWER.encode(&self.token.0))
    }
}

/// Parse error: the text has not the form `DEVICE.TOKEN`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Unreadable;

impl FromStr for Bearer {
    type Err = Unreadable;

    fn from_str(text: &str) -> Result<Bearer, Unreadable> {
        let (device, token) = text.split_once('.').ok_or(Unreadable)?;
        let device = u64::from_str_radix(device, 16).map_err(|_| Unreadable)?;
        let bytes = data_encoding::HEXLOWER.decode(token.as_bytes()).map_err(|_| Unreadable)?;
        let bytes: [u8; TOKEN_BYTES] = bytes.try_into().map_err(|_| Unreadable)?;
        Ok(Bearer { device, token: Token(bytes) })
    }
}

/// Bits of a device id. Every program that reads JSON can hold 53 bits without rounding.
const DEVICE_ID_BITS: u32 = 53;

/// Returns a random id for a new device, never 0.
///
/// # Errors
/// [`getrandom::Error`] when the operating system has no randomness.
pub(in crate::service) fn new_device_id(entropy: Entropy) -> Result<u64, getrandom::Error> {
    Ok((u64::from_le_bytes(entropy.bytes()?) >> (64 - DEVICE_ID_BITS)).max(1))
}

/// Leading bytes that a successor inherits from its predecessor. Guessing these 64 bits could only log a device out.
/// The other 128 bits are new in every token.
pub(in crate::service) const FAMILY_BYTES: usize = 8;

/// Hash under which the state keeps a token.
pub(in crate::service) fn token_hash(token: &Token) -> [u8; 32] {
    Sha256::digest(token.0).into()
}

/// Hash under which the state keeps the family of a token. The hashed text is longer than a token, so no token has the
/// same hash.
fn family_hash(device: u64, token: &Token) -> [u8; 32] {
    let digest = Sha256::new().chain_update(b"samira token family").chain_update(device.to_be_bytes());
    digest.chain_update(&token.0[..FAMILY_BYTES]).finalize().into()
}

/// The op that rotates the token `old` to the one with `new_hash`.
pub(in crate::service) fn resume_op(
    device: u64,
    old: &Token,
    new_hash: [u8; 32],
    incarnation_hash: Option<[u8; 32]>,
    checked_rank: u64,
) -> EncodedOp {
    let old_hash = token_hash(old);
    let family_hash = family_hash(device, old);
    EncodedOp::new(&ResumeDevice { device, old_hash, new_hash, incarnation_hash, family_hash, checked_rank })
}

/// Result of checking a token that a client has sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::service) enum TokenStatus {
    /// The token is valid.
    Valid {
        /// Device of the token, and its user.
        who: Identity,
        /// Last recorded use of the device, in milliseconds since 1970, UTC.
        seen_ms: u64,
        /// See [`ResumeDevice::checked_rank`].
        rank: u64,
    },
    /// The token is not valid and never will be again.
    Void,
    /// The token belongs to a device that somebody has logged out deliberately.
    Revoked,
    /// The token belongs to the device but is not valid. Two programs hold tokens of this device, so one of them is a
    /// copy. Without a majority that proves nothing, because the token may be a successor that is missing here.
    Replaced {
        /// See [`ResumeDevice::checked_rank`].
        rank: u64,
    },
    /// This node does not know the token. Without a majority that proves nothing, because newer entries may be missing
    /// here.
    Unknown,
}

impl TokenStatus {
    /// Checks a token against this node's state. A revocation found here is final; an unknown token may still arrive
    /// with a later entry.
    pub(in crate::service) fn look(
        reader: &StateReader,
        device: u64,
        token: &Token,
    ) -> Result<TokenStatus, QueryError> {
        let rank = reader.newest_token_rank(device)?;
        let role = match reader.token_role(device, &token_hash(token))? {
            None => reader.token_role(device, &family_hash(device, token))?,
            role => role,
        };
        Ok(match (role, reader.device(device)?) {
            // A token that is known only by its family may be newer than a restored state, and so may the device's messages.
            (None | Some(TokenRole::Family | TokenRole::RestoredFamily), Some(known)) if known.revoked => {
                TokenStatus::Void
            }
            (Some(_), Some(known)) if known.revoked => TokenStatus::Revoked,
            (Some(TokenRole::Retired | TokenRole::Family | TokenRole::RestoredFamily), Some(_)) => {
                TokenStatus::Replaced { rank }
            }
            (Some(TokenRole::Current | TokenRole::Pending), Some(known)) => TokenStatus::Valid {
                who: Identity { user: known.user, device, read_only: false, is_board: reader.is_board(device)? },
                seen_ms: known.seen_ms,
                rank,
            },
            _ => TokenStatus::Unknown,
        })
    }
}

impl<C: Cluster> Backend<C> {
    /// Checks a token after a read barrier, without a log entry. A stale read that finds neither a valid token nor a
    /// revocation returns [`TokenStatus::Unknown`], so a lagging node never rejects a valid token for good; no other
    /// read returns it. [`TokenStatus::Void`] is logged, and returned only after [`AUTH_FAILURE_DELAY`].
    ///
    /// # Errors
    /// [`QueryError`] when the state cannot be read.
    pub(in crate::service) async fn token_status(
        &self,
        device: u64,
        token: Token,
    ) -> Result<Read<TokenStatus>, QueryError> {
        let stale = self.cluster.barrier().await == Freshness::Stale;
        let status = match self.queries.run(move |reader| TokenStatus::look(reader, device, &token)).await? {
            TokenStatus::Unknown if !stale => TokenStatus::Void,
            TokenStatus::Replaced { .. } if stale => TokenStatus::Unknown,
            status => status,
        };
        if status == TokenStatus::Void {
            self.login_throttle.note_invalid_token(self.origin.network);
            tokio::time::sleep(AUTH_FAILURE_DELAY).await;
        }
        Ok(Read { value: status, stale })
    }
}

/// Reason why a gRPC call fails authentication or authorization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AuthError {
    /// No login counts for the origin of the call.
    Unauthenticated(ErrorText),
    /// The token is not valid.
    BadToken(&'static str),
    /// The token was replaced earlier, so two programs hold tokens of the device. The device was logged out.
    UsedToken(&'static str),
    /// The login at this origin belongs to another account.
    Denied(ErrorText),
    /// This node cannot decide now; a later retry may help.
    NotNow(ErrorText),
}

impl From<QueryError> for AuthError {
    fn from(error: QueryError) -> AuthError {
        match Answer::from(error) {
            Answer::NotNow(why) => AuthError::NotNow(why),
            _ => AuthError::NotNow(text::READ_FAILED.into()),
        }
    }
}

/// Returns the device of a token, and its user.
///
/// A valid token is accepted by this node's state alone, which may not include the newest revocations. The call itself
/// still fails then: apply refuses its write, and its read checks the device again.
///
/// # Errors
/// [`AuthError`] when the token is not valid, or when this node cannot decide now.
pub(crate) async fn verify<C: Cluster>(
    backend: &Backend<C>,
    origin: Origin,
    bearer: Bearer,
) -> Result<Identity, AuthError> {
    let queries = backend.queries.for_connection(origin.network, origin.connection.number());
    let mut status = queries.run(move |reader| TokenStatus::look(reader, bearer.device, &bearer.token)).await?;
    if !matches!(status, TokenStatus::Valid { .. }) {
        // Another node may have issued the token a moment ago.
        status = backend.asked_from(origin).token_status(bearer.device, bearer.token).await?.value;
    }
    match status {
        TokenStatus::Valid { who, seen_ms, .. } => {
            backend.note_use(who.device, seen_ms);
            Ok(who)
        }
        TokenStatus::Replaced { rank } => {
            let allowed = backend.rate_limits.resume(origin.network, bearer.device, true);
            allowed.map_err(|_| AuthError::NotNow(text::BUSY.into()))?;
            revoke_on_token_reuse(backend, bearer, rank).await;
            Err(AuthError::UsedToken(REPLACED))
        }
        TokenStatus::Void | TokenStatus::Revoked => Err(AuthError::BadToken(UNKNOWN)),
        TokenStatus::Unknown => Err(AuthError::NotNow(UNCONFIRMED.into())),
    }
}

/// Proposes to resume the session with a used token, which makes apply log the device out. If the write fails, nothing
/// is repeated: the token either comes again or is no longer in use.
async fn revoke_on_token_reuse<C: Cluster>(backend: &Backend<C>, Bearer { device, token }: Bearer, rank: u64) {
    // The op needs a successor, but apply never issues it for a used token.
    let new_hash = Sha256::digest(token_hash(&token)).into();
    let logged_out = backend.write(Auth::Anonymous, &resume_op(device, &token, new_hash, None, rank)).await;
    tracing::warn!(device = format_args!("{device:x}"), ?logged_out, "token reuse detected");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_round_trip_and_malformed_ones_are_rejected() {
        let bearer = Bearer { device: 0x1f_ffff_ffff_ffff, token: Token([0xab; TOKEN_BYTES]) };
        let text = bearer.text();
        assert_eq!(text.parse(), Ok(bearer));
        assert!(!format!("{bearer:?}").contains("abababab"));
        let long = format!("{text}00");
        for wrong in
            ["", ".", "1.", "x.ab", &text[..text.len() - 1], &long, &text.replace('.', ":"), &text.to_uppercase()]
        {
            assert_eq!(wrong.parse::<Bearer>(), Err(Unreadable), "{wrong}");
        }
    }
}
