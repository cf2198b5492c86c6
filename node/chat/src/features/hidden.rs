//! Hidden conversations, which clients list only while they have something unread.

use serde::{Deserialize, Serialize};
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::request;

use super::pins::check_own_conversation;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::rule::{Context, RuleResult};
use crate::state::{Rows, State};

/// See [`request::Hide::TABLE`].
pub(crate) const HIDDEN: Table = Table::new(request::Hide::TABLE);

/// Hides or shows one of the user's conversations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hide {
    /// Id of the conversation.
    pub conversation: u64,
    /// Whether it is hidden afterwards.
    pub on: bool,
}

impl Prepare for request::Hide {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&Hide { conversation: self.conversation, on: self.on }))
    }
}

impl Op for Hide {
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
        HIDDEN.put(state, at.user, self.conversation, self.on.into())?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
