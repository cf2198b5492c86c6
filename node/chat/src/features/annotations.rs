//! Pinned messages, and the number of replies to a message. Both are revisions (docs/adr/0053).

use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::request;

use super::blocks::refuse_if_blocked;
use super::revisions::{find_message, is_outcome_of_revision, may_mention_all};
use super::rooms::timeline;
use crate::message::Details;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, RuleResult, change_number, require};
use crate::state::{Change, Lookup, Rows, State};

/// Pins or unpins a message for all members. In a large room that needs a moderator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinMessage {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message.
    pub number: u64,
    /// Whether it is pinned afterwards.
    pub pinned: bool,
}

impl Prepare for request::PinMessage {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        Ok(EncodedOp::new(&PinMessage { conversation: self.conversation, number: self.number, pinned: self.pinned }))
    }
}

impl Op for PinMessage {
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
        let &PinMessage { conversation, number, pinned } = self;
        let (sender, outcome) = find_message(state, conversation, number, at.user)?;
        refuse_if_blocked(state, at.user, sender)?;
        if state.conversation(conversation)?.is_none() {
            timeline::check_post(state, conversation, at.user)?;
            let (room, own) = timeline::enter(state, conversation, at.user)?;
            require(may_mention_all(&room, own), RoomRefusal::NeedsModerator)?;
        }
        annotate(state, conversation, number, |details| details.pinned = pinned)?;
        Ok(outcome)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(is_outcome_of_revision(first))
    }
}

/// Lets `change` set the pin or the number of replies of a message. Does nothing for number 0, a notice or a tombstone.
pub(super) fn annotate<S: State>(
    state: &mut S,
    conversation: u64,
    number: u64,
    change: impl FnOnce(&mut Details),
) -> Result<(), S::Error> {
    if number == 0 || state.sender(conversation, number)?.is_none_or(|sender| sender == 0) {
        return Ok(());
    }
    let mut details = state.details(conversation, number, 0)?;
    let before = (details.pinned, details.replies);
    change(&mut details);
    let Details { pinned, replies, .. } = details;
    let changed = change_number(state);
    if (pinned, replies) == before {
        return Ok(());
    }
    state.write(&Change::MessageAnnotated { conversation, number, pinned, replies, changed })
}

/// Deletes a message that exists, and takes it out of the count of its original.
pub(super) fn delete_message<S: State>(state: &mut S, conversation: u64, number: u64) -> Result<(), S::Error> {
    let reply_to = state.details(conversation, number, 0)?.references.reply_to;
    let changed = change_number(state);
    state.write(&Change::MessageDeleted { conversation, number, changed })?;
    annotate(state, conversation, reply_to, |original| original.replies = original.replies.saturating_sub(1))
}
