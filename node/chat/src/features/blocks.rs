//! Blocking: a user refuses direct messages from another, and cannot be added to rooms by them.

use serde::{Deserialize, Serialize};
use wire::limits::BLOCKS_PER_USER_MAX;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::request;

use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::rule::{Context, Rejection, RuleResult, live, refuse, require};
use crate::state::{Lookup, Rows, State};

/// Has the value 1 for the id of each account that a user has blocked.
pub(crate) const BLOCKS: Table = Table::new(request::Block::TABLE);

/// Blocks or unblocks another user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetBlocked {
    /// Id of the other user.
    pub user: u64,
    /// Whether that user is blocked afterwards.
    pub blocked: bool,
}

impl Prepare for request::Block {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&SetBlocked { user: self.user, blocked: self.on }))
    }
}

impl Op for SetBlocked {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require(self.user != at.user && state.user(self.user)?.is_some(), AdminRefusal::UnknownUser(self.user))?;
        if self.blocked && BLOCKS.get(state, at.user, self.user)? == 0 {
            require(BLOCKS.len(state, at.user)? < BLOCKS_PER_USER_MAX, AdminRefusal::TooManyBlocks)?;
        }
        BLOCKS.put(state, at.user, self.user, self.blocked.into())?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Refuses a write of `user` that would reach the live account `other`, if that account has blocked `user`.
pub(crate) fn refuse_if_blocked<S: State>(state: &S, user: u64, other: u64) -> Result<(), Rejection<S::Error>> {
    if BLOCKS.get(state, other, user)? == 0 {
        return Ok(());
    }
    refuse(AdminRefusal::BlockedBy(live(state, other)?.name.clone()))
}

/// Refuses a direct message from `user` to the live account `other`, if either has blocked the other.
pub(crate) fn refuse_if_either_blocks<S: State>(state: &S, user: u64, other: u64) -> Result<(), Rejection<S::Error>> {
    if BLOCKS.get(state, user, other)? != 0 {
        return refuse(AdminRefusal::Blocking(live(state, other)?.name.clone()));
    }
    refuse_if_blocked(state, user, other)
}
