//! Join codes, each of which admits one node to the cluster.

use wire::replication::command::{Outcome, Refusal};

use crate::rule::{Context, Rejection, RuleResult};
use crate::state::{Change, Rows, State};

/// How long an expired join code is kept, so that a node that joins too late is told why it was rejected.
const EXPIRED_CODE_KEPT_MS: u64 = 24 * 60 * 60 * 1000;

pub(crate) fn add<S: State>(state: &mut S, at: Context, hash: &[u8; 32], expires_ms: u64) -> RuleResult<S> {
    state.write(&Change::CodesForgotten { expired_before_ms: at.time_ms.saturating_sub(EXPIRED_CODE_KEPT_MS) })?;
    if state.join_code(hash)?.is_none() {
        state.write(&Change::CodeAdded { hash, expires_ms })?;
    }
    Ok(Outcome::Done)
}

pub(crate) fn consume<S: State>(state: &mut S, at: Context, hash: &[u8; 32], node: u64) -> RuleResult<S> {
    if state.is_removed(node)? {
        return Err(Rejection::Refused(Refusal::NodeRemoved));
    }
    match state.join_code(hash)? {
        None => Err(Rejection::Refused(Refusal::CodeUnknown)),
        // This also applies to the node that has used the code. Otherwise anyone who finds an old code could
        // impersonate that node.
        Some(code) if code.expires_ms <= at.time_ms => Err(Rejection::Refused(Refusal::CodeExpired)),
        Some(code) => match code.used_by {
            None => {
                state.write(&Change::CodeUsed { hash, node })?;
                Ok(Outcome::Done)
            }
            Some(same) if same == node => Ok(Outcome::Done),
            Some(_) => Err(Rejection::Refused(Refusal::CodeUsed)),
        },
    }
}
