//! Annotations of a message: whether it is pinned, and how many replies it has.
//!
//! A change of either is a revision, which clients sync in the same way as an edit (docs/adr/0053).

use serde::{Deserialize, Serialize};
use wire::replication::command::{Outcome, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::request;
use wire::v2::room::Act;

use super::alarm_lifecycle::rules_0_2;
use super::blocks::{Contact, require_reach};
use super::revisions::{find_message, is_outcome_of_revision, may_mention_all};
use super::rooms::timeline;
use crate::message::Details;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, RuleResult, change_number, require};
use crate::state::{Change, Lookup, Rows, State};

/// Pins or unpins a message for all members of its conversation. In a room with more than
/// [`wire::limits::SMALL_ROOM_MEMBERS_MAX`] members, only moderators and owners may do so. In any room, a notice
/// says who has unpinned a message.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinMessage {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message in its conversation.
    pub number: u64,
    /// True pins the message, and false unpins it.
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
        require_reach(state, at.user, sender, Contact::Annotation)?;

        let is_room = state.conversation(conversation)?.is_none();
        if is_room {
            timeline::check_post(state, conversation, at.user)?;
            let (room, membership) = timeline::enter(state, conversation, at.user)?;
            require(may_mention_all(&room, membership), RoomRefusal::NeedsModerator)?;
        }

        let was_pinned = state.details(conversation, number, 0)?.pinned;
        annotate(state, conversation, number, |details| details.pinned = pinned)?;
        if is_room && was_pinned && !pinned && at.has_0_2_rules() {
            // The notice does not say which message, because newer members may not be allowed to see that one.
            timeline::add_notice(state, at, conversation, (Act::Unpinned, &[], ""))?;
        }
        Ok(outcome)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(is_outcome_of_revision(first))
    }
}

/// Calls `change` on the details of a message, and stores `pinned` and `replies` if either has changed.
///
/// Does nothing if the message is deleted or is a notice, or if `number` is 0, which is the `reply_to` of a message
/// that is not a reply.
pub(super) fn annotate<S: State>(
    state: &mut S,
    conversation: u64,
    number: u64,
    change: impl FnOnce(&mut Details),
) -> Result<(), S::Error> {
    if number == 0 {
        return Ok(());
    }
    let is_user_message = state.sender(conversation, number)?.is_some_and(|sender| sender != 0);
    if !is_user_message {
        return Ok(());
    }

    let mut details = state.details(conversation, number, 0)?;
    let was_pinned = details.pinned;
    let replies_before = details.replies;
    change(&mut details);
    let Details { pinned, replies, .. } = details;
    if pinned == was_pinned && replies == replies_before {
        return Ok(());
    }

    let changed = change_number(state);
    state.write(&Change::MessageAnnotated { conversation, number, pinned, replies, changed })
}

/// Deletes an existing message, which the messages above it in its thread then no longer count. An open alarm outlives its message.
pub(super) fn delete_message<S: State>(
    state: &mut S,
    at: Context,
    conversation: u64,
    number: u64,
) -> Result<(), S::Error> {
    rules_0_2::end_if_removed(state, at, conversation, number..=number)?;
    let deleted = state.details(conversation, number, 0)?;
    let changed = change_number(state);
    state.write(&Change::MessageDeleted { conversation, number, changed })?;
    if let Some(thread) = deleted.first_of_thread().filter(|_| at.has_0_3_rules()) {
        // A reply to it may still be on its way.
        state.write(&Change::ThreadJoined { conversation, number, thread })?;
    }
    for above in [deleted.thread, deleted.references.reply_to] {
        annotate(state, conversation, above, |details| details.replies = details.replies.saturating_sub(1))?;
    }
    Ok(())
}
