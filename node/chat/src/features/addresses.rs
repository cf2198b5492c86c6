//! Address-bound logins, for legacy gRPC clients. Such clients carry no token, and may open a new connection at any
//! time, so their address is all that identifies them.

use serde::{Deserialize, Serialize};
use wire::limits::ADDRESSES_PER_USER_MAX;
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;

use super::devices::require_no_factor;
use crate::op::{Cost, Op};
use crate::rule::{Context, Rejection, RuleResult};
use crate::state::{Change, Rows, State};

/// Temporarily lets every legacy gRPC client at an IP address act as the user. Deleting the account or changing its
/// password revokes the binding.
///
/// A login that began without a quorum has no device yet, so its password authorizes the binding.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BindAddress {
    /// IPv6 address; an IPv4 one is mapped into this form.
    pub address: [u8; 16],
    /// Duration in milliseconds, from the entry's timestamp. Zero revokes the binding immediately.
    pub for_ms: u64,
}

impl Op for BindAddress {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Device { .. } | Auth::Password { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let address = &self.address;
        let user = at.user;
        if self.for_ms == 0 {
            state.write(&Change::AddressFreed { address, user })?;
            return Ok(Outcome::Done);
        }
        require_no_factor(state, user)?;
        let until_ms = at.time_ms.checked_add(self.for_ms).ok_or(Rejection::Refused(Refusal::Malformed))?;
        state.write(&Change::AddressesExpired { before_ms: at.time_ms })?;
        let bound = state.addresses(user)?;
        // At the limit, evict the binding that expires first.
        if !bound.contains(address)
            && let Some(first) = bound.first().filter(|_| bound.len() >= ADDRESSES_PER_USER_MAX)
        {
            state.write(&Change::AddressFreed { address: first, user })?;
        }
        state.write(&Change::AddressBound { address, user, until_ms, by: at.writer })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Ends all address-bound logins of one user.
pub(crate) fn free_all<S: State>(state: &mut S, user: u64) -> Result<(), S::Error> {
    for address in state.addresses(user)? {
        state.write(&Change::AddressFreed { address: &address, user })?;
    }
    Ok(())
}
