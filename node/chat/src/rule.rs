//! What all rules share: their context, their result type, and the checks that several features make.

use std::rc::Rc;

use wire::limits::NAME_CHARS_MAX;
use wire::replication::command::{Outcome, Refusal, VERSION_CHANGE_NUMBERS, Writer};

use crate::state::{Lookup, Rows, State, User};

/// Context of a command in the log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Context {
    /// Time of the batch in milliseconds since 1970, by the leader's clock.
    pub(crate) time_ms: u64,
    /// Writer of the command.
    pub(crate) writer: Writer,
    /// Sequence number of the command.
    pub(crate) seq: u64,
    /// Cluster version of the entry.
    pub(crate) cluster_version: u16,
}

/// Why a rule stopped early. Lets rules use `?` for both refusals and storage errors.
pub(crate) enum Rejection<E> {
    Refused(Refusal),
    Failed(E),
}

impl<E> From<E> for Rejection<E> {
    fn from(error: E) -> Rejection<E> {
        Rejection::Failed(error)
    }
}

pub(crate) type RuleResult<S> = Result<Outcome, Rejection<<S as State>::Error>>;

/// The number of the next change, or 0 in an entry from before changes were numbered.
pub(crate) fn change_number<S: State>(state: &S, at: Context) -> u64 {
    if at.cluster_version < VERSION_CHANGE_NUMBERS { 0 } else { state.next_ids().message }
}

pub(crate) fn live<S: State>(state: &S, user: u64) -> Result<Rc<User>, Rejection<S::Error>> {
    match state.user(user)? {
        Some(account) if account.live => Ok(account),
        _ => Err(Rejection::Refused(Refusal::NoSuchUser)),
    }
}

/// Checks only the length of a name. Names were validated in full before they were proposed. Other checks depend on the
/// Unicode tables of a build, so two replicas could disagree.
pub(crate) fn name_is_bounded(name: &str) -> bool {
    !name.is_empty() && name.chars().count() <= NAME_CHARS_MAX
}

/// Returns a name for use in a refusal. A text that is too long for a name is itself refused.
pub(crate) fn bounded<E>(name: &str) -> Result<String, Rejection<E>> {
    if name_is_bounded(name) { Ok(name.to_owned()) } else { Err(Rejection::Refused(Refusal::Malformed)) }
}
