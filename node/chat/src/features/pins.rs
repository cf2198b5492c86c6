//! Pinned conversations, which a user's clients list first.

use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::request;

use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::resolve::is_member;
use crate::rule::{Context, Rejection, RuleResult, require};
use crate::state::{Rows, State};

/// Has the value 1 for the id of each conversation that a user has pinned.
pub(crate) const PINS: Table = Table::new(request::Pin::TABLE);

/// Pins or unpins one of the user's conversations. The other members do not see it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPinned {
    /// Id of the conversation.
    pub conversation: u64,
    /// Whether the conversation is pinned afterwards.
    pub pinned: bool,
}

impl Prepare for request::Pin {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&SetPinned { conversation: self.conversation, pinned: self.pinned }))
    }
}

impl Op for SetPinned {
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
        check_own_conversation(state, self.conversation, at.user)?;
        PINS.put(state, at.user, self.conversation, self.pinned.into())?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        // The table proves nothing, because another device may have changed the pin since.
        Ok(*first == Outcome::Done)
    }
}

/// Refuses anything but the user's conversations and former rooms. That bounds a table whose keys are conversations.
pub(super) fn check_own_conversation<S: State>(state: &S, id: u64, user: u64) -> Result<(), Rejection<S::Error>> {
    require(is_member(&**state, id, user)? || state.membership(id, user)?.is_some(), Refusal::NoSuchConversation)
}
