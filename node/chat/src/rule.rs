//! What all rules share: their context, their result type, and the checks that several features make.

use std::sync::Arc;

use wire::limits::{NAME_CHARS_MAX, NAME_KEY_BYTES_MAX};
use wire::replication::command::{Outcome, Refusal, Writer};
use wire::replication::op::{VERSION_0_2, VERSION_0_3};

use crate::state::{Lookup, Rows, State, User};

/// Context of a command in the log.
#[derive(Debug, Clone, Copy)]
pub struct Context {
    /// Id of the live account that a write acts for. 0 for an anonymous write, an operator and a cluster command.
    pub user: u64,
    /// Time of the batch in milliseconds since 1970, in cluster time (ADR 61).
    pub time_ms: u64,
    /// Writer of the command.
    pub writer: Writer,
    /// Sequence number of the command.
    pub seq: u64,
    /// Cluster version of the entry.
    pub cluster_version: u16,
}

impl Context {
    /// Whether release 0.2.0 or a later one has written the entry. What this selects is frozen: a stored entry always
    /// applies as it did.
    pub(crate) fn has_0_2_rules(self) -> bool {
        self.cluster_version >= VERSION_0_2
    }

    /// Whether release 0.3.0 or a later one has written the entry. A changed rule asks this, and keeps its former
    /// behaviour for older entries. A new op need not, because no older entry holds it.
    pub fn has_0_3_rules(self) -> bool {
        self.cluster_version >= VERSION_0_3
    }
}

/// Why a rule stopped early. Lets rules use `?` for both refusals and storage errors.
#[derive(Debug)]
pub enum Rejection<E> {
    /// The command is refused. A rule must refuse before its first change, because nothing is rolled back.
    Refused(Refusal),
    /// Storage failed, which stops the replica.
    Failed(E),
}

impl<E> From<E> for Rejection<E> {
    fn from(error: E) -> Rejection<E> {
        Rejection::Failed(error)
    }
}

/// Result of a rule.
pub type RuleResult<S> = Result<Outcome, Rejection<<S as State>::Error>>;

/// Refuses a write for a reason of administration.
pub(crate) fn refuse<T, E>(why: impl Into<Refusal>) -> Result<T, Rejection<E>> {
    Err(Rejection::Refused(why.into()))
}

/// Refuses the write unless `condition` holds.
pub(crate) fn require<E>(condition: bool, otherwise: impl Into<Refusal>) -> Result<(), Rejection<E>> {
    if condition { Ok(()) } else { Err(Rejection::Refused(otherwise.into())) }
}

/// The number of the next change.
pub(crate) fn change_number<S: State>(state: &S) -> u64 {
    state.next_ids().message
}

/// The account with this id. A deleted or unknown one is refused.
pub(crate) fn live<S: State>(state: &S, user: u64) -> Result<Arc<User>, Rejection<S::Error>> {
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

/// Checks the length of a name's key. It may be empty, because some names fold to nothing.
pub(crate) fn key_is_bounded(key: &str) -> bool {
    key.len() <= NAME_KEY_BYTES_MAX
}

/// Returns a name for use in a refusal. A text that is too long for a name is itself refused.
pub(crate) fn bounded<E>(name: &str) -> Result<String, Rejection<E>> {
    if name_is_bounded(name) { Ok(name.to_owned()) } else { Err(Rejection::Refused(Refusal::Malformed)) }
}
