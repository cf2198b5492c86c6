//! Address-bound logins, for legacy gRPC clients. Such clients carry no token, and may open a new connection at any
//! time, so their address is all that identifies them.

use wire::limits::ADDRESSES_PER_USER_MAX;
use wire::replication::command::{Outcome, Refusal, VERSION_SESSION_DEVICES, VERSION_UNBIND_ADDRESS};

use crate::rule::{Context, Rejection, RuleResult, live};
use crate::state::{Change, Rows, State};

pub(crate) fn bind<S: State>(state: &mut S, at: Context, user: u64, address: &[u8; 16], for_ms: u64) -> RuleResult<S> {
    if for_ms == 0 && at.cluster_version >= VERSION_UNBIND_ADDRESS {
        live(state, user)?;
        state.write(&Change::AddressFreed { address, user })?;
        return Ok(Outcome::Done);
    }
    let Some(until_ms) = at.time_ms.checked_add(for_ms).filter(|&until| until > at.time_ms) else {
        return Err(Rejection::Refused(Refusal::Malformed));
    };
    live(state, user)?;
    state.write(&Change::AddressesExpired { before_ms: at.time_ms })?;
    let bound = state.addresses(user)?;
    // At the limit, evict the binding that expires first.
    if !bound.contains(address)
        && let Some(first) = bound.first().filter(|_| bound.len() >= ADDRESSES_PER_USER_MAX)
    {
        state.write(&Change::AddressFreed { address: first, user })?;
    }
    state.write(&if at.cluster_version < VERSION_SESSION_DEVICES {
        Change::AddressBound { address, user, until_ms }
    } else {
        Change::AddressHeld { address, user, until_ms, by: at.writer }
    })?;
    Ok(Outcome::Done)
}

/// Ends all address-bound logins of one user.
pub(crate) fn free_all<S: State>(state: &mut S, user: u64) -> Result<(), S::Error> {
    for address in state.addresses(user)? {
        state.write(&Change::AddressFreed { address: &address, user })?;
    }
    Ok(())
}
