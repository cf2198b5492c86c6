//! The mark that shows a conversation as unread although it has no unread message. Clients remove it when it is opened.

use serde::{Deserialize, Serialize};
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::request;

use super::pins::check_own_conversation;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::records::Table;
use crate::rule::{Context, RuleResult};
use crate::state::{Rows, State};

/// See [`request::MarkUnread::TABLE`].
pub(crate) const UNREAD: Table = Table::new(request::MarkUnread::TABLE);

/// Sets or removes the mark of one of the user's conversations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarkUnread {
    /// Id of the conversation.
    pub conversation: u64,
    /// Whether it has the mark afterwards.
    pub on: bool,
}

impl Prepare for request::MarkUnread {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&MarkUnread { conversation: self.conversation, on: self.on }))
    }
}

impl Op for MarkUnread {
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
        UNREAD.put(state, at.user, self.conversation, if self.on { at.user } else { 0 })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
